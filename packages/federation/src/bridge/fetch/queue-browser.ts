import type { RecentMap } from '@lockstep/kernel';

import type { BridgeAction, BridgedMessage, ConnectionFault, RemoteDelivery } from '../bridge-types.ts';

/** A request without an answer counts as failed after this time. */
const timeoutMs = 30_000;
/** The pause after a connection could not be opened. */
const pauseMs = 1000;
/** ActiveMQ remembers each subscription until its connection ends, so the connection is replaced at intervals. */
const requestsPerConnection = 1000;

interface Released<M> {
  readonly delivery: RemoteDelivery<M>;
  /** No body was found, so the message is as it has arrived. */
  readonly isUnconvertible: boolean;
}

/**
 * Gets the missing bodies of JMS map and object messages from an ActiveMQ's queues. ActiveMQ sends such a body only to
 * a subscription that asks it to *convert* the body to JSON, and ends the connection if a message is *unconvertible*.
 * So a queue with such messages is fetched without conversion, and some of its messages arrive without a body.
 *
 * This class holds each of them, and makes a *request* on a separate connection: a browsing subscription that selects
 * and converts only that message. A browser also sees the messages that a consumer holds. The later messages of the
 * fetching subscription wait behind the held one, and so keep their order.
 *
 * Invariant: the connection has one request at a time. So if ActiveMQ ends it, that message is unconvertible.
 * A message that the browser does not find in time counts as unconvertible too, and stays at ActiveMQ.
 */
export class QueueBrowser<M extends BridgedMessage> {
  /** The messages for which browsing has failed, by their *key*: destination and id. It outlives the bridge. */
  readonly #unconvertible: RecentMap<string>;
  readonly #nextConnection: () => number;
  /** The held messages, by the id of the fetching subscription. No list is empty. */
  readonly #waiting = new Map<string, RemoteDelivery<M>[]>();
  /** The connection for browsing; null: the next request opens one. */
  #connection: number | null = null;
  /** The running request: the id of its browsing subscription, the key of its message, and when it times out. */
  #request: { readonly id: string; readonly key: string; readonly untilMs: number } | null = null;
  /** The answer to the last request. */
  #found: { readonly key: string; readonly delivery: RemoteDelivery<M> } | null = null;
  #pausedUntilMs = 0;
  /** The number of requests so far. */
  #requestCount = 0;

  constructor(unconvertible: RecentMap<string>, nextConnection: () => number) {
    this.#unconvertible = unconvertible;
    this.#nextConnection = nextConnection;
  }

  /** When `release` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    return Math.min(...[this.#pausedUntilMs, this.#request?.untilMs ?? 0].filter((ms) => ms > nowMs));
  }

  /** Holds the message if it lacks a body, or if its subscription has held messages. Returns whether it is held. */
  hold(delivery: RemoteDelivery<M>): boolean {
    const deliveries = this.#waiting.get(delivery.subscription);
    if (deliveries === undefined && delivery.lacksBody !== true) return false;
    if (deliveries === undefined) this.#waiting.set(delivery.subscription, [delivery]);
    else deliveries.push(delivery);
    return true;
  }

  /** Returns the messages that need not wait any more, and drops those of the subscriptions that are not open. */
  release(isOpen: (subscription: string) => boolean, nowMs: number, out: BridgeAction<M>[]): readonly Released<M>[] {
    const released: Released<M>[] = [];
    for (const [subscription, deliveries] of [...this.#waiting]) {
      if (!isOpen(subscription)) {
        this.#waiting.delete(subscription);
        continue;
      }
      const releasedBefore = released.length;
      for (const delivery of deliveries) {
        const found = delivery.lacksBody === true ? this.#find(delivery, nowMs, out) : delivery;
        if (found === 'wait') break;
        if (found === 'none') released.push({ delivery, isUnconvertible: true });
        // The converted message is acknowledged through the fetching subscription, not the browsing one.
        else released.push({ delivery: { ...found, subscription, ack: delivery.ack }, isUnconvertible: false });
      }
      if (released.length === releasedBefore) continue;
      deliveries.splice(0, released.length - releasedBefore);
      // The subscription moves to the end of the map, so that the others get the next requests.
      this.#waiting.delete(subscription);
      if (deliveries.length > 0) this.#waiting.set(subscription, deliveries);
    }
    return released;
  }

  /** `delivery` null: the browser has not found the message. The answers of other subscriptions are ignored. */
  handleAnswer(subscription: string, delivery: RemoteDelivery<M> | null, out: BridgeAction<M>[]): void {
    if (this.#request?.id !== subscription) return;
    const { key } = this.#request;
    this.#request = null;
    if (delivery === null) this.#unconvertible.add(key);
    else this.#found = { key, delivery };
    const connection = this.#connection!;
    if (this.#requestCount % requestsPerConnection !== 0)
      return void out.push({ type: 'unsubscribe', connection, subscription });
    this.#connection = null;
    out.push({ type: 'close', connection });
  }

  /**
   * The fault `destination` means that the connection could not be opened, or that the queue is refused. The request is
   * then repeated after a pause. After any other fault, the requested message counts as unconvertible.
   */
  handleClosed(connection: number, fault: ConnectionFault, nowMs: number): void {
    if (connection !== this.#connection) return;
    if (fault === 'destination') this.#pausedUntilMs = nowMs + pauseMs;
    else if (this.#request !== null) this.#unconvertible.add(this.#request.key);
    this.#connection = null;
    this.#request = null;
  }

  /** Returns the converted message, `none` if it is unconvertible, or else `wait`. Starts its request if possible. */
  #find(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): RemoteDelivery<M> | 'wait' | 'none' {
    const key = `${delivery.message.destination} ${delivery.id}`;
    if (this.#found?.key === key) return this.#found.delivery;
    if (this.#request !== null && nowMs >= this.#request.untilMs) this.handleAnswer(this.#request.id, null, out);
    if (this.#unconvertible.has(key)) return 'none';
    if (this.#request !== null || nowMs < this.#pausedUntilMs) return 'wait';
    const id = `browse-${++this.#requestCount}`;
    this.#request = { id, key, untilMs: nowMs + timeoutMs };
    this.#connection ??= this.#nextConnection();
    const { destination } = delivery.message;
    const selector = `JMSMessageID = '${delivery.id.replaceAll("'", "''")}'`;
    const subscription = { id, destination, selector, prefetch: 2, acknowledges: false, converts: true, browses: true };
    out.push({ type: 'subscribe', connection: this.#connection, subscription });
    return 'wait';
  }
}
