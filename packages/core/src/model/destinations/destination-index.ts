import { bareName, BoundedCache, prefixOf } from '@lockstep/kernel';
import { DestinationPattern, hasInnerMultiLevelWildcard, hasWildcard } from './destination-pattern.ts';

/** Memory for a set, and for each of its values. */
const setBytes = 160;
const valueBytes = 32;

/** One level of the patterns. `*` is stored like a name. */
class Level<T> {
  /** Null at the last level of a pattern. An empty map would take more memory than the rest of the level. */
  next: Map<string, Level<T>> | null = null;
  /** Values of patterns that end at this level. */
  ends: Set<T> | null = null;
  /** Values of patterns that continue with `>`. */
  rest: Set<T> | null = null;

  get isEmpty(): boolean {
    return this.next === null && this.ends === null && this.rest === null;
  }
}

/**
 * Stores values by names and patterns (`DestinationPattern`) and finds all values that match a name. The cost of a
 * search does not depend on the number of patterns that do not match.
 */
export class DestinationIndex<T> {
  readonly #byName = new Map<string, Set<T>>();
  readonly #root = new Level<T>();
  /** See `isIrregular`. Such patterns are rare, and are checked one by one. */
  readonly #irregularPatterns = new Map<string, { readonly pattern: DestinationPattern; readonly values: Set<T> }>();
  readonly #noValues: ReadonlySet<T> = new Set();
  /** Results of recent searches since the last change of a pattern. */
  readonly #cache = new BoundedCache<ReadonlySet<T>>();

  /** Adds a value once for each name or pattern. */
  add(nameOrPattern: string, value: T): void {
    if (isIrregular(nameOrPattern)) {
      const known = this.#irregularPatterns.get(nameOrPattern);
      const pattern = known?.pattern ?? DestinationPattern.parse(nameOrPattern);
      if (pattern !== undefined)
        this.#irregularPatterns.set(nameOrPattern, { pattern, values: (known?.values ?? new Set()).add(value) });
      this.#cache.clear();
      return;
    }
    if (hasWildcard(nameOrPattern)) {
      const { level, isRest } = this.#levelOf(nameOrPattern);
      if (isRest) (level.rest ??= new Set()).add(value);
      else (level.ends ??= new Set()).add(value);
      this.#cache.clear();
      return;
    }
    const values = this.#byName.get(nameOrPattern);
    if (values === undefined) this.#byName.set(nameOrPattern, new Set([value]));
    else values.add(value);
    this.#cache.delete(nameOrPattern);
  }

  delete(nameOrPattern: string, value: T): void {
    if (isIrregular(nameOrPattern)) {
      const values = this.#irregularPatterns.get(nameOrPattern)?.values;
      values?.delete(value);
      if (values?.size === 0) this.#irregularPatterns.delete(nameOrPattern);
      this.#cache.clear();
      return;
    }
    if (hasWildcard(nameOrPattern)) {
      removeFrom(this.#root, levelsOf(nameOrPattern), 0, value);
      this.#cache.clear();
      return;
    }
    const values = this.#byName.get(nameOrPattern);
    values?.delete(value);
    if (values?.size === 0) this.#byName.delete(nameOrPattern);
    this.#cache.delete(nameOrPattern);
  }

  clear(): void {
    this.#byName.clear();
    this.#root.next = null;
    this.#irregularPatterns.clear();
    this.#cache.clear();
  }

  /** Returns each value once, even if several of its patterns match. Valid until the next change. */
  find(name: string): ReadonlySet<T> {
    const named = this.#byName.get(name) ?? this.#noValues;
    if (this.#root.next === null && this.#irregularPatterns.size === 0) return named;
    const known = this.#cache.get(name);
    if (known !== undefined) return known;
    const all = new Set(named);
    collect(this.#root, levelsOf(name), 0, all);
    for (const { pattern, values } of this.#irregularPatterns.values()) {
      if (pattern.covers(name)) for (const value of values) all.add(value);
    }
    const found = all.size === named.size ? named : all;
    this.#cache.set(name, found, found === named ? 0 : setBytes + found.size * valueBytes);
    return found;
  }

  #levelOf(pattern: string): { readonly level: Level<T>; readonly isRest: boolean } {
    let level = this.#root;
    for (const name of levelsOf(pattern)) {
      if (name === '>') return { level, isRest: true };
      level.next ??= new Map();
      let next = level.next.get(name);
      if (next === undefined) level.next.set(name, (next = new Level()));
      level = next;
    }
    return { level, isRest: false };
  }
}

/** Whether the pattern has no place in the tree of levels: it has levels after a `>`, or is a `>` without a kind. */
function isIrregular(pattern: string): boolean {
  return pattern === '>' || hasInnerMultiLevelWildcard(pattern);
}

/** Splits a destination into its kind and levels: `/topic/`, `a`, `b`. */
function levelsOf(destination: string): readonly string[] {
  return [prefixOf(destination), ...bareName(destination).split('.')];
}

function collect<T>(level: Level<T>, levels: readonly string[], at: number, found: Set<T>): void {
  for (const value of level.rest ?? []) found.add(value);
  const name = levels[at];
  if (name === undefined) {
    for (const value of level.ends ?? []) found.add(value);
    return;
  }
  const same = level.next?.get(name);
  if (same !== undefined) collect(same, levels, at + 1, found);
  const any = at === 0 ? undefined : level.next?.get('*');
  if (any !== undefined && any !== same) collect(any, levels, at + 1, found);
}

function removeFrom<T>(level: Level<T>, levels: readonly string[], at: number, value: T): void {
  const name = levels[at];
  if (name === undefined || name === '>') {
    const values = name === undefined ? level.ends : level.rest;
    values?.delete(value);
    if (values?.size !== 0) return;
    if (name === undefined) level.ends = null;
    else level.rest = null;
    return;
  }
  const next = level.next?.get(name);
  if (level.next === null || next === undefined) return;
  removeFrom(next, levels, at + 1, value);
  if (next.isEmpty) level.next.delete(name);
  if (level.next.size === 0) level.next = null;
}
