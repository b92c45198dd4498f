import { DestinationPattern, hasWildcard, intersectPatterns } from '@lockstep/core';
import { bareName, isNamedDestination, prefixOf } from '@lockstep/kernel';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { USER_PLACEHOLDER } from '@lockstep/security';

/** Limits the patterns including their intersections, because the work grows with the square of their number. */
const wildcardPatternsMax = 3000;

/** Whether the text is a queue, a topic or a pattern of them that has `>` only as its last level. */
export function isPattern(text: string): boolean {
  // The old broker reads `{user}` as plain text, and Lockstep would read it as a placeholder.
  if (text.includes(USER_PLACEHOLDER)) return false;
  // oxlint-disable-next-line no-control-regex -- it detects control characters
  if (!isNamedDestination(text) || /[,\u0000-\u001f]/.test(text)) return false;
  if (DestinationPattern.parse(text) === undefined) return false;
  return !split(text).levels.slice(0, -1).includes('>');
}

/** Whether `wide` matches every destination that `narrow` matches. */
export function covers(wide: string, narrow: string): boolean {
  return wide === narrow || (hasWildcard(wide) && DestinationPattern.parse(wide)?.covers(narrow) === true);
}

function split(pattern: string): { readonly kind: string; readonly levels: readonly string[] } {
  return { kind: prefixOf(pattern), levels: bareName(pattern).split('.') };
}

/** Returns the patterns that no other one covers. */
export function widest(patterns: readonly string[]): readonly string[] {
  const all = [...new Set(patterns)];
  return all.filter((pattern) => !all.some((other) => other !== pattern && covers(other, pattern)));
}

/** Returns the patterns with wildcards and all their intersections; null: there are too many. */
export function withIntersections(patterns: readonly string[]): ReadonlySet<string> | null {
  const all = new Set<string>();
  for (const pattern of new Set(patterns.filter(hasWildcard))) {
    for (const known of [...all]) all.add(intersectPatterns(known, pattern) ?? known);
    if (all.add(pattern).size > wildcardPatternsMax) return null;
  }
  return all;
}

/** Sorts the result of `withIntersections`: each pattern comes before those that cover it. */
function narrowFirst(patterns: readonly string[]): readonly string[] {
  const all = withIntersections(patterns);
  if (all === null) {
    const cause = `the patterns overlap in more than ${wildcardPatternsMax} ways`;
    throw new CommandError(exitCodes.usage, `${cause}: remove entries with wildcards, and add them by hand afterwards`);
  }
  const ranked = [...all].map((pattern) => {
    const { kind, levels } = split(pattern);
    const names = levels.filter((level) => level !== '*' && level !== '>').length;
    return { pattern, kind, isOpen: Number(levels.at(-1) === '>'), names, length: levels.length };
  });
  ranked.sort(
    (a, b) => a.kind.localeCompare(b.kind) || a.isOpen - b.isOpen || b.names - a.names || b.length - a.length,
  );
  return ranked.map(({ pattern }) => pattern);
}

/**
 * Builds a list in which the first matching entry decides, from rules that combine in another way. The first entry that
 * matches a destination is the intersection of all `patterns` that match it. So `decide` has to consider only the rules
 * that cover the pattern that it gets. `decide` returns `{}` if no rule applies.
 */
export function toFirstMatch<T extends object>(
  patterns: readonly string[],
  decide: (pattern: string) => T,
): (T & { readonly match: string })[] {
  const names = [...new Set(patterns.filter((pattern) => !hasWildcard(pattern)))];
  const entries: (T & { readonly match: string })[] = [];
  const laterWildcards: { readonly match: string; readonly text: string }[] = [];
  for (const match of [...names, ...narrowFirst(patterns)].reverse()) {
    const value = decide(match);
    const text = JSON.stringify(value);
    const overlapping = laterWildcards.filter((later) => intersectPatterns(later.match, match) !== null);
    const coverAt = overlapping.findIndex((later) => covers(later.match, match));
    const fallbacks = coverAt === -1 ? [...overlapping, { text: '{}' }] : overlapping.slice(0, coverAt + 1);
    // The entry is left out if its destinations get the same value from the entries further down the list.
    if (fallbacks.every((later) => later.text === text)) continue;
    entries.push({ match, ...value });
    if (hasWildcard(match)) laterWildcards.unshift({ match, text });
  }
  return entries.reverse();
}
