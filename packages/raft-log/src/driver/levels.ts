/**
 * A range of feature levels: what the members of a cluster may use with each other. The level in use never falls,
 * because the log contains entries of its kind.
 *
 * Level 1: the first version. Level 2: the configuration is in the log (members can be added and removed; learners and
 * witnesses), and live records are transferred separately from snapshots. Levels 3 to 11 belong to the state machine,
 * except `removalHistoryLevel`, `standbyLevel` and `conditionLevel`. The configuration entry holds the level in use;
 * without such an entry it is 1.
 */
export interface FeatureLevelRange {
  readonly min: number;
  readonly max: number;
}

/** From this level on, configurations are entries of the log. */
export const configurationLevel = 2;

/** From this level on, live records are transferred separately from snapshots. */
export const recordsLevel = 2;

/** A program that supports this level reads the history in the refusal of a removed member. */
export const removalHistoryLevel = 5;

/** From this level on, a configuration can have standby members. */
export const standbyLevel = 5;

/** A program that supports this level sends a `NodeCondition`, whichever level is in use. */
export const conditionLevel = 8;

/** The levels that this program supports. */
export const supportedLevels: FeatureLevelRange = { min: 1, max: 11 };

/** This program's levels up to `cap`, as an older program would announce them; null: all. */
export function capLevels(cap: number | null): FeatureLevelRange {
  return cap === null
    ? supportedLevels
    : { min: Math.min(supportedLevels.min, cap), max: Math.min(supportedLevels.max, cap) };
}

/**
 * Why this node, which supports `ours`, refuses a member that supports `theirs` while `level` is in use. Null: they are
 * compatible.
 */
export function explainLevelRefusal(theirs: FeatureLevelRange, ours: FeatureLevelRange, level: number): string | null {
  if (theirs.max < level) {
    return `it supports feature levels up to ${theirs.max}, and level ${level} is in use: it needs a newer program`;
  }
  if (theirs.min > ours.max) {
    return `it requires feature level ${theirs.min}, and this node supports levels up to ${ours.max}: this node needs a newer program`;
  }
  if (theirs.max < ours.min) {
    return `it supports feature levels up to ${theirs.max}, and this node requires level ${ours.min}: it needs a newer program`;
  }
  return null;
}

/**
 * Why a node that supports `theirs` can't take part while `level` is in use, as an explanation for operators. Null: it
 * can, or its levels are unknown.
 */
export function explainLevelObstacle(theirs: FeatureLevelRange | null, level: number): string | null {
  if (theirs === null || theirs.max >= level) return null;
  return `its program supports feature levels up to ${theirs.max}, and level ${level} is in use: it must be upgraded`;
}
