import { listBodies } from './behaviour.ts';
import type { Behaviour } from './behaviour.ts';

/** The virtual hosts that a server needs for these cases, besides `/`. */
export const comparedHosts: readonly string[] = ['shop', '/shop', 'lab'];

type Case = Pick<Behaviour, 'id' | 'observe'> & {
  /** RabbitMQ 4.2.5 gives the same outcome. */
  readonly outcome: string;
};

function connecting(host: string, outcome: string): Case {
  return {
    id: `CONNECT with host:${host}`,
    outcome,
    observe: async (context) => {
      const client = await context.openConnection();
      client.connect({ host });
      return (await client.raw.frameWhere('an answer', () => true)).command;
    },
  };
}

function sending(kind: 'queue' | 'topic', from: string, to: string, outcome: string): Case {
  return {
    id: `a message to a ${kind} in ${from}, for a subscriber in ${to}`,
    outcome,
    observe: async (context) => {
      const [sender, subscriber] = [
        await context.client('1.2', { host: from }),
        await context.client('1.2', { host: to }),
      ];
      await subscriber.subscribe(context[kind]());
      await sender.send(context[kind](), 'sent');
      return listBodies(await subscriber.messages(1));
    },
  };
}

export const virtualHostCases: readonly Case[] = [
  ...['shop', '/shop', '/'].map((host) => connecting(host, 'CONNECTED')),
  ...['SHOP', 'shop/', 'nowhere', '127.0.0.1', ''].map((host) => connecting(host, 'ERROR')),
  ...(['queue', 'topic'] as const).flatMap((kind) => [
    sending(kind, 'shop', 'shop', 'sent'),
    sending(kind, 'shop', '/shop', 'nothing'),
    sending(kind, 'shop', '/', 'nothing'),
    sending(kind, '/', 'lab', 'nothing'),
  ]),
  {
    id: 'STOMP 1.0 selects the host, too',
    outcome: 'sent',
    observe: async (context) => {
      const [sender, subscriber] = [
        await context.client('1.0', { host: 'lab' }),
        await context.client('1.2', { host: 'lab' }),
      ];
      await subscriber.subscribe(context.queue());
      await sender.send(context.queue(), 'sent');
      return listBodies(await subscriber.messages(1));
    },
  },
  {
    id: 'the same exclusive queue in two hosts',
    outcome: 'lab',
    observe: async (context) => {
      const clients = [await context.client('1.2', { host: 'shop' }), await context.client('1.2', { host: 'lab' })];
      for (const client of clients) await client.subscribe(context.queue(), { exclusive: 'true', durable: 'false' });
      await clients[1]!.send(context.queue(), 'lab', { exclusive: 'true', durable: 'false' });
      return listBodies(await clients[1]!.messages(1));
    },
  },
  {
    id: 'a reply from another host',
    outcome: 'nothing',
    observe: async (context) => {
      const [asker, worker] = [
        await context.client('1.2', { host: 'shop' }),
        await context.client('1.2', { host: 'shop' }),
      ];
      await worker.subscribe(context.queue());
      await asker.send(context.queue(), 'request', { 'reply-to': '/temp-queue/r' });
      const stranger = await context.client('1.2', { host: 'lab' });
      await stranger.send((await worker.message()).headers['reply-to']!, 'forged');
      return listBodies(await asker.messages(1));
    },
  },
];
