import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { Elections } from './elections.ts';
import { FollowerState } from './follower-state.ts';
import { LeaderState } from './leader-state.ts';
import type { Member } from './member.ts';
import type { RaftMessage, VoteRequest } from './messages.ts';

/**
 * Makes this member follow, campaign or lead (Raft §5.1, figure 4), and enter later terms. Holds the state of each
 * role, and dispatches the messages of other members.
 */
export class RoleTransitions {
  readonly elections: Elections;
  readonly following: FollowerState;
  readonly #member: Member;
  /** null: this member does not lead. */
  leadership: LeaderState | null = null;

  constructor(member: Member) {
    this.#member = member;
    this.elections = new Elections(member, (voters) => this.#becomeLeader(voters));
    this.following = new FollowerState(member);
  }

  /** Begins a campaign or ends the leadership if it is time to. `unread`: see `RaftInput`. */
  tick(ticks: number, unread: number): void {
    this.#member.now += ticks;
    if (this.leadership === null) this.elections.tick(ticks, unread);
    else if (!this.leadership.tick(ticks, unread)) {
      const { canHelpNobody, needsNewTerm } = this.leadership;
      if (canHelpNobody) this.elections.pauseCampaigns();
      this.#becomeFollower(null);
      // The leadership has ended only because a transfer has timed out. Followers vote for their own leader without
      // waiting for an election timeout, so this member campaigns at once.
      if (needsNewTerm) this.elections.campaign();
    }
  }

  /** Compares the message's term with this member's, and passes the message to the role that it concerns. */
  receive(message: RaftMessage): void {
    const member = this.#member;
    // The sender need not be a member in this node's configuration, which may be outdated (thesis §4.2.2).
    if (message.to !== member.id || message.from === member.id) return;
    member.dead.delete(message.from);
    if (message.term < member.term) this.#receiveStale(message);
    else this.#dispatch(message);
  }

  /** `message.term` is this member's term or a later one. */
  #dispatch(message: RaftMessage): void {
    const { elections, following } = this;
    switch (message.type) {
      case 'append':
        if (this.acceptLeader(message.from, message.term)) following.onAppend(message);
        break;
      case 'heartbeat':
        if (this.acceptLeader(message.from, message.term)) following.onHeartbeat(message);
        break;
      case 'preVoteRequest':
        elections.onPreVoteRequest(message);
        break;
      case 'preVoteReply':
        // A granted reply names the term of the planned campaign, which no member has entered yet.
        if (!message.granted) this.#enterLaterTerm(message.term);
        elections.onPreVoteReply(message);
        break;
      case 'voteRequest':
        this.#receiveVoteRequest(message);
        break;
      case 'voteReply':
        this.#enterLaterTerm(message.term);
        elections.onVoteReply(message);
        break;
      case 'appendReply':
        this.#enterLaterTerm(message.term);
        this.leadership?.onAppendReply(message);
        break;
      case 'heartbeatReply':
        this.#enterLaterTerm(message.term);
        this.leadership?.onHeartbeatReply(message);
        break;
      case 'shape':
        if (this.acceptLeader(message.from, message.term)) following.onShape(message);
        break;
      case 'timeoutNow':
        if (message.term === this.#member.term && message.from === this.#member.leader) elections.onTimeoutNow();
        break;
    }
  }

  /**
   * Handles a message from an earlier term. Its sender must learn about the later term, or it would wait forever. Late
   * replies are ignored.
   */
  #receiveStale(message: RaftMessage): void {
    const { id: from, term, outbox, durable } = this.#member;
    const to = message.from;
    switch (message.type) {
      case 'append':
      case 'heartbeat':
      case 'shape':
        outbox.sendNow({ type: 'heartbeatReply', from, to, term, round: 0, standing: durable.standing });
        break;
      case 'preVoteRequest':
        outbox.sendNow({ type: 'preVoteReply', from, to, term, granted: false });
        break;
      case 'voteRequest':
        outbox.sendNow({ type: 'voteReply', from, to, term, granted: false });
        break;
      case 'preVoteReply':
        // A voter in an earlier term refuses a pre-vote with its own term, so this refusal is not late, and counts.
        if (!message.granted) this.elections.onPreVoteReply(message);
        break;
      case 'voteReply':
      case 'appendReply':
      case 'heartbeatReply':
      case 'timeoutNow':
        break;
    }
  }

  #receiveVoteRequest(request: VoteRequest): void {
    const { elections } = this;
    if (request.term > this.#member.term) {
      if (elections.ignoresCandidate(request)) return;
      this.#enterLaterTerm(request.term);
    }
    elections.onVoteRequest(request);
  }

  /** Enters a later term that another member has reached (Raft §5.1). */
  #enterLaterTerm(term: number): void {
    if (term <= this.#member.term) return;
    const wasCampaigning = this.elections.isCampaigning;
    this.#member.enterTerm(term, null);
    this.#becomeFollower(null);
    if (wasCampaigning) this.elections.retrySoon();
  }

  /**
   * Handles the fact that `leader` leads `term`, which a message proves. Returns false, and changes nothing, if this
   * member leads that term itself.
   */
  acceptLeader(leader: NodeId, term: number): boolean {
    const member = this.#member;
    if (term === member.term && member.role === 'leader') return false;
    if (term > member.term) member.enterTerm(term, null);
    else if (member.role === 'follower' && member.leader === leader) {
      this.elections.onLeaderHeard();
      return true;
    }
    this.#becomeFollower(leader);
    this.elections.onLeaderHeard();
    return true;
  }

  #becomeFollower(leader: NodeId | null): void {
    this.#member.role = 'follower';
    this.#member.leader = leader;
    this.leadership?.end();
    this.leadership = null;
    this.#member.log.expedite();
    this.elections.reset();
    this.following.reset();
  }

  #becomeLeader(voters: ReadonlySet<NodeId>): void {
    const { id, role, term, durable, majorities } = this.#member;
    assert(role === 'candidate', 'only a candidate becomes the leader');
    assert(durable.term === term && durable.votedFor === id, "a leader's vote for itself is on disk");
    const hasMajority = majorities.agree((voter) => voters.has(voter));
    assert(hasMajority, 'a majority has elected the leader');
    this.#member.role = 'leader';
    this.#member.leader = this.#member.id;
    this.leadership = new LeaderState(this.#member, voters);
  }
}
