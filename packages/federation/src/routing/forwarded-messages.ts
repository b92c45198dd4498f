import { isTemporary } from '@lockstep/kernel';

import { isTopicDemand } from '../demand/demand-route.ts';

/**
 * Whether each message names the brokers that it is for: those with demand for the topic, or the one where the owner of
 * a temporary destination is connected. A message of an ordinary queue names none, and is for the broker at the other
 * end of the link.
 *
 * `isTopicDemand` holds for a topic or a pattern of topics, and for the one pattern by which a broker asks for the
 * replies to its temporary destinations. `isTemporary` holds for a single temporary queue or topic.
 */
export function isAddressed(destination: string): boolean {
  return isTopicDemand(destination) || isTemporary(destination);
}
