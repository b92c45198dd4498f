import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers } from '../behaviour-client.ts';
import { noExchanges } from './missing-features.ts';

/** The exchanges that Lockstep and RabbitMQ have for this section, with their types. */
export const comparedExchanges: Readonly<Record<string, string>> = {
  chat: 'topic',
  lobby: 'topic',
  jobs: 'direct',
  all: 'fanout',
  sorted: 'headers',
};

/** Replaces each `K` by a name of this observation. */
function named(context: BehaviourContext, address: string): string {
  return `/exchange/${address.replaceAll('K', context.name('K'))}`;
}

/** Observes the destinations of the messages that a subscriber gets. Each address follows `/exchange/`. */
function routing(
  id: string,
  subscribed: string,
  sent: readonly string[],
  note = noExchanges,
  headers: Headers = {},
): Behaviour {
  const more = Object.entries(headers).map(([name, value]) => ` with \`${name}:${value}\``);
  return {
    id,
    description: `\`/exchange/${subscribed}\`${more.join('')} after ${sent.map((one) => `\`${one}\``).join(', ')}`,
    observe: async (context) => {
      const [client, sender] = [await context.client(), await context.client()];
      await client.subscribe(named(context, subscribed), headers);
      for (const address of sent) await sender.send(named(context, address), context.tag);
      // Other observations can send to the same exchange.
      await client.waitForSilence();
      const own = client.raw.frames.filter(({ body }) => body.toString() === context.tag);
      return (
        own.map((frame) => `\`${frame.headers['destination']?.replaceAll(`-${context.tag}`, '')}\``).join(', ') ||
        'nothing'
      );
    },
    note,
  };
}

function refusal(id: string, command: 'SEND' | 'SUBSCRIBE', address: string, note = noExchanges): Behaviour {
  return {
    id,
    description: `${command} to \`/exchange/${address}\``,
    observe: async (context) => {
      const client = await context.client();
      client.say(command, { destination: named(context, address), ...(command === 'SUBSCRIBE' && { id: 1 }) });
      return client.describeReaction();
    },
    note,
  };
}

function durable(id: string, headers: Headers, note: string): Behaviour {
  const list = Object.entries(headers).map(([name, value]) => `\`${name}:${value}\``);
  return {
    id,
    description: `Messages that a subscriber of \`/exchange/chat/K\` with ${list.join(', ')} gets if they were sent in its absence`,
    observe: async (context) => {
      const [address, first] = [named(context, 'chat/K'), await context.client()];
      await first.subscribe(address, { id: 'kept', ...headers });
      await first.disconnect();
      await (await context.client()).send(address, '1', { persistent: 'true' });
      const second = await context.client();
      await second.subscribe(address, { id: 'kept', ...headers });
      return listBodies(await second.messages(1));
    },
    note,
  };
}

export const exchangeSection: Section = {
  title: 'Declared exchanges',
  introduction:
    'A row "A after B, C" shows `destination` of the messages that a subscriber of A gets after SENDs to B and C.',
  behaviours: [
    routing('exchange-key', 'chat/K.a', ['chat/K.a', 'chat/K.b', 'jobs/K.a']),
    routing('exchange-star', 'chat/K.*', ['chat/K', 'chat/K.a', 'chat/K.a.b']),
    routing('exchange-hash', 'chat/K.#', ['chat/K', 'chat/K.a', 'chat/K.a.b']),
    routing('exchange-odd-keys', 'chat/K.#', ['chat/K.*', 'chat/K._#', 'chat/K..a', 'chat/K.a%2Fb']),
    routing('exchange-greater-than', 'chat/K.>', ['chat/K.a', 'chat/K.>']),
    routing(
      'exchange-not-ascii',
      'chat/K.*',
      ['chat/K.é', 'chat/K.5%'],
      "RabbitMQ escapes `%` and other letters than ASCII, so a library that compares names does not find the key. Lockstep keeps the sender's key.",
    ),
    routing('exchange-empty-key', 'lobby', ['lobby', 'lobby/', 'lobby/K']),
    routing('exchange-empty-key-hash', 'lobby/#', ['lobby', 'lobby/K']),
    routing('exchange-empty-key-star', 'lobby/*', ['lobby', 'lobby/K']),
    routing('exchange-direct', 'jobs/K.*', ['jobs/K.a', 'jobs/K.*']),
    routing('exchange-fanout', 'all/K', ['all', 'all/K.other']),
    routing('exchange-headers', 'sorted', ['sorted', 'sorted/K'], noExchanges, { region: 'north' }),
    routing('exchange-amq-direct', 'amq.direct/K', ['amq.direct/K']),
    routing('exchange-amq-fanout', 'amq.fanout', ['amq.fanout/K']),
    routing('exchange-amq-topic', 'amq.topic/K', ['amq.topic/K']),
    refusal('exchange-unknown', 'SUBSCRIBE', 'elsewhere/K'),
    refusal('exchange-slash', 'SEND', 'chat/K/a'),
    refusal(
      'exchange-comma',
      'SEND',
      'chat/K,a',
      'In Lockstep a comma separates destinations, and is not part of a key.',
    ),
    durable(
      'exchange-durable',
      { durable: 'true', 'auto-delete': 'false' },
      'For an exchange, RabbitMQ 4.2 also needs `exclusive:false`.',
    ),
    durable('exchange-durable-shared', { durable: 'true', 'auto-delete': 'false', exclusive: 'false' }, noExchanges),
  ],
};
