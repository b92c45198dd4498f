import type { ForwardedMessage, LocalBroker } from '@lockstep/core';
import { defaultHost, hostMarkOf } from '@lockstep/kernel';

import type { LinkStore } from './protocol/link-types.ts';
import type { Link } from './protocol/link.ts';

/**
 * The part of a `LinkStore` about the remote broker, whose id counts only within the link's virtual host. A broker's
 * *incarnation* rises when it loses data. `since[0]` is the incarnation in which it has asked for a topic. A *twin* is
 * a second broker with the same id.
 *
 * - `receiverOf` returns the broker as the link's series records it, with a mark for any host but the default.
 * - `latestIncarnation` returns the highest one that the link's series or the broker's interests have; 0: none.
 * - `isTwin` tells whether another link of the host is connected to that id with another incarnation.
 */
export function peerStore(
  local: LocalBroker,
  links: ReadonlyMap<string, Link<ForwardedMessage>>,
  link: string,
  hostOfLink: (link: string) => string,
): Pick<LinkStore<ForwardedMessage>, 'receiverOf' | 'latestIncarnation' | 'isTwin'> {
  const host = hostOfLink(link);
  const isOtherLinkOfHost = ({ name }: { name: string }): boolean => name !== link && hostOfLink(name) === host;
  return {
    receiverOf: ({ broker, incarnation }) =>
      host !== defaultHost ? { broker, incarnation, hostMark: hostMarkOf(host) } : { broker, incarnation },
    latestIncarnation: ({ broker, hostMark }) => {
      const peer = local.state.seriesOf(link)?.peer;
      let latest = peer?.broker === broker && peer.hostMark === hostMark ? peer.incarnation : 0;
      const group = local.state.interests.groups().find((one) => one.broker === broker && one.host === host);
      for (const { since } of group?.byDestination.values() ?? []) latest = Math.max(latest, since[0]);
      return latest;
    },
    isTwin: ({ broker, incarnation }) =>
      [...links.values()].some(
        (other) => other.peer === broker && other.peerIncarnation !== incarnation && isOtherLinkOfHost(other),
      ),
  };
}
