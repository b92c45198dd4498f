// The names with which a preview tries the entries of `permissions` and `destinations`. Most destinations do not exist
// at the time of a change: the broker lists neither idle topics nor empty, unused queues.
import { hasInnerMultiLevelWildcard, hasWildcard, intersectPatterns } from '@lockstep/core';
import { allQueues, allTopics, bareName, ByHost, inHost, prefixOf } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import { withUserLevel } from '@lockstep/security';

export interface PatternEntry {
  readonly host?: string | undefined;
  readonly match: string;
  readonly glob?: boolean | undefined;
}

export interface Probe {
  /** A canonical name without wildcards. */
  readonly name: string;
  /** What `name` stands for: a pattern, a queue, or the name itself. */
  readonly label: string;
}

/** A level that no entry names, and more of them than any entry counts. */
const anyLevel = '…';
const anyLevels = Array.from({ length: 16 }, () => anyLevel).join('.');
/** Entries that all cross each other have very many overlaps. Existing queues are tried in any case. */
const overlapsMax = 5000;
/** The costs in the units of `Steps`. */
const entryCost = 10;
const overlapCost = 20;

/** Entries with the same id are the same entry before and after a change. */
export function idOfEntry({ host, match, glob = false }: PatternEntry): string {
  return JSON.stringify([host, match, glob]);
}

/**
 * Returns a probe for each entry that is added, removed, edited or moved, and for each part that it shares with another
 * entry. If `/queue/*.eu` is added beside `/queue/orders.>`, these are `/queue/*.eu` and `/queue/orders.eu`.
 */
export function* findProbes(
  before: readonly PatternEntry[],
  after: readonly PatternEntry[],
  hosts: readonly string[],
): Steps<readonly Probe[]> {
  const old = new ByHost(before, (ofHost) => ofHost);
  const fresh = new ByHost(after, (ofHost) => ofHost);
  const probes = new Map<string, Probe>();
  let overlaps = 0;
  for (const host of hosts) {
    const add = (pattern: string, isGlob = false): void => {
      const label = inHost(host, pattern);
      probes.set(label, { label, name: inHost(host, sampleOf(pattern, isGlob)) });
    };
    const { changed, all } = yield* compareLists(old.of(host), fresh.of(host));
    for (const { match, glob } of changed) add(match, glob);
    for (const entry of changed.filter(isWide)) {
      for (const other of overlaps < overlapsMax ? all : []) {
        const mayOverlap = entry.prefix.startsWith(other.prefix) || other.prefix.startsWith(entry.prefix);
        const shared = mayOverlap ? overlapOf(entry, other) : null;
        if (shared !== null && !probes.has(inHost(host, shared))) {
          add(shared, shared === other.match && other.glob);
          overlaps++;
        }
        yield mayOverlap ? overlapCost : 1;
      }
    }
  }
  return [...probes.values()];
}

interface Pattern {
  readonly match: string;
  readonly glob: boolean;
  /** The text that all matching names begin with. */
  readonly prefix: string;
}

function* compareLists(
  before: readonly PatternEntry[],
  after: readonly PatternEntry[],
): Steps<Record<'changed' | 'all', readonly Pattern[]>> {
  const old = yield* indexByText(before);
  const fresh = yield* indexByText(after);
  const oldOrder = [...old.keys()].filter((text) => fresh.has(text));
  const freshOrder = [...fresh.keys()].filter((text) => old.has(text));
  const unchanged = new Set(oldOrder.filter((text, place) => freshOrder[place] === text));
  const all = [...new Map([...fresh, ...old])];
  return {
    changed: all.flatMap(([text, patterns]) => (unchanged.has(text) ? [] : patterns)),
    all: all.flatMap(([, patterns]) => patterns),
  };
}

function* indexByText(entries: readonly PatternEntry[]): Steps<ReadonlyMap<string, readonly Pattern[]>> {
  const index = new Map<string, readonly Pattern[]>();
  for (const entry of entries) {
    const matches = entry.match === '>' ? [allQueues, allTopics] : [entry.match];
    const patterns = matches.map((match) => ({
      match,
      glob: entry.glob === true && entry.match !== '>',
      prefix: match.replace(/\.?[*?>{].*/s, ''),
    }));
    index.set(JSON.stringify(entry), patterns);
    yield entryCost;
  }
  return index;
}

function isWide({ match, glob }: Pattern): boolean {
  return glob || hasWildcard(withUserLevel(match, '*'));
}

/** If the overlap cannot be computed, `other` stands for it. A probe outside the overlap shows no difference. */
function overlapOf(entry: Pattern, other: Pattern): string | null {
  if ([entry, other].some(({ match, glob }) => glob || hasInnerMultiLevelWildcard(match))) return other.match;
  return (
    intersectPatterns(entry.match, other.match) ??
    intersectPatterns(withUserLevel(entry.match, '*'), withUserLevel(other.match, '*'))
  );
}

/** Returns a name that the pattern matches, and no narrower pattern does. `{user}` stays, as the level of a user. */
function sampleOf(pattern: string, isGlob: boolean): string {
  if (isGlob) return pattern.replaceAll(/[*?]/g, anyLevel);
  const levels = bareName(pattern).split('.');
  return (
    prefixOf(pattern) + levels.map((level) => (level === '>' ? anyLevels : level === '*' ? anyLevel : level)).join('.')
  );
}
