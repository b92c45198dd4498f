import type { WaitingForward } from '@lockstep/core';

/** Messages that one turn assigns to groups, and that it examines to find the oldest of each group. */
const examinedPerTurnMax = 2500;
/** Each group reads the whole queue, so further origins join the last group. */
const groupsMax = 16;
/** About what a transfer needs on the line besides its message. */
const transferBytes = 300;

/** The origins whose messages keep their order among each other. With `from` above `last`, none of them waits. */
interface Group {
  /** Its messages that wait are between these positions, both included. */
  from: number;
  last: number;
  /** The value of `OriginRotation.#progress` at which its next message is due. */
  dueAt: number;
}

/** A forward queue, as one link reads it. */
export interface QueueReading {
  /** Returns the first message at or after that position. */
  next(from: number): WaitingForward | null;
  /** Whether later messages need not wait for this one, because it is leaving the queue or is too large to be sent. */
  isOutOfOrder(message: WaitingForward): boolean;
}

/** Returns the broker at which the message was published; empty: this one. */
function originOf({ path }: WaitingForward): string {
  return path[0] ?? '';
}

/**
 * Shares a slow link fairly (ADR 0061). The topic messages for one broker wait in one *forward queue*, and each has an
 * *origin*: the broker at which it was published. While the queue has a backlog, each origin gets the same bytes.
 *
 * Invariant: no message overtakes one of its own origin or of its own topic. Origins that publish to the same topic
 * therefore form one group, and only the oldest message of a group is ever chosen.
 *
 * For example, Nice keeps the prices p1 to p900 of Paris for Lyon, with 4 KB each. Its own alerts a1 to a20 follow,
 * with 100 bytes each. The link sends p1, a1 to a11, p2, a12 to a20, p3, p4 and so on.
 *
 * The link reads the queue in the order of log positions. Before it sends a message, it asks `findOvertaking` for one
 * that goes first, and reports its choice to `noteChosen`. A *turn* is one pass of the event loop, and ends with
 * `endTurn`.
 */
export class OriginRotation {
  readonly #queue: QueueReading;
  /** Invariant: each group of `#groupOfOrigin` is in this list, which has at most `groupsMax` groups. */
  #groups: Group[] = [];
  readonly #groupOfOrigin = new Map<string, Group>();
  /** One of the origins of each topic. Null: all messages so far have the same origin. */
  #originOfTopic: Map<string, string> | null = null;
  /** The messages before this position belong to groups. */
  #assignedBefore = 0;
  /**
   * A virtual clock in bytes: how much a group has sent that has never run out of messages. No group is due before it,
   * so a group saves up no share while it has no messages.
   */
  #progress = 0;
  /** The positions that the link has chosen in this turn. The queue still has them. */
  readonly #chosen = new Set<number>();
  /** The messages that `#findOldest` may still pass over in this turn. */
  #searchStepsLeft = 0;

  constructor(queue: QueueReading) {
    this.#queue = queue;
  }

  /** The topics that it remembers, including those whose messages are gone. */
  get topicCount(): number {
    return this.#originOfTopic?.size ?? 0;
  }

  /**
   * Call it when the link has proposed to take the chosen messages from the queue. It assigns new messages to groups.
   * False: more messages have to be assigned in the next turn.
   */
  endTurn(): boolean {
    this.#chosen.clear();
    this.#searchStepsLeft = examinedPerTurnMax;
    for (let left = examinedPerTurnMax; left > 0; left--) {
      const message = this.#queue.next(this.#assignedBefore);
      if (message === null) return true;
      this.#assignedBefore = message.position + 1;
      this.#assign(message);
    }
    return false;
  }

  /** A message has returned to the queue, or may be tried again. */
  noteReturn(message: WaitingForward): void {
    if (message.position < this.#assignedBefore) this.#assign(message);
  }

  /** The link sends the message. Its group is due again when the clock has advanced by the message's bytes. */
  noteChosen(message: WaitingForward): void {
    const group = this.#groupOfOrigin.get(originOf(message));
    // A single group shares the link with nobody, so its bytes need not be counted.
    if (group === undefined || this.#groups.length === 1) return;
    this.#chosen.add(message.position);
    this.#progress = this.#dueAtOf(group);
    group.dueAt = this.#progress + message.bytes + transferBytes;
  }

  isChosen({ position }: WaitingForward): boolean {
    return this.#chosen.has(position);
  }

  /**
   * Returns the message of another group that goes before the link's next one; null: none does. Of the groups that are
   * due strictly before that of `next`, and whose oldest message may be sent, the earliest wins.
   */
  findOvertaking(next: WaitingForward, maySend: (message: WaitingForward) => boolean): WaitingForward | null {
    const own = this.#groupOfOrigin.get(originOf(next));
    if (own === undefined) return null;
    let dueAt = this.#dueAtOf(own);
    let overtaking: WaitingForward | null = null;
    for (const group of this.#groups) {
      const oldest = this.#dueAtOf(group) < dueAt ? this.#findOldest(group) : null;
      if (oldest === null || !maySend(oldest)) continue;
      dueAt = this.#dueAtOf(group);
      overtaking = oldest;
    }
    return overtaking;
  }

  /**
   * A message for several brokers waits in several forward queues, and one copy on the link can serve them all. If the
   * link sends the message ahead of older ones in another queue, this queue shares the copy only if the message is the
   * oldest of its group here.
   */
  hasAsOldest(message: WaitingForward): boolean {
    const group = this.#groupOfOrigin.get(originOf(message));
    return group !== undefined && this.#groups.length > 1 && this.#findOldest(group)?.position === message.position;
  }

  #dueAtOf(group: Group): number {
    return Math.max(group.dueAt, this.#progress);
  }

  /**
   * Returns the group's oldest waiting message, and moves `from` up to it. Null: the group has no message, or the
   * search goes on in a later turn.
   */
  #findOldest(group: Group): WaitingForward | null {
    while (group.from <= group.last && this.#searchStepsLeft > 0) {
      const message = this.#queue.next(group.from);
      if (message !== null && message.position <= group.last && this.#waitsIn(group, message)) return message;
      group.from = (message?.position ?? group.last) + 1;
      this.#searchStepsLeft--;
    }
    return null;
  }

  #waitsIn(group: Group, message: WaitingForward): boolean {
    if (this.#groupOfOrigin.get(originOf(message)) !== group) return false;
    return !this.isChosen(message) && !this.#queue.isOutOfOrder(message);
  }

  /** Adds the message to the group of its origin, and joins the groups that turn out to share a topic. */
  #assign(message: WaitingForward): void {
    const { destination, position } = message;
    const origin = originOf(message);
    const known = this.#groupOfOrigin.get(origin);
    // The second origin has appeared, and no topics are recorded yet.
    if (known === undefined && this.#groups.length > 0 && this.#originOfTopic === null)
      return this.#restartWithTopics();
    const group = known ?? this.#addOrigin(origin);
    extend(group, position, position);
    const other = this.#originOfTopic?.get(destination);
    if (other === undefined) this.#originOfTopic?.set(destination, origin);
    else this.#merge(group, this.#groupOfOrigin.get(other)!);
  }

  /**
   * A second origin has appeared, so the assignment starts again and records the topics. Most backlogs have one origin,
   * and never need that memory.
   */
  #restartWithTopics(): void {
    this.#originOfTopic = new Map();
    this.#groups = [];
    this.#groupOfOrigin.clear();
    this.#assignedBefore = 0;
  }

  #addOrigin(origin: string): Group {
    if (this.#groups.length < groupsMax) this.#groups.push({ from: 1, last: 0, dueAt: 0 });
    const group = this.#groups.at(-1)!;
    this.#groupOfOrigin.set(origin, group);
    return group;
  }

  #merge(group: Group, other: Group): void {
    if (other === group) return;
    if (other.from <= other.last) extend(group, other.from, other.last);
    this.#groups = this.#groups.filter((one) => one !== other);
    for (const [origin, one] of this.#groupOfOrigin) if (one === other) this.#groupOfOrigin.set(origin, group);
  }
}

/** Widens the group's range to include these positions. */
function extend(group: Group, from: number, last: number): void {
  group.from = group.from > group.last ? from : Math.min(group.from, from);
  group.last = Math.max(group.last, last);
}
