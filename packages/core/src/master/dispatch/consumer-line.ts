import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import { notStalled, stalledPriority } from './consumer.ts';
import type { Consumer } from './consumer.ts';
import type { DispatchParts, SharedDispatch } from './dispatch-context.ts';
import type { ExclusiveConsumer } from './exclusive-consumer.ts';
import { ReadyConsumers } from './ready-consumers.ts';

/**
 * Decides which consumers of a queue may receive a message, and keeps them in the order in which they take turns.
 *
 * A consumer passes three tests, each narrower than the one before:
 *
 * 1. It *gets deliveries* from `start` until `stop`, unless it is closing.
 * 2. It is *active* if, besides, no other consumer is the exclusive one. Only an active consumer owns message groups.
 * 3. It *may receive* if, besides, its prefetch window has room and it is not rationed.
 *
 * ## Stalled consumers
 *
 * When a subscription settles nothing within its `ack-timeout`, `OverdueDeliveries` takes its messages back, and each
 * of its consumers that had some *stalls*. A stalled consumer comes last in the line. While the queue has other
 * consumers, it is *rationed* to one message, which shows whether it has recovered. Any settlement ends the stall.
 */
export class ConsumerLine {
  /**
   * Invariant: every consumer that may receive is listed, except one that waits for a shared window or for a link's
   * credit, which call `handleCapacity`. The reverse does not hold: a consumer that has lost its room stays listed
   * until `next` reaches it. For example, `stop` leaves the consumer in the list, and the next round drops it.
   */
  readonly ready: ReadyConsumers = new ReadyConsumers();
  readonly #dispatch: DispatchParts;
  readonly #context: SharedDispatch;
  readonly #exclusive: ExclusiveConsumer;

  constructor(dispatch: DispatchParts, context: SharedDispatch) {
    this.#dispatch = dispatch;
    this.#context = context;
    this.#exclusive = dispatch.exclusive;
  }

  readonly isActive = (consumer: Consumer): boolean =>
    !consumer.isGone && consumer.getsDeliveries && !this.#exclusive.excludes(consumer);

  readonly #mayReceive = (consumer: Consumer): boolean =>
    this.isActive(consumer) && !this.isRationed(consumer) && consumer.window.admits();

  isRationed(consumer: Consumer): boolean {
    return consumer.isStalled && consumer.window.messages > 0 && this.#dispatch.consumers.size > 1;
  }

  /** Returns the next consumer of this round that may receive a message. */
  next(): Consumer | undefined {
    return this.ready.next(this.#mayReceive);
  }

  /** Lets the consumer receive messages, unless it is closing. */
  start(consumer: Consumer): void {
    // The queue of a durable subscription has the policy of its topic. The state may not have had the binding yet when
    // the queue's dispatch was created, so the limit is looked up again.
    this.#context.renewLimit(this.#dispatch);
    this.#setDeliveries(consumer, !consumer.isClosing);
  }

  /** The consumer gets no more messages, and keeps those that it holds. */
  stop(consumer: Consumer): void {
    this.#setDeliveries(consumer, false);
  }

  /** Call it when the consumer's window may have room again, for another reason than a settlement. */
  handleCapacity(consumer: Consumer): void {
    if (consumer.getsDeliveries) this.start(consumer);
    else this.stop(consumer);
  }

  #setDeliveries(consumer: Consumer, getsDeliveries: boolean): void {
    const { picker } = this.#dispatch;
    const gotDeliveries = consumer.getsDeliveries;
    consumer.getsDeliveries = getsDeliveries;
    // A consumer on standby must not get groups, because their messages would wait for it.
    if (!gotDeliveries && this.isActive(consumer)) picker.addConsumer(consumer);
    if (gotDeliveries && !getsDeliveries) picker.releaseInactive();
    this.listIfReady(consumer);
  }

  /**
   * Gives the consumer new attributes, such as its priority, and offers it all messages again. The consumer keeps its
   * groups.
   *
   * It would also give a stalled consumer its priority back. That does no harm with the two present callers: a link's
   * consumer has no `ack-timeout` and never stalls, and a draining consumer gets no more messages.
   */
  update(consumer: Consumer, attributes: ConsumerAttributes): void {
    const wasExclusive = consumer.attributes.exclusive;
    this.#exclusive.remove(consumer);
    consumer.attributes = attributes;
    this.#exclusive.add(consumer);
    this.ready.setPriority(consumer, attributes.priority);
    this.#dispatch.picker.views.restart(consumer.view);
    if (wasExclusive) this.listAllIfReady();
    else this.listIfReady(consumer);
  }

  /** Moves the consumer behind the other ready consumers of the same priority. */
  moveToEnd(consumer: Consumer): void {
    this.ready.setPriority(consumer, consumer.currentPriority);
  }

  /** Takes the groups and the exclusive place from the consumer, and moves it behind all others until `endStall`. */
  stall(consumer: Consumer): void {
    consumer.stalledAt = this.#context.lastDelivery;
    this.ready.setPriority(consumer, stalledPriority);
    this.#exclusive.vacate(consumer);
    this.#dispatch.picker.releaseInactive();
    if (consumer.attributes.exclusive) this.listAllIfReady();
    else this.listIfReady(consumer);
  }

  /** The subscription of a stalled consumer has settled something, so the consumer gets its priority back. */
  endStall(consumer: Consumer): void {
    consumer.stalledAt = notStalled;
    this.ready.setPriority(consumer, consumer.attributes.priority);
    if (consumer.attributes.exclusive) this.#dispatch.picker.releaseInactive();
    this.listIfReady(consumer);
  }

  /** Lets the consumers examine a message that has become ready. */
  offer(priority: number, position: number): void {
    this.#dispatch.picker.views.makeReady(priority, position);
    if (!this.ready.isEmpty) this.#context.wake(this.#dispatch);
  }

  /** Lists the consumer if it has room, and asks for a dispatch if a message may be waiting. */
  listIfReady(consumer: Consumer): void {
    const dispatch = this.#dispatch;
    // The links announce to other brokers how many messages the queue's consumers can take, and recount the queues in
    // this set. It is null while no link needs that.
    this.#context.changedCapacity?.add(dispatch.queue.name);
    if (consumer.getsDeliveries && consumer.window.admits()) this.ready.add(consumer);
    if (dispatch.hasWork) this.#context.wake(dispatch);
  }

  listAllIfReady(): void {
    for (const consumer of this.#dispatch.consumers) this.listIfReady(consumer);
  }
}
