import type {
  ForwardedMessage,
  ForwardingTarget,
  LinkedBroker,
  LinkPort,
  RemoteBacklog,
  UnstoredMessage,
} from '@lockstep/core';
import { allQueues, assert, defaultHost, inHost, temporaryDestinationDemand } from '@lockstep/kernel';
import type { Random } from '@lockstep/kernel';

import { isTopicDemand, NetworkDemand } from '../demand/network-demand.ts';
import { fitsDemand } from '../demand/demand-room.ts';
import { completesDemand, isPresence } from '../demand/demand-route.ts';
import type { LinkAction } from '../link/messages.ts';
import { Link } from '../link/link.ts';
import type { LinkDetails, LinkInput, LinkStore } from '../link/link-types.ts';
import { InterestSynchronizer } from '../routing/interest-synchronizer.ts';
import { MessageRouter } from '../routing/message-router.ts';
import { isCutOff, noteRoutes } from '../routing/route-notes.ts';
import {
  absentLinks,
  affectsFilters,
  isIncomingLink,
  isStillNeeded,
  linkOfReceived,
  linkRefusals,
  peerStore,
  remoteCapacityFor,
} from './link-status.ts';
import type {
  BrokerLink,
  BrokerLinksOptions,
  ConnectionPort,
  LinkRefusal,
  OversizedMessages,
  RemoteCapacity,
  LostDemand,
} from './broker-links.ts';
import { RemoteDemandPort } from './remote-demand-port.ts';
import { LinkOutbox } from './link-outbox.ts';
import { CreditWatch } from './credit-watch.ts';
import { ForwardReader, retryMs } from './forward-reader.ts';
import { sizeOf } from './unstored-buffer.ts';
import { awayBacklogs, canReroute, purgeBacklog } from './backlogs.ts';
import { WaitingProposals } from './waiting-proposals.ts';
import { isAddressed, withinFilter } from './forwarded-messages.ts';

const temporaryDemand = { credit: null, durable: false, selectors: null };
/** Interval between the checks whether removed links are still needed. */
const removedCheckMs = 1000;

export interface MasterLinksOptions extends BrokerLinksOptions {
  /** This logical broker's id. */
  readonly broker: string;
  readonly random: Random;
  /** Maximum memory for the demand of other brokers. */
  readonly demandBytesMax: number;
  /** Decides whether a link of that virtual host may `renew` the incarnation now, and returns the result. */
  readonly renewals: { pace(host: string, renew: () => boolean): boolean };
}

type Input = LinkInput<ForwardedMessage>;

/** All links of a logical broker for one mastership. `broker-links.ts` describes how a caller uses it. */
export class MasterLinks {
  readonly #port: LinkPort;
  readonly #self: LinkedBroker;
  readonly #connections: ConnectionPort;
  readonly #linkOptions = new Map<string, BrokerLink>();
  readonly #links = new Map<string, Link<ForwardedMessage>>();
  readonly #outboxes = new Map<string, LinkOutbox>();
  readonly #demand: NetworkDemand;
  readonly #router: MessageRouter;
  readonly #remoteDemand: RemoteDemandPort;
  readonly #creditWatch: CreditWatch;
  readonly #interests: InterestSynchronizer;
  readonly #forwards: ForwardReader;
  readonly #proposals: WaitingProposals;
  /** Their end may not be applied yet. A link must not continue one: what it bound after that entry would be stuck. */
  readonly #releasedSeries = new WeakSet<object>();
  readonly #startedMs: number;
  readonly #options: MasterLinksOptions;
  /** The dispatcher may have messages for links. */
  #isFlushDue = false;
  #isOutdated = false;
  #nextRemovedCheckMs = 0;

  /**
   * Returns null until this broker's identity is committed and its own demand is complete: other brokers would take a
   * partial announcement for the end of the rest.
   */
  static open(port: LinkPort, options: MasterLinksOptions, connections: ConnectionPort): MasterLinks | null {
    const self = port.identify(options.broker);
    return self === null || !port.isComplete ? null : new MasterLinks(port, self, options, connections);
  }

  private constructor(port: LinkPort, self: LinkedBroker, options: MasterLinksOptions, connections: ConnectionPort) {
    const { networkTtl, replayDelay, holdMs } = options;
    this.#port = port;
    this.#self = self;
    this.#connections = connections;
    this.#startedMs = port.now();
    this.#options = options;
    this.#proposals = new WaitingProposals(port);
    const demand = new NetworkDemand({ ...self, mastership: port.startPosition, networkTtl });
    this.#demand = demand;
    this.#router = new MessageRouter(demand, this.#links, replayDelay, port.forwards.routes);
    this.#remoteDemand = new RemoteDemandPort({
      demand,
      router: this.#router,
      links: this.#links,
      prefersLocal: (link) => this.#linkOptions.get(link)!.preferLocal,
      now: () => port.now(),
    });
    this.#creditWatch = new CreditWatch(port, demand, this.#router, this.#remoteDemand);
    this.#interests = new InterestSynchronizer(demand, port.interests(), holdMs, port.now(), (one) =>
      isCutOff(port.forwards, demand, one),
    );
    this.#forwards = new ForwardReader(port.forwards, demand, this.#router, this.#remoteDemand);
    this.#updateLocalDemand();
    demand.setDemand(temporaryDestinationDemand, temporaryDemand);
    for (const topic of port.endedTopics()) if (port.demandFor(topic) === null) demand.endDemand(topic);
    port.connect(this.#remoteDemand, (unstored) => this.#sendUnstored(unstored));
  }

  /** Adds a link, or replaces one that has new options. */
  add(options: BrokerLink): void {
    const { name } = options;
    this.remove(name, 'the link was changed');
    this.#linkOptions.set(name, options);
    this.#outboxes.set(name, new LinkOutbox(options, this.#port, this.#demand, this.#connections));
    const store = this.#storeFor(name);
    const linkOptions = { ...options, self: this.#self, checksInvariants: this.#port.checksInvariants };
    this.#links.set(name, new Link(linkOptions, this.#demand, store, this.#options.random, this.#port.now()));
    const { host } = options.filter;
    if (host !== defaultHost) this.#demand.setDemand(inHost(host, temporaryDestinationDemand), temporaryDemand);
    this.#demand.setLinks(host, this.#port.forwards.exitsIn(host));
    this.#announceStatics(options);
  }

  /** Closes the link with a reason for the remote broker. Its messages wait for a link of that name, or `release`. */
  remove(name: string, reason: string): void {
    const options = this.#linkOptions.get(name);
    if (options === undefined) return;
    this.#step(name, { type: 'pause', reason });
    this.#linkOptions.delete(name);
    this.#links.delete(name);
    this.#outboxes.delete(name);
    this.#nextRemovedCheckMs = 0;
    this.#creditWatch.close(name);
    this.#announceStatics(options);
  }

  /** Reports an event of the link's connection, or an operator's command. */
  notify(name: string, input: Input): void {
    const state = this.#links.get(name)?.state;
    if (state === undefined) return;
    // The remote broker has given up the previous connection, even if this side has not noticed.
    if (input.type === 'connected' && (state === 'open' || state === 'greeting'))
      this.#step(name, { type: 'disconnected', reason: 'replaced by a new connection', refused: null });
    this.#step(name, input);
    if (input.type !== 'received') return;
    const { message } = input;
    if (message.type === 'demand') {
      if (noteRoutes(this.#port.forwards, this.#demand, this.#links.get(name)!, message.announcement))
        this.#announceLinks();
      // The interests enter the log after the routes, and before the next message. The next announcement may also remove
      // the ended routes of this one, and is measured against its interests.
      this.#applyRemoteDemand();
    }
    if ((message.type === 'handOver' || message.type === 'pass') && message.creditKey !== null)
      this.#creditWatch.markReceived(name, message.creditKey);
    else if (message.type === 'demand' && completesDemand(message.announcement)) this.#port.handleLinkUp(name);
    else if (message.type === 'hello')
      this.#port.handleDemandChange(message.formerClaims?.queues.map(([queue]) => queue) ?? []);
  }

  /** Does all work that is due. A link of this broker that has not been added by then counts as removed. */
  processTurn(): void {
    this.#isFlushDue = false;
    this.#proposals.retry();
    this.#updateLocalDemand();
    for (const queue of this.#port.takeChangedCapacity()) this.#creditWatch.markRoom(queue);
    for (const name of [...this.#links.keys()]) this.#step(name, { type: 'tick' });
    this.#applyRemoteDemand();
    if (this.#proposals.isEmpty) this.#releaseRemoved();
    this.#forwardTopics();
    if (this.#resumeQueues() || this.#creditWatch.isBehind) this.#isFlushDue = true;
    for (const [name, outbox] of [...this.#outboxes]) {
      if (outbox.awaitsAnnouncement) this.#step(name, { type: 'announce' });
      this.#sendPending(name);
    }
    if (this.#port.checksInvariants) this.#checkInvariants();
  }

  /** Milliseconds until the broker's `flush` and `processTurn` are due even if nothing happens; Infinity: never. */
  get nextTurnInMs(): number {
    if (this.#isFlushDue || this.#demand.hasMoreChanges) return 0;
    if (!this.#proposals.isEmpty) return retryMs;
    let nextMs = Math.min(this.#interests.nextMs, this.#forwards.nextMs, this.#nextRemovedCheckMs);
    for (const link of this.#links.values()) nextMs = Math.min(nextMs, link.nextMs);
    return Math.max(0, nextMs - this.#port.now());
  }

  /** The broker takes a new incarnation. The host closes these links and their connections, and opens new ones. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  get details(): readonly LinkDetails[] {
    const absent = absentLinks(this.#port, (name) => this.#links.has(name), this.#startedMs);
    return [...[...this.#links.values()].map(({ details }) => details), ...absent];
  }

  /** Other brokers with demand for that queue. */
  remoteDemand(queue: string): readonly RemoteCapacity[] {
    return remoteCapacityFor(queue, this.#demand, this.#links, this.#port.now());
  }

  /** Messages that wait here because a linked broker refuses them. */
  get refusals(): readonly LinkRefusal[] {
    return linkRefusals(this.#links, this.#port.now());
  }

  get oversized(): readonly OversizedMessages[] {
    return this.#forwards.oversized.list();
  }

  /** Other brokers that had demand in this mastership, and have withdrawn it or can't be reached. */
  lostDemand(queue: string): readonly LostDemand[] {
    const routes = this.#demand.lostRoutesFor(queue);
    return routes.map(({ link, broker, route }) => ({ link, broker, over: route.path.slice(0, -1) }));
  }

  /** What this broker keeps for others that can't be reached. */
  get awayBacklogs(): readonly RemoteBacklog[] {
    return awayBacklogs(this.#port, this.#demand);
  }

  /**
   * Ends the interests and deletes the messages that `awayBacklogs` counts for the broker. If it returns, its interests
   * begin anew. Returns false if the log accepts no such proposals now.
   */
  discardBacklog(broker: string): boolean {
    const port = this.#port;
    const reached = this.#demand.reachedIn(broker);
    const hasHost = (host: string): boolean => !reached.has(host);
    // Changes of interests take effect in the order of their proposals.
    if (!this.#proposals.isEmpty || !port.forwards.mayRemove) return false;
    const hasEnded = this.#interests.endAll(broker, (changes) => port.propose({ type: 'interests', changes }), hasHost);
    if (hasEnded) purgeBacklog(port, broker, hasHost, (link) => this.#links.get(link)?.state === 'open');
    return hasEnded;
  }

  /** See `OversizedForwards.discard`. */
  discardOversized(broker: string): number | null {
    return this.#forwards.oversized.discard(broker);
  }

  /** Ends the interests in a virtual host that has no links any more. Repeat it until none is left. */
  discardHost(host: string): void {
    if (this.#proposals.isEmpty)
      this.#interests.endHost(host, (changes) => this.#port.propose({ type: 'interests', changes }));
  }

  /**
   * Takes back the messages bound to the link, which may then be delivered twice. Forgets the link if another broker
   * opens it, until it connects again. Returns false if the log accepts no proposals now.
   */
  release(link: string): boolean {
    const series = this.#port.bound(link);
    if (series !== null) {
      const { id, settled: received } = series;
      if (!this.#port.propose({ type: 'endSeries', series: id, received, refused: [], isDoubtful: true })) return false;
      this.#releasedSeries.add(series);
    }
    // The link may return, and be the only way around a filter. So it counts until it is released again.
    if (isIncomingLink(link) ? series === null || !affectsFilters(this.#port, link) : !this.#links.has(link))
      this.#port.forwards.noteRoute({ kind: 'own', name: link, host: defaultHost, exits: [] });
    this.#announceLinks();
    this.#interests.recheck();
    if (!isIncomingLink(link)) return true;
    // The other broker may have removed the link. If not, it opens new series when it connects.
    for (const { id, ended } of this.#port.receivedSeries())
      if (!ended && linkOfReceived(this.#port, id, (name) => this.#links.has(name)) === link)
        this.#port.propose({ type: 'endReceived', series: id });
    this.remove(link, 'an operator has released the link');
    return true;
  }

  close(): void {
    for (const outbox of this.#outboxes.values()) outbox.clear();
    this.#proposals.close();
    this.#port.close();
  }

  #checkInvariants(): void {
    for (const [name, { state }] of this.#links)
      assert((state === 'open') === this.#demand.hasNeighbour(name), 'exactly the open links exchange demand');
    this.#interests.checkInvariants();
  }

  #updateLocalDemand(): void {
    for (const destination of this.#port.takeChangedDemand()) {
      const before = this.#demand.localDemand(destination);
      const want = this.#demand.withClaim(this.#port.demandFor(destination), destination, this.#port.now());
      this.#demand.setDemand(destination, want);
      this.#creditWatch.markChanged(destination, null);
      if (want?.exclusive !== before?.exclusive) this.#port.handleDemandChange([destination]);
    }
  }

  /** Lets the dispatcher and the other links use new credit. True: they need another turn. */
  #resumeQueues(): boolean {
    for (const [name, link] of this.#links)
      for (const creditKey of link.takeResumed()) {
        this.#remoteDemand.resume(creditKey, name);
        this.#creditWatch.markChanged(creditKey, name);
      }
    const resumed = this.#remoteDemand.takeResumed();
    return this.#port.handleNewCredit(resumed) || resumed.length > 0;
  }

  /** Applies changes in the demand of other brokers. */
  #applyRemoteDemand(): void {
    const demanded = this.#demand.takeChanges();
    if (this.#port.checksInvariants) for (const change of demanded) this.#demand.checkRoute(change);
    const changes = this.#interests.applyChanges(this.#port.now(), demanded);
    if (changes.length > 0) this.#proposals.add(() => this.#port.propose({ type: 'interests', changes }));
    const queues = new Set<string>();
    for (const { destination } of demanded)
      if (!isPresence(destination) && !isTopicDemand(destination)) queues.add(destination);
    if (queues.size === 0) return;
    for (const queue of queues) this.#creditWatch.markChanged(queue, null);
    this.#port.handleDemandChange(queues);
    this.#isFlushDue = true;
  }

  #releaseRemoved(): void {
    const port = this.#port;
    if (port.now() < this.#nextRemovedCheckMs) return;
    const removed = port.forwards.routes.own.filter(({ name }) => !isIncomingLink(name) && !this.#links.has(name));
    for (const route of removed) if (!isStillNeeded(port, route)) this.release(route.name);
    this.#nextRemovedCheckMs = removed.length === 0 ? Infinity : port.now() + removedCheckMs;
  }

  #announceLinks(): void {
    for (const host of new Set([...this.#linkOptions.values()].map(({ filter }) => filter.host)))
      this.#demand.setLinks(host, this.#port.forwards.exitsIn(host));
  }

  #forwardTopics(): void {
    this.#forwards.beginTurn(this.#links, this.#port.now());
    for (const [name, link] of this.#links) {
      const waiting = this.#forwards.read(link);
      // Otherwise the other messages go with the stored ones, or after them.
      if (!this.#port.forwards.isBinding(name)) this.#outboxes.get(name)!.releaseUnstored(waiting);
    }
  }

  /** These queues have no announced demand, so the dispatcher learns about them here, also about existing ones. */
  #announceStatics({ statics, filter }: BrokerLink): void {
    if (statics.length === 0) return;
    this.#port.handleDemandChange(
      statics.map((one) => inHost(filter.host, one === '>' && filter.host !== defaultHost ? allQueues : one)),
    );
    this.#isFlushDue = true;
  }

  #hostOf(link: string): string {
    return this.#linkOptions.get(link)!.filter.host;
  }

  #storeFor(name: string): LinkStore<ForwardedMessage> {
    const port = this.#port;
    return {
      bound: () => {
        const series = port.bound(name);
        return series === null || this.#releasedSeries.has(series) ? null : series;
      },
      received: (lane) => port.received(lane),
      isWanted: ({ destination }) => isAddressed(destination) || this.#router.isWanted(destination, name),
      ...peerStore(port, this.#links, name, (link) => this.#hostOf(link)),
      refusalFor: (message) => port.refusalOf(message),
      availableCredit: (all) => {
        if (all) this.#creditWatch.open(name, this.#hostOf(name));
        return this.#creditWatch.availableFor(name, this.#links.get(name)!.peer);
      },
      canReroute: () => canReroute(port, this.#router, name),
      hasRoomFor: (announcement) =>
        fitsDemand(
          this.#options.demandBytesMax,
          this.#demand.measure(name, announcement),
          this.#interests.measure(name, announcement),
        ),
    };
  }

  #step(name: string, input: Input): void {
    if (input.type === 'connected' || input.type === 'disconnected') this.#outboxes.get(name)!.clear();
    const link = this.#links.get(name)!;
    const actions: LinkAction<ForwardedMessage>[] = [];
    link.step(input, this.#port.now(), actions);
    if (link.state !== 'open') this.#creditWatch.close(name);
    for (const action of actions) this.#perform(name, action);
  }

  #perform(name: string, action: LinkAction<ForwardedMessage>): void {
    switch (action.type) {
      case 'connect':
        this.#connections.connect(name);
        break;
      case 'close':
        this.#sendPending(name);
        this.#outboxes.get(name)!.clear();
        this.#connections.close(name, action.reason);
        break;
      case 'send':
      case 'sendBound':
        this.#outboxes.get(name)!.push(action);
        break;
      case 'propose': {
        const { command } = action;
        if (command.type === 'takeOver') {
          const received = { ...command, message: withinFilter(this.#linkOptions.get(name)!.filter, command.message) };
          this.#proposals.add(() => this.#port.receiveMessage(received));
        } else this.#proposals.add(() => this.#port.propose(command));
        break;
      }
      case 'renewIncarnation':
        // If nothing happens now, the link asks again after its next connection.
        this.#isOutdated ||= this.#options.renewals.pace(this.#hostOf(name), () =>
          this.#port.renewIncarnation(action.known),
        );
        break;
      case 'passOn': {
        // It must not overtake stored messages that the log has not accepted yet.
        const message = withinFilter(this.#linkOptions.get(name)!.filter, action.message);
        this.#proposals.add(() => this.#forwardTransient(message), message);
        break;
      }
    }
  }

  /** False: the log accepts nothing now, and nothing has happened. */
  #forwardTransient(message: ForwardedMessage): boolean {
    const { broker } = this.#self;
    if (!isAddressed(message.destination) || message.to.some(([name]) => name === broker)) {
      if (isTopicDemand(message.destination)) this.#port.deliverUnstored(message);
      else if (!this.#port.enqueueUnnumbered(message)) return false;
    }
    const to = message.to.filter(([name]) => name !== broker);
    if (to.length > 0) this.#port.relayUnstored({ ...message, to, path: [...message.path, broker] });
    return true;
  }

  /**
   * Sends one copy over each link that leads to an addressed broker. It never returns to a broker that it has passed:
   * it would have to wait there, and transient messages are not stored.
   */
  #sendUnstored({ message, after, state }: UnstoredMessage): void {
    const { destination, path } = message;
    const [nowMs, bytes] = [this.#port.now(), sizeOf(message)];
    const routed = { destination, path, arrivedMs: nowMs, bytes };
    const byLink = new Map<Link<ForwardedMessage>, ForwardingTarget[]>();
    for (const target of message.to) {
      const link = this.#links.get(this.#router.linkTo(routed, target[0], nowMs)?.name ?? '');
      if (link?.isReady(nowMs) === true && !path.includes(link.peer))
        byLink.set(link, [...(byLink.get(link) ?? []), target]);
      else this.#port.countDropped({ destination, to: [target] }, this.#router.findDropCause(routed, target[0], nowMs));
    }
    for (const [link, to] of byLink) {
      const copy = to.length === message.to.length ? message : { ...message, to };
      if (this.#outboxes.get(link.name)!.addUnstored({ message: copy, after, state })) link.spendRate(bytes, nowMs);
    }
  }

  #sendPending(name: string): void {
    const unreadable = this.#outboxes.get(name)!.pump();
    if (unreadable === null) return;
    const reason = `message ${unreadable} of the series can't be read from the log`;
    this.#outboxes.get(name)!.clear();
    this.#connections.close(name, reason);
    this.#step(name, { type: 'disconnected', reason, refused: unreadable });
  }
}
