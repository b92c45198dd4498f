import { DestinationPattern, hasWildcard, isComposite, isTopicDemand, LinkCredit, LinkFilter } from '@lockstep/core';

import type { LinkMessage } from '@lockstep/core';
import type {
  BridgeAction,
  BridgedMessage,
  BridgeObstacle,
  LocalStore,
  RemoteEvent,
  RemoteDelivery,
} from './bridge-types.ts';
import { RecentIds } from './bridge-memory.ts';
import type { BridgeMemory } from './bridge-memory.ts';
import { FetchedMessages } from './fetched-messages.ts';
import type { TransferOutcome } from './fetched-messages.ts';
import { LocalDemandView, removeCovered } from './local-demand-view.ts';
import { RemoteConsumers } from './remote-consumers.ts';
import { bridgeIncarnation, RemoteDemandView, TopicNumbers } from './remote-demand-view.ts';
import { RemoteSends } from './remote-sends.ts';
import { RemoteSubscriptions } from './remote-subscriptions.ts';
import type { WantedSubscription } from './remote-subscriptions.ts';
import { SentMessages } from './sent-messages.ts';

export interface BridgeOptions<M> {
  /** This logical broker's id. */
  readonly broker: string;
  /** The id by which this network knows the remote broker. No Lockstep broker has such an id. */
  readonly peer: string;
  /** The link's name. */
  readonly link: string;
  readonly product: 'activemq' | 'rabbitmq' | 'other';
  /** The remote broker reports its consumers by *advisories*, which are messages on special topics of an ActiveMQ. */
  readonly reportsConsumers: boolean;
  /** Messages with demand here are fetched from the remote broker. */
  readonly fetches: boolean;
  /** Queues that are drained: their messages are fetched without demand here. Names, or with ActiveMQ also patterns. */
  readonly drains: readonly string[];
  /** Destinations whose messages are sent without announced demand: names, or the patterns of exchanges. */
  readonly listed: readonly string[];
  /** The pattern of the queues here that stand for reply queues of the remote broker; null: it has none. */
  readonly replies: string | null;
  /** The destinations that may use the link. */
  readonly filter: LinkFilter;
  /**
   * The greatest number of unacknowledged messages per subscription, and of messages that the link sends unconfirmed.
   */
  readonly prefetch: number;
  /** Greater than for every earlier bridge of the link, in milliseconds since the epoch. */
  readonly openedMs: number;
  /**
   * What the link remembers from its earlier bridges: the ids of the messages that this broker has `stored` or the
   * remote broker has `confirmed`, the bridge's own `sessions`, the remote broker's durable subscriptions (`durables`),
   * and the counts of `drained` messages.
   */
  readonly memory: BridgeMemory;
  /** Reads this broker's limits, and the link's messages that wait for an answer (`bound`). */
  readonly store: LocalStore;
  /** Size of header block and body. */
  readonly sizeOf: (message: M) => number;
  /** For tests: each `flush` checks that every message of the link is in one place. */
  readonly checksInvariants?: boolean;
}

/**
 * Demand for all messages of a destination (`selectors`), in any number (`credit`). `durable` would mean that it
 * continues while no client is connected.
 */
const anything = { credit: null, durable: false, selectors: null };

/**
 * Acts as the remote end of a link for a broker that speaks only STOMP, such as ActiveMQ or RabbitMQ. Towards the link
 * it behaves like another Lockstep broker: it announces *demand*, grants and uses *credit*, and confirms the link's
 * numbered messages. Towards the remote broker it behaves like several clients. One instance serves while the link is
 * up.
 *
 *   outwards   `RemoteSends` turns the link's messages into SENDs, and `SentMessages` the receipts into confirmations.
 *   inwards    `RemoteSubscriptions` takes the MESSAGEs, and `FetchedMessages` numbers them for the link.
 *
 * For example, a worker here subscribes to /queue/jobs. The link announces that, and the bridge subscribes at the
 * remote broker. It gives each MESSAGE to the link, and sends the ACK when the link has stored it.
 *
 * Invariants:
 *
 * - Delivery is at least once in both directions: messages without a receipt or an acknowledgement are sent again.
 * - A message that one side can't take stays at the other, and `obstacles` says why.
 * - Destinations do not share connections, so an error that ends a connection affects only one destination.
 *   `RemoteSubscriptions` has an exception for ActiveMQ.
 *
 * *Demand* says which destinations a broker's consumers want. *Credit* is the number of queue messages that a receiver
 * allows, counted for a queue or pattern, the *credit key*. A *series* is the consecutive numbers of one sender. The
 * link sends a numbered message as `handOver`, and one that it has not stored as `pass`.
 *
 * A message's `path` lists the brokers that it has passed. `isTopicDemand` is true for topics and their patterns.
 * Methods append the actions for their caller to `out`.
 */
export class Bridge<M extends BridgedMessage> {
  readonly #options: BridgeOptions<M>;
  readonly #sentMessages = new SentMessages<M>();
  readonly #sends: RemoteSends<M>;
  /** What the remote broker wants, as the bridge announces it to the link. */
  readonly #remoteDemand: RemoteDemandView<M>;
  /** What this broker and those behind it want, as the link has announced it. */
  readonly #localDemand = new LocalDemandView();
  /** Null: the remote broker does not report its consumers. */
  readonly #consumers: RemoteConsumers | null;
  readonly #fetchedMessages: FetchedMessages<M>;
  readonly #subscriptions: RemoteSubscriptions<M>;
  /** How many queue messages the link allows the bridge to give it. */
  readonly #credit = new LinkCredit();
  /** Passes the queues of `drains`, whose messages need no credit; null: there are none. */
  readonly #drained: LinkFilter | null;
  readonly #topicNumbers: TopicNumbers;
  /** The transferred messages of ActiveMQ's topic patterns, each with its subscription. Patterns can overlap. */
  readonly #topicTransfers = new RecentIds();
  /** The demand at this broker has changed since the subscriptions were last updated. */
  #isStale = false;
  /** Makes the ids of the messages that have no position in the log. */
  #transientCount = 0;

  constructor(options: BridgeOptions<M>) {
    const { peer, link, openedMs, drains, memory, store, prefetch } = options;
    this.#options = options;
    this.#remoteDemand = new RemoteDemandView(peer, openedMs);
    this.#consumers = options.reportsConsumers ? new RemoteConsumers(memory.sessions, memory.durables) : null;
    this.#fetchedMessages = new FetchedMessages(peer, link, openedMs);
    this.#drained = drains.length === 0 ? null : new LinkFilter({ include: drains, exclude: [] });
    this.#topicNumbers = new TopicNumbers(openedMs);
    let connections = 0;
    const nextConnection = (): number => ++connections;
    const isActiveMq = options.product === 'activemq';
    this.#sends = new RemoteSends(
      { transacts: isActiveMq, window: prefetch, confirmed: memory.confirmed, store, nextConnection },
      this.#sentMessages,
    );
    this.#subscriptions = new RemoteSubscriptions({
      returnsOnUnsubscribe: isActiveMq,
      store,
      memory,
      nextConnection,
      transfer: (delivery, isUrgent, out) => this.#transfer(delivery, isUrgent, out),
      // True if another subscription has transferred the message. An unknown message is not a duplicate.
      isDuplicate: (delivery) =>
        (this.#topicTransfers.sourceOf(idOf(delivery)) ?? delivery.subscription) !== delivery.subscription,
    });
  }

  /** When `flush` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    return Math.min(
      this.#sends.nextMs(nowMs),
      this.#fetchedMessages.isOpen ? this.#subscriptions.nextMs(nowMs) : Infinity,
    );
  }

  /** Whether the link should hand over a message of this destination and size now. Otherwise it stays in its queue. */
  admits(destination: string, bytes: number, nowMs: number): boolean {
    return this.#sends.admits(destination, bytes, nowMs);
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    return [...this.#subscriptions.obstacles(nowMs), ...this.#sends.obstacles(nowMs)];
  }

  /** Handles a message from the link. Call `flush` afterwards. */
  handleLinkMessage(message: LinkMessage<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (message.type) {
      case 'hello':
        this.#sendHello(out);
        break;
      case 'demand':
        this.#localDemand.applyAnnouncement(message.announcement);
        this.#isStale = true;
        break;
      case 'grant':
        for (const [creditKey, limit] of message.limits) this.#credit.grant(creditKey, limit);
        break;
      case 'closeCredit':
        for (const creditKey of message.creditKeys) this.#credit.close(creditKey);
        break;
      // The link starts or continues its series. It hands over again all that follows `settled`, the last number whose
      // answer is in this broker's log, so the bridge gives up the messages that it has got so far.
      case 'begin':
        this.#sends.abandonAll();
        this.#sentMessages.begin(message.series, this.#options.store.bound()?.settled ?? 0, out);
        break;
      // The link takes back the messages that have no answer.
      case 'end':
        this.#sentMessages.end(message.series, out);
        break;
      case 'handOver':
        this.#send(message.message, message.number, nowMs);
        break;
      case 'pass':
        this.#send(message.message, null, nowMs);
        break;
      // `progress` and `taken` are the link's answers to fetched messages.
      case 'progress':
        this.#handleOutcomes(this.#fetchedMessages.handleSeriesProgress(message.progress, out), nowMs, out);
        break;
      case 'taken':
        this.#handleOutcomes(this.#fetchedMessages.handleTaken(message.upTo, message.refused), nowMs, out);
        break;
      // Another product does not tell which id a message has there.
      case 'locate':
        out.push({ type: 'toLink', message: { ...message, type: 'located', id: null } });
        break;
      // The bridge ends no series, asks for no ids, and takes no notices of gaps.
      case 'gap':
      case 'ended':
      case 'located':
        break;
    }
  }

  /** Handles an event from the remote broker. Call `flush` afterwards. */
  handleRemoteEvent(event: RemoteEvent<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (event.type) {
      case 'opened':
        if (this.#consumers !== null) this.#options.memory.sessions.add(event.session);
        break;
      case 'message':
        this.#receive(event.delivery, nowMs, out);
        break;
      case 'receipt':
        this.#sends.handleReceipt(event.connection, event.id, nowMs, out);
        break;
      case 'refused':
        this.#subscriptions.handleRefused(event.subscription, event.reason, nowMs);
        break;
      case 'advisory':
        for (const destination of this.#consumers?.handleAdvisory(event.topic, event.body) ?? [])
          this.#updateRemoteDemand(destination);
        break;
      // Either part may have used the connection. The other one does not know its number.
      case 'closed':
        this.#sends.handleClosed(event.connection, event.reason, event.fault, nowMs);
        this.#subscriptions.handleClosed(event.connection, event.reason, event.fault, nowMs);
        break;
    }
  }

  /** Performs all work that is due. Call it at the end of each turn of the event loop in which an event was handled. */
  flush(nowMs: number, out: BridgeAction<M>[]): void {
    this.#sends.flush(nowMs, out);
    if (this.#receives && this.#isStale) {
      this.#isStale = false;
      this.#subscriptions.setWanted(this.#wantedSubscriptions());
      this.#yieldToLocalDemand();
    }
    this.#remoteDemand.flush(out);
    // The bridge subscribes only after the link has accepted the series of the fetched messages.
    if (this.#fetchedMessages.isOpen) this.#subscriptions.flush(nowMs, out);
    if (this.#options.checksInvariants === true) this.#sends.checkInvariants();
  }

  /**
   * The link is down, and the caller closes all connections. `isRequested`: this broker has closed the link, so the
   * next bridge tries the stopped queues again. A queue is *stopped* if it has a message that this broker cannot take,
   * and that further deliveries might destroy.
   */
  end(isRequested: boolean, nowMs: number): void {
    const { memory } = this.#options;
    this.#subscriptions.endAll(nowMs);
    this.#sends.end();
    // The remote broker has these messages, and the link does not know it. The next bridge must not send them again.
    for (const id of this.#sentMessages.unreported) memory.confirmed.add(id);
    if (isRequested) memory.stopped.clear();
  }

  /** Whether messages may arrive over this link. */
  get #receives(): boolean {
    const { fetches, drains } = this.#options;
    return fetches || drains.length > 0;
  }

  /** `number`: the message's number on the link; null: it is transient, so nobody stores or confirms it. */
  #send(message: M, number: number | null, nowMs: number): void {
    const { store, sizeOf } = this.#options;
    // A message keeps its position in the log when the link hands it over again, so `memory.confirmed` recognizes its
    // id.
    const bound = number === null ? undefined : store.bound()?.at(number);
    const id = bound === undefined ? `transient ${++this.#transientCount}` : `${message.destination} ${bound.position}`;
    const bytes = bound?.size ?? sizeOf(message);
    if (number !== null) this.#sentMessages.add(number, bytes);
    this.#sends.add({ message, id, bytes, number }, nowMs);
  }

  /**
   * Answers the link's *hello*, its first message, and announces the demand that is known from the start. The answer
   * speaks for the remote broker: `sends` means that messages come from there, and `takes` that it accepts some.
   */
  #sendHello(out: BridgeAction<M>[]): void {
    const { peer, link, drains, listed, replies } = this.#options;
    const sends = this.#receives;
    out.push({
      type: 'toLink',
      message: {
        type: 'hello',
        broker: peer,
        incarnation: bridgeIncarnation,
        link,
        sends,
        takes: true,
        isBridge: true,
      },
    });
    if (this.#receives) this.#fetchedMessages.begin(out);
    // Drained queues need no demand, so the next `flush` subscribes to them.
    this.#isStale = drains.length > 0;
    if (this.#consumers !== null) {
      out.push({ type: 'subscribeToAdvisories' });
      for (const topic of this.#options.memory.durables.topics) this.#updateRemoteDemand(topic);
    }
    for (const destination of listed) this.#remoteDemand.setDemand(destination, anything);
    if (replies !== null) this.#remoteDemand.setDemand(replies, anything);
  }

  /**
   * A broker that does not report its consumers gets a queue's messages only while there is no demand here. Otherwise
   * the bridge would fetch the messages that it has just sent.
   */
  #yieldToLocalDemand(): void {
    if (this.#consumers !== null || !this.#options.fetches) return;
    for (const destination of this.#options.listed) {
      const isWantedHere = !isTopicDemand(destination) && this.#localDemand.brokersFor(destination).length > 0;
      this.#remoteDemand.setDemand(destination, isWantedHere ? null : anything);
    }
  }

  /**
   * By name or pattern. A queue's prefetch does not exceed what its consumers take at a time. `isShared`: the
   * subscription may share a connection with others. A drained queue replaces a subscription of the same name.
   */
  #wantedSubscriptions(): ReadonlyMap<string, WantedSubscription> {
    const { prefetch, product, drains } = this.#options;
    const found = new Map<string, WantedSubscription>();
    for (const name of this.#wantedNames()) {
      const credit = isTopicDemand(name) ? Infinity : this.#localDemand.creditFor(name);
      // RabbitMQ has no selectors.
      const selector = product === 'rabbitmq' ? null : this.#localDemand.selectorFor(name);
      const isShared = this.#consumers !== null;
      found.set(name, { selector, prefetch: Math.max(1, Math.min(prefetch, credit)), isShared });
    }
    for (const name of drains) found.set(name, { selector: null, prefetch, isShared: false });
    return found;
  }

  /**
   * Names and patterns to subscribe to because of demand here. At a broker that does not report its consumers, these
   * are the listed ones that somebody wants. At an ActiveMQ, they are the parts of the demand that pass the filter,
   * without those that another wanted pattern covers.
   */
  #wantedNames(): readonly string[] {
    const { fetches, listed, filter } = this.#options;
    if (!fetches) return [];
    if (this.#consumers === null) return listed.filter((name) => this.#localDemand.overlaps(name));
    return removeCovered([...this.#localDemand.destinations].flatMap((name) => filter.passingParts(name)));
  }

  /**
   * Handles a MESSAGE. The first case that applies decides:
   *
   * 1. Its subscription has ended: the message is ignored.
   * 2. Its destination can't be true: the message is reported as an obstacle, and not stored.
   * 3. The subscription `defers` it, because it has already got that message from another queue of its pattern, or has
   *    deferred an earlier one of this queue. The next subscription gets the message.
   * 4. It is an unwanted message of a topic, or is already stored: it is only acknowledged.
   * 5. Otherwise the subscription holds it until `#transfer` gives it to the link.
   */
  #receive(received: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const subscribed = this.#subscriptions.destinationOf(received.subscription);
    // The bridge has ended the subscription while this message was on its way. The remote broker takes the message
    // back.
    if (subscribed === undefined) return;
    const { broker, peer, memory, product } = this.#options;
    const { path } = received.message;
    // RabbitMQ's `destination` names the exchange and routing key of the publisher, not the queue.
    const destination = hasWildcard(subscribed) ? received.message.destination : subscribed;
    if (product === 'activemq' && destination !== subscribed && !mayComeFrom(subscribed, destination))
      return this.#subscriptions.skipUnknown(received, nowMs, out);
    const delivery = { ...received, message: { ...received.message, destination, path: [...path, peer] } };
    if (this.#subscriptions.defers(delivery)) return;
    // A topic's message is unwanted if it has passed this broker before, or if no broker outside its path wants it.
    const isUnwanted = isTopicDemand(destination) && (path.includes(broker) || this.#targetsOf(delivery).length === 0);
    if (isUnwanted || memory.stored.has(idOf(delivery))) this.#subscriptions.acknowledge(delivery, out);
    else this.#subscriptions.receive(delivery, nowMs, out);
  }

  /** The brokers with demand for a topic's message, except those on its path. */
  #targetsOf({ message }: RemoteDelivery<M>): readonly string[] {
    return this.#localDemand.brokersFor(message.destination).filter((broker) => !message.path.includes(broker));
  }

  /**
   * Gives the link a fetched message. False: it must wait for credit. An urgent message never does, and takes no credit
   * if there is none. In `creditKey`, null means that the queue needs no credit, and undefined that it has none left.
   */
  #transfer(delivery: RemoteDelivery<M>, isUrgent: boolean, out: BridgeAction<M>[]): boolean {
    const { message } = delivery;
    const { destination } = message;
    if (isTopicDemand(destination)) {
      // If the topic's subscribers have left while the message waited in the bridge, the message is addressed to this
      // broker, which delivers it to nobody. `address` gives the message a number for each target, by which the
      // target recognizes a repetition.
      const targets = this.#targetsOf(delivery);
      const address = this.#topicNumbers.address(
        this.#options.peer,
        targets.length > 0 ? targets : [this.#options.broker],
      );
      this.#fetchedMessages.transfer(delivery, { ...message, ...address }, null, out);
      if (this.#options.product === 'activemq') this.#topicTransfers.add(idOf(delivery), delivery.subscription);
      return true;
    }
    const creditKey =
      this.#drained?.passes(destination) === true
        ? null
        : this.#localDemand.namesFor(destination).find((name) => this.#credit.availableFor(name) > 0);
    if (creditKey === undefined && !isUrgent) return false;
    if (typeof creditKey === 'string') this.#credit.spend(creditKey);
    this.#fetchedMessages.transfer(delivery, message, creditKey ?? null, out);
    return true;
  }

  /** Updates the announced demand of the remote broker's consumers. A listed destination always has demand. */
  #updateRemoteDemand(destination: string): void {
    const want = this.#options.listed.includes(destination)
      ? anything
      : (this.#consumers?.demandFor(destination) ?? null);
    this.#remoteDemand.setDemand(destination, want);
  }

  /** Handles the link's answers to fetched messages. `refusal` null: the message is stored. */
  #handleOutcomes(outcomes: readonly TransferOutcome<M>[], nowMs: number, out: BridgeAction<M>[]): void {
    const { memory, product } = this.#options;
    for (const outcome of outcomes) {
      const { delivery, refusal } = outcome;
      if (refusal === null) memory.drained.countStored(delivery.message.destination, nowMs);
      // Only the messages of ActiveMQ's queues are remembered, to detect redeliveries. Other products may give a later
      // message the same id, and a topic delivers nothing again.
      if (refusal === null && product === 'activemq' && !isTopicDemand(delivery.message.destination))
        memory.stored.add(idOf(delivery));
      this.#subscriptions.handleReply(outcome, nowMs, out);
    }
  }
}

/** Includes the destination, because the remote broker gives the same id to copies of one message in several queues. */
function idOf({ id, contentDigest, headerDigest, message }: RemoteDelivery<BridgedMessage>): string {
  return `${message.destination} ${id} ${contentDigest} ${headerDigest}`;
}

/**
 * Whether ActiveMQ delivers messages of this destination to a subscription with this pattern. If not, a JMS property
 * has replaced the header `destination`. ActiveMQ ignores the levels after a `>`.
 */
function mayComeFrom(pattern: string, destination: string): boolean {
  const effective = pattern.replace(/(?<=[./]>)\..*/s, '');
  return !isComposite(destination) && DestinationPattern.parse(effective)?.covers(destination) === true;
}
