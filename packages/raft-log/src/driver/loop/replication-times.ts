import type { Clock, NodeId } from '@lockstep/kernel';
import type { RaftMessage } from '../../node/messages.ts';
import type { RaftBatch } from '../../node/index.ts';

/** Called with the duration of an append: from when it left the leader's memory until that member had it on disk. */
export type OnReplicated = (member: NodeId, tookMs: number) => void;

/**
 * Limit of remembered appends. At the limit, every second append is forgotten instead of the oldest ones, so that even
 * a member that is far behind is measured.
 */
const marksMax = 1024;

/** Measures on the leader how long entries take to reach each follower's disk. */
export class ReplicationTimes {
  readonly #clock: Clock;
  readonly #onReplicated: OnReplicated;
  /** Last index and time of each append, ascending. */
  #marks: { readonly index: number; readonly atMs: number }[] = [];
  readonly #matchIndexes = new Map<NodeId, number>();

  constructor(clock: Clock, onReplicated: OnReplicated) {
    this.#clock = clock;
    this.#onReplicated = onReplicated;
  }

  /** Called before a batch is executed. */
  noteBatch({ persist }: RaftBatch, leads: boolean): void {
    if (!leads) {
      if (this.#marks.length > 0) this.#reset();
      return;
    }
    const last = persist?.entries.at(-1);
    if (last === undefined) return;
    if (this.#marks.length === marksMax) this.#marks = this.#marks.filter((_, i) => i % 2 === 0);
    this.#marks.push({ index: last.index, atMs: this.#clock.monotonicMs() });
  }

  noteReply(message: RaftMessage): void {
    if (message.type !== 'appendReply' || message.reject !== null) return;
    const { from, matchIndex } = message;
    const before = this.#matchIndexes.get(from) ?? 0;
    if (matchIndex <= before) return;
    this.#matchIndexes.set(from, matchIndex);
    const now = this.#clock.monotonicMs();
    for (let i = this.#marks.length - 1; i >= 0 && this.#marks[i]!.index > before; i--) {
      const { index, atMs } = this.#marks[i]!;
      if (index <= matchIndex) this.#onReplicated(from, now - atMs);
    }
  }

  #reset(): void {
    this.#marks = [];
    this.#matchIndexes.clear();
  }
}
