import { homeBrokerOf, prefixOf } from '@lockstep/kernel';

import type { MasterPorts } from '../../master-ports.ts';

/**
 * Counts a reply for operators if it is dropped because its broker cannot be reached. It ignores all other messages.
 *
 * A temporary destination's name contains its `home`: the broker at which its owner is connected. `home` is empty for
 * other destinations. Each broker announces demand for its own temporary destinations, and this broker keeps that
 * demand for a while after the last route has gone. So `hasRemoteDemand` is false if the home is unknown or has been
 * away for too long, or if the links' filters stop the message.
 *
 * The destinations of one kind at that broker share one count. Clients can send to any number of such names, so a count
 * for each name would have no bound.
 */
export function countIfUnreachable({ state: { links }, options }: MasterPorts, destination: string): void {
  const home = links.hasLinked ? homeBrokerOf(destination) : '';
  if (home !== '' && home !== links.self.broker && !links.hasRemoteDemand(destination))
    options.onTopicDrop(`${prefixOf(destination)}>`, 'link-down', home);
}
