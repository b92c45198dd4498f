import { hostOf } from '@lockstep/kernel';

/** The most items of one kind in a virtual host, and of all together. */
const ofHostMax = 20;
const totalMax = 500;

export interface Ranked {
  /** A destination. */
  readonly name: string;
  readonly depth: number;
  readonly kind?: string;
}

/** Bounds the alarms about destinations. The deepest stay, and no virtual host displaces those of another. */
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
