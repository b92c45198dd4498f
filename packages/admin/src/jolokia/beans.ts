import type { FastifyRequest } from 'fastify';
import { figuresOfQueue, spaceUsage, storeUsage } from '@lockstep/core';
import { bareName, inHost } from '@lockstep/kernel';
import type { DestinationPolicies } from '@lockstep/node';
import { readProcessUsage } from '@lockstep/platform';

import { hostOfRequest } from '../hosts/scopes.ts';
import { createConnectionFilter } from '../visible-clients.ts';
import { seesAll, visibleAlarms } from '../visible.ts';
import {
  queueSizeOf,
  describeHealth,
  formatUptime,
  queueAttributes,
  subscriberAttributes,
  usageAttributes,
} from './attributes.ts';
import type { BeanAttributes } from './attributes.ts';
import { VisibleBroker } from './visible-broker.ts';
import type { TopicSubscriber } from './visible-broker.ts';
import { lazyArray } from './lazy-json.ts';
import type { LazyJson } from './lazy-json.ts';
import { formatObjectName, hasGlob, matchesGlob, selects, toKeyValue } from './object-names.ts';
import type { ObjectName } from './object-names.ts';

export interface JmxBean {
  readonly name: ObjectName;
  readonly attributes: BeanAttributes;
}

const domain = 'org.apache.activemq';
/** `lockstep convert` cuts the name of a broker to this length. */
const convertedLengthMax = 56;
const specialCharacters = /[^A-Za-z0-9]/g;

/** The keys that follow those of the broker. Null stands for a value that differs from bean to bean. */
type Keys<Value = string> = Readonly<Record<string, string | Value>>;

function destinationKeys<Value>(kind: 'Queue' | 'Topic', name: Value): Keys<Value> {
  return { destinationType: kind, destinationName: name };
}

function subscriberKeys<Value>(topic: Value, clientId: Value, consumerId: Value): Keys<Value> {
  return { ...destinationKeys('Topic', topic), endpoint: 'Consumer', clientId, consumerId };
}

/** The beans that the user of one HTTP request may see. */
export class Beans {
  readonly #request: FastifyRequest;
  readonly #policies: DestinationPolicies;
  readonly #view: VisibleBroker;

  constructor(request: FastifyRequest, policies: DestinationPolicies) {
    this.#request = request;
    this.#policies = policies;
    this.#view = new VisibleBroker(request);
  }

  /** Yields the beans that a name or a pattern selects. It reads only the lists that can have such beans. */
  async *find(wanted: ObjectName): AsyncGenerator<JmxBean, void> {
    await this.#view.pace();
    const broker = chooseBrokerName(wanted.keys.get('brokerName') ?? '*', this.#request.node.status().broker);
    if (broker === null) return;
    const maySelect = (keys: Keys<null>): boolean => selects(wanted, domain, keysOf(broker, keys));
    const lists = [
      maySelect({}) ? [this.#broker(broker)] : [],
      maySelect({ service: 'Health' }) ? [this.#health(broker)] : [],
      maySelect(destinationKeys('Queue', null)) ? this.#queues(broker, wanted.keys.get('destinationName')) : [],
      maySelect(destinationKeys('Topic', null)) ? this.#topics(broker) : [],
      maySelect(subscriberKeys(null, null, null)) ? this.#subscribers(broker) : [],
    ];
    for (const list of lists) for await (const bean of list) if (selects(wanted, domain, bean.name.keys)) yield bean;
  }

  #broker(broker: string): JmxBean {
    const { node, access } = this.#request;
    const { broker: id, version, disk } = node.status();
    const view = this.#view;
    const uptimeMs = async (): Promise<number> => (await readProcessUsage()).uptimeMs;
    const subscribers = (isListed: (one: TopicSubscriber) => boolean) => () =>
      referencesTo(this.#subscribers(broker, isListed));
    const attributes: BeanAttributes = {
      BrokerName: broker,
      BrokerId: `ID:${id}`,
      BrokerVersion: version,
      Uptime: async () => formatUptime(await uptimeMs()),
      UptimeMillis: uptimeMs,
      // Every node serves clients.
      Slave: false,
      Persistent: true,
      TotalMessageCount: async () => queueSizeOf(await view.totals()),
      TotalEnqueueCount: async () => (await view.totals()).entered,
      TotalDequeueCount: async () => (await view.totals()).left,
      TotalConsumerCount: () => this.#countConsumers(),
      CurrentConnectionsCount: () => this.#countConnections(),
      // Older versions of check_activeMQ fail without it. Lockstep does not count the connections that have ended.
      TotalConnectionsCount: () => this.#countConnections(),
      ...usageAttributes('Store', storeUsage(seesAll(access) ? disk : null, disk?.hardLimitBytes ?? Infinity)),
      // Messages are in the store, so they fill neither of these.
      ...usageAttributes('Memory', spaceUsage()),
      ...usageAttributes('Temp', spaceUsage()),
      Queues: () => referencesTo(this.#queues(broker)),
      Topics: () => referencesTo(this.#topics(broker)),
      TopicSubscribers: subscribers(({ durableName }) => durableName === null),
      DurableTopicSubscribers: subscribers(({ durableName, isActive }) => durableName !== null && isActive),
      InactiveDurableTopicSubscribers: subscribers(({ isActive }) => !isActive),
    };
    return beanOf(broker, {}, attributes);
  }

  async #countConsumers(): Promise<number> {
    let { consumers } = await this.#view.totals();
    for (const { count } of (await this.#view.subscribedTopics()).values()) consumers += count;
    return consumers;
  }

  async #countConnections(): Promise<number> {
    const { node, access } = this.#request;
    return (await node.services.clients.all('connections')).items.filter(createConnectionFilter(access)).length;
  }

  #health(broker: string): JmxBean {
    const { node, access } = this.#request;
    const status = async (): Promise<string> =>
      describeHealth(visibleAlarms(access, (await node.services.alarms.list()).items));
    return beanOf(broker, { service: 'Health' }, { CurrentStatus: status });
  }

  async *#queues(broker: string, glob: string = '*'): AsyncGenerator<JmxBean, void> {
    for await (const queue of this.#view.queues(glob)) {
      const name = bareName(queue.name);
      const { maxBytes } = this.#policies.policyOf(inHost(hostOfRequest(this.#request), queue.name));
      const attributes = { Name: name, Paused: queue.paused, ...queueAttributes(figuresOfQueue(queue), maxBytes) };
      yield beanOf(broker, destinationKeys('Queue', toKeyValue(name)), attributes);
    }
  }

  async *#topics(broker: string): AsyncGenerator<JmxBean, void> {
    for await (const [name, { count, watched }] of this.#view.topics()) {
      const subscriptions = (): LazyJson => referencesTo(this.#subscriberBeans(broker, watched));
      // As in ActiveMQ, the messages wait in the subscriptions, and not in the topic.
      const attributes = { Name: name, ConsumerCount: count, QueueSize: 0, Subscriptions: subscriptions };
      yield beanOf(broker, destinationKeys('Topic', toKeyValue(name)), attributes);
    }
  }

  async *#subscribers(
    broker: string,
    isListed: (one: TopicSubscriber) => boolean = () => true,
  ): AsyncGenerator<JmxBean, void> {
    for (const { watched } of (await this.#view.subscribedTopics()).values())
      yield* this.#subscriberBeans(broker, watched.filter(isListed));
  }

  async *#subscriberBeans(broker: string, subscribers: readonly TopicSubscriber[]): AsyncGenerator<JmxBean, void> {
    for (const one of subscribers) {
      await this.#view.pace();
      const keys = subscriberKeys(toKeyValue(one.topic), toKeyValue(one.clientId), toKeyValue(one.id));
      yield beanOf(broker, keys, subscriberAttributes(one));
    }
  }
}

function keysOf<Value>(broker: string, keys: Keys<Value>): ReadonlyMap<string, string | Value> {
  return new Map<string, string | Value>([['type', 'Broker'], ['brokerName', broker], ...Object.entries(keys)]);
}

function beanOf(broker: string, keys: Keys, attributes: BeanAttributes): JmxBean {
  return { name: { domain, keys: keysOf(broker, keys), allowsOtherKeys: false }, attributes };
}

function referencesTo(beans: AsyncIterable<JmxBean>): LazyJson {
  return lazyArray(beans, ({ name }) => ({ objectName: formatObjectName(name) }));
}

/**
 * The broker answers under its id, under ActiveMQ's default `localhost`, and under the name from which `lockstep
 * convert` has made the id by replacing special characters. A pattern finds it once. Null: the glob means another one.
 */
function chooseBrokerName(glob: string, id: string): string | null {
  if (hasGlob(glob)) return [id, 'localhost'].find((name) => matchesGlob(glob, name)) ?? null;
  const asked = glob.replace(specialCharacters, '');
  const own = id.replace(specialCharacters, '');
  const isConverted = own !== '' && (id.length === convertedLengthMax ? asked.startsWith(own) : asked === own);
  return glob === id || glob === 'localhost' || isConverted ? glob : null;
}
