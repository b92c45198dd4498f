// The changes of the configuration that a leader proposes without an operator. Each function returns null if its change
// is not due.
import { formatAddress } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { isJoint, membersOf } from '../../node/index.ts';
import type { Configuration, MembershipChange, RaftStatus } from '../../node/index.ts';
import type { FeatureLevelRange } from '../levels.ts';
import type { MemberDirectory } from './member-directory.ts';

/**
 * The change to the highest feature level that all members support, and at least to the lowest one of this program. It
 * also logs the addresses that the log lacks. `levelsOf`: the levels that a connected member has announced; null: it is not connected.
 */
export function findLevelRaise(
  members: MemberDirectory,
  raft: RaftStatus,
  localLevels: FeatureLevelRange,
  levelsOf: (id: NodeId) => FeatureLevelRange | null,
): MembershipChange | null {
  const { configuration } = raft.configuration;
  if (!raft.configurationCommitted || isJoint(configuration)) return null;
  let level = localLevels.max;
  for (const id of membersOf(configuration)) {
    if (id === members.options.node) continue;
    level = Math.min(level, levelsOf(id)?.max ?? localLevels.min);
  }
  if (level <= configuration.level) return null;
  return { level, addresses: findUnloggedAddresses(members, configuration) };
}

function findUnloggedAddresses(
  members: MemberDirectory,
  configuration: Configuration,
): Readonly<Record<string, string>> {
  const unlogged: Record<string, string> = {};
  for (const id of membersOf(configuration)) {
    const address = members.addressOf(id);
    if (configuration.addresses[id] === undefined && address !== null) unlogged[id] = formatAddress(address);
  }
  return unlogged;
}

/**
 * The change that logs this node's configured address. An operator may give the only member of a cluster a new address,
 * and nodes that join later would still look for that member at the address in the log. In a cluster with other
 * members, a logged address stays, because those members have reached this node there.
 */
export function findOwnAddressCorrection(members: MemberDirectory, raft: RaftStatus): MembershipChange | null {
  const { node, listens, configured } = members.options;
  const { configuration } = raft.configuration;
  if (!listens || !raft.configurationCommitted) return null;
  const own = configured.findLast(({ id }) => id === node);
  if (own === undefined) return null;
  const address = formatAddress(own.address);
  const logged = configuration.addresses[node];
  // The log has no address for this node if an operator adds a second member right after a restore, before the restored
  // node has logged its own address.
  const mayReplace = membersOf(configuration).join() === node || logged === undefined;
  return mayReplace && logged !== address ? { addresses: { [node]: address } } : null;
}
