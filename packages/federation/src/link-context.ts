import type { ForwardedMessage, LinkedBroker, LocalBroker } from '@lockstep/core';

import type { BrokerLink, MasterLinksOptions } from './broker-links.ts';
import { CreditWatch } from './demand/credit-watch.ts';
import { NetworkDemand } from './demand/network-demand.ts';
import type { LinkOutbox } from './protocol/link-outbox.ts';
import type { Link } from './protocol/link.ts';
import { isCutOff } from './routing/announced-links.ts';
import { InterestSynchronizer } from './routing/interest-synchronizer.ts';
import { MessageRouter } from './routing/message-router.ts';
import { RemoteQueueDemand } from './routing/remote-queue-demand.ts';
import { isKeptInterest, ReplacedBrokers } from './routing/replaced-brokers.ts';
import { WaitingProposals } from './waiting-proposals.ts';

/**
 * What the parts of `MasterLinks` share. It is in the master's memory only, and the next master builds it anew.
 *
 * *Demand* says that a broker wants the messages of a destination, and a *route* is demand with the path to that
 * broker. Neighbours announce routes, and grant *credit*: the number of queue messages that a link may send them.
 */
export interface LinkContext {
  /** This broker's dispatcher, limits and log. */
  readonly local: LocalBroker;
  /** This broker's id, and its *incarnation*: a number that rises when it loses data. */
  readonly self: LinkedBroker;
  readonly options: MasterLinksOptions;

  /** The links that were added, by name, whether they are up or not. Only `LinkRunner` changes these three maps. */
  readonly links: Map<string, Link<ForwardedMessage>>;
  readonly linkOptions: Map<string, BrokerLink>;
  /** What each link has yet to write to its connection. */
  readonly outboxes: Map<string, LinkOutbox>;

  /** Which broker wants which destination, and the best route to it. */
  readonly demand: NetworkDemand;
  /** Turns the demand for topics into *interests*: entries of the log that outlast the routes. */
  readonly interests: InterestSynchronizer;
  /** Withholds the topic messages that wait for a broker if that broker has returned without its data. */
  readonly replaced: ReplacedBrokers;
  /** Chooses the link for a message. */
  readonly router: MessageRouter;
  /** Answers the dispatcher's questions about demand and credit. */
  readonly remoteDemand: RemoteQueueDemand;
  /** Knows for which queues a link may have to grant credit. */
  readonly creditWatch: CreditWatch;
  /** Keeps what the links propose in order while the log accepts nothing. */
  readonly proposals: WaitingProposals;
  /**
   * A link *binds* each message to the next number of its *series* (`BoundSeries`), and a *release* ends that series
   * without the receiver's answer. These are the series whose end a release has proposed, which may not be applied yet.
   * A link must not continue such a series, because messages that it bound after that entry would be stuck.
   */
  readonly releasedSeries: WeakSet<object>;
}

/**
 * Whether a link to the broker is up, and has not brought all of its demand yet. The first part of an announcement
 * names every broker behind the link.
 */
function isAnnouncing(
  links: Iterable<Link<ForwardedMessage>>,
  demand: NetworkDemand,
  broker: string,
  host: string,
): boolean {
  const leading = new Set(demand.linksTo(broker));
  const learning = [...links].filter((link) => link.isLearningDemand && link.filter.host === host);
  return learning.some(({ name, peer }) => peer === broker || leading.has(name));
}

export function createLinkContext(local: LocalBroker, self: LinkedBroker, options: MasterLinksOptions): LinkContext {
  const { networkTtl, replayDelay, holdMs } = options;
  const links = new Map<string, Link<ForwardedMessage>>();
  const linkOptions = new Map<string, BrokerLink>();
  const demand = new NetworkDemand({ ...self, mastership: local.startPosition, networkTtl, founded: local.foundedAs });
  const router = new MessageRouter(demand, links, replayDelay, local.forwards.networkLinks);
  const remoteDemand = new RemoteQueueDemand({
    demand,
    router,
    links,
    prefersLocal: (link) => linkOptions.get(link)!.preferLocal,
    isDeclared: (queue) => local.demand.isDeclared(queue),
    now: () => local.now(),
  });
  // The synchronizer asks these questions before it ends an interest. `isCutOff`: the broker is reached, but the links'
  // filters stop the topic on every way to it. `isOfFormerCluster`: the interest is of a former cluster with that
  // broker's id, whose messages are kept.
  const interests = new InterestSynchronizer(demand, local.state.interests.groups(), holdMs, local.now(), {
    hasFilters: (host) => local.forwards.networkLinks.hasFilters(host),
    isCutOff: (interest) => isCutOff(local.forwards, demand, interest),
    isOfFormerCluster: (interest) => isKeptInterest(local.forwards, interest),
    isAnnouncing: (broker, host) => isAnnouncing(links.values(), demand, broker, host),
  });
  return {
    local,
    self,
    options,
    links,
    linkOptions,
    outboxes: new Map(),
    demand,
    interests,
    replaced: new ReplacedBrokers(local.forwards, demand, interests),
    router,
    remoteDemand,
    creditWatch: new CreditWatch(local.capacity, demand, router, remoteDemand),
    proposals: new WaitingProposals(local.unstored),
    releasedSeries: new WeakSet(),
  };
}
