import { countLeft, DestinationPattern, hasWildcard } from '@lockstep/core';
import type {
  DestinationFigures,
  NamedFigures,
  QueueAccount,
  QueueStatus,
  StatisticsSource,
  StatusReader,
} from '@lockstep/core';
import { allQueues, defaultHost, inHost, isNamedTopic, runInTurns } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';
import type { DiskUsage } from '@lockstep/raft-log';

import type { ClientService } from './client-service.ts';
import { queuePages } from './queue-pages.ts';
import type { QueueService } from './queue-service.ts';
import type { TopicView } from './types.ts';

export interface StatisticsServicePorts {
  readonly clock: Clock;
  readonly broker: { readonly status: Pick<StatusReader, 'accountNames' | 'accountOf'> };
  readonly queues: Pick<QueueService, 'queue' | 'list'>;
  readonly clients: Pick<ClientService, 'all'>;
  readonly disk: () => DiskUsage | null;
  /** Infinity: only the disk limits the journal. */
  readonly storeBytesMax: number;
}

type IsVisible = (name: string) => boolean;
type QueueState = Pick<QueueStatus, 'depth' | 'bytes' | 'unsettled' | 'delayed' | 'consumers'>;

/** The cost of matching a name and checking its permission, in the units of `Steps`. */
const checkCost = 8;
const emptyQueue: QueueState = { depth: 0, bytes: 0, unsettled: 0, consumers: 0 };

/** Provides the figures that clients request, from the lists that operators see. */
export class StatisticsService implements StatisticsSource {
  readonly #ports: StatisticsServicePorts;

  constructor(ports: StatisticsServicePorts) {
    this.#ports = ports;
  }

  async destinations(destination: string, isVisible: IsVisible): Promise<readonly NamedFigures[]> {
    const { clock, queues, clients, broker } = this.#ports;
    if (isNamedTopic(destination))
      return runInTurns(clock, findTopics(destination, (await clients.all('topics')).items, isVisible));
    if (hasWildcard(destination)) return this.#findQueues(destination, isVisible);
    const view = await queues.queue(destination);
    return [toFigures(destination, view ?? emptyQueue, view?.account ?? broker.status.accountOf(destination))];
  }

  async total(isVisible: IsVisible, host: string = defaultHost): Promise<DestinationFigures> {
    return runInTurns(this.#ports.clock, addUp(await this.#findQueues(inHost(host, allQueues), isVisible)));
  }

  store(): { readonly bytes: number; readonly bytesMax: number } {
    const { ownBytes = 0, freeBytes = 0 } = this.#ports.disk() ?? {};
    return { bytes: ownBytes, bytesMax: Math.min(ownBytes + freeBytes, this.#ports.storeBytesMax) };
  }

  async #findQueues(text: string, isVisible: IsVisible): Promise<readonly NamedFigures[]> {
    const { clock, queues } = this.#ports;
    const { status } = this.#ports.broker;
    const pattern = DestinationPattern.parse(text);
    if (pattern === undefined) return [];
    const isWanted = (name: string): boolean => pattern.covers(name) && isVisible(name);
    const found = new Map<string, NamedFigures>();
    function* addListed(page: readonly QueueStatus[]): Steps {
      for (const one of page) {
        if (isWanted(one.name)) found.set(one.name, toFigures(one.name, one, one.account ?? null));
        yield checkCost;
      }
    }
    // The list of queues lacks those that have become empty. Their accounts still count the messages that passed.
    function* addEmptied(): Steps {
      for (const name of Array.from(status.accountNames())) {
        if (!found.has(name) && isWanted(name)) found.set(name, toFigures(name, emptyQueue, status.accountOf(name)));
        yield checkCost;
      }
    }
    for await (const page of queuePages(queues, { prefixes: [pattern.prefix] }))
      await runInTurns(clock, addListed(page));
    await runInTurns(clock, addEmptied());
    return [...found.values()];
  }
}

function toFigures(name: string, queue: QueueState, account: QueueAccount | null): NamedFigures {
  const { depth: messages, bytes, unsettled, delayed = 0, consumers } = queue;
  const count = (reasons?: Parameters<typeof countLeft>[1]): number =>
    account === null ? 0 : countLeft(account, reasons);
  return {
    name,
    messages,
    bytes,
    unsettled,
    delayed,
    consumers,
    entered: account?.entered ?? 0,
    left: count(),
    acknowledged: count(['acknowledged', 'autoAcknowledged', 'forwarded']),
    expired: count(['expired']),
  };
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
      found.push(toFigures(name, { ...emptyQueue, consumers: topic.consumers }, null));
    yield checkCost;
  }
  return pattern === null ? [toFigures(text, { ...emptyQueue, consumers }, null)] : found;
}

function* addUp(queues: readonly DestinationFigures[]): Steps<DestinationFigures> {
  const present = { messages: 0, bytes: 0, unsettled: 0, delayed: 0, consumers: 0 };
  const total = { ...present, entered: 0, left: 0, acknowledged: 0, expired: 0 };
  const keys = Object.keys(total) as readonly (keyof DestinationFigures)[];
  for (const queue of queues) {
    for (const key of keys) total[key] += queue[key];
    yield 1;
  }
  return total;
}
