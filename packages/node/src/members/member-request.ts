import { formatAddress, isLoopback } from '@lockstep/kernel';
import type { Address, NodeId } from '@lockstep/kernel';
import { followsLog } from '@lockstep/raft-log';
import type {
  LogMemberStatus,
  MemberChangeResult,
  MembershipChange,
  MembersView,
  ReplicatedLogStatus,
} from '@lockstep/raft-log';

export type MembersChange =
  /** Adds a member, or changes the address of a stopped one, which keeps its role. */
  | {
      readonly type: 'add';
      readonly id: NodeId;
      readonly address: Address;
      readonly witness: boolean;
      readonly standby?: boolean;
    }
  /** `others` leave in the same change. */
  | { readonly type: 'remove'; readonly id: NodeId; readonly others?: readonly NodeId[] }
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
  if (change.type === 'remove') return { remove: [change.id, ...(change.others ?? [])] };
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

/**
 * Refuses to give a member another address while it answers. The others would lose their connections to it, and if the
 * broker needs it for its majority, no master could undo the change. Null: the member is stopped.
 */
export function refuseMove(id: NodeId, { confirmed, members }: MembersView): Refusal | null {
  if (!confirmed) {
    const reason = `node ${id} is already a member, and no master can say whether it runs: try again when there is one`;
    return { done: false, why: 'no-leader', reason };
  }
  const { alive, address = null } = members.find((member) => member.id === id) ?? {};
  if (alive !== true) return null;
  const where = address === null ? '' : `, at ${formatAddress(address)}`;
  return refusal(
    `node ${id} is already a member${where}, and it answers: choose another id for a new node, or stop node ${id} before you move it`,
  );
}

/** Adds the witnesses that must leave with these members, because fewer than half of the voters may be witnesses. */
export function withSurplusWitnesses(
  leaving: readonly NodeId[],
  members: readonly LogMemberStatus[],
): readonly NodeId[] {
  const staying = members.filter(({ id }) => !leaving.includes(id));
  const holders = staying.filter(({ part }) => part === 'voter' || part === 'joining');
  const witnesses = staying.filter(({ part }) => part === 'witness').map(({ id }) => id);
  return [...leaving, ...witnesses.slice(Math.max(0, holders.length - 1))];
}

/** If a node that is down and a witness can only leave together, the refusal to remove one of them says so. */
export function withRemovalAdvice(
  result: MemberChangeResult,
  change: MembersChange,
  members: readonly LogMemberStatus[],
): MemberChangeResult {
  if (result.done || (result.why !== 'refused' && result.why !== 'busy')) return result;
  if (change.type !== 'remove' || change.others !== undefined) return result;
  const down = members.filter((one) => one.part === 'voter' && !followsLog(one)).map(({ id }) => id);
  const leaving = withSurplusWitnesses(down, members);
  if (leaving.length === down.length || !leaving.includes(change.id)) return result;
  const advice = `add another node first, or go on with fewer copies: \`lockstep members remove ${leaving.join(' ')}\``;
  return { ...result, reason: `${result.reason}; ${advice}` };
}

function refusal(reason: string): Refusal {
  return { done: false, why: 'refused', reason };
}
