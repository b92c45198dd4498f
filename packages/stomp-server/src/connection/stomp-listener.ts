import type { Address, Clock, Connection, Listener, Network, NodeId, Random, SessionId } from '@lockstep/kernel';

/** While memory is short, this many more connections are accepted, so that workers can come and drain the queues. */
const spareConnections = 64;

/** Counts and limits the client connections of a node, over all its listeners. */
export class ConnectionCount {
  readonly #max: number;
  readonly #isShortOfMemory: () => boolean;
  #open = 0;
  #refused = 0;
  #reached = Infinity;
  /** The limit while memory is short. */
  #fitting = Infinity;

  constructor(max: number, isShortOfMemory: () => boolean = () => false) {
    this.#max = max;
    this.#isShortOfMemory = isShortOfMemory;
  }

  /** The limit at the last refusal. */
  get reached(): number {
    return this.#reached;
  }

  /** Connections refused because of the limit, since the process started. */
  get refused(): number {
    return this.#refused;
  }

  get open(): number {
    return this.#open;
  }

  /** Returns false if the limit has been reached. */
  acquire(): boolean {
    this.#fitting = this.#isShortOfMemory() ? Math.min(this.#fitting, this.#open + spareConnections) : Infinity;
    const max = Math.min(this.#max, this.#fitting);
    if (this.#open >= max) {
      this.#reached = max;
      this.#refused++;
      return false;
    }
    this.#open++;
    return true;
  }

  release(): void {
    this.#open--;
  }
}

export interface StompListenerOptions {
  readonly network: Pick<Network, 'listen'>;
  readonly clock: Clock;
  /** Port 0 selects a free port. */
  readonly address: Address;
  /** Shared by all listeners of a node. */
  readonly count: ConnectionCount;
  /**
   * How long a connection above the limit stays open, unread, before it is closed without an ERROR frame, milliseconds.
   * The delay slows down clients that reconnect at once.
   */
  readonly excessWaitMs: number;
  /**
   * Takes ownership of a connection: starts it in the same turn, and calls `release` once when it has closed. The node
   * decides whether to serve it or to pass it on.
   */
  readonly accept: (connection: Connection, release: () => void) => void;
}

/** The maximum number of delayed connections above the limit. Further ones are closed immediately. */
const delayedClosesMax = 256;

/** Accepts client connections on one address. */
export class StompListener {
  readonly #options: StompListenerOptions;
  #listener: Listener | null = null;
  #excessCount = 0;

  private constructor(options: StompListenerOptions) {
    this.#options = options;
  }

  /** @throws NetworkError (as rejection) when the address is not available. */
  static async open(options: StompListenerOptions): Promise<StompListener> {
    const listener = new StompListener(options);
    listener.#listener = await options.network.listen(options.address, (connection) =>
      listener.#acceptConnection(connection),
    );
    return listener;
  }

  /** The listening address, with the actual port. */
  get address(): Address {
    return this.#listener?.address ?? this.#options.address;
  }

  /** Stops accepting connections. Established connections stay open. */
  async close(): Promise<void> {
    await this.#listener?.close();
  }

  #acceptConnection(connection: Connection): void {
    const { count, accept } = this.#options;
    if (!count.acquire()) return this.#refuseLater(connection);
    let released = false;
    accept(connection, () => {
      if (released) return;
      released = true;
      count.release();
    });
  }

  #refuseLater(connection: Connection): void {
    this.#excessCount++;
    const waitMs = this.#excessCount > delayedClosesMax ? 0 : this.#options.excessWaitMs;
    const timer = this.#options.clock.setTimer(waitMs, () => connection.destroy());
    connection.start({
      data() {},
      drain() {},
      end: () => connection.destroy(),
      close: () => {
        timer.cancel();
        this.#excessCount--;
      },
    });
    connection.pause();
  }
}

/**
 * Generates a node's session ids: `<node>-<stamp>-<n>`. The stamp is random and chosen when the process starts, so that
 * an id is never reused in the logical broker. Perl's Net::Stomp derives receipt ids from them, so they contain only
 * `[A-Za-z0-9._-]`.
 */
export class SessionIds {
  readonly #prefix: string;
  #count = 0;

  constructor(node: NodeId, random: Random) {
    const stamp = random.bytes(8).toHex();
    this.#prefix = `${node.replace(/[^A-Za-z0-9._-]/g, '_')}-${stamp}`;
  }

  next(): SessionId {
    this.#count++;
    return `${this.#prefix}-${this.#count}` as SessionId;
  }
}
