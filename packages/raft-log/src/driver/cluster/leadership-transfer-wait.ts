import type { Clock, NodeId } from '@lockstep/kernel';

/**
 * How long to wait for a transfer, in election timeouts. The Raft node aborts a transfer after one timeout
 * (`abortedAfter`). An election that the transfer has started may take longer (`abandonedAfter`).
 */
const abortedAfter = 1.2;
const abandonedAfter = 4;

interface PendingTransfer {
  readonly startedMs: number;
  readonly result: Promise<boolean>;
  readonly resolve: (handedOver: boolean) => void;
}

/** Waits for the result of a leadership transfer; one at a time. */
export class LeadershipTransferWait {
  readonly #self: NodeId;
  readonly #clock: Clock;
  readonly #electionMs: number;
  #pending: PendingTransfer | null = null;

  constructor(self: NodeId, clock: Clock, electionMs: number) {
    this.#self = self;
    this.#clock = clock;
    this.#electionMs = electionMs;
  }

  /**
   * True: another member leads. False: the transfer was aborted, or no member leads for too long. `start` is called
   * unless a transfer is already in progress, whose result is then returned.
   */
  start(start: () => void): Promise<boolean> {
    if (this.#pending === null) {
      const { promise: result, resolve } = Promise.withResolvers<boolean>();
      this.#pending = { startedMs: this.#clock.monotonicMs(), result, resolve };
      start();
    }
    return this.#pending.result;
  }

  /**
   * Called periodically. The wait ends when the new leader `serves`, or when that takes too long. Its election alone is
   * not enough: this member may stop right after the transfer, and clients would then have no master until the new
   * leader serves. `alone`: no other member is left to take over.
   */
  check(leader: NodeId | null, serves: boolean, alone: boolean): void {
    if (this.#pending === null) return;
    const hasMoved = leader !== null && leader !== this.#self;
    const timeouts = leader === this.#self ? abortedAfter : abandonedAfter;
    const isOverdue = this.#clock.monotonicMs() - this.#pending.startedMs >= timeouts * this.#electionMs;
    if ((hasMoved && serves) || isOverdue || alone) this.#end(hasMoved);
  }

  /** True: a transfer is in progress, so `check` must be called. */
  get isPending(): boolean {
    return this.#pending !== null;
  }

  abort(): void {
    this.#end(false);
  }

  #end(handedOver: boolean): void {
    this.#pending?.resolve(handedOver);
    this.#pending = null;
  }
}
