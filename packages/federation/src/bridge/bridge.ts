import type { SeriesId } from '@lockstep/core';

import { LinkFilter } from '../demand/link-filter.ts';
import { isTopicDemand } from '../demand/network-demand.ts';
import type { RefusedDestinations } from '../link/refused-destinations.ts';
import type { LinkMessage } from '../link/messages.ts';
import type { BridgeAction, BridgedMessage, RemoteEvent, RemoteDelivery } from './bridge-host.ts';
import { removeCovered } from './remove-covered.ts';
import { RemoteConsumers } from './remote-consumers.ts';
import type { DrainProgress } from './drain-progress.ts';
import type { RemoteDurableSubscriptions } from './remote-durable-subscriptions.ts';
import { SuspectMessages } from './remote-errors.ts';
import type { RemoteErrors } from './remote-errors.ts';
import { FetchedMessages } from './fetched-messages.ts';
import type { TransferOutcome } from './fetched-messages.ts';
import { RemoteSubscriptions } from './remote-subscriptions.ts';
import type { WantedSubscription } from './remote-subscriptions.ts';
import { SentMessages } from './sent-messages.ts';
import type { StoredRemoteIds } from './stored-remote-ids.ts';
import { TopicNumbers } from './topic-numbers.ts';
import { SendTransactions } from './send-transactions.ts';
import { LocalDemandView } from './local-demand-view.ts';
import { bridgeIncarnation, RemoteDemandView } from './remote-demand-view.ts';

export interface BridgeOptions {
  /** This logical broker's id. */
  readonly broker: string;
  /** The id by which this network knows the remote broker. No Lockstep broker has such an id. */
  readonly peer: string;
  readonly link: string;
  /** Messages with demand here are fetched from the remote broker. */
  readonly fetches: boolean;
  /** Queues that are drained: their messages are fetched without demand here. Names, or with ActiveMQ also patterns. */
  readonly drains: readonly string[];
  /** Names of destinations whose messages are sent without announced demand. */
  readonly listed: readonly string[];
  /**
   * The session id of this connection at an ActiveMQ, which reports its consumers. null: the remote broker does not
   * report consumers.
   */
  readonly session: string | null;
  readonly filter: LinkFilter;
  /** The greatest number of unacknowledged messages per subscription. */
  readonly prefetch: number;
  /** See `RemoteSubscriptionsOptions`. */
  readonly returnsOnUnsubscribe: boolean;
  /** See `RemoteSubscriptionsOptions`. */
  readonly requeues: boolean;
  /**
   * See `SendTransactions`. Not for links that also fetch: a full ActiveMQ stops reading from a connection that has
   * sent messages without requesting receipts, and then it would not read the ACKs that free its memory.
   */
  readonly transacts: boolean;
  /** Greater than for every earlier connection of the link, in milliseconds since the epoch. */
  readonly openedMs: number;
  /** These belong to the link and outlive its connections. */
  readonly storedIds: StoredRemoteIds;
  readonly errors: RemoteErrors;
  readonly durables: RemoteDurableSubscriptions;
  readonly drained: DrainProgress;
  /** The link's series: the last number that is certainly settled, and the last number. */
  readonly bound: () => { readonly settled: number; readonly last: number };
}

type RemoteErrorEvent<M> = Extract<RemoteEvent<M>, { readonly type: 'error' }>;

const anything = { credit: null, durable: false, selectors: null };

/**
 * Acts as the remote end of a link for a broker that speaks only STOMP. Towards the link it behaves like another
 * Lockstep broker, towards the remote broker like a client. One instance serves one connection, from CONNECTED on.
 * Delivery is at least once in both directions: messages without a receipt or an acknowledgement are sent again.
 */
export class Bridge<M extends BridgedMessage> {
  readonly #options: BridgeOptions;
  readonly #sentMessages = new SentMessages<M>();
  readonly #remoteDemand: RemoteDemandView<M>;
  readonly #localDemand = new LocalDemandView();
  readonly #consumers: RemoteConsumers | null;
  readonly #fetchedMessages: FetchedMessages<M>;
  readonly #fetching: RemoteSubscriptions<M>;
  readonly #topicNumbers: TopicNumbers;
  readonly #transactions: SendTransactions<M> | null;
  readonly #suspended: RefusedDestinations;
  #suspects: SuspectMessages<M> | null = null;
  /**
   * The destination that the remote broker refused on the last connection. Messages up to `last` may still be addressed
   * to it.
   */
  #refused: { readonly destination: string; readonly last: number } | null = null;
  /** The subscriptions at the remote broker may need to change. */
  #isStale = false;
  #nextRetryMs = Infinity;
  #nowMs = 0;

  constructor(options: BridgeOptions) {
    const { peer, link, openedMs, session, returnsOnUnsubscribe, requeues, drains } = options;
    this.#options = options;
    this.#remoteDemand = new RemoteDemandView(peer, openedMs);
    this.#consumers = session === null ? null : new RemoteConsumers(session, options.durables);
    this.#fetchedMessages = new FetchedMessages(peer, link, openedMs);
    const drained = drains.length === 0 ? null : new LinkFilter({ include: drains, exclude: [] });
    const isDrained = (queue: string): boolean => drained?.passes(queue) ?? false;
    this.#fetching = new RemoteSubscriptions(
      { returnsOnUnsubscribe, requeues, isDrained },
      this.#localDemand,
      this.#fetchedMessages,
    );
    this.#topicNumbers = new TopicNumbers(openedMs);
    this.#transactions = options.transacts ? new SendTransactions() : null;
    this.#suspended = options.errors.suspended;
  }

  /** When `flush` is due even if nothing happens; Infinity: never. */
  get nextMs(): number {
    return this.#nextRetryMs;
  }

  /** Size of messages that have arrived and are neither stored here nor returned. */
  get heldBytes(): number {
    return this.#fetchedMessages.bytes + this.#fetching.waitingBytes;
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
        for (const [account, limit] of message.limits) this.#fetching.grant(account, limit);
        break;
      case 'begin':
        this.#beginSeries(message.series, out);
        break;
      case 'end':
        this.#sentMessages.end(message.series, out);
        break;
      case 'handOver':
        this.#transfer(message.number, message.message, out);
        break;
      case 'pass':
        out.push({ type: 'send', message: message.message, receipt: null, transaction: null });
        break;
      case 'begun':
        this.#settle(this.#fetchedMessages.handleBegun(message.progress, out), nowMs, out);
        break;
      case 'taken':
        this.#settle(this.#fetchedMessages.handleTaken(message.upTo, message.refused), nowMs, out);
        break;
      // The bridge never ends a series, and its hello does not announce `locates` or `closesAccounts`.
      case 'ended':
      case 'closeAccounts':
      case 'locate':
      case 'located':
        break;
    }
  }

  /** Handles an event from the remote broker. Call `flush` afterwards. */
  handleRemoteEvent(event: RemoteEvent<M>, out: BridgeAction<M>[]): void {
    if (event.type === 'receipt') this.#handleReceipt(event.id, out);
    else if (event.type === 'message') this.#receive(event.delivery, out);
    else if (event.type === 'advisory')
      for (const destination of this.#consumers?.handleAdvisory(event.topic, event.body) ?? [])
        this.#updateRemoteDemand(destination);
    else this.#handleError(event, out);
  }

  /** Performs all work that is due. Call it at the end of each turn of the event loop in which an event was handled. */
  flush(nowMs: number, out: BridgeAction<M>[]): void {
    this.#nowMs = nowMs;
    this.#sendSuspects(out);
    this.#sentMessages.flush(out);
    this.#transactions?.flush(out);
    if (this.#receives && (this.#isStale || nowMs >= this.#nextRetryMs)) {
      this.#isStale = false;
      this.#nextRetryMs = this.#suspended.nextMs(nowMs);
      this.#fetching.setWanted(this.#subscriptions(nowMs));
      this.#yieldToLocalDemand();
    }
    this.#remoteDemand.flush(out);
    this.#fetching.pump(out);
  }

  /** Whether messages may arrive over this link. */
  get #receives(): boolean {
    const { fetches, drains } = this.#options;
    return fetches || drains.length > 0;
  }

  #beginSeries(series: SeriesId, out: BridgeAction<M>[]): void {
    const { settled, last } = this.#options.bound();
    this.#sentMessages.begin(series, settled, out);
    this.#transactions?.begin(last);
    const { errors } = this.#options;
    this.#suspects = errors.hasUnknownCause && last > settled ? new SuspectMessages(last) : null;
    errors.hasUnknownCause = this.#suspects !== null;
    this.#refused = errors.refusedDestination === null ? null : { destination: errors.refusedDestination, last };
    errors.refusedDestination = null;
  }

  #transfer(number: number, message: M, out: BridgeAction<M>[]): void {
    if (this.#suspects === null) this.#send(number, message, out);
    else this.#suspects.add(number, message);
  }

  #send(number: number, message: M, out: BridgeAction<M>[]): void {
    const receipt = this.#sentMessages.add(number);
    if (message.destination === this.#refused?.destination && number <= this.#refused.last) {
      this.#sentMessages.recordReply(receipt, 'destination');
      return;
    }
    if (this.#transactions === null) out.push({ type: 'send', message, receipt, transaction: null });
    else this.#transactions.send(number, receipt, message, out);
  }

  #handleReceipt(id: string, out: BridgeAction<M>[]): void {
    this.#fetching.handleReceipt(id, out);
    for (const receipt of this.#transactions?.handleReceipt(id, out) ?? [id])
      this.#sentMessages.recordReply(receipt, null);
  }

  /** Sends the next message that may have caused the remote broker's last error. */
  #sendSuspects(out: BridgeAction<M>[]): void {
    while (this.#suspects !== null && this.#sentMessages.isIdle) {
      const { repliedUpTo } = this.#sentMessages;
      const next = this.#suspects.takeNext(repliedUpTo);
      if (this.#suspects.isCleared(repliedUpTo)) {
        this.#suspects = null;
        this.#options.errors.hasUnknownCause = false;
      }
      for (const { number, message } of next) this.#send(number, message, out);
      if (next.length === 0) return;
    }
  }

  /** An ERROR that names a message concerns only that message, as long as the connection lives. */
  #handleError({ reason, receipt, destination }: RemoteErrorEvent<M>, out: BridgeAction<M>[]): void {
    if (receipt !== null && this.#sentMessages.recordReply(receipt, 'destination')) {
      this.#transactions?.handleRefusal(receipt);
      return;
    }
    // An error in a transaction does not tell which of its messages caused it.
    const isUnknown = receipt !== null || this.#transactions?.isOpen === true;
    out.push({ type: 'lose', reason, refused: isUnknown ? null : this.#findCause(destination) });
  }

  /** Returns the number of the message that caused the error; null: none, or not known yet. */
  #findCause(destination: string | null): number | null {
    const { errors } = this.#options;
    const { unanswered } = this.#sentMessages;
    if (destination !== null) {
      errors.refusedDestination = destination;
      errors.suspended.suspend(destination, this.#nowMs);
      return null;
    }
    if (unanswered.length <= 1) return unanswered[0] ?? null;
    errors.hasUnknownCause = true;
    return null;
  }

  #sendHello(out: BridgeAction<M>[]): void {
    const { peer, link, drains, listed } = this.#options;
    const sends = this.#receives;
    out.push({
      type: 'toLink',
      message: { type: 'hello', broker: peer, incarnation: bridgeIncarnation, link, sends, takes: true },
    });
    if (this.#receives) this.#fetchedMessages.begin(out);
    this.#isStale = drains.length > 0;
    if (this.#consumers !== null) {
      out.push({ type: 'subscribeToAdvisories' });
      for (const topic of this.#options.durables.topics) this.#updateRemoteDemand(topic);
    }
    for (const destination of listed) this.#remoteDemand.setDemand(destination, anything);
  }

  /** A broker that does not report its consumers gets a queue's messages only while there is no demand here. */
  #yieldToLocalDemand(): void {
    if (this.#consumers !== null || !this.#options.fetches) return;
    for (const destination of this.#options.listed) {
      const isWantedHere = !isTopicDemand(destination) && this.#localDemand.brokersFor(destination).length > 0;
      this.#remoteDemand.setDemand(destination, isWantedHere ? null : anything);
    }
  }

  #subscriptions(nowMs: number): ReadonlyMap<string, WantedSubscription> {
    const { prefetch, requeues, drains } = this.#options;
    const found = new Map<string, WantedSubscription>();
    for (const name of this.#wantedNames()) {
      if (this.#suspended.isSuspended(name, nowMs)) continue;
      const credit = isTopicDemand(name) ? Infinity : this.#localDemand.creditFor(name);
      // RabbitMQ has no selectors.
      const selector = requeues ? null : this.#localDemand.selectorFor(name);
      found.set(name, { selector, prefetch: Math.max(1, Math.min(prefetch, credit)) });
    }
    for (const name of drains)
      if (!this.#suspended.isSuspended(name, nowMs)) found.set(name, { selector: null, prefetch });
    return found;
  }

  /** Names and patterns to subscribe to because of demand here. */
  #wantedNames(): readonly string[] {
    const { fetches, listed, filter } = this.#options;
    if (!fetches) return [];
    if (this.#consumers === null) return listed.filter((name) => this.#localDemand.brokersFor(name).length > 0);
    return removeCovered([...this.#localDemand.destinations].flatMap((name) => filter.passingParts(name)));
  }

  #receive(delivery: RemoteDelivery<M>, out: BridgeAction<M>[]): void {
    const { message } = delivery;
    const { broker, peer, storedIds } = this.#options;
    const path = [...message.path, peer];
    // The acknowledgement was lost with the previous connection.
    if (storedIds.has(idOf(delivery))) this.#acknowledge(delivery, out);
    else if (!isTopicDemand(message.destination))
      this.#fetching.receive({ ...delivery, message: { ...message, path } }, out);
    else if (message.path.includes(broker)) this.#acknowledge(delivery, out);
    else this.#receiveForTopic({ ...delivery, message: { ...message, path } }, out);
  }

  #acknowledge(delivery: RemoteDelivery<M>, out: BridgeAction<M>[]): void {
    out.push({ type: 'acknowledge', delivery, transaction: this.#fetching.transactionOf(delivery.subscription) });
  }

  /** Addresses the message to each broker with demand, except those on its path. */
  #receiveForTopic(delivery: RemoteDelivery<M>, out: BridgeAction<M>[]): void {
    const { message } = delivery;
    const brokers = this.#localDemand
      .brokersFor(message.destination)
      .filter((broker) => !message.path.includes(broker));
    if (brokers.length === 0) {
      this.#acknowledge(delivery, out);
      return;
    }
    const { origin, to } = this.#topicNumbers.address(this.#options.peer, brokers);
    this.#fetching.countTransfer(delivery);
    this.#fetchedMessages.transfer({ ...delivery, message: { ...message, origin, to } }, null, out);
  }

  /** Updates the announced demand of the remote broker's consumers. */
  #updateRemoteDemand(destination: string): void {
    const want = this.#options.listed.includes(destination)
      ? anything
      : (this.#consumers?.demandFor(destination) ?? null);
    this.#remoteDemand.setDemand(destination, want);
  }

  #settle(outcomes: readonly TransferOutcome<M>[], nowMs: number, out: BridgeAction<M>[]): void {
    for (const { delivery, refusal } of outcomes) {
      if (refusal === 'destination') this.#suspend(delivery, nowMs);
      else {
        if (refusal === null) this.#recordStored(delivery, nowMs);
        const transaction = this.#fetching.transactionOf(delivery.subscription);
        out.push({ type: refusal === 'message' ? 'reject' : 'acknowledge', delivery, transaction });
      }
      this.#fetching.handleReply(delivery, refusal === 'destination', out);
    }
  }

  #recordStored(delivery: RemoteDelivery<M>, nowMs: number): void {
    this.#options.storedIds.add(idOf(delivery));
    this.#options.drained.countStored(delivery.message.destination, nowMs);
    const destination = this.#fetching.destinationOf(delivery.subscription);
    // After a refusal, messages that were in flight together may still be stored; they do not end the suspension.
    if (destination !== undefined && !this.#suspended.isSuspended(destination, nowMs))
      this.#suspended.resume(destination);
  }

  /**
   * This broker has no capacity for the message. The remote broker gets it back, and the subscription resumes after a
   * pause.
   */
  #suspend({ subscription }: RemoteDelivery<M>, nowMs: number): void {
    const destination = this.#fetching.destinationOf(subscription);
    if (destination !== undefined) this.#suspended.suspend(destination, nowMs);
    this.#isStale = true;
  }
}

/** Copies of one message in several queues have the same id. */
function idOf({ id, message }: RemoteDelivery<BridgedMessage>): string {
  return `${message.destination} ${id}`;
}
