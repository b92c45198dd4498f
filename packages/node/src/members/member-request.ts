import { formatAddress, isLoopback } from '@lockstep/kernel';
import type { Address, NodeId } from '@lockstep/kernel';
import type { MemberChangeResult, MembershipChange, ReplicatedLogStatus } from '@lockstep/raft-log';

export type MembersChange =
  /** Adds a member, or changes the address of an existing one, which keeps its role. */
  | {
      readonly type: 'add';
      readonly id: NodeId;
      readonly address: Address;
      readonly witness: boolean;
      readonly standby?: boolean;
    }
  | { readonly type: 'remove'; readonly id: NodeId }
  /** A learner gets a vote as soon as it has caught up. */
  | { readonly type: 'promote'; readonly id: NodeId };

type Refusal = Extract<MemberChangeResult, { readonly done: false }>;

/**
 * Converts an operator's request to a change of the log's configuration. `proven`: members authenticate each other, so
 * addresses beyond loopback are allowed.
 */
export function membershipChange(
  change: MembersChange,
  { members, raft }: Pick<ReplicatedLogStatus, 'members' | 'raft'>,
  proven: boolean,
): MembershipChange | Refusal {
  if (change.type === 'remove') return { remove: [change.id] };
  if (change.type === 'promote') return { promote: [change.id] };
  const { id, address, witness, standby = false } = change;
  const text = formatAddress(address);
  if (!proven && !isLoopback(address.host)) {
    const hint = 'configure cluster.secretFile or cluster.tls on all nodes first';
    return refusal(`${text} is beyond loopback, where anybody could pose as a member: ${hint}`);
  }
  const agreed = raft?.configuration.configuration.addresses;
  // The addresses in the log count. This node's own configuration may give it another address for a member.
  const addressOf = ({ id: member, address: seen }: (typeof members)[number]): string | undefined =>
    agreed === undefined ? (seen === null ? undefined : formatAddress(seen)) : agreed[member];
  const holder = members.find((member) => addressOf(member) === text);
  if (holder !== undefined && holder.id !== id) return refusal(`${text} is already the address of node ${holder.id}`);
  const known = members.find((member) => member.id === id);
  if (known === undefined) return { add: [{ id, role: standby ? 'standby' : 'voter', witness, address: text }] };
  if (holder === known) return refusal(`node ${id} is already a member, at ${text}`);
  const isWitness = known.part === 'witness' || raft?.configuration.configuration.witnesses?.includes(id) === true;
  if ((witness && !isWitness) || (standby && known.part !== 'standby'))
    return refusal(`node ${id} is already a member, and keeps its role: to give it another one, remove it first`);
  return { addresses: { [id]: text } };
}

function refusal(reason: string): Refusal {
  return { done: false, why: 'refused', reason };
}
