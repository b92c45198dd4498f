import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { Installation } from './batch.ts';
import type { Member } from './member.ts';
import type { ConfigurationAt } from './configuration.ts';
import { DivergenceError } from './divergence-error.ts';
import { entryKind } from './types.ts';
import type { AppendRequest, Heartbeat, SnapshotShape } from './messages.ts';
import type { Entry } from './types.ts';

/**
 * The follower's side of replication (Raft §5.3): which entries it accepts, what it knows to be committed, and what it
 * acknowledges.
 *
 * **How an abstaining member gets its vote back, and why nothing is lost.** A member whose disk was wiped may have been
 * part of the majority that committed an entry or elected a leader. Let W be the set of k wiped members, and q the
 * quorum of all n members (2q > n). While they abstain, every election and every commit needs q members outside W.
 *
 * (1) *While they abstain, no committed entry is lost.* An entry was committed by q members, so at least q−k members
 * outside W hold it; a new leader is elected by q members outside W. Since (q−k) + q > n−k, at least one voter outside
 * W holds the entry, and the usual argument (§5.4.3) applies. The same count holds for two majorities that elect
 * leaders.
 *
 * (2) *When a wiped member is admitted, its log holds every committed entry that it had acknowledged before the wipe.*
 * Let e be such an entry, committed in term E by a quorum that includes the member before its wipe. The leader L of
 * term T sends `admitIndex` only after a majority M of members that do not abstain, including L, has replied to a round
 * that began after L first heard that the member abstains. Suppose E > T: the leader of E was elected by q members
 * before the wipe, q−k of them outside W. Since (q−k) + |M| > n−k, some member of M had been in term E before it
 * replied to L in term T < E, which is impossible. So E ≤ T, and L holds e: by leader completeness (E < T) or as its
 * own entry (E = T). Its index is at most L's last index at the time when M has replied, and that is `admitIndex`. The
 * follower votes only when its disk agrees with L's log up to there, as proven in term T. (L must also have committed
 * an entry of its own term: a leader that can't commit should not change the set of voters.)
 *
 * (3) *Each process start counts as a new wipe.* At `peerUp`, the leader forgets the match index and the admission of a
 * peer and begins a new round, so nothing granted to one incarnation serves the next. After that, the driver must not
 * deliver messages from an older connection.
 *
 * (4) *Votes before the wipe.* The member may have voted in a term V for a candidate that still counts that vote. In
 * terms up to T this is harmless: the member never votes in a term before T, and in T it counts as having voted for L.
 * If V > T, the candidate is not in M, because it would have replied with V. Two leaders in V would need two candidates
 * with q−1 further voters each, disjoint, among n−1 members. That is impossible for even n, and for n = 3, where M
 * contains all other members. For odd n ≥ 5, it takes a candidate that is cut off while it campaigns, stays so until
 * the wiped member is admitted, and then continues the same campaign. Since a campaign ends at its timeout, the
 * candidate would have to be suspended all that time.
 */
export class FollowerState {
  readonly #member: Member;
  /** The log is known to match the leader's log of this term up to here. Never acknowledge or commit beyond it. */
  #validatedIndex: number;
  /** The term of `#validatedIndex`. */
  #term: number;
  #isAcknowledgementDue = false;
  #admitIndex: number | null = null;
  #install: Installation | null = null;
  #releasedIndex = 0;
  #reportedReleaseIndex = 0;

  constructor(member: Member) {
    this.#member = member;
    this.#validatedIndex = member.commitIndex;
    this.#term = member.term;
  }

  /**
   * Called when this member begins to follow. In a new term, only committed entries are certain to be in the leader's
   * log (leader completeness). In the same term (this member lost contact with its leader, asked for pre-votes, and
   * hears the leader again) the state must stay: the leader does not know that it should send anything again.
   */
  reset(): void {
    if (this.#term === this.#member.term) return;
    this.#term = this.#member.term;
    this.#validatedIndex = this.#member.commitIndex;
    this.#isAcknowledgementDue = false;
    this.#admitIndex = null;
  }

  onAppend(append: AppendRequest): void {
    const { log, commitIndex } = this.#member;
    const { previousIndex, previousTerm, entries } = append;
    this.#checkCommitted(previousIndex, previousTerm, false);
    if (previousIndex < this.#keptIndex) {
      const isPreviousKnown = log.termAt(previousIndex) === previousTerm;
      for (const { index, term } of entries) this.#checkCommitted(index, term, isPreviousKnown);
    }
    // Committed entries match every leader's log, even where this journal no longer knows their terms.
    if (previousIndex > commitIndex && log.termAt(previousIndex) !== previousTerm) {
      this.#reject(append.from, previousIndex, previousTerm);
      return;
    }
    if (!this.#appendEntries(append)) return;
    this.#noteValidated(previousIndex + entries.length);
    // §5.3: the leader's commit index applies only as far as this log is known to match the leader's.
    this.#member.commitTo(Math.min(append.commitIndex, previousIndex + entries.length));
    this.#isAcknowledgementDue = true;
  }

  onHeartbeat(heartbeat: Heartbeat): void {
    const member = this.#member;
    member.commitTo(Math.min(heartbeat.commitIndex, this.#validatedIndex));
    this.#noteReleased(heartbeat.releasedIndex);
    if (heartbeat.admitIndex !== null) this.#admitIndex = heartbeat.admitIndex;
    this.joinIfComplete();
    if (heartbeat.isNotice) return;
    member.outbox.sendNow({
      type: 'heartbeatReply',
      from: member.id,
      to: heartbeat.from,
      term: member.term,
      round: heartbeat.round,
      standing: member.durable.standing,
    });
  }

  /** Installs a snapshot from the leader of this term. A snapshot contains only committed entries. */
  onSnapshot(index: number, term: number, configuration: ConfigurationAt | null): void {
    const { log, commitIndex } = this.#member;
    this.#checkCommitted(index, term, false);
    if (index > commitIndex) {
      if (log.termAt(index) !== term) {
        log.reset(index, term, configuration, commitIndex);
        this.#validatedIndex = index;
        this.#install = { index, term, configuration: log.configurations.current };
      }
      this.#member.commitTo(index);
    }
    this.#noteValidated(Math.max(index, commitIndex));
    this.#isAcknowledgementDue = true;
  }

  /**
   * Installs the shape of a snapshot. A member with a state machine would lose its log this way, so it ignores shapes
   * even if the leader believes it to be a witness.
   */
  onShape({ index, shapeTerm, configuration }: SnapshotShape): void {
    const isInstallable = this.#member.hasNoState && configuration.index <= index;
    if (isInstallable) this.onSnapshot(index, shapeTerm, configuration);
  }

  /** Ends the abstention of a member that holds everything it needs. */
  joinIfComplete(): void {
    const member = this.#member;
    const index = this.#admitIndex;
    if (index === null || member.leader === null || member.standing === 'voter') return;
    if (this.#validatedIndex < index || member.log.persistedIndex < index) return;
    member.becomeVoterUnder(member.leader);
  }

  /** False: `takeInstall`, `takeRelease` and `acknowledge` have nothing for the next batch. */
  get hasWork(): boolean {
    return this.#isAcknowledgementDue || this.#install !== null || this.#releasedIndex > this.#reportedReleaseIndex;
  }

  /** On a witness: the index up to which it may drop its log, if that has risen; otherwise null. */
  takeRelease(): number | null {
    const { log } = this.#member;
    // The witness may know that entries are committed before it has written them. Above `persistedIndex`, its disk then
    // lacks these entries, or still holds the replaced entries of an earlier leader. So the release stops at
    // `persistedIndex`.
    const index = Math.min(this.#releasedIndex, log.persistedIndex);
    if (index <= Math.max(this.#reportedReleaseIndex, log.snapshotIndex)) return null;
    this.#reportedReleaseIndex = index;
    return index;
  }

  takeInstall(): Installation | null {
    const install = this.#install;
    this.#install = null;
    return install;
  }

  get mustAcknowledge(): boolean {
    return this.#isAcknowledgementDue || this.#install !== null;
  }

  /**
   * Sends one acknowledgement for all appends of a turn, once the batch is on disk. `index`: the last index that is on
   * disk with that batch.
   */
  acknowledge(index: number): void {
    if (!this.#isAcknowledgementDue) return;
    const { id: from, leader: to, term, outbox, durable } = this.#member;
    const matchIndex = Math.min(this.#validatedIndex, index);
    this.#isAcknowledgementDue = matchIndex < this.#validatedIndex;
    if (to === null) return;
    outbox.sendAfterPersist({
      type: 'appendReply',
      from,
      to,
      term,
      matchIndex,
      reject: null,
      standing: durable.standing,
    });
  }

  #noteReleased(index: number): void {
    const { commitIndex, hasNoState } = this.#member;
    if (hasNoState) this.#releasedIndex = Math.max(this.#releasedIndex, Math.min(index, commitIndex));
  }

  #noteValidated(index: number): void {
    if (index > this.#validatedIndex) this.#validatedIndex = index;
    assert(this.#validatedIndex <= this.#member.log.lastIndex, 'only entries of the log are validated');
  }

  /** Appends new entries. Returns false, without any change, if no correct leader could send this message. */
  #appendEntries({ entries, previousIndex, term }: AppendRequest): boolean {
    const { log } = this.#member;
    if (!isValidSequence(entries, previousIndex, term)) return false;
    const firstNew = entries.findIndex((entry) => this.#differs(entry));
    if (firstNew === -1) return true;
    const index = entries[firstNew]!.index;
    if (index <= log.lastIndex) this.#truncateFrom(index);
    for (let at = firstNew; at < entries.length; at += 1) log.append(entries[at]!);
    return true;
  }

  #truncateFrom(index: number): void {
    const { log, role, commitIndex } = this.#member;
    assert(role === 'follower', 'a leader never removes entries from its log');
    assert(index > commitIndex, 'a committed entry is never removed');
    log.truncateFrom(index);
    // A term can have two leaders if a member has forgotten its vote, for example because it was started from an old
    // copy of its disk. The second leader may then replace entries that the first one has validated.
    this.#validatedIndex = Math.min(this.#validatedIndex, index - 1);
  }

  /** The entries up to here are known to be committed, by this process or by the one before a restart. */
  get #keptIndex(): number {
    return Math.max(this.#member.commitIndex, this.#member.options.committedIndex ?? 0);
  }

  /**
   * Checks an entry of the leader's log. Every leader has all committed entries (leader completeness), unless a member
   * has lost entries that it had acknowledged. Following such a leader would destroy their last copies. `isFirst`: the
   * logs agree before this entry.
   */
  #checkCommitted(index: number, term: number, isFirst: boolean): void {
    const { log, leader } = this.#member;
    if (term === 0) return;
    const keptIndex = this.#keptIndex;
    const keptTerm = log.termAt(keptIndex) ?? 0;
    // Terms never fall within a log. So even if this member has compacted its entry at `index`, the leader's entry
    // there must not have a later term than the entry at `keptIndex`.
    const ownTerm = index > keptIndex ? 0 : (log.termAt(index) ?? 0);
    const isPossible = index > keptIndex ? term >= keptTerm : ownTerm === 0 ? term <= keptTerm : term === ownTerm;
    if (!isPossible) throw new DivergenceError(leader === null ? [] : [leader], isFirst ? index : null);
  }

  #differs(entry: Entry): boolean {
    const { log, commitIndex } = this.#member;
    return entry.index > commitIndex && log.termAt(entry.index) !== entry.term;
  }

  /**
   * Rejects an append with a hint where the logs may agree: the last entry with at most the given index and term (the
   * fast back-off of thesis §5.3, applied by the follower).
   */
  #reject(to: NodeId, previousIndex: number, previousTerm: number): void {
    const { id: from, term, log, commitIndex, outbox, durable } = this.#member;
    const hintIndex = Math.max(commitIndex, log.lastNotAfter(previousIndex, previousTerm));
    const hintTerm = log.termAt(hintIndex) ?? 0;
    const reject = { previousIndex, hintIndex, hintTerm };
    outbox.sendAfterPersist({
      type: 'appendReply',
      from,
      to,
      term,
      matchIndex: 0,
      reject,
      standing: durable.standing,
    });
  }
}

/**
 * Whether the entries follow `previousIndex` without gaps, have no later term than the sender, and carry a
 * configuration exactly if their kind says so.
 */
function isValidSequence(entries: readonly Entry[], previousIndex: number, term: number): boolean {
  let index = previousIndex;
  for (const entry of entries) {
    index += 1;
    if (entry.index !== index || entry.term > term) return false;
    if ((entry.kind === entryKind.configuration) !== (entry.configuration !== undefined)) return false;
  }
  return true;
}
