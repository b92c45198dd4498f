import type { NodeId } from '@lockstep/kernel';
import { isJoint } from './configuration.ts';
import type { Configuration } from './configuration.ts';
import type { FollowerProgress } from './follower-progress.ts';
import type { Member } from './member.ts';
import { changeConfiguration, enterJoint, findJoiningLearners, leaveJoint } from './configuration-changes.ts';
import type { Peers } from './peers.ts';
import type { ChangeRefusal, Entry, MembershipChange } from './types.ts';

/**
 * Changes the membership on a leader (thesis §4.3). Each step is a configuration entry, and the next one follows when
 * it is committed. `MembershipChange` describes the steps.
 */
export class JointConsensus {
  readonly #member: Member;
  readonly #peers: Peers;
  readonly #append: (entry: Entry) => void;

  constructor(member: Member, peers: Peers, append: (entry: Entry) => void) {
    this.#member = member;
    this.#peers = peers;
    this.#append = append;
  }

  /**
   * Returns the index of the first entry of the change. `ownTermCommitted`: the leader has committed an entry of its
   * term.
   */
  begin(change: MembershipChange, ownTermCommitted: boolean): number | ChangeRefusal {
    const { configuration, isConfigurationCommitted, rules } = this.#member;
    const isSettled = isConfigurationCommitted && !isJoint(configuration.configuration);
    if (!rules.mayChange(isSettled, ownTermCommitted)) return { reason: 'change-under-way' };
    const next = changeConfiguration(configuration.configuration, change);
    if (typeof next === 'string') return { reason: 'invalid', detail: next };
    if (!this.#peers.couldDecide(next)) return { reason: 'no-quorum' };
    return this.#appendConfiguration(this.#isReady(next) ? enterJoint(next) : next);
  }

  /**
   * Takes the next step of a change, whichever leader began it. Returns false if there is none to take now. Call this
   * only when the configuration in use is committed.
   */
  takeNextStep(): boolean {
    const { configuration } = this.#member.configuration;
    if (isJoint(configuration)) this.#appendConfiguration(leaveJoint(configuration));
    else if (this.#isReady(configuration)) this.#appendConfiguration(enterJoint(configuration));
    else return false;
    return true;
  }

  checkCaughtUp(peer: FollowerProgress): void {
    const { log, now, options, rules } = this.#member;
    // Only learners need to catch up.
    if (this.#member.configuration.configuration.learners.length === 0) return;
    peer.checkCaughtUp(log.lastIndex, now, options.electionTicks, rules);
  }

  /** Whether a change of voters has nothing left to wait for. */
  #isReady(configuration: Configuration): boolean {
    const { votersNext } = configuration;
    const canJoin = (id: NodeId): boolean => this.#peers.get(id)?.caughtUp === true && this.#peers.couldVote(id);
    return (
      votersNext.length > 0 &&
      findJoiningLearners(configuration).every(canJoin) &&
      this.#peers.couldDecide(configuration)
    );
  }

  #appendConfiguration(configuration: Configuration): number {
    const { log, options, term } = this.#member;
    const index = log.lastIndex + 1;
    this.#append(options.makeConfigurationEntry(index, term, configuration));
    this.#peers.sync();
    return index;
  }
}
