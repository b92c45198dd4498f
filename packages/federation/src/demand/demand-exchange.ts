import type { ForwardedMessage } from '@lockstep/core';
import { allQueues, defaultHost, hostOf, inHost, isTopic } from '@lockstep/kernel';

import type { BrokerLink } from '../broker-links.ts';
import type { LinkContext } from '../link-context.ts';
import type { LinkMessage } from '../protocol/messages.ts';
import { noteAnnouncedLinks } from '../routing/announced-links.ts';
import type { GapReporter } from '../topics/gap-reporter.ts';
import type { SourceOutages } from '../topics/source-outages.ts';
import type { TopicForwarding } from '../topics/topic-forwarding.ts';
import { completesDemand, isCollecting, isPresence, isQueueDemand } from './demand-route.ts';
import type { DemandAnnouncement } from './demand-route.ts';

/**
 * Connects `NetworkDemand`, which knows what all brokers want (their *demand*), to the rest of this broker:
 *
 *   local clients    ->  `beginTurn`      ->  `NetworkDemand`      ->  announcements to neighbours
 *   announcements    ->  `NetworkDemand`  ->  `applyRemoteDemand`  ->  topics: the log
 *                                                                      queues: the dispatcher
 *
 * For example, Lyon announces /topic/news and /queue/jobs:
 *
 * - The demand for the topic becomes an *interest*, an entry of the log. From that entry on, the topic's messages are
 *   kept for Lyon, even while the link is down.
 * - The queue gets a consumer that stands for the link. `local.binder` keeps such consumers, and updates them after
 *   `handleDemandChange`.
 *
 * Each turn of the event loop begins with the *flush*, in which the dispatcher gives queue messages to consumers. The
 * caller then calls `beginTurn`, `applyRemoteDemand` and `useNewCredit`.
 *
 * Invariant: an announcement's interests enter the log before the link's next message, so a reply to that message finds
 * its subscriber. Both go through `proposals`, which passes entries to the log strictly in order.
 */
export class DemandExchange {
  readonly #context: LinkContext;
  readonly #topics: TopicForwarding;
  readonly #outages: SourceOutages;
  readonly #gaps: GapReporter;
  #isFlushDue = false;

  constructor(context: LinkContext, topics: TopicForwarding, outages: SourceOutages, gaps: GapReporter) {
    this.#context = context;
    this.#topics = topics;
    this.#outages = outages;
    this.#gaps = gaps;
  }

  /**
   * True if another turn must follow at once: the dispatcher may have messages for links, or a link has more credit to
   * work out. `useNewCredit` sets it at the end of each turn that leaves such work.
   */
  get isFlushDue(): boolean {
    return this.#isFlushDue;
  }

  /**
   * Sets all known local demand, before the first link announces any. That includes the demand for replies to this
   * broker's temporary destinations. The announcements do not claim to be complete until `#complete`.
   */
  start(): void {
    const { demand } = this.#context;
    demand.own.beginIncomplete();
    this.#updateLocalDemand();
    demand.own.wantReplies(defaultHost);
  }

  /**
   * Lets the announcements say that they have named all demand. Call it once all nodes have reported their demand or
   * were given up, and `interests` has read all interests of the log.
   */
  #complete(): void {
    const { local, demand } = this.#context;
    // The log lists the topics whose durable subscriptions have ended. This master announces these ends again, for the
    // brokers that were away when the previous master did.
    for (const topic of [...local.state.endedTopics.keys()].filter(isTopic)) {
      if (local.demand.demandFor(topic) === null) demand.own.endDemand(topic);
    }
    demand.own.complete();
  }

  /**
   * Sets what this broker announces about itself in the link's virtual host: that it wants replies, and where its links
   * lead. For the default host, `start` has already asked for the replies.
   */
  handleLinkAdded(link: BrokerLink): void {
    const { local, demand } = this.#context;
    const { host } = link.filter;
    if (host !== defaultHost) demand.own.wantReplies(host);
    demand.own.setLinks(host, local.forwards.exitsIn(host));
    this.updateStaticQueues(link);
  }

  /**
   * A link's *static* queues use it without announced demand, so the dispatcher learns here that the link has come or
   * gone.
   */
  updateStaticQueues({ statics, filter }: BrokerLink): void {
    if (statics.length === 0) return;
    const { host } = filter;
    const destinations = statics.map((name) => {
      // `inHost` writes a virtual host into a prefix such as /queue/, which the pattern `>` lacks. Names in the default
      // host stay as they are.
      const prefixed = name === '>' && host !== defaultHost ? allQueues : name;
      return inHost(host, prefixed);
    });
    this.#context.local.binder.handleDemandChange(destinations);
    this.#isFlushDue = true;
  }

  /** Announces where this broker's links lead, so that other brokers know the ways around a link's filter. */
  announceLinks(): void {
    const { local, demand, linkOptions } = this.#context;
    const hosts = new Set([...linkOptions.values()].map(({ filter }) => filter.host));
    for (const host of hosts) demand.own.setLinks(host, local.forwards.exitsIn(host));
  }

  /** Call it after the link itself has handled the message. */
  handleReceived(link: string, message: LinkMessage<ForwardedMessage>): void {
    const { local, creditWatch } = this.#context;
    // `handOver` carries a stored message, and `pass` a non-stored one. A queue's message uses *credit*, this broker's
    // permission to send, so `creditWatch` must check whether more credit can be granted.
    if (message.type === 'handOver' || message.type === 'pass') {
      if (message.creditKey !== null) creditWatch.markReceived(link, message.creditKey);
    } else if (message.type === 'demand') {
      this.#handleAnnouncement(link, message.announcement);
    } else if (message.type === 'hello') {
      // A *claim* ranks this broker's exclusive consumer of a queue among those of other brokers. A new master does not
      // know the claims of the previous master, so the neighbour reports them. The link has just restored these claims,
      // which may change the exclusive consumer of their queues.
      const claimed = message.formerClaims?.queues.map(([queue]) => queue) ?? [];
      local.binder.handleDemandChange(claimed);
    }
  }

  #handleAnnouncement(link: string, announcement: DemandAnnouncement): void {
    const { local, demand, links } = this.#context;
    const hasNotedLinks = noteAnnouncedLinks(local.forwards, demand, links.get(link)!, announcement);
    if (hasNotedLinks) this.announceLinks();
    // The announcement is applied now, and not at the end of the turn, for three reasons:
    //
    // - Its interests must enter the log after the links that were just noted, and before the link's next message.
    // - `demand` keeps only the latest state of each route. The next announcement could erase this one's
    //   withdrawal of some demand, before the withdrawal has ended the interest.
    // - A link refuses an announcement that needs too much memory. That check must count the interests of earlier ones.
    this.applyRemoteDemand();
    // After a change of master, a queue may wait for the link that had its exclusive consumer or a message group.
    // That wait ends when all demand behind the link is known.
    if (completesDemand(announcement)) local.binder.handleLinkUp(link);
  }

  /** Call it after the dispatcher's flush. */
  beginTurn(): void {
    this.#isFlushDue = false;
    this.#updateLocalDemand();
  }

  /** Takes over the changes in the demand of this broker's clients. */
  #updateLocalDemand(): void {
    const { local, demand, interests, creditWatch } = this.#context;
    for (const destination of local.demand.takeChanged()) {
      const before = demand.own.demandFor(destination);
      const ofClients = local.demand.demandFor(destination);
      // The demand gets a claim, the rank among other brokers, if the clients include an exclusive consumer.
      const want = demand.claims.withClaim(ofClients, destination, local.now());
      demand.own.setDemand(destination, want);
      creditWatch.markLocalChange(destination);
      // The queue's exclusive consumer may have moved between a local client and a link.
      const hasOtherClaim = want?.exclusive !== before?.exclusive;
      // A queue that is bound to topics *collects* their messages. If it does so both here and at another broker, the
      // link to that broker must not take these messages. The local queue may just have begun or ceased to collect.
      const hasCollectors = demand.routesNamed(destination).some(({ route }) => isCollecting(route));
      if (hasOtherClaim || hasCollectors) local.binder.handleDemandChange([destination]);
    }
    if (!demand.own.isComplete && local.demand.isComplete && interests.hasCopiedAll) this.#complete();
  }

  /** Applies the changes in the demand of other brokers, and ends the interests whose time is up. */
  applyRemoteDemand(): void {
    const { local, demand, interests, replaced, proposals, creditWatch } = this.#context;
    const routeChanges = demand.takeChanges();
    if (local.checksInvariants) for (const change of routeChanges) demand.checkRoute(change);

    // Topic messages that a link has passed over in a forward queue may have a route over that link now.
    this.#topics.handleDemandChanges(routeChanges);
    // The interests of a broker that has returned without its data stay unchanged for a while. `released` names those
    // whose time is over, which are then compared with their routes like any changed demand.
    const released = replaced.update(routeChanges, local.now());
    const toExamine = released.length === 0 ? routeChanges : [...routeChanges, ...released];
    const interestChanges = interests.applyChanges(local.now(), toExamine);
    if (interestChanges.length > 0) proposals.add(() => local.propose({ type: 'interests', changes: interestChanges }));
    this.#gaps.handleDemandChanges(routeChanges, interestChanges);

    const queues = new Set<string>();
    for (const { destination, broker } of routeChanges) {
      // The route to the broker itself has come or gone, which may end or begin an outage of that broker.
      if (isPresence(destination)) this.#outages.update(broker, hostOf(destination));
      if (isQueueDemand(destination)) queues.add(destination);
    }
    if (queues.size === 0) return;
    // Any link may now have to grant credit for these queues, so none is left out (null).
    for (const queue of queues) creditWatch.markRemoteChange(queue, null);
    local.binder.handleDemandChange(queues);
    this.#isFlushDue = true;
  }

  /**
   * Lets the dispatcher use the credit that links have received, and lets the other links grant more in turn. Credit is
   * counted for a `creditKey`, a queue or pattern. `remoteDemand` finds the queues that have waited for that key.
   */
  useNewCredit(): void {
    const { local, links, remoteDemand, creditWatch } = this.#context;
    for (const [name, link] of links) {
      for (const creditKey of link.takeResumed()) {
        remoteDemand.resume(creditKey, name);
        creditWatch.markRemoteChange(creditKey, name);
      }
    }
    const resumed = remoteDemand.takeResumed();
    const dispatcherHasWork = local.binder.handleNewCapacity(resumed);
    if (dispatcherHasWork || resumed.length > 0 || creditWatch.isBehind) this.#isFlushDue = true;
  }
}
