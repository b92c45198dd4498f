import { isNamedQueue, isScheduleQueue } from '@lockstep/kernel';

import type { Mastership } from './master/mastership.ts';
import type { DestinationPolicy } from './model/destination-policy.ts';
import { isClientDestination } from './model/destinations/client-id.ts';
import { splitComposite } from './model/destinations/composite.ts';
import { definesQueue, isTopicSource } from './model/declarations.ts';
import { isAuxiliaryKey } from './model/declaration-encoding.ts';
import { readMessage } from './model/read-message.ts';
import type { RecordPort } from './model/record-port.ts';
import type {
  DeadLetterCounts,
  MessageDetails,
  MessageTotals,
  OldestMessage,
  QueueDetails,
  QueueFailures,
  QueueFeed,
  QueueStatus,
  StreamStatus,
} from './model/status.ts';
import { splitDeadLetterReason } from './model/dead-letter-reason.ts';
import type { DeadLetter } from './model/effects.ts';
import type { DuePeriod } from './model/due-period.ts';
import { searchDelayed } from './schedule/delayed-messages.ts';
import { describeDeadLetter } from './state/queues/dead-letter-origins.ts';
import { describeBoundCopy } from './state/messages/live-messages.ts';
import type { ReplicatedLinkState } from './state/links/replicated-link-state.ts';
import type { FullIdHistory } from './state/messages/duplicate-ids.ts';
import type { ReplicatedState } from './state/replicated-state.ts';
import type { Imbalance, QueueAccount } from './model/queue-account.ts';
import { lostConnectionsIn } from './state/messages/message-chunk.ts';
import { checkAccounts } from './state/queues/present-messages.ts';
import type { Queue } from './state/queues/queue.ts';
import { copyAccount, emptyAccount } from './state/queues/queue-accounts.ts';

export interface StatusReaderPorts {
  readonly state: () => ReplicatedState;
  readonly master: () => Mastership | null;
  readonly records: RecordPort;
  readonly monotonicMs: () => number;
  readonly wallMs: () => number;
  readonly policyOf: (destination: string) => DestinationPolicy;
  /** Whether this node has applied the log up to the present. */
  readonly isUpToDate: () => boolean;
}

/** Messages bound to links, by queue. */
type BoundByQueue = ReturnType<ReplicatedLinkState['describeBound']>;

const noConsumers = { consumers: 0, inFlight: 0 };
/** Dead letters are counted among this many of a queue's oldest messages. */
const countedMax = 10_000;
/**
 * A delayed message becomes due without a change of its queue. A feed (`followQueues`) therefore reads a queue with
 * delayed messages on every call, but only if the queue has at least this many messages. Shorter queues must cost
 * nothing while they are idle.
 */
const rereadDepthMin = 1000;
const noTraffic = { inPerSecond: 0, outPerSecond: 0, consumedPerSecond: 0, destroyedPerSecond: 0 };

/**
 * Describes queues and messages for operators, one or very many, from what the replica and the master know. Only the
 * master knows consumers and unsettled messages.
 */
export class StatusReader {
  readonly #ports: StatusReaderPorts;

  constructor(ports: StatusReaderPorts) {
    this.#ports = ports;
  }

  /** Queues with messages or consumers, and those that are paused or bound to a topic, in no particular order. */
  queues(): readonly QueueStatus[] {
    return [...this.eachQueue()];
  }

  /**
   * Like `queues`, but one at a time, each as it is when it is read. The caller can pause between them if there are
   * very many.
   */
  *eachQueue(names: Iterable<string> = this.queueNames()): Generator<QueueStatus, void> {
    const read = this.#queueReader();
    for (const name of names) yield read(name);
  }

  /** Begins a feed of the counters of the queues that change. The feed lasts as long as this node is the master. */
  followQueues(): QueueFeed {
    const state = this.#ports.state();
    const follower = state.messages.changes.follow();
    if (this.#ports.master() === null) follower.close();
    let isFirst = true;
    let withDelayed = new Set<string>();
    return {
      isOpen: () => follower.isOpen,
      read: () => {
        const [changed, bound] = [follower.take(), state.links.describeBound()];
        for (const name of bound.keys()) {
          changed.add(name);
          // A message in transfer counts in its queue's depth, but the end of the transfer is not reported as a change
          // of the queue. So the queue is noted for the next read.
          state.messages.changes.noteName(name);
        }
        for (const name of withDelayed) changed.add(name);
        const names = isFirst ? state.queues.keys() : changed;
        isFirst = false;
        withDelayed = new Set();
        return this.#countersOf(names, bound, withDelayed);
      },
    };
  }

  /** Adds the long queues that have delayed messages to `withDelayed`. */
  *#countersOf(names: Iterable<string>, bound: BoundByQueue, withDelayed: Set<string>): ReturnType<QueueFeed['read']> {
    for (const name of names) {
      if (isInternal(name)) continue;
      const queue = this.#ports.state().queues.get(name);
      const inTransfer = bound.get(name)?.reduce((sum, { messages }) => sum + messages, 0) ?? 0;
      const { consumers } = this.#consumersOf(name);
      const depth = (queue?.list.length ?? 0) + inTransfer;
      const paused = queue?.paused === true && ({ isPaused: true } as const);
      const delayed = this.#countDelayed(name);
      if (delayed > 0 && depth >= rereadDepthMin) withDelayed.add(name);
      const state = { depth, ...(delayed > 0 && { delayed }), consumers, ...paused };
      yield [name, queue && { ...state, isStream: queue.isStream, ...queue.traffic.totals }];
    }
  }

  /** Describes the queues with these names. */
  queueStatuses(names: readonly string[]): readonly QueueStatus[] {
    return names.map(this.#queueReader());
  }

  /** Returns only the names of `queues`, which costs much less. */
  *queueNames(): Generator<string, void> {
    const { queues, declarations, links } = this.#ports.state();
    const bound = links.describeBound();
    for (const { name, list, paused } of queues.values()) {
      if (isInternal(name)) continue;
      const isKept = list.length > 0 || paused || bound.has(name) || declarations.keeps(name);
      if (isKept || this.#consumersOf(name).consumers > 0) yield name;
    }
    for (const one of declarations.all()) if (definesQueue(one) && !queues.has(one.queue)) yield one.queue;
    for (const queue of declarations.collectors.keys()) if (!queues.has(queue) && !declarations.get(queue)) yield queue;
    for (const queue of this.#ports.state().messages.streams.declared)
      if (!queues.has(queue) && declarations.topicOf(queue) === null) yield queue;
  }

  /**
   * Like `queueNames`, followed by the queues that have had messages, and of which only the account is left. Accounts
   * are replicated and bounded (`idleAccountsMax`), so every node remembers the same queues, also after a restart.
   */
  *recentQueueNames(): Generator<string, void> {
    const listed = new Set<string>();
    for (const name of this.queueNames()) {
      listed.add(name);
      yield name;
    }
    // A copy, because the accounts can change their order between turns.
    for (const name of Array.from(this.accountNames()))
      if (isNamedQueue(name) && !isInternal(name) && !listed.has(name)) yield name;
  }

  /** Yields the topics and patterns that queues and durable subscriptions collect, once for each of these queues. */
  *collectedTopics(): Generator<readonly [topic: string, waiting: MessageTotals], void> {
    for (const one of this.#ports.state().declarations.all()) {
      if (!isTopicSource(one)) continue;
      const queue = this.#ports.state().queues.get(one.queue);
      // A stream keeps what has been read, so its messages do not wait.
      const waiting =
        queue === undefined || queue.isStream
          ? { messages: 0, bytes: 0 }
          : { messages: queue.list.length, bytes: queue.bytes };
      for (const topic of splitComposite(one.topic)) yield [topic, waiting];
    }
  }

  /**
   * Returns a function that describes a queue by name. Use the function only for a short time, because it keeps the
   * counts of the messages in transfer from the moment of this call.
   */
  #queueReader(): (name: string) => QueueStatus {
    const bound = this.#ports.state().links.describeBound();
    this.updateTime();
    return (name) => {
      const queue = this.#ports.state().queues.get(name);
      const { consumers, inFlight } = this.#consumersOf(name);
      const { depth, delayed, bytes, paused, topic, account = null, stream, oldestAgeMs } = this.#describe(name, bound);
      const unsettled = depth - (queue?.list.length ?? 0) + inFlight;
      const owner = topic === null ? undefined : this.#ports.state().declarations.ownersOf(name)[0]?.login;
      return {
        name,
        depth,
        bytes,
        consumers,
        unsettled,
        ...(delayed !== undefined && { delayed }),
        paused,
        topic,
        ...(owner && { owner }),
        account,
        ...(stream && { stream }),
        ...(oldestAgeMs !== undefined && { oldestAgeMs }),
        ...(queue?.traffic.rates ?? noTraffic),
        ...this.#describeFailures(queue),
      };
    };
  }

  /** Describes a queue and, on the master, its consumers. Unknown queues are described as well. */
  describeQueue(name: string): QueueDetails {
    this.updateTime();
    const { queues, links } = this.#ports.state();
    const dispatch = this.#ports.master()?.describeQueue(name, queues.get(name)?.list.length ?? 0) ?? null;
    const failures = this.#describeFailures(queues.get(name));
    const prepared = this.#describePrepared(name, dispatch?.settling ?? 0);
    return { ...this.#describe(name, links.describeBound()), ...failures, ...prepared, dispatch };
  }

  /** `settling`: the queue's messages that are being settled, which include those that branches hold. */
  #describePrepared(name: string, settling: number): Pick<QueueDetails, 'branches' | 'preparedSends'> {
    const { branches: all } = this.#ports.state();
    const branches = settling === 0 ? [] : all.listHolding(name);
    const preparedSends = all.amountFor(name)?.messages ?? 0;
    return { ...(branches.length > 0 && { branches }), ...(preparedSends > 0 && { preparedSends }) };
  }

  /**
   * The live message with that id in any queue; null: there is none. It searches every queue, so call it only on an
   * operator's request. The copies of a message in several queues have one id: `inQueue` chooses among them.
   */
  describeMessage(id: number, inQueue?: string): MessageDetails | null {
    const { queues, links, branches } = this.#ports.state();
    for (const { name: destination, list } of queues.values()) {
      if ((inQueue ?? destination) !== destination || !list.find(id)) continue;
      const { position, size, count, notBeforeMs } = list;
      const deadLetter = this.#describeDeadLetter(list.deadLetter);
      const { lostConnections } = list.found;
      const record = list.group === 0 ? null : this.#ports.records.payload(position);
      const group =
        record === null ? null : (readMessage(record, { position, destination, deadLetter }).attributes?.group ?? null);
      const holder = this.#ports.master()?.dispatcher.describeHolder(destination, list) ?? null;
      const branch = branches.listHolding(destination).find(({ positions }) => positions.includes(position));
      return {
        ...(branch && { branch: { ...branch, positions: [position] } }),
        position,
        destination,
        size,
        count,
        lostConnections,
        deadLetter,
        notBeforeMs,
        group,
        holder,
        bound: null,
      };
    }
    for (const { copy, link, broker } of links.boundQueueMessages()) {
      if (copy.position !== id || (inQueue ?? copy.destination) !== copy.destination) continue;
      const holder = { state: 'bound', consumer: null, sinceMs: null } as const;
      const lostConnections = lostConnectionsIn(copy.place?.counts ?? 0);
      const deadLetter = this.#describeDeadLetter(copy.place?.traits?.deadLetter ?? null);
      return { ...describeBoundCopy(copy), deadLetter, lostConnections, group: null, holder, bound: { link, broker } };
    }
    return null;
  }

  /** Null: the queue has no messages, apart from those that are bound to links. */
  oldestOf(queue: string): OldestMessage | null {
    const list = this.#ports.state().queues.get(queue)?.list;
    return list?.findFrom(0) === true ? this.#describeAge(list.position) : null;
  }

  /**
   * Like `oldestOf`, among the messages that are due. `ageMs` is the longest wait of any of them: a message that was
   * delayed has waited since it became due, and every other one since it was sent.
   */
  oldestDueOf(queue: string): OldestMessage | null {
    const list = this.#ports.state().queues.get(queue)?.list;
    const nowMs = this.#ports.wallMs();
    const position = list?.firstDuePosition(nowMs) ?? Infinity;
    if (list === undefined || position === Infinity) return null;
    const oldest = this.#describeAge(position);
    const undelayed = list.firstUndelayedPosition(nowMs);
    if (oldest.ageMs === null || undelayed === position) return oldest;
    const sinceSentMs = undelayed === Infinity ? 0 : (this.#describeAge(undelayed).ageMs ?? 0);
    const sinceDueMs = Math.round(nowMs - list.countDelayed(nowMs).firstElapsedMs);
    // An imported message can have been due before it arrived.
    return { position, ageMs: Math.min(oldest.ageMs, Math.max(sinceSentMs, sinceDueMs)) };
  }

  #describeAge(position: number): OldestMessage {
    const sentMs = this.#ports.state().messages.streams.messageTimeOf(position);
    return { position, ageMs: sentMs === null ? null : Math.max(0, Math.round(this.#ports.wallMs() - sentMs)) };
  }

  /**
   * Yields the messages that were sent with a delay and are not due yet, and null for each step that has found none.
   * The caller can pause between them.
   */
  *eachDelayed(
    period: DuePeriod | null,
    accepts: (queue: string) => boolean,
  ): Generator<{ readonly queue: string; readonly position: number; readonly size: number } | null, void> {
    const { state, wallMs: nowMs } = this.#ports;
    for (const found of searchDelayed({ state, nowMs, through: state().applied, period, accepts })) {
      if (found === null) yield null;
      const { destination: queue = '', positions = [] } = found ?? {};
      for (const position of positions) {
        const list = state().queues.get(queue)?.list;
        if (list?.find(position) === true) yield { queue, position, size: list.size };
      }
    }
  }

  /** Yields the size of each queue that this node has in memory. The caller can pause between them. */
  *eachSize(): Generator<MessageTotals & { readonly name: string; readonly isStream: boolean }, void> {
    for (const { name, list, bytes, isStream } of this.#ports.state().queues.values())
      yield { name, messages: list.length, bytes, isStream };
  }

  /** The messages that have entered and left the queue; null until the counting has begun. */
  accountOf(queue: string): QueueAccount | null {
    const { accounts } = this.#ports.state();
    return accounts.isEnabled ? copyAccount(accounts.all.get(queue) ?? emptyAccount()) : null;
  }

  /** The account of all queues together, including those that have ended; null until the counting has begun. */
  get totalAccount(): QueueAccount | null {
    const { accounts } = this.#ports.state();
    return accounts.isEnabled ? copyAccount(accounts.total) : null;
  }

  /** The queues that have an account, including empty ones. The caller can pause between them. */
  accountNames(): Iterable<string> {
    return this.#ports.state().accounts.all.keys();
  }

  /** Yields for each queue what is wrong with its account, or null. The caller can pause between them. */
  *checkAccounts(): Generator<Imbalance | null, void> {
    const state = this.#ports.state();
    for (const imbalance of checkAccounts(state)) {
      yield imbalance;
      // If a snapshot has replaced the state during the pause, the check ends, so that it does not keep the old state
      // in memory.
      if (this.#ports.state() !== state) return;
    }
  }

  /** Totals over all queues. */
  get messageTotals(): MessageTotals {
    const { messages, costs, transactions } = this.#ports.state();
    return { messages: messages.counts.messages, bytes: costs.all.bytes - transactions.bytes };
  }

  /** See `DuplicateIds.windowMs`. */
  get duplicateWindowMs(): number {
    return this.#ports.state().duplicateIds.windowMs(this.#ports.wallMs());
  }

  /** See `DuplicateIds.listFull`. */
  get fullIdHistories(): readonly FullIdHistory[] {
    return this.#ports.state().duplicateIds.listFull(this.#ports.wallMs());
  }

  /**
   * Counts the reasons why messages of that queue are dead letters. It reads the queue, so call it only on an
   * operator's request.
   */
  deadLetters(name: string): DeadLetterCounts {
    const list = this.#ports.state().queues.get(name)?.list;
    const counts = new Map<string, DeadLetterCounts['counts'][number]>();
    let messages = 0;
    let from = 0;
    for (; messages < countedMax && list?.findFrom(from) === true; from = list.position + 1) {
      messages++;
      const { deadLetter } = list;
      if (deadLetter === null) continue;
      const { reason } = splitDeadLetterReason(deadLetter.reason);
      const key = `${reason} ${deadLetter.originalDestination}`;
      const known = counts.get(key);
      const afterLostConnections = (known?.afterLostConnections ?? 0) + Math.sign(list.found.lostConnections);
      counts.set(key, {
        ...this.#describeDeadLetter(deadLetter)!,
        reason,
        messages: (known?.messages ?? 0) + 1,
        afterLostConnections,
      });
    }
    const sorted = [...counts.values()].toSorted((one, other) => other.messages - one.messages);
    return { looked: { messages, isAll: list?.findFrom(from) !== true }, counts: sorted };
  }

  /** Sets the time by which queues calculate their message rates. Once per turn is enough. */
  updateTime(): void {
    const { trafficTime } = this.#ports.state().messages.directory;
    trafficTime.update(this.#ports.monotonicMs());
    trafficTime.isCounting ||= this.#ports.isUpToDate();
  }

  #describeDeadLetter(deadLetter: DeadLetter | null): MessageDetails['deadLetter'] {
    return deadLetter && describeDeadLetter(this.#ports.state(), deadLetter);
  }

  #consumersOf(name: string): { readonly consumers: number; readonly inFlight: number } {
    return this.#ports.master()?.dispatcher.countConsumers(name) ?? noConsumers;
  }

  #describeFailures(queue: Queue | undefined): QueueFailures | null {
    if (queue === undefined || queue.traffic.failedDeliveries === 0) return null;
    const { traffic, list } = queue;
    const recentFailures = this.#ports.master() && traffic.recentFailures(list.length > 0, this.#ports.wallMs());
    return { failedDeliveries: traffic.failedDeliveries, ...(recentFailures && { recentFailures }) };
  }

  #countDelayed(name: string): number {
    return this.#ports.state().queues.get(name)?.list.countDelayed(this.#ports.wallMs()).count ?? 0;
  }

  #describe(name: string, all: BoundByQueue): Omit<QueueDetails, 'dispatch'> {
    const { queues, declarations, copies, accounts } = this.#ports.state();
    const queue = queues.get(name);
    const bound = all.get(name) ?? [];
    const boundMessages = bound.reduce((sum, { messages }) => sum + messages, 0);
    const boundBytes = bound.reduce((sum, one) => sum + one.bytes, 0);
    const topic = declarations.topicOf(name);
    const known = queue !== undefined || declarations.keeps(name) || accounts.all.has(name);
    const { bytes, paused } = queue ?? { bytes: 0, paused: false };
    const rates = queue?.traffic.rates ?? noTraffic;
    const oldestAgeMs = this.oldestOf(name)?.ageMs ?? null;
    const delayed = this.#countDelayed(name);
    return {
      name,
      depth: (queue?.list.length ?? 0) + boundMessages + copies.countFor(name),
      ...(delayed > 0 && { delayed }),
      bound,
      bytes: bytes + boundBytes,
      known,
      paused,
      topic,
      account: this.accountOf(name),
      ...(this.#ports.state().messages.streams.isStream(name) && { stream: this.#describeStream(name) }),
      ...(oldestAgeMs !== null && { oldestAgeMs }),
      ...rates,
    };
  }

  #describeStream(name: string): StreamStatus {
    const { queues, messages } = this.#ports.state();
    const list = queues.get(name)?.list;
    const { retain, retainFor: retainForMs, retainBytes } = this.#ports.policyOf(name);
    const limits = { retain, retainForMs, retainBytes };
    if (list?.findFrom(0) !== true) return { firstOffset: null, lastOffset: null, oldestMs: null, ...limits };
    const { position, lastPosition } = list;
    const adopted = messages.streams.adopted.get(name);
    const oldestMs = position <= (adopted?.through ?? 0) ? adopted!.timeMs : messages.streams.times.timeOf(position);
    const { offsets } = messages.streams;
    return { firstOffset: offsets.offsetOf(position), lastOffset: offsets.offsetOf(lastPosition), oldestMs, ...limits };
  }

  /** Returns the position at which a reader of the stream starts for that time, in seconds since the epoch; 0 for a queue. */
  offsetAt(queue: string, timestamp: number): number {
    const { streams } = this.#ports.state().messages;
    return streams.isStream(queue) ? streams.offsetAt(queue, timestamp) : 0;
  }
}

function isInternal(queue: string): boolean {
  return isClientDestination(queue) || isAuxiliaryKey(queue) || isScheduleQueue(queue);
}
