/** Replays the commands of Apache.NMS.ActiveMQ 2.2 with `failover:`. */
import t from 'tap';

import { encodePrimitiveMap } from '../src/codec/primitive-map.ts';
import { wireMagic } from '../src/connection/handshake.ts';
import { firstConsumer } from './commands.ts';
import { ack, consuming } from './consuming.ts';
import type { Draft, Structure } from '../src/codec/layouts.ts';
import type { TranslationBench } from './bench.ts';

const options = encodePrimitiveMap(
  new Map([
    ['CacheEnabled', { type: 'boolean', value: false }],
    ['MaxInactivityDuration', { type: 'long', value: 30_000n }],
  ] as const),
);
const greeting = { kind: 'WireFormatInfo', magic: wireMagic, version: 10, options } as const;
const expiresAtMs = 2 ** 45;
const senderId = 'ID:shop-51234-639-1:0:2:3:7';

async function connect(): Promise<TranslationBench> {
  return consuming(10, { isFaultTolerant: true }, { greeting });
}

/** The client's `NMSMessageId`, by which it also finds duplicates. */
function shown({ producerId, producerSequence }: Draft<'MessageId'>): string {
  return [producerId!.connectionId, producerId!.sessionId, producerId!.value, producerSequence].join(':');
}

function redeliver(bench: TranslationBench): Structure<'Message'> {
  const headers = { 'message-id': '5', subscription: '1', destination: '/queue/orders', redelivered: 'true' };
  bench.session('MESSAGE', { ...headers, 'jms-id': senderId, expires: String(expiresAtMs) });
  return (bench.commands()[0] as Structure<'MessageDispatch'>).message!;
}

function reject({ messageId }: Structure<'Message'>): Draft<'MessageAck'> {
  const message = 'Suppressing duplicate delivery on connection, consumer ID:worker:0:1:1';
  return { ...ack('poison', [messageId!]), poisonCause: { className: 'javax.jms.JMSException', message } };
}

t.test("each delivery has the sender's id", async (t) => {
  const [first, second] = [await connect(), await connect()];
  t.equal(shown(first.deliver(['5'], { 'jms-id': senderId })[0]!), senderId);
  t.equal(shown(redeliver(second).messageId!), senderId);
  const [ofFirst, ofSecond] = [first, second].map((bench) => bench.deliver(['8', '9']).map(shown));
  t.same(ofFirst, ofSecond, "a STOMP client's message has the same id everywhere");
  t.not(ofFirst![0], ofFirst![1]);
});

t.test('a message that the client takes for a duplicate comes again with the same id', async (t) => {
  const bench = await connect();
  bench.client(reject(redeliver(bench)));
  t.same(await bench.frames('message-id', 'action'), ['NACK 5 release']);
  const standIn = redeliver(bench);
  t.equal(standIn.expiration, 1, 'the client does not show the stand-in');
  t.ok(standIn.messageId!.producerSequence > 7 + 2 * 2048, 'and forgets the numbers far below it');
  bench.client(ack('expired', [standIn.messageId!]));
  t.same(await bench.frames('message-id', 'action', 'delay'), ['NACK 5 postpone 100']);
  const original = redeliver(bench);
  t.same([shown(original.messageId!), original.expiration], [senderId, expiresAtMs]);

  bench.client(reject(original));
  t.same(await bench.frames('message-id', 'action'), ['NACK 5 release']);
  const { messageId } = redeliver(bench);
  t.not(shown(messageId!), senderId, 'a client that rejects it again gets another id');
  bench.client(ack('standard', [messageId!]));
  t.same(await bench.frames('message-id'), ['ACK 5']);
});

t.test('a pull whose message the client rejects is repeated', async (t) => {
  const bench = await consuming(0, { isFaultTolerant: true }, { greeting });
  bench.client({ kind: 'MessagePull', consumerId: firstConsumer, timeout: 2500 });
  bench.client(reject(redeliver(bench)));
  t.same(await bench.frames('lockstep-pull', 'action'), ['SUBSCRIBE 2500', 'NACK release', 'SUBSCRIBE 2500']);
});

t.test('a message that the application has failed is still a dead letter', async (t) => {
  const bench = await connect();
  const poisonCause = { className: 'javax.jms.JMSException', message: 'Exceeded RedeliveryPolicy limit: 6' };
  bench.client({ ...ack('poison', [redeliver(bench).messageId!]), poisonCause });
  t.same(await bench.frames('message-id', 'action'), ['NACK 5 dead-letter']);
});
