import { assert } from '@lockstep/kernel';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { ConsumerLine } from './consumer-line.ts';
import type { Consumer } from './consumer.ts';
import type { DispatchParts, SharedDispatch } from './dispatch-context.ts';
import { isSettling, noHolder, setAside, settledByOther } from './message-holder.ts';
import { UnreadableMessages } from './unreadable-messages.ts';

/** A queue remembers at most this many messages that have returned unseen. Further ones may come marked. */
const unseenMax = 100_000;

/**
 * Tracks the messages of one queue from their delivery until the log has applied their settlement.
 *
 * A message stays at its place in `queue.list` until the log removes it. A delivery only changes its `holder`, which is
 * not replicated (`message-holder.ts`). A message in any state but ready is *in flight*.
 *
 * ```text
 *          noteDelivery       startSettlement            handleRemoving
 *   ready ------------> held -----------------> settling --------------> removed
 *     ^                 |  ^                     |    |
 *     |     release     |  +-- handleUnchanged --+    |
 *     +-----------------+                             |
 *     +----------------- handleRequeued --------------+
 * ```
 *
 * An ACK or NACK takes two steps. `startSettlement` runs when the master proposes it, and frees the consumer's prefetch
 * window at once. When the log has applied it, one of the `handle…` methods gets the outcome. There are two side paths:
 * a late ACK takes a ready message straight to settling, and a held message that its node cannot read is set aside for
 * a while (`handleUndeliverable`). A message that a prepared branch has acknowledged is settling until the decision.
 *
 * ## Arguments that name a message
 *
 * The list has no object for each message. `list.find(position)` moves the list's one cursor, and `list.found` reads the
 * message under it. A method with a `position` searches for itself. A method with `found` saves that search on the path
 * of every message: its argument is valid only until the next search, which most methods of `Consumer` can start.
 */
export class InFlightMessages {
  /**
   * The messages that have a holder. Invariant: `count` = `unacknowledged` + `settling` + `setAside`. For example, a
   * consumer has got 5 messages and has acknowledged 2. Until the log has applied that, `count` is 5, `unacknowledged`
   * is 3 and `settling` is 2.
   */
  count = 0;
  /** The size of those messages. */
  bytes = 0;
  /** The messages that no consumer gets for a while, because they can't be read. */
  setAside = 0;
  /**
   * If true, the queue delivers nothing while `isReturning`. No message may overtake those that the exclusive
   * consumer returns, or those that the queue's only consumer has lost by stalling.
   */
  awaitsReturns = false;
  /**
   * The ready messages that a consumer has returned before its client saw them. Their next delivery is not marked as a
   * redelivery. Null: there were none so far.
   */
  unseen: Set<number> | null = null;
  readonly #dispatch: DispatchParts;
  readonly #queue: Queue;
  readonly #line: ConsumerLine;
  readonly #context: SharedDispatch;
  #unreadable: UnreadableMessages | null = null;
  /** The settling messages that are on their way back into the queue. Null: there are none. */
  #returning: Set<number> | null = null;

  constructor(dispatch: DispatchParts, line: ConsumerLine, context: SharedDispatch) {
    this.#dispatch = dispatch;
    this.#queue = dispatch.queue;
    this.#line = line;
    this.#context = context;
  }

  /** Stops its timer. */
  close(): void {
    this.#unreadable?.close();
  }

  /** The messages that the consumers hold. */
  get unacknowledged(): number {
    let count = 0;
    for (const { window } of this.#dispatch.consumers) count += window.messages;
    return count;
  }

  /** The messages whose settlement is proposed, and not yet applied. */
  get settling(): number {
    return this.count - this.setAside - this.unacknowledged;
  }

  /** A consumer has returned a message, and the log has yet to apply that. */
  get isReturning(): boolean {
    return this.#returning !== null;
  }

  /** The consumer holds the ready message from now on. */
  noteDelivery(found: MessageListView, consumer: Consumer): void {
    this.#add(found, consumer);
    consumer.noteDelivery(found, this.#context.nextDelivery());
  }

  /**
   * Makes the consumer's unacknowledged messages equal to those that its node reports. Messages that another consumer
   * holds or that are being settled do not change.
   */
  replaceUnacknowledged(consumer: Consumer, positions: readonly number[]): void {
    const { list } = this.#queue;
    const reported = new Set(positions);
    this.releaseOthers(consumer, reported);
    for (const position of reported) {
      if (!list.find(position) || list.holder !== noHolder) continue;
      this.noteDelivery(list.found, consumer);
    }
    consumer.lastReported = this.#context.lastDelivery;
    this.#line.listIfReady(consumer);
  }

  /** Makes the consumer's unacknowledged messages ready again, except the `held` ones. */
  releaseOthers(consumer: Consumer, held: ReadonlySet<number>, isUnseen: boolean = false): void {
    const { list } = this.#queue;
    for (const position of consumer.unacknowledged(list)) {
      if (!held.has(position) && list.find(position)) this.#takeBack(consumer, list.found, isUnseen);
    }
  }

  /** Makes a message ready again that the consumer's node has not passed on. */
  giveBack(consumer: Consumer, position: number): void {
    const { list } = this.#queue;
    if (list.find(position) && list.holder === consumer.holderId) this.#takeBack(consumer, list.found, true);
    this.#line.listIfReady(consumer);
  }

  #takeBack(consumer: Consumer, found: MessageListView, isUnseen: boolean): void {
    const { position } = found;
    if (isUnseen && (this.unseen ??= new Set()).size < unseenMax) this.unseen.add(position);
    consumer.free(found);
    this.#makeReady(position);
  }

  /**
   * The client keeps these messages unacknowledged, but wants further ones. Those that the consumer holds therefore
   * stop taking room in its window (`PrefetchWindow.keep`).
   */
  keep(consumer: Consumer, positions: readonly number[]): void {
    const { list } = this.#queue;
    for (const position of positions)
      if (list.find(position) && list.holder === consumer.holderId) consumer.window.keep(position, list.size);
    this.#line.listIfReady(consumer);
  }

  /** Makes all unacknowledged messages of a consumer that is gone ready again. */
  releaseAll(consumer: Consumer): void {
    for (const position of consumer.unacknowledged(this.#queue.list)) this.#makeReady(position);
  }

  /**
   * Prepares the settlement of a message that this consumer or nobody holds (`consumer` null: it is gone or unknown).
   * Returns false, without any change, if another consumer holds the message, if it is being settled, or if it was
   * removed. `comesBack`: the message is returned, and no other message of its group may overtake it.
   */
  startSettlement(consumer: Consumer | null, position: number, comesBack: boolean): boolean {
    const { list } = this.#queue;
    if (consumer?.startSettlement(list, position) === true) {
      if (comesBack) {
        this.#dispatch.picker.noteReturning(list.found);
        (this.#returning ??= new Set()).add(position);
        this.awaitsReturns ||= consumer.attributes.exclusive;
      }
      // The window has room from now on, although the settlement is not committed yet.
      if (!consumer.isGone) this.#line.listIfReady(consumer);
      return true;
    }
    if (!list.find(position)) return false;
    // The consumer does not hold the message: the settlement comes after a timeout, or is the master's own, such as an
    // expiry. It is valid only if no other consumer holds the message. After a fail-over, that is unknown until all
    // nodes with a registration for the queue have attached.
    const mayBeHeld = list.holder !== noHolder || !this.#context.canDispatch(this.#queue.name);
    if (mayBeHeld) {
      // The dispatcher may have created the queue's dispatch only for this call.
      this.releaseIfIdle();
      return false;
    }
    this.markSettling();
    return true;
  }

  /** Takes the ready message that the list has just found straight to settling. */
  markSettling(): void {
    const { list } = this.#queue;
    this.#add(list.found, null);
    list.noteDelivery(settledByOther, list.deliveryNumber);
  }

  /** If the message's settlement has no effect, this consumer gets the message. */
  assignSettlement(consumer: Consumer, position: number): void {
    const { list } = this.#queue;
    if (list.find(position) && isSettling(list.holder)) list.noteDelivery(consumer.holderId + 1, list.deliveryNumber);
  }

  /** Reverts `startSettlement` for a settlement that was not proposed. */
  cancelSettlement(position: number): void {
    const { list } = this.#queue;
    if (list.find(position)) this.#revertSettlement(list.found);
  }

  /**
   * Makes these messages ready again if the consumer still holds them. With `onlyReported`, this applies only to the
   * messages that the consumer's node has reported when it attached. A message that this master has delivered after the
   * attachment may have reached the client by now.
   */
  release(consumer: Consumer, positions: readonly number[], onlyReported: boolean): void {
    const { list } = this.#queue;
    for (const position of positions) {
      if (!list.find(position) || list.holder !== consumer.holderId) continue;
      if (onlyReported && !consumer.wasReported(list.deliveryNumber)) continue;
      consumer.free(list.found);
      this.#makeReady(position);
    }
    this.#line.listIfReady(consumer);
  }

  /**
   * Handles a delivery that failed on the consumer's node. If the consumer still holds the message, it is set aside
   * for a while.
   */
  handleUndeliverable(consumer: Consumer, position: number): void {
    const { list } = this.#queue;
    if (consumer.isGone || !list.find(position) || list.holder !== consumer.holderId) return;
    const { found } = list;
    found.noteDelivery(setAside, found.deliveryNumber);
    this.setAside++;
    this.#unreadable ??= new UnreadableMessages(this.#context.timers, (due) => this.#retryUnreadable(due));
    this.#unreadable.add(position);
    // The message's group does not wait for a message that is set aside.
    this.#dispatch.picker.endInFlight(found);
    consumer.free(found);
    this.#line.listIfReady(consumer);
  }

  #retryUnreadable(position: number): void {
    const { list } = this.#queue;
    if (!list.find(position) || list.holder !== setAside) return;
    this.#makeReady(position);
    this.releaseIfIdle();
  }

  // The following three methods run while the log is applied. The queue's list points at the message concerned.

  /** The message has returned to its place. */
  handleRequeued(): void {
    this.#makeReady(this.#queue.list.position);
    this.releaseIfIdle();
  }

  /** The transaction that would have settled the message was refused. */
  handleUnchanged(): void {
    this.#revertSettlement(this.#queue.list.found);
  }

  /** The message is about to leave the queue. */
  handleRemoving(): void {
    const { found } = this.#queue.list;
    const { holder } = found;
    this.#context.changedCapacity?.add(this.#queue.name);
    this.#dispatch.picker.noteRemoving(found);
    this.unseen?.delete(found.position);
    if (holder === noHolder) return;
    this.#delete(found);
    // Usually `startSettlement` has already freed the consumer's window. But a held message that is deleted with its
    // queue is not settled first, so its place is freed here.
    const consumer = isSettling(holder) ? undefined : this.#context.findConsumer(holder);
    if (consumer !== undefined) {
      consumer.free(found);
      this.#line.listIfReady(consumer);
    }
    // The next exclusive consumer, the rest of a group or the whole queue may have waited for this message.
    if (this.#dispatch.exclusive.hasCandidates || this.#dispatch.picker.hasGroups || this.awaitsReturns)
      this.#context.wake(this.#dispatch);
    this.releaseIfIdle();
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
      this.releaseIfIdle();
    } else {
      this.#dispatch.picker.endReturning(found);
      this.#endReturning(found);
      if (this.awaitsReturns) this.#context.wake(this.#dispatch);
      consumer.noteDelivery(found, this.#context.nextDelivery());
    }
  }

  /** Counts a ready message that goes to the consumer, or (null) straight to settling. The caller sets its holder. */
  #add(found: MessageListView, consumer: Consumer | null): void {
    assert(found.holder === noHolder, 'a message gets a second holder');
    this.count++;
    this.bytes += found.size;
    this.#dispatch.picker.noteInFlight(found, consumer);
  }

  /**
   * Reverts `#add` for a message that becomes ready or is removed. Call it before the message's holder is
   * reset.
   */
  #delete(found: MessageListView): void {
    this.count--;
    this.bytes -= found.size;
    this.#endReturning(found);
    if (found.holder === setAside) this.setAside--;
    else this.#dispatch.picker.endInFlight(found);
  }

  #endReturning(found: MessageListView): void {
    if (this.#returning?.delete(found.position) === true && this.#returning.size === 0) this.#returning = null;
  }

  /** Makes the message ready again, if it exists and is in flight. The caller frees the window of its consumer. */
  #makeReady(position: number): void {
    const { list } = this.#queue;
    if (!list.find(position)) return;
    const { found, priority } = list;
    if (found.holder === noHolder) return;
    this.#delete(found);
    found.noteDelivery(noHolder, found.deliveryNumber);
    this.#line.offer(priority, position);
  }

  /** Drops the queue's dispatch if it has no consumers, no messages in flight and no `KeptViews`. */
  releaseIfIdle(): void {
    const dispatch = this.#dispatch;
    if (dispatch.consumers.size === 0 && this.count === 0 && !dispatch.keepsViews)
      this.#context.removeIdleQueue(dispatch);
  }
}
