// RabbitMQ's clients declare queues with arguments, which the policy of the destination must fulfil.
import t from 'tap';
import type { DestinationPolicy } from '@lockstep/core';
import { errorOf, SessionBench, summary } from './session/support.ts';
import type { Headers } from './session/support.ts';

function declare(command: 'SEND' | 'SUBSCRIBE', headers: Headers, policy: Partial<DestinationPolicy> = {}) {
  const bench = SessionBench.connected('1.2');
  bench.policy = policy;
  const requests = bench.client(command, { id: 's', destination: '/queue/a', ...headers }).requests();
  const frames = bench.written();
  const settings = /lockstep policies set (.*)/.exec(frames.join('\n'))?.[1];
  return { error: errorOf(frames), settings, requests: requests.map(summary) };
}

const cases: readonly (readonly [Headers, Partial<DestinationPolicy>, string])[] = [
  [{ 'x-max-length': '5' }, { maxMessages: 5 }, 'maxMessages=5 whenFull=drop-oldest'],
  [
    { 'x-max-length-bytes': '900', 'x-overflow': 'reject-publish' },
    { maxBytes: 900, whenFull: 'reject' },
    'maxBytes=900 whenFull=reject',
  ],
  [{ 'x-overflow': 'drop-head' }, { whenFull: 'dead-letter' }, 'whenFull=drop-oldest'],
  [{ 'x-delivery-limit': '2' }, { maxDeliveries: 3 }, 'maxDeliveries=3'],
  [{ 'x-delivery-limit': '-1' }, { maxDeliveries: Infinity }, 'maxDeliveries=0'],
  [
    { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' },
    { deadLetterQueue: '/queue/dead' },
    'deadLetter=shared deadLetterQueue=/queue/dead expired=dead-letter',
  ],
  [
    { 'x-dead-letter-exchange': 'dlx' },
    { deadLetterQueue: '/queue/DLQ.a' },
    'deadLetter=shared deadLetterQueue=/queue/dlx expired=dead-letter',
  ],
];

t.test('an argument is accepted if the policy fulfils it, and otherwise refused with the command', async (t) => {
  for (const command of ['SEND', 'SUBSCRIBE'] as const) {
    for (const [headers, policy, settings] of cases) {
      t.equal(declare(command, headers, policy).error, undefined, settings);
      t.match(declare(command, headers), { error: 'differs from the policy', settings: `/queue/a ${settings}` });
    }
  }
  t.equal(declare('SUBSCRIBE', { 'x-message-ttl': '7' }, { timeToLive: 7 }).error, undefined);
  t.equal(declare('SUBSCRIBE', { 'x-message-ttl': '7' }, { timeToLive: 8 }).settings, '/queue/a timeToLive=7');
  t.ok(declare('SEND', { 'x-dead-letter-routing-key': 'a' }, { deadLetterQueue: '/queue/b' }).error);
});

t.test('an empty argument is absent, and a value that no policy has is refused without a command', async (t) => {
  for (const name of ['x-max-length', 'x-message-ttl', 'x-dead-letter-exchange', 'x-max-age', 'x-expires'])
    t.match(declare('SUBSCRIBE', { [name]: '' }), { error: undefined, requests: { length: 1 } }, name);
  for (const headers of [{ 'x-max-length': '0' }, { 'x-max-length': 'many' }, { 'x-overflow': 'reject-publish-dlx' }])
    t.match(declare('SUBSCRIBE', headers as Headers), { error: 'is not supported', settings: undefined });
});

t.test("the client's text is quoted in the command", async (t) => {
  const { settings } = declare('SUBSCRIBE', { destination: "/queue/$(a)'.>", 'x-message-ttl': '7' });
  t.equal(settings, String.raw`'/queue/$(a)'\''.>' timeToLive=7`);
});

t.test('x-expires reaches the broker for queues and durable subscriptions', async (t) => {
  const expiries = (command: 'SEND' | 'SUBSCRIBE', headers: Headers): string[] =>
    declare(command, { 'x-expires': '900', ...headers }).requests.filter((one) => one.startsWith('expireQueue'));
  t.same(expiries('SUBSCRIBE', {}), ['expireQueue /queue/a 900']);
  t.same(expiries('SEND', {}), ['expireQueue /queue/a 900 if new']);
  const bench = SessionBench.connected('1.2').client('BEGIN', { transaction: 't' });
  bench.client('SEND', { destination: '/queue/a', 'x-expires': '900', transaction: 't' });
  t.same(bench.requests().map(summary), ['expireQueue /queue/a 900 if new in transaction']);
  t.same(expiries('SUBSCRIBE', { destination: '/queue/a/dsub/b' }), ['expireQueue /queue/a/dsub/b 900']);
  const durable = { destination: '/topic/t', durable: 'true', 'auto-delete': 'false' };
  t.same(expiries('SUBSCRIBE', durable), ['expireQueue /dsub/_.s.t 900']);
  const ignored: readonly Headers[] = [{ destination: '/topic/t' }, { browser: 'true' }, { 'x-expires': '0' }];
  for (const headers of ignored) t.same(expiries('SUBSCRIBE', headers), [], JSON.stringify(headers));
  for (const destination of ['/queue/a.>', '/dsub/other'])
    t.match(declare('SUBSCRIBE', { destination, 'x-expires': '900' }), {
      error: 'x-expires:900, but',
      requests: ['endSession clean'],
    });
  t.equal(declare('SUBSCRIBE', { 'x-expires': 'soon' }).error, 'SUBSCRIBE: bad x-expires: soon');
  t.equal(declare('SEND', { 'x-expires': 'soon' }).error, undefined, "it is the application's header");
});

t.test('the x-expires of each queue counts as input in flight, also in a transaction', async (t) => {
  const list = { destination: '/queue/a,/queue/b,/queue/c', 'x-expires': '900' };
  const bench = SessionBench.connected('1.2').client('BEGIN', { transaction: 't' });
  const { unanswered } = bench.session.context;
  bench.client('SEND', { ...list, transaction: 't' }).client('ABORT', { transaction: 't' });
  t.equal(unanswered.bytes, 3 * 4096);
  t.match(bench.requests().at(-1), { queue: '/queue/c', pacingToken: Number });
  bench.client('SEND', list);
  t.ok(unanswered.bytes >= 6 * 4096);
});
