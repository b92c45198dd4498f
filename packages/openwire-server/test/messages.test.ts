import { deflateSync } from 'node:zlib';

import { defaultStompLimits } from '@lockstep/stomp-server';
import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { decodePrimitiveMap, encodePrimitiveMap } from '../src/codec/primitive-map.ts';
import { JmsRefusal } from '../src/jms-refusal.ts';
import { jmsIdOf, WireMessageIds } from '../src/messages/message-ids.ts';
import { formatPrimitive } from '../src/messages/property-values.ts';
import { toJmsMessage } from '../src/messages/to-jms-message.ts';
import { toStompMessage } from '../src/messages/to-stomp-message.ts';
import { javaContentOf, jmsMessage, overTheWire } from './commands.ts';
import { requireSame } from './require-same.ts';
import type { Draft, Structure } from '../src/codec/layouts.ts';
import type { Primitive, PrimitiveMap } from '../src/codec/primitive-map.ts';
import type { TranslatedSend } from '../src/messages/to-stomp-message.ts';
import type { StompHeaders } from '../src/stomp-headers.ts';

const limits = { ...defaultStompLimits, bodyBytes: 10_000 };
const temporary = { toStomp: () => '/named-temp-queue/t', toJms: () => null };
const ids = new WireMessageIds('shop', { isFaultTolerant: true, showsIdText: true });

function translate(fields: Partial<Draft<'Message'>>, isFaultTolerant = false): TranslatedSend | JmsRefusal {
  return toStompMessage(overTheWire(jmsMessage(fields)), { limits, temporary, isFaultTolerant });
}

function headersOf(fields: Partial<Draft<'Message'>>, isFaultTolerant = false): Record<string, string> {
  return Object.fromEntries((translate(fields, isFaultTolerant) as TranslatedSend).headers);
}

/** What a JMS consumer gets for a MESSAGE. */
function received(headers: StompHeaders, body: Buffer = Buffer.alloc(0)): Structure<'Message'> {
  const parser = new FrameParser({ headerBytesMax: Infinity, headersMax: Infinity, bodyBytesMax: Infinity });
  parser.version = '1.1';
  parser.feed(encodeFrame({ command: 'MESSAGE', headers: [['message-id', '12'], ...headers], body, version: '1.1' }));
  return overTheWire(toJmsMessage(parser.next()!, 1, { ids, temporary }));
}

function roundTrip(fields: Partial<Draft<'Message'>>): Structure<'Message'> {
  const { headers, body } = translate(fields, true) as TranslatedSend;
  const length: StompHeaders = body.hasContentLength ? [['content-length', String(body.bytes.length)]] : [];
  return received([...length, ...headers], body.bytes);
}

function withLength(length: number, bytes: Buffer): Buffer {
  const content = Buffer.concat([Buffer.alloc(4), bytes]);
  content.writeInt32BE(length);
  return content;
}

const special = fc.string({ unit: fc.constantFrom('a', ' ', ':', '\\', '\n', '\r', '\0', ',', '=', '%', 'ä', '😀') });
const typed = <Type extends string, Value>(type: Type, value: fc.Arbitrary<Value>) =>
  value.map((one) => ({ type, value: one }));
const anyPrimitive: fc.Arbitrary<Primitive> = fc.oneof(
  typed('string', special),
  typed('null', fc.constant(null)),
  typed('boolean', fc.boolean()),
  typed('char', fc.constantFrom('a', '\r', '\ud800')),
  typed('byte', fc.integer({ min: -128, max: 127 })),
  typed('short', fc.integer({ min: -32_768, max: 32_767 })),
  typed('int', fc.integer()),
  typed('long', fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
  typed('float', fc.float()),
  typed('double', fc.double()),
  typed(
    'bytes',
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  ),
  typed('list', fc.constant(Buffer.from('000000010101', 'hex'))),
);
const anyName = fc.oneof(
  special.map((name) => name.replace(/[\r\0]/g, '')),
  fc.constantFrom(
    'priority',
    'receipt',
    'ttl',
    'type',
    'duplicate-id',
    'jms-types',
    'jms.a',
    'lockstep-key',
    '__proto__',
  ),
);

t.test('properties and fields arrive with their values and types', async () => {
  const property = fc.property(
    fc.array(fc.tuple(anyName, anyPrimitive), { minLength: 1 }),
    special,
    (entries, text) => {
      const properties = new Map(entries);
      const fields = { correlationId: text, type: text, groupId: text, priority: 9, timestamp: 5, expiration: 77 };
      const message = roundTrip({ ...fields, properties: encodePrimitiveMap(properties) });
      const byName = (map: PrimitiveMap): unknown => [...map].sort(([a], [b]) => (a < b ? -1 : 1));
      requireSame(byName(decodePrimitiveMap(message.properties!)), byName(properties));
      requireSame({ ...message, ...fields }, message);
    },
  );
  await fc.assert(property, { numRuns: 300 });
});

t.test('each kind of body arrives as it was sent', async (t) => {
  const bytes = Buffer.from([0, 255, 1]);
  const bodies = [
    ...['', 'plain', 'ä😀', 'a\0b', '\ud800'].map(
      (text) => ({ variant: 'text', content: javaContentOf(text) }) as const,
    ),
    ...(['text', 'plain', 'map', 'object'] as const).map((variant) => ({ variant, content: null })),
    ...(['bytes', 'map', 'object', 'stream'] as const).map((variant) => ({ variant, content: bytes })),
    { variant: 'map', content: bytes, isCompressed: true } as const,
  ];
  for (const body of bodies) {
    const { variant, content, isCompressed } = roundTrip(body);
    t.strictSame({ variant, content, isCompressed }, { isCompressed: false, ...body });
  }
});

t.test('STOMP clients get text as UTF-8 and bytes as they are, both inflated', async (t) => {
  const text = translate({ content: deflateSync(javaContentOf('ä😀')), isCompressed: true }) as TranslatedSend;
  t.same([text.body.bytes.toString(), text.body.hasContentLength], ['ä😀', false]);
  const padded = withLength(3, deflateSync(Buffer.alloc(1040, 7)));
  const bytes = translate({ variant: 'bytes', content: padded, isCompressed: true }) as TranslatedSend;
  t.same([[...bytes.body.bytes], bytes.body.hasContentLength], [[7, 7, 7], true]);
});

t.test('a message that can never be accepted is refused before the session sees it', async (t) => {
  const bomb = deflateSync(Buffer.alloc(5_000_000));
  const properties = (size: number): Buffer =>
    encodePrimitiveMap(new Map([['a', { type: 'string', value: ':'.repeat(size) }]]));
  const refused: readonly (readonly [Partial<Draft<'Message'>>, RegExp])[] = [
    [{ content: javaContentOf('x'.repeat(10_001)) }, /limits.bodyBytes/],
    [{ content: bomb, isCompressed: true }, /limits.bodyBytes/],
    [{ variant: 'bytes', content: withLength(5_000_000, bomb), isCompressed: true }, /limits.bodyBytes/],
    [{ variant: 'bytes', content: withLength(10, bomb), isCompressed: true }, /limits.bodyBytes/],
    [{ content: Buffer.from('damaged'), isCompressed: true }, /damaged/],
    [{ content: withLength(2 ** 31 - 1, Buffer.alloc(1)) }, /claims/],
    [{ properties: properties(40_000) }, /limits.headerBytes/],
    [{ properties: properties(200_000) }, /limits.headerBytes/],
    [{ variant: 'blob' }, /does not support blob messages/],
  ];
  for (const [fields, text] of refused) t.match((translate(fields) as JmsRefusal).message, text);
  t.notOk(translate({ properties: properties(30_000) }) instanceof JmsRefusal);
});

t.test('only the properties that ActiveMQ obeys act as headers', async (t) => {
  const one = { type: 'int', value: 1 } as const;
  const names = ['AMQ_SCHEDULED_DELAY', 'ttl', 'x-expires', 'scheduledJobId', 'count'];
  const headers = headersOf({ properties: encodePrimitiveMap(new Map(names.map((name) => [name, one]))) });
  t.same(Object.keys(headers).slice(4, -1), [
    'AMQ_SCHEDULED_DELAY',
    'jms.ttl',
    'jms.x-expires',
    'jms.scheduledJobId',
    'count',
  ]);
});

t.test('only a send that a client can repeat after a fail-over has a duplicate-id', async (t) => {
  t.equal(headersOf({}, true)['duplicate-id'], 'ID:host-40123-1700000000000-1:1:1:1:7');
  t.equal(headersOf({}, false)['duplicate-id'], undefined);
  t.equal(headersOf({ isPersistent: false }, true)['duplicate-id'], undefined);
  t.equal(headersOf({ transactionId: { kind: 'LocalTransactionId' } }, true)['duplicate-id'], undefined);
});

t.test('the parts of a composite destination keep their kinds', async (t) => {
  const destination = { kind: 'Destination', variant: 'queue', name: 'a, topic://b,c' } as const;
  t.equal(headersOf({ destination })['destination'], '/queue/a,/topic/b,/queue/c');
  t.equal(roundTrip({ replyTo: destination }).replyTo?.name, 'a,topic://b,c');
});

t.test('headers of a STOMP client cannot make a message unreadable, or forge its sender', async (t) => {
  const message = received([
    ...Object.entries({ 'reply-to': '/queue/?%', timestamp: 'noon', 'jms-body': 'unknown', 'jms.JMSXUserID': 'root' }),
    ...Object.entries({ a: '300', b: 'AAAAAQ==', 'jms-types': 'a=byte,b=map,%=int', 'jms-exact': '[["a","1"],3]' }),
  ]);
  t.same([message.replyTo, message.timestamp, message.variant], [null, 0, 'text']);
  t.same(Object.fromEntries(decodePrimitiveMap(message.properties!)), {
    a: { type: 'string', value: '300' },
    b: { type: 'string', value: 'AAAAAQ==' },
  });
});

t.test("the application sees the sender's id, and the client's duplicate check one for each delivery", async (t) => {
  t.equal(roundTrip({}).messageId?.text, 'ID:host-40123-1700000000000-1:1:1:1:7');
  t.equal(received([]).messageId?.text, 'ID:12');
  const later = new WireMessageIds('later', { isFaultTolerant: true, showsIdText: true });
  const [first, again, afterFailOver] = [
    ids.toWire('7', undefined, 1),
    ids.toWire('7', undefined, 2),
    later.toWire('7', undefined, 1),
  ];
  const pairs = [first, again, afterFailOver].map((id) => `${id.producerId!.connectionId} ${id.producerSequence}`);
  t.equal(new Set(pairs).size, 3);
  t.equal(later.toWire('8', undefined, 2 ** 50).producerSequence, 2, 'old clients cut the number to 32 bits');
  const wire = overTheWire(jmsMessage({ messageId: first })).messageId!;
  t.same([ids.sequenceOf(wire), later.sequenceOf(wire)], [1, null]);
});

t.test("a client without failover: gets the sender's whole id", async (t) => {
  const sent = overTheWire(jmsMessage()).messageId;
  const messageId = new WireMessageIds('shop', { isFaultTolerant: false, showsIdText: true }).toWire(
    '12',
    jmsIdOf(sent)!,
    0,
  );
  t.strictSame(overTheWire(jmsMessage({ messageId })).messageId, sent);
});

t.test('a marked message is redelivered for JMS, even if its delivery was not counted', async (t) => {
  const counter = (redelivered: string, count: string): number =>
    received(Object.entries({ redelivered, 'delivery-count': count })).redeliveryCounter;
  t.same([counter('false', '1'), counter('true', '1'), counter('true', '4')], [0, 1, 3]);
});

t.test("a client's redelivery policy rejects neither a dead letter nor a message that is only marked", async (t) => {
  const dead = received(
    Object.entries({ redelivered: 'true', 'delivery-count': '8', 'dead-letter-reason': 'rejected' }),
  );
  t.equal(dead.redeliveryCounter, 0);
  const marked = received(Object.entries({ redelivered: 'true', 'delivery-count': '1' }));
  t.same([...decodePrimitiveMap(marked.properties!).keys()], ['redeliveryDelay']);
});

t.test('the runs of a schedule get ids of their own', async (t) => {
  const idOf = (value: number): string | undefined =>
    headersOf({ properties: encodePrimitiveMap(new Map([['AMQ_SCHEDULED_REPEAT', { type: 'int', value }]])) })[
      'jms-id'
    ];
  t.same([idOf(0) === undefined, idOf(2) === undefined], [false, true]);
});

t.test('numbers are written as Java prints them', async (t) => {
  const doubles = [5, -0, 0.001, 0.0001, 1e7, 1.5e300, NaN].map((value) => formatPrimitive({ type: 'double', value }));
  t.same(doubles, ['5.0', '-0.0', '0.001', '1.0E-4', '1.0E7', '1.5E300', 'NaN']);
  t.equal(formatPrimitive({ type: 'float', value: Math.fround(0.1) }), '0.1');
});

t.test('messages whose headers differ only in one name, or in their order, get their own properties', async () => {
  const names = fc.array(fc.constantFrom('a', 'b', 'ä', 'a:', 'type'), { maxLength: 3 });
  const property = fc.property(fc.array(names, { maxLength: 20 }), (messages) => {
    for (const list of messages) {
      const { properties, type } = received(list.map((name, i) => [name, `${i}:ä`]));
      const decoded: PrimitiveMap = properties === null ? new Map() : decodePrimitiveMap(properties);
      const valueOf = (name: string): unknown => (name === 'type' ? type : decoded.get(name)?.value);
      requireSame(
        list.map(valueOf),
        list.map((name) => `${list.indexOf(name)}:ä`),
      );
      requireSame(
        [...decoded.keys()],
        [...new Set(list)].filter((name) => name !== 'type'),
      );
    }
  });
  await fc.assert(property);
});
