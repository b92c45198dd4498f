import type { Configuration, RaftNode } from '@lockstep/raft-log';
import type { SimDevice } from '@lockstep/testkit';

import { InvariantViolation } from './invariants.ts';

type RaftBatch = NonNullable<ReturnType<RaftNode['takeBatch']>>;
type RaftMessage = RaftBatch['sendNow'][number];

/** The entries that a node's disk must contain, according to the completed writes. */
class ExpectedDisk {
  readonly #terms = new Map<number, number>();
  #lastIndex: number;

  constructor(raft: RaftNode) {
    this.#lastIndex = raft.lastIndex;
  }

  written({ install, persist }: RaftBatch): void {
    if (install !== null) this.#lastIndex = install.index;
    for (const { index, term } of persist?.entries ?? []) {
      this.#terms.set(index, term);
      this.#lastIndex = index;
    }
  }

  /** Whether the last entry that the node considers persisted is the one on the disk. */
  contains(raft: RaftNode): boolean {
    const { persistedIndex } = raft;
    if (persistedIndex > this.#lastIndex) return false;
    const term = this.#terms.get(persistedIndex);
    return term === undefined || persistedIndex <= raft.snapshotIndex || term === raft.termAt(persistedIndex);
  }
}

/** Receives the events of the checked nodes. */
export interface CheckListener {
  /** A rule was violated. */
  onViolation(violation: InvariantViolation): void;
  /** The member uses this configuration from now on. */
  onConfiguration(name: string, configuration: Configuration): void;
  /** The leader of that term asked another member to campaign. */
  onLeadershipTransfer(from: string, to: string, term: number): void;
  /** A linearizable read was confirmed. */
  onReadConfirmed(): void;
}

/**
 * Checks every message between nodes against the sender's disk. It stands between the pure Raft node and its driver,
 * and changes nothing. It reports a violation at once, before it can cause a loss.
 */
export class MessageChecker {
  readonly #listener: CheckListener;
  #committed = 0;
  /** The candidate for which each member voted, by term, for all processes that used the same disk. */
  readonly #votes = new Map<string, Map<number, string>>();
  /** The Raft node of each member's last process. */
  readonly #nodes = new Map<string, RaftNode>();

  constructor(listener: CheckListener) {
    this.#listener = listener;
  }

  /** The highest commit index of all members so far. */
  get committed(): number {
    return this.#committed;
  }

  /** The member has an empty disk, and may have forgotten its votes. */
  diskReplaced(name: string): void {
    this.#votes.delete(name);
  }

  /** Adds the checks to a node, and returns it. */
  watch(name: string, raft: RaftNode, device: () => SimDevice): RaftNode {
    const takeBatch = raft.takeBatch.bind(raft);
    const step = raft.step.bind(raft);
    this.#nodes.set(name, raft);
    const unpersisted: RaftBatch[] = [];
    const disk = new ExpectedDisk(raft);
    /** The commit index at the time of each read request, by context. */
    const reads = new Map<number, number>();
    raft.takeBatch = () => {
      const batch = takeBatch();
      if (batch === null) return null;
      if (batch.commitIndex > raft.lastIndex)
        this.#report(
          'the commit index covers only existing entries',
          `${name} holds ${raft.lastIndex}, and commits ${batch.commitIndex}`,
        );
      for (const message of batch.sendNow) this.#sent(name, raft, message);
      for (const { context, index } of batch.readsConfirmed) {
        this.#checkRead(name, index, reads.get(context));
        reads.delete(context);
      }
      this.#committed = Math.max(this.#committed, batch.commitIndex);
      if (batch.configuration !== null) this.#listener.onConfiguration(name, batch.configuration);
      unpersisted.push(batch);
      return batch;
    };
    raft.step = (input) => {
      if (input.type === 'persisted') {
        const batch = unpersisted.shift()!;
        if (batch.persist !== null) this.#checkSynced(name, device());
        disk.written(batch);
        for (const message of batch.sendAfterPersist) this.#checkVote(name, message);
      }
      if (input.type === 'readIndex') reads.set(input.context, this.#committed);
      const { lastIndex, commitIndex, term } = raft;
      step(input);
      const overdue = input.type === 'receive' && input.message.type === 'append' && input.message.term < term;
      if (overdue && (raft.lastIndex !== lastIndex || raft.commitIndex !== commitIndex))
        this.#report(
          'leaders of earlier terms have no effect',
          `${name}, in term ${term}, accepts entries of term ${input.message.term}`,
        );
      if (input.type === 'persisted' && !disk.contains(raft))
        this.#report(
          'an entry counts as persisted only after its write',
          `${name} considers entry ${raft.persistedIndex} persisted`,
        );
    };
    return raft;
  }

  #sent(name: string, raft: RaftNode, message: RaftMessage): void {
    const early = message.type === 'appendReply' && message.reject === null && message.matchIndex > raft.persistedIndex;
    if (early)
      this.#report('an entry is on disk before it is acknowledged', `${name} acknowledges entry ${message.matchIndex}`);
    if (message.type === 'timeoutNow') this.#checkTransfer(raft, message.to);
    this.#checkVote(name, message);
  }

  /**
   * The member that is asked to campaign has all of the leader's entries (thesis §3.10). The exception is a member that
   * has lost its disk before the leader has learnt of it. Such a member does not campaign.
   */
  #checkTransfer(from: RaftNode, to: string): void {
    this.#listener.onLeadershipTransfer(from.status.id, to, from.term);
    const target = this.#nodes.get(to);
    const known = from.status.peers.find(({ id }) => id === to);
    const hasLostDisk = target?.status.standing === 'abstaining' && known?.standing === 'voter';
    if (target !== undefined && !hasLostDisk && target.lastIndex < from.lastIndex)
      this.#report(
        'leadership goes only to a member with all entries',
        `${to} has ${target.lastIndex} of ${from.lastIndex} entries`,
      );
  }

  /** Thesis §6.4. */
  #checkRead(name: string, index: number | null, due: number | undefined): void {
    if (due === undefined) this.#report('each read is answered once', `${name} answers an unknown request`);
    if (due === undefined || index === null) return;
    this.#listener.onReadConfirmed();
    if (index < due)
      this.#report(
        'a read covers all entries that were committed before it',
        `${name} answers with index ${index}, and ${due} was committed`,
      );
  }

  #checkVote(name: string, message: RaftMessage): void {
    let candidate: string;
    if (message.type === 'voteReply' && message.granted) candidate = message.to;
    else if (message.type === 'voteRequest') candidate = message.from;
    else return;
    const votes = this.#votes.getOrInsertComputed(name, () => new Map());
    const before = votes.get(message.term);
    if (before !== undefined && before !== candidate)
      this.#report('one vote per term', `${name} votes for ${before} and for ${candidate} in term ${message.term}`);
    votes.set(message.term, candidate);
  }

  #checkSynced(name: string, device: SimDevice): void {
    const left = device.unsyncedChanges('journal', '', '.log') + device.unsyncedChanges('.', 'hard-state', '');
    if (left > 0)
      this.#report('a write is synced before it is reported', `${name} reports ${left} writes that are not synced`);
  }

  #report(rule: string, detail: string): void {
    this.#listener.onViolation(new InvariantViolation(rule, detail));
  }
}
