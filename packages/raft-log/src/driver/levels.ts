/**
 * A range of feature levels: what the members of a cluster may use with each other. The level in use never falls,
 * because the log contains entries of its kind.
 *
 * The configuration entry holds the level in use; without such an entry it is 1. `min` is the lowest level at which a
 * program serves. A leader that finds a lower one raises it first (ADR 0072).
 */
export interface FeatureLevelRange {
  readonly min: number;
  readonly max: number;
}

/** From this level on, configurations are entries of the log. */
export const configurationLevel = 2;

/** The only earlier version whose nodes can be members beside this one, and its highest level (ADR 0072). */
export const lastRelease: { readonly version: string; readonly level: number } = { version: '0.11.0', level: 11 };

/** The levels that this program supports. */
export const supportedLevels: FeatureLevelRange = { min: lastRelease.level, max: 12 };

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
