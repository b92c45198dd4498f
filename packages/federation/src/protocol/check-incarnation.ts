import type { LinkedBroker } from '@lockstep/core';

import type { LinkFault } from './link-fault.ts';
import type { LinkAction, LinkMessage } from './messages.ts';

/**
 * Numbers are exact up to 2 ** 53. The limit for a reported incarnation begins at half of that, far above any clock.
 */
const incarnationMaxAtStart = 2 ** 52;
/** The limit rises by this much in each millisecond. */
const risePerMs = 256;
/** The limit stops rising here, so that the incarnations above it are still exact. */
const riseMax = 2 ** 51;

/**
 * Checks whether a message shows that the remote broker knows a later incarnation of this broker than `self`. If so,
 * it appends the request for a new incarnation to `out`, and returns the fault with which the connection ends.
 *
 * A broker's *incarnation* is a number that must rise whenever the broker loses data. It takes that number from its
 * clock. For example, Lyon had the incarnation 2000, and is restored on a machine whose clock says 1500. Paris would
 * ignore all that Lyon sends under 1500 as outdated. Lyon finds the 2000 in a message from Paris, takes an incarnation
 * above it, and connects again.
 */
export function checkIncarnation<M>(
  self: LinkedBroker,
  message: LinkMessage<M>,
  nowMs: number,
  out: LinkAction<M>[],
): LinkFault | null {
  const known = reportedIncarnation(message);
  if (known <= self.incarnation) return null;
  if (known > incarnationMaxAt(nowMs)) return 'protocol';
  out.push({ type: 'renewIncarnation', known });
  return 'outdated';
}

/** Returns the incarnation of this broker that the message names; 0: it names none. */
function reportedIncarnation<M>(message: LinkMessage<M>): number {
  // `progress` describes messages that this broker has sent, so its `id` has an incarnation of this broker.
  if (message.type === 'progress') return message.progress.id.incarnation;
  if (message.type === 'begin' || message.type === 'end') return message.laterIncarnation ?? 0;
  return 0;
}

/**
 * Returns the highest incarnation that this broker believes when a neighbour reports one.
 *
 * The limit rises with the time, because a fixed limit would fail in this case: a faulty neighbour reports an
 * incarnation at the limit, and this broker takes the next higher incarnation. After this broker's next restore, its
 * other neighbours report that higher incarnation, and must be believed.
 */
function incarnationMaxAt(nowMs: number): number {
  return incarnationMaxAtStart + Math.min(risePerMs * nowMs, riseMax);
}
