import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { ExchangeBinding, ListedExchange } from '@lockstep/api';
import { bindingsMax, listedExchangeSchema } from '@lockstep/api/schemas';
import { splitComposite } from '@lockstep/core';
import {
  addressOfTopic,
  allTopics,
  bareName,
  builtInExchanges,
  exchangeAddress,
  ExchangeNames,
  hostOf,
  isNamedTopic,
  plainName,
  rootOfEntry,
  topicExchange,
  topicNamed,
} from '@lockstep/kernel';
import type { DestinationPolicies } from '@lockstep/node';

import { missingMembersHeader } from '../answers.ts';
import { hostOfRequest } from '../hosts/scopes.ts';
import { listExchanges } from '../rabbitmq/exchanges.ts';
import type { TypedServer } from '../typed-server.ts';
import { sees, visibleQueues } from '../visible.ts';

const schema = {
  summary: 'The exchanges, with the queues and subscribers that get their messages',
  description: `The header \`${missingMembersHeader}\` names nodes that did not answer.`,
  answers: { 200: z.array(listedExchangeSchema) },
};

type Receiver = Omit<ExchangeBinding, 'address'>;

/**
 * The queues that collect topics, by a policy or by a subscription. The master lists no empty, unused queue, so such a
 * queue is taken from the policies.
 */
async function findBoundQueues(request: FastifyRequest, policies: DestinationPolicies): Promise<readonly Receiver[]> {
  const { node, access } = request;
  const host = hostOfRequest(request);
  const declared = new Map<string, string[]>();
  for (const { queue, topic } of policies.collectors) {
    const name = plainName(queue);
    if (hostOf(queue) === host && sees(access, name)) declared.getOrInsert(name, []).push(plainName(topic));
  }
  const found: Receiver[] = [];
  const search = declared.size > 0 ? '' : topicNamed('');
  for await (const queues of visibleQueues(node.services.queueAdmin, access, search)) {
    for (const { name: queue, topic: bound, consumers, depth: messages, stream } of queues) {
      const topics = new Set([...(declared.get(queue) ?? []), ...(bound === null ? [] : splitComposite(bound))]);
      for (const topic of topics)
        found.push({ topic, queue, consumers, messages: stream === undefined ? messages : 0 });
      declared.delete(queue);
    }
  }
  for (const [queue, topics] of declared)
    for (const topic of new Set(topics)) found.push({ topic, queue, consumers: 0, messages: 0 });
  return found;
}

/** The exchanges whose topics need no entry in the settings. */
const unlisted = new ExchangeNames(
  ['amq.direct', 'amq.fanout'].map((name) => ({ name, type: builtInExchanges.get(name)! })),
);

/** Returns the name of the entry to which a topic or pattern belongs, and the address that subscribes to it. */
function locate(pattern: string, declared: ExchangeNames): { readonly entry: string; readonly address: string } {
  const keys = pattern.replace(/(?<=[./])>(?=\.|$)/g, '#');
  for (const names of [declared, unlisted]) {
    const found = names.ofTopic(pattern);
    if (found === undefined) continue;
    const hasKeys = found.type === 'topic' || found.type === 'direct';
    const address = (hasKeys ? addressOfTopic(found, keys) : null) ?? exchangeAddress(found.name, '');
    return { entry: names.entryOf(found.name)!.name, address };
  }
  return { entry: topicExchange, address: exchangeAddress(topicExchange, bareName(keys)) };
}

export function addExchangeRoute(
  server: TypedServer,
  exchanges: (host: string) => ExchangeNames,
  policies: DestinationPolicies,
): void {
  server.get('/api/v1/exchanges', { schema }, async (request, reply) => {
    const declared = exchanges(hostOfRequest(request));
    const { items: topics, missing } = await request.node.services.clients.all('topics');
    if (missing.length > 0) reply.header(missingMembersHeader, missing.join(','));
    const subscribed = topics
      .filter(({ name, consumers }) => consumers > 0 && sees(request.access, name))
      .map(({ name, consumers, waitingMessages }) => ({
        topic: name,
        queue: null,
        consumers,
        messages: waitingMessages,
      }));
    const bindings = new Map<string, ExchangeBinding[]>();
    for (const receiver of [...(await findBoundQueues(request, policies)), ...subscribed]) {
      if (!isNamedTopic(receiver.topic)) continue;
      const { entry, address } = locate(receiver.topic, declared);
      const one = { address, ...receiver };
      if (bindings.get(entry)?.push(one) === undefined) bindings.set(entry, [one]);
    }
    // The exchange without a name is RabbitMQ's way to write a queue, which Lockstep refuses.
    const visible = listExchanges(request, exchanges).filter(({ name }) => name !== '');
    const listed = visible.map((shown): ListedExchange => {
      const { name, type } = shown;
      const entry = declared.entries.find((one) => one.name === name);
      const root = rootOfEntry(entry ?? shown);
      const all = bindings.get(name) ?? [];
      const pattern = name === topicExchange ? allTopics : root && `${root}.>`;
      return {
        name,
        type,
        // An entry can give a built-in exchange a topic that the user may not see.
        topics: entry === undefined || sees(request.access, pattern ?? allTopics) ? pattern : null,
        isBuiltIn: entry === undefined,
        bindings: { items: all.slice(0, bindingsMax), count: all.length },
      };
    });
    return reply.send(listed);
  });
}
