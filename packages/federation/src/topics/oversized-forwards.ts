import type { ForwardQueue, MasterForwards, OversizedMessages, WaitingForward } from '@lockstep/core';

/** The pause before an attempt. It doubles with each attempt that fails, up to `pauseMsMax`. */
const firstPauseMs = 1000;
const pauseMsMax = 30_000;
/** If the last messages of a group were tried and have not come back within this time, they count as accepted. */
const staleMs = 5000;
/** Messages that one entry of the log deletes. */
const droppedPerEntryMax = 4000;

/** The oversized messages of one topic in one queue. */
interface Group {
  readonly queue: string;
  readonly destination: string;
  readonly broker: string;
  /** The log positions of the messages, in the order of their next attempts. */
  readonly positions: Set<number>;
  /** The size of the largest message that the group has had. */
  bytesMax: number;
  /** The pause after the last failed attempt. */
  pauseMs: number;
  /** When `takeDue` next releases messages of the group, or forgets the group if it has none. */
  dueMs: number;
  /** The number of messages in the *open* attempt, which has not failed so far; 0: no attempt is open. */
  tried: number;
}

/**
 * Topic messages that are too large for a link or a broker. They cannot become dead letters, so they stay in their
 * *forward queue*, where messages wait for that broker, while later ones overtake them. They are tried again, in case a
 * limit was raised.
 *
 * For example, 7 messages of one topic are too large. After 1 s, `takeDue` releases one. It comes back (`add`), so the
 * pause doubles. Once an attempt does not come back, the next ones release 2 and then 4 messages.
 *
 * Invariant: links pass over a message exactly while it is in a group's `positions`. A new master knows no groups, and
 * finds the messages again when it tries to send them.
 */
export class OversizedForwards {
  readonly #forwards: MasterForwards;
  /** By queue and topic. */
  readonly #groups = new Map<string, Group>();
  /** When `takeDue` has work; Infinity: never. */
  dueMs: number = Infinity;

  constructor(forwards: MasterForwards) {
    this.#forwards = forwards;
  }

  has(queue: string, { destination, position }: WaitingForward): boolean {
    return this.#groups.size > 0 && this.#groups.get(`${queue} ${destination}`)?.positions.has(position) === true;
  }

  /** Notes a message that is too large. If its group has an open attempt, that attempt counts as failed. */
  add({ name: queue, broker }: ForwardQueue, { destination, position, bytes }: WaitingForward, nowMs: number): void {
    const key = `${queue} ${destination}`;
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = {
        queue,
        destination,
        broker,
        positions: new Set(),
        bytesMax: 0,
        pauseMs: firstPauseMs,
        dueMs: nowMs + firstPauseMs,
        tried: 0,
      };
      this.#groups.set(key, group);
    } else if (group.tried > 0) {
      group.pauseMs = Math.min(group.pauseMs * 2, pauseMsMax);
      group.dueMs = nowMs + group.pauseMs;
      group.tried = 0;
    }
    group.positions.add(position);
    group.bytesMax = Math.max(group.bytesMax, bytes);
    this.dueMs = Math.min(this.dueMs, group.dueMs);
  }

  /**
   * Forgets the messages that the links should try again, and returns them. A group that is due releases one message,
   * or twice as many as last time if none of those has come back. A group that is due and empty is deleted.
   */
  takeDue(nowMs: number): readonly { readonly queue: string; readonly position: number }[] {
    if (nowMs < this.dueMs) return [];
    const due: { queue: string; position: number }[] = [];
    this.dueMs = Infinity;
    for (const [key, group] of this.#groups) {
      if (group.dueMs <= nowMs) {
        const attemptSize = group.tried === 0 ? 1 : 2 * group.tried;
        const attempt = this.#listRemaining(group).slice(0, attemptSize);
        if (attempt.length === 0) {
          this.#groups.delete(key);
          continue;
        }
        for (const position of attempt)
          if (group.positions.delete(position)) due.push({ queue: group.queue, position });
        group.tried = attempt.length;
        group.dueMs = nowMs + (group.positions.size === 0 ? staleMs : firstPauseMs);
      }
      this.dueMs = Math.min(this.dueMs, group.dueMs);
    }
    return due;
  }

  /** Describes the groups for operators. The messages of an open attempt still count. */
  list(): readonly OversizedMessages[] {
    return [...this.#groups.values()].flatMap((group) => {
      const { destination, broker, tried, bytesMax } = group;
      const messages = this.#listRemaining(group).length + tried;
      return messages === 0 ? [] : [{ destination, broker, messages, bytesMax }];
    });
  }

  /**
   * Deletes the queue's oversized messages, and returns their number. Null: an attempt is still open (`tried`), or the
   * log accepts nothing. In the second case, some messages may be deleted already.
   */
  discard(queue: string): number | null {
    const groups = [...this.#groups].filter(([, group]) => group.queue === queue);
    if (groups.some(([, { tried }]) => tried > 0)) return null;
    let count = 0;
    for (const [key, group] of groups) {
      const positions = this.#listRemaining(group).toSorted((one, other) => one - other);
      count += positions.length;
      while (positions.length > 0)
        if (!this.#forwards.drop(group.queue, positions.splice(0, droppedPerEntryMax), 'purged')) return null;
      this.#groups.delete(key);
    }
    return count;
  }

  /**
   * Returns the group's positions that are still in the queue. Expiry, limits and operators remove messages without
   * notice.
   */
  #listRemaining({ queue, positions }: Group): readonly number[] {
    for (const position of positions)
      if (this.#forwards.next(queue, position)?.position !== position) positions.delete(position);
    return [...positions];
  }
}
