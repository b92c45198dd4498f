import { hasWildcard } from '@lockstep/core';
import { RecentMap, toActiveMqName } from '@lockstep/kernel';

import { isTopicDemand } from '../../demand/demand-route.ts';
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
import { coversName } from '../local-demand-view.ts';
import { FailedSubscriptions } from './failed-subscriptions.ts';
import { messageSize } from '../message-size.ts';
import type { TransferOutcome } from './fetched-messages.ts';
import { HeldMessages } from './held-messages.ts';
import type { StoreResult } from './held-messages.ts';
import { PrefetchSizes } from './prefetch-sizes.ts';
import type { PrefetchUse } from './prefetch-sizes.ts';
import { QueueCopies } from './queue-copies.ts';
import { heldBytesMax, SubscriptionConnections } from './subscription-connections.ts';

/** How often queues that are not fetched because they are full are checked for room. */
const reviewEveryMs = 1000;
/** A queue that has been full for this long leaves a subscription or connection that it shares with others. */
const sharedFullMs = 2000;

/** What the link's refusals mean. `gone`: the destination has ceased to exist, so the message counts as stored. */
const resultOfRefusal = { message: 'too-large', destination: 'no-room', gone: 'stored' } as const;

export interface WantedSubscription extends Pick<
  RemoteSubscription,
  'selector' | 'prefetch' | 'converts' | 'durableName'
> {
  /** The subscription may share a connection with others. */
  readonly isShared: boolean;
}

interface Subscription<M extends BridgedMessage> extends RemoteSubscription, PrefetchUse {
  /** What the caller wanted when the subscription began. Its actual selector and prefetch may differ. */
  readonly wanted: WantedSubscription;
  readonly connection: number;
  /** The messages that are received and not acknowledged. */
  readonly held: HeldMessages<M>;
  /** Finds the messages that must be left to the next subscription (see `defers`); null: there can be none. */
  readonly copies: QueueCopies | null;
  /**
   * `ending`: it waits for the replies to its transfers. `closing`: it waits for the end of its connection. `closed`:
   * the connection has ended, and `#finish` removes it after the last reply. The state never goes back.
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
  /**
   * Three maps by queue that outlive the link's connections. `full`: the queue waits for room for a message of that
   * size. `stopped`: it waits for an operator, for that reason. `prefetch`: its reduced prefetch.
   */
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
 * A *transfer* is a fetched message that the link has got, in order to store it at this broker. The *prefetch* limits a
 * subscription's unacknowledged messages.
 *
 * Each subscription has its own connection, so the end or the blocking of a connection affects only one destination.
 * The exception is *shared* subscriptions. They serve the consumers here from an ActiveMQ, and there can be thousands.
 * `SubscriptionConnections` assigns the connections.
 *
 * When a subscription ends, the remote broker counts a delivery for each unacknowledged message, and it may limit the
 * number of deliveries. So the bridge subscribes to a queue only while the queue of that name here has room, and
 * `PrefetchSizes` fits the prefetch to that room.
 *
 * A subscription is *renewed*, which means ended and made again, to change its selector or prefetch. For example, a
 * consumer with another selector arrives here. The subscription becomes `ending`, and takes no more messages. When the
 * link has answered its transfers, it is removed, and the next `#subscribeAll` makes one with the new selector.
 *
 * Invariants:
 *
 * - A queue's message is acknowledged only when this broker has stored it.
 * - A destination has one subscription at a time. It is removed only when the link has answered all its transfers.
 */
export class RemoteSubscriptions<M extends BridgedMessage> {
  readonly #options: RemoteSubscriptionsOptions<M>;
  /** All subscriptions, in any state. `#byDestination` has the same ones. */
  readonly #byId = new Map<string, Subscription<M>>();
  readonly #byDestination = new Map<string, Subscription<M>>();
  /** Subscriptions that hold messages or are ending. */
  readonly #busy = new Set<Subscription<M>>();
  readonly #connections: SubscriptionConnections<M>;
  readonly #prefetchSizes: PrefetchSizes;
  /** The messages whose first copy is never acknowledged. All `QueueCopies` share them. */
  readonly #skippedCopies = new RecentMap<string>(recentIdsMax);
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
  /** The number of subscriptions so far. It makes their ids, and spreads the shared ones over connections. */
  #count = 0;

  constructor(options: RemoteSubscriptionsOptions<M>) {
    const { dialect, store, memory, nextConnection } = options;
    this.#options = options;
    this.#connections = new SubscriptionConnections(dialect.returnsOnUnsubscribe, nextConnection);
    this.#prefetchSizes = new PrefetchSizes(dialect.mayLimitDeliveries, store, memory);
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

  /** Returns an open subscription. undefined: it takes no more messages, or belongs to another instance. */
  findOpen(id: string): RemoteSubscription | undefined {
    const subscription = this.#byId.get(id);
    return subscription?.state === 'open' ? subscription : undefined;
  }

  /** Whether the subscription belongs to this instance, in any state. */
  has(id: string): boolean {
    return this.#byId.has(id);
  }

  /** The open subscriptions of the connection. */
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
    const skippedBefore = held.skippedCount;
    if (held.add(delivery, nowMs) === 'acknowledge') this.acknowledge(delivery, out);
    // `add` skips a queue's message that is too large for this broker.
    if (held.skippedCount > skippedBefore) copies?.noteSkipped(delivery);
  }

  /** Reports a queue's message of an open subscription that ActiveMQ cannot convert, and leaves it unacknowledged. */
  skipUnconvertible(delivery: RemoteDelivery<M>): void {
    const subscription = this.#byId.get(delivery.subscription)!;
    subscription.held.noteUnconvertible(delivery);
    subscription.copies?.noteSkipped(delivery);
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

  /** Does nothing for a subscription without ACKs, or without a connection. */
  acknowledge(delivery: RemoteDelivery<M>, out: BridgeAction<M>[]): void {
    const { connection, state, acknowledges, copies } = this.#byId.get(delivery.subscription)!;
    copies?.noteAcknowledged(delivery);
    if (acknowledges && state !== 'closed') out.push({ type: 'acknowledge', connection, delivery });
  }

  /** Handles the link's reply to a transfer. */
  handleReply({ delivery, refusal }: TransferOutcome<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const { held, copies, destination, state } = this.#byId.get(delivery.subscription)!;
    const result: StoreResult = refusal === null ? 'stored' : resultOfRefusal[refusal];
    if (result === 'too-large') copies?.noteSkipped(delivery);
    if (held.handleReply(delivery, result, nowMs) === 'acknowledge') this.acknowledge(delivery, out);
    if (refusal === null && state === 'open') this.#failed.noteSuccess(destination);
  }

  /** The remote broker has refused the SUBSCRIBE. The destination pauses before the next attempt. */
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
    const ended = this.#subscriptionsOn(connection);
    this.#connections.handleClosed(connection, ended.length);
    for (const subscription of ended) {
      if (subscription.state === 'open' && fault !== 'address') {
        this.#fail(subscription, reason, nowMs);
        if (!isTopicDemand(subscription.destination))
          this.#prefetchSizes.noteLost(subscription, fault === 'unreadable' ? reason : null);
      }
      this.#end(subscription, nowMs);
      subscription.state = 'closed';
    }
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
    for (const subscription of this.#busy) {
      if (subscription.state === 'open') this.#transferHeld(subscription, nowMs, out);
      if (subscription.held.inFlight === 0) this.#finish(subscription, out);
    }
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
   * Ends a subscription that has deferred messages for its successor. ActiveMQ keeps these messages in memory until the
   * connection ends, and there may be a whole prefetch of them. When they add up to too much, the connection is
   * *retired*: all its subscriptions end, so that it can be closed.
   */
  #renewForCopies(subscription: Subscription<M>, nowMs: number): void {
    const { connection, copies, prefetch, state } = subscription;
    if (state !== 'open' || copies?.needsRenewal !== true) return;
    this.#connections.noteReturned(connection, prefetch * messageSize({ bytes: copies.deferredBytesMax }));
    const ending = this.#connections.isRetired(connection) ? this.#subscriptionsOn(connection) : [subscription];
    for (const one of ending) this.#end(one, nowMs);
  }

  #subscriptionsOn(connection: number): readonly Subscription<M>[] {
    return [...this.#byId.values()].filter((subscription) => subscription.connection === connection);
  }

  /** Gives the link the messages of an open subscription, and renews the subscription if another would serve better. */
  #transferHeld(subscription: Subscription<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const { destination, connection, held } = subscription;
    const { transfer, isDuplicate, dialect } = this.#options;
    const isTopic = isTopicDemand(destination);
    // The bridge stops reading a connection that holds too many bytes, which stops all destinations on that connection.
    // To resume reading soon, the held messages go to the link without waiting for credit. A message whose deliveries
    // the remote broker counts (`isCounted`) does not wait either, because each further delivery might be its last.
    const isUrgent = this.#connections.isPaused(connection) || held.memoryBytes > heldBytesMax.connection;
    // Subscriptions to topics can overlap, so another one may have transferred the same message.
    if (isTopic && dialect.hasStableIds)
      for (const delivery of held.discard(isDuplicate)) this.acknowledge(delivery, out);
    held.transfer(nowMs, (delivery) => transfer(delivery, isUrgent || delivery.isCounted, out));
    const needsRenewal =
      !isTopic && (this.#prefetchSizes.tryRaise(subscription) || this.#blocksOthers(subscription, nowMs));
    if (needsRenewal) this.#end(subscription, nowMs);
    else if (held.memoryBytes === 0) this.#busy.delete(subscription);
  }

  /**
   * Whether to renew the subscription because a queue has been full for `sharedFullMs`, and holds up the other queues
   * of its pattern or connection. Never at a broker that may limit deliveries: a renewal adds one to each held message.
   */
  #blocksOthers({ destination, wanted, held }: Subscription<M>, nowMs: number): boolean {
    if (this.#options.dialect.mayLimitDeliveries) return false;
    const isShared = wanted.isShared || hasWildcard(destination);
    return isShared && [...held.full.values()].some(({ sinceMs }) => nowMs - sinceMs >= sharedFullMs);
  }

  /** Takes a subscription a step towards its removal, once the link has answered all its transfers. */
  #finish(subscription: Subscription<M>, out: BridgeAction<M>[]): void {
    const { id, connection } = subscription;
    switch (subscription.state) {
      // `handleClosed` ends the state `closing`.
      case 'open':
      case 'closing':
        break;
      case 'ending':
        if (this.#options.dialect.returnsOnUnsubscribe && !this.#connections.isRetired(connection)) {
          out.push({ type: 'unsubscribe', connection, subscription: id });
          this.#remove(subscription);
          break;
        }
        // The last subscription of the connection closes it.
        subscription.state = 'closing';
        if (this.#subscriptionsOn(connection).every(({ state }) => state === 'closing'))
          this.#connections.close(connection, out);
        break;
      case 'closed':
        this.#remove(subscription);
        break;
    }
  }

  /** The destination can get a new subscription. */
  #remove(subscription: Subscription<M>): void {
    this.#busy.delete(subscription);
    this.#byId.delete(subscription.id);
    this.#byDestination.delete(subscription.destination);
    this.#isStale = true;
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
    for (const [queue, { firstMessageBytes }] of held.full) this.#waitForRoom(queue, firstMessageBytes, nowMs);
    if (held.full.size > 0) this.#prefetchSizes.noteFull(subscription);
    if (held.stopReason !== null) memory.stopped.set(destination, held.stopReason);
  }

  #waitForRoom(queue: string, bytes: number, nowMs: number): void {
    this.#options.memory.full.set(queue, bytes);
    this.#reviewMs = Math.min(this.#reviewMs, nowMs + reviewEveryMs);
  }

  /** Whether the subscription can stay as it is. */
  #isWanted(subscription: Subscription<M>): boolean {
    const { destination, selector, durableName } = subscription;
    const wanted = this.#wanted.get(destination);
    if (wanted === undefined || this.#selectorFor(destination, wanted) !== selector) return false;
    return wanted.durableName === durableName && !this.#prefetchSizes.isOutgrown(subscription, wanted.prefetch);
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
    this.#connections.closeUnused(new Set([...this.#byId.values()].map(({ connection }) => connection)), out);
  }

  #subscribe(destination: string, wanted: WantedSubscription, out: BridgeAction<M>[]): void {
    const { dialect, store, idPrefix } = this.#options;
    const { converts, durableName } = wanted;
    const getsCopies = dialect.acceptsOneAckForCopies && hasWildcard(destination);
    // The broker accepts only one ACK for all copies of a message, and the other copies would keep their places in the
    // prefetch for ever. So an ordinary (non-durable) topic pattern uses no ACKs. Queue patterns and durable
    // patterns need ACKs, and get a `QueueCopies`.
    const isOrdinaryTopic = isTopicDemand(destination) && durableName === undefined;
    const acknowledges = !(getsCopies && isOrdinaryTopic);
    const copies = getsCopies && acknowledges ? new QueueCopies(this.#skippedCopies) : null;
    const key = wanted.isShared ? this.#sharedKey(destination, copies !== null) : (durableName ?? destination);
    const connection = this.#connections.acquire(key);
    const prefetch = this.#prefetchSizes.choose(destination, wanted.prefetch);
    const selector = this.#selectorFor(destination, wanted);
    const id = `${idPrefix}${++this.#count}`;
    const subscription = { id, destination, selector, prefetch, acknowledges, converts, durableName };
    const held = new HeldMessages<M>(store);
    const received = { messages: 0, bytes: 0 };
    const opened: Subscription<M> = { ...subscription, wanted, connection, held, copies, received, state: 'open' };
    this.#byId.set(id, opened);
    this.#byDestination.set(destination, opened);
    out.push({ type: 'subscribe', connection, subscription });
  }

  /**
   * Returns the key that selects a shared connection. Queues, topics, queue patterns and topic patterns use separate
   * connections, because three of these kinds can disturb the others:
   *
   * - A topic pattern has no prefetch limit, so it can flood its connection.
   * - The renewals of a queue pattern can retire its connection.
   * - A queue's message that ActiveMQ can't convert ends its connection. Topics would miss messages meanwhile.
   *
   * A pattern that `renewsForCopies` gets the same key each time, so that its messages keep their order.
   */
  #sharedKey(destination: string, renewsForCopies: boolean): string {
    const kind = `${isTopicDemand(destination) ? 'topic' : 'queue'} ${hasWildcard(destination) ? 'patterns' : 'names'}`;
    const index = renewsForCopies ? [...this.#wanted.keys()].indexOf(destination) : this.#count;
    return this.#connections.sharedKey(kind, index);
  }

  /** Stops reading the connections that hold too many bytes, and resumes the others. */
  #setReading(out: BridgeAction<M>[]): void {
    const heldBytes = new Map<number, number>();
    for (const { connection, state, held } of this.#busy)
      if (state === 'open' || state === 'ending')
        heldBytes.set(connection, (heldBytes.get(connection) ?? 0) + held.memoryBytes);
    this.#connections.setReading(heldBytes, out);
  }
}
