import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';
import type { StompVersion } from '../../src/codec/index.ts';

const OWNER = 'a-1-1.paris';
/** The bench's source of random digits always returns 7. */
const SECRET = '7'.repeat(30);
const QUEUE = `/remote-temp-queue/1${SECRET}.${OWNER}`;

const connected = (version: StompVersion = '1.2'): SessionBench => SessionBench.connected(version);
const ask = (bench: SessionBench, headers: Headers = {}): SessionBench =>
  bench.client('SEND', { destination: '/queue/q', 'reply-to': '/temp-queue/r', ...headers }, 'question');

t.test('a client can subscribe to a temporary queue and name it in reply-to, as in ActiveMQ', async (t) => {
  const bench = connected();
  bench.client('SUBSCRIBE', { id: '7', destination: '/temp-queue/r' });
  t.same(bench.asked(), [`own ${OWNER}`, `subscribe 1 ${QUEUE} 1000 16777216`]);
  ask(bench, { a: '1' });
  ask(bench);
  t.same(bench.asked(), [
    `send /queue/q ${JSON.stringify(`reply-to:${QUEUE}\na:1\n`)} question`,
    `send /queue/q ${JSON.stringify(`reply-to:${QUEUE}\n`)} question`,
  ]);
  bench.deliver({ position: 9, destination: QUEUE, headerBlock: 'correlation-id:1\n', body: 'answer' });
  const [message = ''] = bench.written();
  t.match(message, /^subscription:7$/m);
  t.match(message, /^destination:\/temp-queue\/r$/m, 'the answer has the name that the client uses');
  t.match(message, /^persistent:true$/m);
});

t.test('a temporary queue in reply-to brings answers without a SUBSCRIBE, as in RabbitMQ', async (t) => {
  const bench = connected();
  ask(bench);
  t.same(bench.asked(), [
    `own ${OWNER}`,
    `subscribe 1 ${QUEUE} 1000 16777216`,
    `send /queue/q ${JSON.stringify(`reply-to:${QUEUE}\n`)} question`,
  ]);
  ask(bench);
  t.equal(bench.asked().length, 1, 'the queue is subscribed to only once');
  bench.answer();
  bench.deliver({ position: 9, destination: QUEUE, body: 'answer' });
  t.match(bench.written()[0], /^subscription:\/temp-queue\/r$/m);
  t.same(bench.asked(), ['settle 1 auto-ack 9'], 'the answer is settled when it is written');
});

t.test('a SUBSCRIBE to a temporary queue replaces the automatic subscription', async (t) => {
  for (const [version, headers] of [
    ['1.2', { id: '1', destination: '/temp-queue/r' }],
    // In 1.0 the destination is the id.
    ['1.0', { destination: '/temp-queue/r' }],
  ] as const) {
    const bench = ask(connected(version));
    bench.asked();
    bench.client('SUBSCRIBE', headers);
    t.same(bench.asked(), ['unsubscribe 1', `subscribe 2 ${QUEUE} 1000 16777216`]);
    bench.client('UNSUBSCRIBE', headers);
    ask(bench);
    t.same(
      bench.asked().map((line) => line.slice(0, 13)),
      ['unsubscribe 2', 'send /queue/q'],
      'after an UNSUBSCRIBE there is no automatic subscription',
    );
  }
});

t.test('a reply-to with a temporary destination is replaced in its place, and other values are kept', async (t) => {
  const bench = connected('1.0');
  bench.client('SEND', { destination: '/queue/q', a: 'x:y', 'reply-to': ' /temp-topic/r ', b: '\\' });
  const topic = `/remote-temp-topic/1${SECRET}.${OWNER}`;
  t.same(bench.asked(), [`send /queue/q ${JSON.stringify(`a:x:y\nreply-to:${topic}\nb:\\\n`)} `]);
  for (const value of ['/queue/answers', '/remote-temp-queue/1.b-2-2.lyon', 'anything', '/temp']) {
    bench.client('SEND', { destination: '/queue/q', 'reply-to': value });
    t.same(bench.asked(), [`send /queue/q ${JSON.stringify(`reply-to:${value}\n`)} `]);
  }
});

t.test('each temporary name is a separate destination, also in transactions and composite destinations', async (t) => {
  const bench = connected();
  bench.client('BEGIN', { transaction: 't' });
  ask(bench, { transaction: 't' });
  bench.client('SEND', { destination: '/temp-topic/r,s,/queue/q', transaction: 't' }, 'x');
  bench.client('COMMIT', { transaction: 't' });
  t.equal(
    bench.asked().at(-1),
    `commit [/queue/q question; /remote-temp-topic/2${SECRET}.${OWNER},/remote-temp-topic/3${SECRET}.${OWNER},/queue/q x] []`,
  );
});

t.test('a client can send to the temporary destination of another client, but cannot subscribe to it', async (t) => {
  const bench = connected();
  for (const destination of ['/remote-temp-queue/1.b-2-2.lyon', '/remote-temp-topic/1.b-2-2.lyon']) {
    bench.client('SEND', { destination }, 'answer');
    t.same(bench.asked(), [`send ${destination} "" answer`]);
    const other = connected().client('SUBSCRIBE', { id: '1', destination });
    t.equal(errorOf(other.written()), `SUBSCRIBE: ${destination} is not a temporary destination of this connection`);
  }
  bench.client('SUBSCRIBE', { id: '1', destination: '/temp-queue/r' });
  bench.client('SUBSCRIBE', { id: '2', destination: QUEUE });
  t.equal(bench.asked().at(-1), `subscribe 2 ${QUEUE} 1000 16777216`, 'a client can subscribe to its own');
});

t.test('a connection can use a limited number of temporary destinations at the same time', async (t) => {
  const limited = (): SessionBench => SessionBench.connected('1.2', { subscriptions: 2 });
  const bench = limited();
  for (let i = 0; i < 10; i++) {
    const id = String(i);
    bench.client('SUBSCRIBE', { id, destination: `/temp-queue/${i}` });
    ask(bench, { 'reply-to': `/temp-queue/${i}` });
    bench.client('UNSUBSCRIBE', { id });
  }
  t.same(bench.written(), []);
  t.equal(bench.asked().filter((line) => line.startsWith('own')).length, 1);
  const greedy = limited();
  for (const name of ['a', 'b', 'c']) greedy.client('SEND', { destination: `/temp-queue/${name}` });
  t.equal(
    errorOf(greedy.answer().written()),
    'SEND /temp-queue/c: more than 2 temporary destinations on one connection',
  );
});

t.test('an invalid name of a temporary destination is answered with an ERROR', async (t) => {
  for (const [command, destination, message] of [
    ['SEND', '/temp-queue/', 'SEND: destination without a name: /temp-queue/'],
    ['SUBSCRIBE', '/temp-queue/a.>', 'SUBSCRIBE: a wildcard in a temporary destination: /temp-queue/a.>'],
    ['SUBSCRIBE', '/remote-temp-topic/>', 'SUBSCRIBE: a wildcard in a temporary destination: /remote-temp-topic/>'],
  ] as const) {
    t.equal(errorOf(connected().client(command, { id: '1', destination }).written()), message);
  }
  const bad = connected().client('SEND', { destination: '/queue/q', 'reply-to': '/temp-queue/' });
  t.equal(errorOf(bad.written()), 'SEND: destination without a name: /temp-queue/');
});

t.test('an ERROR names a temporary queue as its client does', async (t) => {
  for (const name of [QUEUE, `${QUEUE.slice(0, -4)}...`]) {
    const bench = connected().client('SEND', { destination: '/temp-queue/r' });
    bench.answer({ code: 'store-full', message: `${name}: full` });
    t.match(errorOf(bench.written()), /^SEND (\/temp-queue\/r: )+full$/);
  }
});
