import { DestinationPattern, hasWildcard } from '@lockstep/core';
import { RecentMap, toActiveMqName } from '@lockstep/kernel';

import { isTopicDemand } from '../../demand/network-demand.ts';
import { recentIdsMax } from '../bridge-memory.ts';
import type { BridgeMemory } from '../bridge-memory.ts';
import type {
  BridgeAction,
  BridgedMessage,
  BridgeObstacle,
  ConnectionFault,
  LocalStore,
  RemoteDelivery,
  RemoteSubscription,
} from '../bridge-types.ts';
import type { Dialect } from '../dialects/dialect.ts';
import { FailedSubscriptions } from './failed-subscriptions.ts';
import { messageSize } from './fetched-messages.ts';
import type { TransferOutcome } from './fetched-messages.ts';
import { HeldMessages } from './held-messages.ts';
import { QueueCopies } from './queue-copies.ts';

const mebibyte = 1024 * 1024;
/**
 * The bridge stops reading a connection whose held messages exceed `connection` bytes. While all connections together
 * hold more than `all`, it stops reading each one that holds any message.
 */
const heldBytesMax = { connection: 16 * mebibyte, all: 64 * mebibyte };
/** How often queues that are not fetched because they are full are checked for room. */
const reviewEveryMs = 1000;
/** A queue that has been full for this long leaves a subscription or connection that it shares with others. */
const sharedFullMs = 2000;
/**
 * A reduced prefetch is multiplied by `factor` once `rounds` times that prefetch of messages have been stored in a row
 * without waiting for room.
 */
const growth = { factor: 10, rounds: 100 };
/** The prefetch at an ActiveMQ grows no further for messages that are left there. */
const activeMqPrefetchMax = 30_000;
/** The limit of `#groups`. */
const sharedConnectionsMax = 32;
/** ActiveMQ keeps the unacknowledged messages of ended subscriptions in memory until their connection ends. */
const returnedBytesMax = 64 * mebibyte;

export interface WantedSubscription extends Pick<
  RemoteSubscription,
  'selector' | 'prefetch' | 'converts' | 'durableName'
> {
  /** The subscription may share a connection with others. */
  readonly isShared: boolean;
}

interface Subscription<M extends BridgedMessage> extends RemoteSubscription {
  /** What the caller wanted when the subscription began. Its actual selector and prefetch may differ. */
  readonly wanted: WantedSubscription;
  readonly connection: number;
  /**
   * The messages that are received and not acknowledged.
   *
   * - `bytes`: their memory. `inFlight`: how many are transfers without a reply.
   * - `full`: the queues that lack room for them, each with the size of its first message, and since when.
   * - `storedInRow`: how many were stored since one had to wait for room.
   * - `leftCount`: how many queue messages are too large or unconvertible. Each keeps a place in the prefetch.
   * - `countedCause`: why one is too large, if the remote broker counts its deliveries and might drop it; else
   *   null.
   */
  readonly held: HeldMessages<M>;
  /**
   * Only for a subscription to a queue pattern at an ActiveMQ; else null. It finds the messages that must be left to
   * the next subscription (see `defers`). `needsRenewal`: that subscription could take them now. `deferredBytesMax`:
   * the size of the largest one.
   */
  readonly copies: QueueCopies | null;
  /** Totals since the subscription began, from which `fittingCount` takes the average size. */
  readonly received: { messages: number; bytes: number };
  /**
   * `ending`: it waits for the replies to its transfers. `closing`: it waits for the end of its connection. `closed`:
   * the connection has ended, and `#advance` removes it after the last reply. The state never goes back.
   */
  state: 'open' | 'ending' | 'closing' | 'closed';
}

export interface RemoteSubscriptionsOptions<M> {
  readonly dialect: Dialect;
  /**
   * This broker's limits. `countFree`: how many more messages a queue admits. `refusalOf`: why a message of some size
   * does not fit; null: it fits.
   */
  readonly store: LocalStore;
  readonly memory: Pick<BridgeMemory, 'full' | 'prefetch' | 'stopped'>;
  /** Begins the ids of the subscriptions. */
  readonly idPrefix: string;
  /** Returns a number that no connection has had. */
  readonly nextConnection: () => number;
  /**
   * Gives the link a message. Returns false if the message must wait for *credit*: the link allows no further messages
   * of the queue now. An urgent message never waits.
   */
  readonly transfer: (delivery: RemoteDelivery<M>, isUrgent: boolean, out: BridgeAction<M>[]) => boolean;
  /** Whether another subscription has transferred this message of a topic. */
  readonly isDuplicate: (delivery: RemoteDelivery<M>) => boolean;
}

/**
 * Fetches messages from another product for a link. The caller says what to subscribe to (`setWanted`), passes in each
 * MESSAGE (`receive`) and the link's answer to it (`handleReply`), and calls `flush`, which returns the frames to send.
 *
 * Each subscription has its own connection, so the end or the blocking of a connection affects only one destination.
 * The exception is the subscriptions at an ActiveMQ for the consumers at this broker: there can be thousands of them,
 * so they share connections unless they are durable.
 *
 * When a subscription ends, the remote broker counts a delivery for each unacknowledged message, and it may limit the
 * number of deliveries. So the bridge subscribes to a queue only while the queue of that name here has room, and its
 * prefetch does not exceed that room.
 *
 * A subscription is *renewed*, which means ended and made again, to change its selector or prefetch. For example, a
 * queue here has room for 5 messages, so the subscription at a RabbitMQ gets the prefetch 5. After 500 messages in a
 * row are stored, and if the queue has the room, it is renewed with 50.
 *
 * Invariants:
 *
 * - A queue's message is acknowledged only when this broker has stored it.
 * - A destination has one subscription at a time. That ends only when the link has answered all its transfers.
 *
 * A *transfer* is a fetched message that the link has got. The *prefetch* limits a subscription's unacknowledged
 * messages. `memory` outlives the link's connections, and has three maps by queue: the `full` ones wait for room for a
 * message of that size, the `stopped` ones wait for an operator, and `prefetch` has a reduced prefetch.
 */
export class RemoteSubscriptions<M extends BridgedMessage> {
  readonly #options: RemoteSubscriptionsOptions<M>;
  /** All subscriptions, in any state. `#byDestination` has the same ones. */
  readonly #byId = new Map<string, Subscription<M>>();
  readonly #byDestination = new Map<string, Subscription<M>>();
  /** Subscriptions that hold messages or are ending. */
  readonly #busy = new Set<Subscription<M>>();
  /** Connections at an ActiveMQ, by the destination or the group of destinations that uses them. */
  readonly #connections = new Map<string, number>();
  /**
   * The number of connections over which the shared subscriptions of one kind are spread. It doubles whenever a shared
   * connection fails, so that the subscription that causes the failures affects ever fewer others.
   */
  #groups = 1;
  /** By queue: the extra prefetch for messages that are too large or unconvertible, and so never acknowledged. */
  readonly #leftCounts = new Map<string, number>();
  /** The messages whose first copy is too large and is never acknowledged. All `QueueCopies` share them. */
  readonly #tooLargeCopies = new RecentMap<string>(recentIdsMax);
  /**
   * By connection: an estimate of the memory that ActiveMQ still uses for subscriptions that were ended for a renewal.
   */
  readonly #returnedBytes = new Map<number, number>();
  /** The connections that the bridge has stopped reading, because they hold too many bytes. */
  #unread = new Set<number>();
  /**
   * The destinations whose subscriptions have failed. Each pauses for a time that doubles with each failure. Its
   * `review` forgets old failures, and returns when it is due again.
   */
  readonly #failed = new FailedSubscriptions();
  #wanted: ReadonlyMap<string, WantedSubscription> = new Map();
  /** The subscriptions may differ from `#wanted`, so the next `flush` compares them. */
  #isStale = false;
  /** When `#review` is due. */
  #reviewMs = 0;
  /** The number of subscriptions so far. It makes their ids, and spreads the shared ones over the `#groups`. */
  #count = 0;

  constructor(options: RemoteSubscriptionsOptions<M>) {
    this.#options = options;
  }

  /** When `flush` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    let nextMs = this.#reviewMs;
    for (const { held, state } of this.#busy) if (state === 'open') nextMs = Math.min(nextMs, held.nextMs(nowMs));
    return nextMs;
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    const { memory, store } = this.#options;
    const found = [...this.#byId.values()].flatMap(({ held }) => held.obstacles(nowMs));
    for (const [destination, cause] of memory.stopped) found.push({ destination, kind: 'stopped', cause });
    for (const [destination, bytes] of memory.full) {
      const refusal = store.refusalOf(destination, bytes);
      if (refusal !== null && [...this.#wanted.keys()].some((name) => coversName(name, destination)))
        found.push({ destination, kind: 'full', cause: refusal.message });
    }
    for (const { destination, reason } of this.#failed.list(nowMs))
      found.push({ destination, kind: 'not-subscribed', cause: reason });
    return found;
  }

  /** Sets the destinations to subscribe to. Other subscriptions end. */
  setWanted(wanted: ReadonlyMap<string, WantedSubscription>): void {
    this.#wanted = wanted;
    this.#isStale = true;
  }

  /** undefined: the subscription takes no more messages, or belongs to another instance. */
  findOpen(id: string): RemoteSubscription | undefined {
    const subscription = this.#byId.get(id);
    return subscription?.state === 'open' ? subscription : undefined;
  }

  /** Whether the subscription belongs to this instance, in any state. */
  has(id: string): boolean {
    return this.#byId.has(id);
  }

  openOn(connection: number): readonly RemoteSubscription[] {
    return this.#subscriptionsOn(connection).filter(({ state }) => state === 'open');
  }

  /**
   * Whether a message of an open subscription must be left to the subscription that replaces it. ActiveMQ gives the
   * *copies* of one message in several queues the same id, so a subscription to a pattern can acknowledge only one
   * (`QueueCopies`).
   */
  defers(delivery: RemoteDelivery<M>): boolean {
    const subscription = this.#byId.get(delivery.subscription)!;
    if (subscription.copies?.defers(delivery) !== true) return false;
    this.#busy.add(subscription);
    return true;
  }

  /** Holds a message of an open subscription until it is stored. */
  receive(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const subscription = this.#byId.get(delivery.subscription)!;
    subscription.received.messages++;
    subscription.received.bytes += delivery.bytes;
    this.#busy.add(subscription);
    const { held, copies } = subscription;
    const { leftCount } = held;
    // `add` rejects only a topic's message that is too large. A topic would not keep it for later.
    if (!held.add(delivery, nowMs)) this.acknowledge(delivery, out);
    if (held.leftCount > leftCount) copies?.noteTooLarge(delivery);
  }

  /** Reports a queue's message of an open subscription that ActiveMQ cannot convert, and leaves it unacknowledged. */
  skipUnconvertible(delivery: RemoteDelivery<M>): void {
    const subscription = this.#byId.get(delivery.subscription)!;
    subscription.held.noteUnconvertible(delivery);
    subscription.copies?.noteTooLarge(delivery);
    this.#busy.add(subscription);
  }

  /** Renews the subscriptions that hold unconvertible messages of the queue, so that ActiveMQ offers these again. */
  giveBackUnconvertible(queue: string, nowMs: number): void {
    for (const one of this.#byId.values()) if (one.held.hasUnconvertible(queue)) this.#end(one, nowMs);
  }

  /**
   * Reports a message of an open subscription whose destination is unknown, and leaves it unacknowledged. A topic's
   * message is acknowledged all the same, because a topic keeps nothing.
   */
  skipUnknown(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const { destination, held } = this.#byId.get(delivery.subscription)!;
    held.noteUnknown(destination, delivery, nowMs);
    if (isTopicDemand(destination)) this.acknowledge(delivery, out);
  }

  acknowledge(delivery: RemoteDelivery<M>, out: BridgeAction<M>[]): void {
    const { connection, state, acknowledges, copies } = this.#byId.get(delivery.subscription)!;
    copies?.noteAcknowledged(delivery);
    if (acknowledges && state !== 'closed') out.push({ type: 'acknowledge', connection, delivery });
  }

  /**
   * Handles the link's reply to a transfer. The refusal `message` means that it is too large. `gone` means that its
   * destination does not exist any more, so the message is acknowledged like a stored one.
   */
  handleReply({ delivery, refusal }: TransferOutcome<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const { held, copies, destination, state } = this.#byId.get(delivery.subscription)!;
    if (refusal === 'message') copies?.noteTooLarge(delivery);
    if (held.handleReply(delivery, refusal === 'gone' ? null : refusal, nowMs)) this.acknowledge(delivery, out);
    if (refusal === null && state === 'open') this.#failed.noteSuccess(destination);
  }

  handleRefused(id: string, reason: string, nowMs: number): void {
    const subscription = this.#byId.get(id);
    if (subscription === undefined) return;
    this.#fail(subscription, reason, nowMs);
    this.#end(subscription, nowMs);
  }

  /**
   * Ends the connection's subscriptions. An open one counts as failed, unless the fault is `address`: the remote broker
   * only wants another address for the destination, so the next subscription need not wait. The fault `unreadable`
   * means that a frame could not be parsed.
   */
  handleClosed(connection: number, reason: string, fault: ConnectionFault, nowMs: number): void {
    this.#forget(connection);
    this.#unread.delete(connection);
    const ended = this.#subscriptionsOn(connection);
    if (ended.length > 1 && !this.#isRetired(connection))
      this.#groups = Math.min(this.#groups * 2, sharedConnectionsMax);
    for (const subscription of ended) {
      if (subscription.state === 'open' && fault !== 'address') {
        this.#fail(subscription, reason, nowMs);
        this.#reducePrefetch(subscription, fault === 'unreadable' ? reason : null);
      }
      this.#end(subscription, nowMs);
      subscription.state = 'closed';
    }
    this.#returnedBytes.delete(connection);
  }

  /** The link is down. */
  endAll(nowMs: number): void {
    for (const subscription of this.#byId.values()) this.#end(subscription, nowMs);
  }

  /** Transfers the messages that this broker can take, and subscribes and unsubscribes as wanted. */
  flush(nowMs: number, out: BridgeAction<M>[]): void {
    if (nowMs >= this.#reviewMs) this.#review(nowMs);
    if (this.#isStale)
      for (const subscription of this.#byId.values()) if (!this.#isWanted(subscription)) this.#end(subscription, nowMs);
    for (const subscription of this.#busy) this.#renewForCopies(subscription, nowMs);
    for (const subscription of this.#busy) this.#advance(subscription, nowMs, out);
    if (this.#isStale) this.#subscribeAll(nowMs, out);
    this.#setReading(out);
  }

  /** Forgets the full queues that have room again, and the failures whose pause is over. */
  #review(nowMs: number): void {
    const { memory, store } = this.#options;
    for (const [queue, bytes] of memory.full) if (store.refusalOf(queue, bytes) === null) memory.full.delete(queue);
    this.#reviewMs = Math.min(this.#failed.review(nowMs), memory.full.size > 0 ? nowMs + reviewEveryMs : Infinity);
    this.#isStale = true;
  }

  /**
   * Ends a subscription that has left copies of a message for its successor (`QueueCopies`). ActiveMQ may have sent a
   * whole prefetch of them. If that retires the connection, all its subscriptions end.
   */
  #renewForCopies(subscription: Subscription<M>, nowMs: number): void {
    const { connection, copies, prefetch, state } = subscription;
    if (state !== 'open' || copies?.needsRenewal !== true) return;
    const bytes = prefetch * messageSize({ bytes: copies.deferredBytesMax });
    this.#returnedBytes.set(connection, (this.#returnedBytes.get(connection) ?? 0) + bytes);
    if (!this.#isRetired(connection)) return this.#end(subscription, nowMs);
    this.#forget(connection);
    for (const one of this.#subscriptionsOn(connection)) this.#end(one, nowMs);
  }

  /**
   * Whether renewals have left too much in ActiveMQ's memory for this connection. The connection is then closed as soon
   * as the link has answered the transfers of all its subscriptions.
   */
  #isRetired(connection: number): boolean {
    return (this.#returnedBytes.get(connection) ?? 0) > returnedBytesMax;
  }

  /** No further subscription uses the connection. */
  #forget(connection: number): void {
    for (const [key, id] of this.#connections) if (id === connection) this.#connections.delete(key);
  }

  #subscriptionsOn(connection: number): readonly Subscription<M>[] {
    return [...this.#byId.values()].filter((subscription) => subscription.connection === connection);
  }

  /**
   * Gives the link the messages of an open subscription, or takes an ending one a step further.
   *
   * A subscription that is not open stays until its transfers have their replies. Its state then decides:
   *
   * - `ending`, at an ActiveMQ whose connection is not retired: it is unsubscribed and removed.
   * - `ending` otherwise: it becomes `closing`. The last such subscription of a connection closes that connection.
   * - `closing`: it waits until `handleClosed` makes it `closed`.
   * - `closed`: it is removed, so that the destination can get a new subscription.
   */
  #advance(subscription: Subscription<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const { id, connection, held } = subscription;
    const { transfer, isDuplicate, dialect } = this.#options;
    if (subscription.state === 'open') {
      // The bridge stops reading a connection that holds too many bytes, which stops all destinations on that
      // connection. To end this soon, the held messages go to the link without waiting for credit. So does a message
      // whose deliveries the remote broker counts (`isCounted`).
      const isUrgent = this.#unread.has(connection) || held.bytes > heldBytesMax.connection;
      // At an ActiveMQ, subscriptions to topics can overlap.
      if (dialect.hasStableIds && isTopicDemand(subscription.destination))
        for (const delivery of held.discard(isDuplicate)) this.acknowledge(delivery, out);
      held.transfer(nowMs, (delivery) => transfer(delivery, isUrgent || delivery.isCounted, out));
      if (this.#needsRenewal(subscription, nowMs)) this.#end(subscription, nowMs);
      else if (held.bytes === 0) this.#busy.delete(subscription);
    }
    if (held.inFlight > 0 || subscription.state === 'open' || subscription.state === 'closing') return;
    if (subscription.state === 'ending' && (!dialect.returnsOnUnsubscribe || this.#isRetired(connection))) {
      subscription.state = 'closing';
      if (this.#subscriptionsOn(connection).some(({ state }) => state !== 'closing')) return;
      this.#unread.delete(connection);
      out.push({ type: 'close', connection });
      return;
    }
    if (subscription.state === 'ending') out.push({ type: 'unsubscribe', connection, subscription: id });
    this.#busy.delete(subscription);
    this.#byId.delete(id);
    this.#byDestination.delete(subscription.destination);
    this.#isStale = true;
  }

  /**
   * Whether another selector or prefetch would serve better. Notes the new prefetch. Only queues are renewed:
   *
   * - At an ActiveMQ, messages that are left there fill the prefetch. Or a queue has been full for `sharedFullMs`, and
   *   shares its subscription or connection with others.
   * - Elsewhere, the prefetch is below the wanted one. Either messages that are left there fill it, or it may grow
   *   (`growth`) to at least twice its size.
   */
  #needsRenewal(subscription: Subscription<M>, nowMs: number): boolean {
    const { destination, prefetch, wanted, held } = subscription;
    const { dialect, memory, store } = this.#options;
    if (isTopicDemand(destination)) return false;
    const mayGrow = !dialect.mayLimitDeliveries ? prefetch < activeMqPrefetchMax : prefetch < wanted.prefetch;
    if (mayGrow && held.leftCount >= prefetch && held.countedCause === null) {
      this.#leftCounts.set(destination, held.leftCount * growth.factor);
      return true;
    }
    if (!dialect.mayLimitDeliveries) {
      const isShared = wanted.isShared || hasWildcard(destination);
      return isShared && [...held.full.values()].some(({ sinceMs }) => nowMs - sinceMs >= sharedFullMs);
    }
    if (!mayGrow || held.storedInRow < prefetch * growth.rounds) return false;
    const larger = Math.min(prefetch * growth.factor, fittingCount(subscription), store.countFree(destination));
    if (larger < prefetch * 2) return false;
    memory.prefetch.set(destination, larger);
    return true;
  }

  /**
   * Lowers the prefetch for the next subscription, after this one has lost its connection. `unreadable`: why a message
   * could not be parsed; null: all could.
   */
  #reducePrefetch(subscription: Subscription<M>, unreadable: string | null): void {
    const { destination, prefetch } = subscription;
    const { memory, dialect } = this.#options;
    if (!dialect.mayLimitDeliveries || isTopicDemand(destination)) return;
    // With the prefetch 1, the unreadable message is the next one in the queue, so each new subscription would fail
    // too.
    if (unreadable !== null && prefetch === 1) memory.stopped.set(destination, unreadable);
    // The connection may have failed because the prefetch was more than the bridge holds in memory. The bridge then
    // stops reading, and RabbitMQ reads neither heart-beats nor acknowledgements until it has written all that it has
    // prefetched.
    const reduced = unreadable === null ? fittingCount(subscription) : 1;
    if (reduced < prefetch) memory.prefetch.set(destination, reduced);
  }

  #fail({ destination }: Subscription<M>, reason: string, nowMs: number): void {
    this.#failed.noteFailure(destination, reason, nowMs);
    this.#reviewMs = Math.min(this.#reviewMs, this.#failed.review(nowMs));
  }

  /**
   * Begins to end the subscription. Its held messages go back to the remote broker, so this notes how the next
   * subscription avoids fetching them in vain: it waits for room, has a smaller prefetch, or does not start.
   */
  #end(subscription: Subscription<M>, nowMs: number): void {
    this.#busy.add(subscription);
    if (subscription.state !== 'open') return;
    subscription.state = 'ending';
    const { destination, held } = subscription;
    const { memory } = this.#options;
    if (isTopicDemand(destination)) return;
    for (const [queue, { bytes }] of held.full) this.#waitForRoom(queue, bytes, nowMs);
    if (held.full.size > 0) memory.prefetch.set(destination, 1);
    if (held.countedCause !== null) memory.stopped.set(destination, held.countedCause);
  }

  #waitForRoom(queue: string, bytes: number, nowMs: number): void {
    this.#options.memory.full.set(queue, bytes);
    this.#reviewMs = Math.min(this.#reviewMs, nowMs + reviewEveryMs);
  }

  /**
   * Whether the subscription can stay as it is. At an ActiveMQ, it is renewed for a larger prefetch only once the
   * wanted prefetch has doubled, so that not every new consumer causes a renewal.
   */
  #isWanted({ destination, selector, wanted }: Subscription<M>): boolean {
    const now = this.#wanted.get(destination);
    if (now === undefined || this.#selectorFor(destination, now) !== selector) return false;
    if (now.durableName !== wanted.durableName) return false;
    return this.#options.dialect.mayLimitDeliveries || now.prefetch < wanted.prefetch * 2;
  }

  /** Leaves the full queues out of a pattern, because their messages would take up its whole prefetch. */
  #selectorFor(name: string, { selector }: WantedSubscription): string | null {
    const full = hasWildcard(name)
      ? [...this.#options.memory.full.keys()].filter((queue) => coversName(name, queue))
      : [];
    if (full.length === 0) return selector;
    const terms = full.map((queue) => `JMSDestination <> '${toActiveMqName(queue).replaceAll("'", "''")}'`);
    return [...(selector === null ? [] : [`(${selector})`]), ...terms].join(' AND ');
  }

  /**
   * Subscribes to each wanted destination that has no subscription, does not pause, is not stopped, and has room for a
   * message of at least one byte. Then closes the connections that no subscription uses.
   */
  #subscribeAll(nowMs: number, out: BridgeAction<M>[]): void {
    const { memory, store } = this.#options;
    this.#isStale = false;
    for (const [destination, wanted] of this.#wanted) {
      // The previous subscription must end first.
      if (this.#byDestination.has(destination) || this.#failed.isPaused(destination, nowMs)) continue;
      if (memory.full.has(destination) || memory.stopped.has(destination)) continue;
      if (isTopicDemand(destination) || store.refusalOf(destination, 1) === null)
        this.#subscribe(destination, wanted, out);
      else this.#waitForRoom(destination, 1, nowMs);
    }
    const used = new Set([...this.#byId.values()].map(({ connection }) => connection));
    for (const [key, connection] of this.#connections) {
      if (used.has(connection)) continue;
      this.#connections.delete(key);
      this.#unread.delete(connection);
      out.push({ type: 'close', connection });
    }
  }

  #subscribe(destination: string, wanted: WantedSubscription, out: BridgeAction<M>[]): void {
    const { memory, store, dialect, nextConnection } = this.#options;
    const isPattern = dialect.acceptsOneAckForCopies && hasWildcard(destination);
    // A topic pattern at an ActiveMQ uses no ACKs. ActiveMQ accepts only one ACK for all copies of a message, so the
    // other copies would keep their places in the prefetch for ever. A durable one needs ACKs, and treats copies as a
    // queue pattern does.
    const { converts, durableName } = wanted;
    const acknowledges = !isPattern || !isTopicDemand(destination) || durableName !== undefined;
    const copies = isPattern && acknowledges ? new QueueCopies(this.#tooLargeCopies) : null;
    // Queues, topics and the patterns of each use separate connections. A topic pattern can fill its connection, and
    // the renewals of a queue pattern can retire its connection. A queue's message that ActiveMQ can't convert ends its
    // connection, on which topics would miss messages. A queue pattern keeps its connection when it is renewed, so that
    // its messages keep their order.
    const group = (copies === null ? this.#count : [...this.#wanted.keys()].indexOf(destination)) % this.#groups;
    const kind = `${isTopicDemand(destination) ? 'topic' : 'queue'} ${isPattern ? 'patterns' : 'names'}`;
    const key = wanted.isShared ? `${kind} ${group}` : (durableName ?? destination);
    const connection = this.#connections.get(key) ?? nextConnection();
    let { prefetch } = wanted;
    // Further deliveries do no harm at an ActiveMQ, so only other brokers get a prefetch that is limited to the room.
    const left = this.#leftCounts.get(destination) ?? 0;
    if (dialect.returnsOnUnsubscribe) this.#connections.set(key, connection);
    if (!dialect.mayLimitDeliveries) {
      prefetch += Math.min(left, activeMqPrefetchMax);
    } else {
      const room = Math.min(memory.prefetch.get(destination) ?? Infinity, store.countFree(destination));
      prefetch = Math.min(prefetch, Math.max(1, room) + left);
    }
    const selector = this.#selectorFor(destination, wanted);
    const id = `${this.#options.idPrefix}${++this.#count}`;
    const subscription = { id, destination, selector, prefetch, acknowledges, converts, durableName };
    const held = new HeldMessages<M>(store);
    const received = { messages: 0, bytes: 0 };
    const opened: Subscription<M> = { ...subscription, wanted, connection, held, copies, received, state: 'open' };
    this.#byId.set(opened.id, opened);
    this.#byDestination.set(destination, opened);
    out.push({ type: 'subscribe', connection, subscription });
  }

  /** Stops and resumes the reading of connections by `heldBytesMax`. */
  #setReading(out: BridgeAction<M>[]): void {
    const held = new Map<number, number>();
    let all = 0;
    for (const { connection, state, held: messages } of this.#busy) {
      if (state === 'closing' || state === 'closed') continue;
      held.set(connection, (held.get(connection) ?? 0) + messages.bytes);
      all += messages.bytes;
    }
    const bytesMax = all > heldBytesMax.all ? 0 : heldBytesMax.connection;
    const unread = new Set([...held].filter(([, bytes]) => bytes > bytesMax).map(([connection]) => connection));
    for (const connection of new Set([...unread, ...this.#unread]))
      if (unread.has(connection) !== this.#unread.has(connection))
        out.push({ type: 'read', connection, isReading: !unread.has(connection) });
    this.#unread = unread;
  }
}

export function coversName(name: string, queue: string): boolean {
  return name === queue || (hasWildcard(name) && DestinationPattern.parse(name)?.covers(queue) === true);
}

/** How many messages of the subscription's average size a connection holds. */
function fittingCount({ received }: Subscription<BridgedMessage>): number {
  return received.bytes === 0 ? Infinity : Math.ceil((heldBytesMax.connection * received.messages) / received.bytes);
}
