import { hasWildcard, LinkFilter } from '@lockstep/core';
import { homeBrokerOf, isTemporary, RecentMap } from '@lockstep/kernel';

import { isTopicDemand } from '../../demand/demand-route.ts';
import { LinkCredit } from '../../protocol/link-credit.ts';
import type { LinkMessage } from '../../protocol/messages.ts';
import { recentIdsMax } from '../bridge-memory.ts';
import type { BridgeOptions } from '../bridge-options.ts';
import type {
  BridgeAction,
  BridgedMessage,
  BridgeObstacle,
  ConnectionFault,
  RemoteDelivery,
  RemoteEvent,
} from '../bridge-types.ts';
import { DurableTopics } from './durable-topics.ts';
import { FetchIncidents } from './fetch-incidents.ts';
import { FetchPlanner } from './fetch-planner.ts';
import { FetchedMessages } from './fetched-messages.ts';
import type { TransferOutcome } from './fetched-messages.ts';
import type { LocalDemandView } from '../local-demand-view.ts';
import { QueueBrowser } from './queue-browser.ts';
import { RemoteSubscriptions } from './remote-subscriptions.ts';
import { TopicNumbers } from './topic-numbers.ts';

/**
 * A non-durable subscription continues this long beside the durable one that replaces it, so that the messages on their
 * way arrive. Both then deliver some messages, so the overlap needs stable message ids to drop the duplicates.
 */
const overlapMs = 1000;
/** A time that has always passed. */
const atOnce = 0;

type FetchMessage<M> = Extract<
  LinkMessage<M>,
  { type: 'hello' | 'demand' | 'grant' | 'closeCredit' | 'progress' | 'taken' }
>;
type FetchEvent<M> = Exclude<RemoteEvent<M>, { type: 'opened' | 'advisory' }>;

/**
 * The half of a `Bridge` that fetches messages from another product, and gives them to the *link*, which stores them
 * at this broker. It passes each event to the part that it concerns, and decides which messages the link gets:
 *
 * 1. The link announces the *demand* of the consumers here. `FetchPlanner` turns it into wanted subscriptions, which
 *    `RemoteSubscriptions` makes.
 * 2. A MESSAGE arrives. `#receive` drops it if it is unwanted or a repetition. Otherwise its subscription holds it.
 * 3. When this broker has room, the subscription calls `#transfer`. That spends the link's *credit*, the number of
 *    queue messages that the link allows, and `FetchedMessages` numbers the message for the link.
 * 4. The link answers. `#handleOutcomes` tells the subscription, which acknowledges a stored message.
 *
 * Invariant: a queue's message is acknowledged only after this broker has stored it, so a failure at any step makes
 * the remote broker deliver it again. If its id is stable, the second delivery is recognized and not stored.
 *
 * ActiveMQ delivers JMS map and object messages without their bodies, unless the subscription asks it to *convert* them
 * to JSON. But if an object is *unconvertible*, because ActiveMQ does not trust its class, ActiveMQ ends the
 * connection. So a queue's subscription converts only until its connection fails. From then on, `QueueBrowser` gets
 * each missing body separately.
 */
export class RemoteFetches<M extends BridgedMessage> {
  readonly #options: BridgeOptions<M>;
  readonly #localDemand: LocalDemandView;
  readonly #fetchedMessages: FetchedMessages<M>;
  /** The non-durable (*ordinary*) subscriptions, and the durable ones. A topic can have one of each for a while. */
  readonly #ordinary: RemoteSubscriptions<M>;
  readonly #durable: RemoteSubscriptions<M>;
  readonly #durableTopics: DurableTopics;
  readonly #browser: QueueBrowser<M>;
  readonly #planner: FetchPlanner<M>;
  readonly #incidents = new FetchIncidents();
  /** How many queue messages the link allows the bridge to give it. */
  readonly #credit = new LinkCredit();
  /** Matches the *drained* queues, which are fetched without demand or credit; null: there are none. */
  readonly #drained: LinkFilter | null;
  readonly #topicNumbers: TopicNumbers;
  /**
   * Finds the duplicates that overlapping topic subscriptions deliver. By `idOf` a transferred message: the
   * subscription that has brought it (`#sourceOf`). Empty unless message ids are stable.
   */
  readonly #topicTransfers = new RecentMap<string, string>(recentIdsMax);
  /** When `flush` must work out the wanted subscriptions again. */
  #replanMs = atOnce;

  constructor(options: BridgeOptions<M>, localDemand: LocalDemandView, nextConnection: () => number) {
    const { peer, link, dialect, openedMs, drains, memory, store, recorded } = options;
    this.#options = options;
    this.#localDemand = localDemand;
    this.#fetchedMessages = new FetchedMessages(peer, link, openedMs);
    this.#drained = drains.length === 0 ? null : new LinkFilter({ include: drains, exclude: [] });
    this.#topicNumbers = new TopicNumbers(openedMs);
    this.#durableTopics = new DurableTopics({ recorded, overlapMs: dialect.hasStableIds ? overlapMs : 0 });
    this.#planner = new FetchPlanner(options, localDemand, this.#durableTopics);
    this.#browser = new QueueBrowser(memory.unconvertible, nextConnection);
    const common = {
      dialect,
      store,
      nextConnection,
      transfer: this.#transfer.bind(this),
      isDuplicate: (delivery: RemoteDelivery<M>): boolean => {
        const source = this.#topicTransfers.get(idOf(delivery));
        return source !== undefined && source !== this.#sourceOf(delivery);
      },
    };
    this.#ordinary = new RemoteSubscriptions({ ...common, idPrefix: 'fetch-', memory });
    // `memory` is only about queues. Durable subscriptions are to topics, so they get empty maps.
    const noQueues = { full: new Map(), prefetch: new Map(), stopped: new Map() };
    this.#durable = new RemoteSubscriptions({ ...common, idPrefix: 'durable-', memory: noQueues });
  }

  /** Whether messages may arrive over this link. */
  get receives(): boolean {
    const { fetches, drains } = this.#options;
    return fetches || drains.length > 0;
  }

  /** When `flush` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    if (!this.#fetchedMessages.isOpen) return Infinity;
    const parts = [this.#ordinary, this.#durable, this.#browser];
    return Math.min(Math.max(this.#replanMs, nowMs + 1), ...parts.map((part) => part.nextMs(nowMs)));
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    return [
      ...this.#ordinary.obstacles(nowMs),
      ...this.#durable.obstacles(nowMs).filter(({ destination }) => !this.#durableTopics.isRefused(destination)),
      ...this.#durableTopics.obstacles,
      ...this.#incidents.obstacles(nowMs),
    ];
  }

  /** A `demand` must already be applied to the `LocalDemandView`. */
  handleLinkMessage(message: FetchMessage<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (message.type) {
      case 'hello':
        if (this.receives) this.#fetchedMessages.begin(out);
        break;
      case 'demand':
        this.#replanMs = atOnce;
        break;
      // Credit is counted by *credit key*: the name or pattern of queues for which there is demand.
      case 'grant':
        for (const [creditKey, limit] of message.limits) this.#credit.grant(creditKey, limit);
        break;
      case 'closeCredit':
        for (const creditKey of message.creditKeys) this.#credit.close(creditKey);
        break;
      // `progress` and `taken` are the link's answers to fetched messages.
      case 'progress':
        this.#handleOutcomes(this.#fetchedMessages.handleSeriesProgress(message.progress, out), nowMs, out);
        break;
      case 'taken':
        this.#handleOutcomes(this.#fetchedMessages.handleTaken(message.upTo, message.refused), nowMs, out);
        break;
    }
  }

  /** Ignores the events of connections and subscriptions that are not its own. */
  handleRemoteEvent(event: FetchEvent<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (event.type) {
      case 'message':
        this.#handleMessage(event.delivery, nowMs, out);
        break;
      case 'browsed':
        this.#browser.handleAnswer(event.subscription, null, out);
        break;
      case 'reply':
        this.#transferReply(event.delivery, out);
        break;
      case 'noReplyAddress':
        this.#incidents.noteReplyFailure(event.reason, nowMs);
        break;
      // The replicated log has committed a change to the link's list of durable subscriptions.
      case 'recorded':
        this.#durableTopics.setRecorded(event.subscriptions);
        this.#planner.repeatKeepTopics();
        this.#replanMs = atOnce;
        break;
      // The receipt of a SUBSCRIBE has the subscription's id.
      case 'receipt': {
        const topic = this.#durable.findOpen(event.id)?.destination;
        if (topic === undefined) break;
        this.#durableTopics.handleConfirmed(topic, nowMs);
        this.#replanMs = atOnce;
        break;
      }
      case 'refused': {
        const topic = this.#durable.findOpen(event.subscription)?.destination;
        if (topic !== undefined) this.#durableTopics.handleRefused(topic, event.reason);
        this.#subscriptionsOf(event.subscription).handleRefused(event.subscription, event.reason, nowMs);
        this.#replanMs = atOnce;
        break;
      }
      case 'closed':
        this.#handleClosed(event.connection, event.reason, event.fault, nowMs);
        break;
    }
  }

  /** Updates the subscriptions, and gives the link the messages that it can take. */
  flush(nowMs: number, out: BridgeAction<M>[]): void {
    if (nowMs >= this.#replanMs) this.#replan(nowMs, out);
    // The bridge subscribes only after the link has replied to `begin`, and so is ready for numbered messages.
    if (!this.#fetchedMessages.isOpen) return;
    const isOpen = (id: string): boolean => this.#ordinary.findOpen(id) !== undefined;
    for (const { delivery, isUnconvertible } of this.#browser.release(isOpen, nowMs, out))
      this.#receive(delivery, isUnconvertible, nowMs, out);
    this.#ordinary.flush(nowMs, out);
    this.#durable.flush(nowMs, out);
  }

  /**
   * Returns the queue's unconvertible messages to ActiveMQ. It then offers them to its own consumers, which have a
   * higher priority than the bridge.
   */
  giveBackUnconvertible(queue: string, nowMs: number): void {
    this.#ordinary.giveBackUnconvertible(queue, nowMs);
  }

  /** The link is down. */
  end(nowMs: number): void {
    this.#ordinary.endAll(nowMs);
  }

  #subscriptionsOf(id: string): RemoteSubscriptions<M> {
    return this.#durable.has(id) ? this.#durable : this.#ordinary;
  }

  /** Works out the wanted subscriptions. */
  #replan(nowMs: number, out: BridgeAction<M>[]): void {
    const durable = this.#planner.planDurable(out);
    if (durable !== null) this.#durable.setWanted(durable);
    this.#ordinary.setWanted(this.#planner.planOrdinary(nowMs));
    this.#replanMs = this.#durableTopics.nextMs(nowMs);
  }

  /**
   * Besides ending the connection's subscriptions, this changes the plan in two cases: a queue that may have an
   * unconvertible message stops converting, and a topic whose durable subscription is refused gets an ordinary one.
   */
  #handleClosed(connection: number, reason: string, fault: ConnectionFault, nowMs: number): void {
    this.#browser.handleClosed(connection, fault, nowMs);
    const { dialect } = this.#options;
    const mayBeUnconvertible = dialect.closesAtUnconvertible && fault === 'unknown';
    const converting = mayBeUnconvertible ? this.#ordinary.openOn(connection).filter(({ converts }) => converts) : [];
    for (const { destination } of converting) this.#planner.stopConverting(destination);
    const isRefusal = fault === 'destination' && dialect.isDurableRefusal(reason);
    const refused = isRefusal ? this.#durable.openOn(connection) : [];
    for (const { destination } of refused) this.#durableTopics.handleRefused(destination, reason);
    if (converting.length > 0 || refused.length > 0) this.#replanMs = atOnce;
    this.#ordinary.handleClosed(connection, reason, fault, nowMs);
    this.#durable.handleClosed(connection, reason, fault, nowMs);
  }

  /** Gives a MESSAGE to the part that has subscribed. If it lacks its body, it may have to wait for that. */
  #handleMessage(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const id = delivery.subscription;
    const subscription = this.#subscriptionsOf(id).findOpen(id);
    // The message is for the browser, or for a subscription that has ended. The browser ignores the latter, which stays
    // unacknowledged at the remote broker.
    if (subscription === undefined) return this.#browser.handleAnswer(id, delivery, out);
    const { converts, destination: subscribed } = subscription;
    const isBrowsed = !converts && this.#planner.hasStoppedConverting(subscribed);
    // The browser gets only a checked destination, so that a sender cannot choose the queue in which it looks.
    const queue = isBrowsed ? this.#findDestination(subscribed, delivery) : null;
    const waits =
      queue !== null && this.#browser.hold({ ...delivery, message: { ...delivery.message, destination: queue } });
    if (!waits) this.#receive(delivery, false, nowMs, out);
  }

  /**
   * Returns the destination from which a message has come. For a subscription to a name, it is that name, because the
   * `destination` header is unreliable: RabbitMQ writes the publisher's exchange and routing key there, and ActiveMQ
   * lets a sender's property replace it. For a pattern, only the header can tell. Null: the header can't be true.
   */
  #findDestination(subscribed: string, { message: { destination } }: RemoteDelivery<M>): string | null {
    if (!hasWildcard(subscribed) || destination === subscribed) return subscribed;
    return this.#options.dialect.mayComeFrom(subscribed, destination) ? destination : null;
  }

  /**
   * Handles a message of an open subscription. `isUnconvertible`: it lacks a body, and none was found. The first case
   * that applies decides:
   *
   * 1. Its destination is unknown: the message is reported to operators, and not stored.
   * 2. The subscription `defers` it to the next subscription. ActiveMQ accepts only one ACK per subscription for a
   *    message that is in several queues of a pattern.
   * 3. It is an unwanted message of a topic, or is already stored: it is only acknowledged.
   * 4. It is unconvertible: it stays at the remote broker.
   * 5. Otherwise the subscription holds it until `#transfer` gives it to the link.
   */
  #receive(received: RemoteDelivery<M>, isUnconvertible: boolean, nowMs: number, out: BridgeAction<M>[]): void {
    const subscriptions = this.#subscriptionsOf(received.subscription);
    const { destination: subscribed, durableName } = subscriptions.findOpen(received.subscription)!;
    const { broker, peer, memory } = this.#options;
    const { path } = received.message;
    const destination = this.#findDestination(subscribed, received);
    if (destination === null) return subscriptions.skipUnknown(received, nowMs, out);
    const delivery = { ...received, message: { ...received.message, destination, path: [...path, peer] } };
    if (subscriptions.defers(delivery)) return;
    const isTopic = isTopicDemand(destination);
    // `path` lists the brokers that the message has passed. A topic's message is unwanted if it has been here before,
    // if no broker outside its path wants it, or if another subscription brings it.
    const isUnwanted =
      isTopic &&
      (path.includes(broker) ||
        this.#targetsOf(delivery).length === 0 ||
        this.#durableTopics.isOwnedByOther(delivery, durableName, nowMs));
    if (isUnwanted || memory.stored.has(idOf(delivery))) subscriptions.acknowledge(delivery, out);
    else if (isUnconvertible) subscriptions.skipUnconvertible(delivery);
    else subscriptions.receive(delivery, nowMs, out);
  }

  /** The brokers with demand for a topic's message, except those on its path. */
  #targetsOf({ message }: RemoteDelivery<M>): readonly string[] {
    return this.#localDemand.brokersFor(message.destination).filter((broker) => !message.path.includes(broker));
  }

  /** Names the message's subscription. A durable one goes by its durable name, which outlasts its ids. */
  #sourceOf({ subscription }: RemoteDelivery<M>): string {
    return this.#durable.findOpen(subscription)?.durableName ?? subscription;
  }

  /**
   * Gives the link a fetched message. False: it must wait for credit. An urgent message never does, and takes no credit
   * if there is none.
   */
  #transfer(delivery: RemoteDelivery<M>, isUrgent: boolean, out: BridgeAction<M>[]): boolean {
    // `#receive` recognizes a redelivery by `memory.stored`. But that lacks the messages that an earlier master has
    // stored, or that were stored as the link went down. So this broker also checks the `fetchedId` when it stores one.
    const hasId = this.#mayComeAgain(delivery) && this.#options.dialect.isUniqueId(delivery.id);
    const message = hasId ? { ...delivery.message, fetchedId: delivery.digest } : delivery.message;
    const { destination } = message;
    if (isTopicDemand(destination)) {
      this.#transferPublication(delivery, message, out);
      return true;
    }
    const needsCredit = this.#drained?.passes(destination) !== true;
    // The name or pattern whose credit the message uses.
    const creditKey = needsCredit
      ? this.#localDemand.namesFor(destination).find((name) => this.#credit.availableFor(name) > 0)
      : undefined;
    if (creditKey !== undefined) this.#credit.spend(creditKey);
    else if (needsCredit && !isUrgent) return false;
    this.#fetchedMessages.transfer(delivery, message, creditKey ?? null, out);
    return true;
  }

  /**
   * A topic's message needs no credit. It gets a number for each broker that wants it, by which that broker recognizes
   * a repetition. If the subscribers have left while the message waited in the bridge, it is addressed to this broker,
   * which delivers it to nobody.
   */
  #transferPublication(delivery: RemoteDelivery<M>, message: M, out: BridgeAction<M>[]): void {
    const { broker, peer, dialect } = this.#options;
    const targets = this.#targetsOf(delivery);
    const address = this.#topicNumbers.address(peer, targets.length > 0 ? targets : [broker]);
    this.#fetchedMessages.transfer(delivery, { ...message, ...address }, null, out);
    if (dialect.hasStableIds) this.#topicTransfers.set(idOf(delivery), this.#sourceOf(delivery));
  }

  /**
   * Whether the message is delivered again with the same id if its ACK is lost. An ordinary subscription to a topic
   * gets nothing again.
   */
  #mayComeAgain({ message, subscription }: RemoteDelivery<M>): boolean {
    if (!this.#options.dialect.hasStableIds) return false;
    return !isTopicDemand(message.destination) || this.#durable.has(subscription);
  }

  /** A reply to a request travels like a topic's message, to the broker that has its temporary destination. */
  #transferReply(delivery: RemoteDelivery<M>, out: BridgeAction<M>[]): void {
    const { peer, broker } = this.#options;
    const { message } = delivery;
    const address = this.#topicNumbers.address(peer, [homeBrokerOf(message.destination) || broker]);
    this.#fetchedMessages.transfer(delivery, { ...message, ...address, path: [peer] }, null, out);
  }

  /** Handles the link's answers to fetched messages. `refusal` null: the message is stored. */
  #handleOutcomes(outcomes: readonly TransferOutcome<M>[], nowMs: number, out: BridgeAction<M>[]): void {
    const { memory, store } = this.#options;
    for (const outcome of outcomes) {
      const { delivery, refusal } = outcome;
      const { destination } = delivery.message;
      // A reply has no subscription here that could hold it, so it is acknowledged even if it is refused.
      if (isTemporary(destination)) {
        if (refusal !== null && refusal !== 'gone') store.countDropped(delivery.message, 'link-refused');
        out.push({ type: 'acknowledgeReply', delivery });
        continue;
      }
      if (refusal === null) {
        if (delivery.isBodyUnknown === true) this.#incidents.noteUnknownBody(destination, nowMs);
        memory.drained.countStored(destination, nowMs);
        if (this.#mayComeAgain(delivery)) memory.stored.add(idOf(delivery));
      }
      this.#subscriptionsOf(delivery.subscription).handleReply(outcome, nowMs, out);
    }
  }
}

/** Includes the destination, because the remote broker gives the same id to copies of one message in several queues. */
function idOf({ id, digest, message }: RemoteDelivery<BridgedMessage>): string {
  return `${message.destination} ${id} ${digest}`;
}
