import type { Clock, Timer } from '@lockstep/kernel';

/** Number of checks within `waitMs`. A stall is reported at most one check interval late. */
const checksPerWait = 4;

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
 */
export class StallDetector {
  readonly #ports: StallDetectorPorts;
  #timer: Timer | null = null;
  /** Number of consecutive checks without progress. */
  #checksWithoutProgress = 0;
  #isStalled = false;

  constructor(ports: StallDetectorPorts) {
    this.#ports = ports;
  }

  /** True until an entry is applied. */
  get isStalled(): boolean {
    return this.#isStalled;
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

  /** An entry has been applied. */
  notifyProgress(): void {
    this.#isStalled = false;
  }

  /** The connection to the master has changed or was lost. */
  reset(): void {
    this.#isStalled = false;
    this.#checksWithoutProgress = 0;
    this.#timer?.cancel();
    this.#timer = null;
  }
}
