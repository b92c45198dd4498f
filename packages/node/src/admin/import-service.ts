import { isReconciliationOrder, readMessage } from '@lockstep/core';
import { hasHostMark, hostOf, parseJsonOrNull } from '@lockstep/kernel';
import type { ImportedMessage, ImportExcess, MessageImport, ReconciliationOrder, Replica } from '@lockstep/core';
import type { Clock, Timer } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

import { ExportFileError, ExportFileReader } from '../export/export-file.ts';
import type { ExportedBinding } from '../export/export-file.ts';
import type { ExportedStream } from '../export/export-streams.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { ImportBlock, ImportOutcome } from './types.ts';

/** See `QueueAdmin.beginImport`. */
interface ImportStart {
  beginImport(commandBytesMax: number, order?: ReconciliationOrder | null): MessageImport | null;
}

export interface ImportServicePorts {
  /** See `NodeLinks.open`. */
  readonly openLinks: () => void;
  readonly clusterId: () => string | null;
  /** Whether the settings in force have the virtual host. */
  readonly hasHost: (host: string) => boolean;
  /** See `SettingsService.takeAnnouncedHosts`. */
  readonly takeAnnouncedHosts: () => readonly string[];
  readonly clock: Clock;
  readonly broker: {
    readonly master: { readonly queueAdmin: ImportStart | null } | null;
    readonly mastershipNumber: number;
    readonly replica: Pick<Replica, 'applied' | 'state' | 'storeBytes' | 'indexBytes'>;
  };
  readonly records: Pick<ReplicatedLog, 'readPayloads'>;
  /** Null: the log is that of a stopped node. */
  readonly requests: NodeRequests | null;
  /** Bytes; see `BrokerOptions`. */
  readonly limits: {
    readonly commandBytesMax: number;
    readonly storeBytesMax: number;
    readonly indexBytesMax: number;
    readonly heapBytesMax: number;
  };
  /** Why the disk accepts no messages; null if it does. */
  readonly sendsRefused: () => string | null;
}

type Failure = Extract<ImportOutcome, { readonly done: false }>;

/** State of an import on the master. */
interface RunningImport {
  readonly id: string;
  readonly mastership: number;
  readonly messages: MessageImport;
  readonly reader: ExportFileReader;
  /** The virtual hosts of its lines so far. */
  readonly hosts: Set<string>;
  /** The hosts that the command `import --settings` will add after the messages. */
  readonly announcedHosts: ReadonlySet<string>;
  number: number;
  outcome: Promise<ImportOutcome>;
  silence: Timer;
  /** The import is complete, and its messages are visible. This object is kept to answer repeated requests. */
  isOver: boolean;
  /** What the limits of queues take. It is empty until the last block. */
  limits: readonly ImportExcess[];
}

/** Maximum time for which an import occupies the event loop, milliseconds. */
const turnMs = 5;
const againMs = 10;
/** An import fails if the log accepts or commits nothing for this time. */
const progressTimeoutMs = 30_000;
/** An import without requests for this time is dropped, so that another import can begin. */
const silenceMs = 60_000;
/** Maximum number of requests for a master, with a pause after each. */
const triesMax = 12;
const tryAgainMs = 500;

const notImported = 'nothing was imported';
const interrupted: Failure = {
  done: false,
  why: 'interrupted',
  reason: `the master has changed, or the import has paused for too long: ${notImported}; start it again`,
};
const noMaster: Failure = {
  done: false,
  why: 'no-leader',
  reason: `no master has answered: ${notImported}; \`lockstep status\` shows the master`,
};
const unknown: Failure = {
  done: false,
  why: 'unknown',
  reason: 'the master was lost during the last step, so either all messages were imported or none: check the queues',
};

/** Imports an export into the running broker through any node, or into the log of a stopped one: all messages or none. */
export class ImportService {
  readonly #ports: ImportServicePorts;
  #running: RunningImport | null = null;
  #turnSinceMs = 0;

  constructor(ports: ImportServicePorts) {
    this.#ports = ports;
    ports.requests?.importBlock.serve((block) => this.#answer(block));
  }

  /** Cancels the timer. */
  close(): void {
    this.#running?.silence.cancel();
  }

  /** Resolves when a majority has stored the block; for the last block, when the messages are visible. */
  async take(block: ImportBlock): Promise<ImportOutcome> {
    const { requests } = this.#ports;
    if (requests === null) return this.#answer(block);
    for (let tries = 1; ; tries++) {
      const { reply: outcome, failure } = await requests.importBlock.ask(block);
      // The last block was repeated at a new master, which does not know whether the previous master completed the
      // import.
      if (outcome?.done === false && outcome.why === 'interrupted' && block.last && tries > 1) return unknown;
      if (failure === undefined) return outcome;
      if (tries === triesMax) return block.last ? unknown : noMaster;
      await this.#pause(tryAgainMs);
    }
  }

  /** Repeated requests get the same answer. */
  #answer(block: ImportBlock): Promise<ImportOutcome> {
    const running = this.#running;
    if (running?.id === block.id && running.number === block.number) return running.outcome;
    const follows = running?.id === block.id && running.number + 1 === block.number;
    if (!follows) return block.number === 0 && !block.last ? this.#begin(block) : Promise.resolve(interrupted);
    running.number = block.number;
    running.silence.cancel();
    running.silence = this.#silence(running.id);
    running.outcome = running.outcome.then((before) => (before.done ? this.#store(running, block) : before));
    return running.outcome;
  }

  async #begin(block: ImportBlock): Promise<ImportOutcome> {
    const { broker, limits } = this.#ports;
    const before = this.#running;
    const order = block.reconciliation === undefined ? null : this.#readOrder(block.reconciliation);
    if (typeof order === 'string') return refusal(order);
    // A reconciliation brings only the messages that are missing. If its command was killed, a new reconciliation can
    // therefore replace it at once.
    const isRepetition = order !== null && (before?.messages.order ?? null) !== null;
    if (before !== null && !before.isOver && before.mastership === broker.mastershipNumber && !isRepetition) {
      return {
        done: false,
        why: 'busy',
        reason: `another import is in progress: ${notImported}; try again when it has finished, or a minute after its command was ended`,
      };
    }
    const messages = broker.master?.queueAdmin?.beginImport(limits.commandBytesMax, order) ?? null;
    if (messages === null) {
      return {
        done: false,
        why: 'busy',
        reason: `the log accepts no entries now: ${notImported}; try again in a moment`,
      };
    }
    before?.silence.cancel();
    const { id, number } = block;
    const running: RunningImport = {
      id,
      number,
      messages,
      mastership: broker.mastershipNumber,
      reader: new ExportFileReader(),
      hosts: new Set(),
      announcedHosts: new Set(this.#ports.takeAnnouncedHosts()),
      isOver: false,
      limits: [],
      outcome: Promise.resolve(interrupted),
      silence: this.#silence(id),
    };
    this.#running = running;
    running.outcome = this.#store(running, block);
    return running.outcome;
  }

  /** Parses the order of a reconciliation. Returns a text with the reason if the order cannot be carried out. */
  #readOrder(text: string): ReconciliationOrder | string {
    const { clusterId } = this.#ports;
    const order = parseJsonOrNull(text);
    if (!isReconciliationOrder(order)) return '`reconciliation` is not as `lockstep reconcile` writes it';
    return order.clusterId === clusterId() ? order : 'the logs were compared with another cluster';
  }

  #silence(id: string): Timer {
    return this.#ports.clock.setTimer(silenceMs, () => this.#drop(id));
  }

  /** Drops an import. If it is unfinished, beginning an empty import voids the messages that it has stored so far. */
  #drop(id: string): void {
    if (this.#running?.id !== id) return;
    const { silence, isOver } = this.#running;
    silence.cancel();
    this.#running = null;
    if (!isOver) this.#ports.broker.master?.queueAdmin?.beginImport(this.#ports.limits.commandBytesMax);
  }

  async #store(running: RunningImport, { text, last }: ImportBlock): Promise<ImportOutcome> {
    const failure =
      (await this.#addLines(running, text)) ?? (await (last ? this.#end(running) : this.#prepareEnd(running)));
    // While a reconciliation runs, the broker may get some of its messages by another way. The reconciliation's last
    // command drops those messages, so only the replicated state has the true count.
    const { reconciliations } = this.#ports.broker.replica.state.recoveries;
    const reconciled = last && running.messages.order !== null ? reconciliations.at(-1) : undefined;
    const messages = reconciled?.messages ?? running.reader.messages - running.messages.omitted;
    if (failure === null) return { done: true, messages, ...(running.limits.length > 0 && { limits: running.limits }) };
    this.#drop(running.id);
    return failure;
  }

  async #addLines(running: RunningImport, text: string): Promise<Failure | null> {
    const { messages, reader } = running;
    for (const line of text.split('\n')) {
      let one: ImportedMessage | ExportedBinding | ExportedStream | null;
      try {
        one = reader.parseLine(line);
      } catch (error) {
        if (error instanceof ExportFileError) return refusal(error.message);
        throw error;
      }
      messages.origin = reader.origin;
      if (one === null) continue;
      if (hasHostMark(one.queue)) running.hosts.add(hostOf(one.queue));
      const failure =
        this.#findMissingHost(running) ??
        ('forLinks' in one ? await this.#prepareLinks(running) : null) ??
        ('body' in one ? await this.#add(running, one) : this.#bind(running, one)) ??
        this.#checkHeap(running);
      if (failure !== null) return failure;
      await this.#yieldIfDue();
    }
    return this.#until(running, () => messages.isStored);
  }

  /**
   * Refuses an import with messages for a virtual host that does not exist, or was removed during the import. No list
   * would show these messages, and a later host of that name would get them.
   */
  #findMissingHost({ hosts, announcedHosts }: RunningImport): Failure | null {
    for (const host of hosts)
      if (!this.#ports.hasHost(host) && !announcedHosts.has(host)) return refusal(explainMissingHost(host));
    return null;
  }

  /**
   * Refuses an import that does not fit into the heap. Otherwise all members would run out of memory at the same entry,
   * and again after each restart.
   */
  #checkHeap({ messages }: RunningImport): Failure | null {
    const { broker, limits } = this.#ports;
    if (broker.replica.state.costs.all.heapBytes + messages.heapBytes <= limits.heapBytesMax) return null;
    return refusal(
      'its messages, queues and subscriptions exceed their share of the heap (give all nodes a larger one with NODE_OPTIONS=--max-old-space-size=MIB, or import single queues with --only)',
    );
  }

  #bind({ messages }: RunningImport, binding: ExportedBinding | ExportedStream): Failure | null {
    const conflict = messages.declare(binding);
    return conflict === null ? null : refusal(conflict);
  }

  async #prepareLinks(running: RunningImport): Promise<Failure | null> {
    const { broker, openLinks } = this.#ports;
    if (!broker.replica.state.links.hasLinked) openLinks();
    return this.#until(running, () => broker.replica.state.links.hasLinked);
  }

  async #add(running: RunningImport, message: ImportedMessage): Promise<Failure | null> {
    const { limits, broker, sendsRefused } = this.#ports;
    // This import has been voided, so a message added now would become a part of the next import.
    if (running.messages.isVoid) return interrupted;
    const refused = sendsRefused();
    if (refused !== null) return refusal(refused);
    if (broker.replica.storeBytes > limits.storeBytesMax)
      return refusal('waiting messages have reached journal.hardLimitBytes');
    if (broker.replica.indexBytes > limits.indexBytesMax)
      return refusal('the index of waiting messages has reached limits.indexBytes');
    let added = running.messages.add(message);
    const failure = await this.#until(running, () => {
      if (added === 'later') added = running.messages.add(message);
      return added !== 'later';
    });
    return failure ?? (added === 'too-large' ? refusal(`a message for ${message.queue} is too large`) : null);
  }

  /**
   * Declares the import's subscriptions as soon as the export's closing line has arrived, without waiting for the last
   * block. With `import --settings`, the settings change between the two. That change may open links, whose messages
   * must find the subscriptions.
   */
  async #prepareEnd(running: RunningImport): Promise<Failure | null> {
    if (!running.reader.hasEnded) return null;
    let obstacle = null as ReturnType<MessageImport['declareSubscriptions']>;
    const failure = await this.#until(running, () => (obstacle = running.messages.declareSubscriptions()) !== 'later');
    return failure ?? (obstacle === null || obstacle === 'later' ? null : refusal(obstacle.conflict));
  }

  /**
   * Protects the queues that have a size limit and whose last message is newer than the imported ones. Imported
   * messages must not displace newer messages.
   */
  async #protectNewer({ messages }: RunningImport): Promise<void> {
    const newer: string[] = [];
    for (const { queue, lastPosition: position, importedMs } of messages.findLimitedQueues()) {
      const [record] = await this.#ports.records.readPayloads([position]);
      const last =
        record instanceof Uint8Array ? readMessage(record, { position, destination: queue, deadLetter: null }) : null;
      if ((last?.timestampMs ?? Infinity) > importedMs) newer.push(queue);
      await this.#yieldIfDue();
    }
    messages.protect(newer);
  }

  async #end(running: RunningImport): Promise<Failure | null> {
    const { broker } = this.#ports;
    try {
      running.reader.finish();
    } catch (error) {
      if (error instanceof ExportFileError) return refusal(error.message);
      throw error;
    }
    const missing = this.#findMissingHost(running);
    if (missing !== null) return missing;
    await this.#protectNewer(running);
    running.limits = running.messages.findExcess();
    let ended = 'later' as ReturnType<MessageImport['end']>;
    const failure = await this.#until(running, () => {
      if (ended === 'later') ended = running.messages.end();
      return ended !== 'later';
    });
    if (failure !== null) return failure;
    if (typeof ended === 'object') return refusal(ended.conflict);
    if (ended === 'outdated') return refusal('another reconciliation has ended since the comparison');
    if (typeof ended !== 'number') {
      return ended === 'void'
        ? interrupted
        : refusal('there are too many dead letters or duplicate ids for one import: raise `limits.bodyBytes`');
    }
    const through = ended;
    const lost = await this.#until(running, () => broker.replica.applied >= through);
    if (lost !== null) return unknown;
    running.isOver = true;
    return null;
  }

  /** Waits for a condition. Returns null when it holds. */
  async #until(running: RunningImport, isReached: () => boolean): Promise<Failure | null> {
    const { clock, broker } = this.#ports;
    const endMs = clock.monotonicMs() + progressTimeoutMs;
    while (broker.mastershipNumber === running.mastership && this.#running === running) {
      if (isReached()) return null;
      if (clock.monotonicMs() > endMs) return refusal('a majority of the members did not store the messages in time');
      await this.#pause(againMs);
    }
    return interrupted;
  }

  /** Yields to the event loop after a long turn. */
  async #yieldIfDue(): Promise<void> {
    const { clock } = this.#ports;
    if (clock.monotonicMs() - this.#turnSinceMs < turnMs) return;
    await this.#pause(0);
    this.#turnSinceMs = clock.monotonicMs();
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#ports.clock.setTimer(ms, resolve));
  }
}

export function explainMissingHost(host: string): string {
  const remedies = 'add it with `lockstep hosts add` or with --settings, or choose another one with --host';
  return `the export contains virtual host ${host}, which the broker does not have (${remedies})`;
}

function refusal(reason: string): Failure {
  return { done: false, why: 'refused', reason: `${reason}: ${notImported}` };
}
