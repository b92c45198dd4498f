import type {
  ForwardedMessage,
  InterestChange,
  LinkedBroker,
  LinkOverflow,
  LocalBroker,
  OversizedMessages,
} from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import { awayBacklogs, rerouteCopiesFor } from './backlogs.ts';
import type { RemoteBacklog } from './backlogs.ts';
import type {
  BrokerLink,
  ConnectionPort,
  FurtherLink,
  LinkRefusal,
  LostDemand,
  MasterLinksOptions,
  RemoteCapacity,
} from './broker-links.ts';
import { DemandExchange } from './demand/demand-exchange.ts';
import { createLinkContext } from './link-context.ts';
import type { LinkContext } from './link-context.ts';
import { LinkReleases } from './link-releases.ts';
import { LinkRunner } from './link-runner.ts';
import { absentLinks, findFurtherLinks, isIncomingLink, linkRefusals, remoteCapacityFor } from './link-status.ts';
import type { LinkDetails, LinkInput } from './protocol/link-types.ts';
import { forwardQueueIn } from './routing/replaced-brokers.ts';
import type { EndedSubscriptions } from './routing/replaced-brokers.ts';
import { GapReporter } from './topics/gap-reporter.ts';
import { SourceOutages } from './topics/source-outages.ts';
import { retryMs, TopicForwarding } from './topics/topic-forwarding.ts';
import { UnstoredRouter } from './topics/unstored-router.ts';

/**
 * All links of a broker, for one *mastership*: the time in which this node is the broker's master. `broker-links.ts`
 * describes how a caller uses it. This class decides the order of the work, and its parts do the work:
 *
 *   `LinkRunner`       steps each link, and performs its actions
 *   `DemandExchange`   tells the links and this broker what the other side wants, and how much of it
 *   `TopicForwarding`  gives stored topic messages to links
 *   `UnstoredRouter`   routes the messages that are not stored
 *   `LinkReleases`     deletes what the log keeps about a link that is gone
 *   `SourceOutages`    tells subscribers of the messages that they have missed in a long outage
 *   `GapReporter`      tells other brokers of the messages that they have missed
 *
 * For example, a message waits in /queue/jobs here, and a worker subscribes to that queue at the broker in Lyon:
 *
 * 1. `notify` brings Lyon's *demand* for the queue, and then its *credit*: how many messages the link may send.
 *    `DemandExchange` tells the dispatcher about both.
 * 2. The broker's next `flush` dispatches the message to the link. It proposes to *bind* the message: to log it with
 *    the link's next sequence number.
 * 3. In the first `processTurn` after the commit, the link finds the new number, and puts the transfer into its outbox.
 *    The end of that turn sends it.
 * 4. `notify` brings Lyon's confirmation. The link proposes the entry that deletes the message here.
 *
 * Demand for a topic is kept in the log as an *interest*, so that it outlasts the link. The topic's messages wait in
 * the other broker's *forward queue*, and are its *backlog* while it can't be reached.
 *
 * Invariant: whatever must survive a fail-over is in the log. The next master builds new links from it.
 */
export class MasterLinks {
  readonly #context: LinkContext;
  readonly #runner: LinkRunner;
  readonly #exchange: DemandExchange;
  readonly #topics: TopicForwarding;
  readonly #releases: LinkReleases;
  readonly #outages: SourceOutages;
  readonly #gaps: GapReporter;
  readonly #startedMs: number;

  /**
   * Returns null until this broker's identity is committed, and all its nodes have reported their demand or are silent.
   * Call it again in a later turn.
   */
  static open(local: LocalBroker, options: MasterLinksOptions, connections: ConnectionPort): MasterLinks | null {
    const self = local.identify(options.broker);
    if (self === null || !local.demand.isUsable) return null;
    return new MasterLinks(local, self, options, connections);
  }

  private constructor(
    local: LocalBroker,
    self: LinkedBroker,
    options: MasterLinksOptions,
    connections: ConnectionPort,
  ) {
    const context = createLinkContext(local, self, options);
    const unstored = new UnstoredRouter(context);
    this.#context = context;
    this.#startedMs = local.now();
    this.#outages = new SourceOutages(context);
    this.#gaps = new GapReporter(context, connections);
    this.#runner = new LinkRunner(context, connections, unstored, this.#outages, this.#gaps);
    this.#topics = new TopicForwarding(context);
    this.#exchange = new DemandExchange(context, this.#topics, this.#outages, this.#gaps);
    this.#releases = new LinkReleases(context, this.#exchange);
    this.#exchange.start();
    local.connect(context.remoteDemand, (message) => unstored.send(message));
  }

  /** Adds a link, or replaces one that has new options. */
  add(link: BrokerLink): void {
    this.remove(link.name, 'the link was changed');
    this.#runner.add(link);
    this.#exchange.handleLinkAdded(link);
  }

  /**
   * Closes the link with a reason for the remote broker. Its bound messages wait until a link of that name is added, or
   * until `release`.
   */
  remove(name: string, reason: string): void {
    const link = this.#context.linkOptions.get(name);
    if (link === undefined) return;
    this.#topics.handleLinkRemoved(this.#context.links.get(name)!);
    this.#runner.remove(name, reason);
    this.#releases.handleLinkRemoved();
    this.#exchange.updateStaticQueues(link);
  }

  /** Reports an event of the link's connection, or an operator's command. It does nothing if the link was removed. */
  notify(name: string, input: LinkInput<ForwardedMessage>): void {
    const link = this.#context.links.get(name);
    if (link === undefined) return;
    const { state } = link;
    // A link is `greeting` or `open` while it has a connection. If a new connection arrives then, the remote broker has
    // given up the old one, even if this side has not noticed.
    const replacesConnection = input.type === 'connected' && (state === 'open' || state === 'greeting');
    if (replacesConnection)
      this.#runner.step(name, { type: 'disconnected', reason: 'replaced by a new connection', refused: null });
    this.#runner.step(name, input);
    // A link that has rejected the message is not open any more.
    if (input.type !== 'received' || link.state !== 'open') return;
    if (input.message.type === 'gap') this.#gaps.receive(input.message, link.filter.host);
    else this.#exchange.handleReceived(name, input.message);
  }

  /** Does all work that is due. A link of this broker that has not been added by then counts as removed. */
  processTurn(): void {
    const { local, links, outboxes, interests, proposals, creditWatch } = this.#context;

    // What the log did not accept in earlier turns goes before all new proposals.
    proposals.retry();
    // A new master copies the log's interests into `interests` over several turns, because there can be very many.
    if (!interests.hasCopiedAll) interests.copySome();

    // The links learn what local clients want and can take, so that their ticks announce it and grant credit.
    this.#exchange.beginTurn();
    for (const queue of local.capacity.takeChangedCapacity()) creditWatch.markCapacity(queue);
    for (const name of [...links.keys()]) this.#runner.step(name, { type: 'tick' });

    // A tick can close a link, which removes the routes over it.
    this.#exchange.applyRemoteDemand();
    this.#outages.reportDue();
    this.#gaps.reportDue();
    // A release proposes directly, and must not overtake proposals that wait.
    if (proposals.isEmpty) this.#releases.releaseRemoved();

    // Each link limits its unconfirmed messages. Topics use that room now, and queues get the rest in the next `flush`.
    this.#forwardTopics();
    this.#exchange.useNewCredit();

    // An outbox holds clients' messages until the neighbour has been told of this broker's new subscriptions to topics,
    // so that a reply finds its subscriber. Such an announcement is sent at once.
    for (const [name, outbox] of [...outboxes]) {
      if (outbox.awaitsAnnouncement) this.#runner.step(name, { type: 'announce' });
      this.#runner.sendPending(name);
    }
    if (local.checksInvariants) this.#checkInvariants();
  }

  /**
   * Binds stored topic messages to each link, and then lets the non-stored ones go that precede the first stored one
   * that still waits.
   */
  #forwardTopics(): void {
    const { local, links, outboxes } = this.#context;
    this.#topics.beginTurn();
    for (const [name, link] of links) {
      const outbox = outboxes.get(name)!;
      // A non-stored message has a fixed place in the order of the log, for all brokers. While such messages wait, the
      // stored messages must therefore keep that order too.
      const keepsLogOrder = outbox.hasUnstored;
      const firstWaitingPosition = this.#topics.forward(link, keepsLogOrder);
      // Stored messages that are being bound are not in the outbox yet, and the non-stored ones must not overtake them.
      if (local.forwards.isBinding(name)) continue;
      outbox.releaseUnstored(firstWaitingPosition);
    }
  }

  #checkInvariants(): void {
    const { links, demand, interests } = this.#context;
    for (const [name, { state }] of links)
      assert((state === 'open') === demand.neighbours.has(name), 'exactly the open links exchange demand');
    interests.checkInvariants();
  }

  /** Milliseconds until the broker's `flush` and `processTurn` are due even if nothing happens; Infinity: never. */
  get nextTurnInMs(): number {
    const { local, links, demand, interests, proposals } = this.#context;
    if (this.#exchange.isFlushDue || demand.hasMoreChanges || !interests.hasCopiedAll) return 0;
    // The log has not accepted some proposals, so they are tried again after a pause.
    if (!proposals.isEmpty) return retryMs;
    let nextMs = Math.min(interests.nextMs, this.#topics.nextMs, this.#releases.nextCheckMs, this.#outages.nextMs);
    nextMs = Math.min(nextMs, this.#gaps.nextMs);
    for (const link of links.values()) nextMs = Math.min(nextMs, link.nextMs);
    return Math.max(0, nextMs - local.now());
  }

  /**
   * True if the broker takes a new *incarnation*, the number by which others tell its present data from lost data. The
   * caller closes these links and their connections, and opens new ones.
   */
  get isOutdated(): boolean {
    return this.#runner.hasRenewedIncarnation;
  }

  close(): void {
    const { local, outboxes, proposals } = this.#context;
    for (const outbox of outboxes.values()) outbox.clear();
    proposals.close();
    local.close();
  }

  // What operators see.

  get details(): readonly LinkDetails[] {
    const { local, links } = this.#context;
    const absent = absentLinks(local, (name) => links.has(name), this.#startedMs);
    const added = [...links.values()].map(({ details }) => details);
    return [...added, ...absent];
  }

  /** Other brokers with demand for that queue. */
  remoteDemand(queue: string): readonly RemoteCapacity[] {
    const { local, links, demand } = this.#context;
    return remoteCapacityFor(queue, local.demand.isDeclared(queue), demand, links, local.now());
  }

  /** Messages that wait here because a linked broker refuses them. */
  get refusals(): readonly LinkRefusal[] {
    const { local, links } = this.#context;
    return linkRefusals(links, local.now());
  }

  /** The messages that are too large to reach a broker. */
  get oversized(): readonly OversizedMessages[] {
    return [...this.#topics.oversized.list(), ...this.#context.local.binder.listOversized()];
  }

  /** Other brokers that had demand in this mastership, and have withdrawn it or can't be reached. */
  lostDemand(queue: string): readonly LostDemand[] {
    const routes = this.#context.demand.lostRoutesFor(queue);
    return routes.map(({ link, broker, route }) => ({ link, broker, over: route.path.slice(0, -1) }));
  }

  /** Whether the link's remote broker has answered in this mastership. */
  hasConnected(link: string): boolean {
    return this.#context.links.get(link)?.hasConnected === true;
  }

  /** What this broker keeps for others that can't be reached. */
  get awayBacklogs(): readonly RemoteBacklog[] {
    const { local, demand } = this.#context;
    return awayBacklogs(local, demand);
  }

  /** The brokers that have lately started without their data, so that their durable subscriptions have ended. */
  get endedSubscriptions(): readonly EndedSubscriptions[] {
    const { local, replaced } = this.#context;
    return replaced.listEnded(local.now());
  }

  /** The full queues that have lately missed topic messages from links. */
  get overflows(): readonly LinkOverflow[] {
    return this.#context.local.writer.overflows;
  }

  /** The links between other brokers, by the link of this broker that leads towards them. */
  get furtherLinks(): ReadonlyMap<string, readonly FurtherLink[]> {
    return findFurtherLinks(this.#context.local.forwards.networkLinks);
  }

  // What operators command.

  /**
   * Deletes the messages that `awayBacklogs` counts for the broker in that virtual host, and ends the interests for
   * which they were kept. Returns false if the log accepts no such proposals now.
   */
  discardBacklog(broker: string, host: string): boolean {
    const { local, demand, proposals } = this.#context;
    // The end of the interests must not overtake earlier changes of them that still wait for the log.
    if (!proposals.isEmpty) return false;
    // Messages can be deleted from forward queues only once the log has the entry that introduces these queues.
    if (!local.forwards.mayRemove) return false;
    return demand.isReached(host, broker) ? this.#discardKept(broker, host) : this.#discardAll(broker, host);
  }

  /**
   * No link leads to the broker, so its whole forward queue goes. If the broker comes back, its interests begin anew.
   */
  #discardAll(broker: string, host: string): boolean {
    const { local, links } = this.#context;
    // Messages that are bound to a broken link first return to the queue, so that the purge includes them. If a later
    // step fails, they just wait there.
    const isOpen = (link: string): boolean => links.get(link)?.state === 'open';
    if (!rerouteCopiesFor(local, broker, host, isOpen) || !this.#endInterests(broker, host)) return false;
    local.forwards.purge(forwardQueueIn(host, broker));
    return true;
  }

  /**
   * The broker is reached, so it has a backlog only if it has returned without its data. The messages for its former
   * subscribers are then *kept*, in case the data is restored. This deletes them.
   */
  #discardKept(broker: string, host: string): boolean {
    const { local, replaced } = this.#context;
    const queue = forwardQueueIn(host, broker);
    if (!local.forwards.kept.has(queue)) return true;
    if (!this.#endInterests(broker, host)) return false;
    replaced.discard(queue);
    return true;
  }

  /** Ends the broker's interests, except those that it announces now. False: the log accepts nothing. */
  #endInterests(broker: string, host: string): boolean {
    return this.#context.interests.endAll(broker, host, (changes) => this.#proposeInterests(changes));
  }

  /**
   * Gives a broker that has returned without its data the messages that were kept for its former subscribers, as far as
   * it durably wants their topics now. Returns the number of these topics and patterns.
   */
  handOverBacklog(broker: string, host: string): number {
    const { demand, replaced } = this.#context;
    if (!demand.isReached(host, broker)) return 0;
    const queue = forwardQueueIn(host, broker);
    // The links have passed over the kept messages, and must look again at those of all topics (null).
    this.#topics.reconsider(queue, null);
    return replaced.handOver(queue);
  }

  /** Deletes the topic messages that are too large for the broker, and returns their number; null: try again later. */
  discardOversized(broker: string, host: string): number | null {
    return this.#topics.oversized.discard(forwardQueueIn(host, broker));
  }

  /** Ends the interests in a virtual host that has no links any more. Repeat the call until no interest is left. */
  discardHost(host: string): void {
    const { interests, proposals } = this.#context;
    if (!proposals.isEmpty) return;
    interests.endHost(host, (changes) => this.#proposeInterests(changes));
  }

  #proposeInterests(changes: readonly InterestChange[]): boolean {
    return this.#context.local.propose({ type: 'interests', changes });
  }

  /**
   * Takes back the messages bound to the link, which may then be delivered twice. A link that another broker opens is
   * also forgotten until that broker connects again. Returns false if the log accepts no proposals now.
   */
  release(link: string): boolean {
    const isReleased = this.#releases.release(link);
    if (isReleased && isIncomingLink(link)) this.remove(link, 'an operator has released the link');
    return isReleased;
  }
}
