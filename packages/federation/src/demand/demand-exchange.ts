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
 * Carries demand and credit between this broker and `NetworkDemand`, which the links announce from and to:
 *
 *   local clients    ->  `beginTurn`      ->  `NetworkDemand`      ->  announcements to neighbours
 *   announcements    ->  `NetworkDemand`  ->  `applyRemoteDemand`  ->  topics: interests in the log
 *                                                                      queues: the dispatcher
 *
 * *Demand* says that a broker wants a destination, and *credit* how many queue messages it allows a link to send. An
 * *interest* is demand for a topic that the log keeps while the link is down. A broker's *general route*, or
 * *presence*, ends its announcement, and lists its links.
 *
 * For example, Lyon announces /topic/news and /queue/jobs. The first becomes an entry of the log, from which on the
 * topic's messages are kept for Lyon. The second gives the queue a consumer that stands for the link.
 *
 * The *dispatcher* gives the messages of queues to their consumers. `local.binder` keeps its consumers that stand for
 * links, and `handleDemandChange` makes it look again at those of some queues. `creditWatch` notes the queues for which
 * a link may have to grant credit.
 *
 * `proposals` is the line in which the links' entries wait for the log, including those that store received messages.
 * `add` runs its callback at once if nothing waits. If something does, or the log refuses the entry, the callback runs
 * in later turns until the log accepts it. No callback overtakes an earlier one.
 *
 * Invariant: an announcement's interests enter `proposals`, and so the log, before the link's next message. A reply to
 * that message therefore finds its subscriber.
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
   * The dispatcher may have messages for links, so another *turn* of the event loop is due at once. In each turn, the
   * dispatcher runs first (the *flush*). The caller then calls `beginTurn`, `applyRemoteDemand` and `useNewCredit`.
   *
   * `useNewCredit` sets the flag if the binder still has a `handleDemandChange` to process. So a change needs no flag
   * of its own if it happens earlier in the turn, or on a received message, which a turn follows anyway. Setting the
   * flag as well is harmless, and costs at most one turn.
   */
  get isFlushDue(): boolean {
    return this.#isFlushDue;
  }

  /**
   * Sets all known local demand, before the first link announces any. The announcements lack their last part until
   * `#complete`. The demand includes the replies to this broker's temporary destinations (`wantReplies`).
   */
  start(): void {
    const { demand } = this.#context;
    demand.own.beginIncomplete();
    this.#updateLocalDemand();
    demand.own.wantReplies(defaultHost);
  }

  /**
   * Lets the announcements have their last part. Call it once all nodes have reported their demand or were given up,
   * and `interests` has read all interests of the log (`hasCopiedAll`).
   */
  #complete(): void {
    const { local, demand } = this.#context;
    // The log lists the topics whose durable subscriptions have ended. A broker that was away at the time has not heard
    // of that from the previous master.
    for (const topic of [...local.state.endedTopics.keys()].filter(isTopic)) {
      if (local.demand.demandFor(topic) === null) demand.own.endDemand(topic);
    }
    demand.own.complete();
  }

  /**
   * Sets what this broker announces about itself in the link's virtual host: that it wants replies, and where its links
   * lead (`exitsIn`). `start` has asked for the replies in the default host.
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
      // A bare `>` has no kind that could carry the mark of a virtual host.
      const markable = name === '>' && host !== defaultHost ? allQueues : name;
      return inHost(host, markable);
    });
    this.#context.local.binder.handleDemandChange(destinations);
    this.#isFlushDue = true;
  }

  /** Names this broker's links in its general routes, so that other brokers know the ways around a filter. */
  announceLinks(): void {
    const { local, demand, linkOptions } = this.#context;
    const hosts = new Set([...linkOptions.values()].map(({ filter }) => filter.host));
    for (const host of hosts) demand.own.setLinks(host, local.forwards.exitsIn(host));
  }

  /** Call it after the link itself has handled the message. */
  handleReceived(link: string, message: LinkMessage<ForwardedMessage>): void {
    const { local, creditWatch } = this.#context;
    // These two carry a stored and a non-stored message, which may have used credit.
    if (message.type === 'handOver' || message.type === 'pass') {
      if (message.creditKey !== null) creditWatch.markReceived(link, message.creditKey);
    } else if (message.type === 'demand') {
      this.#handleAnnouncement(link, message.announcement);
    } else if (message.type === 'hello') {
      // `formerClaims` has pairs of a queue and a *claim*, the rank of this broker's exclusive consumer among those of
      // other brokers. The neighbour remembers them from the last connection, because a new master here does not. The
      // link has just restored them, so another consumer of these queues may be the exclusive one now.
      const claimed = message.formerClaims?.queues.map(([queue]) => queue) ?? [];
      local.binder.handleDemandChange(claimed);
    }
  }

  #handleAnnouncement(link: string, announcement: DemandAnnouncement): void {
    const { local, demand, links } = this.#context;
    const hasGeneralRoutes = noteAnnouncedLinks(local.forwards, demand, links.get(link)!, announcement);
    if (hasGeneralRoutes) this.announceLinks();
    // The announcement is applied now, and not at the end of the turn, for three reasons:
    //
    // - Its interests must enter the log after the links that were just noted, and before the link's next message.
    // - If this announcement reports that some demand has ended, the next one may remove the route that says so.
    // - The memory check of the next announcement must count the interests of this one.
    this.applyRemoteDemand();
    // After a change of master, a queue may wait for the link that had its exclusive consumer or one of its groups.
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
      // Or this broker has begun or ceased to *collect* a queue that others collect too. Such a queue gets its own
      // copies of the messages of some topics, and so does not want those of another broker.
      const hasCollectors = demand.routesNamed(destination).some(({ route }) => isCollecting(route));
      if (hasOtherClaim || hasCollectors) local.binder.handleDemandChange([destination]);
    }
    if (!demand.own.isComplete && local.demand.isComplete && interests.hasCopiedAll) this.#complete();
  }

  /** Applies the changes in the demand of other brokers, and ends the interests whose time is up. */
  applyRemoteDemand(): void {
    const { local, demand, interests, replaced, proposals, creditWatch } = this.#context;
    const demanded = demand.takeChanges();
    if (local.checksInvariants) for (const change of demanded) demand.checkRoute(change);

    // Topic messages that a link has passed over in a forward queue may have a route over that link now.
    this.#topics.handleDemandChanges(demanded);
    // The interests of a broker that has returned without its data are kept unchanged for a while. `released` has those
    // for which that has just ended.
    const released = replaced.update(demanded, local.now());
    const changes = interests.applyChanges(local.now(), released.length === 0 ? demanded : [...demanded, ...released]);
    if (changes.length > 0) proposals.add(() => local.propose({ type: 'interests', changes }));
    this.#gaps.handleDemandChanges(demanded, changes);

    const queues = new Set<string>();
    for (const { destination, broker } of demanded) {
      // A general route has come or gone, which may end or begin an outage of that broker.
      if (isPresence(destination)) this.#outages.update(broker, hostOf(destination));
      if (isQueueDemand(destination)) queues.add(destination);
    }
    if (queues.size === 0) return;
    for (const queue of queues) creditWatch.markRemoteChange(queue, null);
    local.binder.handleDemandChange(queues);
    this.#isFlushDue = true;
  }

  /**
   * Lets the dispatcher use the credit that links have received, and the other links pass it on. A link reports the
   * credit keys (queues or patterns) that it can send again, and `remoteDemand` turns them into the queues that have
   * waited for that link.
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
