import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { LeaderHeartbeats } from './leader-heartbeats.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';
import type { RaftInput } from './batch.ts';
import type { Member } from './member.ts';
import { JointConsensus } from './joint-consensus.ts';
import type { AppendReply, HeartbeatReply } from './messages.ts';
import { Peers } from './peers.ts';
import type { FollowerProgress } from './follower-progress.ts';
import { ReadIndexRequests } from './read-index-requests.ts';
import { Replication } from './replication.ts';
import { entryKind } from './types.ts';
import type { ChangeRefusal, Entry, MembershipChange, PeerProgress, ProposeRefusal, Standing } from './types.ts';

/**
 * Tick inputs in a row without a majority after which a leader steps down. One is not enough, because after a stall
 * messages may still be in the sockets.
 */
const missedQuorumTicksMax = 2;

type Input<Type extends RaftInput['type']> = Extract<RaftInput, { readonly type: Type }>;

/**
 * The state of one leadership, from the election to its end: commit (Raft §5.3, §5.4.2), check-quorum (thesis §6.2),
 * membership changes (§4.3), admission of abstaining members, and reads (§6.4).
 *
 * A witness that has won an election holds entries that every other voter lacked. It accepts no proposals: it brings
 * the best member with a state machine up to date and transfers leadership to it, repeatedly until another member
 * leads.
 */
export class LeaderState {
  readonly #member: Member;
  readonly #replication: Replication;
  readonly #peers: Readonly<Peers>;
  readonly #reads: ReadIndexRequests;
  readonly #transfer: LeadershipTransfer;
  readonly #heartbeats: LeaderHeartbeats;
  readonly #jointConsensus: JointConsensus;
  /**
   * Index of the leader's first entry. Once it is committed, so is everything that earlier leaders have left (Raft §8).
   */
  readonly #firstOwnIndex: number;
  #uncommittedBytes = 0;
  #missedQuorumTicks = 0;
  /** The removal of this member's vote is committed, so it leads only until it has transferred leadership. */
  #isRetiring = false;
  #needsNewTerm = false;

  constructor(member: Member, voters: ReadonlySet<NodeId>) {
    this.#member = member;
    this.#replication = new Replication(member);
    this.#reads = new ReadIndexRequests(member);
    this.#peers = new Peers(member, voters);
    this.#transfer = new LeadershipTransfer(member, this.#peers);
    this.#heartbeats = new LeaderHeartbeats(member, this.#peers);
    this.#jointConsensus = new JointConsensus(member, this.#peers, (entry) => this.#append(entry));
    const { log, options } = member;
    this.#firstOwnIndex = log.lastIndex + 1;
    log.append(options.makeEntry(this.#firstOwnIndex, member.term, entryKind.noop, new Uint8Array(0)));
  }

  get ownTermCommitted(): boolean {
    return this.#member.commitIndex >= this.#firstOwnIndex;
  }

  /**
   * Whether a majority followed this leader within the last election timeout, and no transfer is in progress. The start
   * of the confirmed rounds counts, not the arrival of the replies: after a stall, replies that waited in the sockets
   * prove nothing, because another member may lead by now.
   */
  get hasQuorumForRecentRound(): boolean {
    return !this.#isEnding && this.#peers.hasQuorumForRecentRound;
  }

  get progress(): readonly PeerProgress[] {
    return this.#peers.all.map((peer) => ({
      id: peer.id,
      state: peer.state,
      matchIndex: peer.matchIndex,
      standing: peer.standing,
      alive: this.#peers.isAlive(peer),
      caughtUp: peer.caughtUp,
    }));
  }

  isSilent(id: NodeId): boolean {
    const peer = this.#peers.get(id);
    return peer !== undefined && !this.#peers.isAlive(peer);
  }

  propose(payloads: readonly Uint8Array[], canWait: boolean): number | ProposeRefusal {
    const { log, term, options } = this.#member;
    const refusal = this.#refusal;
    if (refusal !== null) return refusal;
    let bytes = 0;
    for (const payload of payloads) bytes += payload.length;
    // A batch that exceeds the limit by itself must still be possible.
    const isFull = this.#uncommittedBytes > 0 && this.#uncommittedBytes + bytes > options.uncommittedBytesMax;
    if (isFull) return { reason: 'too-much-uncommitted' };
    const first = log.lastIndex + 1;
    for (const payload of payloads)
      this.#append(options.makeEntry(log.lastIndex + 1, term, entryKind.command, payload), canWait);
    return first;
  }

  /** Returns the index of the first entry of the change. */
  changeMembership(change: MembershipChange): number | ChangeRefusal {
    return this.#refusal ?? this.#jointConsensus.begin(change, this.ownTermCommitted);
  }

  /** See `RaftNode.isInContact`. */
  get isInContact(): boolean {
    const { configuration: inUse, commitIndex, standby } = this.#member;
    const { votersOutgoing, learners } = inUse.configuration;
    const isChanging = inUse.index > commitIndex || votersOutgoing.length > 0 || learners.length > standby.length;
    return !this.#isEnding && !isChanging && this.ownTermCommitted && this.#peers.hasQuorumWithinTwoHeartbeats;
  }

  /** Returns false if this member must stop leading. `unread`: see `RaftInput`. */
  tick(ticks: number, unread: number): boolean {
    this.#peers.expireQuorums();
    if (this.#peers.hasQuorumWithinElectionTimeout) this.#missedQuorumTicks = 0;
    else if (unread === 0) this.#missedQuorumTicks++;
    if (this.#missedQuorumTicks >= missedQuorumTicksMax) return false;
    // After a transfer has timed out, a leader must not serve in this term again (`LeadershipTransfer`). A witness
    // never serves anyway, so it keeps its term and tries another transfer.
    this.#needsNewTerm = this.#transfer.expire() && !this.#member.isWitnessItself;
    if (this.#needsNewTerm) return false;
    if (this.#isRetiring && !this.#transfer.isInProgress) return false;
    if (this.#member.isWitnessItself && this.canHelpNobody) return false;
    if (this.#member.isWitnessItself) this.#transfer.start(null);
    this.#reads.expire();
    this.#peers.dropRemoved();
    for (const peer of this.#peers.all) this.#jointConsensus.checkCaughtUp(peer);
    this.#continueChange();
    this.#heartbeats.elapse(ticks);
    if (this.#heartbeats.isRoundDue) this.#beginRound();
    return true;
  }

  /** Whether this leadership has ended because a successor was told to campaign, and has not done so in time. */
  get needsNewTerm(): boolean {
    return this.#needsNewTerm;
  }

  /** Whether this witness can't bring any other member up to date. */
  get canHelpNobody(): boolean {
    return this.#peers.allNeedState;
  }

  /** Sends the followers what they are due; once per batch. */
  advance(): void {
    if (this.#reads.wantsRound) this.#beginRound();
    if (this.#peers.all.length === 0) return;
    for (const peer of this.#peers.all) this.#replication.advance(peer);
    this.#heartbeats.notifyCommits(this.#firstOwnIndex);
    this.#transfer.advance();
  }

  /** Returns whether followers are due more entries than one turn may send. */
  endTurn(): boolean {
    let isHeldBack = false;
    for (const peer of this.#peers.all) {
      isHeldBack ||= peer.turn.isHeldBack;
      peer.beginTurn();
    }
    return isHeldBack;
  }

  /** Ends this leadership. */
  end(): void {
    this.#reads.refuseAll();
  }

  onAppendReply(reply: AppendReply): void {
    const peer = this.#noteReply(reply.from, reply.standing);
    if (peer === null || !this.#replication.onReply(peer, reply)) return;
    this.#jointConsensus.checkCaughtUp(peer);
    this.commit();
  }

  onHeartbeatReply(reply: HeartbeatReply): void {
    const peer = this.#noteReply(reply.from, reply.standing);
    if (peer === null || !this.#heartbeats.noteReply(peer, reply.round)) return;
    this.#peers.countQuorums();
    this.#replication.resume(peer);
    this.#admitAbstaining();
    this.#answerReads();
  }

  onReadIndex(context: number): void {
    if (this.#member.isWitnessItself) this.#member.outbox.confirmRead(context, null);
    else this.#reads.ask(context);
  }

  onEntriesRead(input: Input<'entriesRead'>): void {
    const peer = this.#peers.get(input.peer);
    if (peer !== undefined) this.#replication.onRead(peer, input.from, input.entries);
  }

  onSnapshotSent(input: Input<'snapshotSent'>): void {
    const peer = this.#peers.get(input.peer);
    if (peer !== undefined) this.#replication.onSnapshotSent(peer, input.index, input.delivered);
  }

  onPeerUp(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    const next = peer.matchIndex > 0 ? peer.matchIndex + 1 : this.#member.log.lastIndex + 1;
    peer.reset(next);
    this.#heartbeats.send(peer);
  }

  onPeerDown(id: NodeId): void {
    this.#transfer.peerDown(id);
  }

  onTransfer(to: NodeId | null): void {
    this.#transfer.start(to);
  }

  /** Commits what a majority has on disk. This member counts only what its driver has reported as persisted. */
  commit(): void {
    const member = this.#member;
    const { log, term } = member;
    const index = this.#peers.heldByMajority;
    // §5.4.2: a majority commits only entries of the leader's own term, and with them all earlier ones.
    if (index <= member.commitIndex || log.termAt(index) !== term) return;
    const fromOwn = Math.max(member.commitIndex + 1, this.#firstOwnIndex + 1);
    this.#uncommittedBytes -= log.tail.bytesBetween(fromOwn, index);
    assert(this.#uncommittedBytes >= 0, 'each proposal is committed once');
    member.commitTo(index);
    if (!member.isStableVoter) this.#continueChange();
    if (this.#reads.isPending) this.#answerReads();
  }

  /** Followers that keep up need the entries above this index in memory. */
  get neededAbove(): number {
    let needed = Number.MAX_SAFE_INTEGER;
    for (const peer of this.#peers.all)
      if (peer.state === 'replicate' && this.#peers.isAlive(peer) && peer.nextIndex >= this.#member.log.tail.firstIndex)
        needed = Math.min(needed, peer.matchIndex);
    return needed;
  }

  checkInvariants(): void {
    const { log, term, commitIndex, options } = this.#member;
    assert(log.lastTerm === term, 'the log of a leader ends in its term');
    const uncommitted = log.tail.bytesBetween(Math.max(commitIndex, this.#firstOwnIndex) + 1, log.lastIndex);
    assert(uncommitted === this.#uncommittedBytes, 'the uncommitted bytes are counted');
    for (const peer of this.#peers.all) {
      peer.checkInvariants(log.lastIndex, options.inflightAppendsMax);
      assert(peer.commitSent <= commitIndex, 'no follower is told more than is committed');
      assert(peer.contact.ackedRound <= this.#heartbeats.round, 'no follower confirms a round before it begins');
    }
    for (const id of this.#member.others) assert(this.#peers.get(id) !== undefined, 'every member gets the log');
  }

  get #isEnding(): boolean {
    return this.#transfer.isInProgress || this.#isRetiring || this.#member.isWitnessItself;
  }

  /** Why proposals are refused at the moment; null: they are accepted. */
  get #refusal(): ProposeRefusal | null {
    if (this.#member.isWitnessItself) return { reason: 'not-leader', leader: null };
    if (this.#isEnding) return { reason: 'transferring' };
    return this.#peers.hasQuorumWithinElectionTimeout ? null : { reason: 'no-quorum' };
  }

  #append(entry: Entry, canWait = false): void {
    this.#uncommittedBytes += entry.record.length;
    this.#member.log.append(entry, canWait);
  }

  /**
   * Takes the next step of a membership change, whichever leader began it (thesis §4.3). After the last step, a leader
   * without a vote retires.
   */
  #continueChange(): void {
    const member = this.#member;
    if (!member.isConfigurationCommitted || !this.ownTermCommitted || this.#isEnding) return;
    if (this.#jointConsensus.takeNextStep() || member.isVoter(member.id)) return;
    this.#isRetiring = true;
    this.#transfer.start(null);
  }

  #noteReply(id: NodeId, standing: Standing): FollowerProgress | null {
    const peer = this.#peers.get(id);
    if (peer === undefined) return null;
    const isChanged = peer.contact.heardAt !== this.#member.now || peer.standing !== standing;
    const isAdmitted = standing === 'voter' && peer.standing === 'abstaining';
    peer.contact.heardAt = this.#member.now;
    peer.contact.isCurrent = true;
    if (standing === 'abstaining' && peer.abstention.sinceRound === null) {
      if (peer.standing === 'voter') peer.reset(this.#member.log.lastIndex + 1);
      peer.standing = 'abstaining';
      peer.abstention.sinceRound = this.#heartbeats.round;
    } else if (isAdmitted) {
      peer.standing = 'voter';
      peer.abstention.sinceRound = null;
      peer.abstention.admitIndex = null;
    }
    if (isChanged) this.#peers.countQuorums();
    if (isAdmitted) this.commit();
    return peer;
  }

  /** Gives abstaining members the index from which they may vote again. `FollowerState` explains why this is safe. */
  #admitAbstaining(): void {
    if (!this.ownTermCommitted) return;
    for (const peer of this.#peers.all) {
      if (peer.abstention.sinceRound === null || peer.abstention.admitIndex !== null) continue;
      if (this.#peers.isRoundConfirmed(peer.abstention.sinceRound + 1))
        peer.abstention.admitIndex = this.#member.log.lastIndex;
    }
  }

  #beginRound(): void {
    this.#heartbeats.beginRound(this.#reads.isPending || !this.isInContact);
    this.#reads.roundBegins(this.#heartbeats.round);
    this.#answerReads();
  }

  #answerReads(): void {
    if (!this.ownTermCommitted) return;
    this.#reads.answer((round) => this.#peers.isRoundConfirmed(round));
  }
}
