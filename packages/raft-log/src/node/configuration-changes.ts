import type { NodeId } from '@lockstep/kernel';
import { membersOf } from './configuration.ts';
import type { Configuration } from './configuration.ts';
import type { MembershipChange } from './types.ts';

/**
 * Applies a requested change to the configuration. Returns a text if the change is invalid. The voters stay the same at
 * first: new ones go into `votersNext`, and `enterJoint` and `leaveJoint` complete the change later.
 */
export function changeConfiguration(configuration: Configuration, change: MembershipChange): Configuration | string {
  const { add = [], remove = [], promote = [], addresses = {}, level = configuration.level } = change;
  const members = membersOf(configuration);
  const named = [...add.map(({ id }) => id), ...remove, ...promote];
  const duplicate = named.find((id, at) => named.indexOf(id) !== at);
  if (duplicate !== undefined) return `member ${duplicate} is named twice`;
  const present = add.find(({ id }) => members.includes(id));
  if (present !== undefined) return `${present.id} is already a member`;
  const unknown = [...remove, ...promote].find((id) => !members.includes(id));
  if (unknown !== undefined) return `${unknown} is not a member`;
  const notLearner = promote.find((id) => !configuration.learners.includes(id));
  if (notLearner !== undefined) return `${notLearner} is not a learner`;
  const stays = (id: NodeId): boolean => !remove.includes(id);
  const intended = configuration.votersNext.length > 0 ? configuration.votersNext : configuration.voters;
  const voters = [
    ...intended.filter(stays),
    ...add.filter(({ role }) => role === 'voter').map(({ id }) => id),
    // Members that are already waited for stay in the list.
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
  return removeFormerMembers(next);
}

/** Learners that will vote once they have caught up. */
export function findJoiningLearners({ votersNext, learners }: Configuration): readonly NodeId[] {
  return votersNext.filter((id) => learners.includes(id));
}

/** Enters the joint configuration C_old,new (thesis §4.3). Leaving voters stay members until it ends. */
export function enterJoint(configuration: Configuration): Configuration {
  const { voters, votersNext } = configuration;
  const learners = configuration.learners.filter((id) => !votersNext.includes(id));
  return { ...configuration, voters: votersNext, votersOutgoing: voters, votersNext: [], learners };
}

/** Enters the final configuration C_new (thesis §4.3). */
export function leaveJoint(configuration: Configuration): Configuration {
  return removeFormerMembers({ ...configuration, votersOutgoing: [] });
}

/** Removes data about former members. */
function removeFormerMembers(configuration: Configuration): Configuration {
  const members = membersOf(configuration);
  const isMember = (id: string): boolean => members.includes(id as NodeId);
  const addresses = Object.entries(configuration.addresses).filter(([id]) => isMember(id));
  return {
    ...configuration,
    witnesses: configuration.witnesses.filter(isMember),
    addresses: Object.fromEntries(addresses),
  };
}

function sameMembers(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id));
}
