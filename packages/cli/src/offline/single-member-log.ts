import { destinationKey, entriesOf, findDifferences, summarizeDifferences } from '@lockstep/config';
import type { SettingsDocument } from '@lockstep/config';
import {
  beginRecordsCommand,
  beginStreamsCommand,
  countLostCommand,
  defaultBrokerOptions,
  describeStoredQueues,
  discardCommand,
  fromRepair,
  ImportWriter,
  MessageImport,
  offsetJumpCommand,
  Replica,
  settingsCommand,
  storedFormats,
  streamLossCommand,
} from '@lockstep/core';
import type { ImportedMessage, ImportTarget, SettingsRevision } from '@lockstep/core';
import { defaultHost, plainName, silentLogger } from '@lockstep/kernel';
import type { Clock, Disk, LogPosition, Network, NodeId, Random } from '@lockstep/kernel';
import { DestinationPolicies, entryBytesMax, explainMissingHost, ImportService } from '@lockstep/node';
import { NodeClock, NodeNetwork, NodeRandom } from '@lockstep/platform';
import { CommandError, exitCodes, programVersion } from '@lockstep/platform/program';
import { HeldLevelError, ReplicatedLog, supportedLevels } from '@lockstep/raft-log';
import type { ReplicatedLogOptions, StateMachine } from '@lockstep/raft-log';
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
 * Refuses a topic message that another broker had kept for the broker into which it is now imported. The message would
 * have to go to this broker's subscriptions, and only a running master can apply their selectors.
 */
function refuseOwnMessage({ queue }: ImportedMessage): never {
  const text = `a message of ${plainName(queue)} waits for the subscriptions of this very broker`;
  const remedy = 'start the node, and import into the running broker with `lockstep import FILE`';
  throw new CommandError(exitCodes.failed, `nothing was imported: ${text}; ${remedy}`);
}

/**
 * Refuses a virtual host that the broker lacks. If the settings have no `virtualHosts`, the node's file decides, which
 * is unknown here, so any host passes. @throws CommandError
 */
function requireHost(host: string, settings: SettingsDocument, removing: readonly string[]): true {
  if (removing.includes(host)) {
    const text = `the virtual host ${host} is being removed: start the node, which finishes that, and add the host again`;
    throw new CommandError(exitCodes.failed, `nothing was imported: ${text}`);
  }
  if (host === defaultHost || settings['virtualHosts'] === undefined) return true;
  if (entriesOf(settings, 'virtualHosts').some(({ name }) => String(name) === host)) return true;
  throw new CommandError(exitCodes.failed, `nothing was imported: ${explainMissingHost(host)}`);
}

/**
 * The replicated log of a broker with a single member, run by a command instead of a node: without clients or a
 * network.
 */
export class SingleMemberLog {
  readonly #replica = new Replica();
  readonly #clock: Clock;
  readonly #broker: string;
  #log: ReplicatedLog | null = null;
  #isLeader = false;
  #failure: Error | null = null;
  #wake: (() => void) | null = null;
  #proposed = 0;
  #inFlightBytes = 0;

  private constructor(clock: Clock, broker: string) {
    this.#broker = broker;
    this.#clock = clock;
  }

  /**
   * Resolves when the log accepts proposals. `isRepairing`: see `ReplicatedLogOptions`. A command cannot know whether
   * the node holds the feature level, so it raises the level of older data only to the lowest one that it supports.
   */
  static async open(
    disk: Disk,
    owner: DataOwner,
    ports: OfflinePorts = systemPorts(),
    isRepairing = false,
  ): Promise<SingleMemberLog> {
    try {
      return await SingleMemberLog.#open(disk, owner, ports, { isRepairing, holdsLevel: true });
    } catch (error) {
      if (!(error instanceof HeldLevelError)) throw error;
      return SingleMemberLog.#open(disk, owner, ports, { isRepairing, levelMax: supportedLevels.min });
    }
  }

  static async #open(
    disk: Disk,
    { broker, node }: DataOwner,
    ports: OfflinePorts,
    mode: Pick<ReplicatedLogOptions, 'isRepairing' | 'holdsLevel' | 'levelMax'>,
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
      ...mode,
      isOffline: true,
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

  get replica(): Replica {
    return this.#replica;
  }

  /** The latest revision of the broker's settings. */
  get settings(): SettingsDocument {
    return JSON.parse(this.#replica.settings.at(-1)?.document ?? '{}') as SettingsDocument;
  }

  /**
   * Returns an import service for this log, like that of a master. Close it afterwards. `settings` supply the virtual
   * hosts and the policies. If the service reports an interruption, `flush` throws the cause.
   */
  async openImports(settings: SettingsDocument): Promise<ImportService> {
    // From here on, the state notes the times of the messages in streams.
    if (!this.#replica.state.messages.streams.isEnabled) await this.#propose(beginStreamsCommand());
    await this.flush();
    const [log, replica, clock] = [this.#log!, this.#replica, this.#clock];
    const [writer, hasFailed] = [new ImportWriter(), (): boolean => this.#failure !== null];
    const propose = (commands: readonly Uint8Array[]): LogPosition | null => {
      if (hasFailed()) return null;
      for (const command of commands) this.#append(command);
      return (this.#proposed - commands.length + 1) as LogPosition;
    };
    const policies = new DestinationPolicies(
      entriesOf(settings, 'destinations').map((entry) => destinationKey.parse(entry)),
    );
    const options = {
      ...defaultBrokerOptions,
      policyOf: (destination: string) => policies.policyOf(destination),
      hasStreamPolicies: () => policies.hasStreams,
    };
    let start = 0;
    const target: ImportTarget = {
      state: replica.state,
      now: () => clock.wallMs(),
      lastStart: () => start,
      propose,
      declare: (declaration) => propose([writer.declaration(declaration, clock.wallMs())]) !== null,
      isInFlight: () => false,
      isQueueInUse: () => false,
      route: refuseOwnMessage,
      ...describeStoredQueues(replica, options),
    };
    const beginImport = (bytesMax: number): MessageImport | null => {
      start = propose([writer.begin(clock.wallMs(), replica.state.duplicateIds.limits)]) ?? 0;
      return start === 0 ? null : new MessageImport(target, start, bytesMax, null);
    };
    return new ImportService({
      clock,
      hasHost: (host) => requireHost(host, settings, replica.removingHosts),
      requests: null,
      records: log,
      broker: {
        replica,
        master: { queueAdmin: { beginImport } },
        get mastershipNumber() {
          return hasFailed() ? 0 : 1;
        },
      },
      // The node's configuration is unknown here, so its limits of disk and memory do not apply.
      limits: {
        commandBytesMax: entryBytesMax,
        storeBytesMax: Infinity,
        indexBytesMax: Infinity,
        heapBytesMax: Infinity,
      },
      clusterId: () => null,
      openLinks: () => void propose([writer.linkIdentity(this.#broker, clock.wallMs())]),
      takeAnnouncedHosts: () => [],
      sendsRefused: () => null,
    });
  }

  /** Resolves when all proposals are applied. @throws the error with which the log has failed */
  async flush(): Promise<void> {
    await this.#waitUntil(() => this.#replica.applied >= this.#proposed);
  }

  /**
   * Gives the state a random `StreamOffsets.origin`, which identifies this broker's stream offsets. Usually the first
   * master does that.
   */
  async beginOrigin(random: Random): Promise<void> {
    await this.#propose(beginRecordsCommand(random.bytes(8).toHex()));
    await this.flush();
  }

  /** Makes every reader of a stream get `gap:true` when it resumes at an earlier offset. */
  async doubtOffsets(): Promise<void> {
    await this.#propose(offsetJumpCommand(fromRepair, 0));
    await this.#propose(streamLossCommand());
    await this.flush();
  }

  /** Makes the document the latest revision of the broker's settings, and returns that revision. */
  async addSettings(document: SettingsDocument, changes?: string): Promise<SettingsRevision> {
    const latest = this.#replica.settings.at(-1);
    const differences = findDifferences(this.settings, document);
    if (latest !== undefined && differences.length === 0) return latest;
    const added = {
      revision: (latest?.revision ?? 0) + 1,
      atMs: Math.floor(this.#clock.wallMs()),
      author: '',
      changes: changes ?? summarizeDifferences(differences),
      document: JSON.stringify(document),
    };
    await this.#propose(settingsCommand(added));
    await this.flush();
    return added;
  }

  /** Removes these messages from their queues. Resolves when the removal is committed and applied. */
  async discard(messages: readonly { readonly position: number; readonly destination: string }[]): Promise<void> {
    const byQueue = new Map<string, number[]>();
    for (const { position, destination } of messages) byQueue.getOrInsert(destination, []).push(position);
    for (const [queue, positions] of byQueue) {
      for (let from = 0; from < positions.length; from += discardBatchMax) {
        await this.#propose(discardCommand(queue, positions.slice(from, from + discardBatchMax), 'lost'));
      }
    }
    await this.flush();
  }

  /** Counts the messages of lost entries in the accounts of their queues. Resolves when that is applied. */
  async countLost(messages: readonly { readonly position: number; readonly destination: string }[]): Promise<void> {
    for (const { position, destination } of messages) await this.#propose(countLostCommand(position, destination));
    await this.flush();
  }

  async close(): Promise<void> {
    await this.#log?.close();
  }

  #append(command: Uint8Array): void {
    const first = this.#log!.propose([command]);
    if (typeof first !== 'number') throw new Error(`the log refused a proposal: ${first.reason}`);
    this.#proposed = first;
    this.#inFlightBytes += command.length;
  }

  #propose(command: Uint8Array): Promise<void> | null {
    if (this.#failure !== null) throw this.#failure;
    this.#append(command);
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
