// The rules for a cluster whose feature level is below the lowest one that this program serves at (ADR 0072).
import type { RecoveredLog } from '../../node/index.ts';
import { lastRelease } from '../levels.ts';
import type { LocalIdentity } from '../peers/peer-hello.ts';

/** The way to the floor without an outage. The level rises only while all members run, and can reach each other. */
const nodeByNode = `run ${lastRelease.version} on all nodes, end any hold, wait for level ${lastRelease.level}, and upgrade then`;

/** It fits into the 255 bytes of a refusal, so that the older program can log it too. */
export const olderProgramText: string = `old and new versions cannot be members of one broker below feature level ${lastRelease.level}: ${nodeByNode}. Or stop all nodes, and start the new version on each. A new majority goes on alone`;

/** Tells the operator what to do about a member that holds `level`, which is below the floor. */
export function explainHeldLevel(holder: string, level: number): string {
  const inOneStep = `Or stop all nodes, end the hold, and start this version on each. Versions before ${lastRelease.version} refuse the data after either way`;
  const setting = 'LOCKSTEP_HOLD_FEATURE_LEVEL or cluster.holdFeatureLevel';
  return `${holder} holds feature level ${level} (${setting}), and this version needs level ${lastRelease.level}: ${nodeByNode}. ${inOneStep}`;
}

type Side = Pick<LocalIdentity, 'levels' | 'level' | 'state'>;

/**
 * Whether the other node must be refused, because it could lead the cluster at a level at which this node cannot serve.
 * That includes the last release until either node knows that the floor is in use. Two empty nodes may still found
 * a cluster.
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
export function checkHeldLevel(level: number, floor: number): void {
  if (level < floor) throw new HeldLevelError(explainHeldLevel('this node', level));
}
