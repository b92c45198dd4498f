import type { TopicView } from '@lockstep/api';
import { DestinationIndex, splitComposite } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';

import type { TopicRates } from '../watch/traffic.ts';

/** The cost of a topic in the units of `Steps`. */
const topicCost = 8;

/** Adds the rates of all nodes to the topics. A pattern gets the sum of the topics that it matches. */
export function* withRates(topics: readonly TopicView[], nodes: readonly TopicRates[]): Steps<readonly TopicView[]> {
  const index = new DestinationIndex<{ inPerSecond: number; outPerSecond: number }>();
  const rows: TopicView[] = [];
  for (const topic of topics) {
    const row = { ...topic, inPerSecond: 0, outPerSecond: 0 };
    index.add(row.name, row);
    rows.push(row);
    yield topicCost;
  }
  for (const [list, field] of [
    ['received', 'inPerSecond'],
    ['delivered', 'outPerSecond'],
  ] as const) {
    for (const { destination, perSecond } of nodes.flatMap((node) => node[list])) {
      for (const name of splitComposite(destination)) {
        const matching = index.find(name);
        for (const row of matching) row[field] = Math.round((row[field] + perSecond) * 10) / 10;
        yield topicCost + matching.size;
      }
    }
  }
  return rows;
}
