import type { RecentIds } from './bridge-memory.ts';
import type { BridgeAction, BridgedMessage, RemoteDelivery } from './bridge-types.ts';
import { FailedSubscriptions } from './failed-subscriptions.ts';
import { messageSize } from './fetched-messages.ts';
import { bodyKeyOf } from './message-bodies.ts';
import type { FoundBody } from './message-bodies.ts';

/** A message waits this long for its body, counted from its arrival or from the twin's last useful message. */
const waitMs = 5000;
/** A body that no message has claimed is dropped after this time. */
const keepMs = 60_000;
/** The twins are not read while their unclaimed bodies exceed this size. */
const keptBytesMax = 16 * 1024 * 1024;
/** A twin ends after so many messages if its topic has never needed it. */
const needlessMax = 1000;
/** The twins on the shared connection pause only if it fails twice within this time. */
const sharedFailureMs = 1000;
const ownConnectionsMax = 32;
const prefetch = 1000;

interface Twin {
  readonly id: string;
  readonly topic: string;
  readonly connection: number;
  readonly sinceMs: number;
  /** When one of its bodies was last claimed. */
  usedMs: number;
  received: number;
}

/**
 * Gets the bodies of the map and object messages of an ActiveMQ's topics, for subscriptions that are not durable. Such
 * a subscription cannot convert, because it would miss messages whenever an unconvertible object ends its connection.
 * So it has a *twin* on another connection, which converts, and supplies nothing but bodies.
 *
 * A twin doubles the topic's traffic. ActiveMQ also writes its header `transformation` into the message that all
 * subscribers share. So a twin ends if its topic has only text and bytes, and returns with the first other message.
 *
 * Twins share one connection. When that fails, those that have been needed get their own.
 */
export class TopicTwins<M extends BridgedMessage> {
  /** The topics that have had a message without a body. */
  readonly #needed: RecentIds;
  readonly #nextConnection: () => number;
  #wanted: ReadonlySet<string> = new Set();
  /** The wanted topics whose twins have ended after `needlessMax` messages. */
  readonly #needless = new Set<string>();
  readonly #byTopic = new Map<string, Twin>();
  readonly #byId = new Map<string, Twin>();
  readonly #connections = new Set<number>();
  #shared: number | null = null;
  #sharedFailedMs = -Infinity;
  readonly #failed = new FailedSubscriptions();
  /** The unclaimed bodies by topic and `bodyKeyOf`, the oldest first. `#bytes` is their memory. */
  readonly #bodies = new Map<string, { readonly delivery: RemoteDelivery<M>; readonly atMs: number }>();
  #bytes = 0;
  /** The connections that are not read. */
  readonly #unread = new Set<number>();
  /** When `flush` must compare the twins with `#wanted`. */
  #reviewMs = Infinity;
  /** When the first of the waiting messages gives up. */
  #givesUpMs = Infinity;
  #count = 0;

  constructor(needed: RecentIds, nextConnection: () => number) {
    this.#needed = needed;
    this.#nextConnection = nextConnection;
  }

  /** When `flush` and `find` are due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    const [oldest] = this.#bodies.values();
    const givesUpMs = this.#givesUpMs > nowMs ? this.#givesUpMs : Infinity;
    return Math.min(Math.max(this.#reviewMs, nowMs + 1), givesUpMs, (oldest?.atMs ?? Infinity) + keepMs);
  }

  /** Sets the topics and patterns that have a subscription that is not durable. */
  setWanted(topics: readonly string[]): void {
    this.#wanted = new Set(topics);
    for (const topic of this.#needless) if (!this.#wanted.has(topic)) this.#needless.delete(topic);
    this.#reviewMs = 0;
  }

  /** Looks for the body of a message that the subscription to `topic` has delivered at `sinceMs`. */
  find(topic: string, delivery: RemoteDelivery<M>, sinceMs: number, nowMs: number): FoundBody<M> {
    this.#needed.add(topic);
    if (this.#needless.delete(topic)) this.#reviewMs = 0;
    const twin = this.#byTopic.get(topic);
    const found = this.#take(`${topic} ${bodyKeyOf(delivery)}`);
    if (found !== undefined && twin !== undefined) twin.usedMs = nowMs;
    if (found !== undefined) return found;
    if (twin === undefined || twin.sinceMs > sinceMs) return 'none';
    const untilMs = Math.max(sinceMs, twin.usedMs) + waitMs;
    if (nowMs >= untilMs) return 'none';
    this.#givesUpMs = this.#givesUpMs > nowMs ? Math.min(this.#givesUpMs, untilMs) : untilMs;
    return 'wait';
  }

  /** Ignores the messages of other subscriptions. */
  receive(delivery: RemoteDelivery<M>, nowMs: number): void {
    const twin = this.#byId.get(delivery.subscription);
    if (twin === undefined) return;
    const { topic } = twin;
    if (delivery.content !== undefined) {
      const key = `${topic} ${bodyKeyOf(delivery)}`;
      this.#take(key);
      this.#bodies.set(key, { delivery, atMs: nowMs });
      this.#bytes += messageSize(delivery);
      this.#needed.add(topic);
      this.#failed.noteSuccess(topic);
    } else if (++twin.received === needlessMax && !this.#needed.has(topic)) {
      this.#needless.add(topic);
      this.#reviewMs = 0;
    }
  }

  handleClosed(connection: number, nowMs: number): void {
    if (!this.#connections.delete(connection)) return;
    this.#unread.delete(connection);
    const pauses = connection !== this.#shared || nowMs - this.#sharedFailedMs < sharedFailureMs;
    if (connection === this.#shared) {
      this.#shared = null;
      this.#sharedFailedMs = nowMs;
    }
    for (const twin of this.#byId.values()) {
      if (twin.connection !== connection) continue;
      this.#remove(twin);
      if (pauses) this.#failed.noteFailure(twin.topic, nowMs);
    }
    this.#reviewMs = 0;
  }

  flush(nowMs: number, out: BridgeAction<M>[]): void {
    if (nowMs >= this.#reviewMs) this.#review(nowMs, out);
    for (const [key, { atMs }] of this.#bodies) {
      if (nowMs < atMs + keepMs) break;
      this.#take(key);
    }
    const isReading = this.#bytes <= keptBytesMax;
    for (const connection of isReading ? this.#unread : this.#connections) {
      if (isReading) this.#unread.delete(connection);
      else if (this.#unread.has(connection)) continue;
      else this.#unread.add(connection);
      out.push({ type: 'read', connection, isReading });
    }
  }

  /** Ends and begins twins, and closes the connections that have none. */
  #review(nowMs: number, out: BridgeAction<M>[]): void {
    this.#reviewMs = this.#failed.review(nowMs);
    for (const twin of this.#byId.values()) {
      if (this.#wanted.has(twin.topic) && !this.#needless.has(twin.topic)) continue;
      this.#remove(twin);
      out.push({ type: 'unsubscribe', connection: twin.connection, subscription: twin.id });
    }
    for (const topic of this.#wanted)
      if (!this.#byTopic.has(topic) && !this.#needless.has(topic) && !this.#failed.isPaused(topic, nowMs))
        this.#subscribe(topic, nowMs, out);
    const used = new Set([...this.#byId.values()].map(({ connection }) => connection));
    for (const connection of this.#connections) {
      if (used.has(connection)) continue;
      this.#connections.delete(connection);
      this.#unread.delete(connection);
      if (connection === this.#shared) this.#shared = null;
      out.push({ type: 'close', connection });
    }
  }

  #subscribe(topic: string, nowMs: number, out: BridgeAction<M>[]): void {
    const isAlone = this.#needed.has(topic) && this.#connections.size < ownConnectionsMax;
    const connection = isAlone ? this.#nextConnection() : (this.#shared ??= this.#nextConnection());
    const id = `twin-${++this.#count}`;
    const twin = { id, topic, connection, sinceMs: nowMs, usedMs: nowMs, received: 0 };
    this.#connections.add(connection);
    this.#byId.set(id, twin);
    this.#byTopic.set(topic, twin);
    const subscription = { id, destination: topic, selector: null, prefetch, acknowledges: false, converts: true };
    out.push({ type: 'subscribe', connection, subscription });
  }

  #remove({ id, topic }: Twin): void {
    this.#byId.delete(id);
    this.#byTopic.delete(topic);
  }

  #take(key: string): RemoteDelivery<M> | undefined {
    const delivery = this.#bodies.get(key)?.delivery;
    if (this.#bodies.delete(key)) this.#bytes -= messageSize(delivery!);
    return delivery;
  }
}
