import { isWellFormedName, prefixOf } from '@lockstep/kernel';

import { DestinationIndex } from '../model/destinations/destination-index.ts';
import { DestinationPattern, hasWildcard } from '../model/destinations/destination-pattern.ts';

/**
 * A *subtree* is a pattern whose only wildcard is a final `>` after other levels, such as `/topic/user.ann.>`. A
 * pattern with more characters than this does not count as one, because the time of `subtreesOf` is quadratic in the
 * length.
 */
const subtreeLengthMax = 256;
/** The approximate memory that one level of a pattern takes in a `DestinationIndex`. */
const levelBytes = 256;
/** The estimate assumes that a pattern shares this many leading levels with other patterns, at no cost. */
const sharedLevels = 5;

/**
 * One value for each destination and each broker that wants it. A destination can be a pattern, in which dots separate
 * the *levels*, `*` stands for one level, and `>` for the rest.
 *
 * A hub has a million destinations such as `/topic/user.ann.>`, each of which one broker wants. Such a destination
 * takes only one entry of one map: it needs no map of its brokers, and no place in the index of patterns.
 */
export class DemandTable<T extends { readonly broker: string }> {
  /** The value itself while only one broker has wanted the destination, else a map by broker, which is never empty. */
  readonly #byDestination = new Map<string, T | Map<string, T>>();
  /** The index of the valid patterns in `#byDestination` that are not subtrees. */
  readonly #patterns = new DestinationIndex<string>();
  /** The number of subtrees in `#byDestination`. They need no index: `patternsOf` looks up all that could match. */
  #subtreeCount = 0;

  has(destination: string): boolean {
    return this.#byDestination.has(destination);
  }

  get(destination: string, broker: string): T | undefined {
    const known = this.#byDestination.get(destination);
    if (known instanceof Map) return known.get(broker);
    return known?.broker === broker ? known : undefined;
  }

  /** The values of exactly that name, which may be a pattern. */
  named(destination: string): Iterable<T> {
    const known = this.#byDestination.get(destination);
    if (known instanceof Map) return known.values();
    return known === undefined ? [] : [known];
  }

  /**
   * Returns the patterns in the table that match the name. If the name has wildcards itself, a pattern must match every
   * destination that the name matches.
   */
  patternsOf(name: string): readonly string[] {
    if (!isWellFormedName(name)) return [];
    const subtrees = this.#subtreeCount === 0 ? [] : subtreesOf(name).filter((pattern) => this.has(pattern));
    const found = [...subtrees, ...this.#patterns.find(name)];
    if (!hasWildcard(name)) return found;
    // Some queues have wildcards in their names. The two searches above have treated these wildcards as ordinary
    // levels, so `/queue/a.*` was found for the name `/queue/a.>`, although it matches less. `covers` removes such
    // results.
    return [...new Set(found)].filter((pattern) => DestinationPattern.parse(pattern)?.covers(name) === true);
  }

  /** Returns a list that later changes do not affect, in the order in which the destinations were added. */
  all(): readonly T[] {
    const values: T[] = [];
    for (const known of this.#byDestination.values()) {
      if (known instanceof Map) for (const value of known.values()) values.push(value);
      else values.push(known);
    }
    return values;
  }

  /** Adds the value, or replaces the value for the same destination and broker. */
  set(destination: string, value: T): void {
    const known = this.#byDestination.get(destination);
    if (known === undefined) {
      this.#byDestination.set(destination, value);
      if (isSubtree(destination)) this.#subtreeCount++;
      else if (isPattern(destination)) this.#patterns.add(destination, destination);
    } else if (known instanceof Map) {
      known.set(value.broker, value);
    } else if (known.broker === value.broker) {
      this.#byDestination.set(destination, value);
    } else {
      this.#byDestination.set(destination, new Map([known, value].map((one) => [one.broker, one])));
    }
  }

  delete(destination: string, broker: string): void {
    const known = this.#byDestination.get(destination);
    const wasLast = known instanceof Map ? known.delete(broker) && known.size === 0 : known?.broker === broker;
    if (!wasLast) return;
    this.#byDestination.delete(destination);
    // Unlike `set`, this does not parse the pattern. An invalid one is not in the index, so deleting it does nothing.
    if (isSubtree(destination)) this.#subtreeCount--;
    else if (hasWildcard(destination)) this.#patterns.delete(destination, destination);
  }
}

/** Approximate memory in bytes that the table's index of patterns takes for the destination. */
export function patternBytesOf(destination: string): number {
  if (isSubtree(destination) || !hasWildcard(destination)) return 0;
  return levelBytes * Math.max(1, destination.split('.').length - sharedLevels);
}

function isSubtree(destination: string): boolean {
  return (
    destination.length <= subtreeLengthMax &&
    destination.endsWith('.>') &&
    !hasWildcard(destination.slice(0, -'.>'.length))
  );
}

/** Returns the subtrees that match the name: `/topic/a.>` and `/topic/a.b.>` for `/topic/a.b`. */
function subtreesOf(name: string): readonly string[] {
  const dotted = `${name}.`.slice(0, subtreeLengthMax - '>'.length);
  const subtrees: string[] = [];
  // The first level begins after the prefix, such as `/topic/`.
  let levelStart = prefixOf(name).length;
  // No valid pattern has an empty level, so the search ends at one.
  for (let dot = dotted.indexOf('.', levelStart); dot > levelStart; dot = dotted.indexOf('.', levelStart)) {
    levelStart = dot + 1;
    subtrees.push(`${dotted.slice(0, levelStart)}>`);
  }
  return subtrees;
}

/** Whether the destination has a wildcard and is a valid pattern. An invalid pattern matches nothing. */
function isPattern(destination: string): boolean {
  return hasWildcard(destination) && DestinationPattern.parse(destination) !== undefined;
}
