import { listDeliveries, listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient } from '../behaviour-client.ts';
import { noDeclaredQueues } from './missing-features.ts';

const exclusive: Headers = { exclusive: 'true' };

/** Observes the answer to a frame for a queue that another connection has declared exclusive. */
function fromOtherConnection(
  id: string,
  description: string,
  say: (context: BehaviourContext, client: BehaviourClient) => Promise<void>,
  note: string,
): Behaviour {
  return {
    id,
    description: `${description} by another connection, after a SUBSCRIBE to \`/queue/N\` with \`exclusive:true\``,
    observe: async (context) => {
      await (await context.client()).subscribe(context.queue(), exclusive);
      const client = await context.client();
      await say(context, client);
      return client.describeReaction();
    },
    note,
  };
}

/** A consumer has one of two messages, and loses its connection. Observes what the next consumer gets. */
function afterConnectionEnd(id: string, headers: Headers, description: string, note: string): Behaviour {
  return {
    id,
    description: `Left 4 s after the end of a connection that subscribed to \`/queue/N\` with ${description}, and sent 2 messages`,
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue(), { ack: 'client-individual', 'prefetch-count': 1, ...headers });
      for (const body of ['1', '2']) await client.send(context.queue(), body);
      client.drop();
      const next = await context.client();
      await next.endedWithin(4_000);
      await next.subscribe(context.queue());
      return listDeliveries(await next.messages(2));
    },
    note,
  };
}

const behaviours: readonly Behaviour[] = [
  {
    id: 'exclusive-queue',
    description:
      'Received by a SUBSCRIBE to `/queue/N` with `exclusive:true` and `auto-delete:true` from a SEND to `/amq/queue/N` by another connection',
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue(), { ...exclusive, 'auto-delete': 'true' });
      await (await context.client()).send(`/amq/queue/${context.name('q')}`, '1');
      return listBodies(await client.messages(1));
    },
    note: noDeclaredQueues,
  },
  fromOtherConnection(
    'exclusive-queue-subscribe',
    'SUBSCRIBE',
    async (context, client) => client.trySubscribe({ id: 1, destination: context.queue() }),
    noDeclaredQueues,
  ),
  fromOtherConnection(
    'exclusive-queue-send',
    'SEND to `/queue/N`',
    async (context, client) => client.say('SEND', { destination: context.queue() }, '1'),
    'In RabbitMQ, this SEND declares the queue again, which only its owner may do. A SEND to `/amq/queue/N` is accepted. In Lockstep, both names have the same meaning.',
  ),
  {
    id: 'exclusive-queue-with-messages',
    description: 'SUBSCRIBE with `exclusive:true` to an existing queue with a message',
    observe: async (context) => {
      const client = await context.client();
      await client.send(context.queue(), '1');
      const other = await context.client();
      await other.trySubscribe({ id: 1, destination: context.queue(), ...exclusive });
      return other.describeReaction();
    },
    note: noDeclaredQueues,
  },
  afterConnectionEnd('exclusive-queue-gone', exclusive, '`exclusive:true`', noDeclaredQueues),
  afterConnectionEnd('auto-delete-queue-gone', { 'auto-delete': 'true' }, '`auto-delete:true`', noDeclaredQueues),
  {
    id: 'stream-queue',
    description: 'SUBSCRIBE to `/queue/N` with `x-queue-type:stream`',
    observe: async (context) => {
      const client = await context.client();
      await client.trySubscribe({
        id: 1,
        destination: context.queue(),
        ack: 'client',
        'prefetch-count': 10,
        durable: 'true',
        'auto-delete': 'false',
        'x-queue-type': 'stream',
      });
      return client.describeReaction();
    },
  },
];

export const declaredQueueSection: Section = { title: 'Queues declared by SUBSCRIBE', behaviours };
