import type { SimRandom } from '../random.ts';

/** The network path from one host to another. Each direction has its own. */
export class SimLink {
  readonly from: string;
  readonly to: string;
  readonly random: SimRandom;
  /** While true, no data passes. Data in transit waits. */
  isCut = false;
  latencyMinMs = 0.05;
  latencyMaxMs = 0.6;
  /** The probability of a retransmission, and its maximum duration. */
  retransmissionChance = 0.005;
  retransmissionMaxMs = 40;
  /** The probability that a connection breaks when data arrives. */
  breakChance = 0;
  /** The bandwidth, which all connections on this path share. */
  bytesPerSecond: number = Infinity;
  #busyUntilMs = 0;

  constructor(from: string, to: string, random: SimRandom) {
    this.from = from;
    this.to = to;
    this.random = random;
    if (from === to) {
      this.latencyMinMs = 0.01;
      this.latencyMaxMs = 0.1;
      this.retransmissionChance = 0;
    }
  }

  /** Puts bytes on the line behind those that wait for it. Returns the time from now until the last one has left. */
  transmit(bytes: number, nowMs: number): number {
    if (this.bytesPerSecond === Infinity) return 0;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + (1000 * bytes) / this.bytesPerSecond;
    return this.#busyUntilMs - nowMs;
  }

  latencyMs(): number {
    const hiccup = this.retransmissionChance > 0 && this.random.chance(this.retransmissionChance);
    return this.random.between(this.latencyMinMs, hiccup ? this.retransmissionMaxMs : this.latencyMaxMs);
  }
}
