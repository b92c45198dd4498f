import type { FastifyRequest } from 'fastify';
import { addFigures, figuresOfQueue, hasWildcard, emptyFigures, splitComposite } from '@lockstep/core';
import type { DestinationFigures, QueueStatus } from '@lockstep/core';
import { bareName, isDurableQueue, isNamedQueue, isNamedTopic, queueNamed, splitDurableName } from '@lockstep/kernel';
import { queuePages } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';

import { parseQueueName } from '../queue-names.ts';
import { createSubscriptionFilter } from '../visible-clients.ts';
import { sees } from '../visible.ts';
import { hasGlob, literalStartOf, matchesGlob, toKeyValue } from './object-names.ts';

/** A durable subscription, or a client that subscribes to a topic. */
export interface TopicSubscriber {
  /** The bare name of the topic, or of a pattern. */
  readonly topic: string;
  readonly clientId: string;
  /** Unique for its client-id. */
  readonly id: string;
  /** Null: it is not durable. */
  readonly durableName: string | null;
  readonly isActive: boolean;
  readonly waiting: number;
  readonly unsettled: number;
}

/** The subscribers of one topic or pattern. */
export interface TopicSubscribers {
  count: number;
  /** Those of which the user may know. */
  readonly watched: TopicSubscriber[];
}

const rowsPerTurn = 250;

/** What the user of one HTTP request may see of the broker. The requests of a bulk share the lists that it keeps. */
export class VisibleBroker {
  readonly #request: FastifyRequest;
  readonly #clock = new NodeClock();
  #rows = 0;
  #totals: Promise<DestinationFigures> | undefined;
  #topics: Promise<ReadonlyMap<string, TopicSubscribers>> | undefined;

  constructor(request: FastifyRequest) {
    this.#request = request;
  }

  /** Call it for each row of a list, and await the result. It gives the clients a turn after some rows. */
  pace(): Promise<void> | undefined {
    if (++this.#rows % rowsPerTurn !== 0) return undefined;
    return new Promise((resolve) => this.#clock.atNextTurn(resolve));
  }

  /** The queues whose `toKeyValue` matches the glob, including those that have been emptied. */
  async *queues(glob: string): AsyncGenerator<QueueStatus, void> {
    const { node, access } = this.#request;
    const start = literalStartOf(glob);
    if (!hasGlob(glob)) {
      const isName = parseQueueName(queueNamed(glob)) === queueNamed(glob) && sees(access, queueNamed(glob));
      const queue = isName ? await node.services.queueAdmin.queue(queueNamed(glob)) : null;
      if (queue !== null) yield queue;
      // Otherwise a `_` may stand for another character.
      if (queue !== null || start === glob) return;
    }
    for await (const queue of this.#list({ prefixes: [queueNamed(start)], withEmptied: true }))
      if (isNamedQueue(queue.name) && matchesGlob(glob, toKeyValue(bareName(queue.name)))) yield queue;
  }

  /** The sums over the queues. */
  totals(): Promise<DestinationFigures> {
    const addUp = async (): Promise<DestinationFigures> => {
      let sum = emptyFigures;
      for await (const queue of this.queues('*')) sum = addFigures(sum, figuresOfQueue(queue));
      return sum;
    };
    return (this.#totals ??= addUp());
  }

  /** The topics and patterns that have subscribers or collecting queues, by their bare names. */
  subscribedTopics(): Promise<ReadonlyMap<string, TopicSubscribers>> {
    return (this.#topics ??= this.#readTopics());
  }

  /** Like `subscribedTopics`, without the patterns. */
  async *topics(): AsyncGenerator<readonly [name: string, subscribers: TopicSubscribers], void> {
    for (const entry of await this.subscribedTopics()) {
      await this.pace();
      if (!hasWildcard(entry[0])) yield entry;
    }
  }

  async #readTopics(): Promise<ReadonlyMap<string, TopicSubscribers>> {
    const { node, access } = this.#request;
    const topics = new Map<string, TopicSubscribers>();
    for (const { name, consumers } of (await node.services.clients.all('topics')).items) {
      await this.pace();
      if (sees(access, name)) topics.set(bareName(name), { count: consumers, watched: [] });
    }
    if (topics.size === 0) return topics;
    for await (const subscriber of this.#plainSubscribers()) topics.get(subscriber.topic)?.watched.push(subscriber);
    // Without a prefix, the list has only the queues that are not in `/queue/`.
    for await (const { name, topic, consumers, depth, unsettled } of this.#list({ prefixes: [] })) {
      if (!isDurableQueue(name) || topic === null) continue;
      const [clientId, durableName] = splitDurableName(bareName(name));
      const id = `Durable(${clientId}:${durableName})`;
      const state = { clientId, id, durableName, isActive: consumers > 0, waiting: depth - unsettled, unsettled };
      for (const part of splitComposite(topic)) {
        const subscribers = topics.get(bareName(part));
        if (subscribers === undefined) continue;
        subscribers.count++;
        subscribers.watched.push({ topic: bareName(part), ...state });
      }
    }
    return topics;
  }

  async *#plainSubscribers(): AsyncGenerator<TopicSubscriber, void> {
    const { node, access } = this.#request;
    const { clients } = node.services;
    const clientIds = new Map<string, string | undefined>();
    for (const { id, clientId } of (await clients.all('connections')).items) {
      await this.pace();
      clientIds.set(id, clientId);
    }
    const isVisible = await createSubscriptionFilter(clients, access);
    for (const one of (await clients.all('subscriptions')).items) {
      await this.pace();
      const { destination, connection, subscription, waitingMessages: waiting, unsettled } = one;
      if (!isNamedTopic(destination) || !isVisible(one)) continue;
      const names = { clientId: clientIds.get(connection) ?? connection, id: `${connection}:${subscription}` };
      yield { topic: bareName(destination), ...names, durableName: null, isActive: true, waiting, unsettled };
    }
  }

  async *#list(filter: Parameters<typeof queuePages>[1]): AsyncGenerator<QueueStatus, void> {
    const { node, access } = this.#request;
    for await (const page of queuePages(node.services.queueAdmin, filter)) {
      for (const queue of page) {
        await this.pace();
        if (sees(access, queue.name)) yield queue;
      }
    }
  }
}
