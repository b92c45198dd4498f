import type { RecentMap } from '@lockstep/kernel';

import type { BridgeAction, BridgedMessage, ConnectionFault, RemoteDelivery } from '../bridge-types.ts';

/** A request without an answer counts as failed after this time. */
const timeoutMs = 30_000;
/** The pause after a connection could not be opened. */
const pauseMs = 1000;
/** ActiveMQ remembers each subscription until its connection ends. */
const requestsPerConnection = 1000;

interface Released<M> {
  readonly delivery: RemoteDelivery<M>;
  /** No body was found, so the message is as it has arrived. */
  readonly isUnconvertible: boolean;
}

/**
 * Gets the bodies of map and object messages from an ActiveMQ's queues, for subscriptions that do not convert. It holds
 * each message without a body, and browses for that one message with conversion: a browser also sees the messages that
 * a consumer holds. The subscription's later messages wait behind it, and so keep their order.
 *
 * Invariant: the connection has one request at a time. So if ActiveMQ ends it, that message is unconvertible.
 */
export class QueueBrowser<M extends BridgedMessage> {
  /** The messages for which browsing has failed, by their *key*: destination and id. It outlives the bridge. */
  readonly #unconvertible: RecentMap<string>;
  readonly #nextConnection: () => number;
  /** The waiting messages by subscription. No list is empty. */
  readonly #lines = new Map<string, RemoteDelivery<M>[]>();
  /** The connection for browsing; null: the next request opens one. */
  #connection: number | null = null;
  /** The subscription that browses now, the key of its message, and when it times out. */
  #request: { readonly id: string; readonly key: string; readonly untilMs: number } | null = null;
  /** The answer to the last request. */
  #found: { readonly key: string; readonly delivery: RemoteDelivery<M> } | null = null;
  #pausedUntilMs = 0;
  /** The number of requests so far. */
  #count = 0;

  constructor(unconvertible: RecentMap<string>, nextConnection: () => number) {
    this.#unconvertible = unconvertible;
    this.#nextConnection = nextConnection;
  }

  /** When `release` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    return Math.min(...[this.#pausedUntilMs, this.#request?.untilMs ?? 0].filter((ms) => ms > nowMs));
  }

  /** Returns false if the message need not wait. */
  hold(delivery: RemoteDelivery<M>): boolean {
    const line = this.#lines.get(delivery.subscription);
    if (line === undefined && delivery.lacksBody !== true) return false;
    if (line === undefined) this.#lines.set(delivery.subscription, [delivery]);
    else line.push(delivery);
    return true;
  }

  /** Returns the messages that need not wait any more, and drops those of the subscriptions that are not open. */
  release(isOpen: (subscription: string) => boolean, nowMs: number, out: BridgeAction<M>[]): readonly Released<M>[] {
    const released: Released<M>[] = [];
    for (const [subscription, line] of [...this.#lines]) {
      if (!isOpen(subscription)) {
        this.#lines.delete(subscription);
        continue;
      }
      const before = released.length;
      for (const delivery of line) {
        const found = delivery.lacksBody === true ? this.#find(delivery, nowMs, out) : delivery;
        if (found === 'wait') break;
        if (found === 'none') released.push({ delivery, isUnconvertible: true });
        else released.push({ delivery: { ...found, subscription, ack: delivery.ack }, isUnconvertible: false });
      }
      if (released.length === before) continue;
      line.splice(0, released.length - before);
      // A subscription that has had its turn goes to the end.
      this.#lines.delete(subscription);
      if (line.length > 0) this.#lines.set(subscription, line);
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
    if (this.#count % requestsPerConnection !== 0)
      return void out.push({ type: 'unsubscribe', connection, subscription });
    this.#connection = null;
    out.push({ type: 'close', connection });
  }

  /** With the fault `destination`, no message is the cause, so the request is repeated after a pause. */
  handleClosed(connection: number, fault: ConnectionFault, nowMs: number): void {
    if (connection !== this.#connection) return;
    if (fault === 'destination') this.#pausedUntilMs = nowMs + pauseMs;
    else if (this.#request !== null) this.#unconvertible.add(this.#request.key);
    this.#connection = null;
    this.#request = null;
  }

  /** Returns the converted copy of the message, `wait` if that may still come, or `none`. */
  #find(delivery: RemoteDelivery<M>, nowMs: number, out: BridgeAction<M>[]): RemoteDelivery<M> | 'wait' | 'none' {
    const key = `${delivery.message.destination} ${delivery.id}`;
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
}
