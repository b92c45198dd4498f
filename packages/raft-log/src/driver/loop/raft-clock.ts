import type { Clock } from '@lockstep/kernel';
import type { RaftNode } from '../../node/raft-node.ts';

export interface RaftClockPorts {
  readonly clock: Clock;
  readonly node: Pick<RaftNode, 'step' | 'isInContact'>;
}

/**
 * Counts elapsed time in ticks for the Raft node, and how much of it passed without a chance to read the peers'
 * messages.
 */
export class RaftClock {
  readonly #ports: RaftClockPorts;
  readonly #tickMs: number;
  #tickedAtMs: number;
  /** All data that had arrived by this time has been read. */
  #readToMs: number;
  #isAwaitingRead = false;

  constructor(tickMs: number, ports: RaftClockPorts) {
    this.#tickMs = tickMs;
    this.#ports = ports;
    this.#tickedAtMs = ports.clock.monotonicMs();
    this.#readToMs = this.#tickedAtMs;
  }

  /** Reports the ticks since the last call. */
  elapse(): void {
    const { clock, node } = this.#ports;
    const tickMs = this.#tickMs;
    const nowMs = clock.monotonicMs();
    const ticks = Math.floor((nowMs - this.#tickedAtMs) / tickMs);
    if (ticks < 1) return;
    this.#tickedAtMs += ticks * tickMs;
    // Without a stall, the last turn was one tick ago.
    const unread = Math.max(0, Math.floor((nowMs - this.#readToMs) / tickMs) - 1);
    node.step({ type: 'tick', ticks, unread });
    // While the others are heard, it does not matter what has been read. The first tick after that records it.
    if (!node.isInContact) this.#recordReadTime(nowMs);
  }

  /** This process may be too busy to read from its peers: their silence only counts up to the last read. */
  #recordReadTime(nowMs: number): void {
    if (this.#isAwaitingRead) return;
    this.#isAwaitingRead = true;
    this.#ports.clock.atNextTurn(() => {
      this.#isAwaitingRead = false;
      this.#readToMs = nowMs;
    });
  }
}
