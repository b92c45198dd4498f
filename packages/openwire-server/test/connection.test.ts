import { headroomOf } from '@lockstep/kernel';
import { FrameWriter } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';
import t from 'tap';

import { decodePrimitiveMap } from '../src/codec/primitive-map.ts';
import { startsLikeOpenWire } from '../src/index.ts';
import { clientGreeting, clientLogin, TranslationBench } from './bench.ts';
import {
  clientConnectionId,
  firstConsumer,
  firstProducer,
  javaContentOf,
  jmsMessage,
  ordersQueue,
  wireBytesOf,
} from './commands.ts';
import type { Structure } from '../src/codec/layouts.ts';

const waits = { commandId: 5, responseRequired: true };

t.test("the broker offers a short inactivity limit, and enforces only the client's own", async (t) => {
  const bench = new TranslationBench();
  bench.client(clientGreeting('6.1.0', 13), clientLogin());
  const [offer] = bench.commands() as [Structure<'WireFormatInfo'>];
  t.same([offer.version, decodePrimitiveMap(offer.options!).get('MaxInactivityDuration')?.value], [12, 5000n]);
  t.same(await bench.frames('heart-beat'), ['CONNECT 15000,0']);
  await bench.pass(4000);
  t.same(bench.answers(), ['KeepAliveInfo', 'KeepAliveInfo']);
});

t.test('only a client id that the application has chosen is claimed', async (t) => {
  for (const [clientId, expected] of [
    ['billing', 'CONNECT billing'],
    ['ID:host-40123-1700000000000-0:1', 'CONNECT'],
    ['ID:host-50000-1600000000000-0:1', 'CONNECT ID:host-50000-1600000000000-0:1'],
  ] as const) {
    const bench = new TranslationBench();
    bench.client(clientGreeting(), clientLogin({ clientId }));
    t.same(await bench.frames('client-id'), [expected]);
  }
});

t.test(
  "a refused login gets the exception of the client's JMS API, and the connection closes a moment later",
  async (t) => {
    for (const [release, code, name] of [
      ['5.17.2', 'client-id-in-use', 'javax.jms.InvalidClientIDException'],
      ['6.0.0', 'client-id-in-use', 'jakarta.jms.InvalidClientIDException'],
      ['6.0.0', 'login-refused', 'java.lang.SecurityException'],
    ] as const) {
      const bench = new TranslationBench();
      bench.client(clientGreeting(release), clientLogin());
      bench.commands();
      bench.session('ERROR', { 'error-code': code });
      bench.connection.end();
      await bench.pass(500);
      t.same([bench.answers(), bench.transport.isEnded], [[`ExceptionResponse ${name}`], false]);
      await bench.pass(600);
      t.ok(bench.transport.isEnded);
    }
  },
);

t.test('a refused login after a fail-over reaches the ExceptionListener', async (t) => {
  const bench = new TranslationBench();
  bench.client(clientGreeting(), clientLogin({ isFaultTolerant: true, isReconnect: true }));
  bench.session('ERROR', { 'error-code': 'login-refused' });
  t.equal(bench.answers().at(-1), 'ConnectionError java.lang.SecurityException');
});

t.test('what is not built is refused with its name', async (t) => {
  const textOf = (bench: TranslationBench): string => bench.output.toString('latin1');
  const old = new TranslationBench();
  old.client(clientGreeting('5.8', 9), clientLogin());
  t.match(textOf(old), /OpenWire before version 10/);
  t.equal(old.answers().at(-1), 'ExceptionResponse javax.jms.JMSException');
  const network = new TranslationBench();
  network.client(clientGreeting(), { kind: 'BrokerInfo', isNetworkConnection: true });
  t.match(textOf(network), /network connectors/);
  t.same([await old.frames(), await network.frames()], [[], []]);
});

t.test('a client of another protocol is named in the log', async (t) => {
  const bench = new TranslationBench();
  bench.bytes(Buffer.from('CONNECT\n\n\0'));
  await bench.pass(1);
  t.same(bench.warnings, ['client at the wrong port: this port is for OpenWire: advice for stomp']);
  t.same([bench.output.toString().startsWith('ERROR\n'), bench.transport.isEnded], [true, true]);
  t.same([wireBytesOf(clientGreeting()), Buffer.from('CONNECT\n\n\0')].map(startsLikeOpenWire), [true, false]);
});

t.test('before its login, a client gets no memory and little time', async (t) => {
  const silent = new TranslationBench();
  await silent.pass(10_100);
  t.ok(silent.transport.isEnded);
  const large = new TranslationBench();
  large.bytes(Buffer.concat([Buffer.from([0, 16, 0, 0]), Buffer.alloc(100_000)]));
  await large.pass(1);
  t.same([large.budget.used, large.transport.isEnded], [0, true]);
});

t.test('commands behind a login wait for its result', async (t) => {
  const bench = new TranslationBench();
  bench.client(clientGreeting(), clientLogin(), jmsMessage({ content: javaContentOf('x'.repeat(100_000)) }));
  t.same([await bench.frames(), bench.transport.isPaused], [['CONNECT'], true]);
  bench.session('CONNECTED');
  t.same([await bench.frames(), bench.transport.isPaused], [['SEND'], false]);
});

t.test('a message that is too large or finds no memory gets an exception, and the connection goes on', async (t) => {
  const bench = await TranslationBench.loggedIn(
    {},
    { limits: { bodyBytes: 100_000, headerBytes: 1000 }, budgetBytes: 50_000 },
  );
  for (const size of [300_000, 90_000, 30_000]) {
    const bytes = wireBytesOf(jmsMessage({ ...waits, variant: 'bytes', content: Buffer.alloc(size) }));
    for (let at = 0; at < bytes.length; at += 20_000) bench.bytes(bytes.subarray(at, at + 20_000));
  }
  t.same(bench.answers(), [
    'ExceptionResponse javax.jms.JMSException',
    'ExceptionResponse javax.jms.ResourceAllocationException',
  ]);
  t.same([await bench.frames('content-length'), bench.budget.used], [['SEND 30000'], 0]);
});

t.test('a frame that is half sent counts in the budget until the connection closes', async (t) => {
  const bench = await TranslationBench.loggedIn();
  bench.bytes(wireBytesOf(jmsMessage({ content: Buffer.alloc(500_000) })).subarray(0, 100_000));
  t.ok(bench.budget.used >= 100_000);
  bench.close();
  t.equal(bench.budget.used, 0);
});

t.test("a refused asynchronous send reaches the ExceptionListener, and frees the producer's window", async (t) => {
  const bench = await TranslationBench.loggedIn();
  bench.client({ kind: 'ProducerInfo', producerId: firstProducer, windowBytes: 4096 }, jmsMessage());
  t.same([await bench.frames(), bench.answers()], [['SEND'], []]);
  bench.answer('queue-full', 'temporary');
  t.same(bench.answers(), ['ProducerAck', 'ConnectionError javax.jms.ResourceAllocationException']);
});

t.test('a client with failover: hears of the end of its connection only if it has missed something', async (t) => {
  for (const [code, expected] of [
    ['unavailable', []],
    ['subscription-lost', ['ConnectionError javax.jms.JMSException']],
  ] as const) {
    const bench = await TranslationBench.loggedIn({ isFaultTolerant: true });
    bench.session('ERROR', { 'error-code': code });
    t.same(bench.answers(), expected);
  }
});

t.test('a client with failover: hears that the end of its connection has dropped an asynchronous send', async (t) => {
  for (const [responseRequired, reports] of [
    [true, 0],
    [false, 1],
  ] as const) {
    const bench = await TranslationBench.loggedIn({ isFaultTolerant: true });
    bench.client(jmsMessage({ responseRequired }));
    bench.session('ERROR', { 'error-code': 'queue-full' });
    t.equal(bench.answers().length, reports);
  }
});

t.test('the Response that a client replays after a fail-over is ignored', async (t) => {
  const bench = await TranslationBench.loggedIn({ isFaultTolerant: true, isReconnect: true });
  bench.client({ kind: 'Response' });
  t.same([bench.answers(), await bench.frames()], [[], []]);
});

t.test('back-pressure passes through in both directions', async (t) => {
  const bench = await TranslationBench.loggedIn();
  bench.connection.pause();
  t.ok(bench.transport.isPaused);
  bench.connection.resume();
  bench.client(jmsMessage(waits));
  await bench.frames();
  bench.transport.isRead = false;
  const before = bench.connection.sentBytes;
  bench.answer();
  t.equal(bench.connection.sentBytes, before, 'a frame has not left before its translation has');
  bench.read();
  t.same([bench.connection.sentBytes > before, bench.connection.bufferedBytes], [true, 0]);
});

t.test('a client that reads no answers is not read either', async (t) => {
  const bench = await TranslationBench.loggedIn();
  bench.transport.isRead = false;
  bench.bytes(Buffer.concat(Array<Buffer>(60_000).fill(wireBytesOf({ kind: 'FlushCommand', ...waits }))));
  t.same([bench.transport.isPaused, bench.output.length < 400_000], [true, true]);
  bench.transport.isRead = true;
  bench.read();
  await bench.pass(1);
  t.same([bench.transport.isPaused, bench.output.length], [false, 60_000 * 14]);
});

t.test('the close of a connection is answered after DISCONNECT, and the client hangs up first', async (t) => {
  const bench = await TranslationBench.loggedIn();
  bench.client({ kind: 'RemoveInfo', ...waits, objectId: { kind: 'ConnectionId', value: clientConnectionId } });
  t.same([await bench.frames(), bench.answers()], [['DISCONNECT'], []]);
  bench.answer();
  bench.connection.end();
  await bench.pass(1);
  t.same([bench.answers(), bench.transport.isEnded], [['Response'], false]);
  bench.client({ kind: 'ShutdownInfo' });
  await bench.pass(1);
  t.ok(bench.transport.isEnded);
});

t.test('a client that stays after its logout gets a new session, also before it logs in again', async (t) => {
  for (const waitMs of [0, 1500]) {
    const bench = await TranslationBench.loggedIn();
    bench.client({ kind: 'RemoveInfo', responseRequired: true, objectId: clientLogin().connectionId! });
    t.same(await bench.frames(), ['DISCONNECT']);
    bench.answer();
    bench.connection.end();
    await bench.pass(waitMs);
    t.equal(bench.connection.awaitsSession, waitMs > 0);
    bench.client(clientLogin({ userName: 'bob' }));
    t.same([await bench.frames(), bench.connection.awaitsSession], [[], true]);
    bench.startSession();
    t.same([await bench.frames('login'), bench.connection.sentBytes], [['CONNECT bob'], 0]);
    bench.session('CONNECTED');
    t.same([bench.answers().filter((one) => one === 'Response').length, bench.transport.isEnded], [2, false]);
  }
});

t.test('a large body is not copied between the frame that has it and the socket or the log', async (t) => {
  const bench = await TranslationBench.loggedIn();
  const text = 'x'.repeat(100_000);
  const wire = wireBytesOf(jmsMessage({ content: javaContentOf(text) }));
  for (let at = 0; at < wire.length; at += 30_000) bench.bytes(wire.subarray(at, at + 30_000));
  t.same(await bench.frames(), ['SEND']);
  const [{ body, headerBlock }] = bench.latest as [Frame];
  t.equal(Buffer.from(body).toString(), text);
  t.ok(headroomOf(body) > headerBlock.length + 512, 'the log can write its fields before the body');

  bench.client({ kind: 'ConsumerInfo', consumerId: firstConsumer, destination: ordersQueue, prefetch: 10 });
  const writer = new FrameWriter();
  for (const id of ['7', '8']) {
    writer.begin('MESSAGE');
    writer.header('message-id', id);
    writer.header('subscription', '1');
    writer.end(body);
  }
  for (const chunk of writer.take()) bench.connection.write(chunk);
  t.equal(bench.chunks.filter(({ buffer }) => buffer === body.buffer).length, 2);
  const contents = bench.commands().map((command) => command.kind === 'MessageDispatch' && command.message!.content);
  t.same(contents, [javaContentOf(text), javaContentOf(text)]);
});
