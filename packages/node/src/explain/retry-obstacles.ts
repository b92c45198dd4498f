import type { DeadLetterCounts, DescribedDeadLetter } from '@lockstep/core';
import { formatCommand } from './wording.ts';

const obstaclesMax = 3;

/** Why `lockstep retry` does not return the dead letter, and what to do instead; null: the command returns it. */
export function retryObstacleText({
  originalDestination: origin,
  obstacle,
  broker,
}: DescribedDeadLetter): string | null {
  if (obstacle === undefined) return null;
  switch (obstacle) {
    case 'remote':
      return `${origin} belongs to broker ${broker}: retry there after a link has taken its dead letters back, or consume or move them here`;
    case 'gone':
      return `${origin} is gone or at another broker: consume, move or purge its dead letters`;
    case 'unknown':
      return `a link did not name the subscription to ${origin}: consume, move or purge its dead letters`;
  }
}

/**
 * Says what `lockstep retry QUEUE` does with these dead letters. `all`: the words that follow "returns" if the command
 * returns every dead letter, such as "it" or "them".
 */
export function retryText(queue: string, counts: DeadLetterCounts['counts'], all: string): string {
  const retry = `Retry (${formatCommand('retry', queue)})`;
  const left = counts.filter(({ obstacle }) => obstacle !== undefined);
  if (left.length === 0) return `When the cause is fixed, ${retry} returns ${all}`;
  const obstacles = [...new Set(left.map(retryObstacleText))].slice(0, obstaclesMax).join('; ');
  if (left.length === counts.length) return `Retry returns none of them, because ${obstacles}`;
  const messages = left.reduce((sum, one) => sum + one.messages, 0);
  return `When the cause is fixed, ${retry} returns all but ${messages} of them, because ${obstacles}`;
}
