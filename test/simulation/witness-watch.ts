import type { RaftNode } from '@lockstep/raft-log';

import { InvariantViolation } from './invariants.ts';
import type { NodeView } from './invariants.ts';
import type { SimCluster } from './sim-cluster.ts';

/** The state of a witness at the last check. */
interface WitnessState {
  readonly raft: RaftNode;
  readonly snapshotIndex: number;
  readonly persistedIndex: number;
}

/** The entries that a member has persisted. */
interface PersistedProgress {
  readonly disk: number;
  /** The last entry on the current disk. */
  readonly index: number;
  /** The last entry on any of its disks. */
  readonly indexMax: number;
}

/**
 * Checks witnesses after every step. A witness must serve no clients, and must keep entries until all voters with a
 * state have had them. Also counts how witnesses were needed.
 */
class WitnessWatch {
  readonly #cluster: SimCluster;
  readonly #before = new Map<string, WitnessState>();
  readonly #persisted = new Map<string, PersistedProgress>();
  /** Data members that are down while a witness holds entries for them. */
  readonly #missingMembers = new Set<string>();
  /** The member to which a witness last transferred its leadership, and the witness's term. */
  #transfer: { readonly to: string; readonly term: number } | null = null;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.watchers.add(() => this.#checkAll());
    cluster.onLeadershipTransfer = (from, to, term) => {
      if (!cluster.nodes.some(({ name, witness }) => name === from && witness)) return;
      cluster.events.count('witnesses elected');
      this.#transfer = { to, term };
    };
  }

  #checkAll(): void {
    const { views } = this.#cluster;
    for (const { name, disk, raft } of views) {
      const known = this.#persisted.get(name);
      // During the installation of a snapshot, the node does not report which earlier entries are persisted.
      const index = Math.max(raft.persistedIndex, raft.snapshotIndex);
      if (known?.disk === disk && known.index === index) continue;
      this.#persisted.set(name, { disk, index, indexMax: Math.max(known?.indexMax ?? 0, index) });
    }
    for (const view of views) {
      if (view.witness) this.#check(view);
      const { role, term } = view.raft;
      if (role !== 'leader' || view.name !== this.#transfer?.to || term <= this.#transfer.term) continue;
      if (term === this.#transfer.term + 1) this.#cluster.events.count('leadership transfers by an elected witness');
      this.#transfer = null;
    }
  }

  #check({ name, raft }: NodeView): void {
    const { role, snapshotIndex, persistedIndex } = raft;
    if (role === 'leader' || raft.isServing) this.#report('a witness serves no clients', `${name} acts as leader`);
    const before = this.#before.get(name);
    // Only a snapshot of entries that the witness had persisted counts as a release. The shape of a leader's snapshot
    // covers entries that the witness never had.
    const isReleased =
      before?.raft === raft && snapshotIndex > before.snapshotIndex && snapshotIndex <= before.persistedIndex;
    if (isReleased) this.#checkRelease(name, raft);
    this.#countMissing(raft);
    if (before?.raft !== raft || before.snapshotIndex !== snapshotIndex || before.persistedIndex !== persistedIndex)
      this.#before.set(name, { raft, snapshotIndex, persistedIndex });
  }

  #checkRelease(name: string, raft: RaftNode): void {
    this.#cluster.events.count('entries dropped by a witness');
    const { voters, witnesses } = raft.configurationAt(raft.snapshotIndex).configuration;
    const votersNow = [...raft.configuration.voters, ...raft.configuration.votersOutgoing];
    for (const id of voters) {
      if (witnesses.includes(id) || !votersNow.includes(id)) continue;
      const indexMax = this.#persisted.get(id)?.indexMax ?? 0;
      if (indexMax < raft.snapshotIndex)
        this.#report(
          'a witness keeps the entries that a voter with a state lacks',
          `${name} drops entries up to ${raft.snapshotIndex}, and ${id} has had only ${indexMax}`,
        );
    }
  }

  #countMissing({ configuration, commitIndex, snapshotIndex }: RaftNode): void {
    for (const { name, process, witness } of this.#cluster.nodes) {
      if (process !== null) this.#missingMembers.delete(name);
      if (process !== null || witness || this.#missingMembers.has(name)) continue;
      const held = this.#persisted.get(name)?.index ?? 0;
      const isVoter = configuration.voters.some((id) => id === name);
      if (!isVoter || commitIndex <= held || snapshotIndex > held) continue;
      this.#missingMembers.add(name);
      this.#cluster.events.count('entries kept by a witness for a stopped member');
    }
  }

  #report(rule: string, detail: string): void {
    this.#cluster.failure ??= new InvariantViolation(rule, detail);
  }
}

export function watchWitnesses(cluster: SimCluster): void {
  new WitnessWatch(cluster);
}
