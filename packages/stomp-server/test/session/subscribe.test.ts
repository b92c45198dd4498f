import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { StompVersion } from '../../src/codec/index.ts';
import type { Headers } from './support.ts';

function subscribe(headers: Headers, version: StompVersion = '1.2'): SessionBench {
  return SessionBench.connected(version).client('SUBSCRIBE', { destination: '/queue/a', ...headers });
}
const windowBytes = 16 * 1024 * 1024;

t.test('the prefetch window is 1,000 messages by default, and 65,535 at most', async () => {
  const asked = (headers: Headers): string[] => subscribe({ id: 's', ...headers }).asked();
  t.same(asked({}), [`subscribe 1 /queue/a 1000 ${windowBytes}`]);
  t.same(asked({ 'prefetch-count': '1' }), [`subscribe 1 /queue/a 1 ${windowBytes}`]);
  t.same(asked({ 'activemq.prefetchSize': '20' }), [`subscribe 1 /queue/a 20 ${windowBytes}`]);
  t.same(asked({ 'prefetch-count': '3', 'activemq.prefetchSize': '20' }), [`subscribe 1 /queue/a 3 ${windowBytes}`]);
  t.same(asked({ 'prefetch-count': '0' }), [`subscribe 1 /queue/a 1000 ${windowBytes}`]);
  t.same(asked({ 'prefetch-count': '2147483647' }), [`subscribe 1 /queue/a 65535 ${windowBytes}`]);
  for (const bad of ['-1', 'x', '1.5', '1e3']) {
    t.equal(errorOf(subscribe({ id: 's', 'prefetch-count': bad }).written()), `SUBSCRIBE: bad prefetch-count: ${bad}`);
  }
});

t.test('the prefetch windows of 1,000 subscriptions are below 200 MiB together', async () => {
  const bench = SessionBench.connected('1.2');
  for (let i = 0; i < 1000; i++) bench.client('SUBSCRIBE', { id: String(i), destination: '/queue/a' });
  let bytes = 0;
  for (const request of bench.requests()) {
    if (request.type !== 'subscribe') continue;
    bytes += request.prefetchBytes;
    bench.session.handleEffect({ type: 'reply', session: bench.id, token: request.token, refusal: null });
  }
  t.ok(bytes < 200 * 1024 * 1024, `${bytes}`);
  bench.client('SUBSCRIBE', { id: 'more', destination: '/queue/a' });
  t.equal(errorOf(bench.written()), 'SUBSCRIBE: more than 1000 subscriptions on one connection');
});

t.test('subscription ids are unique while in use, and can be replaced by the destination in 1.0', async () => {
  t.equal(errorOf(subscribe({}, '1.1').written()), 'SUBSCRIBE: missing header id');
  t.equal(errorOf(subscribe({}, '1.2').written()), 'SUBSCRIBE: missing header id');
  const twice = subscribe({ id: 's' }).client('SUBSCRIBE', { id: 's', destination: '/queue/b' }).answer();
  t.equal(errorOf(twice.written()), 'SUBSCRIBE: subscription id s is already in use');
  const again = subscribe({ id: 's' })
    .client('UNSUBSCRIBE', { id: 's' })
    .client('SUBSCRIBE', { id: 's', destination: '/queue/b' });
  t.same(again.asked(), [
    `subscribe 1 /queue/a 1000 ${windowBytes}`,
    'unsubscribe 1',
    `subscribe 2 /queue/b 1000 ${windowBytes}`,
  ]);
  const old = subscribe({}, '1.0').deliver({ position: 4 });
  t.match(old.written()[0], /\nsubscription:\/queue\/a\n/);
  old.requests();
  t.same(old.client('UNSUBSCRIBE', { destination: '/queue/a' }).asked(), ['unsubscribe 1']);
  const named = subscribe({ id: 'n' }, '1.0');
  named.requests();
  t.same(named.client('UNSUBSCRIBE', { destination: '/queue/a' }).asked(), ['unsubscribe 1']);
});

t.test('the receipts of SUBSCRIBE and UNSUBSCRIBE are sent after the reply of the broker', async () => {
  const bench = subscribe({ id: 's', receipt: 'r1' });
  t.same(bench.written(), []);
  t.same(bench.answer().written(), ['RECEIPT\nreceipt-id:r1']);
  bench.client('UNSUBSCRIBE', { id: 's', receipt: 'r2' });
  t.same(bench.answer().written(), ['RECEIPT\nreceipt-id:r2']);
});

t.test('an UNSUBSCRIBE with an unknown id gets its RECEIPT in order, and one without an id an ERROR', async () => {
  const unknown = subscribe({ id: 's', receipt: 'r1' }).client('UNSUBSCRIBE', { id: 'x', receipt: 'r2' });
  t.same(unknown.answer().written(), ['RECEIPT\nreceipt-id:r1', 'RECEIPT\nreceipt-id:r2']);
  t.equal(errorOf(SessionBench.connected('1.2').client('UNSUBSCRIBE').written()), 'UNSUBSCRIBE: missing header id');
  const bench = subscribe({ id: 's' }).client('UNSUBSCRIBE', { id: 's' }).deliver({ position: 1 });
  t.same(bench.written(), []);
});

t.test('SUBSCRIBE accepts the ack modes auto, client and client-individual, and no others', async () => {
  for (const mode of ['auto', 'client', 'client-individual'])
    t.same(subscribe({ id: 's', ack: mode }).asked(), [`subscribe 1 /queue/a 1000 ${windowBytes}`]);
  t.equal(errorOf(subscribe({ id: 's', ack: 'batch' }).written()), 'SUBSCRIBE: bad ack: batch');
});

t.test('the ERROR for an invalid selector shows the place of the fault', async () => {
  const bench = subscribe({ id: 's', selector: "price > AND region = 'eu'" });
  const [error = ''] = bench.written();
  t.equal(errorOf([error]), 'SUBSCRIBE: selector, column 9: expected a name or a value, found AND');
  t.match(error, "found AND\n  price > AND region = 'eu'\n          ^");
  t.same(bench.asked(), ['endSession clean']);
  const long = subscribe({ id: 's', selector: `${"a = 'b' OR ".repeat(2000)}c LIKE 5` });
  t.match(errorOf(long.written()), "SUBSCRIBE: selector, column 22008: expected a pattern in ', found the number 5");
});

t.test('a SUBSCRIBE accepts headers without an effect, and headers that are only hints', async () => {
  const headers = {
    id: 's',
    browser: 'false',
    'x-priority': '3',
    'x-queue-type': 'quorum',
    'activemq.priority': '3',
    durable: 'true',
    selector: ' ',
  };
  t.same(subscribe(headers).asked(), [`subscribe 1 /queue/a 1000 ${windowBytes}`]);
});

t.test('the topic wildcards of ActiveMQ and RabbitMQ are converted to one form', async () => {
  const asked = (destination: string): string[] => subscribe({ id: 's', destination }).asked();
  for (const [written, canonical] of [
    ['/topic/a.*.b', '/topic/a.*.b'],
    ['/topic/>', '/topic/>'],
    ['/topic/a.#', '/topic/a.>'],
    ['/exchange/amq.topic/#', '/topic/>'],
    ['/topic/a#', '/topic/a#'],
    ['/topic/a.#.b', '/topic/a.>.b'],
    ['/topic/#.b.*', '/topic/>.b.*'],
    ['/exchange/amq.fanout', '/topic/amq.fanout'],
    ['/exchange/amq.fanout/any', '/topic/amq.fanout'],
    ['/exchange/amq.direct/*', '/topic/amq.direct._*'],
    ['/exchange/amq.direct/#.a*._*.>', '/topic/amq.direct._#.a*.__*._>'],
    ['/exchange/amq.direct/errors-user1', '/topic/amq.direct.errors-user1'],
  ] as const) {
    t.same(asked(written), [`subscribe 1 ${canonical} 1000 ${windowBytes}`]);
  }
  const error = (destination: string): string | undefined => errorOf(subscribe({ id: 's', destination }).written());
  t.equal(error('/queue/a.>.b'), 'SUBSCRIBE: a multi-level wildcard must be the last level: /queue/a.>.b');
});

t.test('a client can subscribe to advisory topics', async () => {
  const error = (destination: string): string | undefined => errorOf(subscribe({ id: 's', destination }).written());
  t.equal(error('/topic/ActiveMQ.Advisory.Connection'), undefined);
});

t.test('a SUBSCRIBE accepts no-local only for topics, and browser only for queues', async () => {
  const options = (headers: Headers): unknown => {
    const [request] = subscribe({ id: 's', ...headers }).requests();
    return request?.type === 'subscribe' ? [request.options, request.attributes?.selector ?? null] : request?.type;
  };
  const none = { browser: false, noLocal: false, retroactive: false, durableName: null };
  t.same(options({ destination: '/topic/a', 'no-local': 'true' }), [{ ...none, noLocal: true }, null]);
  t.same(options({ destination: '/topic/a', 'activemq.noLocal': 'true' }), [{ ...none, noLocal: true }, null]);
  t.same(options({ destination: '/topic/a', selector: 'a = 1', 'no-local': 'false' }), [null, 'a = 1']);
  t.same(options({ destination: '/temp-topic/a', 'no-local': 'true' }), [{ ...none, noLocal: true }, null]);
  t.same(options({ browser: 'true', selector: 'a = 1' }), [{ ...none, browser: true }, 'a = 1']);
  const error = (headers: Headers): string | undefined => errorOf(subscribe({ id: 's', ...headers }).written());
  t.equal(error({ destination: '/topic/a', browser: 'true' }), 'SUBSCRIBE: browser:true, but /topic/a is a topic');
  t.equal(error({ 'no-local': 'true' }), 'SUBSCRIBE: no-local:true, but /queue/a is a queue');
  for (const destination of ['/topic/a,/queue/b', '/queue/b,/topic/a']) {
    t.equal(error({ destination, browser: 'true' }), 'SUBSCRIBE: browser:true, but /topic/a is a topic beside a queue');
    t.match(
      error({ destination, 'no-local': 'true' }),
      /^SUBSCRIBE: no-local:true, but .* (beside a queue|queue in a list)$/,
    );
    t.same(options({ destination, 'activemq.retroactive': 'true' }), [{ ...none, retroactive: true }, null]);
  }
  t.match(
    error({ destination: '/temp-topic/a', durable: 'true', 'auto-delete': 'false' }),
    'SUBSCRIBE: durable:true, but /temp-topic/a is a temporary topic',
  );
});

t.test('a queue browser gets an empty MESSAGE at the end, which it can acknowledge', async () => {
  const lines = 'MESSAGE\nmessage-id:0\nsubscription:s';
  for (const [version, ack, middle] of [
    ['1.2', 'client', '\nack:0\ndestination:/queue/a\nbrowser:end\ncontent-length:0'],
    ['1.2', 'auto', '\ndestination:/queue/a\nbrowser:end\ncontent-length:0'],
    ['1.1', 'client', '\ndestination:/queue/a\nbrowser:end'],
  ] as const) {
    const bench = SessionBench.connected(version);
    bench.client('SUBSCRIBE', { id: 's', destination: '/queue/a', browser: 'true', ack }).answer();
    const [subscription, destination] = [1, '/queue/a'];
    bench.session.handleEffect({ type: 'browsed', session: bench.id, subscription, destination });
    t.same(bench.written(), [lines + middle]);
    bench.client('ACK', { id: '0', 'message-id': '0', subscription: 's', receipt: 'r' });
    t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
  }
});

t.test('a subscription can have several destinations, and needs an ACK for a message from each of them', async () => {
  const asked = (destination: string): string[] => subscribe({ id: 's', destination }).asked();
  t.same(asked('/queue/a.*'), [`subscribe 1 /queue/a.* 1000 ${windowBytes}`]);
  t.same(asked('/queue/a,b,/topic/c.#'), [`subscribe 1 /queue/a,/queue/b,/topic/c.> 1000 ${windowBytes}`]);
  for (const [version, first, second] of [
    ['1.2', { id: '7' }, { id: '7.2' }],
    ['1.1', { 'message-id': '7', subscription: 's' }, { 'message-id': '7', subscription: 's' }],
  ] as const) {
    const bench = subscribe({ id: 's', destination: '/queue/a,/queue/b', ack: 'client-individual' }, version).answer();
    bench.deliver({ position: 7, tag: -1, destination: '/queue/a' });
    bench.deliver({ position: 7, tag: -2, destination: '/queue/b' });
    bench.client('ACK', first).client('ACK', second);
    t.same(bench.asked(), ['settle 1 ack -1', 'settle 1 ack -2']);
  }
});

t.test('activemq.maximumPendingMessageLimit applies to topics, if it is above 0', async () => {
  const limitOf = (destination: string, limit: string): number | undefined => {
    const [request] = subscribe({ id: 's', destination, 'activemq.maximumPendingMessageLimit': limit }).requests();
    return request?.type === 'subscribe' ? request.options?.pendingMessagesMax : NaN;
  };
  t.equal(limitOf('/topic/t', '5'), 5);
  t.same(
    [limitOf('/topic/t', '0'), limitOf('/topic/t', '-1'), limitOf('/queue/a', '5')],
    [undefined, undefined, undefined],
  );
});
