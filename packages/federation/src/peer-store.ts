import type { ForwardedMessage, LocalBroker } from '@lockstep/core';
import { defaultHost, hostMarkOf } from '@lockstep/kernel';

import type { LinkStore } from './protocol/link-types.ts';
import type { Link } from './protocol/link.ts';

/**
 * Answers a link's questions about its remote broker. A broker's id is unique only within the link's virtual host. Its
 * *incarnation* is a number that rises when it loses data.
 *
 * - `receiverOf` returns the broker as the log records it for the link, with a mark for any host but the default.
 * - `latestIncarnation` returns the broker's highest incarnation that the log knows; 0: none. The log has one with the
 *   link's *series* of numbered messages, and one with each *interest*, its note that the broker wants a topic.
 * - `isTwin` tells whether another link of the host is connected to a second broker with the same id.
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
      // `since` says when the interest began. Its first element is the broker's incarnation at that time.
      for (const { since } of group?.byDestination.values() ?? []) latest = Math.max(latest, since[0]);
      return latest;
    },
    isTwin: ({ broker, incarnation }) =>
      [...links.values()].some(
        (other) => other.peer === broker && other.peerIncarnation !== incarnation && isOtherLinkOfHost(other),
      ),
  };
}
