import { DestinationPattern, hasWildcard, LinkFilter } from '@lockstep/core';
import { destinationName, homeBrokerOf, isTemporary, RecentMap } from '@lockstep/kernel';

import { isTopicDemand } from '../../demand/network-demand.ts';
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
import { FetchedMessages } from './fetched-messages.ts';
import type { TransferOutcome } from './fetched-messages.ts';
import { removeCovered } from '../local-demand-view.ts';
import type { LocalDemandView } from '../local-demand-view.ts';
import { QueueBrowser } from './queue-browser.ts';
import { TopicNumbers } from '../remote-demand-view.ts';
import { RemoteSubscriptions } from './remote-subscriptions.ts';
import type { WantedSubscription } from './remote-subscriptions.ts';

/** How long a failure of reply addresses is reported. */
const reportedMs = 60_000;
/** How long messages that may have lost their bodies are reported, and for how many destinations. */
const unknownBodiesMs = 600_000;
const unknownBodyDestinationsMax = 100;
/**
 * An ordinary subscription continues this long beside its durable successor, so that the messages on their way arrive.
 * That needs stable message ids, by which the bridge drops the second copies.
 */
const overlapMs = 1000;

type FetchMessage<M> = Extract<
  LinkMessage<M>,
  { type: 'hello' | 'demand' | 'grant' | 'closeCredit' | 'progress' | 'taken' }
>;
type FetchEvent<M> = Exclude<RemoteEvent<M>, { type: 'opened' | 'advisory' }>;

/**
 * The half of a `Bridge` that fetches messages from another product. It decides from the demand here what to subscribe
 * to, and gives the link each message that arrives.
 *
 * Only a subscription that *converts* gets the bodies of an ActiveMQ's map and object messages, and ActiveMQ ends its
 * connection at an object whose class it does not trust. So a queue's subscription converts until its connection fails.
 * From then on, `QueueBrowser` gets each missing body.
 */
export class RemoteFetches<M extends BridgedMessage> {
  readonly #options: BridgeOptions<M>;
  readonly #localDemand: LocalDemandView;
  readonly #fetchedMessages: FetchedMessages<M>;
  /** A topic can have a subscription in each of these two for a while. */
  readonly #ordinary: RemoteSubscriptions<M>;
  readonly #durable: RemoteSubscriptions<M>;
  readonly #durableTopics: DurableTopics;
  readonly #browser: QueueBrowser<M>;
  /** The names and patterns of the queues whose subscriptions do not convert any more. */
  readonly #browsedQueues = new Set<string>();
  /** How many queue messages the link allows the bridge to give it. */
  readonly #credit = new LinkCredit();
  /** Passes the queues of `drains`, whose messages need no credit; null: there are none. */
  readonly #drained: LinkFilter | null;
  readonly #topicNumbers: TopicNumbers;
  /** The transferred topic messages that have stable ids, each with its `#sourceOf`. Subscriptions can overlap. */
  readonly #topicTransfers = new RecentMap<string, string>(recentIdsMax);
  /** The last failure of a reply address; null: there was none. */
  #replyFailure: { readonly cause: string; readonly atMs: number } | null = null;
  /** By destination: the messages with `isBodyUnknown`, and when the last one came. The latest one is last. */
  readonly #unknownBodies = new RecentMap<string, { readonly count: number; readonly atMs: number }>(
    unknownBodyDestinationsMax,
  );
  /** The names and patterns that `#ordinary` should have. */
  #ordinaryNames: ReadonlySet<string> = new Set();
  /** The topics of the last `keepTopics`, as one text; null: there was none. */
  #keptTopics: string | null = null;
  /** When `flush` must work out the wanted subscriptions again. */
  #updateMs = 0;

  constructor(options: BridgeOptions<M>, localDemand: LocalDemandView, nextConnection: () => number) {
    const { peer, link, dialect, openedMs, drains, memory, store, recorded } = options;
    this.#options = options;
    this.#localDemand = localDemand;
    this.#fetchedMessages = new FetchedMessages(peer, link, openedMs);
    this.#drained = drains.length === 0 ? null : new LinkFilter({ include: drains, exclude: [] });
    this.#topicNumbers = new TopicNumbers(openedMs);
    this.#durableTopics = new DurableTopics({ recorded, overlapMs: dialect.hasStableIds ? overlapMs : 0 });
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
    // The memory is about queues, so that of the durable subscriptions stays empty.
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
    return Math.min(Math.max(this.#updateMs, nowMs + 1), ...parts.map((part) => part.nextMs(nowMs)));
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    const failure = this.#replyFailure;
    const causes = failure !== null && nowMs < failure.atMs + reportedMs ? [failure.cause] : [];
    return [
      ...this.#ordinary.obstacles(nowMs),
      ...this.#durable.obstacles(nowMs).filter(({ destination }) => !this.#durableTopics.isRefused(destination)),
      ...this.#durableTopics.obstacles,
      ...[...this.#unknownBodies]
        .filter(([, { atMs }]) => nowMs < atMs + unknownBodiesMs)
        .map(([destination, { count }]) => ({
          destination,
          kind: 'unknown-body' as const,
          cause: count === 1 ? '1 message' : `${count} messages`,
        })),
      ...causes.map((cause) => ({
        destination: destinationName('temp-queue', '>'),
        kind: 'no-reply-address' as const,
        cause,
      })),
    ];
  }

  /** A `demand` must already be applied to the `LocalDemandView`. */
  handleLinkMessage(message: FetchMessage<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (message.type) {
      case 'hello':
        if (this.receives) this.#fetchedMessages.begin(out);
        break;
      case 'demand':
        this.#updateMs = 0;
        break;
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
        this.#replyFailure = { cause: event.reason, atMs: nowMs };
        break;
      case 'recorded':
        this.#durableTopics.setRecorded(event.subscriptions);
        this.#keptTopics = null;
        this.#updateMs = 0;
        break;
      // The receipt of a SUBSCRIBE has the subscription's id.
      case 'receipt': {
        const topic = this.#durable.findOpen(event.id)?.destination;
        if (topic === undefined) break;
        this.#durableTopics.handleConfirmed(topic, nowMs);
        this.#updateMs = 0;
        break;
      }
      case 'refused': {
        const topic = this.#durable.findOpen(event.subscription)?.destination;
        if (topic !== undefined) this.#durableTopics.handleRefused(topic, event.reason);
        this.#subscriptionsOf(event.subscription).handleRefused(event.subscription, event.reason, nowMs);
        this.#updateMs = 0;
        break;
      }
      case 'closed':
        this.#handleClosed(event.connection, event.reason, event.fault, nowMs);
        break;
    }
  }

  flush(nowMs: number, out: BridgeAction<M>[]): void {
    if (nowMs >= this.#updateMs) this.#update(nowMs, out);
    // The bridge subscribes only after the link has accepted the series of the fetched messages.
    if (!this.#fetchedMessages.isOpen) return;
    const isOpen = (id: string): boolean => this.#ordinary.findOpen(id) !== undefined;
    for (const { delivery, isUnconvertible } of this.#browser.release(isOpen, nowMs, out))
      this.#receive(delivery, isUnconvertible, nowMs, out);
    this.#ordinary.flush(nowMs, out);
    this.#durable.flush(nowMs, out);
  }

  /** The queue's consumers at ActiveMQ have changed. They rank above the link, and may take its unconvertible objects. */
  giveBackObjects(queue: string, nowMs: number): void {
    this.#ordinary.giveBackUnconvertible(queue, nowMs);
  }

  /** The link is down. */
  end(nowMs: number): void {
    this.#ordinary.endAll(nowMs);
  }

  #subscriptionsOf(id: string): RemoteSubscriptions<M> {
    return this.#durable.has(id) ? this.#durable : this.#ordinary;
  }

  /**
   * Sets the wanted subscriptions. A queue's prefetch does not exceed what its consumers take at a time. A drained
   * queue replaces a subscription of the same name.
   */
  #update(nowMs: number, out: BridgeAction<M>[]): void {
    const { prefetch, dialect, drains, reportsConsumers } = this.#options;
    this.#updateDurable(out);
    this.#updateMs = this.#durableTopics.nextMs(nowMs);
    const converts = (name: string): boolean =>
      reportsConsumers && !isTopicDemand(name) && !this.#browsedQueues.has(name);
    const wanted = new Map<string, WantedSubscription>();
    const names = this.#wantedNames([...this.#localDemand.destinations]);
    for (const name of reportsConsumers ? removeCovered(names) : names) {
      const isTopic = isTopicDemand(name);
      if (isTopic && !this.#durableTopics.needsOrdinary(name, this.#ordinaryNames.has(name), nowMs)) continue;
      const credit = isTopic ? Infinity : this.#localDemand.creditFor(name);
      wanted.set(name, {
        selector: dialect.hasSelectors ? this.#localDemand.selectorFor(name) : null,
        prefetch: Math.max(1, Math.min(prefetch, credit)),
        isShared: reportsConsumers,
        converts: converts(name),
      });
    }
    for (const name of drains)
      wanted.set(name, { selector: null, prefetch, isShared: false, converts: converts(name) });
    this.#ordinaryNames = new Set(wanted.keys());
    this.#ordinary.setWanted(wanted);
  }

  /** Does nothing while the demand is unknown, because all durable subscriptions would seem to be needless. */
  #updateDurable(out: BridgeAction<M>[]): void {
    const { fetches, prefetch, dialect, exchanges } = this.#options;
    if (fetches && !this.#localDemand.isComplete) return;
    // STOMP cannot delete a durable subscription to an exchange.
    const canKeep = (topic: string): boolean =>
      dialect.hasDurableSubscriptions && isTopicDemand(topic) && !exchanges.includes(topic);
    const wanted = this.#wantedNames(this.#localDemand.durableTopics).filter(canKeep);
    // A subscription stays for any subscriber, who would otherwise miss its backlog.
    const mayStay = (topic: string): boolean =>
      canKeep(topic) && this.#localDemand.creditFor(topic) > 0 && this.#wantedNames([topic]).includes(topic);
    const topics = this.#durableTopics.plan(wanted, mayStay);
    const text = JSON.stringify(topics);
    if (text !== this.#keptTopics) out.push({ type: 'keepTopics', topics });
    this.#keptTopics = text;
    const subscriptions = new Map<string, WantedSubscription>();
    for (const { name, topic } of this.#durableTopics.subscriptions)
      subscriptions.set(topic, { selector: null, prefetch, isShared: false, converts: false, durableName: name });
    this.#durable.setWanted(subscriptions);
  }

  /**
   * The names and patterns that serve this demand. At a broker that does not report its consumers, these are the listed
   * ones that it overlaps. At an ActiveMQ, they are its parts that pass the filter.
   */
  #wantedNames(demand: readonly string[]): readonly string[] {
    const { fetches, listed, filter, reportsConsumers } = this.#options;
    if (!fetches) return [];
    if (reportsConsumers) return demand.flatMap((name) => filter.passingParts(name));
    const patterns = demand.map((name) => DestinationPattern.parse(name));
    return listed.filter((name) => patterns.some((pattern) => pattern?.overlaps(name) === true));
  }

  #handleClosed(connection: number, reason: string, fault: ConnectionFault, nowMs: number): void {
    this.#browser.handleClosed(connection, fault, nowMs);
    const { dialect } = this.#options;
    const mayBeObject = dialect.closesAtUnconvertible && fault === 'unknown';
    const queues = mayBeObject ? this.#ordinary.openOn(connection).filter(({ converts }) => converts) : [];
    for (const { destination } of queues) this.#browsedQueues.add(destination);
    const isRefusal = fault === 'destination' && dialect.isDurableRefusal(reason);
    const refused = isRefusal ? this.#durable.openOn(connection) : [];
    for (const { destination } of refused) this.#durableTopics.handleRefused(destination, reason);
    if (queues.length + refused.length > 0) this.#updateMs = 0;
    this.#ordinary.handleClosed(connection, reason, fault, nowMs);
    this.#durable.handleClosed(connection, reason, fault, nowMs);
  }

  /** Gives a MESSAGE to the part that has subscribed. If it lacks its body, it may have to wait for that. */
  #handleMessage(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): void {
    const id = delivery.subscription;
    const subscription = this.#subscriptionsOf(id).findOpen(id);
    // If it is not the browser's either, the bridge has ended the subscription, and the remote broker takes the message
    // back.
    if (subscription === undefined) return this.#browser.handleAnswer(id, delivery, out);
    const { converts, destination } = subscription;
    const isBrowsed = !converts && this.#browsedQueues.has(destination);
    // A message that names a false destination cannot be found.
    const mayWait =
      isBrowsed &&
      (!hasWildcard(destination) || this.#options.dialect.mayComeFrom(destination, delivery.message.destination));
    if (!mayWait || !this.#browser.hold(delivery)) this.#receive(delivery, false, nowMs, out);
  }

  /**
   * Handles a message of an open subscription. `isUnconvertible`: it lacks a body, and none was found. The first case
   * that applies decides:
   *
   * 1. Its destination can't be true: the message is reported as an obstacle, and not stored.
   * 2. The subscription `defers` it, because it has already got that message from another queue of its pattern, or has
   *    deferred an earlier one of this queue. The next subscription gets the message.
   * 3. It is an unwanted message of a topic, or is already stored: it is only acknowledged.
   * 4. It is unconvertible: it stays at the remote broker.
   * 5. Otherwise the subscription holds it until `#transfer` gives it to the link.
   */
  #receive(received: RemoteDelivery<M>, isUnconvertible: boolean, nowMs: number, out: BridgeAction<M>[]): void {
    const subscriptions = this.#subscriptionsOf(received.subscription);
    const { destination: subscribed, durableName } = subscriptions.findOpen(received.subscription)!;
    const { broker, peer, memory, dialect } = this.#options;
    const { path } = received.message;
    // RabbitMQ's `destination` names the exchange and routing key of the publisher, not the queue.
    const destination = hasWildcard(subscribed) ? received.message.destination : subscribed;
    if (destination !== subscribed && !dialect.mayComeFrom(subscribed, destination))
      return subscriptions.skipUnknown(received, nowMs, out);
    const delivery = { ...received, message: { ...received.message, destination, path: [...path, peer] } };
    if (subscriptions.defers(delivery)) return;
    const isTopic = isTopicDemand(destination);
    // A topic's message is unwanted if it has passed this broker before, if no broker outside its path wants it, or if
    // another subscription brings it.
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

  /** A durable subscription remains the same source when it is renewed. */
  #sourceOf({ subscription }: RemoteDelivery<M>): string {
    return this.#durable.findOpen(subscription)?.durableName ?? subscription;
  }

  /**
   * Gives the link a fetched message. False: it must wait for credit. An urgent message never does, and takes no credit
   * if there is none. In `creditKey`, null means that the queue needs no credit, and undefined that it has none left.
   */
  #transfer(delivery: RemoteDelivery<M>, isUrgent: boolean, out: BridgeAction<M>[]): boolean {
    // `memory.stored` lacks what an earlier master has stored, and what was stored as the link went down. The log
    // recognizes these messages by their `fetchedId`.
    const hasId = this.#mayComeAgain(delivery) && this.#options.dialect.isUniqueId(delivery.id);
    const message = hasId ? { ...delivery.message, fetchedId: delivery.digest } : delivery.message;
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
      if (this.#options.dialect.hasStableIds) this.#topicTransfers.set(idOf(delivery), this.#sourceOf(delivery));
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

  /**
   * Whether the message is delivered again with the same id if its ACK is lost. An ordinary subscription to a topic gets
   * nothing again.
   */
  #mayComeAgain({ message, subscription }: RemoteDelivery<M>): boolean {
    if (!this.#options.dialect.hasStableIds) return false;
    return !isTopicDemand(message.destination) || this.#durable.has(subscription);
  }

  /** A reply travels like a topic's message, addressed to the broker that its destination names. */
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
      if (isTemporary(destination)) {
        if (refusal !== null && refusal !== 'gone') store.countDropped(delivery.message, 'link-refused');
        out.push({ type: 'acknowledgeReply', delivery });
        continue;
      }
      const subscriptions = this.#subscriptionsOf(delivery.subscription);
      if (refusal === null && delivery.isBodyUnknown === true) this.#countUnknownBody(destination, nowMs);
      if (refusal === null) memory.drained.countStored(destination, nowMs);
      if (refusal === null && this.#mayComeAgain(delivery)) memory.stored.add(idOf(delivery));
      subscriptions.handleReply(outcome, nowMs, out);
    }
  }

  #countUnknownBody(destination: string, nowMs: number): void {
    const count = (this.#unknownBodies.get(destination)?.count ?? 0) + 1;
    this.#unknownBodies.setNewest(destination, { count, atMs: nowMs });
  }
}

/** Includes the destination, because the remote broker gives the same id to copies of one message in several queues. */
function idOf({ id, digest, message }: RemoteDelivery<BridgedMessage>): string {
  return `${message.destination} ${id} ${digest}`;
}
