import type { Clock, Timer } from '@lockstep/kernel';

export interface NodeLeaseOptions {
  readonly clock: Clock;
  /** How long a silent node keeps the messages that its clients hold. */
  readonly leaseMs: number;
  /** How long a silent node may still have clients. It disconnects them when it has found no master for some time. */
  readonly clientsMs: number;
  /**
   * The messages held by the node's clients may be delivered to others. `gone`: the clients are gone too, so their
   * temporary queues end. A second call may report that later.
   */
  readonly onExpired: (node: string, gone: boolean, silentMs: number) => void;
}

interface Silence {
  readonly sinceMs: number;
  timer: Timer | null;
  /** Whether the lease has expired. */
  hasExpired: boolean;
}

/**
 * Tracks the leases of the nodes that are not attached to the master. Uses the monotonic clock, which continues while
 * the process is suspended.
 */
export class NodeLeases {
  readonly #options: NodeLeaseOptions;
  readonly #silences = new Map<string, Silence>();

  constructor(options: NodeLeaseOptions) {
    this.#options = options;
  }

  /** The node is not attached: starts its lease unless it is already running. */
  startLease(node: string): void {
    if (this.#silences.has(node)) return;
    const silence: Silence = { sinceMs: this.#options.clock.monotonicMs(), timer: null, hasExpired: false };
    this.#silences.set(node, silence);
    this.#checkLease(node, silence);
  }

  /** The node is attached. */
  clearLease(node: string): void {
    this.#silences.get(node)?.timer?.cancel();
    this.#silences.delete(node);
  }

  /**
   * The node's process has ended or the node is no longer a member. Unless it is attached, it has no lease and no
   * clients.
   */
  endLease(node: string): void {
    const silence = this.#silences.get(node);
    if (silence === undefined) return;
    this.clearLease(node);
    this.#options.onExpired(node, true, this.#options.clock.monotonicMs() - silence.sinceMs);
  }

  /** Milliseconds until the silent node's lease expires; null if the node is not silent or its lease has expired. */
  remainingMs(node: string): number | null {
    const silence = this.#silences.get(node);
    if (silence === undefined || silence.hasExpired) return null;
    const { clock, leaseMs } = this.#options;
    return Math.max(0, Math.round(leaseMs - (clock.monotonicMs() - silence.sinceMs)));
  }

  /** This node is no longer the master. */
  clearAll(): void {
    for (const node of [...this.#silences.keys()]) this.clearLease(node);
  }

  #checkLease(node: string, silence: Silence): void {
    const { clock, leaseMs, clientsMs, onExpired } = this.#options;
    const silentMs = clock.monotonicMs() - silence.sinceMs;
    if (silence.hasExpired && silentMs >= clientsMs) return this.endLease(node);
    if (!silence.hasExpired && silentMs >= leaseMs) {
      silence.hasExpired = true;
      onExpired(node, false, silentMs);
    }
    const nextMs = silence.hasExpired ? clientsMs : leaseMs;
    silence.timer = clock.setTimer(Math.max(1, nextMs - silentMs), () => this.#checkLease(node, silence));
  }
}
