import type { BridgeAction } from '../bridge-types.ts';

const mebibyte = 1024 * 1024;
/**
 * Limits for the *held* messages, which are fetched and not yet stored. The bridge stops reading a connection that
 * holds more than `connection` bytes. While all together hold more than `all`, it stops reading each that holds any.
 */
export const heldBytesMax: { readonly connection: number; readonly all: number } = {
  connection: 16 * mebibyte,
  all: 64 * mebibyte,
};
/** The limit of `#spread`. */
const spreadMax = 32;
/**
 * ActiveMQ keeps ended subscriptions' unacknowledged messages in memory until the connection ends. This is the limit.
 */
const returnedBytesMax = 64 * mebibyte;

/**
 * Chooses the connection for each of a bridge's subscriptions, and decides which connections are read. A connection is
 * only a number here: the first action with a new number opens it.
 *
 * Subscriptions with the same *key* use the same connection, one after the other or at the same time. That needs a
 * broker that puts unacknowledged messages back into their queue at UNSUBSCRIBE (`returnsOnUnsubscribe`). Other brokers
 * do so only when the connection ends, so there each subscription gets a new connection.
 *
 * Invariant: no further subscription gets a connection that has ended or is *retired*. A connection is retired when
 * its ended subscriptions take too much of the remote broker's memory, which only closing it frees.
 */
export class SubscriptionConnections<M> {
  readonly #returnsOnUnsubscribe: boolean;
  readonly #nextConnection: () => number;
  /** The connections that further subscriptions may use. */
  readonly #byKey = new Map<string, number>();
  /**
   * The number of connections over which the shared subscriptions of one kind are spread. It doubles whenever a shared
   * connection fails, so that the subscription that causes the failures affects ever fewer others.
   */
  #spread = 1;
  /** By connection: an estimate of the memory that the remote broker still uses for ended subscriptions. */
  readonly #returnedBytes = new Map<number, number>();
  /** The connections that the bridge has stopped reading, because they hold too many bytes. */
  #paused = new Set<number>();

  /** `nextConnection` returns a number that no connection has had. */
  constructor(returnsOnUnsubscribe: boolean, nextConnection: () => number) {
    this.#returnsOnUnsubscribe = returnsOnUnsubscribe;
    this.#nextConnection = nextConnection;
  }

  /** The key for a subscription that may share a connection with others of its kind. `index` spreads them. */
  sharedKey(kind: string, index: number): string {
    return `${kind} ${index % this.#spread}`;
  }

  /** Returns the connection for a new subscription. */
  acquire(key: string): number {
    const connection = this.#byKey.get(key) ?? this.#nextConnection();
    if (this.#returnsOnUnsubscribe) this.#byKey.set(key, connection);
    return connection;
  }

  /** A subscription ends with this many unacknowledged bytes, which may retire its connection. */
  noteReturned(connection: number, bytes: number): void {
    this.#returnedBytes.set(connection, (this.#returnedBytes.get(connection) ?? 0) + bytes);
    if (this.isRetired(connection)) this.#forget(connection);
  }

  /** The caller ends all subscriptions of a retired connection, and then closes it. */
  isRetired(connection: number): boolean {
    return (this.#returnedBytes.get(connection) ?? 0) > returnedBytesMax;
  }

  isPaused(connection: number): boolean {
    return this.#paused.has(connection);
  }

  /** Stops and resumes the reading of connections by `heldBytesMax`. `held`: the bytes that each one holds. */
  setReading(held: ReadonlyMap<number, number>, out: BridgeAction<M>[]): void {
    let all = 0;
    for (const bytes of held.values()) all += bytes;
    const bytesMax = all > heldBytesMax.all ? 0 : heldBytesMax.connection;
    const paused = new Set([...held].filter(([, bytes]) => bytes > bytesMax).map(([connection]) => connection));
    for (const connection of new Set([...paused, ...this.#paused]))
      if (paused.has(connection) !== this.#paused.has(connection))
        out.push({ type: 'read', connection, isReading: !paused.has(connection) });
    this.#paused = paused;
  }

  /** Closes a connection, which must not be in `#byKey`. The action `close` also makes it read again. */
  close(connection: number, out: BridgeAction<M>[]): void {
    this.#paused.delete(connection);
    out.push({ type: 'close', connection });
  }

  /** Closes the connections that have outlived their subscriptions. */
  closeUnused(used: ReadonlySet<number>, out: BridgeAction<M>[]): void {
    for (const [key, connection] of this.#byKey) {
      if (used.has(connection)) continue;
      this.#byKey.delete(key);
      this.close(connection, out);
    }
  }

  /** `subscriptionCount`: how many subscriptions the connection had when it ended. */
  handleClosed(connection: number, subscriptionCount: number): void {
    // A retired connection is closed on purpose.
    const isSharedFailure = subscriptionCount > 1 && !this.isRetired(connection);
    if (isSharedFailure) this.#spread = Math.min(this.#spread * 2, spreadMax);
    this.#forget(connection);
    this.#paused.delete(connection);
    this.#returnedBytes.delete(connection);
  }

  #forget(connection: number): void {
    for (const [key, id] of this.#byKey) if (id === connection) this.#byKey.delete(key);
  }
}
