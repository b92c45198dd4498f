import type { TopicForward } from '@lockstep/core';

import type { OversizedMessages } from './broker-links.ts';

/** The pause before the next attempt doubles with each one that fails. */
const pauseMs = 1000;
const pauseMsMax = 30_000;
/** If the last messages have not returned after this time, they have passed. */
const staleMs = 5000;

interface Group {
  readonly destination: string;
  readonly broker: string;
  /** In the order of their next attempts. */
  readonly messages: TopicForward[];
  bytesMax: number;
  pauseMs: number;
  dueMs: number;
  /** The number of messages in the last attempt; 0: one has returned since. */
  tried: number;
}

/**
 * Topic messages that are too large for a link or a broker. They cannot become dead letters, so they wait here while later
 * ones overtake them. One message of each topic is tried at a time, and twice as many as long as none returns. A new master
 * finds them by trying all.
 */
export class OversizedForwards {
  readonly #groups = new Map<string, Group>();
  /** When `takeDue` has work; Infinity: never. */
  dueMs: number = Infinity;

  add(message: TopicForward, broker: string, nowMs: number): void {
    const { destination, bytes } = message;
    const key = `${destination} ${broker}`;
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = { destination, broker, messages: [], bytesMax: 0, pauseMs, dueMs: nowMs + pauseMs, tried: 0 };
      this.#groups.set(key, group);
    } else if (group.tried > 0) {
      group.pauseMs = Math.min(group.pauseMs * 2, pauseMsMax);
      group.dueMs = nowMs + group.pauseMs;
      group.tried = 0;
    }
    group.messages.push({ ...message, to: [broker], isOversized: false });
    group.bytesMax = Math.max(group.bytesMax, bytes);
    this.dueMs = Math.min(this.dueMs, group.dueMs);
  }

  /** Removes the messages that the links should try again. */
  takeDue(nowMs: number): readonly TopicForward[] {
    if (nowMs < this.dueMs) return [];
    const due: TopicForward[][] = [];
    this.dueMs = Infinity;
    for (const [key, group] of this.#groups) {
      if (group.dueMs <= nowMs) {
        if (group.messages.length === 0) {
          this.#groups.delete(key);
          continue;
        }
        due.push(group.messages.splice(0, group.tried * 2 || 1));
        group.tried = due.at(-1)!.length;
        group.dueMs = nowMs + (group.messages.length === 0 ? staleMs : pauseMs);
      }
      this.dueMs = Math.min(this.dueMs, group.dueMs);
    }
    return due.flat();
  }

  list(): readonly OversizedMessages[] {
    return Array.from(this.#groups.values(), ({ destination, broker, messages, tried, bytesMax }) => ({
      destination,
      broker,
      messages: messages.length + tried,
      bytesMax,
    }));
  }

  /** True if messages for that broker are on their way, and may return. */
  isTrying(broker: string): boolean {
    return [...this.#groups.values()].some((group) => group.broker === broker && group.tried > 0);
  }

  /** Forgets the selected messages, and returns their positions. */
  remove(selects: (broker: string, destination: string) => boolean): readonly number[] {
    return [...this.#groups].flatMap(([key, { broker, destination, messages }]) => {
      if (!selects(broker, destination)) return [];
      this.#groups.delete(key);
      return messages.map(({ position }) => position);
    });
  }
}
