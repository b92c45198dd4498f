import type { QueueStatus } from '@lockstep/admin/types';

/**
 * Merges both lists without duplicates, the deepest queue first. Omits empty queues, and those of `growing` that do not
 * grow.
 */
export function busiest(growing: readonly QueueStatus[], deepest: readonly QueueStatus[]): readonly QueueStatus[] {
  const grown = growing.filter(({ inPerSecond, outPerSecond }) => inPerSecond > outPerSecond);
  const found = new Map([...grown, ...deepest].map((queue) => [queue.name, queue]));
  return [...found.values()].filter(({ depth }) => depth > 0).sort((one, other) => other.depth - one.depth);
}
