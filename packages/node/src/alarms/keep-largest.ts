import { hostOf } from '@lockstep/kernel';

/** The limit for the items of one kind in one virtual host, and the limit for all items. */
const ofHostMax = 20;
const totalMax = 500;

export interface Ranked {
  /** A destination. */
  readonly name: string;
  readonly depth: number;
  readonly kind?: string;
}

/**
 * Limits the number of alarms about destinations. It keeps the deepest destinations of each virtual host and kind. If
 * these are still too many, the hosts and kinds take turns, so that one host cannot displace the alarms of another.
 */
export function keepLargest<Item extends Ranked>(items: readonly Item[]): readonly Item[] {
  const counts = new Map<string, number>();
  return items
    .toSorted((a, b) => b.depth - a.depth)
    .map((item) => {
      const key = `${hostOf(item.name)} ${item.kind ?? ''}`;
      return { item, rank: counts.set(key, (counts.get(key) ?? 0) + 1).get(key)! };
    })
    .filter(({ rank }) => rank <= ofHostMax)
    .sort((a, b) => a.rank - b.rank)
    .slice(0, totalMax)
    .map(({ item }) => item);
}
