import type { Logger, NodeId } from '@lockstep/kernel';
import type { PeerProgress, RaftStatus } from '../../node/types.ts';

export interface SlowDiskMonitorPorts {
  readonly log: Logger;
  /** Called on the leader when its disk is slow and this other member's disk is not: that member should lead. */
  readonly transferLeadership: (to: NodeId) => void;
}

/** Slow writes in a row that count as a slow disk. A single one happens on any disk. */
const slowWritesMin = 3;
/** Minimum time between two attempts to transfer leadership. */
const pauseMs = 60_000;

/**
 * Measures how long a leader's own writes take to reach its disk. The other members can commit entries without that
 * disk. But the leader proposes only a limited amount beyond what its own disk has, so a slow disk delays every client
 * of the broker. A hanging write counts as slow again each time it has taken another `limitMs`.
 */
export class SlowDiskMonitor {
  readonly #limitMs: number;
  readonly #ports: SlowDiskMonitorPorts;
  /** Index of the entry whose write is being measured. */
  #index: number | null = null;
  #sinceMs = 0;
  /** How often that write has counted as slow. */
  #timesCounted = 0;
  #slowestMs = 0;
  #slowWrites = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(limitMs: number, ports: SlowDiskMonitorPorts) {
    this.#limitMs = limitMs;
    this.#ports = ports;
  }

  /** Called at each tick. */
  tick(status: RaftStatus, nowMs: number): void {
    if (status.role !== 'leader') {
      this.#index = null;
      this.#slowWrites = 0;
      return;
    }
    this.#measure(status, nowMs);
    if (this.#slowWrites < slowWritesMin || nowMs < this.#pausedUntilMs) return;
    this.#slowWrites = 0;
    this.#pausedUntilMs = nowMs + pauseMs;
    const problem = `writes to this node's disk take ${Math.round(this.#slowestMs)} ms`;
    const candidates = status.peers.filter((peer) => canLead(peer, status));
    const best = candidates.reduce<PeerProgress | null>(
      (a, b) => (a !== null && a.matchIndex >= b.matchIndex ? a : b),
      null,
    );
    if (best === null) {
      this.#ports.log.warn(`${problem}, but no other member can take over: this node stays leader`);
      return;
    }
    this.#ports.log.warn(`${problem}: transferring leadership to node ${best.id}`);
    this.#ports.transferLeadership(best.id);
  }

  #measure({ persistedIndex, lastIndex }: RaftStatus, nowMs: number): void {
    if (this.#index !== null) {
      const tookMs = nowMs - this.#sinceMs;
      if (tookMs >= this.#limitMs * (this.#timesCounted + 1)) this.#count(tookMs);
      const isDone = persistedIndex >= this.#index;
      if (isDone && this.#timesCounted === 0) this.#slowWrites = 0;
      if (isDone) this.#index = null;
    }
    if (this.#index !== null || persistedIndex >= lastIndex) return;
    this.#index = lastIndex;
    this.#sinceMs = nowMs;
    this.#timesCounted = 0;
  }

  #count(tookMs: number): void {
    this.#slowestMs = this.#slowWrites === 0 ? tookMs : Math.max(this.#slowestMs, tookMs);
    this.#slowWrites += 1;
    this.#timesCounted += 1;
  }
}

/** Whether the member is alive, may vote, is not a witness, and has every committed entry on disk. */
function canLead({ id, alive, standing, state, matchIndex }: PeerProgress, status: RaftStatus): boolean {
  const { commitIndex, configuration } = status;
  if (configuration.configuration.witnesses.includes(id)) return false;
  return alive && standing === 'voter' && state === 'replicate' && matchIndex >= commitIndex;
}
