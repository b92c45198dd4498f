import { temporaryDestinationDemand, isTemporary } from '@lockstep/core';
import type { ForwardedMessage, LinkPort, LinkedBroker, LocalDemand, RemoteBacklog } from '@lockstep/core';
import type { Random } from '@lockstep/kernel';

import type { BrokerDemand } from '../demand/demand-route.ts';
import { NetworkDemand, isTopicDemand } from '../demand/network-demand.ts';
import type { LinkAction } from '../link/messages.ts';
import { Link } from '../link/link.ts';
import type { LinkDetails, LinkInput, LinkStore } from '../link/link-host.ts';
import { InterestSynchronizer } from '../routing/interest-synchronizer.ts';
import { MessageRouter } from '../routing/message-router.ts';
import { absentLinks, isIncomingLink, linkRefusals, remoteCapacityFor } from './link-status.ts';
import { AwayBrokers } from './away-brokers.ts';
import type {
  BrokerLink,
  BrokerLinks,
  BrokerLinksOptions,
  ConnectionHost,
  LinkRefusal,
  RemoteCapacity,
  LostDemand,
} from './broker-links.ts';
import { RemoteDemandPort } from './remote-demand-port.ts';
import { LinkOutbox } from './link-outbox.ts';
import { CreditWatch } from './credit-watch.ts';
import { TopicForwards } from './topic-forwards.ts';

/** Interval in milliseconds between attempts while the links can't begin, or the log accepts no proposals. */
const retryMs = 100;

/** State that exists once this broker's identity and its clients' demand are known. */
interface StartedLinks {
  readonly self: LinkedBroker;
  readonly demand: NetworkDemand;
  readonly router: MessageRouter;
  readonly remoteDemand: RemoteDemandPort;
  readonly creditWatch: CreditWatch;
  readonly interests: InterestSynchronizer;
  readonly forwards: TopicForwards<ForwardedMessage>;
  readonly away: AwayBrokers;
}

export interface MasterLinksOptions extends BrokerLinksOptions {
  /** This logical broker's id. */
  readonly broker: string;
  readonly random: Random;
}

type Input = LinkInput<ForwardedMessage>;

/** All links of a logical broker for one mastership. `BrokerLinks` describes how a host uses it. */
export class MasterLinks implements BrokerLinks {
  readonly #port: LinkPort;
  readonly #options: MasterLinksOptions;
  readonly #host: ConnectionHost;
  readonly #linkOptions = new Map<string, BrokerLink>();
  readonly #links = new Map<string, Link<ForwardedMessage>>();
  readonly #outboxes = new Map<string, LinkOutbox>();
  /** Inputs that arrived before the links had started. */
  readonly #earlyInputs: { readonly link: string; readonly input: Input }[] = [];
  /** Proposals that the log has not accepted yet, in order. */
  #proposals: (() => boolean)[] = [];
  #started: StartedLinks | null = null;
  readonly #startedMs: number;
  /** The dispatcher may have messages for links. */
  #isFlushDue = false;

  constructor(port: LinkPort, options: MasterLinksOptions, host: ConnectionHost) {
    this.#port = port;
    this.#options = options;
    this.#host = host;
    this.#startedMs = port.now();
  }

  add(options: BrokerLink): void {
    if (this.#linkOptions.has(options.name)) this.remove(options.name, 'the link was changed');
    this.#linkOptions.set(options.name, options);
    if (this.#started !== null) this.#openLink(options, this.#started);
  }

  remove(name: string, reason: string): void {
    if (this.#links.has(name)) this.#step(name, { type: 'pause', reason });
    const statics = this.#linkOptions.get(name)?.statics ?? [];
    this.#linkOptions.delete(name);
    this.#links.delete(name);
    this.#outboxes.delete(name);
    if (this.#started === null) return;
    this.#started.creditWatch.close(name);
    this.#announceStatics(statics);
  }

  notify(link: string, input: Input): void {
    if (this.#started === null) this.#earlyInputs.push({ link, input });
    else if (this.#links.has(link)) this.#handleInput(link, input, this.#started);
  }

  processTurn(): void {
    this.#isFlushDue = false;
    const started = this.#started ?? this.#start();
    if (started === null) return;
    while (this.#proposals[0]?.() === true) this.#proposals.shift();
    this.#updateLocalDemand(started);
    for (const queue of this.#port.takeChangedCapacity()) started.creditWatch.markRoom(queue);
    for (const name of [...this.#links.keys()]) this.#step(name, { type: 'tick' });
    this.#applyRemoteDemand(started);
    this.#forwardTopics(started);
    started.away.advance();
    if (this.#resumeQueues(started) || started.creditWatch.isBehind) this.#isFlushDue = true;
    for (const name of [...this.#outboxes.keys()]) this.#sendPending(name);
  }

  get nextTurnInMs(): number {
    if (this.#isFlushDue) return 0;
    if (this.#started === null || this.#proposals.length > 0) return retryMs;
    const { interests, forwards } = this.#started;
    let nextMs = Math.min(interests.nextMs, forwards.nextMs);
    for (const link of this.#links.values()) nextMs = Math.min(nextMs, link.nextMs);
    return Math.max(0, nextMs - this.#port.now());
  }

  get details(): readonly LinkDetails[] {
    const absent = absentLinks(this.#port, (name) => this.#links.has(name), this.#startedMs);
    return [...[...this.#links.values()].map(({ details }) => details), ...absent];
  }

  remoteDemand(queue: string): readonly RemoteCapacity[] {
    return remoteCapacityFor(queue, this.#started?.demand ?? null, this.#links, this.#port.now());
  }

  get refusals(): readonly LinkRefusal[] {
    return linkRefusals(this.#links, this.#port.now());
  }

  lostDemand(queue: string): readonly LostDemand[] {
    return (this.#started?.demand.lostRoutesFor(queue) ?? []).map(({ link, broker, route }) => {
      return { link, broker, over: route.path.slice(0, -1) };
    });
  }

  get awayBacklogs(): readonly RemoteBacklog[] {
    return this.#started?.away.backlogs ?? [];
  }

  discardBacklog(broker: string): boolean {
    // Changes of interests take effect in the order of their proposals.
    return this.#proposals.length === 0 && this.#started?.away.discard(broker) === true;
  }

  release(link: string): boolean {
    const series = this.#port.bound(link);
    if (series !== null) {
      if (!this.#port.propose({ type: 'endSeries', series: series.id, received: series.settled, refused: [] }))
        return false;
    }
    if (!isIncomingLink(link)) return true;
    // The other broker may have removed the link. If not, it opens new series when it connects.
    const received = this.#port.received(link);
    if (received?.ended === false) this.#port.propose({ type: 'endReceived', series: received.id });
    this.remove(link, 'an operator has released the link');
    return true;
  }

  close(): void {
    this.#port.close();
  }

  /**
   * Starts only when this broker's own demand is complete: other brokers would take a partial announcement for the end
   * of the rest.
   */
  #start(): StartedLinks | null {
    const { broker, networkTtl, replayDelay, holdMs } = this.#options;
    const self = this.#port.identify(broker);
    if (self === null || !this.#port.isComplete) return null;
    const port = this.#port;
    const demand = new NetworkDemand({ ...self, mastership: port.startPosition, networkTtl });
    const router = new MessageRouter(demand, this.#links, replayDelay);
    const remoteDemand = new RemoteDemandPort({
      demand,
      router,
      links: this.#links,
      prefersLocal: (link) => this.#linkOptions.get(link)!.preferLocal,
      now: () => port.now(),
    });
    const creditWatch = new CreditWatch(port, demand, router, remoteDemand);
    const interests = new InterestSynchronizer(demand, port.interests(), holdMs, port.now());
    const forwards = new TopicForwards(router, this.#links);
    const away = new AwayBrokers(port, this.#links, demand, interests, forwards);
    const started = { self, demand, router, remoteDemand, creditWatch, interests, forwards, away };
    this.#started = started;
    this.#updateLocalDemand(started);
    demand.setDemand(temporaryDestinationDemand, { credit: null, durable: false, selectors: null });
    for (const topic of port.endedTopics()) if (port.demandFor(topic) === null) demand.endDemand(topic);
    port.connect(remoteDemand);
    for (const options of this.#linkOptions.values()) this.#openLink(options, started);
    for (const { link, input } of this.#earlyInputs.splice(0)) this.notify(link, input);
    return started;
  }

  #updateLocalDemand({ demand, creditWatch }: StartedLinks): void {
    for (const destination of this.#port.takeChangedDemand()) {
      const before = demand.ownDemand(destination);
      const want = withClaim(this.#port.demandFor(destination), destination, demand, this.#port.now());
      demand.setDemand(destination, want);
      creditWatch.markChanged(destination, null);
      if (want?.exclusive !== before?.exclusive) this.#port.handleDemandChange([destination]);
    }
  }

  /** Lets the dispatcher and the other links use new credit. True: they need another turn. */
  #resumeQueues({ remoteDemand, creditWatch }: StartedLinks): boolean {
    for (const [name, link] of this.#links)
      for (const account of link.takeResumed()) {
        remoteDemand.resume(account, name);
        creditWatch.markChanged(account, name);
      }
    const resumed = remoteDemand.takeResumed();
    return this.#port.handleNewCredit(resumed) || resumed.length > 0;
  }

  /** Applies changes in the demand of other brokers. */
  #applyRemoteDemand({ demand, interests, creditWatch }: StartedLinks): void {
    const demanded = demand.takeChanges();
    const changes = interests.applyChanges(this.#port.now(), demanded);
    if (changes.length > 0) this.#propose(() => this.#port.propose({ type: 'interests', changes }));
    const queues = new Set<string>();
    for (const { destination } of demanded)
      if (destination !== '' && !isTopicDemand(destination)) queues.add(destination);
    if (queues.size === 0) return;
    for (const queue of queues) creditWatch.markChanged(queue, null);
    this.#port.handleDemandChange(queues);
    this.#isFlushDue = true;
  }

  #forwardTopics({ forwards }: StartedLinks): void {
    for (const message of this.#port.takeUnstored()) this.#sendTransientTopic(message, message.path);
    forwards.add(this.#port.takeForwards());
    for (const [link, messages] of forwards.assignToLinks(this.#port.now()))
      this.#propose(() => this.#port.propose({ type: 'bindTopic', link, messages }));
  }

  #openLink(options: BrokerLink, { self, demand, creditWatch, router }: StartedLinks): void {
    const { name } = options;
    this.#outboxes.set(name, new LinkOutbox(name, this.#port, (message) => this.#host.send(name, message)));
    const store = this.#storeFor(name, router, creditWatch);
    this.#links.set(name, new Link({ ...options, self }, demand, store, this.#options.random, this.#port.now()));
    this.#announceStatics(options.statics);
  }

  /**
   * These queues have no announced demand, so the dispatcher learns about them here, including those that exist
   * already.
   */
  #announceStatics(statics: readonly string[]): void {
    if (statics.length === 0) return;
    this.#port.handleDemandChange(statics);
    this.#isFlushDue = true;
  }

  #storeFor(name: string, router: MessageRouter, creditWatch: CreditWatch): LinkStore<ForwardedMessage> {
    const port = this.#port;
    return {
      bound: () => port.bound(name),
      received: (lane) => port.received(lane),
      isWanted: ({ destination }) => isAddressed(destination) || router.isWanted(destination, name),
      refusalFor: (message) => port.refusalOf(message),
      availableCredit: (all) => {
        if (all) creditWatch.open(name);
        return creditWatch.availableFor(name, this.#links.get(name)!.peer);
      },
      hasDetour: () => this.#hasDetour(name, router),
      isTwin: ({ broker, incarnation }) =>
        [...this.#links.values()].some(
          (other) => other.name !== name && other.peer === broker && other.peerIncarnation !== incarnation,
        ),
    };
  }

  #hasDetour(name: string, router: MessageRouter): boolean {
    const series = this.#port.bound(name);
    if (series === null) return false;
    // Messages for the same brokers take the same route.
    const checked = new Set<string>();
    for (let number = Math.max(series.settled, this.#port.detouredTo(name)) + 1; number <= series.last; number++) {
      const { forward, destination, size: bytes } = series.at(number)!;
      if (forward === null) continue;
      const brokers = forward.to.map(([broker]) => broker);
      const key = `${destination} ${brokers.join()}`;
      if (checked.has(key)) continue;
      checked.add(key);
      const message = { destination, path: forward.path, arrivedMs: -Infinity, bytes };
      if (router.routeTopicMessage(message, brokers, this.#port.now()).byLink.size > 0) return true;
    }
    return false;
  }

  #handleInput(name: string, input: Input, { creditWatch }: StartedLinks): void {
    const { state } = this.#links.get(name)!;
    // The remote broker has given up the previous connection, even if this side has not noticed.
    if (input.type === 'connected' && (state === 'open' || state === 'greeting'))
      this.#step(name, { type: 'disconnected', reason: 'replaced by a new connection', refused: null });
    this.#step(name, input);
    if (input.type !== 'received') return;
    const { message } = input;
    if ((message.type === 'handOver' || message.type === 'pass') && message.account !== null)
      creditWatch.markReceived(name, message.account);
    else if (message.type === 'demand' && message.announcement.isComplete) this.#port.handleLinkUp(name);
    else if (message.type === 'hello')
      this.#port.handleDemandChange(message.formerClaims?.queues.map(([queue]) => queue) ?? []);
  }

  #step(name: string, input: Input): void {
    if (input.type === 'connected' || input.type === 'disconnected') this.#outboxes.get(name)!.clear();
    const actions: LinkAction<ForwardedMessage>[] = [];
    const link = this.#links.get(name)!;
    link.step(input, this.#port.now(), actions);
    if (link.state !== 'open') this.#started!.creditWatch.close(name);
    for (const action of actions) this.#perform(name, action);
  }

  #perform(name: string, action: LinkAction<ForwardedMessage>): void {
    switch (action.type) {
      case 'connect':
        this.#host.connect(name);
        break;
      case 'close':
        this.#sendPending(name);
        this.#outboxes.get(name)!.clear();
        this.#host.close(name, action.reason);
        break;
      case 'send':
      case 'sendBound':
        this.#outboxes.get(name)!.push(action);
        break;
      case 'propose':
        this.#propose(() =>
          action.command.type === 'takeOver'
            ? this.#port.receiveMessage(action.command)
            : this.#port.propose(action.command),
        );
        break;
      case 'passOn':
        this.#forwardTransient(action.message);
        break;
    }
  }

  #forwardTransient(message: ForwardedMessage): void {
    const { broker } = this.#options;
    if (!isAddressed(message.destination) || message.to.some(([name]) => name === broker)) {
      if (isTopicDemand(message.destination)) this.#port.deliverUnstored(message);
      else this.#propose(() => this.#port.enqueueUnnumbered(message));
    }
    const to = message.to.filter(([name]) => name !== broker);
    if (to.length > 0) this.#sendTransientTopic({ ...message, to }, [...message.path, broker]);
  }

  /**
   * Sends one copy over each link that leads to an addressed broker. It never returns to a broker that it has passed:
   * it would have to wait there, and transient messages are not stored.
   */
  #sendTransientTopic(message: ForwardedMessage, path: readonly string[]): void {
    const { destination, headerBlock, body, to } = message;
    const nowMs = this.#port.now();
    const bytes = headerBlock.length + body.length;
    const routed = { destination, path: message.path, arrivedMs: nowMs, bytes };
    const brokers = to.map(([name]) => name);
    for (const [link, reached] of this.#started!.router.routeTopicMessage(routed, brokers, nowMs).byLink) {
      this.#links.get(link)!.reserve(null, bytes, nowMs);
      const actions: LinkAction<ForwardedMessage>[] = [];
      const copy = { ...message, path, to: to.filter(([name]) => reached.includes(name)) };
      this.#links.get(link)!.sendTransient(copy, null, actions);
      for (const action of actions) this.#perform(link, action);
    }
  }

  /** Proposes in the order of the calls; the rest waits while the log accepts nothing. */
  #propose(proposal: () => boolean): void {
    if (this.#proposals.length > 0 || !proposal()) this.#proposals.push(proposal);
  }

  #sendPending(name: string): void {
    const unreadable = this.#outboxes.get(name)!.pump();
    if (unreadable === null) return;
    const reason = `message ${unreadable} of the series can't be read from the log`;
    this.#outboxes.get(name)!.clear();
    this.#host.close(name, reason);
    this.#step(name, { type: 'disconnected', reason, refused: unreadable });
  }
}

/**
 * Turns the demand of local clients into what other brokers learn. A new exclusive consumer comes after all known ones,
 * whatever the clocks say. One that already holds messages comes first: it was exclusive under the previous master.
 */
function withClaim(
  local: LocalDemand | null,
  queue: string,
  demand: NetworkDemand,
  nowMs: number,
): BrokerDemand | null {
  if (local === null) return null;
  const { exclusive, ...want } = local;
  if (exclusive === undefined) return want;
  const before = demand.ownDemand(queue)?.exclusive;
  if (before?.priority === exclusive.priority) return { ...want, exclusive: before };
  const known = demand.routesFor(queue).map(({ route }) => (route.want?.exclusive?.sinceMs ?? 0) + 1);
  const sinceMs = exclusive.holdsMessages ? 0 : Math.max(Math.floor(nowMs), ...known);
  return { ...want, exclusive: { priority: exclusive.priority, sinceMs } };
}

/**
 * Whether each message names the brokers that it is for: those with demand for the topic, or the one where the owner of
 * a temporary destination is connected.
 */
function isAddressed(destination: string): boolean {
  return isTopicDemand(destination) || isTemporary(destination);
}
