import { isJoint } from '@lockstep/raft-log';

import type { SimCluster, SimNode } from '../sim-cluster.ts';

/**
 * A damaged member must have been a voter again for this time before another disk is damaged. By then, the member's own
 * disk shows that it votes.
 */
const recoveryMs = 3000;

interface DiskProgress {
  /** A witness has no message bodies up to this index. */
  readonly snapshotIndex: number;
  readonly persistedIndex: number;
}

/**
 * Limits disk damage to fewer than half of the members at a time, because Lockstep survives no more. A member counts as
 * damaged if its disk was erased, contains wrong bytes, or returns wrong bytes, until the member votes again. A member
 * that is stopped, isolated, slow, or without its unsynced writes is not damaged.
 *
 * A witness that has lost its log gets the shape of the missing entries, and votes. It cannot supply these entries to a
 * slave that has not received them, so it counts as damaged until all slaves have them.
 */
export class DamageBudget {
  readonly #cluster: SimCluster;
  readonly #joined = new Set<SimNode>();
  readonly #undamagedSinceMs = new Map<SimNode, number>();
  /** The entries on each member's disk at the last update. */
  readonly #progress = new Map<SimNode, DiskProgress>();

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.onDiskReplaced = (member) => this.recordDamage(member);
  }

  /** Records which members vote. Call it regularly. */
  update(): void {
    const { nowMs } = this.#cluster.world.simulation;
    for (const member of this.#cluster.nodes) {
      if (this.#hasWrongData(member)) this.#undamagedSinceMs.delete(member);
      const raft = member.node?.log.raft ?? null;
      if (raft === null || member.process?.state !== 'running') continue;
      const { standing } = raft.status;
      const { snapshotIndex, persistedIndex } = raft;
      this.#progress.set(member, { snapshotIndex, persistedIndex });
      if (standing === 'voter') this.#joined.add(member);
      if (standing !== 'voter') this.#undamagedSinceMs.delete(member);
      else if (!this.#hasWrongData(member) && !this.#undamagedSinceMs.has(member))
        this.#undamagedSinceMs.set(member, nowMs);
    }
  }

  /** Whether this member's disk can be damaged now. Clusters that are still being founded are excluded. */
  allows(member: SimNode): boolean {
    this.update();
    const { configuration } = this.#cluster;
    if (configuration === null || isJoint(configuration) || configuration.votersNext.length > 0) return false;
    const voters = this.#cluster.nodes.filter(({ name }) => configuration.voters.some((id) => id === name));
    if (!voters.includes(member) || !voters.every((one) => this.#joined.has(one))) return false;
    // A member with a joint configuration in its log, even an uncommitted one, needs other majorities.
    if (voters.some((one) => one.isJoint)) return false;
    const recordDamage = voters.filter(
      (one) => one !== member && (this.#isDamaged(one) || this.#isMissingBodies(one, voters)),
    );
    return recordDamage.length + 1 <= Math.floor((voters.length - 1) / 2);
  }

  /** Records that this member's disk was erased or damaged. The member may not show it before its next start. */
  recordDamage(member: SimNode): void {
    this.#undamagedSinceMs.delete(member);
    this.#progress.delete(member);
  }

  /** Whether this is a witness, and other voters lack entries whose bodies it does not have. */
  #isMissingBodies(one: SimNode, voters: readonly SimNode[]): boolean {
    const { snapshotIndex = 0 } = this.#progress.get(one) ?? {};
    const holds = (other: SimNode): boolean => (this.#progress.get(other)?.persistedIndex ?? 0) >= snapshotIndex;
    return one.witness && voters.some((other) => !other.witness && !holds(other));
  }

  #isDamaged(member: SimNode): boolean {
    const since = this.#undamagedSinceMs.get(member);
    return since === undefined || this.#cluster.world.simulation.nowMs - since < recoveryMs;
  }

  #hasWrongData(member: SimNode): boolean {
    return member.hasReadFaults || member.host.device.rottenBytes > 0;
  }
}
