import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { isJoint, membersOf, withStandby } from './configuration.ts';
import type { Configuration } from './configuration.ts';
import type { FollowerProgress } from './follower-progress.ts';
import type { Member } from './member.ts';
import type { Peers } from './peers.ts';
import type { ChangeRefusal, Entry, MembershipChange } from './types.ts';

/**
 * Changes the membership on a leader (thesis §4.3). Each step is a configuration entry, and the next one follows when
 * it is committed. `MembershipChange` describes the steps.
 */
export class JointConsensus {
  readonly #member: Member;
  readonly #peers: Readonly<Peers>;
  readonly #append: (entry: Entry) => void;

  constructor(member: Member, peers: Readonly<Peers>, append: (entry: Entry) => void) {
    this.#member = member;
    this.#peers = peers;
    this.#append = append;
  }

  /**
   * Returns the index of the first entry of the change. `ownTermCommitted`: the leader has committed an entry of its
   * term.
   */
  begin(change: MembershipChange, ownTermCommitted: boolean): number | ChangeRefusal {
    const { configuration, isConfigurationCommitted } = this.#member;
    const isIdle = isConfigurationCommitted && !isJoint(configuration.configuration);
    // Thesis §4.1: one change at a time.
    if (!isIdle || !ownTermCommitted) return { reason: 'change-under-way' };
    const next = changeConfiguration(configuration.configuration, change);
    if (typeof next === 'string') return { reason: 'invalid', detail: next };
    if (!this.#peers.couldDecide(next)) return { reason: 'no-quorum-after-change' };
    const { demote = [] } = change;
    if (demote.length > 0) {
      if (!this.#isReady(next)) return { reason: 'not-caught-up' };
      return this.#appendConfiguration(withStandby(enterJoint(next), [...(next.standby ?? []), ...demote]));
    }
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
    const { log, now, options } = this.#member;
    // Only learners need to catch up.
    if (this.#member.configuration.configuration.learners.length === 0) return;
    peer.checkCaughtUp(log.lastIndex, now, options.electionTicks);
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
    assert(this.#member.isConfigurationCommitted, 'the previous configuration is committed before the next is added');
    const index = log.lastIndex + 1;
    this.#append(options.makeConfigurationEntry(index, term, configuration));
    this.#peers.sync();
    return index;
  }
}

/**
 * Applies a requested change to the configuration. Returns a text if the change is invalid. The voters stay the same at
 * first: new ones go into `votersNext`, and `enterJoint` and `leaveJoint` complete the change later.
 */
export function changeConfiguration(configuration: Configuration, change: MembershipChange): Configuration | string {
  const { add = [], remove = [], promote = [], demote = [], addresses = {}, level = configuration.level } = change;
  const members = membersOf(configuration);
  const named = [...add.map(({ id }) => id), ...remove, ...promote, ...demote];
  const duplicate = named.find((id, at) => named.indexOf(id) !== at);
  if (duplicate !== undefined) return `member ${duplicate} is named twice`;
  const present = add.find(({ id }) => members.includes(id));
  if (present !== undefined) return `${present.id} is already a member`;
  const unknown = [...remove, ...promote].find((id) => !members.includes(id));
  if (unknown !== undefined) return `${unknown} is not a member`;
  const notLearner = promote.find((id) => !configuration.learners.includes(id));
  if (notLearner !== undefined) return `${notLearner} is not a learner`;
  const notVoter = demote.find((id) => !configuration.voters.includes(id));
  if (notVoter !== undefined) return `${notVoter} is not a voter`;
  const stays = (id: NodeId): boolean => !remove.includes(id);
  const intended = configuration.votersNext.length > 0 ? configuration.votersNext : configuration.voters;
  const voters = [
    ...intended.filter((id) => stays(id) && !demote.includes(id)),
    ...add.filter(({ role }) => role === 'voter').map(({ id }) => id),
    // A promoted learner may be in `votersNext` already, from an earlier change. It must not be listed twice.
    ...promote.filter((id) => !intended.includes(id)),
  ];
  const witnesses = [...configuration.witnesses, ...add.filter(({ witness }) => witness).map(({ id }) => id)];
  const votingWitnesses = voters.filter((id) => witnesses.includes(id));
  if (voters.length === 0) return 'the cluster would have no voters';
  if (votingWitnesses.length * 2 >= voters.length) return 'at least half of the voters would be witnesses';
  if (level < configuration.level) return `level ${configuration.level} is in use and can't be lowered`;
  const notMember = Object.keys(addresses).find((id) => !members.includes(id as NodeId));
  if (notMember !== undefined) return `${notMember} is not a member`;
  const learners = [...configuration.learners.filter(stays), ...add.map(({ id }) => id)];
  const added = Object.fromEntries(add.map(({ id, address }) => [id, address]));
  const next = {
    ...configuration,
    votersNext: sameMembers(voters, configuration.voters) ? [] : voters,
    learners,
    witnesses,
    addresses: { ...configuration.addresses, ...added, ...addresses },
    level,
  };
  const standby = [
    ...(configuration.standby ?? []).filter((id) => !promote.includes(id)),
    ...add.filter(({ role }) => role === 'standby').map(({ id }) => id),
  ];
  return removeFormerMembers(withStandby(next, standby));
}

/** Learners that will vote once they have caught up. */
function findJoiningLearners({ votersNext, learners }: Configuration): readonly NodeId[] {
  return votersNext.filter((id) => learners.includes(id));
}

/** Enters the joint configuration C_old,new (thesis §4.3). Leaving voters stay members until it ends. */
function enterJoint(configuration: Configuration): Configuration {
  const { voters, votersNext } = configuration;
  const learners = configuration.learners.filter((id) => !votersNext.includes(id));
  return { ...configuration, voters: votersNext, votersOutgoing: voters, votersNext: [], learners };
}

/** Enters the final configuration C_new (thesis §4.3). */
function leaveJoint(configuration: Configuration): Configuration {
  const { votersOutgoing, standby = [] } = configuration;
  const learners = [...configuration.learners, ...votersOutgoing.filter((id) => standby.includes(id))];
  return removeFormerMembers({ ...configuration, votersOutgoing: [], learners });
}

/** Removes data about former members. */
function removeFormerMembers(configuration: Configuration): Configuration {
  const members = membersOf(configuration);
  const isMember = (id: string): boolean => members.includes(id as NodeId);
  const addresses = Object.entries(configuration.addresses).filter(([id]) => isMember(id));
  return {
    ...withStandby(configuration, configuration.standby?.filter(isMember) ?? []),
    witnesses: configuration.witnesses.filter(isMember),
    addresses: Object.fromEntries(addresses),
  };
}

function sameMembers(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id));
}
