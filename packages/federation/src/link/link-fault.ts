import type { LinkedBroker } from '@lockstep/core';

import type { LinkAction, LinkMessage } from './messages.ts';

/**
 * Reasons why a link transfers nothing although it can connect. The link reports the fault, and retries at the longest
 * interval.
 */
export type LinkFault =
  /** The remote broker has this broker's id. */
  | 'same-id'
  /** The remote broker runs a version before 0.9.0. */
  | 'too-old'
  /** Another link is connected to a different broker with the same id. */
  | 'twin'
  /**
   * The remote broker knows a later incarnation of this broker. The fault ends when this broker has taken a new
   * incarnation.
   */
  | 'outdated'
  /**
   * The remote broker has lost messages that it had confirmed: it was restored from a backup without a new incarnation.
   */
  | 'peer-went-back'
  /**
   * This broker was restored from a backup without a new incarnation: the remote broker has received more of this
   * broker's series than this broker remembers.
   */
  | 'we-went-back'
  /**
   * Messages are bound to a broker other than the connected one. They wait for that broker, or for `lockstep links
   * release`.
   */
  | 'bound-to-another'
  /** This broker has no memory for the demand that the remote broker announces. */
  | 'too-much-demand'
  /** The remote side violates the link protocol. */
  | 'protocol';

export const faultTexts: Readonly<Record<LinkFault, string>> = {
  'same-id': 'the remote broker has the same id as this broker: give each logical broker its own id (`broker`)',
  'too-old':
    'one broker of the link runs a version before 0.9.0, to which the other one does not link: upgrade the older broker',
  twin: 'another link is connected to a different broker with the same id: give each logical broker its own id (`broker`)',
  outdated:
    'the clock of this broker was behind when it was restored or set up again, or ahead before that, or another cluster has run under its id: its links start again',
  'peer-went-back':
    'the remote broker has lost messages that it had confirmed: it was started with an old copy of its data; stop it, and run `lockstep restore DATA` there',
  'we-went-back':
    'this broker has lost the record of messages that it had transferred: it was started with an old copy of its data; stop it, and run `lockstep restore DATA`',
  'bound-to-another':
    'messages wait for a different broker than the one that answers: connect the link to that broker, or return the messages to their queues with `lockstep links release`',
  'too-much-demand':
    "the subscriptions behind the link exceed their share of the heap at the broker that reports this: end some, narrow the link's `include`, or give that broker a larger heap",
  protocol: 'the remote broker violates the link protocol: check that both brokers run compatible versions',
};

/**
 * Returns the highest incarnation that this broker believes when a neighbour reports one. No clock reaches the limit,
 * and the incarnations above it are still exact numbers.
 *
 * The limit rises with the time, because a fixed limit would fail in this case: a faulty neighbour reports an
 * incarnation at the limit, and this broker takes the next higher incarnation. After this broker's next restore, its
 * other neighbours report that higher incarnation, and must be believed.
 */
function incarnationMaxAt(nowMs: number): number {
  return 2 ** 52 + Math.min(256 * nowMs, 2 ** 51);
}

/**
 * Asks for a new incarnation if the message shows that the remote broker knows a later one than `self`. The remote
 * broker would otherwise treat this broker's series and demand as outdated.
 */
export function checkIncarnation<M>(
  self: LinkedBroker,
  message: LinkMessage<M>,
  nowMs: number,
  out: LinkAction<M>[],
): LinkFault | null {
  let known = 0;
  if (message.type === 'progress') known = message.progress.id.incarnation;
  else if (message.type === 'begin' || message.type === 'end') known = message.laterIncarnation ?? 0;
  if (known <= self.incarnation) return null;
  if (known > incarnationMaxAt(nowMs)) return 'protocol';
  out.push({ type: 'renewIncarnation', known });
  return 'outdated';
}
