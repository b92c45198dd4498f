import { homeBrokerOf, prefixOf } from '@lockstep/kernel';

import type { MasterPorts } from '../../master-ports.ts';

/**
 * Counts a reply for operators if it is dropped because its broker cannot be reached. It ignores all other messages.
 *
 * A reply goes to a temporary destination, whose name contains its *home*: the broker at which its owner is connected.
 * All temporary queues of one home share one count, and so do its temporary topics. Clients can send to any number of
 * such names, so a count for each name would have no bound.
 */
export function countIfUnreachable({ state: { links }, options }: MasterPorts, destination: string): void {
  if (!links.hasLinked) return;
  // The home is empty if the destination is not temporary.
  const home = homeBrokerOf(destination);
  if (home === '' || home === links.self.broker) return;
  // Each broker announces demand for its own temporary destinations. That demand is missing here if the home is unknown
  // or has been away for too long, or if the links' filters stop the message.
  if (!links.hasRemoteDemand(destination)) options.onTopicDrop(`${prefixOf(destination)}>`, 'link-down', home);
}
