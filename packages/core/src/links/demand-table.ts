import { isWellFormedName, prefixOf } from '@lockstep/kernel';

import { DestinationIndex } from '../model/destinations/destination-index.ts';
import { DestinationPattern, hasWildcard } from '../model/destinations/destination-pattern.ts';

/** Longer patterns go into the index, because `subtreesOf` takes time with the square of this length. */
const subtreeLengthMax = 256;
/** Memory for a level in the index. The first `sharedLevels` of a pattern count as shared with other patterns. */
const levelBytes = 256;
const sharedLevels = 5;

/**
 * One value for each destination and each broker that wants it. A destination can be a pattern, in which dots separate
 * the *levels*, `*` stands for one level, and `>` for the rest.
 *
 * A hub has a million destinations such as `/topic/user.ann.>`, each of which one broker wants. Such a destination
 * takes only one entry of one map: it needs no map of its brokers, and no place in the index of patterns.
 */
export class DemandTable<T extends { readonly broker: string }> {
  /** A single value, or the values by broker once a second broker has come. No inner map is empty. */
  readonly #byDestination = new Map<string, T | Map<string, T>>();
  /** The valid patterns in `#byDestination` that are not subtrees: see `isSubtree`. */
  readonly #patterns = new DestinationIndex<string>();
  /** The number of subtrees in `#byDestination`. `patternsOf` finds them there by their text. */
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
   * The patterns in the table that *cover* the name: they match it, or all that it matches if it has wildcards itself.
   */
  patternsOf(name: string): readonly string[] {
    if (!isWellFormedName(name)) return [];
    const subtrees = this.#subtreeCount === 0 ? [] : subtreesOf(name).filter((pattern) => this.has(pattern));
    const found = [...subtrees, ...this.#patterns.find(name)];
    if (!hasWildcard(name)) return found;
    // A queue that collects the messages of a virtual topic can have wildcards in its name. Both searches have taken
    // them for plain levels, so the results are checked again.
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

  /** Adds the value, or replaces that of the same destination and broker. */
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

/** A *subtree* is a pattern whose only wildcard is a `>` after other levels, such as `/topic/user.ann.>`. */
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
