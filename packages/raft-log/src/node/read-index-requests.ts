import { assert } from '@lockstep/kernel';

import type { Member } from './member.ts';

interface PendingRead {
  readonly context: number;
  readonly askedAt: number;
  /** The heartbeat round that must be confirmed, which begins after the request; null: it has not begun. */
  round: number | null;
}

/**
 * Read-index requests to a leader (thesis §6.4). Each covers everything that was committed when it arrived. Once a
 * majority has replied to a heartbeat round that began later, no other leader can have committed anything by then. All
 * requests of a turn share a round.
 */
export class ReadIndexRequests {
  readonly #member: Member;
  readonly #pending: PendingRead[] = [];

  constructor(member: Member) {
    this.#member = member;
  }

  ask(context: number): void {
    this.#pending.push({ context, askedAt: this.#member.now, round: null });
  }

  get isPending(): boolean {
    return this.#pending.length > 0;
  }

  /** Whether a request waits for a new round. */
  get wantsRound(): boolean {
    return this.#pending.at(-1)?.round === null;
  }

  roundBegins(round: number): void {
    for (const read of this.#pending) read.round ??= round;
  }

  /**
   * Confirms requests in order. `confirmed`: whether a majority has replied to that round or a later one. Call this
   * only after the leader has committed an entry of its own term: before that, it does not know everything that earlier
   * leaders have committed.
   */
  answer(confirmed: (round: number) => boolean): void {
    const { commitIndex, outbox, log, term } = this.#member;
    while (this.#pending.length > 0) {
      const { context, round } = this.#pending[0]!;
      if (round === null || !confirmed(round)) return;
      this.#pending.shift();
      assert(log.termAt(commitIndex) === term, 'a leader confirms reads after it has committed an entry of its term');
      outbox.confirmRead(context, commitIndex);
    }
  }

  /** Refuses requests that have waited for an election timeout. */
  expire(): void {
    const { now, options } = this.#member;
    while (this.#pending.length > 0 && now - this.#pending[0]!.askedAt >= options.electionTicks) this.#refuseFirst();
  }

  /** Refuses all requests, because this member no longer leads. */
  refuseAll(): void {
    while (this.#pending.length > 0) this.#refuseFirst();
  }

  #refuseFirst(): void {
    this.#member.outbox.confirmRead(this.#pending.shift()!.context, null);
  }
}
