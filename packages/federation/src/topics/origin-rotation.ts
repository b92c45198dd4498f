import type { WaitingForward } from '@lockstep/core';

/** Limits two kinds of work in one turn of the event loop: assigning messages to groups, and searching in groups. */
const examinedPerTurnMax = 2500;
/** Each group reads the whole queue, so further origins join the last group. */
const groupsMax = 16;
/** About how many bytes the link's protocol adds to each message. */
const transferBytes = 300;

/** Brokers whose published messages must stay in order among each other, and so have one share of the link. */
interface Group {
  /** The group's waiting messages lie between these log positions, both included. The range can be empty. */
  from: number;
  last: number;
  /** The time on `OriginRotation.#byteClock` at which the group's next message is due. */
  dueAt: number;
}

const emptyRange = { from: 1, last: 0 };
/** The origin of the messages that were published at this broker. No broker has this id. */
const localOrigin = '';

/** A forward queue, as one link reads it. */
export interface QueueReading {
  /** Returns the first message at or after that position. */
  next(from: number): WaitingForward | null;
  /** Whether later messages need not wait for this one, because it is leaving the queue or is too large to be sent. */
  isOutOfOrder(message: WaitingForward): boolean;
}

/** Returns the broker at which the message was published. */
function originOf({ path }: WaitingForward): string {
  return path[0] ?? localOrigin;
}

/**
 * Shares a slow link fairly (ADR 0061). The topic messages for one broker wait in one *forward queue*, and each has an
 * *origin*: the broker at which it was published. While the queue has a backlog, each origin gets the same bytes.
 *
 * Invariant: no message overtakes one of its own origin or of its own topic. Origins that publish to the same topic
 * therefore form one group, and only the oldest message of a group is ever chosen.
 *
 * For example, the queue for Lyon has the prices p1 to p900 from Paris, with 4 KB each. The alerts a1 to a20 from Nice
 * follow, with 100 bytes each. With `transferBytes`, a price costs as much as 11 alerts, so the link sends p1, a1 to
 * a11, p2, a12 to a20, p3, p4 and so on.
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
  /** One origin of each topic, to find origins that share a topic. Null until a second origin appears. */
  #originOfTopic: Map<string, string> | null = null;
  /** The messages before this position belong to groups. */
  #assignedBefore = 0;
  /**
   * A virtual clock that counts bytes, as in fair queueing: the `dueAt` of the group that has sent last. No group
   * counts as due before this time, so a group saves up no share while it has no messages.
   */
  #byteClock = 0;
  /** The positions that the link has chosen in this turn. The queue still has them. */
  readonly #chosen = new Set<number>();
  /** The messages that `#findOldest` may still pass over in this turn. */
  #searchStepsLeft = 0;

  constructor(queue: QueueReading) {
    this.#queue = queue;
  }

  /** The number of remembered topics, including those whose messages are gone. */
  get topicCount(): number {
    return this.#originOfTopic?.size ?? 0;
  }

  /**
   * Assigns new messages to groups. Call it when the link has proposed to take the chosen messages from the queue.
   * Returns true if it has stopped before the end of the queue, and so needs another turn.
   */
  endTurn(): boolean {
    this.#chosen.clear();
    this.#searchStepsLeft = examinedPerTurnMax;
    for (let left = examinedPerTurnMax; left > 0; left--) {
      const message = this.#queue.next(this.#assignedBefore);
      if (message === null) return false;
      this.#assignedBefore = message.position + 1;
      this.#assign(message);
    }
    return true;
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
    this.#byteClock = this.#dueAtOf(group);
    group.dueAt = this.#byteClock + message.bytes + transferBytes;
  }

  isChosen({ position }: WaitingForward): boolean {
    return this.#chosen.has(position);
  }

  /**
   * Returns a message that must go before `next`, the link's next message in log order; null: there is none. A group
   * can overtake if it is due before the group of `next`, and its oldest message may be sent. The earliest such group
   * wins.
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
   * Whether the message is the oldest of its group, and so may overtake other groups. The link asks this when another
   * forward queue sends the same message early, because one copy could then serve this queue too.
   */
  hasAsOldest(message: WaitingForward): boolean {
    const group = this.#groupOfOrigin.get(originOf(message));
    return group !== undefined && this.#groups.length > 1 && this.#findOldest(group)?.position === message.position;
  }

  #dueAtOf(group: Group): number {
    return Math.max(group.dueAt, this.#byteClock);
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
    const isSecondOrigin = known === undefined && this.#groups.length > 0 && this.#originOfTopic === null;
    if (isSecondOrigin) return this.#restartWithTopics();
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
    if (this.#groups.length < groupsMax) this.#groups.push({ ...emptyRange, dueAt: 0 });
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
  const isEmpty = group.from > group.last;
  group.from = isEmpty ? from : Math.min(group.from, from);
  group.last = Math.max(group.last, last);
}
