// The rules for a cluster whose feature level is below the lowest one that this program serves at (ADR 0072).
import type { RecoveredLog } from '../../node/index.ts';
import type { LocalIdentity } from '../peers/peer-hello.ts';

/** It fits into the 255 bytes of a refusal, so that the older program can log it too. */
export const olderProgramText =
  'an older version cannot be a member beside this one below feature level 10: upgrade node by node to 0.10.0 first, or stop all nodes and start the new version on each. A majority of new nodes goes on alone, and the old version then refuses their data';

type Side = Pick<LocalIdentity, 'levels' | 'level' | 'state'>;

/**
 * Whether the other node must be refused, because it could lead the cluster at a level at which this node cannot serve.
 * That includes version 0.10.0 until either node knows of level 10. Two empty nodes may still found a cluster.
 */
export function isOlderProgram(other: Side, local: Side): boolean {
  const floor = local.levels.min;
  if (other.levels.min >= floor || Math.max(other.level, local.level) >= floor) return false;
  return other.levels.max < floor || other.state === 'founded' || local.state === 'founded';
}

/** Whether the log has only the first entry of each term, so that there is no earlier version to return to. */
export function isUnusedLog({ snapshotIndex, lastIndex, terms }: RecoveredLog): boolean {
  return snapshotIndex === 0 && lastIndex <= terms.length;
}

/** The node holds a feature level at which this program cannot serve. */
export class HeldLevelError extends Error {
  override readonly name = 'HeldLevelError';
}

/** Call it for a node that holds the level. @throws HeldLevelError */
export function checkHeldLevel(recovered: RecoveredLog, floor: number): void {
  const level = recovered.configurations.at(-1)?.configuration.level ?? 1;
  if (level >= floor || isUnusedLog(recovered)) return;
  throw new HeldLevelError(
    `this node holds feature level ${level}, and this version needs level ${floor}: end the hold (LOCKSTEP_HOLD_FEATURE_LEVEL or cluster.holdFeatureLevel), after which the old version refuses the data, or start the old version again`,
  );
}
