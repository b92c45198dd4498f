import type { FastifyRequest } from 'fastify';
import {
  addressOfTopic,
  allTopics,
  bareName,
  builtInExchanges,
  hasHostMark,
  hostOf,
  inHost,
  isNamedQueue,
  parseExchangeAddress,
  plainName,
  rootOfEntry,
  topicExchange,
} from '@lockstep/kernel';
import type { ExchangeEntry, ExchangeNames } from '@lockstep/kernel';
import { HostAccess, splitComposite } from '@lockstep/core';
import type { Access, QueueStatus } from '@lockstep/core';
import type { DestinationPolicies } from '@lockstep/node';

import { streamList } from '../answers.ts';
import { hostOfRequest, hostsIn } from '../hosts/scopes.ts';
import { parseQueueName } from '../queue-names.ts';
import { sees, visibleQueues } from '../visible.ts';
import { columnSelector, pathParameter, refuseCall, toRabbitName, toVhost } from './requests.ts';
import type { AddCall, Row } from './requests.ts';

/**
 * The exchanges that work without an entry in the settings. The first one, without a name, is RabbitMQ's default
 * exchange, through which messages go straight to queues.
 */
const alwaysPresent: readonly ExchangeEntry[] = ['', topicExchange, 'amq.direct', 'amq.fanout'].map((name) => {
  return { name, type: builtInExchanges.get(name) ?? 'direct' };
});

/** Returns the built-in exchanges, and those of the settings whose topics the user may see. */
function visibleExchanges(access: Access, { entries }: ExchangeNames): readonly ExchangeEntry[] {
  const listed = entries.filter((entry) => {
    const root = rootOfEntry(entry);
    return (
      !alwaysPresent.some(({ name }) => name === entry.name) && sees(access, root === null ? allTopics : `${root}.>`)
    );
  });
  return [...alwaysPresent, ...listed];
}

/** Returns the exchanges that the user may see in all hosts of the request. */
export function listExchanges(
  { access, hostScope }: FastifyRequest,
  exchanges: (host: string) => ExchangeNames,
): readonly (ExchangeEntry & { readonly host: string })[] {
  return hostsIn(hostScope).flatMap((host) =>
    visibleExchanges(new HostAccess(access, host), exchanges(host)).map((entry) => ({ ...entry, host })),
  );
}

/** Adds the calls for exchanges and bindings. A binding is a topic that a queue or a durable subscription collects. */
export function addExchangeCalls(
  get: AddCall,
  exchanges: (host: string) => ExchangeNames,
  policies: DestinationPolicies,
): void {
  const describeAll = (request: FastifyRequest, vhost: string): readonly Row[] =>
    listExchanges(request, exchanges).map(({ name, host, type }) => {
      return {
        name,
        vhost: toVhost(host, vhost),
        type,
        durable: true,
        auto_delete: false,
        internal: false,
        arguments: {},
      };
    });
  for (const path of ['exchanges', 'exchanges/:vhost'])
    get(path, (request, _reply, vhost) => describeAll(request, vhost).map(columnSelector(request)));
  get('exchanges/:vhost/:exchange', (request, _reply, vhost) => {
    const wanted = pathParameter(request, 'exchange').replace(/^amq\.default$/, '');
    const row = describeAll(request, vhost).find(({ name }) => name === wanted);
    return columnSelector(request)(row ?? refuseCall(404, 'there is no such exchange; /api/exchanges lists them'));
  });

  /** Returns a function that lists the bindings of a queue. */
  const bindingLister = (
    request: FastifyRequest,
    vhost: string,
  ): ((queue: Pick<QueueStatus, 'name' | 'topic'>) => Row[]) => {
    const collected = new Map<string, string[]>();
    for (const { queue, topic } of policies.collectors) collected.getOrInsert(queue, []).push(topic);
    const select = columnSelector(request);
    return ({ name, topic }) => {
      const host = hasHostMark(name) ? hostOf(name) : hostOfRequest(request);
      const topics = [...(collected.get(inHost(host, name)) ?? []), ...(topic === null ? [] : splitComposite(topic))];
      const ways = [...new Set(topics.map(plainName))].map((one) => toBindingKey(one, exchanges(host)));
      const common = {
        vhost: toVhost(host, vhost),
        destination: toRabbitName(name),
        destination_type: 'queue',
        arguments: {},
      };
      return [...(isNamedQueue(name) ? [{ source: '', routing_key: bareName(name) }] : []), ...ways].map((way) =>
        select({ ...way, ...common, properties_key: way.routing_key || '~' }),
      );
    };
  };
  for (const path of ['bindings', 'bindings/:vhost']) {
    get(path, (request, reply, vhost) => {
      const list = bindingLister(request, vhost);
      const rows = async function* (): AsyncGenerator<Row[], void> {
        for await (const queues of visibleQueues(request.node.services.queueAdmin, request.access))
          yield queues.flatMap(list);
      };
      return reply.type('application/json').send(streamList(rows()));
    });
  }
  get('queues/:vhost/:queue/bindings', async (request, _reply, vhost) => {
    const name = parseQueueName(pathParameter(request, 'queue'));
    // Datadog asks for the bindings of each queue in `/api/queues`, which also lists temporary queues. It fails on any
    // error, so a name that is not accepted here gets an empty list.
    if (name === null) return [];
    if (!sees(request.access, name)) refuseCall(403, `the user has no permission for ${name}`);
    const topic = (await request.node.services.queueAdmin.queue(name))?.topic ?? null;
    return bindingLister(request, vhost)({ name, topic });
  });
}

function toBindingKey(pattern: string, exchanges: ExchangeNames): { source: string; routing_key: string } {
  const exchange = exchanges.ofTopic(pattern);
  const topic = pattern.replace(/\.>$|(?<=\/)>$/, (rest) => rest.replace('>', '#'));
  if (exchange === undefined) return { source: topicExchange, routing_key: bareName(topic) };
  const hasKeys = exchange.type === 'topic' || exchange.type === 'direct';
  const key = hasKeys ? parseExchangeAddress(addressOfTopic(exchange, topic) ?? '')?.key : '';
  return { source: exchange.name, routing_key: key ?? '' };
}
