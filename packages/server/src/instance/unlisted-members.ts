import type { NodeSettings } from '@lockstep/config';
import { formatAddress } from '@lockstep/kernel';
import type { AlarmCondition } from '@lockstep/node';
import type { ReplicatedLogStatus } from '@lockstep/raft-log';

/**
 * Returns an alarm if the broker has several members, but `cluster.members` in this node's file lists only the node
 * itself. With such a file, a node with an empty disk founds a new broker, unless a member calls it within a second. So
 * if this node lost its disk while the others are down, it would serve clients without any messages.
 *
 * Standby members do not count, and the remedy leaves them out of the list, because a restored node would add the
 * members in its file as voters.
 */
export function unlistedMemberAlarms(
  { members: listed, witness }: Pick<NodeSettings['cluster'], 'members' | 'witness'>,
  { node, members, removed }: Pick<ReplicatedLogStatus, 'node' | 'members' | 'removed'>,
): readonly AlarmCondition[] {
  // A witness founds no broker alone.
  if (listed.length > 1 || witness === true || removed) return [];
  const named = members.filter(({ id, part }) => id === node || part !== 'standby');
  if (named.every(({ id }) => id === node)) return [];
  const list = named.map(({ id, address }) => `${id}=${address === null ? 'HOST:PORT' : formatAddress(address)}`);
  return [
    {
      code: 'members-unlisted',
      severity: 'warning',
      about: 'cluster.members',
      reason: `\`cluster.members\` of node ${node} lists no other member: if the node lost its disk while the others are unreachable, it would found a new, empty broker`,
      remedy: `list the members there and reload the node, or restart it with \`--members ${list.join(',')}\``,
    },
  ];
}
