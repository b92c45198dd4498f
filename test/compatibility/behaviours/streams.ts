import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { BehaviourClient, Headers } from '../behaviour-client.ts';
import { noStreams } from './missing-features.ts';

const filters = `${noStreams} RabbitMQ filters from version 3.13 on.`;
const stream: Headers = { 'x-queue-type': 'stream', durable: 'true', 'auto-delete': 'false' };
const window: Headers = { ack: 'client', 'prefetch-count': 10 };

/** Declares a stream with the messages 1, 2 and 3, whose filter values are `a`, `b` and none. */
async function fill(context: BehaviourContext, more: Headers = {}): Promise<BehaviourClient> {
  const client = await context.client();
  for (const [body, value] of [
    ['1', 'a'],
    ['2', 'b'],
    ['3', null],
  ] as const)
    await client.send(context.queue(), body, { ...stream, ...more, ...(value && { 'x-stream-filter-value': value }) });
  return client;
}

async function reader(context: BehaviourContext, headers: Headers): Promise<BehaviourClient> {
  const client = await context.client();
  await client.subscribe(context.queue(), { ...stream, ...window, ...headers });
  return client;
}

function reading(id: string, headers: Headers, note: string = noStreams): Behaviour {
  const written = Object.entries(headers).map(([name, value]) => `\`${name}:${value}\``);
  return {
    id: `stream-${id}`,
    description: `Read with ${written.join(' and ') || 'no offset'}`,
    observe: async (context) => {
      const producer = await fill(context);
      const client = await reader(context, headers);
      await producer.send(context.queue(), '4', stream);
      return listBodies(await client.messages(4));
    },
    note,
  };
}

function reaction(id: string, description: string, headers: Headers, note: string): Behaviour {
  return {
    id: `stream-${id}`,
    description: `SUBSCRIBE to a stream with \`x-max-age:1h\`, with ${description}`,
    observe: async (context) => {
      await fill(context, { 'x-max-age': '1h' });
      const client = await context.client();
      await client.trySubscribe({ id: 1, destination: context.queue(), ...stream, 'x-max-age': '1h', ...headers });
      return client.describeReaction();
    },
    note,
  };
}

const first: Headers = { 'x-stream-offset': 'first' };

const behaviours: readonly Behaviour[] = [
  reading('default', {}),
  reading('next', { 'x-stream-offset': 'next' }),
  reading('first', first),
  reading('last', { 'x-stream-offset': 'last' }),
  reading('zero', { 'x-stream-offset': 'offset=0' }),
  reading('time', { 'x-stream-offset': 'timestamp=1600000000' }),
  reading('filter', { ...first, 'x-stream-filter': 'a,c' }, filters),
  reading('unfiltered', { ...first, 'x-stream-filter': 'b', 'x-stream-match-unfiltered': 'true' }, filters),
  {
    id: 'stream-resume',
    description: 'Received by a reader that starts behind the `x-stream-offset` of the first of 3 messages',
    observe: async (context) => {
      await fill(context);
      const offset = (await (await reader(context, first)).message()).headers['x-stream-offset'];
      if (offset === undefined) return 'no offset';
      return listBodies(
        await (await reader(context, { 'x-stream-offset': `offset=${Number(offset) + 1}` })).messages(3),
      );
    },
    note: noStreams,
  },
  {
    id: 'stream-two-readers',
    description: 'Received by a second reader with `first` at `/amq/queue/N`, after the first has acknowledged all 3',
    observe: async (context) => {
      await fill(context);
      const client = await reader(context, first);
      await client.ack((await client.messages(3)).at(-1)!);
      const second = await context.client();
      await second.subscribe(`/amq/queue/${context.name('q')}`, { ...window, ...first });
      return listBodies(await second.messages(3));
    },
    note: noStreams,
  },
  {
    id: 'stream-of-topic',
    description: 'Received by a later reader with `first`, of a topic with `x-queue-name` and `x-queue-type:stream`',
    observe: async (context) => {
      const headers = { ...stream, ...window, 'x-queue-name': context.name('s') };
      const client = await context.client();
      await client.subscribe(context.topic(), headers);
      for (const body of ['1', '2']) await client.send(context.topic(), body);
      const later = await context.client();
      await later.subscribe(context.topic(), { ...headers, ...first });
      return listBodies(await later.messages(2));
    },
    note: noStreams,
  },
  ...Object.entries({
    stream: { ...stream, ...window, 'x-max-age': '10h', 'x-stream-max-segment-size-bytes': 1_048_576 },
    quorum: { 'x-queue-type': 'quorum', durable: 'true', 'auto-delete': 'false' },
    classic: {},
  }).map(([type, headers]): Behaviour => ({
    id: `send-to-named-${type}`,
    description: `Received by a subscriber of a topic with \`x-queue-name:N\` and the queue type \`${type}\`, after a SEND to \`/amq/queue/N\``,
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.topic(), { ...headers, 'x-queue-name': context.name('n') });
      await (await context.client()).send(`/amq/queue/${context.name('n')}`, '1');
      return listBodies(await client.messages(1));
    },
    note: noStreams,
  })),
  reaction('other-age', 'another `x-max-age`', { ...window, 'x-max-age': '2h' }, 'RabbitMQ 4.2 refuses it, too.'),
  reaction(
    'auto',
    '`ack:auto` and no `prefetch-count`',
    {},
    'RabbitMQ needs acknowledgements and a window for a stream.',
  ),
  reaction(
    'bad-offset',
    '`x-stream-offset:yesterday`',
    { ...window, 'x-stream-offset': 'yesterday' },
    'RabbitMQ starts at `next`, so that the reader misses messages without notice.',
  ),
];

export const streamSection: Section = {
  title: 'Streams',
  introduction: '*Read*: the messages that a reader gets if 1, 2 and 3 are stored, and 4 follows.',
  behaviours,
};
