import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { Member } from './member.ts';
import type { PreVoteReply, PreVoteRequest, VoteReply, VoteRequest } from './messages.ts';

/**
 * Ticks between the campaigns of members that are neighbours in rank, when the leader is known to be dead. Long enough
 * for an election on a LAN.
 */
const staggerTicks = 2;
/** Ticks for which a member that has granted a pre-vote does not campaign itself. */
const yieldTicks = 3;
/** After this many failed attempts in a row, the normal election timeout applies again. */
const quickTriesMax = 4;
/**
 * Number of election timeouts for which a witness does not campaign after it has led and could bring no other voter up
 * to date (`LeaderState.canHelpNobody`).
 */
const standBackTimeouts = 4;

/**
 * Decides when this member campaigns, which candidate it votes for, and whether it has won (Raft §5.2, §5.4.1;
 * pre-vote: thesis §9.6).
 *
 * A candidate first asks whether it could win (pre-vote), which changes no state anywhere. So a member that was cut
 * off, or that alone lost contact with the leader, disturbs nobody. Then it votes for itself and requests votes. The
 * requests leave only when its own vote and its whole log are on disk, because the others judge that log, and its own
 * vote counts from then on.
 *
 * A member votes even for a candidate that is not in its configuration, because the candidate may have been added by an
 * entry that the voter lacks (thesis §4.2.2). A candidate ignores votes of members that are not voters in its own
 * configuration.
 *
 * The survivors of a dead leader must not split their votes. So they campaign in order of rank, and a member that has
 * granted a pre-vote waits a little. Failed attempts are repeated after a short random delay, since there is no leader
 * to disturb; the delay grows.
 *
 * A leader that heard from this member just before the member restarted still counts it towards a majority, and serves.
 * So for `ledTicks` after its start, a member behaves as if it had just heard from a leader, unless all possible
 * leaders are known to be dead.
 */
export class Elections {
  readonly #member: Member;
  /** Called at once when the election is won, with the voters that have elected this member. */
  readonly #won: (voters: ReadonlySet<NodeId>) => void;
  #phase: 'none' | 'preVote' | 'vote' = 'none';
  readonly #granted = new Set<NodeId>();
  readonly #rejected = new Set<NodeId>();
  #transfer = false;
  #requestsHeld = false;
  /** When to campaign if no leader is heard before. */
  #campaignAt: number;
  /** Chosen at random for each period as a follower. */
  #timeout: number;
  #tries = 0;
  #leaderHeardAt = 0;
  /** Until then, a leader unknown to this member may still count it as a follower from before its restart. */
  readonly #countedUntil: number;
  /** Until then, this member does not campaign by itself. */
  #standsBackUntil = 0;
  /**
   * A pre-vote request that arrived while the leader was still heard. If this member learns soon afterwards that the
   * leader is dead, it grants this request first.
   */
  #deferred: PreVoteRequest | null = null;
  #deferredAt = 0;

  constructor(member: Member, won: (voters: ReadonlySet<NodeId>) => void) {
    this.#member = member;
    this.#won = won;
    this.#timeout = member.electionTimeout();
    // A single voter has nobody to wait for.
    this.#campaignAt = member.isAlone ? 0 : this.#timeout;
    if (member.options.isNewCluster === true) this.#campaignInTurn();
    this.#countedUntil = member.term > 0 ? (member.options.ledTicks ?? 0) : 0;
  }

  /** Ends any campaign, because this member follows again. */
  reset(): void {
    this.#phase = 'none';
    this.#requestsHeld = false;
    this.#timeout = this.#member.electionTimeout();
    this.#campaignAt = this.#member.now + this.#timeout;
  }

  onLeaderHeard(): void {
    this.#tries = 0;
    this.#deferred = null;
    this.#leaderHeardAt = this.#member.now;
    this.#campaignAt = this.#leaderHeardAt + this.#timeout;
  }

  /** Whether this member has a leader and has heard from it within two heartbeats. */
  get isLeaderHeard(): boolean {
    const { leader, now, options } = this.#member;
    return leader !== null && now - this.#leaderHeardAt <= 2 * options.heartbeatTicks;
  }

  /** Advances time on members that do not lead; `member.now` already includes `ticks`. `unread`: see `RaftInput`. */
  tick(ticks: number, unread: number): void {
    const { now, options } = this.#member;
    // After a stall, the leader's messages may still be in the sockets. They are processed first.
    if (ticks > options.heartbeatTicks) this.#campaignAt = Math.max(this.#campaignAt, now + 1);
    if (now - unread >= this.#campaignAt) this.campaign();
  }

  onPeerDown(peer: NodeId): void {
    const member = this.#member;
    const candidateDied = member.leader === null && this.#phase === 'none' && member.votedFor === peer;
    if (member.leader === peer || (candidateDied && !this.#mayBeCounted(null))) {
      member.leader = null;
      this.#tries = 0;
      const deferred = this.#deferred;
      this.#deferred = null;
      const waiting = deferred !== null && member.now - this.#deferredAt < member.options.electionTicks;
      if (waiting && deferred.from !== peer && deferred.term > member.term) {
        this.onPreVoteRequest(deferred);
        this.#campaignAt = Math.min(this.#campaignAt, member.now + yieldTicks + this.#randomStagger());
      } else {
        this.#campaignByRank();
      }
    } else if (this.#phase !== 'none') {
      this.#retrySoonIfLost();
    }
  }

  /** Repeats the request to that member, because it may have been lost. */
  onPeerUp(peer: NodeId): void {
    if (this.#phase === 'none' || this.#requestsHeld || this.#granted.has(peer)) return;
    this.#request(peer);
  }

  /** Counts this member's own vote once it is on disk. */
  onPersisted(): void {
    const { durable, id, term } = this.#member;
    if (this.#phase !== 'vote' || durable.term !== term || durable.votedFor !== id) return;
    this.#requestsHeld = false;
    this.#grant(id);
  }

  /**
   * Campaigns at the leader's request (thesis §3.10): without a pre-vote, and the others vote although they hear a
   * leader.
   */
  onTimeoutNow(): void {
    if (!this.#mayCampaign || this.#member.isWitness(this.#member.id)) return;
    this.#transfer = true;
    this.#campaignForVotes();
  }

  onPreVoteRequest(request: PreVoteRequest): void {
    const member = this.#member;
    const upToDate = member.log.isUpToDate(request.lastIndex, request.lastTerm);
    const votes = member.standing === 'voter' && request.term > member.term;
    const leaderHeard = this.#hearsLeaderOtherThan(request.from);
    if (votes && upToDate && leaderHeard && member.role === 'follower') {
      this.#deferred = request;
      this.#deferredAt = member.now;
    }
    const granted = votes && upToDate && !leaderHeard;
    const term = granted ? request.term : member.term;
    member.outbox.sendNow({ type: 'preVoteReply', from: member.id, to: request.from, term, granted });
    if (granted) this.#campaignAt = Math.max(this.#campaignAt, member.now + yieldTicks);
    if (!upToDate && !leaderHeard) this.#campaignInstead();
  }

  /** `request.term` equals this member's term. */
  onVoteRequest(request: VoteRequest): void {
    const member = this.#member;
    const upToDate = member.log.isUpToDate(request.lastIndex, request.lastTerm);
    const free = member.votedFor === request.from || (member.votedFor === null && member.leader === null);
    const granted = member.standing === 'voter' && free && upToDate;
    const reply = { type: 'voteReply', from: member.id, to: request.from, term: member.term, granted } as const;
    if (granted) {
      member.voteFor(request.from);
      member.role = 'follower';
      this.#phase = 'none';
      this.#campaignAt = member.now + this.#timeout;
    }
    member.outbox.sendAfterPersist(reply);
    if (!upToDate && member.leader === null) this.#campaignInstead();
  }

  /**
   * Whether to ignore a candidate because this member hears a leader (thesis §4.2.3), unless that leader has requested
   * the election.
   */
  ignoresCandidate(request: VoteRequest): boolean {
    return !request.transfer && this.#hearsLeaderOtherThan(request.from);
  }

  onPreVoteReply(reply: PreVoteReply): void {
    if (this.#phase !== 'preVote') return;
    if (!reply.granted) this.#reject(reply.from);
    else if (reply.term === this.#member.term + 1) this.#grant(reply.from);
  }

  onVoteReply(reply: VoteReply): void {
    if (this.#phase !== 'vote') return;
    if (reply.granted) this.#grant(reply.from);
    else this.#reject(reply.from);
  }

  /** Campaigns again soon, because a later term has ended this member's campaign and has no leader yet. */
  retrySoon(): void {
    this.#campaignAt = Math.min(this.#campaignAt, this.#member.now + this.#retryDelay());
  }

  /** Stops campaigning for a while, because this witness has led and could bring no other voter up to date. */
  pauseCampaigns(): void {
    const { now, options } = this.#member;
    this.#standsBackUntil = now + standBackTimeouts * options.electionTicks;
  }

  get isCampaigning(): boolean {
    return this.#phase !== 'none';
  }

  #hearsLeaderOtherThan(candidate: NodeId): boolean {
    const { leader, now, options, id } = this.#member;
    if (leader === null) return this.#mayBeCounted(candidate);
    if (leader === candidate) return false;
    return leader === id || now - this.#leaderHeardAt < options.electionTicks;
  }

  /** Whether a leader other than the candidate may count this member as its follower. */
  #mayBeCounted(candidate: NodeId | null): boolean {
    const { now, others, dead } = this.#member;
    return now < this.#countedUntil && others.some((peer) => peer !== candidate && !dead.has(peer));
  }

  /**
   * Called for a candidate whose log is older than this member's. That candidate can't get this member's vote, so this
   * member campaigns itself.
   */
  #campaignInstead(): void {
    if (this.#phase === 'none' && this.#member.role !== 'leader') this.campaign();
  }

  #campaignByRank(): void {
    if (this.#rank === 0) this.campaign();
    else this.#campaignInTurn();
  }

  /** Campaigns after the living members of a lower rank have had time for it. */
  #campaignInTurn(): void {
    const rank = this.#rank;
    if (rank < 0) return;
    const turn = this.#member.now + staggerTicks * rank + this.#randomStagger();
    this.#campaignAt = Math.min(this.#campaignAt, turn);
  }

  /** This member's place among the living voters, of which witnesses come last; -1: it has none. */
  get #rank(): number {
    const member = this.#member;
    const able = member.members.filter((peer) => member.isVoter(peer) && !member.dead.has(peer));
    const isWitness = (peer: NodeId): boolean => member.isWitness(peer);
    return [...able.filter((peer) => !isWitness(peer)), ...able.filter(isWitness)].indexOf(member.id);
  }

  #randomStagger(): number {
    return this.#member.options.random.below(staggerTicks);
  }

  /** Begins a campaign now, if this member may lead. */
  campaign(): void {
    const member = this.#member;
    this.#timeout = member.electionTimeout();
    this.#campaignAt = member.now + this.#timeout;
    if (!this.#mayCampaign) {
      member.leader = null;
      return;
    }
    this.#tries += 1;
    this.#transfer = false;
    // Thesis §9.6: a candidate asks whether it could win before it enters a new term.
    this.#beginPhase('preVote');
    for (const peer of member.others) this.#request(peer);
    this.#grant(member.id);
  }

  /** Learners and removed members would only disturb (thesis §4.2.3). */
  get #mayCampaign(): boolean {
    const { now, standing, canLead } = this.#member;
    return standing === 'voter' && canLead && now >= this.#standsBackUntil;
  }

  #campaignForVotes(): void {
    const member = this.#member;
    member.enterTerm(member.term + 1, member.id);
    this.#beginPhase('vote');
    this.#requestsHeld = true;
    this.#campaignAt = member.now + member.electionTimeout();
    for (const peer of member.others) this.#request(peer);
  }

  #beginPhase(phase: 'preVote' | 'vote'): void {
    assert(this.#member.role !== 'leader', 'a leader steps down before it campaigns');
    assert(this.#member.standing === 'voter', 'an abstaining member does not campaign');
    this.#phase = phase;
    this.#requestsHeld = false;
    this.#granted.clear();
    this.#rejected.clear();
    this.#member.role = 'candidate';
    this.#member.leader = null;
  }

  #request(to: NodeId): void {
    const { id: from, log, outbox, term } = this.#member;
    const { lastIndex, lastTerm } = log;
    if (this.#phase === 'preVote') {
      outbox.sendNow({ type: 'preVoteRequest', from, to, term: term + 1, lastIndex, lastTerm });
    } else {
      const transfer = this.#transfer;
      outbox.sendAfterPersist({ type: 'voteRequest', from, to, term, lastIndex, lastTerm, transfer });
    }
  }

  #grant(voter: NodeId): void {
    this.#rejected.delete(voter);
    this.#granted.add(voter);
    if (!this.#member.majorities.agree((id) => this.#granted.has(id))) return;
    if (this.#phase === 'preVote') {
      this.#campaignForVotes();
      return;
    }
    // Replies may arrive before the driver reports this member's own vote as persisted. Leadership waits for that.
    if (!this.#granted.has(this.#member.id)) return;
    this.#phase = 'none';
    this.#tries = 0;
    this.#won(this.#granted);
  }

  #reject(voter: NodeId): void {
    if (this.#granted.has(voter)) return;
    this.#rejected.add(voter);
    this.#retrySoonIfLost();
  }

  /**
   * Retries soon if the remaining votes can't make a majority. The phase stays open: members that have refused may
   * still notice the leader's death and grant their vote.
   */
  #retrySoonIfLost(): void {
    const { majorities, dead } = this.#member;
    const couldGrant = (id: NodeId): boolean => this.#granted.has(id) || (!this.#rejected.has(id) && !dead.has(id));
    if (!majorities.agree(couldGrant)) this.retrySoon();
  }

  #retryDelay(): number {
    const { random } = this.#member.options;
    if (this.#tries > quickTriesMax) return this.#member.electionTimeout();
    return 1 + random.below(2 ** this.#tries);
  }
}
