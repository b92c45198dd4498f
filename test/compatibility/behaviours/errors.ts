import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient, Version } from '../behaviour-client.ts';

const isInvalid = 'Lockstep refuses each invalid frame.';

/** Observes the answer to an invalid frame in a session. */
function invalidFrame(
  id: string,
  description: string,
  command: string,
  headers: (context: BehaviourContext, client: BehaviourClient) => Headers | Promise<Headers>,
  more: { readonly version?: Version; readonly note?: string } = {},
): Behaviour {
  return {
    id,
    description,
    note: more.note ?? isInvalid,
    observe: async (context) => {
      const client = await context.client(more.version ?? '1.2');
      client.say(command, await headers(context, client), command === 'SEND' ? 'x' : '');
      return client.describeReaction();
    },
  };
}

export const errorSection: Section = {
  title: 'Errors',
  behaviours: [
    invalidFrame('unknown-command', 'Frame with an unknown command', 'SHOUT', () => ({})),
    invalidFrame('lower-case-command', 'Frame with a command in small letters, `send`', 'send', (context) => ({
      destination: context.queue(),
    })),
    invalidFrame('send-without-destination', 'SEND without `destination`', 'SEND', () => ({})),
    invalidFrame('send-empty-destination', 'SEND with an empty `destination`', 'SEND', () => ({ destination: '' })),
    invalidFrame('send-unnamed-queue', 'SEND to `/queue/`', 'SEND', () => ({ destination: '/queue/' })),
    invalidFrame('send-other-kind', 'SEND to `/shelf/books`', 'SEND', () => ({ destination: '/shelf/books' })),
    invalidFrame(
      'send-bare-name',
      'SEND to a name without a prefix like `/queue/`',
      'SEND',
      (context) => ({ destination: context.name('bare') }),
      {
        note: 'Lockstep reads `N` as `/queue/N`.',
      },
    ),
    invalidFrame('subscribe-without-id', 'SUBSCRIBE 1.2 without `id`', 'SUBSCRIBE', (context) => ({
      destination: context.queue(),
    })),
    invalidFrame(
      'subscribe-without-id-1.0',
      'SUBSCRIBE 1.0 without `id`',
      'SUBSCRIBE',
      (context) => ({ destination: context.queue() }),
      {
        version: '1.0',
      },
    ),
    invalidFrame('subscribe-without-destination', 'SUBSCRIBE without `destination`', 'SUBSCRIBE', () => ({ id: 1 })),
    invalidFrame('subscribe-unknown-ack', 'SUBSCRIBE with `ack:maybe`', 'SUBSCRIBE', (context) => ({
      id: 1,
      destination: context.queue(),
      ack: 'maybe',
    })),
    invalidFrame(
      'subscribe-twice',
      'SUBSCRIBE with the `id` of another subscription of the connection',
      'SUBSCRIBE',
      async (context, client) => {
        await client.subscribe(context.queue('a'), { id: 1 });
        return { id: 1, destination: context.queue('b') };
      },
      { note: 'ACK and UNSUBSCRIBE could not distinguish two subscriptions with the same `id`.' },
    ),
    invalidFrame('unsubscribe-unknown', 'UNSUBSCRIBE with an unknown `id`', 'UNSUBSCRIBE', () => ({ id: 'none' }), {
      note: "Spring's relay [sends such frames](differences.md#subscribing).",
    }),
    invalidFrame('ack-unknown', 'ACK with an unknown `id`', 'ACK', () => ({ id: 'none' })),
    invalidFrame('ack-without-id', 'ACK 1.2 without `id`', 'ACK', () => ({})),
    invalidFrame('nack-unknown', 'NACK with an unknown `id`', 'NACK', () => ({ id: 'none' })),
    invalidFrame(
      'nack-1.0',
      'NACK 1.0 with an unknown `message-id`, although STOMP 1.0 does not specify NACK',
      'NACK',
      () => ({ 'message-id': 'none' }),
      { version: '1.0' },
    ),
    invalidFrame(
      'ack-auto',
      'ACK with the `message-id` of a message from an `ack:auto` subscription',
      'ACK',
      async (context, client) => {
        await client.send(context.queue(), 'x');
        await client.subscribe(context.queue());
        return { id: (await client.message()).headers['message-id']! };
      },
      { note: 'In Lockstep, the ACK of a settled message has no effect.' },
    ),
    invalidFrame('begin-without-name', 'BEGIN without `transaction`', 'BEGIN', () => ({})),
    invalidFrame('begin-twice', 'BEGIN with the name of an open transaction', 'BEGIN', async (_scene, client) => {
      await client.ask('BEGIN', { transaction: 't' });
      return { transaction: 't' };
    }),
    invalidFrame('commit-unknown', 'COMMIT of an unknown transaction', 'COMMIT', () => ({ transaction: 'none' })),
    invalidFrame('abort-unknown', 'ABORT of an unknown transaction', 'ABORT', () => ({ transaction: 'none' })),
    invalidFrame('send-unknown-transaction', 'SEND in an unknown transaction', 'SEND', (context) => ({
      destination: context.queue(),
      transaction: 'none',
    })),
    {
      id: 'send-after-error',
      description: 'Valid SEND immediately after one without `destination`',
      observe: async (context) => {
        const client = await context.client();
        client.raw.say(`SEND\n\nlost\0SEND\ndestination:${context.queue()}\n\nbehind\0`);
        await client.error();
        await client.waitForSilence();
        const other = await context.client();
        await other.subscribe(context.queue());
        return (await other.messages(1)).length === 1 ? 'accepted' : 'not accepted';
      },
      note: 'Lockstep ignores all frames after an invalid one.',
    },
    {
      id: 'error-of-another-client',
      description: 'Connection of another client after an ERROR',
      observe: async (context) => {
        const good = await context.client();
        const bad = await context.client();
        bad.say('SHOUT');
        await bad.error();
        await good.send(context.queue(), 'x');
        return 'usable';
      },
    },
    {
      id: 'error-has-message',
      description: 'ERROR has the headers `message` and `content-type`',
      observe: async (context) => {
        const client = await context.client();
        client.say('SHOUT');
        const { headers } = await client.error();
        return [
          headers['message'] === undefined ? 'no message' : 'message',
          headers['content-type'] === undefined ? 'no content-type' : 'content-type',
        ].join(', ');
      },
    },
  ],
};
