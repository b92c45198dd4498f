import type { Disk } from '@lockstep/kernel';
import { isJoint, membersOf } from '../../node/index.ts';
import type { ConfigurationAt } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { Identity } from '../storage-types.ts';
import { parseCheckedJson, readFile, writeCheckedJson } from './files.ts';
import { refuseNewer } from './newer-format-error.ts';

export const identityPath = 'identity.json';
export const identityVersion = 2;

/**
 * Null when there is none. `names`: those in the data directory, if the caller has listed them.
 * @throws CorruptionError, NewerFormatError
 */
export async function readIdentity(
  disk: Pick<Disk, 'list' | 'open'>,
  names?: readonly string[],
): Promise<Identity | null> {
  if (!(names ?? (await disk.list('.'))).includes(identityPath)) return null;
  const identity = parseCheckedJson(await readFile(disk, identityPath), 'identity') as Identity | null;
  if (identity === null) throw new CorruptionError(identityPath, 0, 'its checksum does not match its content');
  refuseNewer(identityPath, 'identity format', identity.formatVersion, identityVersion);
  return identity;
}

/** The identity is on disk when this resolves. A crash leaves the previous one or this one. */
export function writeIdentity(disk: Disk, identity: Identity): Promise<void> {
  return writeCheckedJson(disk, identityPath, 'identity', identity);
}

/**
 * Returns the identity with the members of a committed configuration, or null when the identity already has them or the
 * change is not complete (joint consensus).
 *
 * The identity keeps the members so that they survive damage. The snapshot may be the only other file that lists them.
 * If it becomes unreadable, the node must still know whether it is the only member, or has other members to ask.
 *
 * The configuration may not name this node, because the node has been removed or is about to be added. If the node is a
 * witness, the identity still lists it as one, because its disk holds no state.
 */
export function identityWithMembers(identity: Identity, { index, configuration }: ConfigurationAt): Identity | null {
  const members = membersOf(configuration);
  if (identity.state !== 'founded' || isJoint(configuration) || members.length === 0) return null;
  const before = identity.witnesses ?? [];
  const unnamed = before.filter((id) => id === identity.node && !members.includes(id));
  const witnesses = [...configuration.witnesses, ...unnamed];
  if (isSameSet(members, identity.members) && isSameSet(witnesses, before)) return null;
  return { ...identity, formatVersion: 2, members, membersAt: index, witnesses };
}

function isSameSet(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id));
}
