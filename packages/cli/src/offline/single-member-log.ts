import { findDifferences, summarizeDifferences } from '@lockstep/config';
import type { SettingsDocument } from '@lockstep/config';
import {
  beginStreamsCommand,
  countLostCommand,
  discardCommand,
  featureLevels,
  fromRepair,
  ImportWriter,
  offsetJumpCommand,
  Replica,
  settingsCommand,
  storedFormats,
  streamLossCommand,
} from '@lockstep/core';
import type { ImportedMessage, SettingsRevision } from '@lockstep/core';
import { isRetainedQueue, plainName, silentLogger } from '@lockstep/kernel';
import type { Clock, Disk, Network, NodeId, Random } from '@lockstep/kernel';
import { createRecoveryMachine, entryBytesMax } from '@lockstep/node';
import type { ExportedBinding, ExportedStream, RecoveryLosses } from '@lockstep/node';
import { NodeClock, NodeNetwork, NodeRandom } from '@lockstep/platform';
import { CommandError, exitCodes, programVersion } from '@lockstep/platform/program';
import { ReplicatedLog } from '@lockstep/raft-log';
import type { StateMachine } from '@lockstep/raft-log';
import { skipLostEntries } from '@lockstep/raft-log/offline';
import type { DataOwner } from '@lockstep/server';

const discardBatchMax = 10_000;
/** Maximum size of commands that are proposed but not yet applied. */
const inFlightBytesMax = 8 * 1024 * 1024;

/** The ports of an offline command besides its disk. */
export interface OfflinePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
}

export function systemPorts(): OfflinePorts {
  return { clock: new NodeClock(), random: new NodeRandom(), network: new NodeNetwork() };
}

/**
 * The replicated log of a broker with a single member, run by a command instead of a node: without clients or a
 * network.
 */
export class SingleMemberLog {
  readonly #replica = new Replica();
  readonly #clock: Clock;
  readonly #broker: string;
  readonly #writer = new ImportWriter();
  #log: ReplicatedLog | null = null;
  #isLeader = false;
  #failure: Error | null = null;
  #wake: (() => void) | null = null;
  #proposed = 0;
  #inFlightBytes = 0;
  #messages = 0;
  #hasBegunStreams = false;
  /** The import has the messages of another broker. */
  #isForeign = false;

  private constructor(clock: Clock, broker: string) {
    this.#broker = broker;
    this.#clock = clock;
  }

  /** Resolves when the log accepts proposals. `isRepairing`: see `ReplicatedLogOptions`. */
  static async open(
    disk: Disk,
    { broker, node }: DataOwner,
    ports: OfflinePorts = systemPorts(),
    isRepairing = false,
  ): Promise<SingleMemberLog> {
    const singleLog = new SingleMemberLog(ports.clock, broker);
    const id = node as NodeId;
    singleLog.#log = await ReplicatedLog.open({
      broker,
      node: id,
      members: [{ id, address: { host: '127.0.0.1', port: 1 } }],
      listen: null,
      secret: null,
      about: '',
      clock: singleLog.#clock,
      random: ports.random,
      disk,
      network: ports.network,
      log: silentLogger,
      machine: singleLog.#createStateMachine(),
      isRepairing,
      program: programVersion(),
      settings: { payloadBytesMax: entryBytesMax },
    });
    singleLog.#log.onFailure((error) => {
      singleLog.#failure = error;
      singleLog.#wake?.();
    });
    await singleLog.#waitUntil(() => singleLog.#isLeader);
    return singleLog;
  }

  /**
   * For a log that has lost something: new messages get ids that no lost one had, links a new incarnation, and messages
   * that a consumer may have had are marked as redelivered.
   */
  static async skipLostEnd(disk: Disk, clock: Clock, losses: RecoveryLosses): Promise<void> {
    await skipLostEntries({ disk, clock, log: silentLogger }, createRecoveryMachine(clock, losses));
  }

  get messages(): number {
    return this.#messages;
  }

  /** The next master deletes the contents of these virtual hosts. */
  get removingHosts(): readonly string[] {
    return this.#replica.removingHosts;
  }

  /** Counts the messages and jobs of a virtual host. */
  countMessagesOf(host: string): number {
    return this.#replica.usageOf(host).messages;
  }

  /** What the `maxBytes` of a virtual host limits. */
  countBytesOf(host: string): number {
    return this.#replica.usageOf(host).bytes;
  }

  /** The latest revision of the broker's settings. */
  get settings(): SettingsDocument {
    return JSON.parse(this.#replica.settings.at(-1)?.document ?? '{}') as SettingsDocument;
  }

  async beginImport(): Promise<void> {
    await this.#propose(this.#writer.begin(this.#clock.wallMs()));
  }

  /** For an import from the broker with that origin, whose readers may come back with its offsets. Call it first. */
  async separateOffsets(origin: string): Promise<void> {
    const { offsets } = this.#replica;
    this.#isForeign = !offsets.isOwn(origin);
    await this.#waitForLevel(featureLevels.streamRecords);
    if (offsets.needsJump(origin)) await this.#propose(offsetJumpCommand(origin, this.#clock.wallMs()));
  }

  /** Tells all readers that resume at an earlier offset of a gap. */
  async doubtOffsets(): Promise<void> {
    await this.#waitForLevel(featureLevels.streamRecords);
    await this.#propose(offsetJumpCommand(fromRepair, 0));
    await this.#propose(streamLossCommand());
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
  }

  /** The log raises its feature level by itself, and tells nobody. */
  async #waitForLevel(level: number): Promise<void> {
    while (this.#log!.level < level && this.#failure === null)
      await new Promise<void>((resolve) => void this.#clock.setTimer(10, resolve));
  }

  /**
   * Returns null when the caller can continue at once.
   * @throws CommandError when the queue is bound to another topic
   */
  bind(binding: ExportedBinding | ExportedStream): Promise<void> | null {
    if ('kind' in binding) return this.#declareStream(binding);
    const { queue, topic, selector, notFrom } = binding;
    const known = this.#replica.bindings().find((one) => one.queue === queue);
    if (known === undefined) return this.#createBinding(binding);
    if (known.topic === topic && known.selector === selector && known.notFrom === notFrom) return null;
    const text = `${queue} already exists with another binding (${known.topic}): nothing was imported`;
    throw new CommandError(exitCodes.failed, text);
  }

  async #createBinding({ owner, ...binding }: ExportedBinding): Promise<void> {
    const now = this.#clock.wallMs();
    if (isRetainedQueue(binding.queue) && this.#log!.level >= featureLevels.streams) await this.#beginStreams();
    if (owner !== null) await this.#propose(this.#writer.owner(binding.queue, owner, now));
    await this.#propose(this.#writer.binding(binding, now));
  }

  async #declareStream(stream: ExportedStream): Promise<void> {
    if (this.#replica.isStream(stream.queue)) return;
    await this.#beginStreams();
    await this.#propose(this.#writer.stream(stream, this.#clock.wallMs()));
  }

  /** From here on, the state notes the times of the messages in streams. */
  async #beginStreams(): Promise<void> {
    if (this.#hasBegunStreams) return;
    this.#hasBegunStreams = true;
    await this.#waitForLevel(featureLevels.streams);
    await this.#propose(beginStreamsCommand());
  }

  /**
   * Returns null when the caller can continue at once.
   * @throws CommandError when the message waits for this very broker: only a master applies the selectors of a topic
   */
  add(message: ImportedMessage): Promise<void> | null {
    if (message.forLinks?.includes(this.#broker) === true) {
      const text = `a message of ${plainName(message.queue)} waits for the subscriptions of this very broker`;
      const remedy = 'start the node, and import into the running broker with `lockstep import FILE`';
      throw new CommandError(exitCodes.failed, `nothing was imported: ${text}; ${remedy}`);
    }
    if (message.forLinks !== undefined && !this.#mayKeepForLinks)
      return this.#prepareLinks().then(async () => void (await this.add(message)));
    this.#messages++;
    return this.#propose(this.#writer.message(message));
  }

  get #mayKeepForLinks(): boolean {
    return this.#replica.hasLinked && this.#log!.level >= featureLevels.reconciliations;
  }

  async #prepareLinks(): Promise<void> {
    await this.#waitForLevel(featureLevels.reconciliations);
    await this.#propose(this.#writer.linkIdentity(this.#broker, this.#clock.wallMs()));
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
  }

  /** Resolves when the whole import is committed and applied. */
  async endImport(): Promise<void> {
    await this.#propose(this.#writer.end(this.#mayKeepForLinks ? '' : null));
    // That broker may have had further messages after its export.
    if (this.#isForeign) await this.#propose(streamLossCommand());
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
  }

  /** Makes the document the latest revision of the broker's settings, and returns that. */
  async addSettings(document: SettingsDocument): Promise<SettingsRevision> {
    const latest = this.#replica.settings.at(-1);
    const differences = findDifferences(this.settings, document);
    if (latest !== undefined && differences.length === 0) return latest;
    await this.#waitForLevel(featureLevels.settings);
    const added = {
      revision: (latest?.revision ?? 0) + 1,
      atMs: Math.floor(this.#clock.wallMs()),
      author: '',
      changes: summarizeDifferences(differences),
      document: JSON.stringify(document),
    };
    await this.#propose(settingsCommand(added));
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
    return added;
  }

  /** Removes these messages from their queues. Resolves when the removal is committed and applied. */
  async discard(messages: readonly { readonly position: number; readonly destination: string }[]): Promise<void> {
    const reason = this.#log!.level >= featureLevels.accounts ? 'lost' : null;
    const byQueue = new Map<string, number[]>();
    for (const { position, destination } of messages) {
      const positions = byQueue.get(destination);
      if (positions === undefined) byQueue.set(destination, [position]);
      else positions.push(position);
    }
    for (const [queue, positions] of byQueue) {
      for (let from = 0; from < positions.length; from += discardBatchMax) {
        await this.#propose(discardCommand(queue, positions.slice(from, from + discardBatchMax), reason));
      }
    }
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
  }

  /** Counts the messages of lost entries in the accounts of their queues. Resolves when that is applied. */
  async countLost(messages: readonly { readonly position: number; readonly destination: string }[]): Promise<void> {
    if (this.#log!.level < featureLevels.accounts) return;
    for (const { position, destination } of messages) await this.#propose(countLostCommand(position, destination));
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
  }

  async close(): Promise<void> {
    await this.#log?.close();
  }

  #propose(command: Uint8Array): Promise<void> | null {
    if (this.#failure !== null) throw this.#failure;
    const first = this.#log!.propose([command]);
    if (typeof first !== 'number') throw new Error(`the log refused a proposal: ${first.reason}`);
    this.#proposed = first;
    this.#inFlightBytes += command.length;
    return this.#inFlightBytes < inFlightBytesMax
      ? null
      : this.#waitUntil(() => this.#inFlightBytes < inFlightBytesMax / 2);
  }

  async #waitUntil(reached: () => boolean): Promise<void> {
    while (!reached()) {
      if (this.#failure !== null) throw this.#failure;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  #createStateMachine(): StateMachine {
    return {
      formats: storedFormats,
      apply: (commands, records) => {
        for (const { position, payload } of commands) {
          this.#replica.apply(position, payload, records);
          this.#inFlightBytes = Math.max(0, this.#inFlightBytes - payload.length);
        }
        this.#wake?.();
        return commands.length;
      },
      snapshot: () => this.#replica.snapshot(),
      restore: (refersTo) => {
        const restore = this.#replica.restore(refersTo);
        return { write: (chunk) => restore.write(chunk), finish: () => restore.finish() };
      },
      leadershipChanged: ({ leading }) => {
        this.#isLeader = leading;
        this.#wake?.();
      },
    };
  }
}
