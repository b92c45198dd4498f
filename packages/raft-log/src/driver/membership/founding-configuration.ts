import { formatAddress } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { configurationOf, membersOf } from '../../node/index.ts';
import type { Configuration, RecoveredLog } from '../../node/index.ts';
import type { MemberAddress, ReplicatedLogOptions } from '../replicated-log-options.ts';
import type { Identity } from '../storage-types.ts';
import type { Storage } from '../storage/storage.ts';
import type { StateMachine } from '../types.ts';

/**
 * The configuration while the log holds none: the founding members, or no members on a node that has joined a cluster.
 */
export function foundingConfiguration(identity: Identity | null, configured: readonly MemberAddress[]): Configuration {
  const members = identity?.members ?? [];
  const witnesses = (identity?.witnesses ?? []).filter((id) => members.includes(id));
  const of = (id: NodeId): MemberAddress | undefined => configured.find((one) => one.id === id);
  const addresses = members.flatMap((id) => {
    const found = of(id);
    return found === undefined ? [] : [[id, formatAddress(found.address)] as const];
  });
  return { ...configurationOf(members), witnesses, addresses: Object.fromEntries(addresses) };
}

/** The configuration in use at the end of the recovered log. */
export function recoveredConfiguration(
  recovered: RecoveredLog,
  identity: Identity | null,
  configured: readonly MemberAddress[],
): Configuration {
  return recovered.configurations.at(-1)?.configuration ?? foundingConfiguration(identity, configured);
}

/**
 * Whether this node runs without a state machine. This is fixed when the node becomes a member; until then the
 * operator's setting applies.
 */
export function isWitness(
  { node, witness = false }: Pick<ReplicatedLogOptions, 'node' | 'witness'>,
  { recovered, identity }: Pick<Storage, 'recovered' | 'identity'>,
): boolean {
  const found = recovered.configurations.at(-1)?.configuration;
  if (found !== undefined && membersOf(found).includes(node)) return found.witnesses.includes(node);
  return identity === null ? witness : (identity.witnesses?.includes(node) ?? false);
}

/** The state machine of a witness ignores all commands, and only reports leadership changes to the real one. */
export function chooseStateMachine(options: ReplicatedLogOptions, storage: Storage): StateMachine {
  if (!isWitness(options, storage)) return options.machine;
  return {
    apply: (commands) => commands.length,
    snapshot: () => [],
    restore: () => ({ write() {}, finish() {} }),
    leadershipChanged: (leadership) => options.machine.leadershipChanged(leadership),
  };
}
