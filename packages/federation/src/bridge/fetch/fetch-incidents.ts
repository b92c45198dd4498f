import { destinationName, RecentMap } from '@lockstep/kernel';

import type { BridgeObstacle } from '../bridge-types.ts';

/** How long a failure of reply addresses is reported. */
const replyFailureMs = 60_000;
/** How long messages that may have lost their bodies are reported, and for how many destinations. */
const unknownBodiesMs = 600_000;
const unknownBodyDestinationsMax = 100;

/**
 * Remembers two events for operators that leave no other trace in a bridge: a fetched message may have lost its body,
 * or a request has gone without a destination for its replies. Each is reported for some time after it last happened.
 */
export class FetchIncidents {
  /** The last failure of a reply address; null: there was none. */
  #replyFailure: { readonly cause: string; readonly atMs: number } | null = null;
  /** By destination: the number of such messages, and when the last one came. The latest one is last. */
  readonly #unknownBodies = new RecentMap<string, { readonly count: number; readonly atMs: number }>(
    unknownBodyDestinationsMax,
  );

  noteReplyFailure(cause: string, nowMs: number): void {
    this.#replyFailure = { cause, atMs: nowMs };
  }

  noteUnknownBody(destination: string, nowMs: number): void {
    const count = (this.#unknownBodies.get(destination)?.count ?? 0) + 1;
    this.#unknownBodies.setNewest(destination, { count, atMs: nowMs });
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    const found: BridgeObstacle[] = [];
    for (const [destination, { count, atMs }] of this.#unknownBodies)
      if (nowMs < atMs + unknownBodiesMs)
        found.push({ destination, kind: 'unknown-body', cause: count === 1 ? '1 message' : `${count} messages` });
    const failure = this.#replyFailure;
    if (failure !== null && nowMs < failure.atMs + replyFailureMs)
      found.push({ destination: destinationName('temp-queue', '>'), kind: 'no-reply-address', cause: failure.cause });
    return found;
  }
}
