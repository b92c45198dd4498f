import { assert } from '@lockstep/kernel';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import { packDelivery, unseenDelivery } from '../../model/packed-delivery.ts';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { Queue, QueueListener } from '../../state/queues/queue.ts';
import { ConsumerLine } from './consumer-line.ts';
import type { Consumer } from './consumer.ts';
import { DelayedMessages } from './delayed-messages.ts';
import type { DelayedMessagesPorts } from './delayed-messages.ts';
import type { DeliveryLimit } from './delivery-limit.ts';
import type { DispatchContext, RangeCheck } from './dispatch-context.ts';
import { ExclusiveConsumer } from './exclusive-consumer.ts';
import { InFlightMessages } from './in-flight-messages.ts';
import { KeptViews, keptViewsLengthMin } from './kept-views.ts';
import { MessagePicker } from './message-picker.ts';
import { cursorDecision } from './queue-cursors.ts';
import type { SelectorView } from './selector-views.ts';

export type DispatchConsumer = Consumer<QueueDispatch>;

/**
 * Delivers the messages of one queue to its consumers. It exists on the master, while the queue has consumers,
 * messages in flight or `KeptViews`. Three parts answer its questions:
 *
 * - `line`: which consumer is next?
 * - `picker`: which message does that consumer get?
 * - `inFlight`: who holds a delivered message, and what becomes of it?
 *
 * A consumer gets the first ready message that it may have, by priority and then by position (`MessagePicker`). A
 * returned message has kept its position, so it comes before later ones as soon as it is ready. Consumers with room in
 * their windows take turns (`ConsumerLine`).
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
 * were the exclusive consumer, the queue would wait there (`awaitsReturns`), and A would get 1 again before any other
 * message. If 1 had a message group, only the messages of that group would wait (`MessageGroups`). With
 * `strictGroupOrder`, they wait until 1 has left the queue (`GroupHeads`).
 */
export class QueueDispatch implements QueueListener {
  readonly queue: Queue;
  /** All consumers, including those that receive nothing at present. */
  readonly consumers: Set<DispatchConsumer> = new Set();
  readonly exclusive: ExclusiveConsumer = new ExclusiveConsumer(this.consumers);
  readonly line: ConsumerLine;
  readonly picker: MessagePicker<QueueDispatch>;
  readonly inFlight: InFlightMessages;
  /** Null: the policy does not limit the deliveries. */
  limit: DeliveryLimit | null = null;
  /** How many of the `consumers` represent linked brokers (`LinkConsumers`). */
  linkConsumers = 0;
  /** Invariant: true exactly while the queue is in the dispatcher's list of queues with work. */
  isAwake = false;
  readonly #context: DispatchContext<QueueDispatch>;
  /** Created with the first delayed message that is found. */
  #delayed: DelayedMessages | null = null;
  /** Created with the first call of `examineAt`. */
  #examinedLater: DelayedMessages | null = null;
  /** Created when a pulling consumer leaves a long queue. */
  #keptViews: KeptViews | null = null;
  /** Spares most deliveries the check of the dispatch range. Created with the first delivery from a long queue. */
  #rangeCheck: RangeCheck | null = null;

  constructor(queue: Queue, context: DispatchContext<QueueDispatch>) {
    this.queue = queue;
    this.#context = context;
    this.line = new ConsumerLine(this, context);
    this.inFlight = new InFlightMessages(this, this.line, context);
    this.picker = new MessagePicker(this, {
      selectorScan: context.selectorScan,
      filterOf: (selector) => context.filterOf(selector),
      consumers: this.consumers,
      groupRoom: context.groupRoom,
      wake: () => context.wake(this),
      hasStrictGroups: () => context.hasStrictGroups(queue.name),
      isActive: this.line.isActive,
      isDeliverable: (found) => this.#isDeliverable(found),
    });
  }

  /** Returns the view of the queue for a new consumer with that selector: see `SelectorViews.join`. */
  joinView(selector: string): SelectorView {
    return this.picker.views.join(selector);
  }

  /** Stops its timers; the queue dispatch is not used afterwards. */
  close(): void {
    this.#delayed?.close();
    this.#examinedLater?.close();
    this.#keptViews?.clear();
    this.inFlight.close();
  }

  /** True if the queue has a message without a holder, and a consumer that may have room. */
  get hasWork(): boolean {
    return this.queue.list.length > this.inFlight.count && !this.line.ready.isEmpty;
  }

  get keepsViews(): boolean {
    return this.#keptViews !== null && this.#keptViews.size > 0;
  }

  /** The number of consumers other than links. In a queue of schedules, that is the master's own consumer. */
  get clients(): number {
    return this.consumers.size - this.linkConsumers;
  }

  /**
   * After a fail-over, a queue waits for the nodes that may hold its messages. True if the queue meanwhile delivers the
   * messages that those nodes cannot hold (ADR 0058).
   */
  get deliversEarly(): boolean {
    // `maxUnacknowledged` and an exclusive consumer both depend on what the awaited nodes hold, which is unknown.
    const countsHolders = this.limit !== null && this.limit.policy.maxUnacknowledged !== Infinity;
    if (countsHolders || this.exclusive.hasCandidates) return false;
    return this.#context.awaited.allowsEarlyDeliveries(this.queue.name);
  }

  /** The consumer for which the message is reserved by its group. */
  groupOwner(found: MessageListView): DispatchConsumer | null {
    return this.picker.groupOwner(found) as DispatchConsumer | null;
  }

  /** Adds a consumer, which receives nothing before `ConsumerLine.start`. */
  add(consumer: DispatchConsumer): void {
    this.consumers.add(consumer);
    this.exclusive.add(consumer);
  }

  /**
   * Removes the consumer. Its unacknowledged messages are ready again in their old places; its settlements stay in
   * flight.
   */
  remove(consumer: DispatchConsumer): void {
    consumer.isGone = true;
    this.consumers.delete(consumer);
    this.inFlight.releaseAll(consumer);
    this.exclusive.remove(consumer);
    if (consumer.pull !== null && this.queue.list.length >= keptViewsLengthMin) {
      this.#keptViews ??= new KeptViews(this.picker.views, this.#context.timers, () => this.inFlight.releaseIfIdle());
      this.#keptViews.keep(consumer.view);
    }
    this.picker.removeConsumer(consumer);
    // Consumers on standby are not listed as ready, and neither is a rationed one. They may receive again if the
    // consumer that has left was exclusive, or if only one consumer remains.
    if (consumer.attributes.exclusive || this.consumers.size === 1) this.line.listAllIfReady();
    // Messages that were reserved for this consumer by their groups can go to others.
    if (this.hasWork) this.#context.wake(this);
    this.inFlight.releaseIfIdle();
  }

  /**
   * Call it when a timeout has taken all messages from the consumer: see `ConsumerLine.stall`. The queue's only
   * consumer will get these messages again, so the queue waits for their return to keep the order.
   */
  stall(consumer: Consumer): void {
    this.inFlight.awaitsReturns ||= this.consumers.size === 1;
    this.line.stall(consumer);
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
    if (consumer.attributes.exclusive) this.line.update(consumer, { ...consumer.attributes, exclusive: false });
    if (this.hasWork) this.#context.wake(this);
  }

  /** Delivers messages as far as the consumers have capacity, and the policy allows. */
  deliverAll(): void {
    // With `strictGroupOrder`, the groups whose first message has left the queue offer their next one.
    this.picker.heads?.advance();
    if (!this.#prepareDeliveries()) return;
    const { views } = this.picker;
    const { turnBudget } = this.#context;
    const { limit, inFlight } = this;
    const inFlightBefore = inFlight.count;
    const inFlightMax = limit === null ? Infinity : inFlightBefore + limit.countAllowed(inFlight.unacknowledged);
    // Another round is needed while a selector has more messages to examine, or a group has released reserved messages.
    while (inFlight.count < inFlightMax) {
      views.startRound();
      this.line.ready.restart();
      const isAtEndOfRange = this.#deliverRound(inFlightMax);
      if (isAtEndOfRange || (!views.isLimitReached && !views.hasNewMessages)) break;
      // Rounds without a delivery count as well, so that their number can't hold up the event loop.
      turnBudget.spend();
      if (turnBudget.isSpent) break;
    }
    if (limit !== null) this.#spendLimit(limit, inFlight.count - inFlightBefore, inFlight.count >= inFlightMax);
  }

  /** False: the queue must deliver nothing at present. Whatever ends that state wakes the queue. */
  #prepareDeliveries(): boolean {
    const { queue, inFlight } = this;
    const { awaited, awaitedLinks } = this.#context;
    const waitsForNode = awaited.hasRegistration(queue.name);
    // After a fail-over, a node that has yet to attach may hold messages. The queue then delivers nothing, or only the
    // messages that the node cannot hold.
    if (queue.paused || (waitsForNode && !this.deliversEarly)) return false;
    this.picker.passOverBelow(waitsForNode ? awaited.heldBelow(queue) : 0);
    // A link may have owned groups or the exclusive place under the previous master, so the queue waits for it too.
    if (awaitedLinks.holds(queue.name) || this.#context.isStream(queue)) return false;
    inFlight.awaitsReturns &&= inFlight.isReturning;
    if (inFlight.awaitsReturns) return false;
    if (!this.exclusive.isUnassigned) return true;
    // Messages that the previous exclusive consumer returns must come first.
    if (inFlight.settling > 0 || !this.exclusive.assign()) return false;
    // The choice has put the other consumers on standby, so they lose their groups.
    this.picker.releaseInactive();
    return true;
  }

  /**
   * Counts the deliveries against the limit. If the queue has reached `rateLimit`, a timer wakes it later. If it has
   * reached `maxUnacknowledged`, the next settlement does.
   */
  #spendLimit(limit: DeliveryLimit, delivered: number, isReached: boolean): void {
    limit.noteDeliveries(delivered);
    if (isReached) limit.awaitNextPeriod(this.inFlight.unacknowledged, () => this.#context.wake(this));
  }

  /**
   * Gives each ready consumer a message in turn, repeatedly while messages are available. True: the next message lies
   * beyond the dispatch range, and the queue waits for `onRangeMoved`.
   */
  #deliverRound(inFlightMax: number): boolean {
    const { turnBudget } = this.#context;
    const { list } = this.queue;
    // A short queue lies within its dispatch range as a whole, so its deliveries need no check.
    const isLong = list.length > this.#context.ranges.movingDistance;
    for (let consumer = this.line.next(); consumer !== undefined; consumer = this.line.next()) {
      if (turnBudget.isSpent || this.inFlight.count >= inFlightMax) break;
      const decision = this.picker.find(consumer);
      if (decision === cursorDecision.take) {
        if (isLong && this.#isBeyondRange(consumer)) return true;
        this.#deliver(consumer, list.found);
      } else if (this.picker.isDry) break;
      else {
        if (decision === cursorDecision.none) consumer.pull?.grant?.noteNothingFound(consumer);
        this.line.ready.skip(consumer);
      }
      // Consumers that were skipped in this round may now have a message, so `deliverAll` begins another round.
      if (this.picker.views.hasNewMessages) break;
    }
    return false;
  }

  /**
   * True if the message that the list has found must wait. A link needs no range, because the log has its deliveries.
   */
  #isBeyondRange(consumer: Consumer): boolean {
    if (!consumer.isClient) return false;
    const { priority, position } = this.queue.list;
    this.#rangeCheck ??= { freeBelow: 0, requestedStart: 0 };
    if (this.#context.ranges.admits(this.queue, position, this.#rangeCheck)) return false;
    // The search has moved past the message, so it must be offered again.
    this.picker.views.makeReady(priority, position);
    return true;
  }

  /** Gives the ready message to the consumer, which then goes to the end of the line. */
  #deliver(consumer: Consumer, found: MessageListView): void {
    const { messages, messagesMax } = consumer.window;
    assert(messages === 0 || messages < messagesMax, 'a delivery exceeds the prefetch window');
    let counts = packDelivery(found.count + 1, this.queue.foundWasDelivered);
    // A consumer has returned the message without its client having seen it. The special count keeps the node from
    // marking it as redelivered, even if it arrives after later messages.
    if (this.inFlight.unseen?.delete(found.position) === true && counts === packDelivery(1, false))
      counts = unseenDelivery;
    // A pull's grant is good for one message.
    consumer.pull?.grant?.end();
    consumer.receiver.deliver(consumer.key, found.position, found.size, counts);
    this.inFlight.noteDelivery(found, consumer);
    this.line.ready.remove(consumer);
    this.line.listIfReady(consumer);
  }

  /** Examines the message again at that time, if it still exists. */
  examineAt(position: number, timeMs: number): void {
    (this.#examinedLater ??= this.#createDelayed(null)).add(position, timeMs);
  }

  /**
   * False: the message is superseded or has expired, and will be removed; or it is delayed, and is examined again when
   * due.
   */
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
    if (list.find(position)) this.line.offer(list.priority, position);
  }

  // The queue calls the following methods while it applies the log. The queue's list points at the message concerned
  // (see `QueueListener`).

  onAdded(priority: number, position: number): void {
    // A message can enter the queue with an old position, for example when it is moved here. The last check of the
    // range has not counted that message, so the check must be repeated.
    if (this.#rangeCheck !== null && position < this.#rangeCheck.freeBelow) this.#rangeCheck.freeBelow = 0;
    this.line.offer(priority, position);
  }

  onRequeued(): void {
    this.inFlight.handleRequeued();
  }

  onUnchanged(): void {
    this.inFlight.handleUnchanged();
  }

  onRemoving(): void {
    this.inFlight.handleRemoving();
    // An empty queue cannot be deleted while it has a dispatch.
    if (!this.keepsViews || this.queue.list.length > 1) return;
    this.#keptViews!.clear();
    this.inFlight.releaseIfIdle();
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
}
