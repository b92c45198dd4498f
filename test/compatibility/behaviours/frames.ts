import type { BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient, Version } from '../behaviour-client.ts';

/** Sends a message, and returns it as it arrives. */
async function sendAndReceive(
  context: BehaviourContext,
  headers: Headers | readonly string[],
  options: { readonly from?: Version; readonly to?: Version; readonly body?: string | Uint8Array } = {},
): Promise<{
  readonly lines: readonly string[];
  readonly body: Buffer;
  readonly headers: Readonly<Record<string, string>>;
}> {
  const sender = await context.client(options.from ?? '1.2');
  const lines = Array.isArray(headers)
    ? (headers as readonly string[])
    : Object.entries(headers).map(([k, v]) => `${k}:${v}`);
  const head = ['SEND', `destination:${context.queue()}`, ...lines, 'receipt:sent', '', ''].join('\n');
  sender.raw.say(Buffer.concat([Buffer.from(head), Buffer.from(options.body ?? 'body'), Buffer.from([0])]));
  await sender.receipt('sent');
  const receiver = await context.client(options.to ?? '1.2');
  await receiver.subscribe(context.queue());
  return receiver.message();
}

/** Returns the header's lines in the MESSAGE. */
async function receivedLines(
  context: BehaviourContext,
  name: string,
  ...args: Parameters<typeof sendAndReceive> extends [BehaviourContext, ...infer R] ? R : never
): Promise<string> {
  const { lines } = await sendAndReceive(context, ...args);
  const found = lines.filter((line) => line.startsWith(`${name}:`));
  return found.length === 0 ? 'no such header' : found.map((line) => `\`${line.replaceAll('\r', '␍')}\``).join(' ');
}

/** Returns what happens to a connection that sends this text in a session. */
async function sendText(
  context: BehaviourContext,
  text: string | Uint8Array,
  version: Version = '1.2',
): Promise<string> {
  const client = await context.client(version);
  client.raw.say(text);
  return client.describeReaction();
}

function send(context: BehaviourContext, rest: string): string {
  return `SEND\ndestination:${context.queue()}\n${rest}`;
}

const isInvalid = 'Lockstep refuses each invalid frame.';

export const headerSection: Section = {
  title: 'Headers',
  introduction: 'For a MESSAGE, the cells show its header lines.',
  behaviours: [
    {
      id: 'header-repeated',
      description: 'MESSAGE after a SEND with `k:first` and `k:second`',
      observe: async (context) => receivedLines(context, 'k', ['k:first', 'k:second']),
      note: 'In STOMP, the first value counts. Brokers may drop the others.',
    },
    {
      id: 'header-order',
      description: 'Order in MESSAGE after a SEND with the headers `z`, `a` and `m`',
      observe: async (context) => {
        const { lines } = await sendAndReceive(context, { z: 1, a: 2, m: 3 });
        return lines
          .map((line) => line.split(':')[0])
          .filter((name) => 'zam'.includes(name!))
          .join(', ');
      },
      note: 'Lockstep keeps the order. ActiveMQ stores headers in a Java map.',
    },
    {
      id: 'header-escapes',
      description: 'MESSAGE 1.2 after a SEND 1.2 with `k:a\\cb\\nc\\\\d\\re`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a\\cb\\nc\\\\d\\re' }),
    },
    {
      id: 'header-escapes-1.1',
      description: 'MESSAGE 1.1 after a SEND 1.1 with `k:a\\cb\\nc\\\\d`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a\\cb\\nc\\\\d' }, { from: '1.1', to: '1.1' }),
    },
    {
      id: 'header-escapes-1.0',
      description: 'MESSAGE 1.0 after a SEND 1.0 with `k:a\\cb`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a\\cb' }, { from: '1.0', to: '1.0' }),
      note: 'STOMP 1.0 has no escapes, so the backslash is a normal character.',
    },
    {
      id: 'header-colon-to-1.0',
      description: 'MESSAGE 1.0 after a SEND 1.2 with `k:a\\cb`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a\\cb' }, { to: '1.0' }),
      note: 'Lockstep encodes headers for the version of the receiver.',
    },
    {
      id: 'header-line-feed-to-1.0',
      description: 'MESSAGE 1.0 after a SEND 1.2 with `k:a\\nb`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a\\nb' }, { to: '1.0' }),
      note: 'STOMP 1.0 cannot encode a line end, so Lockstep replaces it by a space.',
    },
    {
      id: 'header-carriage-return-to-1.1',
      description: 'MESSAGE 1.1 after a SEND 1.2 with `k:a\\rb`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a\\rb' }, { to: '1.1' }),
      note: 'STOMP 1.1 has no escape for a carriage return, so Lockstep replaces it by a space.',
    },
    {
      id: 'header-undefined-escape',
      description: 'SEND 1.2 with `k:a\\tb`',
      observe: async (context) => sendText(context, send(context, 'k:a\\tb\n\nx\0')),
      note: 'An undefined escape is a fatal protocol error (STOMP 1.2, Value Encoding).',
    },
    {
      id: 'header-carriage-return-escape-1.1',
      description: 'SEND 1.1 with `k:a\\rb`',
      observe: async (context) => sendText(context, send(context, 'k:a\\rb\n\nx\0'), '1.1'),
      note: 'The escape `\\r` is defined in STOMP 1.2, but not in 1.1.',
    },
    {
      id: 'header-bare-colon',
      description: 'MESSAGE 1.2 after a SEND 1.2 with `k:a:b`',
      observe: async (context) => receivedLines(context, 'k', { k: 'a:b' }),
    },
    {
      id: 'header-without-colon',
      description: 'SEND with a header line without a colon',
      observe: async (context) => sendText(context, send(context, 'colonless\n\nx\0')),
      note: isInvalid,
    },
    {
      id: 'header-empty-value',
      description: 'MESSAGE after a SEND with `k:`',
      observe: async (context) => receivedLines(context, 'k', { k: '' }),
    },
    {
      id: 'header-blanks',
      description: 'MESSAGE 1.2 after a SEND 1.2 with `k: v `',
      observe: async (context) => receivedLines(context, 'k', { k: ' v ' }),
      note: 'Since STOMP 1.1, spaces belong to the value.',
    },
    {
      id: 'header-blanks-1.0',
      description: 'MESSAGE 1.0 after a SEND 1.0 with `k: v `',
      observe: async (context) => receivedLines(context, 'k', { k: ' v ' }, { from: '1.0', to: '1.0' }),
      note: 'Lockstep forwards the line unchanged.',
    },
    {
      id: 'header-four-bytes',
      description: 'Header with characters of four bytes in its name and value',
      observe: async (context) =>
        (await receivedLines(context, '🐙', { '🐙': '🦑' })) === '`🐙:🦑`' ? 'unchanged' : 'changed',
    },
    {
      id: 'header-content-type',
      description: 'MESSAGE after a SEND with `content-type:application/x-mine`',
      observe: async (context) => receivedLines(context, 'content-type', { 'content-type': 'application/x-mine' }),
    },
    {
      id: 'header-message-id-of-sender',
      description: 'MESSAGE has the `message-id` of a SEND with `message-id:mine`',
      observe: async (context) =>
        (await sendAndReceive(context, { 'message-id': 'mine' })).headers['message-id'] === 'mine' ? 'yes' : 'no',
      note: 'Bridges send all headers of a MESSAGE again. Lockstep therefore drops headers that only a broker may set, instead of refusing them.',
    },
    {
      id: 'header-subscription-of-sender',
      description: 'MESSAGE after a SEND with `subscription:mine`',
      observe: async (context) => receivedLines(context, 'subscription', { subscription: 'mine' }),
      note: 'As above.',
    },
    {
      id: 'header-redelivered-of-sender',
      description: 'MESSAGE has `redelivered:true` after a SEND with `redelivered:true`',
      observe: async (context) =>
        (await sendAndReceive(context, { redelivered: 'true' })).headers['redelivered'] === 'true' ? 'yes' : 'no',
      note: 'Only a broker may set this header.',
    },
    {
      id: 'header-long',
      description: 'Header with a value of 8,000 bytes',
      observe: async (context) =>
        (await sendAndReceive(context, { k: 'v'.repeat(8_000) })).headers['k']?.length === 8_000
          ? 'unchanged'
          : 'changed',
    },
    {
      id: 'header-many',
      description: 'Headers that arrive after a SEND with 200 headers',
      observe: async (context) => {
        const many = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`k${i}`, i]));
        const { headers } = await sendAndReceive(context, many);
        return Object.keys(headers).filter((name) => /^k\d/.test(name)).length === 200 ? 'all' : 'some';
      },
    },
    {
      id: 'message-headers',
      description: 'Headers of a MESSAGE 1.2 with `ack:auto`',
      observe: async (context) =>
        Object.keys((await sendAndReceive(context, {})).headers)
          .toSorted()
          .join(', '),
      note: 'Each broker adds headers to those that STOMP requires.',
    },
    {
      id: 'message-id-letters',
      description: '`message-id` contains only letters, digits, `.`, `_` and `-`',
      observe: async (context) =>
        /^[A-Za-z0-9._-]+$/.test((await sendAndReceive(context, {})).headers['message-id']!) ? 'yes' : 'no',
      note: 'Some client libraries (Net::Stomp, stompjs 2) return an id without decoding its escapes. An id that needs no escapes always works.',
    },
  ],
};

async function compareBody(
  context: BehaviourContext,
  body: Uint8Array,
  headers: Headers,
  version: Version = '1.2',
): Promise<string> {
  const received = await sendAndReceive(context, headers, { body, from: version, to: version });
  return received.body.equals(body) ? 'unchanged' : `changed, ${received.body.length} bytes`;
}

async function sendTwo(context: BehaviourContext, between: string): Promise<string> {
  const client: BehaviourClient = await context.client();
  client.raw.say(`${send(context, '\none\0')}${between}${send(context, '\ntwo\0')}`);
  await client.subscribe(context.queue());
  return (await client.messages(2)).map(({ body }) => body.toString()).join(', ');
}

const every = Uint8Array.from({ length: 256 }, (_, i) => i);

export const bodySection: Section = {
  title: 'Bodies',
  behaviours: [
    {
      id: 'body-every-byte',
      description: 'Body with all byte values and `content-length`',
      observe: async (context) => compareBody(context, every, { 'content-length': 256 }),
    },
    {
      id: 'body-four-bytes',
      description: 'Body with characters of four bytes, and without `content-length`',
      observe: async (context) => compareBody(context, Buffer.from('🐙🦑'), {}),
    },
    {
      id: 'body-not-utf-8',
      description: 'Body with invalid UTF-8, and without `content-length`',
      observe: async (context) => compareBody(context, Buffer.from([0xff, 0xfe, 0x80]), {}),
    },
    {
      id: 'body-empty',
      description: 'Empty body',
      observe: async (context) => compareBody(context, Buffer.alloc(0), {}),
    },
    {
      id: 'body-5-mb',
      description: 'Body of 5 MB',
      observe: async (context) => compareBody(context, Buffer.alloc(5_000_000, 'x'), { 'content-length': 5_000_000 }),
    },
    {
      id: 'body-length-not-asked',
      description: 'MESSAGE 1.2 has `content-length`, although the SEND had none',
      observe: async (context) =>
        (await sendAndReceive(context, {})).headers['content-length'] === undefined ? 'no' : 'yes',
      note: 'STOMP 1.2 recommends this header for frames with a body.',
    },
    {
      id: 'body-length-not-asked-1.1',
      description: 'MESSAGE 1.1 has `content-length`, although the SEND had none',
      observe: async (context) =>
        (await sendAndReceive(context, {}, { from: '1.1', to: '1.1' })).headers['content-length'] === undefined
          ? 'no'
          : 'yes',
      note: 'NMS.Stomp uses this header to [distinguish bytes from text](differences.md#message).',
    },
    {
      id: 'body-length-asked-1.1',
      description: 'MESSAGE 1.1 has `content-length` if the SEND had it',
      observe: async (context) =>
        (await sendAndReceive(context, { 'content-length': 4 }, { from: '1.1', to: '1.1' })).headers[
          'content-length'
        ] === undefined
          ? 'no'
          : 'yes',
    },
    {
      id: 'body-length-short',
      description: 'SEND with a body that is longer than its `content-length`',
      observe: async (context) => sendText(context, send(context, 'content-length:2\n\nxxxx\0')),
      note: isInvalid,
    },
    {
      id: 'body-length-negative',
      description: 'SEND with `content-length:-1`',
      observe: async (context) => sendText(context, send(context, 'content-length:-1\n\nx\0')),
      note: isInvalid,
    },
    {
      id: 'body-length-words',
      description: 'SEND with `content-length:long`',
      observe: async (context) => sendText(context, send(context, 'content-length:long\n\nx\0')),
      note: isInvalid,
    },
    {
      id: 'body-of-subscribe',
      description: 'SUBSCRIBE with a body',
      observe: async (context) => sendText(context, `SUBSCRIBE\nid:1\ndestination:${context.queue()}\n\nbody\0`),
    },
    {
      id: 'line-ends-between',
      description: 'Messages of two SENDs with LF, CR LF and LF between them',
      observe: async (context) => sendTwo(context, '\n\r\n\n'),
    },
    {
      id: 'nothing-between',
      description: 'Messages of two SENDs in one write, without line ends between them',
      observe: async (context) => sendTwo(context, ''),
    },
    {
      id: 'frame-in-pieces',
      description: 'Body of a SEND that arrives byte by byte',
      observe: async (context) => {
        const client = await context.client();
        for (const byte of Buffer.from(send(context, 'k:\\c🐙\nreceipt:sent\n\nböd\0')))
          await client.raw.pour(Uint8Array.of(byte));
        await client.receipt('sent');
        await client.subscribe(context.queue());
        return (await client.message()).body.toString();
      },
    },
  ],
};
