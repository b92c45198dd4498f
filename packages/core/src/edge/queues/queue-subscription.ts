import { TransitMap } from '@lockstep/kernel';
import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import type { RequestedDeclaration } from '../../model/declarations.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import type { ConsumerRequest, SettlementGroup } from '../../protocol/messages.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';
import type { PullState } from './pull-state.ts';
import type { PullTurn } from './pull-turns.ts';
import type { TopicSubscription } from '../topics/topic-subscription.ts';

/** Settlements of one consumer that this node has not applied yet. */
export interface PendingSettlements extends SettlementGroup {
  readonly positions: number[];
  /** The delivery count that each position had in the ledger. A refusal puts the positions back with these counts. */
  readonly counts: number[];
  /** For a transaction of a multi-queue subscription: the tags by position, which a refusal also restores. */
  tags?: ReadonlyMap<number, number>;
  /** `open`: not proposed yet, so that more can be added. */
  state: 'open' | 'proposed' | 'in-transaction';
}

export interface NewConsumer
  extends
    Omit<ConsumerRequest, 'consumer' | 'client' | 'pull' | 'login'>,
    Pick<SessionSubscribeRequest, 'acknowledges' | 'isAckAutomatic' | 'isWorker' | 'pulls'> {
  /** The topics of a durable subscription. */
  readonly topic?: string;
}

/** What becomes of settled messages. */
export type LedgerAction = Pick<SettlementGroup, 'outcome' | 'delayMs' | 'error'>;

/** The ledger has this value instead of a delivery count if the message has gone back to its queue: see `revoke`. */
const returned = 0;

/** A subscription looks for settled messages among the grouped or kept ones only when it has noted this many. */
const sweepMin = 64;

/** A subscription to a queue on its client's node, with the ledger of the client's unacknowledged messages. */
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
  readonly declaration: RequestedDeclaration | null;
  /** The client settles its messages itself. */
  readonly acknowledges: boolean;
  readonly isWorker: boolean;
  /** Shared by all consumers of a pulling subscription; null: the subscription has a prefetch window. */
  readonly pulls: PullState | null;
  /** The client has named the messages that it has not seen: see `isUnseen` of the request `drain`. */
  returnsUnseen = false;
  /**
   * Counts the calls of `revoke` and `revokeSome`. A delivery can wait, for example for the disk, before it is written
   * to the client, and the master may take its message back meanwhile. So each delivery carries the value that
   * `revocations` had when it arrived, and is void if its message was revoked later.
   *
   * For example, the deliveries of positions 7 and 8 arrive while `revocations` is 2. Then `revokeSome` takes 7 back
   * and records 3 for it. The waiting delivery of 7 is void, and that of 8 is written. A new delivery of 7 carries 3,
   * and is valid.
   */
  revocations = 0;
  /** The value of `revocations` after the last `revoke`. */
  #allRevokedAt = 0;
  /**
   * By position: the value of `revocations` after the last `revokeSome` that took the position back. Deliveries are
   * written in order, so `Edge.confirmDelivery` resets the map to null when it sees a delivery that arrived after all
   * revocations.
   */
  revokedAt: Map<number, number> | null = null;
  /** The multi-queue subscription to which this consumer belongs; null: it is a subscription of its own. */
  parent: MultiQueueSubscription | null = null;
  #isOpen = true;
  #isDraining = false;
  /** How the session ended, while a pending transaction still prevents the return of the client's messages. */
  pendingEnd: 'clean' | 'lost' | null = null;
  /** The master knows, or learns with the next attachment, that the subscription has ended. */
  hasLeft = false;
  /** The master has confirmed the end of the subscription. */
  isEndConfirmed = false;
  /** Token of the request that waits for the master's answer about this consumer. */
  token: number | null = null;
  /**
   * The unacknowledged messages by position, the longest held first, each with the delivery count that the client saw.
   */
  readonly ledger: TransitMap<number, number> = new TransitMap();
  /** The messages in the ledger that the client has got more than once; null: there were none so far. */
  #repeated: Set<number> | null = null;
  /**
   * The messages in the ledger that belong to a group, and some that have left it; null: there were none so far. The
   * queue cannot tell this after a lease has expired, because another consumer may have removed the messages by then.
   */
  #grouped: Set<number> | null = null;
  /** The messages in the ledger that the client keeps outside its window, and some that have left it; null: none so far. */
  #kept: Set<number> | null = null;
  /** Oldest first. */
  readonly outstanding: PendingSettlements[] = [];
  /** By priority: the highest position written to the client, and the highest one in flight to it. */
  readonly #newestWritten: number[] = [];
  #newest: number[] = [];

  constructor(key: number, session: EdgeSession, subscription: number, request: NewConsumer) {
    this.key = key;
    this.session = session;
    this.subscription = subscription;
    this.destination = request.destination;
    this.prefetchMessages = request.prefetchMessages;
    this.prefetchBytes = request.prefetchBytes;
    this.window = request.window;
    this.attributes = request.attributes;
    this.declaration = request.declaration;
    this.acknowledges = request.acknowledges === true;
    this.isWorker = request.isWorker === true;
    this.pulls = request.pulls ?? null;
  }

  /** False once the client has unsubscribed or its session has ended. */
  get isOpen(): boolean {
    return this.#isOpen && this.parent?.isOpen !== false;
  }

  close(): void {
    this.#isOpen = false;
  }

  /** True once the client leaves, and only waits for its messages in transit or finishes its jobs. */
  get isDraining(): boolean {
    return this.#isDraining || this.parent?.isDraining === true;
  }

  /** True while the master's deliveries are passed on to the client. */
  get isReceiving(): boolean {
    return this.isOpen && !this.isDraining;
  }

  /** `withdrawn`: messages in the ledger that the client will never see. */
  startDraining(withdrawn: readonly number[]): void {
    this.#isDraining = true;
    for (const position of withdrawn) this.ledger.delete(position);
  }

  /** True if the client holds no message and nothing waits for the log or the master. */
  get isIdle(): boolean {
    return this.ledger.size === 0 && this.outstanding.length === 0 && this.token === null;
  }

  get isInTransaction(): boolean {
    return this.outstanding.some(({ state }) => state === 'in-transaction');
  }

  /** Number of unacknowledged messages, without those that were returned to the queue. */
  get unacknowledged(): number {
    let messages = 0;
    for (const count of this.ledger.values()) if (count !== returned) messages++;
    return messages;
  }

  isUnsettled(position: number): boolean {
    return this.ledger.has(position);
  }

  /** The client has the message from now on. `priority` null: it has no place in the log's order. */
  noteWritten(tag: number, position: number, deliveryCount: number, priority: number | null): void {
    const { ledger } = this;
    const { size } = ledger;
    // A message that was taken back and is delivered again moves to the end.
    if (ledger.set(position, deliveryCount).size === size) {
      ledger.delete(position);
      ledger.set(position, deliveryCount);
      (this.#repeated ??= new Set()).add(position);
    }
    if (priority !== null && position > (this.#newestWritten[priority] ?? 0)) this.#newestWritten[priority] = position;
    this.#kept?.delete(position);
    this.parent?.noteWritten(tag, this, position);
  }

  /** The message that was just written belongs to a group. */
  noteGrouped(position: number): void {
    this.#grouped = this.#withoutSettled((this.#grouped ?? new Set()).add(position));
  }

  /** The client keeps the message outside its window. False: it does not have the message. */
  noteKept(position: number): boolean {
    if (!this.ledger.has(position)) return false;
    this.#kept = this.#withoutSettled((this.#kept ?? new Set()).add(position));
    return true;
  }

  /** The kept messages in the ledger: all, or those among `positions`. */
  listKept(positions: Iterable<number> = this.ledger.keys()): number[] {
    const kept = this.#kept;
    return kept === null ? [] : [...positions].filter((position) => kept.has(position));
  }

  /** Removes the settled messages from a set of positions, once they are the majority. */
  #withoutSettled(noted: Set<number>): Set<number> {
    if (noted.size < sweepMin + 2 * this.ledger.size) return noted;
    // A refused transaction puts its messages back into the ledger.
    const undecided = this.outstanding.filter(({ state }) => state === 'in-transaction').map((one) => one.positions);
    if (noted.size < 2 * undecided.reduce((sum, { length }) => sum + length, 0)) return noted;
    return new Set([...this.ledger.keys(), ...undecided.flat()].filter((one) => noted.has(one)));
  }

  /**
   * The unacknowledged messages beside which no other consumer may work: all messages of an exclusive consumer, and
   * otherwise those with a group.
   */
  listHeldInTurn(): number[] {
    const isExclusive = this.attributes?.exclusive === true;
    if (!isExclusive && this.#grouped === null) return [];
    return [...this.ledger.keys()].filter(
      (position) => this.ledger.get(position) !== returned && (isExclusive || this.#grouped!.has(position)),
    );
  }

  /**
   * The client settles these messages. Returns true if the client has got any of them more than once. The settlement
   * may then be meant for an earlier delivery, which the master has taken back.
   */
  takeRepeated(positions: readonly number[]): boolean {
    const repeated = this.#repeated;
    if (repeated === null) return false;
    const { size } = repeated;
    for (const position of positions) repeated.delete(position);
    return repeated.size < size;
  }

  /**
   * Notes that the message is in flight to the client. Returns true if a message with the same priority and a higher
   * position was sent to this client before. The older message was then in flight to another consumer, which may or may
   * not have received it. The client must see it as redelivered, because clients expect first deliveries to arrive in
   * order.
   */
  isOutOfOrder(priority: number, position: number): boolean {
    if (position < (this.#newest[priority] ?? 0)) return true;
    this.#newest[priority] = position;
    return false;
  }

  /** Before an attachment, makes `isOutOfOrder` forget the deliveries that were never written to the client. */
  voidUnwritten(): void {
    this.#newest = this.#newestWritten.slice();
  }

  /**
   * True if the client still holds the message: it is in the queue, and `count` is the count of its latest delivery.
   * The counts differ if the master has taken the message back after an acknowledgement timeout, because a timeout
   * counts a delivery.
   */
  holds(
    list: QueueMessages | undefined,
    position: number,
    count: number = this.ledger.get(position) ?? returned,
  ): boolean {
    if (count === returned || list?.find(position) !== true) return false;
    return (this.attributes?.ackTimeoutMs ?? 0) === 0 || count === list.count + 1;
  }

  /** The unacknowledged messages that the client still `holds`, the longest held first. */
  listHeld(list: QueueMessages | undefined): number[] {
    return [...this.ledger.keys()].filter((position) => this.holds(list, position));
  }

  /**
   * Like `listHeld`, but includes the messages whose settlements are outstanding: see `AttachedConsumer`. Those
   * messages come first in the list. Otherwise a new master's `AckTimeout` would see their settlements, and conclude
   * that the client has skipped the other messages.
   */
  listForMaster(list: QueueMessages | undefined): number[] {
    const held: number[] = [];
    for (const { positions, counts } of this.outstanding)
      for (const [i, position] of positions.entries()) if (this.holds(list, position, counts[i])) held.push(position);
    return held.concat(this.listHeld(list));
  }

  /** Starts a group of settlements, which is outstanding until `complete`. */
  addGroup({ outcome, delayMs, error }: LedgerAction, state: PendingSettlements['state']): PendingSettlements {
    const { key: consumer, destination } = this;
    const group = { consumer, destination, outcome, delayMs, error, positions: [], counts: [], state };
    this.outstanding.push(group);
    return group;
  }

  /** `accepted` false: the settlements were refused, and the client holds the messages as before. */
  complete(group: PendingSettlements, accepted: boolean): void {
    // It is usually the first.
    const at = this.outstanding.indexOf(group);
    if (at !== -1) this.outstanding.splice(at, 1);
    if (accepted) return;
    for (const [i, position] of group.positions.entries()) {
      if (!this.ledger.has(position)) this.ledger.set(position, group.counts[i]!);
      this.parent?.noteWritten(group.tags?.get(position) ?? position, this, position);
    }
  }

  /**
   * All messages of this consumer were returned to the queue, because the consumer has stalled or the node's lease has
   * expired. The client may still settle such a message, and the master accepts the settlement unless another consumer
   * holds the message.
   */
  revoke(): void {
    this.#allRevokedAt = ++this.revocations;
    this.revokedAt = null;
    for (const position of this.ledger.keys()) this.ledger.set(position, returned);
    for (const { counts } of this.outstanding) counts.fill(returned);
  }

  /**
   * Like `revoke`, when the master takes back only a worker's overdue job and the other messages of that job's group.
   */
  revokeSome(lost: ReadonlySet<number>): void {
    this.revocations++;
    for (const position of lost) {
      (this.revokedAt ??= new Map()).set(position, this.revocations);
      if (this.ledger.has(position)) this.ledger.set(position, returned);
    }
    for (const group of this.outstanding)
      for (const [i, position] of group.positions.entries()) if (lost.has(position)) group.counts[i] = returned;
  }

  /** Removes those of the messages from the ledger that were revoked, and have not come again. */
  forgetReturned(positions: readonly number[]): void {
    for (const position of positions) {
      if (this.ledger.get(position) !== returned) continue;
      this.ledger.delete(position);
      this.#repeated?.delete(position);
    }
  }

  /** Whether the message was revoked after the arrival of a delivery that carries this value of `revocations`. */
  isRevokedSince(revocations: number, position: number): boolean {
    return revocations < (this.revokedAt?.get(position) ?? this.#allRevokedAt);
  }
}

interface Delivered {
  readonly consumer: QueueSubscription;
  readonly position: number;
}

/** From this number of consumers on, idle ones of empty queues are removed. */
export const idleMin = 1000;

/**
 * A subscription to several queues, and perhaps topics. The node and the master keep a consumer for each queue; all
 * share one prefetch window. A message may be in two of the queues, so the subscription assigns its own delivery tags:
 * negative ones for queues, positive ones for topics. An adopted consumer's earlier messages keep their positions as tags.
 */
export class MultiQueueSubscription {
  readonly kind = 'multi-queue';
  readonly session: EdgeSession;
  readonly request: SessionSubscribeRequest;
  /** `ConsumerRequest.window`. */
  readonly window: number;
  /** Consumers by queue. */
  readonly consumers: Map<string, QueueSubscription> = new Map();
  /** Queues that are named without wildcards. They keep their consumers. */
  readonly names: ReadonlySet<string>;
  readonly patterns: readonly string[];
  /** The consumer of all its topics; null: it has none. */
  topic: TopicSubscription | null = null;
  /** False once the subscription has ended. Its consumers receive nothing from then on, and end one by one. */
  isOpen = true;
  /** See `QueueSubscription.isDraining`. It gets no more consumers. */
  isDraining = false;
  /** See `QueueSubscription.returnsUnseen`. */
  returnsUnseen = false;
  /** Null: the subscription does not pull. */
  pullTurn: PullTurn | null = null;
  /** Number of consumers at which idle ones are searched for. */
  sweepAt: number = idleMin;
  /** Unacknowledged messages by tag, in the order in which they were written to the client. */
  readonly #delivered = new Map<number, Delivered>();
  #lastTag = 0;

  constructor(
    session: EdgeSession,
    request: SessionSubscribeRequest,
    window: number,
    queues: { readonly names: readonly string[]; readonly patterns: readonly string[] },
  ) {
    this.session = session;
    this.request = request;
    this.window = window;
    this.names = new Set(queues.names);
    this.patterns = queues.patterns;
  }

  get pulls(): PullState | null {
    return this.request.pulls ?? null;
  }

  /** False while its request waits for the master's answer about a consumer. */
  get isConfirmed(): boolean {
    for (const { token } of this.consumers.values()) if (token !== null) return false;
    return true;
  }

  /** Returns the tag for the next message in flight to the client. */
  nextTag(): number {
    return --this.#lastTag;
  }

  /** Notes that the client holds the message. */
  noteWritten(tag: number, consumer: QueueSubscription, position: number): void {
    this.#delivered.set(tag, { consumer, position });
  }

  find(tag: number): Delivered | undefined {
    return this.#delivered.get(tag);
  }

  isUnsettled(tag: number): boolean {
    const delivered = this.#delivered.get(tag);
    return delivered?.consumer.isUnsettled(delivered.position) === true;
  }

  tagsOf(holder: QueueSubscription, isSelected: (position: number) => boolean): number[] {
    return [...this.#delivered].flatMap(([tag, { consumer, position }]) =>
      consumer === holder && isSelected(position) ? [tag] : [],
    );
  }

  /** Returns the tags by consumer and position. */
  indexTags(tags: readonly number[]): ReadonlyMap<QueueSubscription, ReadonlyMap<number, number>> {
    const index = new Map<QueueSubscription, Map<number, number>>();
    for (const tag of tags) {
      const { consumer, position = 0 } = this.#delivered.get(tag) ?? {};
      if (consumer) index.set(consumer, (index.get(consumer) ?? new Map<number, number>()).set(position, tag));
    }
    return index;
  }

  /** Removes the tags and returns their positions by consumer, in order. */
  take(tags: readonly number[]): ReadonlyMap<QueueSubscription, number[]> {
    const taken = new Map<QueueSubscription, number[]>();
    for (const tag of tags) {
      const delivered = this.#delivered.get(tag);
      if (delivered === undefined) continue;
      this.#delivered.delete(tag);
      const positions = taken.get(delivered.consumer);
      if (positions === undefined) taken.set(delivered.consumer, [delivered.position]);
      else positions.push(delivered.position);
    }
    return taken;
  }

  /** Returns the consumer of the message that the client has held longest. */
  findOldestHolder(isHeld: (consumer: QueueSubscription, position: number) => boolean): QueueSubscription | undefined {
    for (const { consumer, position } of this.#delivered.values()) if (isHeld(consumer, position)) return consumer;
    return undefined;
  }

  /** The consumers with a message at the client. */
  holders(): readonly QueueSubscription[] {
    const holders = new Set<QueueSubscription>();
    for (const { consumer } of this.#delivered.values()) holders.add(consumer);
    return [...holders].filter((consumer) => this.consumers.get(consumer.destination) === consumer);
  }
}
