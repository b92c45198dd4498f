import type { NodeId } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';

/** Even a refused node dials again within 2 s, so a node that is silent for this long has stopped. */
const silenceMs = 10_000;

/**
 * Keeps an empty node from founding a new cluster while another node has the data of the old one. For example, a and b
 * have lost their disks, and the standby member s still counts them as members. If they founded a cluster, clients would
 * get an empty broker, although s has their messages. So s *holds* them: it is their *holder*.
 */
export class FoundingHolds {
  readonly #context: DriverContext;
  /** When each hold ends if its holder stays silent; Infinity: only `release` ends it. */
  readonly #untilMs: Map<NodeId, number> = new Map();

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** Null: nothing holds this node. */
  get firstHolder(): NodeId | null {
    const [first = null] = this.#untilMs.keys();
    return first;
  }

  hold(holder: NodeId, endsWithSilence: boolean): void {
    this.#untilMs.set(holder, endsWithSilence ? this.#context.clock.monotonicMs() + silenceMs : Infinity);
  }

  release(holder: NodeId): void {
    this.#untilMs.delete(holder);
  }

  /** Extends the holds of connected holders, and ends those that have run out. Call it regularly. */
  releaseSilentHolders(nowMs: number): void {
    for (const [holder, untilMs] of this.#untilMs) {
      const isConnected = this.#context.transport!.silenceOf(holder) !== null;
      if (isConnected) this.#untilMs.set(holder, Math.max(untilMs, nowMs + silenceMs));
      else if (nowMs >= untilMs) this.release(holder);
    }
  }
}
