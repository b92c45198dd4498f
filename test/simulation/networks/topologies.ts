import type { SimRandom } from '@lockstep/testkit';

/** Two linked brokers, by their indexes. */
export type Pair = readonly [number, number];

export const shapes = ['pair', 'line', 'star', 'ring', 'mesh', 'twins', 'tree', 'web'] as const;
export type Shape = (typeof shapes)[number];

/** The numbers of brokers with which each shape differs from the others. */
export const brokerCounts: Readonly<Record<Shape, readonly number[]>> = {
  pair: [2],
  line: [3, 3, 4],
  star: [4],
  ring: [3, 3, 4],
  mesh: [4],
  twins: [2, 3],
  tree: [5, 7, 9],
  web: [4, 5, 7],
};

/** The pairs of brokers that are linked, each once, except for `twins`, which have two links per pair. */
export function pairsOf(shape: Shape, count: number, random: SimRandom): readonly Pair[] {
  const line = Array.from({ length: count - 1 }, (_, i): Pair => [i, i + 1]);
  switch (shape) {
    case 'pair':
    case 'line':
      return line;
    case 'star':
      return line.map(([, to]) => [0, to]);
    case 'ring':
      return [...line, [count - 1, 0]];
    case 'mesh':
      return line.flatMap(([, to]) => Array.from({ length: to }, (_, from): Pair => [from, to]));
    case 'twins':
      return [...line, ...line];
    case 'tree':
      return line.map(([, to]) => [random.below(to), to]);
    case 'web': {
      const tree = pairsOf('tree', count, random);
      const known = new Set(tree.map(String));
      const shortcuts = Array.from({ length: Math.ceil(count / 2) }, (): Pair => {
        const to = 1 + random.below(count - 1);
        return [random.below(to), to];
      }).filter((pair) => !known.has(String(pair)) && known.add(String(pair)));
      return [...tree, ...shortcuts];
    }
  }
}
