import { defaultPriority } from '../model/attributes.ts';
import { outcomeCode, outcomeCount } from '../model/commands/format.ts';
import type { OutcomeCode } from '../model/commands/format.ts';
import type { ConsumerAttributes } from '../model/consumer-attributes.ts';
import type { BindingOptions } from '../state/bindings.ts';
import type { ConsumerRequest, SettlementGroup } from '../stream/messages.ts';
import { DeliveryCounts } from './delivery-counts.ts';
import type { EdgeSession } from './edge-session.ts';
import type { MultiQueueSubscription } from './multi-queue-subscription.ts';

/** Settlements of one consumer that are in the log and not yet applied. */
export interface InFlightSettlementGroup extends SettlementGroup {
  /** The positions among them that had already been returned to the queue when the client settled them. */
  late: ReadonlySet<number>;
  /** True for settlements of a transaction. If it is refused, the client holds the messages as before. */
  readonly inTransaction: boolean;
}

interface NewestByPriority {
  readonly written: Map<number, number>;
  newest: Map<number, number>;
}

const noPositions: readonly number[] = [];
const emptySet: ReadonlySet<number> = new Set();
const compactAt = 64;

/** A subscription to a queue on its client's node, with the client's unacknowledged messages. */
export class QueueSubscription {
  readonly kind = 'queue';
  /** Assigned by the node; its process never reuses a key. */
  readonly key: number;
  readonly session: EdgeSession;
  readonly subscription: number;
  readonly destination: string;
  readonly prefetchMessages: number;
  readonly prefetchBytes: number;
  readonly window: number;
  readonly attributes: ConsumerAttributes | null;
  readonly binding: BindingOptions | null;
  /** The multi-queue subscription to which this consumer belongs; null: it is a subscription of its own. */
  parent: MultiQueueSubscription | null = null;
  #isOpen = true;
  /** How the session ended, while a pending transaction still prevents the return of the client's messages. */
  pendingEnd: 'clean' | 'lost' | null = null;
  /** The master knows, or learns with the next attachment, that the subscription has ended. */
  hasLeft = false;
  /** The master has confirmed the end of the subscription. */
  isEndConfirmed = false;
  /** Token of the request that waits for the master's answer about this consumer. */
  token: number | null = null;
  /** Proposed settlements that are not applied yet, oldest first. */
  readonly outstanding: InFlightSettlementGroup[] = [];
  /** Set by the node while the consumer is in its list of consumers with settlements of this turn. */
  hasGatheredSettlements = false;
  /** Settlements of this turn, by outcome. */
  readonly #gathered: number[][] = Array.from({ length: outcomeCount }, () => []);
  #gatheredLate: Set<number> | null = null;
  /** Delayed messages of this turn, by delay in milliseconds; null: no message was delayed yet. */
  #gatheredDelays: Map<number, number[]> | null = null;
  /** Positions in the order in which they were written to the client. Settled ones are negated or stand before `#head`. */
  #written: number[] = [];
  #head = 0;
  #settled = 0;
  /** The highest position written to the client, and the highest one in flight to it. */
  #newestWritten = 0;
  #newest = 0;
  /** The same for priorities other than the default. */
  #byOtherPriority: NewestByPriority | null = null;
  /** Unacknowledged messages that only the master's memory holds; null: there were none yet. */
  #inMemory: Set<number> | null = null;
  /** Kept only if the master may take messages back after an acknowledgement timeout. */
  readonly #deliveryCounts: DeliveryCounts | null;
  /** Written and unsettled messages that were returned to the queue since. No node counts them as this consumer's. */
  #late: Set<number> | null = null;

  constructor(key: number, session: EdgeSession, subscription: number, request: Omit<ConsumerRequest, 'consumer'>) {
    this.key = key;
    this.session = session;
    this.subscription = subscription;
    this.destination = request.destination;
    this.prefetchMessages = request.prefetchMessages;
    this.prefetchBytes = request.prefetchBytes;
    this.window = request.window;
    this.attributes = request.attributes;
    this.binding = request.binding;
    const hasAckTimeout = request.attributes !== null && request.attributes.ackTimeoutMs > 0;
    this.#deliveryCounts = hasAckTimeout ? new DeliveryCounts(() => this.#unsettled()) : null;
  }

  /** False once the client has unsubscribed or its session has ended. */
  get isOpen(): boolean {
    return this.#isOpen && this.parent?.isOpen !== false;
  }

  close(): void {
    this.#isOpen = false;
  }

  /** `deliveryCount` is the value that the client receives. */
  recordWritten(priority: number, position: number, deliveryCount: number = 1): void {
    // The message was taken back and is delivered again: the client holds it once.
    if (this.#deliveryCounts?.of(position) !== undefined) this.#removeWritten(position);
    this.#written.push(position);
    this.#deliveryCounts?.record(position, deliveryCount);
    if (priority === defaultPriority) {
      if (position > this.#newestWritten) this.#newestWritten = position;
    } else raise(this.#otherPriorityMarks.written, priority, position);
  }

  /**
   * Records that the message is in flight to the client. Returns true if it follows a later one of its priority: it was
   * in flight to another consumer meanwhile, which may or may not have received it. The client must then see it as
   * redelivered, because it can't rely on the order of new messages.
   */
  isOutOfOrder(priority: number, position: number): boolean {
    if (priority !== defaultPriority) return !raise(this.#otherPriorityMarks.newest, priority, position);
    if (position < this.#newest) return true;
    this.#newest = position;
    return false;
  }

  /** Discards the record of messages that were in flight to the client. */
  voidUnwritten(): void {
    this.#newest = this.#newestWritten;
    if (this.#byOtherPriority !== null) this.#byOtherPriority.newest = new Map(this.#byOtherPriority.written);
  }

  /** Adds a message that only the master's memory holds. */
  holdInMemory(position: number): void {
    (this.#inMemory ??= new Set()).add(position);
  }

  /** Unacknowledged messages that only the master's memory holds; usually empty. */
  get heldInMemory(): ReadonlySet<number> {
    return this.#inMemory ?? emptySet;
  }

  /** Removes and returns those of the positions that belong to unacknowledged messages in the master's memory. */
  takeFromMemory(positions: readonly number[]): readonly number[] {
    const held = this.#inMemory;
    return held === null ? noPositions : positions.filter((position) => held.delete(position));
  }

  /**
   * True if the client's delivery is still the message's last one. `count` is the message's number of counted
   * deliveries.
   */
  isStillOwn(position: number, count: number): boolean {
    return this.#deliveryCounts === null || this.#deliveryCounts.of(position) === count + 1;
  }

  /** Settles a message; false: the client does not hold it. `delayMs` applies to the outcome `delay` alone. */
  settle(position: number, outcome: OutcomeCode, delayMs: number = 0): boolean {
    const isWritten = this.#removeWritten(position);
    if (!isWritten && this.#late?.delete(position) !== true) return false;
    if (!isWritten) (this.#gatheredLate ??= new Set()).add(position);
    if (outcome === outcomeCode.delay) this.#gatherDelay(position, delayMs);
    else this.#gathered[outcome]!.push(position);
    return true;
  }

  /** Returns a message that the client no longer holds. */
  returnMessage(position: number, outcome: OutcomeCode): void {
    this.#gathered[outcome]!.push(position);
  }

  /**
   * Removes positions from the client's unacknowledged messages, all of them or (null) none. Returns those that had
   * been returned to the queue already.
   */
  removeAll(positions: readonly number[]): ReadonlySet<number> | null {
    const written = this.#written;
    const marked: number[] = [];
    let late: Set<number> | null = null;
    for (const position of positions) {
      const at = this.#findWritten(position, (marked.at(-1) ?? this.#head - 1) + 1);
      if (at !== -1) {
        written[at] = -position;
        marked.push(at);
      } else if (this.#late?.delete(position) === true) (late ??= new Set()).add(position);
      else {
        // The order must stay: a lost connection counts a delivery of the message that was held longest.
        for (const index of marked) written[index] = -written[index]!;
        for (const one of late ?? []) this.#late?.add(one);
        return null;
      }
    }
    this.#dropSettled(marked.length);
    return late ?? emptySet;
  }

  /** Returns the messages to the client's unacknowledged ones. */
  restore(positions: readonly number[], late: ReadonlySet<number>): void {
    for (const position of positions) {
      if (late.has(position)) (this.#late ??= new Set()).add(position);
      else this.#written.push(position);
    }
  }

  /**
   * Moves up to `countMax` settlements of this turn with that outcome into a group, which is then in flight. Null:
   * there are none left.
   */
  takeGathered(
    outcome: OutcomeCode,
    name: SettlementGroup['outcome'],
    countMax: number,
  ): InFlightSettlementGroup | null {
    const gathered = this.#gathered[outcome]!;
    if (gathered.length === 0) return null;
    const positions = gathered.length <= countMax ? gathered : gathered.slice(0, countMax);
    this.#gathered[outcome] = gathered.length <= countMax ? [] : gathered.slice(countMax);
    return this.#outstandingGroup(name, positions);
  }

  /** Like `takeGathered`, for messages with the same delay. */
  takeDelayed(countMax: number): InFlightSettlementGroup | null {
    for (const [delayMs, gathered] of this.#gatheredDelays ?? []) {
      const positions = gathered.splice(0, countMax);
      if (gathered.length === 0) this.#gatheredDelays?.delete(delayMs);
      return this.#outstandingGroup('delay', positions, delayMs);
    }
    return null;
  }

  #outstandingGroup(
    outcome: SettlementGroup['outcome'],
    positions: readonly number[],
    delayMs: number = 0,
  ): InFlightSettlementGroup {
    const late = this.#gatheredLate;
    const { key: consumer, destination } = this;
    const lateOnes = late === null ? emptySet : new Set(positions.filter((position) => late.has(position)));
    const settled = { consumer, destination, outcome, positions, late: lateOnes, inTransaction: false };
    const group = outcome === 'delay' ? { ...settled, delayMs } : settled;
    this.outstanding.push(group);
    return group;
  }

  /** Ends the collection of this turn's settlements. */
  finishGathering(): void {
    this.hasGatheredSettlements = false;
    this.#gatheredLate = null;
  }

  /** Removes a group whose settlements have been applied or refused. */
  removeGroup(group: InFlightSettlementGroup): void {
    // It is usually the first.
    const at = this.outstanding.indexOf(group);
    if (at !== -1) this.outstanding.splice(at, 1);
  }

  /** Unacknowledged messages, the longest held first, without those that were returned to the queue. */
  get unacknowledged(): readonly number[] {
    this.#compact();
    return this.#written;
  }

  /** True if the client holds no message and nothing waits for the log or the master. */
  get isIdle(): boolean {
    return (
      this.unacknowledged.length + this.heldInMemory.size + (this.#late?.size ?? 0) === 0 &&
      this.outstanding.length === 0 &&
      !this.hasGatheredSettlements &&
      this.token === null
    );
  }

  /**
   * The node's lease has expired, and all messages of its clients were returned to their queues. Later settlements of
   * them count as late.
   */
  expireLease(): void {
    for (const position of this.unacknowledged) (this.#late ??= new Set()).add(position);
    this.#clearWritten();
    for (const group of this.outstanding) group.late = new Set(group.positions);
    const gathered = [...this.#gathered, ...(this.#gatheredDelays?.values() ?? [])].flat();
    this.#gatheredLate = gathered.length === 0 ? null : new Set(gathered);
  }

  /**
   * Empties the client's unacknowledged messages. Returns them, the longest held first, without those that were
   * returned to the queue.
   */
  drain(): readonly number[] {
    const { unacknowledged } = this;
    this.#clearWritten();
    this.#late = null;
    return unacknowledged;
  }

  get isInTransaction(): boolean {
    return this.outstanding.some(({ inTransaction }) => inTransaction);
  }

  get #otherPriorityMarks(): NewestByPriority {
    return (this.#byOtherPriority ??= { written: new Map(), newest: new Map() });
  }

  #unsettled(): readonly number[] {
    return [...this.unacknowledged, ...this.outstanding.flatMap(({ positions }) => positions)];
  }

  #gatherDelay(position: number, delayMs: number): void {
    const delays = (this.#gatheredDelays ??= new Map());
    const gathered = delays.get(delayMs);
    if (gathered === undefined) delays.set(delayMs, [position]);
    else gathered.push(position);
  }

  /** Returns the index of an unsettled position in `#written`, or -1. `expected`: the most likely index. */
  #findWritten(position: number, expected: number): number {
    const written = this.#written;
    if (position <= 0) return -1;
    if (written[expected] === position) return expected;
    // Positions ascend, except for redelivered messages and those with a priority, a group or a delay.
    let low = this.#head;
    for (let high = written.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (Math.abs(written[middle]!) < position) low = middle + 1;
      else high = middle;
    }
    return written[low] === position ? low : written.indexOf(position, this.#head);
  }

  #removeWritten(position: number): boolean {
    const at = this.#findWritten(position, this.#head);
    if (at === -1) return false;
    this.#written[at] = -position;
    this.#dropSettled(1);
    return true;
  }

  /** That many more entries of `#written` have been marked as settled. */
  #dropSettled(count: number): void {
    const written = this.#written;
    for (this.#settled += count; this.#settled > 0 && written[this.#head]! < 0; this.#settled--) this.#head++;
    const empty = this.#head + this.#settled;
    if (empty >= compactAt && empty * 2 >= written.length) this.#compact();
  }

  #compact(): void {
    if (this.#head + this.#settled === 0) return;
    const written = this.#written;
    if (this.#head === written.length) written.length = 0;
    else if (this.#settled === 0) this.#written = written.slice(this.#head);
    else this.#written = written.filter((position, index) => index >= this.#head && position > 0);
    this.#head = 0;
    this.#settled = 0;
  }

  #clearWritten(): void {
    this.#written = [];
    this.#head = 0;
    this.#settled = 0;
  }
}

/** Records the position if it is not lower than the previous one; false: it is lower. */
function raise(newest: Map<number, number>, priority: number, position: number): boolean {
  if (position < (newest.get(priority) ?? 0)) return false;
  newest.set(priority, position);
  return true;
}
