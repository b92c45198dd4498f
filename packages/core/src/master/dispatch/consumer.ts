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
import type { InspectionClient } from './selector-scan.ts';

/** `Consumer.stalledAt` of a consumer that has not stalled. It is below all delivery numbers. */
export const notStalled = 0;
/** `Consumer.currentPriority` of a stalled consumer. It is below the priority of any other consumer. */
export const servedLastPriority: number = -Infinity;

/** The node of a consumer. It collects the deliveries for its clients. */
export interface ConsumerNode {
  readonly node: string;
  readonly isAttached: boolean;
  /** Absent: its windows never freeze. */
  readonly freeze?: WindowFreeze;
  /** The progress of each connection of the node that has a consumer with an acknowledgement timeout. */
  readonly connections?: Map<SessionKey, ConnectionProgress>;
  /** `counts`: see `packDelivery`. */
  deliver(consumer: ConsumerKey, position: number, size: number, counts: number): void;
  /** Voids the consumer's deliveries so far: all, or those of `only`. Absent: the consumers have no acknowledgement timeout. */
  revoke?(consumer: ConsumerKey, applied: number, only?: readonly number[]): void;
}

/** The part of a `QueueDispatch` that a consumer needs. */
export interface ConsumerQueue extends InspectionClient {
  joinView(selector: string): SelectorView;
}

/**
 * One subscription to a queue, as the master sees it. Each message names its own holder (`QueueMessages.holder`), so a
 * consumer's list of deliveries may contain messages that it no longer holds.
 */
export class Consumer<Queue extends ConsumerQueue = ConsumerQueue> {
  readonly key: ConsumerKey;
  readonly receiver: ConsumerNode;
  readonly queue: Queue;
  /** Identifies the consumer in `QueueMessages.holder`: see `nextHolderId`. */
  readonly holderId: number;
  readonly window: PrefetchWindow;
  readonly client: ConsumerRequest['client'];
  /** The attributes change only for a link's consumer and for a draining consumer: see `QueueDispatch.update`. */
  attributes: ConsumerAttributes;
  /** Shared with all consumers of the queue that have the same selector. */
  readonly view: SelectorView;
  /** Listed among its queue's ready consumers, which maintain the links. */
  isListedReady = false;
  previous: Consumer | null = null;
  next: Consumer | null = null;
  /** It may receive messages: its node is attached, and all replicas know that it may hold messages of this queue. */
  isServed = false;
  /** It receives nothing more, and stays only until its settlements are applied. */
  isClosing = false;
  /** It is closing, and others may have its groups and its exclusive place. */
  hasHandedOver = false;
  isGone = false;
  /** The priority in the list of ready consumers; usually that of its attributes. */
  currentPriority: number;
  /** Shared with its subscription's consumers of other queues. Null: unacknowledged messages never time out. */
  ackTimeout: AckTimeout<Consumer> | null = null;
  /**
   * The number of the dispatcher's last delivery when the consumer lost all its messages by a timeout. It is `notStalled`
   * again once its subscription settles anything, however late.
   */
  stalledAt: number = notStalled;
  /**
   * The last delivery number when the consumer's node reported the messages that the consumer holds; 0: the node has
   * reported none.
   */
  lastReported = 0;
  /** The broker's time of its last settlement in this mastership; 0: there was none. */
  settledAtMs = 0;
  /** The number of the delivery that it has settled last. */
  lastSettled = 0;
  /** The position of the message for which its window is paused: see `#isolate`. */
  #isolated: number | null = null;
  readonly #policies: Pick<BrokerOptions, 'policyOf'>;
  /** Deliveries in order. Settled ones stay until `#compact`, which recognizes them by their holder. */
  #positions: number[] = [];
  #deliveries: number[] = [];
  #head = 0;

  constructor(
    receiver: ConsumerNode,
    queue: Queue,
    holderId: number,
    request: ConsumerRequest,
    windowOf: (consumer: Consumer<Queue>) => PrefetchWindow,
    policies: Pick<BrokerOptions, 'policyOf'>,
  ) {
    this.#policies = policies;
    this.key = request.consumer;
    this.receiver = receiver;
    this.queue = queue;
    this.holderId = holderId;
    this.window = windowOf(this);
    this.client = request.client;
    this.attributes = request.attributes ?? noConsumerAttributes;
    this.currentPriority = this.attributes.priority;
    this.view = queue.joinView(this.attributes.selector);
  }

  get isStalled(): boolean {
    return this.stalledAt !== notStalled;
  }

  /** Its subscription has stalled, and has settled nothing since, not even late. */
  get hangs(): boolean {
    return this.ackTimeout !== null && this.ackTimeout.hangsOn !== null;
  }

  /** Undefined: the other subscriptions of its connection do not concern it, or none of them has a timeout. */
  get connection(): ConnectionProgress | undefined {
    const { connections } = this.receiver;
    return typeof this.client === 'number' && connections?.size ? connections.get(this.client) : undefined;
  }

  /** False: it represents a linked broker. */
  get isClient(): boolean {
    return this.receiver.node !== '';
  }

  /** Whether the delivery came before its node's last report. */
  wasReported(delivery: number): boolean {
    return this.lastReported !== 0 && delivery <= this.lastReported;
  }

  /** Notes that this consumer holds the message, by the delivery of that number. It may search the queue's list. */
  noteDelivery(found: MessageListView, delivery: number): void {
    assert(found.holder === noHolder || found.holder === this.holderId + 1, "a consumer takes another one's message");
    found.noteDelivery(this.holderId, delivery);
    this.window.add(found.size);
    if (this.client === 'worker' && this.#mustRunAlone(found)) this.#isolate(found.position);
    this.#positions.push(found.position);
    this.#deliveries.push(delivery);
    this.ackTimeout?.deliveries.set(delivery, this);
    if (this.ackTimeout !== null && this.window.messages === 1) this.ackTimeout.watch();
    if (this.#positions.length > 2 * this.window.messages + 64) this.#compact(this.queue.queue.list);
  }

  /**
   * Whether the message is suspected of killing workers. A lost connection counts against the oldest job of a worker,
   * although a deploy or another job may have killed the worker. After one loss, the job therefore still runs beside
   * others. It runs alone after a second loss, and whenever the next loss would make it a dead letter.
   */
  #mustRunAlone({ lostConnections, count }: MessageListView): boolean {
    if (lostConnections !== 1) return lostConnections > 1;
    const attempts = this.attributes.maxDeliveries ?? this.#policies.policyOf(this.queue.queue.name).maxDeliveries;
    return count + 1 >= attempts;
  }

  /**
   * Pauses the window, so that the worker gets no job after the suspected one. The suspected job thus becomes the
   * worker's oldest job only when the worker has no other. A lost connection that counts against it cannot then have
   * been caused by another job.
   */
  #isolate(position: number): void {
    if (this.#isolated === null) this.window.pause(position);
    this.#isolated = position;
  }

  #endIsolation(): void {
    if (this.#isolated !== null) this.window.resume();
    this.#isolated = null;
  }

  /** Removes a message that it no longer holds from its window. */
  free(found: MessageListView): void {
    if (this.#isolated !== null && this.#isolated === found.position) this.#endIsolation();
    this.window.remove(found.size);
  }

  /** The consumer is gone. Those that share its window regain its part. */
  closeWindow(): void {
    this.#endIsolation();
    this.window.close();
  }

  /** Marks the message as being settled if this consumer holds it; `list` has then found it. */
  startSettlement(list: QueueMessages, position: number): boolean {
    if (!list.find(position)) return false;
    const { found } = list;
    if (found.holder !== this.holderId) return false;
    found.noteDelivery(this.holderId + 1, found.deliveryNumber);
    this.free(found);
    this.lastSettled = found.deliveryNumber;
    this.ackTimeout?.remove(this, found.deliveryNumber);
    if (this.#positions[this.#head] === position) this.#head++;
    return true;
  }

  /** Returns its unacknowledged messages in order of delivery, without those being settled. */
  unacknowledged(list: QueueMessages): number[] {
    this.#compact(list);
    return this.#positions.slice();
  }

  /** Returns the delivery of its oldest unacknowledged message, which the queue's list has then found; 0: it has none. */
  oldestDelivery(): number {
    const { list } = this.queue.queue;
    while (this.#head < this.#positions.length && !this.#isOpen(list, this.#head)) this.#head++;
    return this.#deliveries[this.#head] ?? 0;
  }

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
