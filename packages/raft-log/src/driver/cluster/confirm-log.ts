import { sleep } from '@lockstep/kernel';
import { Majorities } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import type { OperatorRequests } from '../membership/operator-requests.ts';

/** The time in which a follower that keeps up stores the entries that the leader has. */
const catchUpMs = 500;
const checkMs = 20;

/**
 * Whether this node's vote protects every entry that was committed before the call, because its disk has them all. Only
 * a leader that a majority confirms can tell: a node that was frozen or cut off does not know what it has missed.
 * Never rejects.
 */
export async function confirmLog(context: DriverContext, requests: Pick<OperatorRequests, 'view'>): Promise<boolean> {
  const { raft, members, options, clock } = context;
  // These two have no vote.
  if (raft === null || members.isStandby(true)) return true;
  // Nothing is committed without this node, as in a cluster of two.
  if (raft.status.standing === 'voter' && !new Majorities(raft.configuration).agree((id) => id !== options.node))
    return true;
  const view = await requests.view();
  if (!view.confirmed) return false;
  const logEnd = Math.max(...view.members.map(({ matchIndex }) => matchIndex ?? 0));
  const hasAll = (): boolean => Math.min(raft.commitIndex, raft.persistedIndex) >= logEnd;
  for (let ms = 0; ms < catchUpMs && !hasAll() && !context.isStopped; ms += checkMs) await sleep(clock, checkMs);
  return hasAll();
}
