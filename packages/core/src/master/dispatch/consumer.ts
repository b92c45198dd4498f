import { assert } from '@lockstep/kernel';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import { noConsumerAttributes } from '../../model/consumer-attributes.ts';
import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import type { BrokerOptions } from '../../model/options.ts';
import type { ConsumerKey, ConsumerRequest, SessionKey } from '../../protocol/messages.ts';
import type { AckTimeout } from './ack-timeout.ts';
import type { ConnectionProgress } from './connection-progress.ts';
import { noHolder } from './message-holder.ts';
import type { SelectorView } from './selector-views.ts';
import type { PrefetchWindow, WindowFreeze } from '../../model/prefetch-window.ts';
import type { ScannedQueue } from './selector-scan.ts';

/** `Consumer.stalledAt` of a consumer that has not stalled. It is below all delivery numbers. */
export const notStalled = 0;
/** `Consumer.currentPriority` of a stalled consumer. It is below the priority of any other consumer. */
export const stalledPriority: number = -Infinity;

/** A node's permission to deliver one message to a pulling subscription: see `Grants`. */
export interface OpenGrant {
  /** It is used, or void. */
  end(): void;
  /** The consumer has searched its queue, and there is no message that it may have. */
  noteNothingFound(consumer: Consumer): void;
}

/** What the consumers of a pulling subscription share: see `PullWindow`. */
interface PullingSubscription {
  /** See `ConsumerRequest.pull`. */
  readonly key: number;
  readonly grant: OpenGrant | null;
  /** Notes whether the consumer waits for a registration that is on its way through the log. */
  noteRegistering(consumer: Consumer, isRegistering: boolean): void;
}

/** The node of a consumer. It collects the deliveries for its clients. */
export interface ConsumerNode {
  readonly node: string;
  readonly isAttached: boolean;
  /** Freezes the windows of the node's consumers (`DeliveryCap`). Absent: they never freeze. */
  readonly freeze?: WindowFreeze;
  /** The progress of each connection of the node that has a consumer with an acknowledgement timeout. */
  readonly connections?: Map<SessionKey, ConnectionProgress>;
  /** `counts`: see `packDelivery`. */
  deliver(consumer: ConsumerKey, position: number, size: number, counts: number): void;
  /**
   * Voids the consumer's deliveries so far: all, or those of `only`. Absent: the consumers have no acknowledgement
   * timeout.
   */
  revoke?(consumer: ConsumerKey, applied: number, only?: readonly number[]): void;
}

/** The part of a `QueueDispatch` that a consumer needs. */
export interface ConsumerQueue extends ScannedQueue {
  joinView(selector: string): SelectorView;
}

/**
 * One subscription to a queue, as the master sees it. Each message names its own holder (`QueueMessages.holder`), so a
 * consumer's list of deliveries may contain messages that it no longer holds.
 *
 * Invariant: `window` counts exactly the messages whose holder is `holderId`, until the consumer is gone.
 *
 * Four flags describe its life, usually in this order. A consumer can be removed at any stage.
 *
 *   event                                flag                    written by
 *   its node is attached and registered  getsDeliveries = true   ConsumerLine.start
 *   its node detaches, or it drains      getsDeliveries = false  ConsumerLine.stop
 *   it drains                            isClosing = true        Dispatcher.drain, or the report of an attaching node
 *   with `ack:auto`, soon after that     hasHandedOver = true    Dispatcher.drain
 *   it is removed                        isGone = true           QueueDispatch.remove, which leaves the other flags
 */
export class Consumer<Queue extends ConsumerQueue = ConsumerQueue> {
  readonly key: ConsumerKey;
  /** The node that gets the deliveries. */
  readonly receiver: ConsumerNode;
  /** The dispatch of the queue to which the consumer has subscribed. */
  readonly dispatch: Queue;
  /** Identifies the consumer in `QueueMessages.holder`: see `nextHolderId`. */
  readonly holderId: number;
  readonly window: PrefetchWindow;
  /**
   * How the client works through its messages. The number of its session: one at a time, across all consumers of that
   * session. `worker`: several at the same time. Undefined: it uses `ack:auto`.
   */
  readonly client: ConsumerRequest['client'];
  /** The attributes change only for a link's consumer and for a draining consumer: see `ConsumerLine.update`. */
  attributes: ConsumerAttributes;
  /** Null: it does not pull. */
  pull: PullingSubscription | null = null;
  /** Shared with all consumers of the queue that have the same selector. */
  readonly view: SelectorView;
  /** True while the consumer is in its queue's `ReadyConsumers`. That list maintains `previous` and `next`. */
  isListedReady = false;
  previous: Consumer | null = null;
  next: Consumer | null = null;
  /**
   * True if the consumer may receive messages: its node is attached, and the log has the node's registration for this
   * queue. Only `ConsumerLine` changes it.
   */
  getsDeliveries = false;
  /** True if the consumer is leaving. It receives nothing more, and stays only until its settlements are applied. */
  isClosing = false;
  /**
   * True if the consumer is closing, and other consumers may take over its groups and its place as the exclusive
   * consumer.
   */
  hasHandedOver = false;
  /**
   * True once the consumer has been removed from its queue. Timers and lists that still refer to it must check this.
   */
  isGone = false;
  /**
   * The priority in the list of ready consumers; that of the consumer's attributes, unless the consumer has stalled.
   */
  currentPriority: number;
  /**
   * A subscription to several queues has one consumer for each queue, and these consumers share one timeout. Null:
   * unacknowledged messages never time out.
   */
  ackTimeout: AckTimeout<Consumer> | null = null;
  /**
   * The number of the dispatcher's last delivery when the consumer lost all its messages by a timeout. The value is
   * `notStalled` again once the subscription settles anything, even a delivery that the timeout has taken back.
   */
  stalledAt: number = notStalled;
  /**
   * When a node attaches, it reports the messages that each consumer holds, and these get delivery numbers. This is the
   * dispatcher's last delivery number after that report; 0: the node has reported no messages for this consumer.
   */
  lastReported = 0;
  /** The broker's time of the consumer's last settlement in this mastership; 0: there was none. */
  settledAtMs = 0;
  /** The number of the delivery that the consumer has settled last. */
  lastSettled = 0;
  /** The position of the message for which the consumer's window is paused: see `#isolate`. */
  #isolated: number | null = null;
  readonly #policies: Pick<BrokerOptions, 'policyOf'>;
  /**
   * The consumer's deliveries in order, as two columns: the message's position, and the delivery's number. Those before
   * `#head` have ended. Later ones may have ended too, and stay until `#compact`, which recognizes them by their
   * holder.
   */
  #positions: number[] = [];
  #deliveries: number[] = [];
  #head = 0;

  constructor(
    receiver: ConsumerNode,
    dispatch: Queue,
    holderId: number,
    request: ConsumerRequest,
    windowOf: (consumer: Consumer<Queue>) => PrefetchWindow,
    policies: Pick<BrokerOptions, 'policyOf'>,
  ) {
    this.#policies = policies;
    this.key = request.consumer;
    this.receiver = receiver;
    this.dispatch = dispatch;
    this.holderId = holderId;
    this.window = windowOf(this);
    this.client = request.client;
    this.attributes = request.attributes ?? noConsumerAttributes;
    this.currentPriority = this.attributes.priority;
    this.view = dispatch.joinView(this.attributes.selector);
  }

  /**
   * True if a timeout has taken all messages from this consumer, which therefore comes last in its queue. Compare
   * `hangs`.
   */
  get isStalled(): boolean {
    return this.stalledAt !== notStalled;
  }

  /**
   * True if the consumer's subscription has settled nothing for a whole `ack-timeout`. `hangsOn` is the message that is
   * blamed for that. The consumer then leaves returned messages to healthy consumers.
   *
   * It differs from `isStalled` for a subscription to several queues: all its consumers hang, but only those that have
   * lost messages are stalled. Any settlement ends both, even that of a delivery which the timeout has taken back.
   */
  get hangs(): boolean {
    return this.ackTimeout !== null && this.ackTimeout.hangsOn !== null;
  }

  /**
   * The progress of the consumer's client connection. Undefined: the consumer does not depend on the other
   * subscriptions of that connection, or no subscription of the connection has a timeout.
   */
  get connection(): ConnectionProgress | undefined {
    const { connections } = this.receiver;
    return typeof this.client === 'number' && connections?.size ? connections.get(this.client) : undefined;
  }

  /** False for the master's own consumers, which represent linked brokers or run schedules. */
  get isClient(): boolean {
    return this.receiver.node !== '';
  }

  /** Whether the delivery dates from before the last attachment of the consumer's node: see `lastReported`. */
  wasReported(delivery: number): boolean {
    return this.lastReported !== 0 && delivery <= this.lastReported;
  }

  /**
   * Notes that this consumer holds the message, by the delivery of that number. The call may search the queue's list,
   * which invalidates `found`.
   */
  noteDelivery(found: MessageListView, delivery: number): void {
    // The message is ready, or this consumer's settlement of it has had no effect and is being undone. Holder ids are
    // even, and the id plus one marks a message whose settlement by that consumer is in flight.
    assert(found.holder === noHolder || found.holder === this.holderId + 1, "a consumer takes another one's message");
    found.noteDelivery(this.holderId, delivery);
    this.window.add(found.size);
    if (this.client === 'worker' && this.#mustRunAlone(found)) this.#isolate(found.position);
    this.#positions.push(found.position);
    this.#deliveries.push(delivery);
    this.ackTimeout?.deliveries.set(delivery, this);
    // Only the time of the oldest delivery runs, so a delivery behind others starts no timer.
    if (this.ackTimeout !== null && this.window.messages === 1) this.ackTimeout.watch();
    // Compacts only when more than half of the entries have ended, so that the cost per delivery stays constant.
    if (this.#positions.length > 2 * this.window.messages + 64) this.#compact(this.dispatch.queue.list);
  }

  /**
   * Whether the message is suspected of killing workers. A lost connection counts against the oldest job of a worker,
   * although a deploy or another job may have killed the worker. After one loss, the job therefore still runs beside
   * others. It runs alone after a second loss, and whenever the next loss would make it a dead letter.
   */
  #mustRunAlone({ lostConnections, count }: MessageListView): boolean {
    if (lostConnections !== 1) return lostConnections > 1;
    const attempts = this.attributes.maxDeliveries ?? this.#policies.policyOf(this.dispatch.queue.name).maxDeliveries;
    return count + 1 >= attempts;
  }

  /**
   * Pauses the window, so that the worker gets no job after the suspected one. The suspected job thus becomes the
   * worker's oldest job only when the worker has no other. A lost connection that counts against the suspected job
   * cannot then have been caused by another job.
   *
   * A paused window gets no deliveries, but a second suspect can still arrive: in the report of an attaching node, or
   * by a settlement that is undone. The window counts its pauses, so it is not paused twice. The one pause then lasts
   * until the later suspect is freed.
   */
  #isolate(position: number): void {
    if (this.#isolated === null) this.window.pause(position);
    this.#isolated = position;
  }

  #endIsolation(): void {
    if (this.#isolated !== null) this.window.resume();
    this.#isolated = null;
  }

  /** Takes a message out of the window, when the consumer has stopped holding it. */
  free(found: MessageListView): void {
    if (this.#isolated !== null && this.#isolated === found.position) this.#endIsolation();
    if (this.window.kept !== null) this.window.endKeep(found.position);
    this.window.remove(found.size);
  }

  /**
   * Call it when the consumer is gone. If its window is shared, the other consumers regain the capacity that it has
   * used.
   */
  closeWindow(): void {
    this.#endIsolation();
    this.window.close();
  }

  /**
   * Marks the message as being settled, and leaves `list` pointing at it. Returns false if this consumer does not hold
   * the message.
   */
  startSettlement(list: QueueMessages, position: number): boolean {
    if (!list.find(position)) return false;
    const { found } = list;
    if (found.holder !== this.holderId) return false;
    // See `message-holder.ts`: the id plus one means that the settlement is in flight.
    found.noteDelivery(this.holderId + 1, found.deliveryNumber);
    this.free(found);
    this.lastSettled = found.deliveryNumber;
    this.ackTimeout?.remove(this, found.deliveryNumber);
    if (this.#positions[this.#head] === position) this.#head++;
    return true;
  }

  /** Returns the consumer's unacknowledged messages in order of delivery, without those being settled. */
  unacknowledged(list: QueueMessages): number[] {
    this.#compact(list);
    return this.#positions.slice();
  }

  /**
   * Returns the delivery number of the consumer's oldest unacknowledged message, and leaves the queue's list pointing
   * at that message; 0: the consumer holds none.
   */
  oldestDelivery(): number {
    const { list } = this.dispatch.queue;
    while (this.#head < this.#positions.length && !this.#isOpen(list, this.#head)) this.#head++;
    return this.#deliveries[this.#head] ?? 0;
  }

  /** Whether the consumer still holds the message by that very delivery, and not by a later one of the same message. */
  #isOpen(list: QueueMessages, index: number): boolean {
    return (
      list.find(this.#positions[index]!) &&
      list.holder === this.holderId &&
      list.deliveryNumber === this.#deliveries[index]
    );
  }

  #compact(list: QueueMessages): void {
    let kept = 0;
    for (let i = this.#head; i < this.#positions.length; i++) {
      if (!this.#isOpen(list, i)) continue;
      this.#positions[kept] = this.#positions[i]!;
      this.#deliveries[kept++] = this.#deliveries[i]!;
    }
    this.#positions.length = kept;
    this.#deliveries.length = kept;
    this.#head = 0;
  }
}
