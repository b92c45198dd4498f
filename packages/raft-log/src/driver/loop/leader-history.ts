import type { Clock, NodeId } from '@lockstep/kernel';

/** One member's leadership. Times are milliseconds since the epoch, by the clock of the reporting member. */
export interface LeaderTerm {
  readonly leader: NodeId;
  readonly term: number;
  readonly sinceMs: number;
  /** Null: it still leads. */
  readonly endedMs: number | null;
  /** Human-readable reason for the end; null: it still leads. */
  readonly why: string | null;
}

const keptMax = 20;

/** The leaders since this process started, as far as this member has observed them. */
export class LeaderHistory {
  readonly #clock: Pick<Clock, 'wallMs'>;
  #terms: readonly LeaderTerm[] = [];

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  /** Newest first. */
  get terms(): readonly LeaderTerm[] {
    return this.#terms;
  }

  recordStart(leader: NodeId, term: number): void {
    this.recordEnd(`node ${leader} was elected`);
    const now = { leader, term, sinceMs: this.#clock.wallMs(), endedMs: null, why: null };
    this.#terms = [now, ...this.#terms].slice(0, keptMax);
  }

  /** Does nothing when no member leads. */
  recordEnd(why: string): void {
    const [last, ...rest] = this.#terms;
    if (last?.endedMs === null) this.#terms = [{ ...last, endedMs: this.#clock.wallMs(), why }, ...rest];
  }
}
