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
  readonly #fetches: RemoteFetches<M>;
  /** Makes the ids of the messages that have no position in the log. */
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
      { transacts: dialect.prefersTransactions, window: prefetch, confirmed: memory.confirmed, store, nextConnection },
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
      // Another product does not tell which id a message has there.
      case 'locate':
        out.push({ type: 'toLink', message: { ...message, type: 'located', id: null } });
        break;
      // The bridge ends no series, asks for no ids, and takes no notices of gaps.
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
      case 'opened':
        if (this.#consumers !== null) this.#options.memory.sessions.add(event.session);
        break;
      case 'receipt':
        this.#sends.handleReceipt(event.connection, event.id, nowMs, out);
        this.#fetches.handleRemoteEvent(event, nowMs, out);
        break;
      case 'advisory':
        for (const destination of this.#consumers?.handleAdvisory(event.topic, event.body) ?? []) {
          this.#updateRemoteDemand(destination);
          if (this.#consumers!.demandFor(destination) !== null) this.#fetches.giveBackObjects(destination, nowMs);
        }
        break;
      // Either part may have used the connection. The other one does not know its number.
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
   * The link is down, and the caller closes all connections. `isRequested`: this broker has closed the link, so the
   * next bridge tries the stopped queues again. A queue is *stopped* if it has a message that this broker cannot take,
   * and that further deliveries might destroy.
   */
  end(isRequested: boolean, nowMs: number): void {
    const { memory } = this.#options;
    this.#fetches.end(nowMs);
    this.#sends.end();
    // The remote broker has these messages, and the link does not know it. The next bridge must not send them again.
    for (const id of this.#sentMessages.unreported) memory.confirmed.add(id);
    if (isRequested) memory.stopped.clear();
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

  /** Updates the announced demand of the remote broker's consumers. A listed destination always has demand. */
  #updateRemoteDemand(destination: string): void {
    const want = this.#options.listed.includes(destination)
      ? anything
      : (this.#consumers?.demandFor(destination) ?? null);
    this.#remoteDemand.setDemand(destination, want);
  }
}
