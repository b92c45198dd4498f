import type { NodeId } from '@lockstep/kernel';
import { Elections } from './elections.ts';
import { FollowerState } from './follower-state.ts';
import { LeaderState } from './leader-state.ts';
import type { Member } from './member.ts';

/**
 * Makes this member follow, campaign or lead (Raft §5.1, figure 4), and enter later terms. Holds the state of each
 * role.
 */
export class RoleTransitions {
  readonly elections: Elections;
  readonly following: FollowerState;
  readonly #member: Member;
  #leadership: LeaderState | null = null;

  constructor(member: Member) {
    this.#member = member;
    this.elections = new Elections(member, (voters) => this.#becomeLeader(voters));
    this.following = new FollowerState(member);
  }

  /** null: this member does not lead. */
  get leadership(): LeaderState | null {
    return this.#leadership;
  }

  /** Begins a campaign or ends the leadership if it is time to. `unread`: see `RaftInput`. */
  tick(ticks: number, unread: number): void {
    this.#member.now += ticks;
    if (this.#leadership === null) this.elections.tick(ticks, unread);
    else if (!this.#leadership.tick(ticks, unread)) {
      const { canHelpNobody, needsNewTerm } = this.#leadership;
      if (canHelpNobody) this.elections.pauseCampaigns();
      this.#becomeFollower(null);
      // The followers vote for their own leader without waiting for an election timeout.
      if (needsNewTerm) this.elections.campaign();
    }
  }

  /** Enters a later term that another member has reached (Raft §5.1). */
  enterLaterTerm(term: number): void {
    if (term <= this.#member.term) return;
    const wasCampaigning = this.elections.isCampaigning;
    this.#member.enterTerm(term, null);
    this.#becomeFollower(null);
    if (wasCampaigning) this.elections.retrySoon();
  }

  /**
   * Handles the fact that `leader` leads `term`, which a message proves. Returns false if this can't be, because this
   * member leads that term.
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
    this.#leadership?.end();
    this.#leadership = null;
    this.#member.log.hurry();
    this.elections.reset();
    this.following.reset();
  }

  #becomeLeader(voters: ReadonlySet<NodeId>): void {
    this.#member.role = 'leader';
    this.#member.leader = this.#member.id;
    this.#leadership = new LeaderState(this.#member, voters);
  }
}
