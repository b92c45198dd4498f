import type { TopicView } from '@lockstep/api';
import { addFigures, DestinationPattern, figuresOfQueue, hasWildcard, emptyFigures, storeUsage } from '@lockstep/core';
import type { DestinationFigures, NamedFigures, QueueStatus, SpaceUsage, StatisticsSource } from '@lockstep/core';
import { allQueues, defaultHost, inHost, isNamedTopic, runInTurns } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';
import type { DiskUsage } from '@lockstep/raft-log';

import type { ClientService } from './client-service.ts';
import { queuePages } from './queue-pages.ts';
import type { QueueService } from './queue-service.ts';

export interface StatisticsServicePorts {
  readonly clock: Clock;
  readonly queues: Pick<QueueService, 'queue' | 'list'>;
  readonly clients: Pick<ClientService, 'all'>;
  readonly disk: () => DiskUsage | null;
  /** Infinity: only the disk limits the journal. */
  readonly storeBytesMax: number;
}

type IsVisible = (name: string) => boolean;

/** The cost of matching a name and checking its permission, in the units of `Steps`. */
const checkCost = 8;

/** Provides the figures that clients request, from the lists that operators see. */
export class StatisticsService implements StatisticsSource {
  readonly #ports: StatisticsServicePorts;

  constructor(ports: StatisticsServicePorts) {
    this.#ports = ports;
  }

  async destinations(destination: string, isVisible: IsVisible): Promise<readonly NamedFigures[]> {
    const { clock, queues, clients } = this.#ports;
    if (isNamedTopic(destination))
      return runInTurns(clock, findTopics(destination, (await clients.all('topics')).items, isVisible));
    if (hasWildcard(destination)) return this.#findQueues(destination, isVisible);
    const view = await queues.queue(destination);
    return [{ name: destination, ...(view === null ? emptyFigures : figuresOfQueue(view)) }];
  }

  async total(isVisible: IsVisible, host: string = defaultHost): Promise<DestinationFigures> {
    return runInTurns(this.#ports.clock, addUp(await this.#findQueues(inHost(host, allQueues), isVisible)));
  }

  store(): SpaceUsage {
    return storeUsage(this.#ports.disk(), this.#ports.storeBytesMax);
  }

  async #findQueues(text: string, isVisible: IsVisible): Promise<readonly NamedFigures[]> {
    const { clock, queues } = this.#ports;
    const pattern = DestinationPattern.parse(text);
    if (pattern === undefined) return [];
    const isWanted = (name: string): boolean => pattern.covers(name) && isVisible(name);
    const found: NamedFigures[] = [];
    function* add(page: readonly QueueStatus[]): Steps {
      for (const queue of page) {
        if (isWanted(queue.name)) found.push({ name: queue.name, ...figuresOfQueue(queue) });
        yield checkCost;
      }
    }
    for await (const page of queuePages(queues, { prefixes: [pattern.prefix], withEmptied: true }))
      await runInTurns(clock, add(page));
    return found;
  }
}

/**
 * A topic exists only while it has subscribers. The figures of a single topic also include the subscribers whose
 * pattern matches that topic.
 */
function* findTopics(text: string, topics: readonly TopicView[], isVisible: IsVisible): Steps<readonly NamedFigures[]> {
  const pattern = hasWildcard(text) ? DestinationPattern.parse(text) : null;
  const found: NamedFigures[] = [];
  let consumers = 0;
  for (const topic of topics) {
    const { name } = topic;
    if (pattern === null && (name === text || DestinationPattern.parse(name)?.covers(text) === true))
      consumers += topic.consumers;
    if (topic.consumers > 0 && pattern?.covers(name) === true && isVisible(name))
      found.push({ name, ...emptyFigures, consumers: topic.consumers });
    yield checkCost;
  }
  return pattern === null ? [{ name: text, ...emptyFigures, consumers }] : found;
}

function* addUp(queues: readonly DestinationFigures[]): Steps<DestinationFigures> {
  let total = emptyFigures;
  for (const queue of queues) {
    total = addFigures(total, queue);
    yield 1;
  }
  return total;
}
