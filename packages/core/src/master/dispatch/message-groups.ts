import { assert } from '@lockstep/kernel';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import { GroupAssignments, isReassigned } from './group-assignments.ts';
import type { MessageGroup } from './group-assignments.ts';
import type { GroupRoom } from './group-room.ts';
import type { QueuePlaces } from './queue-places.ts';
import type { Consumer } from './consumer.ts';
import { noHolder } from './message-holder.ts';
import { cursorDecision } from './queue-cursors.ts';
import type { CursorDecision } from './queue-cursors.ts';
import type { SelectorView, SelectorViews } from './selector-views.ts';

/** Groups examined in one search for a group to evict. */
const evictionTriesMax = 32;
/** Groups examined in one search for a group that a pulling consumer may take over. */
const releaseTriesMax = 32;
/** Stale positions tolerated for one group and view, beyond twice the queue's length. */
const stalePositionsMax = 64;

/** The position of a message, and the key of its group. The key is odd if the message closes the group. */
type GroupedMessage = Pick<MessageListView, 'position' | 'group'>;

export interface MessageGroupsPorts {
  readonly list: QueueMessages;
  readonly views: SelectorViews;
  readonly room: GroupRoom;
  /** The queue may have messages to deliver. */
  readonly wake: () => void;
  readonly consumers: ReadonlySet<Consumer>;
  /** The consumer receives messages whenever it has capacity. */
  readonly isActive: (consumer: Consumer) => boolean;
  /** Returns whether the view selects the message that the list has found; the list still points to it afterwards. */
  readonly selects: (view: SelectorView) => CursorDecision<'take' | 'pass' | 'wait'>;
  /** False: the view has examined enough messages for this round. */
  readonly mayExamine: (view: SelectorView) => boolean;
}

/**
 * Assigns each message group (`JMSXGroupID`) to one consumer, its owner. The group changes its owner only while none of
 * its messages is in flight, which preserves their order. When a consumer's search (`SelectorView`) finds a message
 * whose group has another owner, the view keeps the message's position for that owner.
 *
 * For example, A owns the group x and holds x1, and B subscribes. `addConsumer` may give x to B as part of its share. B
 * is then only the `nextOwner`: x2 stays reserved for A, which takes it only if it has nothing else to do. When A
 * acknowledges x1, nothing of x is in flight, B becomes the owner, and B gets x2.
 *
 * A `MessageGroup` is in one of these states. `endInFlight` ends the last three when nothing of it is in flight.
 *
 *   state                    meaning
 *   only `owner`             The owner gets the group's messages.
 *   `returning` not empty    Besides any other state: nobody gets a message until these are back in the queue.
 *   `nextOwner`              The group will go to that consumer.
 *   `isLeaving`              The group will be forgotten, and goes to the consumer that gets its next message.
 *   no `owner`               The owner is gone, or the master itself settles a message. It will be forgotten too.
 *
 * Two indexes find the waiting messages. `SelectorView.waiting` has their positions, by group. `#assignments` has, for
 * each owner, the first such position of each of its groups. Both may have stale entries, which their readers skip.
 */
export class MessageGroups {
  readonly #ports: MessageGroupsPorts;
  /**
   * By key, the least recently examined first (`evict`). Invariants: every group with a message in flight is here, and
   * its `inFlight` counts exactly those messages; no owner is a consumer that is gone.
   */
  readonly #groups = new Map<number, MessageGroup>();
  /** Only this object changes the owners, so that it can list the groups of each consumer. */
  readonly #assignments = new GroupAssignments();
  /** Positions of the messages in flight that no group counts: see `exclude`. */
  readonly #excluded = new Set<number>();

  constructor(ports: MessageGroupsPorts) {
    this.#ports = ports;
  }

  get size(): number {
    return this.#groups.size;
  }

  /** Makes the list find the first message that waits for the consumer; false: none does. */
  findFirst(consumer: Consumer): boolean {
    return this.#findFirstIn(consumer, false);
  }

  /**
   * Like `findFirst`, for groups that are to go to another consumer. Their messages are delivered only if nothing else
   * is available.
   */
  findReassigned(consumer: Consumer): boolean {
    return this.#findFirstIn(consumer, true);
  }

  /** Removes the message that the list has found, the first that waits in that view. */
  dropFirstWaiting(view: SelectorView): void {
    view.waiting.get(keyWithoutFlag(this.#ports.list.group))?.pop();
  }

  /**
   * Decides about a group's message that the consumer's view has found. `pass`: the message waits for the group's
   * owner, or for the group's messages in flight.
   */
  admit(consumer: Consumer): CursorDecision<'take' | 'pass' | 'wait'> {
    const { list, isActive, selects } = this.#ports;
    const key = keyWithoutFlag(list.group);
    const group = this.#groups.get(key);
    if (group === undefined) {
      this.#assignments.assign(this.#add(key), consumer);
      return cursorDecision.take;
    }
    const { owner, inFlight } = group;
    // Nobody may overtake a message that is on its way back to the queue.
    if (group.returning.size > 0) return this.#keepForOwner(consumer.view, group);
    if (owner === consumer && !isReassigned(group)) return cursorDecision.take;
    // Another consumer owns the group. This one takes it over only if nothing of the group is in flight.
    if (owner !== null && owner !== consumer) {
      if (inFlight === 0 && !isActive(owner)) return this.#assign(group, consumer);
      // If the owner's selector rejects the message, the group must change its owner, or the message would wait for
      // ever.
      if (owner.view !== consumer.view && owner.view.filter !== null) {
        const selected = selects(owner.view);
        if (selected === cursorDecision.wait) return selected;
        if (selected === cursorDecision.pass && inFlight === 0) return this.#assign(group, consumer);
        group.isLeaving ||= selected === cursorDecision.pass;
      }
    }
    return this.#keepForOwner(consumer.view, group);
  }

  /**
   * Notes that the message went to the consumer. `consumer` null: nobody held the message, and it is in flight because
   * its settlement is.
   */
  noteInFlight({ position, group: value }: GroupedMessage, consumer: Consumer | null): void {
    const key = keyWithoutFlag(value);
    const group = this.#groups.get(key) ?? this.#add(key);
    group.inFlight++;
    group.isUsed = true;
    // After a fail-over, nodes report their messages in any order. The holder of the latest one is the owner.
    if (consumer === null || position < group.latest) return;
    group.latest = position;
    if (group.owner !== consumer) this.#assign(group, consumer);
    const closesGroup = value !== key;
    if (closesGroup) group.isLeaving = true;
  }

  /** Notes that the message is being returned. */
  noteReturning({ position, group }: GroupedMessage): void {
    if (!this.#excluded.has(position)) this.#groups.get(keyWithoutFlag(group))?.returning.add(position);
  }

  /** Notes that the return has ended: the message is ready again or stays with its consumer. Returns its group. */
  endReturning({ position, group: value }: GroupedMessage): MessageGroup | undefined {
    const group = this.#groups.get(keyWithoutFlag(value));
    if (group?.returning.delete(position) === true && group.returning.size === 0) {
      // While the return was in flight, other views have kept the group's further messages for the owner, without
      // checking that the owner's selector matches them. These views must examine the kept messages again.
      this.#offerToAllViews(group, group.owner?.view ?? null);
      this.#updateFirstWaiting(group);
    }
    return group;
  }

  /** Notes that the message is no longer in flight. The call does not search the queue's list. */
  endInFlight(message: GroupedMessage): void {
    if (this.#excluded.size > 0 && this.#excluded.delete(message.position)) return;
    const group = this.endReturning(message);
    if (group === undefined || --group.inFlight > 0) return;
    const { owner, nextOwner } = group;
    const stays = owner !== null && !owner.isStalled && this.#ports.isActive(owner);
    if (nextOwner !== null) this.#assign(group, nextOwner);
    else if (!stays || group.isLeaving) this.#forget(group);
  }

  /**
   * For a message of a draining consumer that hands its groups over. The message stays in flight, but its group does
   * not wait for it.
   */
  exclude(message: GroupedMessage): void {
    this.endInFlight(message);
    this.#excluded.add(message.position);
  }

  /**
   * Gives a consumer that has just become active its fair share of the groups; of these, the groups without in-flight
   * messages change their owner at once. A pulling consumer may never ask for their messages, and gets its share by
   * `releaseFor` instead.
   */
  addConsumer(consumer: Consumer): void {
    if (consumer.pull !== null) return;
    const peers = [...this.#ports.consumers].filter((candidate) => this.#sharesWith(candidate, consumer));
    for (const group of this.#assignments.claim(consumer, peers)) {
      if (group.inFlight === 0) this.#assign(group, consumer);
    }
  }

  /**
   * Call it when a pull has found nothing. Looks for a group whose messages wait for an owner with more than its share.
   * True: that group is forgotten, so that the pull gets it with its next message. A group with messages in flight
   * begins to leave instead, but only one for each owner: an owner whose groups are all leaving would go on with all.
   */
  releaseFor(puller: Consumer): boolean {
    const { waiting } = puller.view;
    for (let tries = Math.min(waiting.size, releaseTriesMax); tries > 0 && waiting.size > 0; tries--) {
      const [key, places] = waiting.entries().next().value!;
      // The next search begins with other groups.
      waiting.delete(key);
      if (!this.#findFreeIn(places)) continue;
      waiting.set(key, places);
      const group = this.#groups.get(key);
      const owner = group?.owner ?? null;
      if (group === undefined || owner === null) continue;
      if (!this.#sharesWith(owner, puller) || !this.#assignments.hasSurplus(owner, puller)) continue;
      if (group.inFlight === 0) {
        this.#forget(group);
        return true;
      }
      if (isReassigned(group) || this.findReassigned(owner)) continue;
      group.isLeaving = true;
      this.#updateFirstWaiting(group);
    }
    return false;
  }

  /** A consumer takes groups only from consumers with its selector, and never from one with a higher priority. */
  #sharesWith(owner: Consumer, taker: Consumer): boolean {
    return (
      owner !== taker &&
      owner.view === taker.view &&
      owner.attributes.priority <= taker.attributes.priority &&
      this.#ports.isActive(owner)
    );
  }

  /**
   * Call it when the selectors behind a link have changed. The other views then examine again the messages that they
   * have kept for `owner`, the link's consumer.
   */
  offerAgain(owner: Consumer): void {
    for (const group of this.#assignments.of(owner)?.groups ?? []) {
      if (group.owner === owner) this.#offerToAllViews(group, owner.view);
    }
  }

  /** Gives the consumer a group that it had under the previous master, unless another consumer has it by now. */
  restore(consumer: Consumer, key: number): void {
    if (!this.#groups.has(key)) this.#assignments.assign(this.#add(key), consumer);
  }

  /**
   * Takes a group from its owner after a timeout, as soon as the group's messages have returned. The group goes to the
   * next healthy consumer with the same selector that does not pull, in the order of subscription.
   */
  move(owner: Consumer, key: number, isHealthy: (consumer: Consumer) => boolean): void {
    const group = this.#groups.get(key);
    if (group?.owner !== owner) return;
    const all = [...this.#ports.consumers];
    const index = all.indexOf(owner);
    const others = [...all.slice(index + 1), ...all.slice(0, index)];
    const peer = others.find((other) => other.view === owner.view && other.pull === null && isHealthy(other));
    if (peer === undefined) group.isLeaving = true;
    else this.#assignments.reassign(group, peer);
  }

  /**
   * Releases the groups of consumers that are gone, stalled or otherwise inactive, except the groups that have messages
   * in flight.
   */
  releaseInactive(): void {
    const { isActive } = this.#ports;
    for (const group of [...this.#groups.values()]) {
      const { owner, nextOwner, inFlight } = group;
      // The move is called off, and the group stays with its owner.
      if (nextOwner !== null && !isActive(nextOwner)) {
        this.#assignments.assign(group, owner);
        this.#updateFirstWaiting(group);
      }
      if (owner === null || (isActive(owner) && !owner.isStalled)) continue;
      if (inFlight === 0) this.#forget(group);
      else if (owner.isGone) this.#assignments.assign(group, null);
    }
  }

  removeConsumer(consumer: Consumer): void {
    this.releaseInactive();
    this.#assignments.removeConsumer(consumer);
  }

  /** The owner of the message's group, if the group is reserved for it. */
  findOwner({ group }: GroupedMessage): Consumer | null {
    const found = group === 0 ? undefined : this.#groups.get(keyWithoutFlag(group));
    return found?.owner ?? null;
  }

  /** Counts the free messages that wait for the consumer. */
  countReserved(consumer: Consumer): number {
    let reserved = 0;
    for (const { owner, key } of this.#groups.values()) {
      const waiting = owner === consumer ? consumer.view.waiting.get(key) : undefined;
      if (waiting === undefined) continue;
      waiting.retain((position) => this.#isFree(position));
      reserved += waiting.size;
    }
    return reserved;
  }

  /** For `checkDispatch`. `inFlight`: the group of each message that is in flight and not set aside, by position. */
  checkInFlight(inFlight: ReadonlyMap<number, number>): void {
    for (const position of this.#excluded) assert(inFlight.has(position), 'an excluded message is not in flight');
    const counts = new Map<number, number>();
    for (const [position, value] of inFlight) {
      const key = keyWithoutFlag(value);
      if (!this.#excluded.has(position)) counts.set(key, (counts.get(key) ?? 0) + 1);
    }
    for (const [key, count] of counts)
      assert(this.#groups.get(key)?.inFlight === count, 'a group miscounts its messages in flight');
    for (const group of this.#groups.values()) {
      assert(group.inFlight === 0 || counts.has(group.key), 'a group counts messages that are not in flight');
      assert(group.returning.size <= group.inFlight, 'a group waits for a return that has ended');
      assert(group.owner?.isGone !== true, 'a group belongs to a consumer that is gone');
    }
  }

  /** Returns whether the message exists and has no holder. The list has then found it. */
  #isFree(position: number): boolean {
    const { list } = this.#ports;
    return list.find(position) && list.holder === noHolder;
  }

  /**
   * Makes the list find the consumer's first waiting message, and drops the stale entries before it. `leaving`: search
   * the groups that are `isReassigned` instead of the others.
   */
  #findFirstIn(consumer: Consumer, leaving: boolean): boolean {
    const share = this.#assignments.of(consumer);
    if (share === undefined) return false;
    const places = leaving ? share.leaving : share.waiting;
    while (places.position !== -1) {
      // The first entry: a position, noted with the key of its group. It is valid if the consumer may still have that
      // group's messages, and the position is still the group's first free one.
      const { position, firstNote: key } = places;
      const group = key === undefined ? undefined : this.#groups.get(key);
      const isEligible = group?.owner === consumer && group.returning.size === 0 && isReassigned(group) === leaving;
      const waiting = isEligible ? consumer.view.waiting.get(group.key) : undefined;
      if (waiting !== undefined && this.#findFreeIn(waiting) && waiting.position === position) return true;
      places.pop();
      if (waiting?.size === 0) consumer.view.waiting.delete(group!.key);
      // The entry was stale: another message of the group is first by now, or the group's move to another consumer has
      // begun or was called off. The group gets a new entry.
      else if (group?.owner === consumer && group.returning.size === 0) this.#updateFirstWaiting(group);
    }
    return false;
  }

  /** Makes the list find the first free message of these positions. */
  #findFreeIn(waiting: QueuePlaces): boolean {
    while (waiting.size > 0) {
      if (this.#isFree(waiting.position)) return true;
      waiting.pop();
    }
    return false;
  }

  /** Keeps the position of the message found by the list for the group's owner, in that view. */
  #keepForOwner(view: SelectorView, group: MessageGroup): CursorDecision<'pass' | 'wait'> {
    const { list, mayExamine } = this.#ports;
    if (!mayExamine(view)) return cursorDecision.wait;
    const { priority, position } = list;
    const waiting = view.waitingOf(group.key);
    waiting.push(priority, position);
    if (waiting.position === position && group.owner?.view === view)
      this.#assignments.addWaiting(group, priority, position);
    // In views that the owner does not use, positions remain after the owner has received the messages.
    if (waiting.size > 2 * list.length + stalePositionsMax) waiting.retain((candidate) => this.#isFree(candidate));
    return cursorDecision.pass;
  }

  /** Makes the consumer the owner at once, and has the other views examine the messages that they have kept. */
  #assign(group: MessageGroup, consumer: Consumer): CursorDecision<'take'> {
    this.#assignments.assign(group, consumer);
    group.isLeaving = false;
    this.#offerToAllViews(group, consumer.view);
    this.#updateFirstWaiting(group);
    return cursorDecision.take;
  }

  /** Notes the first message that waits for the owner in its view. */
  #updateFirstWaiting(group: MessageGroup): void {
    const waiting = group.owner?.view.waiting.get(group.key);
    if (waiting !== undefined && waiting.size > 0)
      this.#assignments.addWaiting(group, waiting.priority, waiting.position);
  }

  /** Makes the views examine the messages again that they have kept for the group's owner, except the view `except`. */
  #offerToAllViews({ key }: MessageGroup, except: SelectorView | null): void {
    const { views } = this.#ports;
    for (const view of views.all) {
      const waiting = view === except ? undefined : view.waiting.get(key);
      if (waiting === undefined) continue;
      view.waiting.delete(key);
      waiting.forEach((priority, position) => views.makeReadyFor(view, priority, position));
    }
  }

  #add(key: number): MessageGroup {
    this.#ports.room.take(this);
    const group = {
      key,
      owner: null,
      nextOwner: null,
      inFlight: 0,
      latest: 0,
      isLeaving: false,
      isUsed: true,
      returning: new Set<number>(),
    };
    this.#groups.set(key, group);
    return group;
  }

  #forget(group: MessageGroup): void {
    this.#assignments.assign(group, null);
    this.#groups.delete(group.key);
    this.#ports.room.release(this);
    this.#offerToAllViews(group, null);
  }

  /**
   * Called by `GroupRoom` when there are too many groups. Forgets one group that has no message in flight and has had
   * no delivery since the last search met it. Each other group that the search meets goes to the end of the map.
   */
  evict(): void {
    let tries = 0;
    for (const group of this.#groups.values()) {
      if (group.inFlight === 0 && !group.isUsed) {
        this.#forget(group);
        return this.#ports.wake();
      }
      group.isUsed = false;
      this.#groups.delete(group.key);
      this.#groups.set(group.key, group);
      if (++tries === evictionTriesMax) return;
    }
  }
}

/** Removes the flag that marks the closing message of the group. */
export function keyWithoutFlag(value: number): number {
  return value - (value % 2);
}
