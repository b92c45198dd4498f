import { writeLeaseExpiry } from '../../model/commands/sequence-encoder.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Expires the leases of nodes that were detached for too long: their messages go to other consumers. */
export class LeaseExpiry {
  readonly #ports: MasterPorts;
  /** Nodes whose lease expiry is yet to be proposed, and whether their processes have ended. */
  readonly #requested = new Map<string, boolean>();
  /** Epochs of the sequences whose lease expiry is in flight. */
  readonly #inFlight = new Set<number>();
  /** Epochs of the sequences whose lease has expired, and whose nodes have not attached since. */
  readonly #expired = new Set<number>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  request(node: string, gone: boolean): void {
    this.#requested.set(node, gone);
    this.#ports.turns.add(this);
  }

  /** The node is attached again. */
  cancel(node: string): void {
    this.#requested.delete(node);
    this.#expired.delete(this.#epochOf(node));
  }

  hasExpired(node: string): boolean {
    return this.#expired.has(this.#epochOf(node));
  }

  #epochOf(node: string): number {
    return this.#ports.state.sequences.get(node)?.epoch ?? 0;
  }

  isInFlight(epoch: number): boolean {
    return this.#inFlight.has(epoch);
  }

  /** The expiry was applied. */
  handleApplied(epoch: number): void {
    if (this.#inFlight.delete(epoch)) this.#expired.add(epoch);
  }

  get hasWork(): boolean {
    return this.#requested.size > 0;
  }

  /** Proposes the requested expiries. */
  flush(): void {
    for (const [node, gone] of this.#requested) {
      const epoch = this.#ports.state.sequences.get(node)?.epoch;
      if (epoch !== undefined && !this.#inFlight.has(epoch)) {
        if (this.#ports.proposer.proposeOne((out) => writeLeaseExpiry(out, epoch, gone)) === null) return;
        this.#inFlight.add(epoch);
      }
      this.#requested.delete(node);
    }
  }
}
