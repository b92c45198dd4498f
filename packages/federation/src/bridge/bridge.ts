import { isTopicDemand } from '../demand/demand-route.ts';
import type { LinkMessage } from '../protocol/messages.ts';
import type { BridgeOptions } from './bridge-options.ts';
import type { BridgeAction, BridgedMessage, BridgeObstacle, RemoteEvent } from './bridge-types.ts';
import { durableNamePrefix } from './fetch/durable-topics.ts';
import { LocalDemandView } from './local-demand-view.ts';
import { RemoteConsumers } from './remote-consumers.ts';
import { bridgeIncarnation, RemoteDemandView } from './remote-demand-view.ts';
import { RemoteFetches } from './fetch/remote-fetches.ts';
import { RemoteSends } from './send/remote-sends.ts';
import { SentMessages } from './send/sent-messages.ts';

/** The demand of a non-durable consumer without a prefetch limit and without a selector. */
const unlimitedDemand = { credit: null, durable: false, selectors: null };

/**
 * Acts as the remote end of a link for a broker that speaks only STOMP, such as ActiveMQ or RabbitMQ. The *link* is the
 * part of this broker that exchanges messages with one other broker. Towards the link, the bridge behaves like another
 * Lockstep broker. Towards the remote broker, it behaves like several clients. It ends when the link goes down.
 *
 * Link and bridge announce their *demand* to each other: the destinations that the consumers on their side want. Each
 * numbers the messages that it gives to the other, and the other answers these numbers. A run of such consecutive
 * numbers is a *series*.
 *
 *   outwards   `RemoteSends` turns the link's messages into SENDs, and `SentMessages` the receipts into answers.
 *   inwards    `RemoteFetches` subscribes, and gives the MESSAGEs to the link.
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
 * The bridge does no I/O. Methods append the actions for their caller to `out`.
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
  readonly #fetches: RemoteFetches<M>;
  /** Makes the ids of *transient* messages, which this broker has not stored. */
  #transientCount = 0;

  constructor(options: BridgeOptions<M>) {
    const { broker, peer, link, dialect, openedMs, memory, store, prefetch } = options;
    this.#options = options;
    this.#remoteDemand = new RemoteDemandView(peer, openedMs);
    this.#consumers = options.reportsConsumers
      ? new RemoteConsumers(memory.sessions, memory.durables, durableNamePrefix(broker, link))
      : null;
    let connections = 0;
    const nextConnection = (): number => ++connections;
    this.#sends = new RemoteSends(
      {
        transacts: dialect.prefersTransactions,
        inFlightMax: prefetch,
        confirmed: memory.confirmed,
        store,
        nextConnection,
      },
      this.#sentMessages,
    );
    this.#fetches = new RemoteFetches(options, this.#localDemand, nextConnection);
  }

  /** When `flush` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    return Math.min(this.#sends.nextMs(nowMs), this.#fetches.nextMs(nowMs));
  }

  /** Whether the link should hand over a message of this destination and size now. Otherwise it stays in its queue. */
  admits(destination: string, bytes: number, nowMs: number): boolean {
    return this.#sends.admits(destination, bytes, nowMs);
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    return [...this.#fetches.obstacles(nowMs), ...this.#sends.obstacles(nowMs)];
  }

  /** Handles a message from the link. Call `flush` afterwards. */
  handleLinkMessage(message: LinkMessage<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (message.type) {
      case 'hello':
        this.#sendHello(out);
        this.#fetches.handleLinkMessage(message, nowMs, out);
        break;
      case 'demand':
        this.#localDemand.applyAnnouncement(message.announcement);
        this.#yieldToLocalDemand();
        this.#fetches.handleLinkMessage(message, nowMs, out);
        break;
      case 'grant':
      case 'closeCredit':
      case 'progress':
      case 'taken':
        this.#fetches.handleLinkMessage(message, nowMs, out);
        break;
      // The link starts or continues its series. `settled` is the last number whose answer this broker has stored. The
      // link sends all later messages again, so the bridge drops those that still wait. SENDs that are already written
      // can't be recalled. Their receipts go to `memory.confirmed`, which keeps these messages from being sent twice.
      case 'begin':
        this.#sends.abandonAll();
        this.#sentMessages.begin(message.series, this.#options.store.bound()?.settled ?? 0, out);
        break;
      // The link takes back the messages that have no answer.
      case 'end':
        this.#sentMessages.end(message.series, out);
        break;
      // A stored message, which has a number.
      case 'handOver':
        this.#send(message.message, message.number, nowMs);
        break;
      // A transient message.
      case 'pass':
        this.#send(message.message, null, nowMs);
        break;
      // The link asks which id a message has at the remote broker. STOMP cannot find that out.
      case 'locate':
        out.push({ type: 'toLink', message: { ...message, type: 'located', id: null } });
        break;
      // Only a Lockstep broker has a use for these.
      case 'gap':
      case 'ended':
      case 'located':
      case 'time':
        break;
    }
  }

  /** Handles an event from the remote broker. Call `flush` afterwards. */
  handleRemoteEvent(event: RemoteEvent<M>, nowMs: number, out: BridgeAction<M>[]): void {
    switch (event.type) {
      // ActiveMQ reports the bridge's own subscriptions as consumers too. `RemoteConsumers` ignores them by session id.
      case 'opened':
        if (this.#consumers !== null) this.#options.memory.sessions.add(event.session);
        break;
      case 'receipt':
        this.#sends.handleReceipt(event.connection, event.id, nowMs, out);
        this.#fetches.handleRemoteEvent(event, nowMs, out);
        break;
      // ActiveMQ reports that a consumer has come or gone.
      case 'advisory':
        for (const destination of this.#consumers?.handleAdvisory(event.topic, event.body) ?? []) {
          this.#updateRemoteDemand(destination);
          // The bridge holds the Java objects that ActiveMQ cannot convert, without an ACK. A consumer there may be
          // able to read them, so they are given back.
          const hasConsumers = this.#consumers!.demandFor(destination) !== null;
          if (hasConsumers) this.#fetches.giveBackUnconvertible(destination, nowMs);
        }
        break;
      // The connection belongs to `#sends` or to `#fetches`. Each ignores a connection that is not its own.
      case 'closed':
        this.#sends.handleClosed(event.connection, event.reason, event.fault, nowMs);
        this.#fetches.handleRemoteEvent(event, nowMs, out);
        break;
      case 'message':
      case 'browsed':
      case 'refused':
      case 'reply':
      case 'noReplyAddress':
      case 'recorded':
        this.#fetches.handleRemoteEvent(event, nowMs, out);
        break;
    }
  }

  /** Performs all work that is due. Call it at the end of each turn of the event loop in which an event was handled. */
  flush(nowMs: number, out: BridgeAction<M>[]): void {
    this.#sends.flush(nowMs, out);
    this.#remoteDemand.flush(out);
    this.#fetches.flush(nowMs, out);
    if (this.#options.checksInvariants === true) this.#sends.checkInvariants();
  }

  /**
   * The link is down, and the caller closes all connections. `isRequested`: this broker has closed the link on purpose,
   * for example because an operator has paused or changed it.
   */
  end(isRequested: boolean, nowMs: number): void {
    const { memory } = this.#options;
    this.#fetches.end(nowMs);
    this.#sends.end();
    // The remote broker has these messages, and the link does not know it. The next bridge must not send them again.
    for (const id of this.#sentMessages.unreported) memory.confirmed.add(id);
    // These queues are not fetched because of a message that this broker cannot take. The operator may have removed
    // that message, so the next bridge tries them again.
    if (isRequested) memory.stopped.clear();
  }

  /** `number`: the message's number in the link's series; null: the message is transient, and gets no answer. */
  #send(message: M, number: number | null, nowMs: number): void {
    const { store, sizeOf } = this.#options;
    // `bound()` has the stored messages of the series. A message that the link sends again may have a new number, but
    // keeps its position in the replicated log. So the position makes the id that `memory.confirmed` recognizes.
    const stored = number === null ? undefined : store.bound()?.at(number);
    const id =
      stored === undefined ? `transient ${++this.#transientCount}` : `${message.destination} ${stored.position}`;
    const bytes = stored?.size ?? sizeOf(message);
    if (number !== null) this.#sentMessages.add(number, bytes);
    this.#sends.add({ message, id, bytes, number }, nowMs);
  }

  /**
   * Answers the link's *hello*, its first message, and announces the demand that is known from the start. The answer
   * speaks for the remote broker: `sends` means that messages come from there, and `takes` that it accepts some.
   */
  #sendHello(out: BridgeAction<M>[]): void {
    const { peer, link, listed, replies } = this.#options;
    const sends = this.#fetches.receives;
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
    if (this.#consumers !== null) {
      out.push({ type: 'subscribeToAdvisories' });
      for (const topic of this.#options.memory.durables.topics) this.#updateRemoteDemand(topic);
    }
    // The destinations that the configuration lists, and the remote broker's reply queues, need no reported consumer.
    for (const destination of listed) this.#remoteDemand.setDemand(destination, unlimitedDemand);
    if (replies !== null) this.#remoteDemand.setDemand(replies, unlimitedDemand);
  }

  /**
   * A broker that does not report its consumers gets a queue's messages only while there is no demand here. Otherwise
   * the bridge would fetch the messages that it has just sent.
   */
  #yieldToLocalDemand(): void {
    if (this.#consumers !== null || !this.#options.fetches) return;
    for (const destination of this.#options.listed) {
      const isQueue = !isTopicDemand(destination);
      const isWantedHere = isQueue && this.#localDemand.brokersFor(destination).length > 0;
      this.#remoteDemand.setDemand(destination, isWantedHere ? null : unlimitedDemand);
    }
  }

  /** Updates the announced demand of the remote broker's consumers. A listed destination always has demand. */
  #updateRemoteDemand(destination: string): void {
    const want = this.#options.listed.includes(destination)
      ? unlimitedDemand
      : (this.#consumers?.demandFor(destination) ?? null);
    this.#remoteDemand.setDemand(destination, want);
  }
}
