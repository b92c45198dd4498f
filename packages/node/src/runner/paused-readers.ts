import type { SessionEndpoint } from '@lockstep/core';

/** Takes the place of a queue's name for the connections that wait for the node's memory, and not for a full queue. */
export const noDestination = '';

export interface PausedReadersPorts {
  /** See `BrokerPort.isAccepting`. */
  readonly isAccepting: () => boolean;
  /** Whether the queue is full. For `noDestination`: whether producers wait for memory. */
  readonly isFull: (destination: string) => boolean;
}

/** Connections that have stopped reading because the broker can't accept their clients' frames now. */
export class PausedReaders {
  readonly #ports: PausedReadersPorts;
  readonly #waitingForAccepting = new Set<SessionEndpoint>();
  /** Connections that wait because a queue is full, by the name of that queue. */
  readonly #waitingForQueue = new Map<string, Set<SessionEndpoint>>();

  constructor(ports: PausedReadersPorts) {
    this.#ports = ports;
  }

  waitForAccepting(endpoint: SessionEndpoint): void {
    this.#waitingForAccepting.add(endpoint);
  }

  waitForQueue(endpoint: SessionEndpoint, destination: string): void {
    const waiting = this.#waitingForQueue.get(destination) ?? new Set();
    this.#waitingForQueue.set(destination, waiting.add(endpoint));
  }

  get hasWork(): boolean {
    return this.#waitingForAccepting.size > 0 || this.#waitingForQueue.size > 0;
  }

  /** Resumes the connections whose frames can be accepted. */
  flush(): void {
    if (this.#waitingForAccepting.size > 0) this.#resumeWhileAccepting();
    if (this.#waitingForQueue.size > 0) this.#resumeForQueues();
  }

  #resumeWhileAccepting(): void {
    const { isAccepting } = this.#ports;
    if (!isAccepting()) return;
    const waiting = [...this.#waitingForAccepting];
    this.#waitingForAccepting.clear();
    let served = 0;
    while (served < waiting.length && isAccepting()) waiting[served++]!.resume();
    // Connections that were served and wait again go behind those that were not served yet.
    const waitingAgain = [...this.#waitingForAccepting];
    this.#waitingForAccepting.clear();
    for (const endpoint of [...waiting.slice(served), ...waitingAgain]) this.#waitingForAccepting.add(endpoint);
  }

  /** Resumes one connection after the other, because the first one may fill the queue again. */
  #resumeForQueues(): void {
    for (const [destination, waiting] of this.#waitingForQueue) {
      // Connections that wait again join the end of the set.
      let left = waiting.size;
      for (const endpoint of waiting) {
        if (left-- === 0 || this.#ports.isFull(destination)) break;
        waiting.delete(endpoint);
        endpoint.resume();
      }
      if (waiting.size === 0) this.#waitingForQueue.delete(destination);
    }
  }
}
