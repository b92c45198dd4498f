import { assert, isScheduleQueue, isTemporaryQueue, TurnBudget } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { splitDeadLetterReason } from '../../model/dead-letter-reason.ts';
import type { MessageFilter } from '../../model/message-filter.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { Advisories } from '../topics/advisories.ts';
import type { BrokerOptions } from '../../model/options.ts';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { ConsumerRequest, SessionKey } from '../../protocol/messages.ts';
import type { DispatchDetails, HolderDetails, MessageTotals } from '../../model/status.ts';
import { policyDestinationOf } from '../../model/destination-policy.ts';
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { Timers } from '../../time/timers.ts';
import { AckTimeout } from './ack-timeout.ts';
import { AwaitedLinks } from '../links/queues/awaited-links.ts';
import { checkDispatch } from './check-dispatch.ts';
import { beforeAllDeliveries, ConnectionProgress } from './connection-progress.ts';
import { noneDelayed } from '../../state/messages/trait-columns.ts';
import { describeDispatch, describeHolder } from './describe-dispatch.ts';
import type { MessageHolder } from './describe-dispatch.ts';
import { DeliveryLimits } from './delivery-limit.ts';
import { DeliveryTimes } from './delivery-times.ts';
import { GroupRoom } from './group-room.ts';
import { SelectorScan } from './selector-scan.ts';
import { Consumer } from './consumer.ts';
import type { ConsumerNode } from './consumer.ts';
import { consumerIdOf, isSettling, nextHolderId, noHolder, setAside } from './message-holder.ts';
import { QueueDispatch } from './queue-dispatch.ts';
import type { DispatchConsumer } from './queue-dispatch.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { SharedPrefetchWindows } from './shared-prefetch-windows.ts';
import type { PullWindow } from './shared-prefetch-windows.ts';
import type { PrefetchWindow } from '../../model/prefetch-window.ts';
import { DispatchBudget } from './dispatch-budget.ts';

/** Messages that a master delivers in one turn of the event loop, to the clients of all nodes. */
const deliveriesPerTurn = 500;

/**
 * How long the successor of a draining consumer waits before it takes over. Usually the draining client reads its last
 * messages or closes its socket within this time, so the messages stay in order. A client that does neither can drain
 * for up to an hour, and must not block the queue for so long.
 */
const handOverMs = 5000;

/** The selector of a link's consumer is this prefix and the link's name. No client's selector starts with it. */
export const linkSelectorPrefix = '\0';

/** The receiver of the consumers that represent linked brokers. */
type LinkReceiver = ConsumerNode & { filterOf(link: string): MessageFilter };

export interface DispatcherOptions extends Pick<
  BrokerOptions,
  'filterOf' | 'heapBytesMax' | 'monotonicMs' | 'policyOf' | 'records'
> {
  readonly timers: Timers;
  readonly awaited: DispatchContext<QueueDispatch>['awaited'];
  readonly ranges: DispatchContext<QueueDispatch>['ranges'];
  /** True if the queue is about to be declared as a stream. */
  readonly isStreamByPolicy?: (queue: string) => boolean;
  /** See `MasterEvents.handleConsumerLeft`. */
  readonly onConsumerLeft?: (queue: string) => void;
  /** The consumer has held its oldest message for longer than its `ack-timeout`. */
  readonly onAckTimeout: (consumer: DispatchConsumer) => void;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
  readonly advisories: Pick<Advisories, 'hasSubscribers' | 'publishEvent' | 'publishConsumerEvent'>;
}

/**
 * Delivers the messages of all queues to the consumers on all nodes. It exists only on the master, for one mastership,
 * and persists nothing.
 *
 * Each queue with consumers has a `QueueDispatch`, which does the real work. This class creates and drops those, calls
 * the ones that are *awake* within the budget of a turn, and holds what they share (`DispatchContext`). The other parts
 * of the master use it to reach a queue's dispatch by name: to settle messages, and to count or describe them.
 */
export class Dispatcher implements DispatchContext<QueueDispatch> {
  readonly #state: ReplicatedState;
  readonly awaited: DispatcherOptions['awaited'];
  readonly ranges: DispatcherOptions['ranges'];
  readonly #options: DispatcherOptions;
  readonly now: () => number;
  readonly timers: Timers;
  /** Reads the records that selectors need. */
  readonly selectorScan: SelectorScan<QueueDispatch>;
  /** The queues that wait for a link after a change of master. */
  readonly awaitedLinks: AwaitedLinks;
  readonly groupRoom: GroupRoom;
  /** By queue. Invariant: a queue is here exactly while it has consumers, messages in flight or `KeptViews`. */
  readonly #dispatches = new Map<string, QueueDispatch>();
  /** By `Consumer.holderId`. */
  readonly #consumers = new Map<number, DispatchConsumer>();
  /** The dispatches that may have something to deliver, in the order of their turns. */
  #awake: QueueDispatch[] = [];
  #lastHolderId = 0;
  /** Null: no link has had a consumer so far. */
  #linkReceiver: LinkReceiver | null = null;
  /**
   * Destinations that have gained or lost a consumer. The links read and empty this set and the next two, to learn what
   * they must announce anew. Each is null while the links do not need it.
   */
  changedDestinations: Set<string> | null = null;
  /** Queues that were created or deleted. */
  changedQueues: Set<string> | null = null;
  /** Queues that may have room for more messages from other brokers. */
  changedCapacity: Set<string> | null = null;
  /** The number of the last delivery. All queues share one series, so that the numbers show which delivery is older. */
  lastDelivery = 0;
  /** The deliveries that remain in this turn of the event loop. */
  readonly turnBudget: TurnBudget = new TurnBudget(deliveriesPerTurn);
  readonly #deliveryTimes = new DeliveryTimes();
  /**
   * Gives each queue its `DeliveryLimit`, and keeps a running period of `rateLimit` while the queue has no dispatch.
   */
  readonly #limits: DeliveryLimits;
  readonly #windows = new SharedPrefetchWindows();

  constructor(state: ReplicatedState, options: DispatcherOptions) {
    this.#state = state;
    this.awaited = options.awaited;
    this.ranges = options.ranges;
    this.#options = options;
    this.now = options.now;
    this.timers = options.timers;
    this.#limits = new DeliveryLimits(options);
    this.groupRoom = new GroupRoom(options.heapBytesMax);
    this.awaitedLinks = new AwaitedLinks(state.links.owningLinks.values(), this.timers, (queue) =>
      this.resumeQueue(queue),
    );
    const wake = (dispatch: QueueDispatch): void => this.wake(dispatch);
    this.selectorScan = new SelectorScan(
      options.records,
      new DispatchBudget(options.timers, options.monotonicMs, wake),
      wake,
    );
    // Voids the holders that an earlier mastership of this node has noted, without visiting the messages.
    state.messages.beginMastershipEpoch();
  }

  /**
   * True if the master knows the holders of the queue's messages. Until then, the queue makes only early deliveries.
   */
  canDispatch(queue: string): boolean {
    return !this.awaited.hasRegistration(queue);
  }

  /** See `QueueDispatch.deliversEarly`. */
  deliversEarly(queue: string): boolean {
    return this.#dispatches.get(queue)?.deliversEarly === true;
  }

  /**
   * A stream is never dispatched, because each node reads it for its own clients. A queue counts as one as soon as its
   * policy says so, before the log has the declaration.
   */
  isStream({ name, isStream }: Queue): boolean {
    return isStream || this.#options.isStreamByPolicy?.(name) === true;
  }

  hasStrictGroups(queue: string): boolean {
    // The queue of schedules is exempt. A repeating schedule stays there between its runs, and would block its group.
    return !isScheduleQueue(queue) && this.#options.policyOf(queue).strictGroupOrder;
  }

  handlePolicyChange(): void {
    for (const dispatch of this.#dispatches.values()) {
      dispatch.picker.handlePolicyChange();
      this.renewLimit(dispatch);
    }
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.selectorScan.receiveRecords(positions, records);
  }

  /** Gives the queue the `rateLimit` and `maxUnacknowledged` of its present policy. */
  renewLimit(dispatch: QueueDispatch): void {
    const { name } = dispatch.queue;
    // The queue of schedules has no limit. A run is limited by the policy of the queue to which it is sent.
    if (isScheduleQueue(name)) return;
    const policy = this.#options.policyOf(policyDestinationOf(name, this.#state.declarations.topicOf(name)));
    // The queue may be waiting for its old limit, which the new one may have lifted.
    if (dispatch.limit !== null) this.wake(dispatch);
    dispatch.limit = this.#limits.renew(name, dispatch.limit, policy);
  }

  /** Stops listening to the queues. The next mastership resets the holders of messages. */
  close(): void {
    for (const { queue } of this.#dispatches.values()) queue.listener = null;
  }

  /** Adds a consumer, which receives nothing before `ConsumerLine.start`. */
  subscribe(receiver: ConsumerNode, request: ConsumerRequest): DispatchConsumer {
    const consumer = this.#addConsumer(receiver, request, (added) => this.#windows.windowOf(added, request));
    if (consumer.attributes.ackTimeoutMs > 0) this.#addAckTimeout(consumer);
    this.changedDestinations?.add(request.destination);
    return consumer;
  }

  /** Returns the window of the node's pulling subscription with that number, and creates it if necessary. */
  pullWindowOf(receiver: ConsumerNode, pull: number): PullWindow {
    return this.#windows.pullWindowOf(receiver, pull);
  }

  /** The consumers of one subscription share a timeout if it has the same duration for their queues. */
  #addAckTimeout(consumer: DispatchConsumer): void {
    const { receiver, client, attributes } = consumer;
    // A client that handles one message at a time is named by the number of its session, and has one
    // `ConnectionProgress` for all its subscriptions.
    if (typeof client === 'number' && consumer.connection === undefined)
      receiver.connections?.set(client, new ConnectionProgress());
    const shared = this.#windows.ackTimeoutsOf(consumer);
    const known = shared?.get(attributes.ackTimeoutMs);
    // If all consumers of the known timeout have left, that timeout has been removed from its `ConnectionProgress`. A
    // new one is created instead.
    const ackTimeout = known?.consumers
      ? known
      : new AckTimeout<Consumer>(attributes.ackTimeoutMs, this.#options, consumer.connection ?? null);
    shared?.set(attributes.ackTimeoutMs, ackTimeout);
    ackTimeout.consumers++;
    consumer.ackTimeout = ackTimeout;
  }

  /** Like `subscribe`, for the consumers that represent linked brokers. */
  subscribeLink(receiver: LinkReceiver, request: ConsumerRequest, window: PrefetchWindow): DispatchConsumer {
    this.#linkReceiver = receiver;
    const consumer = this.#addConsumer(receiver, request, () => window);
    consumer.dispatch.linkConsumers++;
    return consumer;
  }

  #addConsumer(
    receiver: ConsumerNode,
    request: ConsumerRequest,
    windowOf: (consumer: DispatchConsumer) => PrefetchWindow,
  ): DispatchConsumer {
    const dispatch = this.#getOrCreateDispatch(request.destination);
    this.#lastHolderId = nextHolderId(this.#lastHolderId, this.#consumers);
    const consumer = new Consumer(receiver, dispatch, this.#lastHolderId, request, windowOf, this.#options);
    this.#consumers.set(consumer.holderId, consumer);
    dispatch.add(consumer);
    // The parts that delete idle queues examine only those that are noted as changed.
    this.#state.messages.changes.note(dispatch.queue);
    return consumer;
  }

  /** Removes the consumer and makes its unacknowledged messages ready again. */
  unsubscribe(consumer: DispatchConsumer): void {
    this.#consumers.delete(consumer.holderId);
    consumer.dispatch.remove(consumer);
    consumer.closeWindow();
    consumer.ackTimeout?.noteLeaving(consumer);
    // That was the last timeout of the client's connection, so nothing needs the connection's progress any more.
    if (consumer.connection?.timeouts.size === 0) consumer.receiver.connections!.delete(consumer.client as SessionKey);
    this.#state.messages.changes.note(consumer.dispatch.queue);
    this.#options.onConsumerLeft?.(consumer.dispatch.queue.name);
    if (consumer.receiver === this.#linkReceiver) consumer.dispatch.linkConsumers--;
    else {
      this.changedDestinations?.add(consumer.dispatch.queue.name);
      this.publishConsumerEvent(consumer, 'stopped');
    }
  }

  /**
   * Stops the deliveries to a consumer that leaves, and takes back all of the consumer's messages except those in
   * `held`. A worker keeps the groups of the `held` messages, and its place as the exclusive consumer. A consumer with
   * `ack:auto` hands its groups and that place over to other consumers, after at most `handOverMs`.
   *
   * `type` is the node's message: `drain` for `ack:auto`, `drainWorker` for a worker, and `drainUnseen` if the client
   * has not seen the messages that are taken back, so that their next delivery is not a redelivery.
   */
  drain(consumer: DispatchConsumer, held: readonly number[], type: 'drain' | 'drainWorker' | 'drainUnseen'): void {
    const { dispatch } = consumer;
    consumer.isClosing = true;
    dispatch.line.stop(consumer);
    dispatch.inFlight.releaseOthers(consumer, new Set(held), type === 'drainUnseen');
    this.changedDestinations?.add(dispatch.queue.name);
    if (type !== 'drain') return;
    const handOver = (): void => {
      consumer.hasHandedOver = true;
      dispatch.handOver(consumer);
      this.changedDestinations?.add(dispatch.queue.name);
    };
    if (consumer.window.messages === 0) handOver();
    else this.timers.after(handOverMs, handOver);
  }

  /** Offers the message to linked brokers again at that time. */
  examineAt(destination: string, position: number, timeMs: number): void {
    this.#dispatches.get(destination)?.examineAt(position, timeMs);
  }

  /** Publishes an advisory about the consumer. */
  publishConsumerEvent({ dispatch, receiver }: DispatchConsumer, event: 'started' | 'stopped'): void {
    this.#options.advisories.publishConsumerEvent(dispatch.queue.name, event, dispatch.clients, receiver.node);
  }

  /**
   * Marks a message as settling, before its settlement is proposed. If the log refuses that, call `cancelSettlement`.
   * False: the message is gone, is being settled, or may be held by another consumer. `consumer` null: the master
   * itself settles, or the consumer is gone. `comesBack`: the message returns to its queue, and its group must wait for
   * it.
   */
  startSettlement(
    consumer: DispatchConsumer | null,
    destination: string,
    position: number,
    comesBack: boolean = false,
  ): boolean {
    if (consumer !== null && consumer.dispatch.queue.name === destination) {
      return consumer.dispatch.inFlight.startSettlement(consumer, position, comesBack);
    }
    if (this.#state.queues.get(destination)?.list.find(position) !== true) return false;
    return this.#getOrCreateDispatch(destination).inFlight.startSettlement(null, position, comesBack);
  }

  /** Like `startSettlement`, for one that an earlier master has started. Call it before any node has attached. */
  markSettling(destination: string, position: number): void {
    const list = this.#state.queues.get(destination)?.list;
    if (list?.find(position) !== true) return;
    const { inFlight } = this.#getOrCreateDispatch(destination);
    if (list.find(position) && list.holder === noHolder) inFlight.markSettling();
  }

  /** The client has settled deliveries of the consumer. `isLate`: a timeout had already taken one of them back. */
  noteSettlement(consumer: DispatchConsumer, isLate: boolean): void {
    const { ackTimeout, connection, lastSettled } = consumer;
    if (connection !== undefined) {
      // After a fail-over, a node reports its open deliveries one queue after the other. Their numbers therefore do not
      // show the order in which the client got them.
      const isInOrder = !isLate && !consumer.wasReported(lastSettled);
      connection.noteSettlement(isInOrder ? lastSettled : beforeAllDeliveries, this.#options.monotonicMs());
    }
    if (ackTimeout === null) return;
    ackTimeout.noteSettlement(isLate);
    // A settlement in any queue of the subscription shows that the client works again, so it ends all the stalls.
    if (ackTimeout.stalled.size === 0) return;
    for (const stalled of ackTimeout.stalled as Set<DispatchConsumer>) stalled.dispatch.line.endStall(stalled);
    ackTimeout.stalled.clear();
  }

  cancelSettlement(destination: string, position: number): void {
    this.#dispatches.get(destination)?.inFlight.cancelSettlement(position);
  }

  /** False: `dispatch` would deliver nothing. */
  get hasWork(): boolean {
    return this.#awake.length > 0 || this.#windows.hasAvailable;
  }

  /**
   * Fills the prefetch windows of waiting consumers within this turn's budget.
   *
   * A dispatch keeps `isAwake` while it delivers, so what it does meanwhile does not list it again. Other queues that
   * wake meanwhile go into a new list, which waits for the next call unless a shared window causes another round.
   */
  dispatch(): void {
    if (this.turnBudget.isSpent) return;
    do {
      const awake = this.#awake;
      if (awake.length > 0) this.#awake = [];
      for (const [i, dispatch] of awake.entries()) {
        dispatch.deliverAll();
        if (this.turnBudget.isSpent) {
          // The queue that used most of this turn's budget comes last in the next turn.
          this.#awake = [...awake.slice(i + 1), ...this.#awake, dispatch];
          return;
        }
        dispatch.isAwake = false;
      }
      // A subscription to several queues may still have room in its shared window, which wakes its next queue.
    } while (this.#windows.resumeWaiting());
  }

  /** Whether the last `dispatch` has left work in the queue for the next turn. */
  isDispatching(destination: string): boolean {
    return this.#dispatches.get(destination)?.isAwake === true;
  }

  consumersOf(destination: string): Iterable<DispatchConsumer> {
    return this.#dispatches.get(destination)?.consumers ?? [];
  }

  /** Queues with consumers other than links. */
  *consumedQueues(): Iterable<string> {
    for (const [name, { clients }] of this.#dispatches) if (clients > 0) yield name;
  }

  /**
   * Counts the queue's consumers, including those of detached nodes, and its messages that are unacknowledged or being
   * settled.
   */
  countConsumers(destination: string): { readonly consumers: number; readonly inFlight: number } {
    const dispatch = this.#dispatches.get(destination);
    return { consumers: dispatch?.clients ?? 0, inFlight: dispatch?.inFlight.count ?? 0 };
  }

  /** Counts the queue's messages whose settlement is in flight in the log. */
  countSettling(destination: string): number {
    return this.#dispatches.get(destination)?.inFlight.settling ?? 0;
  }

  /** Returns the messages that count for the limits of the queue: all, or those that are not in flight. */
  countForLimits(
    destination: string,
    { countUnacknowledged }: Pick<DestinationPolicy, 'countUnacknowledged'>,
  ): MessageTotals {
    const queue = this.#state.queues.get(destination);
    const dispatch = countUnacknowledged ? undefined : this.#dispatches.get(destination);
    return {
      messages: (queue?.list.length ?? 0) - (dispatch?.inFlight.count ?? 0),
      bytes: (queue?.bytes ?? 0) - (dispatch?.inFlight.bytes ?? 0),
    };
  }

  /** Counts the messages of that size that the clients of the queue would take at once, so that they never wait. */
  countTakenAtOnce(destination: string, size: number): number {
    let messages = 0;
    for (const consumer of this.consumersOf(destination)) {
      const { window, dispatch, receiver, isClosing } = consumer;
      const isClient = receiver !== this.#linkReceiver && receiver.isAttached && !isClosing;
      if (!isClient || !window.hasCapacity || dispatch.queue.paused || dispatch.exclusive.isStandby(consumer)) continue;
      // A window with any room takes one more message, even if that exceeds its bytes. So both results round up.
      const byBytes = Math.ceil((window.bytesMax - window.bytes) / Math.max(1, size));
      messages += Math.max(1, Math.min(window.messagesMax - window.messages, byBytes));
    }
    const ofQueue = this.#dispatches.get(destination);
    return Math.min(messages, ofQueue?.limit?.countAllowed(ofQueue.inFlight.unacknowledged) ?? Infinity);
  }

  /** Notes that deliveries from now on happen at `nowMs` or later, for `describeQueue`. */
  noteTime(nowMs: number): void {
    this.#deliveryTimes.note(this.lastDelivery + 1, nowMs);
  }

  /** Describes the dispatch state of that queue. */
  describeQueue(destination: string, depth: number): Omit<DispatchDetails, 'awaited' | 'sinceMs' | 'expired'> {
    const details = describeDispatch(this.#dispatches.get(destination), depth, (delivery) =>
      this.#deliveryTimes.timeOf(delivery),
    );
    const { count, nextDueMs } = this.#state.queues.get(destination)?.list.countDelayed(this.now()) ?? noneDelayed;
    return { ...details, delayed: count, nextDueMs: count === 0 ? null : nextDueMs };
  }

  /** Returns the holder of the message that the queue's list has just found. */
  findHolder({ holder }: QueueMessages): MessageHolder {
    if (holder === noHolder) return { state: 'ready', consumer: null };
    if (holder === setAside) return { state: 'set-aside', consumer: null };
    const consumer = this.findConsumer(holder) ?? null;
    return { state: isSettling(holder) ? 'settling' : 'held', consumer };
  }

  /** Describes the holder of the message that the list of that queue has just found. */
  describeHolder(destination: string, list: QueueMessages): HolderDetails {
    const dispatch = this.#dispatches.get(destination);
    const groupOwner = dispatch?.groupOwner(list.found) ?? null;
    const waitsFor = dispatch?.picker.heads?.findBlocking(list.found) ?? null;
    const timeOf = (delivery: number): number | null => this.#deliveryTimes.timeOf(delivery);
    return {
      ...describeHolder(list, this.findHolder(list), groupOwner, timeOf),
      ...(waitsFor !== null && { waitsFor }),
    };
  }

  reportDeadLetter({ queue }: QueueDispatch, dead: DeadLetters, deliveryCount: number): void {
    const { advisories } = this.#options;
    if (!advisories.hasSubscribers) return;
    // The advisory leaves out the consumer's error, which is only for users who may read the message.
    const { reason } = splitDeadLetterReason(dead.reason);
    const details = { messageId: String(queue.list.position), reason, deadLetterQueue: dead.to, deliveryCount };
    advisories.publishEvent({ kind: 'MessageDLQd', destination: queue.name, details });
  }

  /** The queue may be dispatched from now on. */
  resumeQueue(destination: string): void {
    const dispatch = this.#dispatches.get(destination);
    if (dispatch !== undefined) this.wake(dispatch);
  }

  nextDelivery(): number {
    this.turnBudget.spend();
    // The numbers begin at 1, because 0 stands for no delivery. The numbers do not wrap, because a message can be held
    // while billions of others are delivered.
    return ++this.lastDelivery;
  }

  findConsumer(holder: number): DispatchConsumer | undefined {
    return this.#consumers.get(consumerIdOf(holder));
  }

  filterOf(selector: string): MessageFilter {
    return selector.startsWith(linkSelectorPrefix)
      ? this.#linkReceiver!.filterOf(selector.slice(linkSelectorPrefix.length))
      : this.#options.filterOf(selector);
  }

  wake(dispatch: QueueDispatch): void {
    if (dispatch.isAwake) return;
    dispatch.isAwake = true;
    this.#awake.push(dispatch);
  }

  /**
   * Drops the queue's dispatch state: a queue without consumers and in-flight messages needs nothing but its replicated
   * list.
   */
  removeIdleQueue(dispatch: QueueDispatch): void {
    dispatch.queue.listener = null;
    dispatch.close();
    if (dispatch.limit !== null) this.#limits.noteIdle(dispatch.queue.name, dispatch.limit);
    // The removed queue may still be in the list of queues with work. It must not count deliveries against the limit,
    // because a later `QueueDispatch` for the same queue takes that limit over.
    dispatch.limit = null;
    this.#dispatches.delete(dispatch.queue.name);
    // A temporary queue that was deleted before its last consumer left has stayed for that consumer.
    if (this.#state.temporaryQueues.isGone(dispatch.queue.name)) this.#state.messages.directory.drop(dispatch.queue);
  }

  /** Costly: see `checkDispatch`. */
  checkInvariants(): void {
    const { queues, messages } = this.#state;
    for (const queue of queues.values())
      checkDispatch(queue, this.#dispatches.get(queue.name), messages.dispatchRange.endOf(queue));
    const awake = new Set(this.#awake);
    let consumers = 0;
    for (const [name, dispatch] of this.#dispatches) {
      assert(dispatch.queue === this.#state.queues.get(name), 'a queue that is being dispatched was dropped');
      assert(dispatch.isAwake === awake.has(dispatch), 'the list of queues with work is wrong');
      for (const one of dispatch.consumers) assert(this.#consumers.get(one.holderId) === one, 'a consumer is unknown');
      consumers += dispatch.consumers.size;
    }
    assert(consumers === this.#consumers.size, 'a consumer has no queue');
    this.#windows.checkParts(this.#consumers.values());
  }

  handleQueueChange(destination: string, event: 'created' | 'destroyed'): void {
    this.changedQueues?.add(destination);
    const { advisories } = this.#options;
    if (!advisories.hasSubscribers) return;
    const kind = isTemporaryQueue(destination) ? 'TempQueue' : 'Queue';
    advisories.publishEvent({ kind, destination, details: { event } });
  }

  #getOrCreateDispatch(destination: string): QueueDispatch {
    const existing = this.#dispatches.get(destination);
    if (existing !== undefined) return existing;
    const dispatch = new QueueDispatch(this.#state.messages.queue(destination), this);
    dispatch.queue.listener = dispatch;
    this.#dispatches.set(destination, dispatch);
    return dispatch;
  }
}
