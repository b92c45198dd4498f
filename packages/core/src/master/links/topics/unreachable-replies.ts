import { homeBrokerOf, prefixOf } from '@lockstep/kernel';

import type { MasterPorts } from '../../master-ports.ts';

/**
 * Call it for a message that is dropped because its temporary destination is unknown. If that destination belongs to
 * another broker, whose name it contains, that broker has been unreachable for too long, and the drop is counted for
 * operators.
 *
 * The destinations of one kind at that broker share one count. Clients can send to any number of such names, so a count
 * for each name would have no bound.
 */
export function countIfUnreachable({ state: { links }, options }: MasterPorts, destination: string): void {
  const home = links.hasLinked ? homeBrokerOf(destination) : '';
  if (home !== '' && home !== links.self.broker && !links.hasRemoteDemand(destination))
    options.onTopicDrop(`${prefixOf(destination)}>`, 'link-down', home);
}
