import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { BatchBuilder } from './batch.ts';
import { isJoint, Majorities, membersOf, standbyOf } from './configuration.ts';
import type { ConfigurationAt } from './configuration.ts';
import { RaftLog } from './raft-log.ts';
import type { HardState, RaftOptions, RaftRole, Standing } from './types.ts';

/** This member's state in any role, which the parts of the node share. Other code has no access to it. */
export class Member {
  readonly options: RaftOptions;
  readonly id: NodeId;
  readonly log: Readonly<RaftLog>;
  readonly outbox: Readonly<BatchBuilder> = new BatchBuilder();
  /** Members whose processes are known to be dead, until a message from them arrives. */
  readonly dead: Set<NodeId> = new Set();
  /** Followers that learn about each commit at once. */
  notifiedPeers: ReadonlySet<NodeId> = new Set();
  /** Ticks since the start. */
  now = 0;
  role: RaftRole = 'follower';
  leader: NodeId | null = null;
  /** Never falls. */
  commitIndex: number;
  appliedIndex: number;
  /** The configuration in use. Only `#use` sets it, together with the five values that follow from it. */
  configuration!: ConfigurationAt;
  /** All members, in the same order on every node. A member's rank in it decides which one campaigns first. */
  members!: readonly NodeId[];
  standby!: readonly NodeId[];
  majorities!: Majorities;
  isWitnessItself!: boolean;
  /** This member votes, and no change of the voters has a step left. */
  isStableVoter!: boolean;
  #term: number;
  #votedFor: NodeId | null;
  #standing: Standing;
  #isUnwritten = false;
  #durable: HardState;
  readonly #writes: { readonly batch: number; readonly hardState: HardState }[] = [];

  constructor(options: RaftOptions) {
    this.options = options;
    this.id = options.id;
    assert(
      options.heartbeatTicks >= 1 && options.electionTicks > options.heartbeatTicks,
      'heartbeats must be more frequent than elections',
    );
    const { recovered } = options;
    this.log = new RaftLog(recovered, options.founding, (inUse) => this.#use(inUse));
    this.commitIndex = recovered.snapshotIndex;
    this.#use(this.log.configurations.current);
    this.appliedIndex = recovered.snapshotIndex;
    // If the hard state has lost its last write, its term may be lower than that of the last entry. A node without
    // other members starts all the same (`openStorage`). It continues in the term of its last entry, because terms must
    // not fall within the log.
    this.#term = Math.max(recovered.hardState.term, this.log.lastTerm);
    this.#votedFor = recovered.hardState.votedFor;
    this.#standing = recovered.hardState.standing;
    this.#durable = recovered.hardState;
  }

  get isConfigurationCommitted(): boolean {
    return this.configuration.index <= this.commitIndex;
  }

  get others(): readonly NodeId[] {
    return this.members.filter((member) => member !== this.id);
  }

  /** Whether the member votes in the configuration in use. It may still be abstaining. */
  isVoter(id: NodeId): boolean {
    return this.majorities.includes(id);
  }

  /**
   * True for voters, and for a member that has lost its vote by an entry which is not known to be committed. That
   * member may be the only one that holds the entry. The remaining voters then still use the previous configuration, in
   * which they may need that member's vote. The member refuses its vote, because their logs are older than its own. So
   * it must be able to lead itself (thesis §4.2.2, figure 4.6).
   */
  get canLead(): boolean {
    if (this.isVoter(this.id)) return true;
    const { index } = this.configuration;
    const { configuration: before } = this.log.configurations.at(index - 1);
    return index > this.commitIndex && new Majorities(before).includes(this.id);
  }

  /** Whether this member decides alone. */
  get isAlone(): boolean {
    return this.majorities.agree((id) => id === this.id);
  }

  /** Whether this member has no state machine. */
  get hasNoState(): boolean {
    return this.options.witness === true;
  }

  isWitness(id: NodeId): boolean {
    return this.configuration.configuration.witnesses.includes(id) || (id === this.id && this.hasNoState);
  }

  /** Thesis §4.1: the newest configuration in the log is in use, committed or not. */
  #use(inUse: ConfigurationAt): void {
    const { configuration } = inUse;
    this.configuration = inUse;
    this.members = membersOf(configuration);
    this.standby = standbyOf(configuration);
    this.majorities = new Majorities(configuration);
    this.isWitnessItself = this.isWitness(this.id);
    this.isStableVoter = !isJoint(configuration) && configuration.votersNext.length === 0 && this.isVoter(this.id);
  }

  get term(): number {
    return this.#term;
  }

  get votedFor(): NodeId | null {
    return this.#votedFor;
  }

  get standing(): Standing {
    return this.#standing;
  }

  /** The hard state on disk. A vote counts, and a standing is reported, only once it is here. */
  get durable(): HardState {
    return this.#durable;
  }

  enterTerm(term: number, votedFor: NodeId | null): void {
    assert(term > this.#term, 'terms only grow');
    this.#term = term;
    this.#votedFor = votedFor;
    this.#isUnwritten = true;
  }

  voteFor(candidate: NodeId): void {
    if (this.#votedFor === candidate) return;
    assert(this.#votedFor === null, 'one vote per term');
    assert(this.#standing === 'voter', 'an abstaining member does not vote');
    this.#votedFor = candidate;
    this.#isUnwritten = true;
  }

  /**
   * Ends this member's abstention. The member counts as having voted for the leader that it follows, because it may
   * have done so before its disk was lost.
   */
  becomeVoterUnder(leader: NodeId): void {
    this.#standing = 'voter';
    this.#votedFor ??= leader;
    this.#isUnwritten = true;
  }

  commitTo(index: number): void {
    assert(index <= this.log.lastIndex, 'only entries of the log are committed');
    if (index > this.commitIndex) this.commitIndex = index;
  }

  get hasUnwrittenHardState(): boolean {
    return this.#isUnwritten;
  }

  /** The hard state to write with `batch`; null: it has not changed since the last write. */
  takeUnwrittenHardState(batch: number): HardState | null {
    if (!this.#isUnwritten) return null;
    this.#isUnwritten = false;
    const hardState = { term: this.#term, votedFor: this.#votedFor, standing: this.#standing };
    this.#writes.push({ batch, hardState });
    return hardState;
  }

  persisted(batch: number): void {
    this.log.persisted(batch);
    while (this.#writes.length > 0 && this.#writes[0]!.batch <= batch) this.#durable = this.#writes.shift()!.hardState;
  }

  /**
   * A random election timeout in ticks. Witnesses wait longer, so that members with a state machine win if they can.
   */
  electionTimeout(): number {
    const { electionTicks, random } = this.options;
    const least = this.isWitnessItself ? 2 * electionTicks : electionTicks;
    return least + random.below(electionTicks);
  }
}
