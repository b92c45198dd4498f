import type { QueueStatus } from '@lockstep/admin/types';

const deepestMax = 10;

/**
 * Merges both lists without duplicates, the deepest queue first. Omits empty queues, those of `growing` that do not
 * grow, and streams, whose messages wait for nobody.
 */
export function busiest<Queue extends QueueStatus & { readonly host?: string }>(
  growing: readonly Queue[],
  deepest: readonly Queue[],
): readonly Queue[] {
  const hasBacklog = ({ depth, stream }: Queue): boolean => depth > 0 && stream === undefined;
  const grown = growing.filter((queue) => hasBacklog(queue) && queue.inPerSecond > queue.outPerSecond);
  const all = [...grown, ...deepest.filter(hasBacklog).slice(0, deepestMax)];
  const found = new Map(all.map((queue) => [`${queue.host} ${queue.name}`, queue]));
  return [...found.values()].sort((one, other) => other.depth - one.depth);
}
