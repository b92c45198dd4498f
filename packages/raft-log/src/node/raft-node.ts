import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { RaftBatch, RaftInput } from './batch.ts';
import { checkBatch, checkMember } from './check-invariants.ts';
import type { Configuration, ConfigurationAt } from './configuration.ts';
import { Member } from './member.ts';
import { RoleTransitions } from './role-transitions.ts';
import type {
  ChangeRefusal,
  Entry,
  MembershipChange,
  ProposeRefusal,
  RaftOptions,
  RaftRole,
  RaftStatus,
} from './types.ts';

/**
 * Factor by which memory may exceed `tailBytesMax` for followers that are alive but slow. Beyond it, their entries are
 * read from the journal.
 */
const slowPeerFactor = 4;

/**
 * One member of a Raft cluster as a pure state machine: `step` and `propose` take inputs, and `takeBatch` returns their
 * effects. After the inputs of each turn, call `takeBatch` until it returns null; messages and writes are collected in
 * between. The node does no I/O and reads no clock. It calls back only `makeEntry`, `makeConfigurationEntry` and
 * `random`. It throws if its own driver violates the contract, and `DivergenceError` if its leader lacks a committed
 * entry. No other message from a peer makes it throw.
 *
 * The node keeps the entries passed to it until they are on disk, applied and acknowledged. Their memory must not be
 * reused.
 */
export class RaftNode {
  readonly #member: Member;
  readonly #roles: Readonly<RoleTransitions>;
  #batches = 0;
  #persistedBatches = 0;
  #hasMoreToSend = false;
  /** There was no input since `takeBatch` found nothing to do. */
  #isIdle = false;
  #reportedCommitIndex: number;
  #reportedConfiguration: ConfigurationAt;

  constructor(options: RaftOptions) {
    this.#member = new Member(options);
    this.#roles = new RoleTransitions(this.#member);
    this.#reportedCommitIndex = this.#member.commitIndex;
    this.#reportedConfiguration = this.#member.configuration;
  }

  /**
   * `candidate` also for a witness that has won an election: it leads only until another member can, and never serves.
   */
  get role(): RaftRole {
    const { role, isWitnessItself } = this.#member;
    return role === 'leader' && isWitnessItself ? 'candidate' : role;
  }

  /** The leader; null: none is known, or the leader is a witness. */
  get leader(): NodeId | null {
    const { leader } = this.#member;
    return leader !== null && this.#member.isWitness(leader) ? null : leader;
  }

  get term(): number {
    return this.#member.term;
  }

  get lastIndex(): number {
    return this.#member.log.lastIndex;
  }

  /** This member's disk holds the log up to this index. */
  get persistedIndex(): number {
    return this.#member.log.persistedIndex;
  }

  /** The newest snapshot covers everything up to this index. */
  get snapshotIndex(): number {
    return this.#member.log.snapshotIndex;
  }

  get commitIndex(): number {
    return this.#member.commitIndex;
  }

  /** Entries above this index wait to share a write with later proposals (see `canWait` at `propose`). */
  get dueIndex(): number {
    return this.#member.log.dueIndex;
  }

  /** The configuration in use, committed or not. */
  get configuration(): Configuration {
    return this.#member.configuration.configuration;
  }

  /**
   * Whether dispatch may go on: this member leads, it has committed an entry of its own term (so it knows everything
   * committed before), a majority has replied to a round that began within the last `electionTicks`, and no leadership
   * transfer is in progress. A round trip must therefore take less than `electionTicks`.
   */
  get isServing(): boolean {
    const leadership = this.#roles.leadership;
    return leadership !== null && leadership.ownTermCommitted && leadership.hasQuorumForRecentRound;
  }

  /**
   * Whether this member has recently heard its leader or, as the leader, a majority, and nothing is in progress that
   * depends on time. Then no election can be due soon, and `tick` inputs may come as seldom as heartbeats.
   */
  get isInContact(): boolean {
    return this.#roles.leadership === null ? this.#roles.elections.isLeaderHeard : this.#roles.leadership.isInContact;
  }

  get status(): RaftStatus {
    const { id, term, standing, commitIndex, log, configuration } = this.#member;
    const { lastIndex, persistedIndex } = log;
    const { role, leader } = this;
    return {
      id,
      role,
      term,
      leader,
      standing,
      commitIndex,
      lastIndex,
      persistedIndex,
      configuration,
      configurationCommitted: this.#member.isConfigurationCommitted,
      peers: this.#roles.leadership?.progress ?? [],
    };
  }

  /**
   * The configuration as of entry `index`, which a snapshot at `index` must contain. `index` must not be below the
   * newest snapshot.
   */
  configurationAt(index: number): ConfigurationAt {
    return this.#member.log.configurations.at(index);
  }

  /** True: this node leads, and has not heard from `member` for an election timeout. */
  isSilent(member: NodeId): boolean {
    return this.#roles.leadership?.isSilent(member) === true;
  }

  termAt(index: number): number | null {
    return this.#member.log.termAt(index);
  }

  /**
   * Entries `from` to `to`, both included, as far as they exist. null: `from` is not in memory, and must be read from
   * the journal.
   */
  tail(from: number, to: number): readonly Entry[] | null {
    return this.#member.log.tail.slice(from, to);
  }

  /** The entry at this index; null: it is not in memory. */
  entryInMemory(index: number): Entry | null {
    return this.#member.log.tail.get(index);
  }

  /** The state machine has applied everything up to `index`, so memory may be released. */
  applied(index: number): void {
    const member = this.#member;
    const { log, options } = member;
    assert(index <= member.commitIndex, 'only committed entries are applied');
    if (index > member.appliedIndex) member.appliedIndex = index;
    const done = Math.min(member.appliedIndex, log.persistedIndex);
    log.tail.pack(done);
    if (log.tail.bytes <= options.tailBytesMax) return;
    this.forget(done, options.tailBytesMax);
    // A member that receives faster than it applies reads the entries from its disk again.
    log.tail.shrink(Math.min(member.commitIndex, log.persistedIndex), options.tailBytesMax * slowPeerFactor);
  }

  /** The entries in memory, and the size of their records. */
  get inMemory(): { readonly firstIndex: number; readonly lastIndex: number; readonly bytes: number } {
    const { tail, lastIndex } = this.#member.log;
    return { firstIndex: tail.firstIndex, lastIndex, bytes: tail.bytes };
  }

  /**
   * Removes the oldest entries up to `index` from memory while it holds more than `keptBytes`. Entries stay until they
   * are on disk, applied, and acknowledged by the followers that keep up.
   */
  forget(index: number, keptBytes: number): void {
    const { log, appliedIndex } = this.#member;
    const neededAbove = this.#roles.leadership?.neededAbove ?? index;
    log.tail.shrink(Math.min(index, appliedIndex, log.persistedIndex, neededAbove), keptBytes);
  }

  /**
   * Appends at least one command, all or none, in order. Returns the index of the first one, or the reason for the
   * refusal. `canWait`: the commands cause no batch by themselves. They are part of the next batch that writes
   * something else, or follow after an `expedite` input.
   */
  propose(payloads: readonly Uint8Array[], canWait = false): number | ProposeRefusal {
    assert(payloads.length > 0, 'nothing to propose');
    if (this.#roles.leadership === null) return { reason: 'not-leader', leader: this.leader };
    this.#isIdle = false;
    return this.#roles.leadership.propose(payloads, canWait);
  }

  /**
   * Changes the membership, on a leader only. Returns the index of the first entry of the change, or the reason for the
   * refusal.
   */
  changeMembership(change: MembershipChange): number | ChangeRefusal {
    if (this.#roles.leadership === null) return { reason: 'not-leader', leader: this.leader };
    this.#isIdle = false;
    return this.#roles.leadership.changeMembership(change);
  }

  /** Whether proposals wait for others to share a write. */
  get isWaiting(): boolean {
    return this.#member.log.isWaiting;
  }

  step(input: RaftInput): void {
    this.#isIdle = false;
    switch (input.type) {
      case 'expedite':
        this.#member.log.expedite();
        break;
      case 'tick':
        this.#roles.tick(input.ticks, input.unread ?? 0);
        break;
      case 'receive':
        this.#roles.receive(input.message);
        break;
      case 'persisted':
        this.#persisted(input.batch);
        break;
      case 'entriesRead':
        this.#roles.leadership?.onEntriesRead(input);
        break;
      case 'peerDown':
        this.#peerDown(input.peer);
        break;
      case 'peerUp':
        this.#member.dead.delete(input.peer);
        if (this.#roles.leadership !== null) this.#roles.leadership.onPeerUp(input.peer);
        else this.#roles.elections.onPeerUp(input.peer);
        break;
      case 'notifyCommits':
        this.#member.notifiedPeers = input.peers;
        break;
      case 'transfer':
        this.#roles.leadership?.onTransfer(input.to);
        break;
      case 'readIndex':
        if (this.#roles.leadership === null) this.#member.outbox.confirmRead(input.context, null);
        else this.#roles.leadership.onReadIndex(input.context);
        break;
      case 'snapshotTaken':
        assert(input.index <= this.#member.commitIndex, 'a snapshot covers only committed entries');
        this.#member.log.snapshotTaken(input.index);
        break;
      case 'snapshotSent':
        this.#roles.leadership?.onSnapshotSent(input);
        break;
      case 'snapshotReceived':
        this.#snapshotReceived(input);
        break;
    }
  }

  /**
   * Whether followers are due more entries than one turn may send. The driver then calls `takeBatch` again in the next
   * turn, even without any input.
   */
  get hasMoreToSend(): boolean {
    return this.#hasMoreToSend;
  }

  /** The next batch; null: there is nothing left to do in this turn. */
  takeBatch(): RaftBatch | null {
    if (this.#isIdle) return null;
    const member = this.#member;
    const { outbox, log } = member;
    const { leadership } = this.#roles;
    leadership?.advance();
    const following = this.#roles.following.hasWork ? this.#roles.following : null;
    const install = following?.takeInstall() ?? null;
    const hasEntries = install === null && log.hasUnwritten;
    const acknowledges = following?.mustAcknowledge === true;
    const writes = hasEntries || member.hasUnwrittenHardState;
    const release = following?.takeRelease() ?? null;
    const { configuration } = member;
    const isReported =
      this.#reportedCommitIndex === member.commitIndex && this.#reportedConfiguration === configuration;
    if (outbox.isEmpty && isReported && !writes && !acknowledges && install === null && release === null) {
      this.#hasMoreToSend = leadership?.endTurn() ?? false;
      this.#isIdle = !this.#hasMoreToSend;
      return null;
    }
    this.#batches += 1;
    const id = this.#batches;
    following?.acknowledge(install?.index ?? log.lastIndex);
    const hardState = member.takeUnwrittenHardState(id);
    const entries = hasEntries ? log.takeUnwritten(id) : [];
    if (install !== null) log.noteInstall(id, install.index);
    this.#reportedCommitIndex = member.commitIndex;
    const isNewConfiguration = this.#reportedConfiguration !== configuration;
    this.#reportedConfiguration = configuration;
    const { sendNow, sendAfterPersist, reads, sendSnapshots, readsConfirmed } = outbox.take();
    const batch: RaftBatch = {
      id,
      sendNow,
      persist: writes ? { hardState, entries } : null,
      sendAfterPersist,
      reads,
      sendSnapshots,
      install,
      release,
      readsConfirmed,
      configuration: isNewConfiguration ? configuration.configuration : null,
      commitIndex: member.commitIndex,
    };
    if (member.options.checksInvariants === true) {
      checkMember(member, leadership);
      checkBatch(member, batch);
    }
    return batch;
  }

  #persisted(batch: number): void {
    assert(batch === this.#persistedBatches + 1 && batch <= this.#batches, 'batches are persisted in order, each once');
    this.#persistedBatches = batch;
    this.#member.persisted(batch);
    if (this.#roles.leadership === null) {
      this.#roles.elections.onPersisted();
      this.#roles.following.joinIfComplete();
    }
    // The member may have won the election just now.
    this.#roles.leadership?.commit();
  }

  #peerDown(peer: NodeId): void {
    this.#member.dead.add(peer);
    if (this.#roles.leadership === null) this.#roles.elections.onPeerDown(peer);
    else this.#roles.leadership.onPeerDown(peer);
  }

  #snapshotReceived({
    from,
    term,
    index,
    snapshotTerm,
    configuration,
  }: Extract<RaftInput, { type: 'snapshotReceived' }>): void {
    if (term < this.#member.term || !this.#roles.acceptLeader(from, term)) return;
    this.#roles.following.onSnapshot(index, snapshotTerm, configuration);
  }
}
