import type { Clock, Network } from '@lockstep/kernel';

/** The least time between two readings, each of which visits all connections of the machine. */
const readEveryMs = 4000;

/**
 * Finds the clients that read slowly. The operating system buffers megabytes for a socket, and takes more output only
 * when a third of them has left. Until then, only its send queue tells a slow reader from a frozen one.
 */
export class SendQueues {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #network: Pick<Network, 'readSendQueues'>;
  #earlier: ReadonlyMap<string, number> = new Map();
  #latest: ReadonlyMap<string, number> = new Map();
  #readAtMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, network: Pick<Network, 'readSendQueues'>) {
    this.#clock = clock;
    this.#network = network;
  }

  /** Whether the client's queue has shrunk between the last two readings. Only these calls cause readings. */
  isShrinking(client: string): boolean {
    if (this.#clock.monotonicMs() >= this.#readAtMs) void this.#read();
    return (this.#latest.get(client) ?? 0) < (this.#earlier.get(client) ?? 0);
  }

  async #read(): Promise<void> {
    this.#readAtMs = Infinity;
    const queues = await this.#network.readSendQueues?.();
    if (queues === undefined) return;
    this.#earlier = this.#latest;
    this.#latest = queues;
    this.#readAtMs = this.#clock.monotonicMs() + readEveryMs;
  }
}
