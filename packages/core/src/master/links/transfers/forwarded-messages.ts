import { isTemporary } from '@lockstep/kernel';

import { isTopicDemand } from '../demand/network-demand.ts';

/**
 * Whether each message names the brokers that it is for: those with demand for the topic, or the one where the owner of
 * a temporary destination is connected.
 */
export function isAddressed(destination: string): boolean {
  return isTopicDemand(destination) || isTemporary(destination);
}
