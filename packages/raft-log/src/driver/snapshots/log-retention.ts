import type { Clock, NodeId } from '@lockstep/kernel';

export interface LogRetentionPorts {
  readonly clock: Clock;
  /** The last entry that is known to be on that follower's disk; null when this node does not lead. */
  readonly matchIndex: (peer: NodeId) => number | null;
  /** Index of the newest snapshot. */
  readonly snapshotIndex: () => number;
}

interface Hold {
  index: number;
  movedAtMs: number;
  /** The newest snapshot at the last check, and the follower's smallest lag behind a snapshot so far. */
  snapshotIndex: number;
  smallestLag: number;
  /** Number of snapshots since the smallest lag. */
  snapshotsSince: number;
}

/** A follower that makes no progress for this long is given up: it gets another snapshot. */
const stuckMs = 10_000;
/**
 * A follower whose lag has not shrunk after this many new snapshots is given up too: its disk or network is slower than
 * the leader's writes.
 */
const snapshotsMax = 4;

/**
 * Keeps the log for followers that have just installed a snapshot and continue with the entries after it. The entries
 * must stay until the follower has reached the newest snapshot. Otherwise it would need that snapshot too, and under
 * load it would get one snapshot after another.
 *
 * A follower that cannot keep up is given up, and does get one snapshot after another: a snapshot costs it less than
 * the log would, and a log that is kept for it would fill the disk.
 */
export class LogRetention {
  readonly #ports: LogRetentionPorts;
  readonly #holds: Map<NodeId, Hold> = new Map();

  constructor(ports: LogRetentionPorts) {
    this.#ports = ports;
  }

  /** Entries above this index are still needed; null: none are. */
  get index(): number | null {
    let lowest: number | null = null;
    for (const { index } of this.#holds.values()) lowest = Math.min(lowest ?? Infinity, index);
    return lowest;
  }

  /** Called when that follower has installed the snapshot of `index`. */
  begin(peer: NodeId, index: number): void {
    const { clock, snapshotIndex } = this.#ports;
    const newest = snapshotIndex();
    const lag = { snapshotIndex: newest, smallestLag: newest - index, snapshotsSince: 0 };
    this.#holds.set(peer, { index, movedAtMs: clock.monotonicMs(), ...lag });
  }

  tick(): void {
    if (this.#holds.size === 0) return;
    const { clock, matchIndex, snapshotIndex } = this.#ports;
    const now = clock.monotonicMs();
    for (const [peer, hold] of this.#holds) {
      const matchIndexOfPeer = matchIndex(peer);
      if (matchIndexOfPeer !== null && matchIndexOfPeer > hold.index) {
        hold.index = matchIndexOfPeer;
        hold.movedAtMs = now;
      }
      const newest = snapshotIndex();
      const isStuck = now - hold.movedAtMs >= stuckMs || fallsBehind(hold, newest);
      if (matchIndexOfPeer === null || matchIndexOfPeer >= newest || isStuck) this.#holds.delete(peer);
    }
  }

  stop(): void {
    this.#holds.clear();
  }
}

/** Compares the follower's lag at each new snapshot, because between snapshots it always shrinks. */
function fallsBehind(hold: Hold, newest: number): boolean {
  if (newest === hold.snapshotIndex) return false;
  const lag = newest - hold.index;
  const isNearer = lag < hold.smallestLag;
  hold.snapshotIndex = newest;
  hold.smallestLag = Math.min(hold.smallestLag, lag);
  hold.snapshotsSince = isNearer ? 0 : hold.snapshotsSince + 1;
  return hold.snapshotsSince >= snapshotsMax;
}
