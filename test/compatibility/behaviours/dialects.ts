import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers } from '../behaviour-client.ts';
import { noArtemisDialect, noStatistics } from './missing-features.ts';

const statistics = '/queue/ActiveMQ.Statistics.';

function scheduledTime(header: string): Behaviour {
  return {
    id: `artemis-${header}`,
    description: `Received at once after SENDs with \`${header}\` in an hour (1) and a minute ago (2)`,
    observe: async (context) => {
      const client = await context.client();
      await client.subscribe(context.queue());
      await client.send(context.queue(), '1', { [header]: Date.now() + 3_600_000 });
      await client.send(context.queue(), '2', { [header]: Date.now() - 60_000 });
      return listBodies(await client.messages(2));
    },
    note: noArtemisDialect,
  };
}

function consumerWindow(size: number): Behaviour {
  return {
    id: `artemis-window-${size}`,
    description: `Unacknowledged messages of 1,000 bytes, out of 4, with \`consumer-window-size:${size}\``,
    observe: async (context) => {
      const client = await context.client();
      for (let i = 0; i < 4; i++) await client.send(context.queue(), 'x'.repeat(1000));
      await client.subscribe(context.queue(), { ack: 'client-individual', 'consumer-window-size': size });
      return String((await client.messages(4)).length);
    },
    note: noArtemisDialect,
  };
}

/** `A` and `Q` in the destinations stand for names. */
function qualifiedName(id: string, sentTo: string, subscribedTo: string, type: 'ANYCAST' | 'MULTICAST'): Behaviour {
  return {
    id: `artemis-${id}`,
    description: `Received by a subscriber of \`${subscribedTo}\` after a SEND to \`${sentTo}\`, both \`${type}\``,
    observe: async (context) => {
      const nameOf = (form: string): string =>
        form.replace(/[AQ]/g, (letter) => context.name(letter)).replaceAll(':', '\\c');
      const client = await context.client();
      await client.subscribe(nameOf(subscribedTo), { 'subscription-type': type });
      await client.send(nameOf(sentTo), '1', { 'destination-type': type });
      return listBodies(await client.messages(2));
    },
    note: noArtemisDialect,
  };
}

/** Fills two queues with 2 and 1 messages, and returns the bodies of the replies to the request. */
async function askStatistics(
  context: BehaviourContext,
  name: string,
  count: number,
  headers: { readonly subscribe?: Headers; readonly send?: Headers } = {},
): Promise<readonly string[]> {
  const client = await context.client();
  for (const level of ['a', 'a', 'b']) await client.send(`${context.queue()}.${level}`, '1', { persistent: 'true' });
  await client.subscribe(context.queue('replies'), headers.subscribe);
  await client.send(statistics + name, '', { 'reply-to': context.queue('replies'), ...headers.send });
  return (await client.messages(count)).map(({ body }) => body.toString());
}

function sizesIn(replies: readonly string[]): string {
  const sizes = replies.map((xml) => /<string>size<\/string>\n {4}<long>(\d+)</.exec(xml)?.[1] ?? xml);
  return sizes.toSorted().join(', ') || 'nothing';
}

function keysIn([xml]: readonly string[]): string {
  const entries = [...(xml ?? '').matchAll(/<entry>\s*<string>(.*)<\/string>\s*<(\w+)/g)];
  const types = entries.map(([, , type]) => type!);
  const counts = [...new Set(types)].toSorted().map((type) => `${types.filter((one) => one === type).length} ${type}`);
  return counts.join(', ') || 'nothing';
}

export const dialectSection: Section = {
  title: 'Other headers and requests',
  behaviours: [
    scheduledTime('AMQ_SCHEDULED_TIME'),
    scheduledTime('_AMQ_SCHED_DELIVERY'),
    consumerWindow(0),
    consumerWindow(1500),
    qualifiedName('to-queue', 'A::Q', 'Q', 'ANYCAST'),
    qualifiedName('from-address', 'A', 'A::Q', 'ANYCAST'),
    qualifiedName('from-topic', 'A', 'A::Q', 'MULTICAST'),
    qualifiedName('both-anycast', 'A::Q', 'A::Q', 'ANYCAST'),
    qualifiedName('both-multicast', 'A::Q', 'A::Q', 'MULTICAST'),
    {
      id: 'connect-request-id',
      description: '`response-id` of CONNECTED after a CONNECT with `request-id:7`',
      observe: async (context) =>
        (await (await context.client('1.2', { 'request-id': 7 })).connected()).headers['response-id'] ?? 'no header',
      note: 'ActiveMQ and Artemis have this header.',
    },
    {
      id: 'unsubscribe-destination-as-id',
      description: 'UNSUBSCRIBE whose `id` is the destination of a subscription with another `id`, and later messages',
      observe: async (context) => {
        const client = await context.client();
        await client.subscribe(context.queue());
        client.say('UNSUBSCRIBE', { id: context.queue() });
        const reaction = await client.describeReaction();
        if (reaction !== 'accepted') return reaction;
        await client.send(context.queue(), '1');
        return `accepted; ${listBodies(await client.messages(1))}`;
      },
      note: 'The program means that subscription. Lockstep sends no ERROR for an unknown `id`, so it ends the subscription.',
    },
    {
      id: 'statistics-queue',
      description: '`size` in the reply to `ActiveMQ.Statistics.Destination.NAME`, for a queue with 2 messages',
      observe: async (context) => sizesIn(await askStatistics(context, `Destination.${context.name('q')}.a`, 1)),
      note: noStatistics,
    },
    {
      id: 'statistics-keys',
      description: 'Number of entries of each type in that reply',
      observe: async (context) => keysIn(await askStatistics(context, `Destination.${context.name('q')}.a`, 1)),
      note: noStatistics,
    },
    {
      id: 'statistics-json',
      description: 'The entry `size` in that reply, for a subscriber with `transformation:jms-map-json`',
      observe: async (context) => {
        const subscribe = { transformation: 'jms-map-json' };
        const [json = ''] = await askStatistics(context, `Destination.${context.name('q')}.a`, 1, { subscribe });
        return /^\{"map":\{"entry":\[.*(\{"string":"size".*?\})/.exec(json)?.[1] ?? 'nothing';
      },
      note: noStatistics,
    },
    {
      id: 'statistics-pattern',
      description: 'Replies for a pattern that matches two queues, with the header that asks for an end of the list',
      observe: async (context) => {
        const send = { 'ActiveMQ.Statistics.Destination.List.End.With.Null': 'true' };
        const replies = await askStatistics(context, `Destination.${context.name('q')}.*`, 3, { send });
        return sizesIn(replies).replace('<map/>', 'an empty map');
      },
      note: noStatistics,
    },
    {
      id: 'statistics-unknown',
      description:
        '`size` in the reply to `ActiveMQ.Statistics.Destination.NAME`, for a queue that has never been used',
      observe: async (context) => sizesIn(await askStatistics(context, `Destination.${context.name('none')}`, 1)),
      note: 'In Lockstep, a queue without messages and consumers need not exist, and its monitor must still get a reply.',
    },
    {
      id: 'statistics-broker',
      description: 'Number of entries of each type in the reply to `ActiveMQ.Statistics.Broker`',
      observe: async (context) => keysIn(await askStatistics(context, 'Broker', 1)),
      note: noStatistics,
    },
    {
      id: 'expiration-zero',
      description: 'Received by a later consumer after a SEND with `expiration:0`',
      observe: async (context) => {
        const client = await context.client();
        await client.send(context.queue(), '1', { expiration: 0 });
        await client.endedWithin(100);
        await client.subscribe(context.queue());
        return listBodies(await client.messages(1));
      },
      note: 'RabbitMQ drops the message unless a consumer takes it at once. In Lockstep, 0 means no limit: send `expiration:1`.',
    },
  ],
};
