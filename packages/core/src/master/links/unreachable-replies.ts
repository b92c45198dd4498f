import { homeBrokerOf, prefixOf } from '@lockstep/kernel';
import type { MasterPorts } from '../master-ports.ts';

/**
 * Counts a dropped message if it was for a temporary destination of another broker that has been unreachable for too
 * long. All such destinations share one count, because anybody who knows a name can send to it.
 */
export function countIfUnreachable({ state: { links }, options }: MasterPorts, destination: string): void {
  const home = links.hasLinked ? homeBrokerOf(destination) : '';
  if (home !== '' && home !== links.self.broker && !links.hasRemoteDemand(destination))
    options.onTopicDrop(`${prefixOf(destination)}>`, 'link-down', home);
}
