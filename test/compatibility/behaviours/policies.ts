import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers } from '../behaviour-client.ts';
import { noNamedSubscriptions, noQueueArguments, noVirtualTopics } from './missing-features.ts';

/** Lockstep's `destinations` for these behaviours. */
export const lockstepPolicies: readonly object[] = [
  { match: '/queue/dropping-*', glob: true, maxMessages: 3, whenFull: 'drop-oldest', countUnacknowledged: false },
  { match: '/queue/rejecting-*', glob: true, maxMessages: 3, whenFull: 'reject', countUnacknowledged: false },
  { match: '/topic/refusing-*', glob: true, maxMessages: 1, whenFull: 'reject-publish' },
  { match: '/queue/billing', topics: ['/topic/sales.>'], subscribeByName: true },
  { match: '/queue/Consumer.early.VirtualTopic.>', collectVirtualTopic: true },
  { match: '/queue/*-idleuser*', glob: true, deleteIdle: '1s', deleteIdleQueues: true },
];

/** The arguments of `rabbitmqctl` for these behaviours. Its STOMP plugin ignores the header `x-overflow`. */
export const rabbitMqPolicies: readonly (readonly string[])[] = [
  ['set_policy', 'idle', '.*-idleuser.*', '{"expires":1000}'],
  ['set_policy', 'full', '^(refusing|rejecting)-', '{"overflow":"reject-publish"}'],
];

const durable: Headers = { durable: 'true', 'auto-delete': 'false' };

/** Sends 8 messages to a queue for 3, whose consumer has capacity for `prefetch`, and acknowledges them afterwards. */
async function exceedLimit(context: BehaviourContext, name: string, prefetch: number): Promise<string> {
  const [consumer, producer] = [await context.client(), await context.client()];
  const limit = { 'x-max-length': 3 };
  const window = { 'prefetch-count': prefetch, 'activemq.prefetchSize': prefetch };
  await consumer.subscribe(context.queue(name), { ack: 'client-individual', ...window, ...limit });
  for (const body of '12345678') await producer.send(context.queue(name), body, limit);
  const held = await consumer.messages(prefetch);
  await consumer.waitForSilence();
  for (const message of held) await consumer.ack(message);
  return listBodies([...held, ...(await consumer.messages(8 - held.length))]);
}

const behaviours: readonly Behaviour[] = [
  {
    id: 'limit-drops-waiting',
    description:
      'Of 8 messages to a queue with `x-max-length:3`, those that a consumer with a prefetch of 4 gets if it acknowledges later. Lockstep: `countUnacknowledged: false`',
    observe: async (context) => exceedLimit(context, 'dropping', 4),
    note: noQueueArguments,
  },
  {
    id: 'limit-rejects-waiting',
    description: 'The same with a prefetch of 5, and a policy that rejects further messages',
    observe: async (context) => exceedLimit(context, 'rejecting', 5),
  },
  {
    id: 'full-queue-of-topic',
    description:
      'A SEND to a topic whose shared subscription is full. RabbitMQ: `overflow: reject-publish`. Lockstep: `whenFull: reject-publish`',
    observe: async (context) => {
      const [subscriber, producer] = [await context.client(), await context.client()];
      const destination = context.topic('refusing');
      await subscriber.subscribe(destination, {
        ...durable,
        'x-queue-name': context.name('refusing'),
        'x-max-length': 1,
      });
      await subscriber.disconnect();
      await producer.send(destination, '1');
      producer.say('SEND', { destination, receipt: 'second' }, '2');
      await producer.waitForSilence();
      const isConfirmed = producer.raw.frames.some(
        ({ command, headers }) => command === 'RECEIPT' && headers['receipt-id'] === 'second',
      );
      return isConfirmed ? 'RECEIPT' : 'no RECEIPT';
    },
    note: noQueueArguments,
  },
  {
    id: 'named-queue-of-topic',
    description:
      'Received by a SUBSCRIBE to a topic with `x-queue-name:billing`, after SENDs to the topic and to `/amq/queue/billing`. Lockstep: `topics`, `subscribeByName: true`',
    observe: async (context) => {
      const [first, second] = [await context.client(), await context.client()];
      const [destination, named] = [`/topic/sales.${context.tag}`, { ...durable, 'x-queue-name': 'billing' }];
      await first.subscribe(destination, named);
      await first.disconnect();
      await second.send(destination, '1');
      await second.send('/amq/queue/billing', '2');
      await second.subscribe(destination, named);
      return listBodies(await second.messages(2));
    },
    note: noNamedSubscriptions,
  },
  {
    id: 'virtual-topic-before-subscribe',
    description:
      'Received by the first consumer of `/queue/Consumer.A.VirtualTopic.X`, after SENDs to this queue and then to its topic. Lockstep: `collectVirtualTopic: true`',
    observe: async (context) => {
      const client = await context.client();
      const topic = `VirtualTopic.${context.tag}`;
      await client.send(`/queue/Consumer.early.${topic}`, '1');
      await client.send(`/topic/${topic}`, '2');
      await client.subscribe(`/queue/Consumer.early.${topic}`);
      return listBodies(await client.messages(2));
    },
    note: noVirtualTopics,
  },
  {
    id: 'idle-queue-by-policy',
    description:
      'Left after 5 s without a consumer, if a policy for a part of the name deletes the queue after 1 s. RabbitMQ: `expires`. Lockstep: `glob`, `deleteIdle`, `deleteIdleQueues`',
    observe: async (context) => {
      const client = await context.client();
      const queue = `/queue/errors-idleuser${context.tag}`;
      await client.send(queue, '1');
      await client.endedWithin(5000);
      const consumer = await context.client();
      await consumer.subscribe(queue);
      return listBodies(await consumer.messages(1));
    },
    note: 'ActiveMQ deletes only empty queues.',
  },
];

export const policySection: Section = { title: 'Behaviour that a policy selects', behaviours };
