import { assert } from '@lockstep/kernel';
import { isClientDestination } from '../../model/destinations/client-id.ts';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import { packDelivery } from '../../model/packed-delivery.ts';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { Queue, QueueListener } from '../../state/queues/queue.ts';
import type { RangeCheck, DispatchContext } from './dispatch-context.ts';
import { ReadyConsumers } from './ready-consumers.ts';
import { DelayedMessages } from './delayed-messages.ts';
import type { DelayedMessagesPorts } from './delayed-messages.ts';
import type { DeliveryLimit } from './delivery-limit.ts';
import { isSettling, noHolder, setAside, settledByOther } from './message-holder.ts';
import { UnreadableMessages } from './unreadable-messages.ts';
import { ExclusiveConsumer } from './exclusive-consumer.ts';
import { MessagePicker } from './message-picker.ts';
import { cursorDecision } from './queue-cursors.ts';
import { notStalled, stalledPriority } from './consumer.ts';
import type { Consumer } from './consumer.ts';
import type { SelectorView } from './selector-views.ts';

export type DispatchConsumer = Consumer<QueueDispatch>;

/**
 * Delivers the messages of one queue to its consumers. It exists on the master, while the queue has consumers or
 * messages in flight.
 *
 * ## The states of a message
 *
 * A message stays at its place in `queue.list` until the log removes it. A delivery only changes its `holder`, which is
 * not replicated (`message-holder.ts`). A message in any state but ready is *in flight*.
 *
 * ```text
 *           #deliver          startSettlement              onRemoving
 *   ready ------------> held -----------------> settling --------------> removed
 *     ^                 |  ^                     |    |
 *     |     release,    |  +---- onUnchanged ----+    |
 *     +---- remove -----+                             |
 *     +------------------- onRequeued ----------------+
 * ```
 *
 * An ACK or NACK takes two steps. `startSettlement` runs when the master proposes it, and frees the consumer's prefetch
 * window at once. When the log has applied it, the queue calls one of the `on…` methods with the outcome. There are two
 * side paths: a late ACK takes a ready message straight to settling, and a held message that its node cannot read is
 * set aside for a while (`handleUndeliverable`).
 *
 * ## The order
 *
 * A consumer gets the first ready message that it may have, by priority and then by position (`MessagePicker`). A
 * returned message has kept its position, so it comes before later ones as soon as it is ready. Consumers with room in
 * their windows take turns (`ReadyConsumers`).
 *
 * For example, the queue has the messages 1 to 5, and the consumers A and B have a prefetch of one:
 *
 * ```text
 *   event                     ready       A holds   B holds   settling
 *   dispatch                  3 4 5       1         2
 *   A sends NACK for 1        3 4 5                 2         1
 *   dispatch                  4 5         3         2         1          3 overtakes 1, which is not ready yet
 *   the log applies the NACK  1 4 5       3         2
 *   B sends ACK for 2         1 4 5       3                   2
 *   dispatch                  4 5         3         1         2          1 comes before 4
 * ```
 *
 * The queue does not wait for the log in the third row, so a message that always fails cannot hold up the others. If A
 * were the exclusive consumer, the queue would wait there (`#awaitsReturns`), and A would get 1 again before any other
 * message. If 1 had a message group, only the messages of that group would wait (`MessageGroups`). With
 * `strictGroupOrder`, they wait until 1 has left the queue (`GroupHeads`).
 *
 * ## Stalled consumers
 *
 * When a subscription settles nothing within its `ack-timeout`, `MasterSettlements` takes its messages back, and calls
 * `stall` for each of its consumers that had some. The subscription *hangs* until it settles anything, even *late*: after
 * it has lost that delivery. Meanwhile its stalled consumers come last, and beside others they are *rationed* to one
 * message.
 *
 * ## Arguments that name a message
 *
 * The list has no object for each message. `list.find(position)` moves the list's one cursor, and `list.found` reads the
 * message under it. A method with a `position` searches for itself. A method with `found` saves that search on the path
 * of every message: its argument is valid only until the next search, which most methods of `Consumer` can start.
 */
export class QueueDispatch implements QueueListener {
  readonly queue: Queue;
  readonly #context: DispatchContext<QueueDispatch>;
  readonly picker: MessagePicker<QueueDispatch>;
  readonly #readyConsumers = new ReadyConsumers();
  readonly consumers: Set<DispatchConsumer> = new Set();
  readonly exclusive: ExclusiveConsumer = new ExclusiveConsumer(this.consumers);
  #inFlight = 0;
  #inFlightBytes = 0;
  #setAside = 0;
  /**
   * Nothing is delivered until all settlements in flight are applied. No message may overtake those that the exclusive
   * consumer returns, or those that the queue's only consumer has lost by stalling.
   */
  #awaitsReturns = false;
  #unreadable: UnreadableMessages | null = null;
  /** Created with the first delayed message that is found. */
  #delayed: DelayedMessages | null = null;
  /** Created with the first call of `examineAt`. */
  #examinedLater: DelayedMessages | null = null;
  /** Created with the first delivery from a long queue. */
  #rangeCheck: RangeCheck | null = null;
  /** Null: the policy does not limit the deliveries. */
  limit: DeliveryLimit | null = null;
  /** The number of consumers that represent linked brokers (`LinkConsumers`). */
  linkConsumers = 0;
  /** Set while the queue is in the dispatcher's list of queues with work. */
  isAwake = false;

  constructor(queue: Queue, context: DispatchContext<QueueDispatch>) {
    this.queue = queue;
    this.#context = context;
    this.picker = new MessagePicker(this, {
      inspection: context.inspection,
      filterOf: (selector) => context.filterOf(selector),
      consumers: this.consumers,
      groupRoom: context.groupRoom,
      wake: () => context.wake(this),
      hasStrictGroups: () => context.hasStrictGroups(queue.name),
      isActive: this.#isActive,
      isDeliverable: (found) => this.#isDeliverable(found),
    });
  }

  /** Returns the view of the queue for a new consumer with that selector: see `SelectorViews.join`. */
  joinView(selector: string): SelectorView {
    // For a client-id queue the selector names its owner (`ownerAttributes`). It must not be compiled: such a queue has
    // no messages.
    return this.picker.views.join(isClientDestination(this.queue.name) ? '' : selector);
  }

  /** Stops its timers; the queue dispatch is not used afterwards. */
  close(): void {
    this.#delayed?.close();
    this.#examinedLater?.close();
    this.#unreadable?.close();
  }

  /** Messages that are unacknowledged or being settled. */
  get inFlight(): number {
    return this.#inFlight;
  }

  get inFlightBytes(): number {
    return this.#inFlightBytes;
  }

  /** Messages among `inFlight` that no consumer gets, since they can't be read. */
  get setAside(): number {
    return this.#setAside;
  }

  /** Messages that the consumers hold. */
  get unacknowledged(): number {
    let count = 0;
    for (const { window } of this.consumers) count += window.messages;
    return count;
  }

  /** Messages whose settlement is in flight in the log. */
  get settling(): number {
    return this.#inFlight - this.#setAside - this.unacknowledged;
  }

  get hasWork(): boolean {
    return this.queue.list.length > this.#inFlight && !this.#readyConsumers.isEmpty;
  }

  /** Consumers that are clients of this broker. */
  get clients(): number {
    return this.consumers.size - this.linkConsumers;
  }

  /**
   * After a fail-over, a queue waits for the nodes that may hold its messages. True if the queue meanwhile delivers the
   * messages that those nodes cannot hold (ADR 0058).
   */
  get deliversEarly(): boolean {
    const countsHolders = this.limit !== null && this.limit.policy.maxUnacknowledged !== Infinity;
    if (countsHolders || this.exclusive.hasCandidates) return false;
    return this.#context.awaited.allowsEarlyDeliveries(this.queue.name);
  }

  /** The consumer for which the message is reserved by its group. */
  groupOwner(found: MessageListView): DispatchConsumer | null {
    return this.picker.groupOwner(found) as DispatchConsumer | null;
  }

  /** Adds a consumer, which receives nothing before `startDeliveries`. */
  add(consumer: DispatchConsumer): void {
    this.consumers.add(consumer);
    this.exclusive.add(consumer);
  }

  /**
   * Gives the consumer new attributes, such as its priority, and offers it all messages again. The consumer keeps its
   * groups.
   */
  update(consumer: Consumer, attributes: ConsumerAttributes): void {
    const wasExclusive = consumer.attributes.exclusive;
    this.exclusive.remove(consumer);
    consumer.attributes = attributes;
    this.exclusive.add(consumer);
    this.#readyConsumers.setPriority(consumer, attributes.priority);
    this.picker.views.restart(consumer.view);
    if (wasExclusive) this.#listAllIfReady();
    else this.#listIfReady(consumer);
  }

  /** Lets the consumer receive messages, unless it is closing. */
  startDeliveries(consumer: Consumer): void {
    this.#setDeliveries(consumer, true);
  }

  /** The consumer gets no more messages, and keeps those that it holds. */
  stopDeliveries(consumer: Consumer): void {
    this.#setDeliveries(consumer, false);
  }

  /** Call it when the consumer's window may have room again, for another reason than a settlement. */
  handleCapacity(consumer: Consumer): void {
    this.#setDeliveries(consumer, consumer.getsDeliveries);
  }

  #setDeliveries(consumer: Consumer, isOn: boolean): void {
    // The queue of a durable subscription has the policy of its topic. The state may not have had the binding yet when
    // this dispatch was created, so the limit is looked up again.
    if (isOn) this.#context.renewLimit(this);
    const gotDeliveries = consumer.getsDeliveries;
    consumer.getsDeliveries = isOn && !consumer.isClosing;
    // A consumer on standby must not get groups, because their messages would wait for it.
    if (!gotDeliveries && this.#isActive(consumer)) this.picker.addConsumer(consumer);
    if (!consumer.getsDeliveries && gotDeliveries) this.picker.releaseInactive();
    this.#listIfReady(consumer);
  }

  /** Moves the consumer behind the other ready consumers of the same priority. */
  moveToEndOfLine(consumer: Consumer): void {
    this.#readyConsumers.setPriority(consumer, consumer.currentPriority);
  }

  /**
   * Takes the groups and the exclusive place from a consumer that has settled nothing within its timeout. Until
   * `endStall`, that consumer is served only when no other consumer has capacity.
   */
  stall(consumer: Consumer): void {
    consumer.stalledAt = this.#context.lastDelivery;
    this.#readyConsumers.setPriority(consumer, stalledPriority);
    this.#awaitsReturns ||= this.consumers.size === 1;
    this.exclusive.vacate(consumer);
    this.picker.releaseInactive();
    if (consumer.attributes.exclusive) this.#listAllIfReady();
    else this.#listIfReady(consumer);
  }

  /**
   * True if the consumer has stalled and holds a message. While the queue has other consumers, a stalled consumer gets
   * only one message at a time.
   */
  isRationed(consumer: Consumer): boolean {
    return consumer.isStalled && consumer.window.messages > 0 && this.consumers.size > 1;
  }

  /** The subscription of a stalled consumer has settled something, so it is served like the others again. */
  endStall(consumer: Consumer): void {
    consumer.stalledAt = notStalled;
    this.#readyConsumers.setPriority(consumer, consumer.attributes.priority);
    if (consumer.attributes.exclusive) this.picker.releaseInactive();
    this.#listIfReady(consumer);
  }

  /**
   * Makes the consumer's unacknowledged messages equal to those that its node reports. Messages that another consumer
   * holds or that are being settled do not change.
   */
  replaceUnacknowledged(consumer: Consumer, positions: readonly number[]): void {
    const { list } = this.queue;
    const reported = new Set(positions);
    this.releaseOthers(consumer, reported);
    for (const position of reported) {
      if (!list.find(position) || list.holder !== noHolder) continue;
      const { found } = list;
      this.#noteInFlight(found, consumer);
      consumer.noteDelivery(found, this.#context.nextDelivery());
    }
    consumer.lastReported = this.#context.lastDelivery;
    this.#listIfReady(consumer);
  }

  /** Makes the consumer's unacknowledged messages ready again, except the `kept` ones. */
  releaseOthers(consumer: Consumer, kept: ReadonlySet<number>): void {
    const { list } = this.queue;
    for (const position of consumer.unacknowledged(list)) {
      if (kept.has(position) || !list.find(position)) continue;
      consumer.free(list.found);
      this.#makeReady(position);
    }
  }

  /**
   * Lets other consumers take over a draining consumer's groups, and its place as the exclusive consumer. The draining
   * consumer keeps its messages.
   */
  handOver(consumer: Consumer): void {
    if (consumer.isGone) return;
    const { list } = this.queue;
    for (const position of consumer.unacknowledged(list)) {
      if (list.find(position)) this.picker.excludeFromGroup(list.found);
    }
    if (consumer.attributes.exclusive) this.update(consumer, { ...consumer.attributes, exclusive: false });
    if (this.hasWork) this.#context.wake(this);
  }

  /**
   * Removes the consumer. Its unacknowledged messages are ready again in their old places; its settlements stay in
   * flight.
   */
  remove(consumer: DispatchConsumer): void {
    const { list } = this.queue;
    consumer.isGone = true;
    this.consumers.delete(consumer);
    for (const position of consumer.unacknowledged(list)) this.#makeReady(position);
    this.exclusive.remove(consumer);
    this.picker.removeConsumer(consumer);
    // Consumers on standby are not listed as ready, and neither is a rationed one. They may receive again if the
    // consumer that has left was exclusive, or if only one consumer remains.
    if (consumer.attributes.exclusive || this.consumers.size === 1) this.#listAllIfReady();
    // Messages that were reserved for this consumer by their groups can go to others.
    if (this.hasWork) this.#context.wake(this);
    this.#releaseIfIdle();
  }

  /** Delivers messages as far as the consumers have capacity, and the policy allows. */
  dispatch(): void {
    this.picker.heads?.advance();
    const { awaited } = this.#context;
    const waitsForNode = awaited.hasRegistration(this.queue.name);
    if (this.queue.paused || (waitsForNode && !this.deliversEarly)) return;
    this.picker.passOverBelow(waitsForNode ? awaited.heldBelow(this.queue) : 0);
    if (this.#context.awaitedLinks.holds(this.queue.name) || this.#context.isStream(this.queue)) return;
    this.#awaitsReturns &&= this.settling > 0;
    if (this.#awaitsReturns) return;
    if (this.exclusive.isUnassigned) {
      // Messages that the previous exclusive consumer returns must come first.
      if (this.settling > 0 || !this.exclusive.assign()) return;
      this.picker.releaseInactive();
    }
    const { views } = this.picker;
    const { turnBudget } = this.#context;
    const { limit } = this;
    const inFlightBefore = this.#inFlight;
    const inFlightMax = limit === null ? Infinity : inFlightBefore + limit.countAllowed(this.unacknowledged);
    // Another round is needed while a selector has more messages to examine, or a group has released reserved messages.
    while (this.#inFlight < inFlightMax) {
      views.startRound();
      this.#readyConsumers.restart();
      const isAtEndOfRange = this.#serveRound(inFlightMax);
      if (isAtEndOfRange || (!views.isLimitReached && !views.hasNewMessages)) break;
      // Rounds without a delivery count as well, so that their number can't hold up the event loop.
      turnBudget.spend();
      if (turnBudget.isSpent) break;
    }
    if (limit !== null) this.#spendLimit(limit, this.#inFlight - inFlightBefore, this.#inFlight >= inFlightMax);
  }

  /**
   * Counts the deliveries against the limit. If the queue has reached `rateLimit`, a timer wakes it later. If it has
   * reached `maxUnacknowledged`, the next settlement does.
   */
  #spendLimit(limit: DeliveryLimit, delivered: number, isReached: boolean): void {
    limit.noteDeliveries(delivered);
    if (isReached) limit.awaitNextPeriod(this.unacknowledged, () => this.#context.wake(this));
  }

  /**
   * Serves each ready consumer in turn, repeatedly while messages are available. True: the next message lies beyond the
   * dispatch range, and the queue waits for `onRangeMoved`.
   */
  #serveRound(inFlightMax: number): boolean {
    const { turnBudget } = this.#context;
    const { list } = this.queue;
    const isLong = list.length > this.#context.ranges.movingDistance;
    for (let consumer = this.#nextReadyConsumer(); consumer !== undefined; consumer = this.#nextReadyConsumer()) {
      if (turnBudget.isSpent || this.#inFlight >= inFlightMax) break;
      if (this.picker.find(consumer) === cursorDecision.take) {
        if (isLong && this.#isBeyondRange(consumer)) return true;
        this.#deliver(consumer, list.found);
      } else if (this.picker.isDry) break;
      else this.#readyConsumers.skip(consumer);
      if (this.picker.views.hasNewMessages) break;
    }
    return false;
  }

  /** True if the message that the list has found must wait. A link needs no bound, because the log has its deliveries. */
  #isBeyondRange(consumer: Consumer): boolean {
    if (!consumer.isClient) return false;
    const { priority, position } = this.queue.list;
    this.#rangeCheck ??= { freeBelow: 0, requestedStart: 0 };
    if (this.#context.ranges.admits(this.queue, position, this.#rangeCheck)) return false;
    this.picker.views.makeReady(priority, position);
    return true;
  }

  #nextReadyConsumer(): Consumer | undefined {
    return this.#readyConsumers.next(this.#mayReceive);
  }

  /** The consumer receives messages whenever it has capacity. */
  readonly #isActive = (consumer: Consumer): boolean =>
    !consumer.isGone && consumer.getsDeliveries && !this.exclusive.excludes(consumer);

  readonly #mayReceive = (consumer: Consumer): boolean =>
    this.#isActive(consumer) && !this.isRationed(consumer) && consumer.window.admits();

  /** Gives the ready message to the consumer, which then goes to the end of the line. */
  #deliver(consumer: Consumer, found: MessageListView): void {
    const { messages, messagesMax } = consumer.window;
    assert(messages === 0 || messages < messagesMax, 'a delivery exceeds the prefetch window');
    const counts = packDelivery(found.count + 1, this.queue.foundWasDelivered);
    consumer.receiver.deliver(consumer.key, found.position, found.size, counts);
    this.#noteInFlight(found, consumer);
    consumer.noteDelivery(found, this.#context.nextDelivery());
    this.#readyConsumers.remove(consumer);
    this.#listIfReady(consumer);
  }

  /** Examines the message again at that time, if it still exists. */
  examineAt(position: number, timeMs: number): void {
    (this.#examinedLater ??= this.#createDelayed(null)).add(position, timeMs);
  }

  /** False: the message is superseded or has expired, and will be removed; or it is delayed, and is examined again when due. */
  #isDeliverable({ position, notBeforeMs, expiresAtMs }: MessageListView): boolean {
    if (this.queue.keys?.superseded.has(position) === true) return false;
    if (notBeforeMs === 0 && expiresAtMs === 0) return true;
    const nowMs = this.#context.now();
    if (expiresAtMs !== 0 && expiresAtMs <= nowMs) return false;
    if (notBeforeMs <= nowMs) return true;
    (this.#delayed ??= this.#createDelayed(this.queue.list)).add(position, notBeforeMs);
    return false;
  }

  #createDelayed(list: DelayedMessagesPorts['list']): DelayedMessages {
    const { now, timers } = this.#context;
    return new DelayedMessages({ now, timers, onDue: (position) => this.#onDue(position), list });
  }

  #onDue(position: number): void {
    const { list } = this.queue;
    if (list.find(position)) this.#offer(list.priority, position);
  }

  /**
   * Prepares the settlement of a message that this consumer or nobody holds (`consumer` null: it is gone or unknown).
   * Returns false, without any change, if another consumer holds the message, if it is being settled, or if it was
   * removed. `comesBack`: the message is returned, and no other message of its group may overtake it.
   */
  startSettlement(consumer: Consumer | null, position: number, comesBack: boolean): boolean {
    const { list } = this.queue;
    if (consumer?.startSettlement(list, position) === true) {
      if (comesBack) {
        this.picker.noteReturning(list.found);
        this.#awaitsReturns ||= consumer.attributes.exclusive;
      }
      if (!consumer.isGone) this.#listIfReady(consumer);
      return true;
    }
    if (!list.find(position)) return false;
    // The consumer does not hold the message: the settlement comes after a timeout, or is the master's own, such as an
    // expiry. It is valid only if no other consumer holds the message. After a fail-over, that is unknown until all
    // nodes with a registration for the queue have attached.
    const mayBeHeld = list.holder !== noHolder || !this.#context.canDispatch(this.queue.name);
    if (mayBeHeld) {
      this.#releaseIfIdle();
      return false;
    }
    this.#noteInFlight(list.found, null);
    list.noteDelivery(settledByOther, list.deliveryNumber);
    return true;
  }

  /** Reverts `startSettlement` for a settlement that was not proposed. */
  cancelSettlement(position: number): void {
    const { list } = this.queue;
    if (list.find(position)) this.#revertSettlement(list.found);
  }

  /**
   * Makes these messages ready again if the consumer still holds them. With `onlyReported`, this applies only to the
   * messages that the consumer's node has reported when it attached. A message that this master has delivered after the
   * attachment may have reached the client by now.
   */
  release(consumer: Consumer, positions: readonly number[], onlyReported: boolean): void {
    const { list } = this.queue;
    for (const position of positions) {
      if (!list.find(position) || list.holder !== consumer.holderId) continue;
      // Below feature level 4, a node cannot send `withdraw`, and sends `release` instead, which is meant for expired
      // messages. If the message has no expiry, the node must have meant `withdraw`.
      const isWithdrawn = onlyReported || list.expiresAtMs === 0;
      if (isWithdrawn && !consumer.wasReported(list.deliveryNumber)) continue;
      consumer.free(list.found);
      this.#makeReady(position);
    }
    this.#listIfReady(consumer);
  }

  /**
   * Handles a delivery that failed on the consumer's node. If the consumer still holds the message, it is set aside
   * for a while.
   */
  handleUndeliverable(consumer: Consumer, position: number): void {
    const { list } = this.queue;
    if (consumer.isGone || !list.find(position) || list.holder !== consumer.holderId) return;
    const { found } = list;
    found.noteDelivery(setAside, found.deliveryNumber);
    this.#setAside++;
    this.#unreadable ??= new UnreadableMessages(this.#context.timers, (due) => this.#retryUnreadable(due));
    this.#unreadable.add(position);
    // The message's group does not wait for a message that is set aside.
    this.picker.endInFlight(found);
    consumer.free(found);
    this.#listIfReady(consumer);
  }

  #retryUnreadable(position: number): void {
    const { list } = this.queue;
    if (!list.find(position) || list.holder !== setAside) return;
    this.#makeReady(position);
    this.#releaseIfIdle();
  }

  // The queue calls the following methods while it applies the log. The queue's list points at the message concerned
  // (see `QueueListener`).

  onAdded(priority: number, position: number): void {
    // A message can enter the queue with an old position, for example when it is moved here. The last check of the
    // bound has not counted that message, so the check must be repeated.
    if (this.#rangeCheck !== null && position < this.#rangeCheck.freeBelow) this.#rangeCheck.freeBelow = 0;
    this.#offer(priority, position);
  }

  onRequeued(): void {
    this.#makeReady(this.queue.list.position);
    this.#releaseIfIdle();
  }

  onUnchanged(): void {
    this.#revertSettlement(this.queue.list.found);
  }

  onRemoving(): void {
    const { found } = this.queue.list;
    const { holder } = found;
    this.#context.changedCapacity?.add(this.queue.name);
    this.picker.noteRemoving(found);
    if (holder === noHolder) return;
    this.#endInFlight(found);
    // Usually `startSettlement` has already freed the consumer's window. But a held message that is deleted with its
    // queue is not settled first, so its place is freed here.
    const consumer = isSettling(holder) ? undefined : this.#context.findConsumer(holder);
    if (consumer !== undefined) {
      consumer.free(found);
      this.#listIfReady(consumer);
    }
    // The next exclusive consumer, the rest of a group or the whole queue may have waited for this message.
    if (this.exclusive.hasCandidates || this.picker.hasGroups || this.#awaitsReturns) this.#context.wake(this);
    this.#releaseIfIdle();
  }

  onDeadLetter(dead: DeadLetters, count: number): void {
    this.#context.reportDeadLetter(this, dead, count);
  }

  onResumed(): void {
    this.#context.changedCapacity?.add(this.queue.name);
    this.#context.wake(this);
  }

  onRangeMoved(start: number): void {
    if (this.#rangeCheck?.requestedStart === start) this.#rangeCheck.requestedStart = 0;
    this.#context.wake(this);
  }

  /**
   * Undoes a settlement that was not proposed or has had no effect. The consumer holds the message again, as its newest
   * delivery. If the consumer is gone, the message becomes ready.
   */
  #revertSettlement(found: MessageListView): void {
    if (!isSettling(found.holder)) return;
    const consumer = this.#context.findConsumer(found.holder);
    if (consumer === undefined) {
      this.#makeReady(found.position);
      this.#releaseIfIdle();
    } else {
      this.picker.endReturning(found);
      if (this.#awaitsReturns) this.#context.wake(this);
      consumer.noteDelivery(found, this.#context.nextDelivery());
    }
  }

  /** Counts a ready message that goes to the consumer, or (null) straight to settling. The caller sets its holder. */
  #noteInFlight(found: MessageListView, consumer: Consumer | null): void {
    assert(found.holder === noHolder, 'a message gets a second holder');
    this.#inFlight++;
    this.#inFlightBytes += found.size;
    this.picker.noteInFlight(found, consumer);
  }

  /**
   * Reverts `#noteInFlight` for a message that becomes ready or is removed. Call it before the message's holder is
   * reset.
   */
  #endInFlight(found: MessageListView): void {
    this.#inFlight--;
    this.#inFlightBytes -= found.size;
    if (found.holder === setAside) this.#setAside--;
    else this.picker.endInFlight(found);
  }

  /** Makes the message ready again, if it exists and is in flight. The caller frees the window of its consumer. */
  #makeReady(position: number): void {
    const { list } = this.queue;
    if (!list.find(position)) return;
    const { found, priority } = list;
    if (found.holder === noHolder) return;
    this.#endInFlight(found);
    found.noteDelivery(noHolder, found.deliveryNumber);
    this.#offer(priority, position);
  }

  /** Lets the consumers examine the message, which has no holder. */
  #offer(priority: number, position: number): void {
    this.picker.views.makeReady(priority, position);
    if (!this.#readyConsumers.isEmpty) this.#context.wake(this);
  }

  /** Lists the consumer as ready if it has capacity. */
  #listIfReady(consumer: Consumer): void {
    this.#context.changedCapacity?.add(this.queue.name);
    if (consumer.getsDeliveries && consumer.window.admits()) this.#readyConsumers.add(consumer);
    if (this.hasWork) this.#context.wake(this);
  }

  #listAllIfReady(): void {
    for (const consumer of this.consumers) this.#listIfReady(consumer);
  }

  #releaseIfIdle(): void {
    if (this.consumers.size === 0 && this.#inFlight === 0) this.#context.removeIdleQueue(this);
  }
}
