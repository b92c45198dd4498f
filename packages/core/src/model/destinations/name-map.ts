import { bareName, prefixOf } from '@lockstep/kernel';

/** Deeper levels are not indexed, so that the memory for a name has a bound. */
const indexedLevelsMax = 6;

/**
 * A map by names of destinations that also finds the names for a pattern, without looking at all others. The first search
 * builds the index, so a map that nobody searches costs as much as any other.
 */
export class NameMap<Value> extends Map<string, Value> {
  /** These methods of `Map` would add a key without calling `set`. */
  declare readonly getOrInsert: never;
  declare readonly getOrInsertComputed: never;
  /** The names that have a level, by `keysOf`. Null: nobody has searched yet. */
  #byLevel: Map<string, string | Set<string>> | null = null;
  /** The names that the index may still lack. */
  #unindexed: Iterator<string> | null = null;

  override set(name: string, value: Value): this {
    if (this.#byLevel !== null && !this.has(name)) index(this.#byLevel, name);
    return super.set(name, value);
  }

  override delete(name: string): boolean {
    if (!super.delete(name)) return false;
    if (this.#byLevel !== null) unindex(this.#byLevel, name);
    return true;
  }

  override clear(): void {
    super.clear();
    this.#byLevel?.clear();
  }

  /**
   * Yields all names that the pattern covers, and perhaps others: the names that have the pattern's rarest level. For
   * `/queue/eu.*.paid`, that is `eu` or `paid`, whichever fewer names have at that depth. While the index is being
   * built, it also yields null for each name that it indexes. The caller can pause, and may then miss the names that
   * are set in the meantime.
   */
  *candidates(pattern: string): Generator<string | null, void> {
    const keys = keysOf(pattern, true);
    if (keys.length === 0) return yield* this.keys();
    if (this.#byLevel === null) [this.#byLevel, this.#unindexed] = [new Map(), this.keys()];
    const byLevel = this.#byLevel;
    for (let next = this.#unindexed?.next(); next?.done === false; next = this.#unindexed?.next()) {
      index(byLevel, next.value);
      yield null;
    }
    this.#unindexed = null;
    let fewest: ReadonlySet<string> | undefined;
    for (const key of keys) {
      const names = byLevel.get(key);
      if (names === undefined) return;
      if (typeof names === 'string') return yield names;
      if (names.size < (fewest?.size ?? Infinity)) fewest = names;
    }
    yield* fewest!;
  }
}

/** Returns a key for each level. A pattern has no keys for `*`, nor for `>` and the levels behind it. */
function keysOf(name: string, isPattern: boolean): readonly string[] {
  const [kind, keys] = [prefixOf(name), [] as string[]];
  for (const [depth, level] of bareName(name).split('.', indexedLevelsMax).entries()) {
    if (isPattern && level === '>') break;
    // Unlike `+`, `join` makes a string that keeps none of its parts in memory.
    if (!isPattern || level !== '*') keys.push([depth, kind, level].join(''));
  }
  return keys;
}

function index(byLevel: Map<string, string | Set<string>>, name: string): void {
  for (const key of keysOf(name, false)) {
    const names = byLevel.get(key) ?? name;
    if (typeof names !== 'string') names.add(name);
    else byLevel.set(key, names === name ? name : new Set([names, name]));
  }
}

function unindex(byLevel: Map<string, string | Set<string>>, name: string): void {
  for (const key of keysOf(name, false)) {
    const names = byLevel.get(key);
    if (typeof names === 'object' ? names.delete(name) && names.size === 0 : names === name) byLevel.delete(key);
  }
}
