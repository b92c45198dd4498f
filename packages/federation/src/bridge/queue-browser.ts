import type { RecentIds } from './bridge-memory.ts';
import type { BridgeAction, BridgedMessage, ConnectionFault, RemoteDelivery } from './bridge-types.ts';
import { bodyKeyOf } from './message-bodies.ts';
import type { FoundBody } from './message-bodies.ts';

/** A request without an answer counts as failed after this time. */
const timeoutMs = 30_000;
/** The pause after a connection could not be opened. */
const pauseMs = 1000;
/** ActiveMQ remembers each subscription until its connection ends. */
const requestsPerConnection = 1000;

/**
 * Gets the body of a queue's map or object message from an ActiveMQ, by browsing for that one message with conversion.
 * A browser also sees the messages that a consumer holds.
 *
 * Invariant: the connection has one request at a time. So if ActiveMQ ends it, that message is unconvertible.
 */
export class QueueBrowser<M extends BridgedMessage> {
  readonly #unconvertible: RecentIds;
  readonly #nextConnection: () => number;
  #connection: number | null = null;
  #request: { readonly id: string; readonly key: string; readonly untilMs: number } | null = null;
  /** The answer to the last request. */
  #found: { readonly key: string; readonly delivery: RemoteDelivery<M> } | null = null;
  #pausedUntilMs = 0;
  #count = 0;

  constructor(unconvertible: RecentIds, nextConnection: () => number) {
    this.#unconvertible = unconvertible;
    this.#nextConnection = nextConnection;
  }

  /** When `find` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    return Math.min(...[this.#pausedUntilMs, this.#request?.untilMs ?? 0].filter((ms) => ms > nowMs));
  }

  find(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): FoundBody<M> {
    const key = bodyKeyOf(delivery);
    if (this.#found?.key === key) return this.#found.delivery;
    if (this.#request !== null && nowMs >= this.#request.untilMs) this.handleAnswer(this.#request.id, null, out);
    if (this.#unconvertible.has(key)) return 'none';
    if (this.#request !== null || nowMs < this.#pausedUntilMs) return 'wait';
    const id = `browse-${++this.#count}`;
    this.#request = { id, key, untilMs: nowMs + timeoutMs };
    this.#connection ??= this.#nextConnection();
    const { destination } = delivery.message;
    const selector = `JMSMessageID = '${delivery.id.replaceAll("'", "''")}'`;
    const subscription = { id, destination, selector, prefetch: 2, acknowledges: false, converts: true, browses: true };
    out.push({ type: 'subscribe', connection: this.#connection, subscription });
    return 'wait';
  }

  /** `delivery` null: the browser has not found the message. The answers of other subscriptions are ignored. */
  handleAnswer(subscription: string, delivery: RemoteDelivery<M> | null, out: BridgeAction<M>[]): void {
    if (this.#request?.id !== subscription) return;
    const { key } = this.#request;
    this.#request = null;
    if (delivery === null) this.#unconvertible.add(key);
    else this.#found = { key, delivery };
    const connection = this.#connection!;
    if (this.#count % requestsPerConnection !== 0)
      return void out.push({ type: 'unsubscribe', connection, subscription });
    this.#connection = null;
    out.push({ type: 'close', connection });
  }

  handleClosed(connection: number, fault: ConnectionFault, nowMs: number): void {
    if (connection !== this.#connection) return;
    if (fault === 'destination') this.#pausedUntilMs = nowMs + pauseMs;
    else if (this.#request !== null) this.#unconvertible.add(this.#request.key);
    this.#connection = this.#request = null;
  }
}
