import { Fifo } from '@lockstep/core';
import type { Effect, SessionEndpoint, StoredDelivery } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import type { PayloadRead } from '@lockstep/raft-log';

import { SessionTraffic } from '../watch/session-traffic.ts';
import type { WatchedSend, WatchedSession } from '../watch/traffic.ts';

/** An effect for a session, in the order in which the session gets it. */
export type SessionEffect = Effect | StoredDelivery;

/** An effect that could not be delivered at once. */
export interface WaitingEffect {
  readonly effect: SessionEffect;
  /** The record of a stored delivery, once it has been read. */
  record: PayloadRead | null;
}

/**
 * The remaining effects of one session, in order. A message waits for its record, or until the `OutputPool` has room
 * for it; all later effects wait behind it.
 */
export class SessionOutbox implements WatchedSession {
  readonly session: SessionId;
  readonly endpoint: SessionEndpoint;
  readonly watched: WatchedSend[] = [];
  readonly traffic: SessionTraffic = new SessionTraffic();
  /** When the session began, by the monotonic clock. */
  readonly sinceMs: number;
  /** The session's part of the `OutputPool`. */
  heldBytes = 0;
  /** The part of `heldBytes` that is requested but not delivered. */
  requestedBytes = 0;
  /** The part of `heldBytes` that is from the pool's reserve. */
  borrowedBytes = 0;
  /**
   * Since when the session's next message has waited for the pool, although the client has read the earlier messages;
   * Infinity: no message waits like this.
   */
  starvedSinceMs: number = Infinity;
  /** When its client was last found not to read while the pool was empty. */
  stalledAtMs: number = -Infinity;
  /** Since when its client has output, and has neither read nor settled anything; Infinity: it has no output. */
  unreadSinceMs: number = Infinity;
  /** The `settlementCount` of its endpoint when the pool last looked at it. */
  seenSettlements = 0;
  /** The broker keeps the session's topic messages back: see `Edge.holdUpTopics`. */
  isHeldUp = false;
  /** The session has ended and gets no more effects. */
  hasEnded = false;
  /** The `temporaryChanged` effects that wait here. No prefetch window limits them. */
  waitingChanges = 0;
  #queue = new Fifo<WaitingEffect>();
  /** The records of this many effects at the front have been requested. */
  #requested = 0;

  constructor(session: SessionId, endpoint: SessionEndpoint, sinceMs: number) {
    this.sinceMs = sinceMs;
    this.session = session;
    this.endpoint = endpoint;
  }

  get isWaiting(): boolean {
    return this.#queue.size > 0;
  }

  /** The effects that wait here, and the messages that the client has not settled. */
  get unsettled(): number {
    return this.#queue.size + this.endpoint.unacknowledged;
  }

  push(effect: SessionEffect): void {
    if (effect.type === 'temporaryChanged') this.waitingChanges++;
    this.#queue.push({ effect, record: null });
  }

  /** The first waiting effect. */
  get first(): WaitingEffect | undefined {
    return this.#queue.peek();
  }

  shift(): void {
    if (this.#queue.shift()?.effect.type === 'temporaryChanged') this.waitingChanges--;
    if (this.#requested > 0) this.#requested--;
  }

  /** The first effect whose record has not been requested. */
  get nextToRequest(): WaitingEffect | undefined {
    return this.#queue.at(this.#requested);
  }

  markRequested(): void {
    this.#requested++;
  }

  clear(): void {
    this.#queue = new Fifo();
    this.#requested = this.waitingChanges = 0;
  }
}
