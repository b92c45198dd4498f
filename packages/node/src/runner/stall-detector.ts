import type { Clock, Timer } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

/** Number of checks within `waitMs`. A stall is reported at most one check interval late. */
const checksPerWait = 4;
/** At most this much of the time between two calls of `checkLog` counts. The process may have been suspended. */
const logCheckMsMax = 3000;

export interface StallDetectorPorts {
  readonly clock: Clock;
  /** How long a node may make no progress. */
  readonly waitMs: number;
  /** Whether something waits until this node applies more entries. */
  readonly isWaiting: () => boolean;
  readonly appliedIndex: () => number;
  /** Called when a stall is detected. */
  readonly onStalled: () => void;
}

/**
 * Detects a node that is connected to the master but makes no progress: requests or deliveries wait, and no entry is
 * applied. For example, the installation of a snapshot takes long, the snapshot lacks records that no member provides,
 * or the disk hangs. The master still hears the node, so the node's lease does not expire, but the node's clients
 * should connect to another node.
 *
 * Some clients, such as the readers of a stream, wait without a request. So the node is also stalled if the log itself
 * has work and gets no further (`checkLog`). Since nobody is known to wait then, any step counts as progress, such as a
 * part of a snapshot.
 */
export class StallDetector {
  readonly #ports: StallDetectorPorts;
  #timer: Timer | null = null;
  /** Number of consecutive checks without progress. */
  #checksWithoutProgress = 0;
  #isStalled = false;
  /** The log's pending work at the last check, and for how long it has not moved; null: there was none. */
  #logWait: { readonly steps: number; readonly checkedAtMs: number; readonly forMs: number } | null = null;
  #isLogStalled = false;

  constructor(ports: StallDetectorPorts) {
    this.#ports = ports;
  }

  /** True until the node makes progress. */
  get isStalled(): boolean {
    return this.#isStalled || this.#isLogStalled;
  }

  /** Starts the checks if something waits. Call it at the end of each turn. */
  startChecks(): void {
    const { clock, waitMs, isWaiting, appliedIndex } = this.#ports;
    if (this.#timer !== null || this.#isStalled || !isWaiting()) return;
    const appliedBefore = appliedIndex();
    this.#timer = clock.setTimer(waitMs / checksPerWait, () => {
      this.#timer = null;
      this.#checksWithoutProgress =
        appliedIndex() === appliedBefore && isWaiting() ? this.#checksWithoutProgress + 1 : 0;
      if (this.#checksWithoutProgress < checksPerWait) {
        this.startChecks();
        return;
      }
      this.#checksWithoutProgress = 0;
      this.#isStalled = true;
      this.#ports.onStalled();
    });
  }

  /** Call it periodically. A new connection to the master does not restart this wait, because it repairs no disk. */
  checkLog({ isPending, steps }: ReplicatedLog['progress']): void {
    const { clock, waitMs, onStalled } = this.#ports;
    const checkedAtMs = clock.monotonicMs();
    const before = this.#logWait;
    const standsStill = isPending && before?.steps === steps;
    const forMs = standsStill ? before.forMs + Math.min(checkedAtMs - before.checkedAtMs, logCheckMsMax) : 0;
    this.#logWait = isPending ? { steps, checkedAtMs, forMs } : null;
    const wasStalled = this.isStalled;
    this.#isLogStalled = forMs >= waitMs;
    if (this.#isLogStalled && !wasStalled) onStalled();
  }

  /** An entry has been applied. */
  notifyProgress(): void {
    this.#isStalled = this.#isLogStalled = false;
  }

  /** The connection to the master has changed or was lost. */
  reset(): void {
    this.#isStalled = false;
    this.#checksWithoutProgress = 0;
    this.#timer?.cancel();
    this.#timer = null;
  }
}
