import { assert } from '@lockstep/kernel';
import { isClientDestination } from '../../model/destinations/client-id.ts';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import { packDelivery } from '../../model/packed-delivery.ts';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { Queue, QueueListener } from '../../state/queues/queue.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { ReadyConsumers } from './ready-consumers.ts';
import { DelayedMessages } from './delayed-messages.ts';
import type { DelayedMessagesPorts } from './delayed-messages.ts';
import { isSettling, setAside, settledByOther } from './message-holder.ts';
import { UnreadableMessages } from './unreadable-messages.ts';
import { ExclusiveConsumer } from './exclusive-consumer.ts';
import { MessagePicker } from './message-picker.ts';
import { cursorDecision } from './queue-cursors.ts';
import type { Consumer } from './consumer.ts';
import type { SelectorView } from './selector-views.ts';

export type DispatchConsumer = Consumer<QueueDispatch>;

/**
 * Delivers one queue's messages, always the first one without a holder (`QueueCursors`). A returned message keeps its
 * place. It exists while the queue has consumers or in-flight messages.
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
  /** No message may overtake those that the exclusive consumer returns, or that the only one has lost by stalling. */
  #awaitsReturns = false;
  #unreadable: UnreadableMessages | null = null;
  /** Created with the first delayed message that is found. */
  #delayed: DelayedMessages | null = null;
  /** The same for `examineAt`. */
  #examinedLater: DelayedMessages | null = null;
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

  /** Messages whose settlement is in flight in the log. */
  get settling(): number {
    let unacknowledged = 0;
    for (const { window } of this.consumers) unacknowledged += window.messages;
    return this.#inFlight - this.#setAside - unacknowledged;
  }

  get hasWork(): boolean {
    return this.queue.list.length > this.#inFlight && !this.#readyConsumers.isEmpty;
  }

  /** Consumers that are clients of this broker. */
  get clients(): number {
    return this.consumers.size - this.linkConsumers;
  }

  /** The consumer for which the message found by the list is reserved by its group. */
  groupOwner(): DispatchConsumer | null {
    return this.picker.groupOwner() as DispatchConsumer | null;
  }

  /**
   * The approximate number of delayed messages found so far, and when the next of them is due; Infinity: there is none.
   */
  get delayed(): { readonly count: number; readonly nextMs: number } {
    const [one, other] = [this.#delayed, this.#examinedLater];
    const nextMs = Math.min(one?.nextDueMs ?? Infinity, other?.nextDueMs ?? Infinity);
    return { count: (one?.size ?? 0) + (other?.size ?? 0), nextMs };
  }

  /** Adds a consumer, which receives nothing before `setServed`. */
  add(consumer: DispatchConsumer): void {
    this.consumers.add(consumer);
    this.exclusive.add(consumer);
  }

  /** Gives the consumer a new rank, and offers it all messages again. It keeps its groups. */
  update(consumer: Consumer, attributes: ConsumerAttributes): void {
    const wasExclusive = consumer.attributes.exclusive;
    this.exclusive.remove(consumer);
    consumer.attributes = attributes;
    this.exclusive.add(consumer);
    this.#readyConsumers.setPriority(consumer, attributes.priority);
    this.picker.views.restart(consumer.view);
    for (const other of wasExclusive ? this.consumers : [consumer]) this.#listIfReady(other);
  }

  /** Starts delivery to the consumer, or (`served` false) stops it. The consumer keeps its unacknowledged messages. */
  setServed(consumer: Consumer, served: boolean): void {
    const wasServed = consumer.isServed;
    consumer.isServed = served && !consumer.isClosing;
    // A consumer on standby must not get groups, because their messages would wait for it.
    if (!wasServed && this.#isActive(consumer)) this.picker.addConsumer(consumer);
    if (!consumer.isServed && wasServed) this.picker.releaseInactive();
    this.#listIfReady(consumer);
  }

  /** Serves the consumer only when no other has capacity, until it settles a message. */
  serveLast(consumer: Consumer): void {
    this.#readyConsumers.setPriority(consumer, -Infinity);
  }

  /** Takes the groups and the exclusive place from a consumer that has settled nothing within its timeout. */
  stall(consumer: Consumer): void {
    consumer.stalledAt = this.#context.lastDelivery;
    this.#awaitsReturns ||= this.consumers.size === 1;
    this.exclusive.vacate(consumer);
    this.picker.releaseInactive();
    for (const other of consumer.attributes.exclusive ? this.consumers : [consumer]) this.#listIfReady(other);
  }

  /** True if the consumer has stalled, and has the one message that it gets while others can take the rest. */
  isRationed({ stalledAt, window }: Consumer): boolean {
    return stalledAt !== 0 && window.messages > 0 && this.consumers.size > 1;
  }

  /** The client has settled deliveries: `isTimely` if it still held any of them, `isLate` if it had lost any. */
  noteSettlement(consumer: Consumer, isTimely: boolean, isLate: boolean): void {
    if (consumer.hangs && this.hasWork) this.#context.wake(this);
    consumer.ackTimeout?.noteSettlement(isLate);
    if (!isTimely || !consumer.isServedLast) return;
    consumer.stalledAt = 0;
    this.#readyConsumers.setPriority(consumer, consumer.attributes.priority);
    if (consumer.attributes.exclusive) this.picker.releaseInactive();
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
      if (!list.find(position) || list.holder !== 0) continue;
      this.#noteInFlight(consumer);
      consumer.noteDelivery(list, this.#context.nextDelivery());
    }
    consumer.lastReported = this.#context.lastDelivery;
    this.#listIfReady(consumer);
  }

  /** Makes the consumer's unacknowledged messages ready again, except the `kept` ones. */
  releaseOthers(consumer: Consumer, kept: ReadonlySet<number>): void {
    const { list } = this.queue;
    for (const position of consumer.unacknowledged(list)) {
      if (kept.has(position) || !list.find(position)) continue;
      consumer.window.remove(list.size);
      this.#makeReady();
    }
  }

  /** Lets others take a draining consumer's place as the exclusive consumer, and its groups. It keeps its messages. */
  handOver(consumer: Consumer): void {
    if (consumer.isGone) return;
    const { list } = this.queue;
    for (const position of consumer.unacknowledged(list)) if (list.find(position)) this.picker.excludeFromGroup();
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
    for (const position of consumer.unacknowledged(list)) if (list.find(position)) this.#makeReady();
    this.exclusive.remove(consumer);
    this.picker.removeConsumer(consumer);
    // Consumers on standby are not listed as ready, and neither is one that was rationed.
    if (consumer.attributes.exclusive || this.consumers.size === 1)
      for (const other of this.consumers) this.#listIfReady(other);
    // Messages of its groups may have waited for it.
    if (this.hasWork) this.#context.wake(this);
    this.#releaseIfIdle();
  }

  /** Delivers messages as far as the consumers have capacity. */
  dispatch(): void {
    if (this.queue.paused || !this.#context.canDispatch(this.queue.name)) return;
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
    for (;;) {
      views.startRound();
      this.#readyConsumers.restart();
      this.#serveRound();
      if (!views.isLimitReached && !views.hasNewMessages) return;
      // Rounds without a delivery count as well, so that their number can't hold up the event loop.
      turnBudget.spend();
      if (turnBudget.isSpent) return;
    }
  }

  /** Serves each ready consumer in turn, repeatedly while messages are available. */
  #serveRound(): void {
    const { turnBudget } = this.#context;
    for (let consumer = this.#nextReadyConsumer(); consumer !== undefined; consumer = this.#nextReadyConsumer()) {
      if (turnBudget.isSpent) return;
      if (this.picker.find(consumer) === cursorDecision.take) this.#deliver(consumer);
      else if (this.picker.isDry) return;
      else this.#readyConsumers.skip(consumer);
      if (this.picker.views.hasNewMessages) return;
    }
  }

  #nextReadyConsumer(): Consumer | undefined {
    return this.#readyConsumers.next(this.#mayReceive);
  }

  /** The consumer receives messages whenever it has capacity. */
  readonly #isActive = (consumer: Consumer): boolean =>
    !consumer.isGone && consumer.isServed && !this.exclusive.excludes(consumer);

  readonly #mayReceive = (consumer: Consumer): boolean =>
    this.#isActive(consumer) && !this.isRationed(consumer) && consumer.window.admits();

  /** Delivers the message that the list has found. */
  #deliver(consumer: Consumer): void {
    const { queue } = this;
    const { found } = queue.list;
    const { messages, messagesMax } = consumer.window;
    assert(messages === 0 || messages < messagesMax, 'a delivery exceeds the prefetch window');
    const counts = packDelivery(found.count + 1, queue.foundWasDelivered);
    consumer.receiver.deliver(consumer.key, found.position, found.size, counts);
    this.#noteInFlight(consumer);
    consumer.noteDelivery(queue.list, this.#context.nextDelivery());
    this.#readyConsumers.remove(consumer);
    this.#listIfReady(consumer);
  }

  /** Examines the message again at that time, if it still exists. */
  examineAt(position: number, timeMs: number): void {
    (this.#examinedLater ??= this.#createDelayed(null)).add(position, timeMs);
  }

  /** False: the message has expired, and `Expiry` removes it; or it is delayed, and is examined again when due. */
  #isDeliverable({ position, notBeforeMs, expiresAtMs }: MessageListView): boolean {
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
        this.picker.noteReturning();
        this.#awaitsReturns ||= consumer.attributes.exclusive;
      }
      if (!consumer.isGone) this.#listIfReady(consumer);
      return true;
    }
    if (!list.find(position)) return false;
    // A node that has not attached yet may report that one of its clients holds the message.
    const mayBeHeld = list.holder !== 0 || !this.#context.canDispatch(this.queue.name);
    if (mayBeHeld) {
      this.#releaseIfIdle();
      return false;
    }
    this.#noteInFlight(null);
    list.noteDelivery(settledByOther, list.deliveryNumber);
    return true;
  }

  /** Reverts `startSettlement` for a settlement that was not proposed. */
  cancelSettlement(position: number): void {
    if (this.queue.list.find(position)) this.onUnchanged();
  }

  /**
   * Makes those of the messages ready again that the consumer still holds. `onlyReported`: not those that were delivered
   * after its node's attachment, which its client may have by now.
   */
  release(consumer: Consumer, positions: readonly number[], onlyReported: boolean): void {
    const { list } = this.queue;
    for (const position of positions) {
      if (!list.find(position) || list.holder !== consumer.holderId) continue;
      // Below feature level 4, nodes withdraw messages with the request for expired ones.
      const isWithdrawn = onlyReported || list.expiresAtMs === 0;
      if (isWithdrawn && !consumer.wasReported(list.deliveryNumber)) continue;
      consumer.window.remove(list.size);
      this.#makeReady();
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
    list.noteDelivery(setAside, list.deliveryNumber);
    this.#setAside++;
    this.#unreadable ??= new UnreadableMessages(this.#context.timers, (one) => {
      if (this.queue.list.find(one) && this.queue.list.holder === setAside) this.onRequeued();
    });
    this.#unreadable.add(position);
    this.picker.endInFlight();
    consumer.window.remove(list.size);
    this.#listIfReady(consumer);
  }

  onAdded(priority: number, position: number): void {
    this.#offer(priority, position);
  }

  onRequeued(): void {
    this.#makeReady();
    this.#releaseIfIdle();
  }

  onUnchanged(): void {
    const { list } = this.queue;
    if (!isSettling(list.holder)) return;
    const consumer = this.#context.findConsumer(list.holder);
    if (consumer === undefined) {
      this.#makeReady();
      this.#releaseIfIdle();
    } else {
      this.picker.endReturning();
      if (this.#awaitsReturns) this.#context.wake(this);
      consumer.noteDelivery(list, this.#context.nextDelivery());
    }
  }

  onRemoving(): void {
    const { holder, size } = this.queue.list;
    this.#context.changedCapacity?.add(this.queue.name);
    if (holder === 0) return;
    this.#endInFlight();
    // The start of a settlement frees the consumer's window. A message that is deleted with its queue has none.
    const consumer = isSettling(holder) ? undefined : this.#context.findConsumer(holder);
    if (consumer !== undefined) {
      consumer.window.remove(size);
      this.#listIfReady(consumer);
    }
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

  /** Notes that the message found by the list went to the consumer, or (null) that its settlement is in flight. */
  #noteInFlight(consumer: Consumer | null): void {
    assert(this.queue.list.holder === 0, 'a message gets a second holder');
    this.#inFlight++;
    this.#inFlightBytes += this.queue.list.size;
    this.picker.noteInFlight(consumer);
  }

  /** Notes that the message found by the list is no longer in flight. */
  #endInFlight(): void {
    this.#inFlight--;
    this.#inFlightBytes -= this.queue.list.size;
    if (this.queue.list.holder === setAside) this.#setAside--;
    else this.picker.endInFlight();
  }

  /** Makes the message found by the list ready again. */
  #makeReady(): void {
    const { list } = this.queue;
    if (list.holder === 0) return;
    this.#endInFlight();
    list.noteDelivery(0, list.deliveryNumber);
    this.#offer(list.priority, list.position);
  }

  /** Lets the consumers examine the message, which has no holder. */
  #offer(priority: number, position: number): void {
    this.picker.views.makeReady(priority, position);
    if (!this.#readyConsumers.isEmpty) this.#context.wake(this);
  }

  /** Lists the consumer as ready if it has capacity. */
  #listIfReady(consumer: Consumer): void {
    this.#context.changedCapacity?.add(this.queue.name);
    if (consumer.isServed && consumer.window.admits()) this.#readyConsumers.add(consumer);
    if (this.hasWork) this.#context.wake(this);
  }

  #releaseIfIdle(): void {
    if (this.consumers.size === 0 && this.#inFlight === 0) this.#context.removeIdleQueue(this);
  }
}
