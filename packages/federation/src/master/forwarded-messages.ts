import type { ForwardedMessage, LinkFilter } from '@lockstep/core';
import { isTemporary, unqualifiedQueueOf } from '@lockstep/kernel';
import { markWithheld } from '@lockstep/stomp-server/codec';

import { isTopicDemand } from '../demand/network-demand.ts';

/** A message for `A::Q` reaches the subscribers of `Q` only if the link's filter passes `Q`. */
export function withinFilter(filter: LinkFilter, message: ForwardedMessage): ForwardedMessage {
  const queue = message.destination.includes('::') ? unqualifiedQueueOf(message.destination) : null;
  if (queue === null || filter.passes(queue)) return message;
  return { ...message, headerBlock: markWithheld(message.headerBlock) };
}

/**
 * Whether each message names the brokers that it is for: those with demand for the topic, or the one where the owner of
 * a temporary destination is connected.
 */
export function isAddressed(destination: string): boolean {
  return isTopicDemand(destination) || isTemporary(destination);
}
