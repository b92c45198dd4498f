import type { Disk } from '@lockstep/kernel';
import { isJoint, membersOf } from '../../node/index.ts';
import type { ConfigurationAt } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { Identity } from '../storage-types.ts';
import { readHardState } from './hard-state-file.ts';

/**
 * This node's place in its cluster, as far as its own files show it. It decides who can make up for damaged data. The
 * only member is normally also the only voter. A master whose other members are all standby members is the only voter,
 * but not the only member.
 */
export interface OwnPlace {
  /** No other member has a copy of this node's data. */
  readonly isOnlyMember: boolean;
  /** No other member can become the leader, and send this node what it has lost. */
  readonly isOnlyVoter: boolean;
}

/**
 * `configuration` is the newest one that is still readable.
 *
 * A node that has lost its disk passes through old configurations while it catches up. If this node has founded the
 * cluster by itself, or the cluster was restored on it, one of those configurations has no other member. The node is
 * not the only member then: it abstains, and the other members have whatever it finds damaged or missing.
 */
export async function findOwnPlace(
  disk: Disk,
  identity: Identity | null,
  configuration: ConfigurationAt | null,
): Promise<OwnPlace> {
  const place = {
    isOnlyMember: isOnlyMemberIn(identity, configuration),
    isOnlyVoter: identity !== null && isOnlyVoterIn(identity, configuration),
  };
  if (!place.isOnlyMember || identity === null || identity.unfinished !== undefined) return place;
  // A file that can't be read is reported later, when the hard state is opened.
  const stored = await readHardState(disk).catch((error: unknown) => {
    if (error instanceof CorruptionError) return null;
    throw error;
  });
  const isCatchingUp = stored?.state.standing === 'abstaining';
  return isCatchingUp ? { isOnlyMember: false, isOnlyVoter: false } : place;
}

/**
 * Whether the configuration has no member besides this node. The identity's list of members decides instead if it is
 * newer than the configuration, or if there is no configuration.
 */
export function isOnlyMemberIn(identity: Identity | null, configuration: ConfigurationAt | null): boolean {
  if (identity === null) return true;
  const { node, members, membersAt = 0 } = identity;
  if (configuration !== null && configuration.index >= membersAt)
    return membersOf(configuration.configuration).every((id) => id === node);
  // An empty list means that this node joined an existing cluster.
  return members.length > 0 && members.every((id) => id === node);
}

/**
 * Whether this node is the only voter, so that its disk is in every majority. Only such a node has surely written each
 * entry that it knew to be committed. A node among several voters can apply an entry before it has written it.
 */
export function isOnlyVoterIn({ node, members }: Identity, at: ConfigurationAt | null): boolean {
  if (at === null) return members.join() === node;
  return at.configuration.voters.join() === node && !isJoint(at.configuration);
}
