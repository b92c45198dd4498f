import { homeBrokerOf, prefixOf } from '@lockstep/kernel';

import type { MasterPorts } from '../../master-ports.ts';

/**
 * Counts a dropped message if it was for a temporary destination of another broker that has been unreachable for too
 * long. The destinations of one kind at that broker share one count. Clients can send to any number of such names, so a
 * count for each name would have no bound.
 */
export function countIfUnreachable({ state: { links }, options }: MasterPorts, destination: string): void {
  const home = links.hasLinked ? homeBrokerOf(destination) : '';
  if (home !== '' && home !== links.self.broker && !links.hasRemoteDemand(destination))
    options.onTopicDrop(`${prefixOf(destination)}>`, 'link-down', home);
}
