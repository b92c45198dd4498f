import type { EdgeConnection } from '../nodes/edge-connection.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Interval in milliseconds. In the meantime, another node's time may drift by a tenth of it (`BrokerTime`). */
const intervalMs = 1000;

/**
 * Sends the broker's time to the other nodes periodically. Any of these nodes may become the next master, and then
 * continues from the time that it has received.
 */
export class TimeBroadcast {
  readonly #ports: MasterPorts;
  #isTimerSet = false;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** Returns the time for a node that attaches, and sends that node the time periodically from then on. */
  addNode({ node }: EdgeConnection): number {
    if (node !== this.#ports.options.node) this.#startTimer();
    return this.#ports.now();
  }

  /** Sends the time at once. Returns whether any node gets it. */
  broadcast(): boolean {
    const { options, connections, now } = this.#ports;
    return connections.sendToAttached({ type: 'time', timeMs: now() }, options.node) > 0;
  }

  #startTimer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#ports.timers.afterAligned(intervalMs, () => {
      this.#isTimerSet = false;
      if (this.broadcast()) this.#startTimer();
    });
  }
}
