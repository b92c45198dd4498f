import type { QueueStatus } from '@lockstep/admin/types';

const deepestMax = 10;
/** The rates of a queue cover this time. */
const rateSeconds = 5;

export function countDue({ depth, delayed = 0 }: QueueStatus): number {
  return depth - delayed;
}

function isFailing({ recentFailures }: QueueStatus): boolean {
  return recentFailures?.isFailing === true;
}

/** Arriving reminders do not count as growth of the backlog, which cannot have grown by more than its size. */
export function backlogGrowthOf(queue: QueueStatus): number {
  const growth = queue.inPerSecond - queue.outPerSecond;
  return queue.delayed === undefined ? growth : Math.min(growth, countDue(queue) / rateSeconds);
}

/**
 * Merges both lists without duplicates: failing queues first, then by their due messages. Omits healthy queues without
 * due messages, those of `growing` that do not grow, and streams, whose messages wait for nobody.
 */
export function busiest<Queue extends QueueStatus & { readonly host?: string }>(
  growing: readonly Queue[],
  deepest: readonly Queue[],
): readonly Queue[] {
  const hasBacklog = (queue: Queue): boolean => (countDue(queue) > 0 || isFailing(queue)) && queue.stream === undefined;
  const grown = growing.filter((queue) => hasBacklog(queue) && backlogGrowthOf(queue) > 0);
  const all = [...grown, ...deepest.filter(hasBacklog).slice(0, deepestMax)];
  const found = new Map(all.map((queue) => [`${queue.host} ${queue.name}`, queue]));
  return [...found.values()].sort(
    (one, other) => Number(isFailing(other)) - Number(isFailing(one)) || countDue(other) - countDue(one),
  );
}
