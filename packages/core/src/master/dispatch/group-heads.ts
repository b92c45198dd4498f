import { assert } from '@lockstep/kernel';
import type { MessageListView } from '../../state/messages/message-list.ts';
import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import type { Consumer } from './consumer.ts';
import { groupsMax } from './group-room.ts';
import { keyWithoutFlag } from './message-groups.ts';
import { noHolder } from './message-holder.ts';
import { QueuePlaces } from './queue-places.ts';
import type { SelectorViews } from './selector-views.ts';

type Taker = 'client' | 'link';

interface HeadedGroup {
  readonly key: number;
  /**
   * The position of the head. When that message leaves the queue, the position stays until the next call of `advance`.
   */
  head: number;
  headPriority: number;
  /** `client`: a client holds the head, or has returned it. `link`: the head is being bound to a link. */
  takenBy: Taker | null;
  /** The later messages that views have found; null: none. Some may be gone, or listed twice. */
  behind: QueuePlaces | null;
}

/** Stale positions tolerated for all groups, beyond twice the queue's length. */
const stalePositionsMax = 64;

/**
 * The policy `strictGroupOrder`: only one message of a group, its *head*, can be delivered. That message stays the head
 * until it leaves the queue, also while it is returned or delayed. As without the policy, `MessageGroups` chooses the
 * consumer of the group.
 *
 * A message leaves the queue when it is bound to a link, and comes back if the other broker refuses it. For example, a1
 * and a2 come back while a3 is the head. An older message therefore replaces a head that nobody has taken.
 *
 * A new master finds the heads again. Attaching nodes report the heads that their clients hold. A head that was
 * returned has kept its position, so a `SelectorView` meets it before the later messages of its group.
 */
export class GroupHeads {
  readonly #list: QueueMessages;
  readonly #views: SelectorViews;
  /** By the group's key, without the flag by which a message closes its group (`keyWithoutFlag`). */
  readonly #groups = new Map<number, HeadedGroup>();
  /** Groups whose head has left the queue. */
  readonly #headless = new Set<HeadedGroup>();
  /** The total size of all `behind`. */
  #listed = 0;
  /**
   * True if the number of groups has reached `groupsMax`, so that the views have passed over the messages of further
   * groups. No new group may begin until the views have restarted. Otherwise a later message could become the head of
   * its group, and overtake a skipped one.
   */
  #isFull = false;

  constructor(list: QueueMessages, views: SelectorViews) {
    this.#list = list;
    this.#views = views;
  }

  /** The number of groups in which messages wait behind the head. */
  countBlocked(): number {
    let blocked = 0;
    for (const { behind } of this.#groups.values()) if (behind !== null && behind.size > 0) blocked++;
    return blocked;
  }

  /** Returns the position of the head for which the given message waits; null: it waits for none. */
  findBlocking({ position, group }: MessageListView): number | null {
    const head = this.#groups.get(keyWithoutFlag(group))?.head ?? position;
    return head === position ? null : head;
  }

  /**
   * Whether the message that the list has found is a head, or becomes one. If not, the message is offered again when it
   * has become the head.
   */
  admit(): boolean {
    const { found, priority } = this.#list;
    this.#isFull ||= this.#groups.size >= groupsMax;
    const group = this.#groups.get(keyWithoutFlag(found.group));
    if (this.#isFull && group === undefined) return false;
    // An older message has come back, and replaces the head that nobody has taken.
    if (group?.takenBy === null && found.position < group.head && priority >= group.headPriority) {
      this.#putBehind(group, group.headPriority, group.head);
      group.head = found.position;
      group.headPriority = priority;
    }
    return this.#enter(found, priority);
  }

  /**
   * Notes that a consumer holds the message that the list has found. A message that was delivered before the policy
   * applied may not be its group's head. The group then waits for that message too.
   */
  noteHeld({ isClient }: Consumer): void {
    const { found, priority } = this.#list;
    if (this.#enter(found, priority))
      this.#groups.get(keyWithoutFlag(found.group))!.takenBy = isClient ? 'client' : 'link';
  }

  /**
   * Notes that the message is no longer in flight. A head that a link has not taken after all can be replaced again.
   * One that a client has had stays the head, because it is to be retried first. The call does not search the list.
   */
  endInFlight({ position, group: value }: MessageListView): void {
    const group = this.#groups.get(keyWithoutFlag(value));
    if (group?.head === position && group.takenBy === 'link') group.takenBy = null;
  }

  /** Makes the message the head of a new group, or lists it behind its group's head. True: it is the head. */
  #enter({ position, group: value }: MessageListView, priority: number): boolean {
    const key = keyWithoutFlag(value);
    const group = this.#groups.get(key);
    if (group === undefined)
      this.#groups.set(key, { key, head: position, headPriority: priority, takenBy: null, behind: null });
    if (group === undefined || group.head === position) return true;
    this.#putBehind(group, priority, position);
    return false;
  }

  #putBehind(group: HeadedGroup, priority: number, position: number): void {
    (group.behind ??= new QueuePlaces()).push(priority, position);
    this.#listed++;
  }

  /**
   * Call it when the message leaves the queue. True: the message was a head, and `advance` must follow. The call does
   * not search the list.
   */
  noteRemoving({ position, group: value }: MessageListView): boolean {
    const group = this.#groups.get(keyWithoutFlag(value));
    if (group?.head !== position) return false;
    this.#headless.add(group);
    return true;
  }

  /** Offers the successors of the heads that have left. */
  advance(): void {
    if (this.#listed > 2 * this.#list.length + stalePositionsMax) this.#dropStale();
    for (const group of this.#headless) this.#replaceHead(group);
    this.#headless.clear();
    // A restart examines the whole queue again, so it waits until there is room for many groups.
    if (!this.#isFull || this.#groups.size > groupsMax / 2) return;
    this.#isFull = false;
    this.#views.restartAll();
  }

  #replaceHead(group: HeadedGroup): void {
    const { behind } = group;
    while (behind !== null && behind.size > 0) {
      const { priority, position } = behind;
      behind.pop();
      this.#listed--;
      if (!this.#list.find(position)) continue;
      group.head = position;
      group.headPriority = priority;
      // A client may have got the message before the policy applied.
      group.takenBy = this.#list.holder === noHolder ? null : 'client';
      return this.#views.makeReady(priority, position);
    }
    this.#groups.delete(group.key);
  }

  /**
   * Removes duplicates and departed messages from all `behind`. Duplicates arise because each view adds the messages
   * that it finds, and adds them again when it restarts.
   */
  #dropStale(): void {
    this.#listed = 0;
    for (const { behind } of this.#groups.values()) {
      behind?.retain((position) => this.#list.find(position));
      this.#listed += behind?.size ?? 0;
    }
  }

  /** For `checkDispatch`. */
  checkHeads(): void {
    for (const group of this.#groups.values())
      assert(this.#headless.has(group) || this.#list.find(group.head), 'a group waits for a message that is gone');
  }
}
