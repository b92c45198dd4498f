import type { Clock, SessionId } from '@lockstep/kernel';

import { DurationCounts } from './duration-counts.ts';

/** A SEND whose reply is measured on behalf of all SENDs that were read in the same turn. */
export interface WatchedSend {
  readonly token: number;
  readonly readAtMs: number;
  /** Number of SENDs that this one represents, itself included. */
  count: number;
}

/** A session with its measured SENDs in the order in which they were read. */
export interface WatchedSession {
  readonly watched: WatchedSend[];
}

/**
 * Measures the time from reading a SEND to writing its receipt. SENDs that are read in one turn of the event loop also
 * reach the disks together, so only the first one is measured and counts for all. This needs two clock reads per turn
 * instead of one for each of 100,000 messages per second.
 */
export class ReceiptTimes {
  readonly counts: DurationCounts = new DurationCounts();
  readonly #clock: Clock;
  /** The measured SEND of this turn. */
  #sample: WatchedSend | null = null;
  readonly #repliedSamples: WatchedSend[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  recordSend(session: SessionId, token: number, sessions: ReadonlyMap<SessionId, WatchedSession>): void {
    if (this.#sample !== null) {
      this.#sample.count++;
      return;
    }
    this.#sample = { token, readAtMs: this.#clock.monotonicMs(), count: 1 };
    sessions.get(session)?.watched.push(this.#sample);
  }

  /** The session has received the reply to one of its requests. */
  recordReply({ watched }: WatchedSession, token: number, isRefusal: boolean): void {
    if (watched.length === 0 || token < watched[0]!.token) return;
    // The reply to a topic message may overtake earlier ones.
    const at = watched.findIndex((one) => one.token === token);
    if (at === -1) return;
    const [send] = watched.splice(at, 1);
    if (!isRefusal) this.#repliedSamples.push(send!);
  }

  /** Called at the end of a turn, when all output of the sessions has been written. */
  endTurn(): void {
    this.#sample = null;
    if (this.#repliedSamples.length === 0) return;
    const now = this.#clock.monotonicMs();
    for (const { readAtMs, count } of this.#repliedSamples) this.counts.add(now - readAtMs, count);
    this.#repliedSamples.length = 0;
  }
}
