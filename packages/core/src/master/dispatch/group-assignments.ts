import { AnnotatedPlaces } from './queue-places.ts';
import type { Consumer } from './consumer.ts';

/** A message group that is assigned to a consumer or has in-flight messages. */
export interface MessageGroup {
  /**
   * A hash of the group's name (`groupKeyOf`). It is even, because a message uses the lowest bit to close its group.
   */
  readonly key: number;
  /** Null: the owner is gone, and its messages are being returned. */
  owner: Consumer | null;
  /** Becomes the owner as soon as no message of the group is in flight. */
  nextOwner: Consumer | null;
  /** Messages of the group that are unacknowledged or being settled. */
  inFlight: number;
  /**
   * Positions of messages that are being returned. No other message of the group is delivered before these are ready
   * again.
   */
  readonly returning: Set<number>;
  /** The highest position that was delivered. */
  latest: number;
  /**
   * True if the group loses its owner as soon as none of its messages is in flight. That happens when the producer has
   * closed the group, or when a waiting message matches only another consumer's selector.
   */
  isLeaving: boolean;
  /** Used since the last search for groups to evict. */
  isUsed: boolean;
}

/**
 * True if the group is about to go to another consumer. The present owner then gets the group's messages only when no
 * other message is available for it.
 */
export function isReassigned({ nextOwner, isLeaving }: MessageGroup): boolean {
  return nextOwner !== null || isLeaving;
}

/** One consumer's part of a queue's groups. */
interface ConsumerGroups {
  /** Groups that the consumer owns or is about to own, without those that are about to go to another consumer. */
  readonly groups: Set<MessageGroup>;
  /**
   * The first waiting position of each owned group, with the group's key; entries may be stale. `leaving` has these
   * positions for the groups that are about to go to another consumer.
   */
  readonly waiting: AnnotatedPlaces;
  readonly leaving: AnnotatedPlaces;
}

/** Notes which consumer owns which message groups of a queue, for `MessageGroups`. */
export class GroupAssignments {
  /**
   * Invariant: a group is in the `groups` of its `nextOwner`, or else of its `owner`, and of nobody else. For example, a
   * group that moves from A to B counts for B's share at once, although A still holds one of its messages.
   */
  readonly #byConsumer = new Map<Consumer, ConsumerGroups>();

  of(consumer: Consumer): ConsumerGroups | undefined {
    return this.#byConsumer.get(consumer);
  }

  /** Assigns the group to that consumer; null: to none. */
  assign(group: MessageGroup, consumer: Consumer | null): void {
    this.#remove(group.nextOwner ?? group.owner, group);
    group.owner = consumer;
    group.nextOwner = null;
    if (consumer !== null) this.#getOrCreate(consumer).groups.add(group);
  }

  /** Notes the first position that waits for the group's owner. */
  addWaiting(group: MessageGroup, priority: number, position: number): void {
    const { owner, key } = group;
    if (owner === null) return;
    const { waiting, leaving } = this.#getOrCreate(owner);
    (isReassigned(group) ? leaving : waiting).push(priority, position, key);
  }

  /**
   * Moves each peer's groups beyond the equal share to the newcomer. The newcomer becomes the owner of each such group
   * as soon as none of the group's messages is in flight.
   */
  claim(newcomer: Consumer, peers: readonly Consumer[]): readonly MessageGroup[] {
    let total = this.#countOf(newcomer);
    for (const peer of peers) total += this.#countOf(peer);
    const fairShare = Math.floor(total / (peers.length + 1));
    let wanted = fairShare - this.#countOf(newcomer);
    const claimed: MessageGroup[] = [];
    for (const peer of peers) {
      let surplus = Math.min(wanted, this.#countOf(peer) - fairShare);
      for (const group of surplus > 0 ? this.#byConsumer.get(peer)!.groups : []) {
        if (surplus-- === 0) break;
        claimed.push(group);
        wanted--;
      }
    }
    for (const group of claimed) this.reassign(group, newcomer);
    return claimed;
  }

  /** Whether the shares become more equal if one group goes from `owner` to `other`. */
  hasSurplus(owner: Consumer, other: Consumer): boolean {
    return this.#countOf(owner) > this.#countOf(other) + 1;
  }

  /** Makes the consumer the group's next owner. */
  reassign(group: MessageGroup, consumer: Consumer): void {
    this.#remove(group.nextOwner ?? group.owner, group);
    group.nextOwner = consumer;
    this.#getOrCreate(consumer).groups.add(group);
  }

  /** Removes a consumer that has no groups. */
  removeConsumer(consumer: Consumer): void {
    this.#byConsumer.delete(consumer);
  }

  #countOf(consumer: Consumer): number {
    return this.#byConsumer.get(consumer)?.groups.size ?? 0;
  }

  #getOrCreate(consumer: Consumer): ConsumerGroups {
    let groups = this.#byConsumer.get(consumer);
    if (groups === undefined) {
      groups = { groups: new Set(), waiting: new AnnotatedPlaces(), leaving: new AnnotatedPlaces() };
      this.#byConsumer.set(consumer, groups);
    }
    return groups;
  }

  #remove(consumer: Consumer | null, group: MessageGroup): void {
    if (consumer !== null) this.#byConsumer.get(consumer)?.groups.delete(group);
  }
}
