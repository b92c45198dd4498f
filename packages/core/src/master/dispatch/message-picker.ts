import { assert } from '@lockstep/kernel';
import type { MessageFilter } from '../../model/message-filter.ts';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import type { SelectorScan, ScannedQueue } from './selector-scan.ts';
import { GroupHeads } from './group-heads.ts';
import type { GroupRoom } from './group-room.ts';
import { MessageGroups } from './message-groups.ts';
import type { Consumer } from './consumer.ts';
import { cursorDecision } from './queue-cursors.ts';
import type { CursorDecision, ExamineMessage } from './queue-cursors.ts';
import { SelectorViews } from './selector-views.ts';
import type { SelectorView } from './selector-views.ts';

export interface MessagePickerPorts<T extends ScannedQueue> {
  readonly selectorScan: SelectorScan<T>;
  readonly filterOf: (selector: string) => MessageFilter;
  readonly consumers: ReadonlySet<Consumer>;
  readonly groupRoom: GroupRoom;
  readonly wake: () => void;
  /** Whether the queue has the policy `strictGroupOrder`. */
  readonly hasStrictGroups: () => boolean;
  /** The consumer receives messages whenever it has capacity. */
  readonly isActive: (consumer: Consumer) => boolean;
  /**
   * Checks a message that has a delivery time or an expiry. False: the message cannot be delivered now. If it becomes
   * available later, `views.makeReady` is called for it.
   */
  readonly isDeliverable: (found: MessageListView) => boolean;
}

/**
 * Finds the next message of a queue for a consumer: the first that has no holder, matches its selector and is not
 * reserved by another's message group.
 *
 * The message can come from two places. The consumer's `SelectorView` walks through the queue, and `#examine` decides
 * about each message. And `MessageGroups` has the messages that earlier searches have passed over, because they belong
 * to one of this consumer's groups. Whichever comes first in the queue is taken.
 *
 * For example, A owns the group x, and the queue has x1, y1, x2 and z1. B asks, passes over x1, and takes y1. A asks:
 * x1 is reserved for it, and the view stands at x2. That is behind x1, so the view stops, and A takes x1.
 */
export class MessagePicker<T extends ScannedQueue> {
  readonly views: SelectorViews;
  readonly #queue: T;
  readonly #list: QueueMessages;
  readonly #ports: MessagePickerPorts<T>;
  /** Null: no message had a group so far. */
  #groups: MessageGroups | null = null;
  /** Null: the queue's groups have no strict order. Undefined: no message had a group so far. */
  #heads: GroupHeads | null | undefined = undefined;
  /**
   * The consumer for which `#examine` decides. The next two fields name the first message that already waits for this
   * consumer as the owner of the message's group; priority -1: there is none.
   */
  #consumer: Consumer | null = null;
  #firstPriority = -1;
  #firstPosition = -1;
  /** See `passOverBelow`; 0: nothing is passed over. */
  #heldBelow = 0;
  /** A stalled consumer may be waiting behind a returned message: see `#leaveToHealthy`. */
  #holdsBackStalled = false;

  constructor(queue: T, ports: MessagePickerPorts<T>) {
    this.#queue = queue;
    this.#list = queue.queue.list;
    this.#ports = ports;
    this.views = new SelectorViews(this.#list, ports.filterOf);
  }

  /** No consumer receives anything before `views.makeReady` reports a message. */
  get isDry(): boolean {
    return this.#groups === null && this.views.areDry;
  }

  /** True while searches leave out the messages that an awaited node may hold: see `passOverBelow`. */
  get passesOver(): boolean {
    return this.#heldBelow !== 0;
  }

  /** A settlement may release other messages of its group. */
  get hasGroups(): boolean {
    return this.#groups !== null;
  }

  /**
   * `take`: the list has found the consumer's next message, which must be delivered to it. `none`: no message is
   * available. `wait`: not known in this round.
   */
  find(consumer: Consumer): CursorDecision<'none' | 'take' | 'wait'> {
    this.#consumer = consumer;
    const { view } = consumer;
    const groups = this.#groups;
    if (groups === null) {
      const found = this.views.find(view, this.#examine);
      // Without groups, only `#leaveToHealthy` stops a search, and this consumer then gets nothing.
      return found === cursorDecision.stop ? cursorDecision.none : found;
    }
    const isReserved = groups.findFirst(consumer);
    this.#firstPriority = isReserved ? this.#list.priority : -1;
    this.#firstPosition = isReserved ? this.#list.position : -1;
    const found = this.views.find(view, this.#examine);
    if (found === cursorDecision.take) return found;
    // The search stops for two reasons: it has passed the first message that is reserved for this consumer, or it has
    // met a returned message that this stalled consumer must leave to a healthy one (`#leaveToHealthy`). In the second
    // case, the consumer gets no reserved message either, because an older message of the same group may have returned
    // behind that point.
    if (found === cursorDecision.stop && !this.#isBehindFirst(this.#list.priority, this.#list.position))
      return cursorDecision.none;
    // Consumers with the same selector share the view. If the view's search has paused somewhere after this consumer's
    // first reserved message, nothing before that message is left to examine, and the consumer can have the message.
    const isBefore = isReserved && this.#isBehindFirst(view.stoppedAtPriority, view.stoppedAtPosition);
    if (found === cursorDecision.wait && !isBefore) return found;
    const reserved = this.#findWaiting(groups, consumer);
    const lacksGroup = reserved === cursorDecision.none && consumer.pull !== null && !consumer.isStalled;
    return lacksGroup && groups.releaseFor(consumer) ? this.#findReleased(consumer) : reserved;
  }

  /**
   * Searches at once, because the group's former owner may come first in the next round. That round follows in any
   * case, since the view has new messages.
   */
  #findReleased({ view }: Consumer): CursorDecision<'take' | 'wait'> {
    return this.views.find(view, this.#examine) === cursorDecision.take ? cursorDecision.take : cursorDecision.wait;
  }

  /**
   * True if the running search is for this consumer. A link's filter uses it, because that filter is also called in the
   * search for another consumer, to ask whether a message of one of the link's groups should wait for the link.
   */
  isSearchingFor(consumer: Consumer): boolean {
    return this.#consumer === consumer;
  }

  /**
   * Searches the messages reserved for the consumer by their groups. Each message is checked again, because it may have
   * expired, for example, since it was reserved.
   */
  #findWaiting(groups: MessageGroups, consumer: Consumer): CursorDecision<'none' | 'take' | 'wait'> {
    while (groups.findFirst(consumer) || groups.findReassigned(consumer)) {
      // An older message may have replaced this one as the head of its group.
      const selected = this.#heads ? this.#selectHead(consumer.view, this.#heads) : this.#select(consumer.view);
      if (selected !== cursorDecision.pass) return selected;
      groups.dropFirstWaiting(consumer.view);
    }
    return cursorDecision.none;
  }

  /**
   * Makes the search pass over the messages that clients of an awaited node may hold or own: those below that position,
   * and those with a group. With position 0, the search passes over nothing, and examines the skipped messages again.
   */
  passOverBelow(position: number): void {
    if (position < this.#heldBelow) this.views.restartAll();
    this.#heldBelow = position;
  }

  /** See `MessageGroups.noteInFlight`. */
  noteInFlight(found: MessageListView, consumer: Consumer | null): void {
    if (found.group === 0) return;
    this.#getOrCreateGroups.noteInFlight(found, consumer);
    if (consumer !== null) this.#getOrCreateHeads()?.noteHeld(consumer);
  }

  /** Notes that the message leaves the queue. The call does not search the queue's list. */
  noteRemoving(found: MessageListView): void {
    if (this.#heads && found.group !== 0 && this.#heads.noteRemoving(found)) this.#ports.wake();
    if (!this.#holdsBackStalled) return;
    // This may be that returned message, which has expired or is deleted before a healthy consumer had room for it.
    this.#holdsBackStalled = false;
    this.#ports.wake();
  }

  /** Null unless the queue has groups with `strictGroupOrder`. */
  get heads(): GroupHeads | null {
    return this.#heads ?? null;
  }

  /** Follows a change of `strictGroupOrder`. */
  handlePolicyChange(): void {
    if (this.#heads === undefined || this.#ports.hasStrictGroups() === (this.#heads !== null)) return;
    this.#heads = undefined;
    const heads = this.#getOrCreateHeads();
    // The policy has just begun. The messages that consumers hold already must block their groups from now on.
    for (const consumer of heads === null ? [] : this.#ports.consumers) {
      for (const position of consumer.unacknowledged(this.#list))
        if (this.#list.find(position) && this.#list.group !== 0) heads!.noteHeld(consumer);
    }
    this.views.restartAll();
    this.#ports.wake();
  }

  /** Notes that the message is being returned. */
  noteReturning(found: MessageListView): void {
    if (found.group !== 0) this.#groups?.noteReturning(found);
  }

  /** Notes that the return of the message has had no effect, so that the message stays with its consumer. */
  endReturning(found: MessageListView): void {
    if (found.group !== 0) this.#groups?.endReturning(found);
  }

  /** Notes that the message is no longer in flight. The call does not search the queue's list. */
  endInFlight(found: MessageListView): void {
    if (found.group === 0) return;
    this.#groups?.endInFlight(found);
    this.#heads?.endInFlight(found);
  }

  /** See `MessageGroups.exclude`. */
  excludeFromGroup(found: MessageListView): void {
    if (found.group !== 0) this.#groups?.exclude(found);
  }

  /** Notes that the consumer gets deliveries from now on. */
  addConsumer(consumer: Consumer): void {
    this.#groups?.addConsumer(consumer);
  }

  /** See `MessageGroups.offerAgain`. */
  offerGroupsAgain(owner: Consumer): void {
    this.#groups?.offerAgain(owner);
  }

  /** See `MessageGroups.restore`. */
  restoreGroup(consumer: Consumer, key: number): void {
    this.#getOrCreateGroups.restore(consumer, key);
  }

  /** See `MessageGroups.move`. */
  moveGroup(from: Consumer, key: number): void {
    this.#groups?.move(from, key, (consumer) => this.isHealthy(consumer));
  }

  /** Notes that some consumers are no longer active. */
  releaseInactive(): void {
    this.#groups?.releaseInactive();
  }

  /** Notes that the consumer is gone. */
  removeConsumer(consumer: Consumer): void {
    this.#groups?.removeConsumer(consumer);
    this.views.leave(consumer.view);
  }

  /** The owner of the message's group; null: none. */
  groupOwner(found: MessageListView): Consumer | null {
    return this.#groups?.findOwner(found) ?? null;
  }

  /** Counts the messages reserved for the consumer by their groups. */
  countReserved(consumer: Consumer): number {
    return this.#groups?.countReserved(consumer) ?? 0;
  }

  /** True for a client that receives messages whenever it has capacity, and does not hang. */
  isHealthy(consumer: Consumer): boolean {
    return consumer.isClient && !consumer.hangs && this.#ports.isActive(consumer);
  }

  /** See `MessageGroups.checkInFlight`. */
  checkGroups(inFlight: ReadonlyMap<number, number>): void {
    assert(this.#groups !== null || inFlight.size === 0, 'a message of an unknown group is in flight');
    this.#groups?.checkInFlight(inFlight);
    this.#heads?.checkHeads();
  }

  #getOrCreateHeads(): GroupHeads | null {
    if (this.#heads === undefined)
      this.#heads = this.#ports.hasStrictGroups() ? new GroupHeads(this.#list, this.views) : null;
    return this.#heads;
  }

  get #getOrCreateGroups(): MessageGroups {
    const { consumers, isActive, groupRoom: room, wake } = this.#ports;
    return (this.#groups ??= new MessageGroups({
      list: this.#list,
      views: this.views,
      room,
      wake,
      consumers,
      isActive,
      selects: (view) => this.#select(view),
      mayExamine: (view) => this.#mayExamine(view),
    }));
  }

  /**
   * Decides whether the asking consumer receives the free message that the list has found. `pass` skips the message,
   * `wait` pauses the search at it, and `stop` ends the search before it. `admit` comes last, because it can give the
   * message's group to the consumer.
   */
  readonly #examine: ExamineMessage = (list) => {
    // During early deliveries: see `passOverBelow`. Each skipped message uses up a little of the search's time slice.
    if (this.#heldBelow !== 0 && (list.position < this.#heldBelow || list.group !== 0))
      return this.#ports.selectorScan.mayStep(this.#queue) ? cursorDecision.pass : cursorDecision.wait;
    const { view, ackTimeout } = this.#consumer!;
    // The consumer's first reserved message precedes this one, so `find` takes that instead.
    if (this.#firstPriority !== -1 && this.#isBehindFirst(list.priority, list.position)) return cursorDecision.stop;
    const heads = list.group === 0 ? null : this.#getOrCreateHeads();
    let found: ReturnType<ExamineMessage> = heads === null ? this.#select(view) : this.#selectHead(view, heads);
    if (found === cursorDecision.take && ackTimeout !== null) found = this.#leaveToHealthy(this.#consumer!);
    if (found === cursorDecision.take && list.group !== 0) found = this.#getOrCreateGroups.admit(this.#consumer!);
    if (found === cursorDecision.wait) {
      view.stoppedAtPriority = list.priority;
      view.stoppedAtPosition = list.position;
    }
    return found;
  };

  /**
   * Like `#select`, with `strictGroupOrder`. A returned message blocks its group while it waits for its redelivery. A
   * message that its producer has delayed does not block its group before it is due.
   */
  #selectHead(view: SelectorView, heads: GroupHeads): CursorDecision<'take' | 'pass' | 'wait'> {
    // `heads.admit` makes the first message that it sees of a group the head, and the others wait. For a returned
    // message it runs before the checks of time and selector, so that such a message blocks its group even if it fails
    // them.
    const isBehindHead = this.#list.wasDelivered && !heads.admit();
    if (!isBehindHead) {
      const selected = this.#select(view);
      if (selected !== cursorDecision.take || heads.admit()) return selected;
    }
    return this.#mayExamine(view) ? cursorDecision.pass : cursorDecision.wait;
  }

  /** Charges one examined message to the view's round and to the time slice. False: the search must pause. */
  #mayExamine(view: SelectorView): boolean {
    return this.views.mayExamine(view) && this.#ports.selectorScan.mayStep(this.#queue);
  }

  /**
   * A stalled consumer would hold a returned message for another timeout. If the list has found such a message, and a
   * healthy consumer selects it, the result is `stop`. The stalled consumer still gets new messages, because only a
   * settlement shows that it has recovered.
   */
  #leaveToHealthy(consumer: Consumer): CursorDecision<'take' | 'wait' | 'stop'> {
    if (!consumer.hangs || !this.#list.wasDelivered) return cursorDecision.take;
    // The stalled consumer owns the message's group, so no other consumer would take the message.
    if (this.groupOwner(this.#list.found) === consumer) return cursorDecision.take;
    for (const other of this.#ports.consumers) {
      const selected = this.isHealthy(other) ? this.#select(other.view) : cursorDecision.pass;
      if (selected === cursorDecision.pass) continue;
      if (selected === cursorDecision.wait) return selected;
      this.#holdsBackStalled = true;
      return cursorDecision.stop;
    }
    return cursorDecision.take;
  }

  /** Whether that place in the queue comes after the first message that is reserved for the asking consumer. */
  #isBehindFirst(priority: number, position: number): boolean {
    return priority < this.#firstPriority || (priority === this.#firstPriority && this.#firstPosition < position);
  }

  /** Whether the message that the list has found is due, and matches the view's selector. Groups play no part here. */
  #select(view: SelectorView): CursorDecision<'take' | 'pass' | 'wait'> {
    const { found } = this.#list;
    if (found.mayHaveTimes && !this.#ports.isDeliverable(found))
      return this.#ports.selectorScan.mayStep(this.#queue) ? cursorDecision.pass : cursorDecision.wait;
    if (view.filter === null) return cursorDecision.take;
    return this.views.mayExamine(view)
      ? this.#ports.selectorScan.examine(this.#queue, view.filter)
      : cursorDecision.wait;
  }
}
