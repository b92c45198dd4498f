import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

const topic = { id: 's', destination: '/topic/a.b' };

/** Connects a client with the client-id. */
function connectedAs(clientId: string): SessionBench {
  const bench = new SessionBench().client('CONNECT', { 'accept-version': '1.2', 'client-id': clientId }).answer();
  bench.written();
  bench.requests();
  return bench;
}

/** The name of the durable subscription that the SUBSCRIBE creates; null if it creates none. */
function nameOf(bench: SessionBench, headers: Headers): string | null | undefined {
  const [request] = bench.client('SUBSCRIBE', headers).requests();
  return request?.type === 'subscribe' ? (request.options?.durableName ?? null) : undefined;
}

t.test('the name of a durable subscription is unique for each pair of client-id and subscription name', async (t) => {
  const names = (
    [
      ['worker-1', 'orders'],
      ['a.b', 'c'],
      ['a', 'b.c'],
      ['a b', 'ü/x'],
      ['a_20b', 'c'],
      ['_', 'c'],
    ] as const
  ).map(([client, name]) => nameOf(connectedAs(client), { ...topic, 'activemq.subscriptionName': name }));
  t.same(names, ['worker-1.orders', 'a_2eb.c', 'a.b.c', 'a_20b._c3_bc_2fx', 'a_5f20b.c', '_5f.c']);
  t.equal(nameOf(connectedAs('a'), { ...topic, 'durable-subscription-name': 'n' }), 'a.n');
});

t.test('a durable subscription with the headers of RabbitMQ is named after its id and topic', async (t) => {
  const rabbit = { ...topic, durable: 'true', 'auto-delete': 'false' };
  t.equal(nameOf(SessionBench.connected('1.2'), rabbit), '_.s.a.b');
  t.equal(nameOf(SessionBench.connected('1.2'), { ...topic, persistent: 'true', 'auto-delete': 'false' }), '_.s.a.b');
  t.equal(nameOf(SessionBench.connected('1.2'), { ...topic, persistent: 'yes', 'auto-delete': 'false' }), null);
  t.equal(
    nameOf(SessionBench.connected('1.2'), { ...topic, durable: 'true' }),
    null,
    'an auto-delete subscription is not durable',
  );
  t.equal(
    nameOf(SessionBench.connected('1.2'), { ...rabbit, destination: '/queue/q' }),
    null,
    'a queue needs no durable subscription',
  );
});

t.test('x-queue-name names the queue of a topic subscription, which is kept with auto-delete:false', async (t) => {
  const named = { ...topic, 'x-queue-name': 'my queue' };
  const rabbit = { durable: 'true', 'auto-delete': 'false' };
  t.equal(nameOf(SessionBench.connected('1.2'), named), '~~.my_20queue.a.b');
  t.equal(nameOf(SessionBench.connected('1.2'), { ...named, ...rabbit }), '~.my_20queue.a.b');
  const kept = { ...named, 'auto-delete': 'false' };
  t.equal(nameOf(SessionBench.connected('1.2'), kept), '~.my_20queue.a.b');
  t.equal(nameOf(SessionBench.connected('1.2'), { ...kept, exclusive: 'true' }), '~~.my_20queue.a.b');
  t.same(SessionBench.connected('1.2').client('SUBSCRIBE', kept).client('UNSUBSCRIBE', kept).asked().slice(1), [
    'unsubscribe 1',
  ]);
  t.equal(
    nameOf(SessionBench.connected('1.2'), { ...named, destination: '/queue/q' }),
    null,
    'a queue keeps its own name',
  );
  const bench = SessionBench.connected('1.2').client('SUBSCRIBE', { ...named, ...rabbit });
  bench.requests();
  t.same(bench.client('UNSUBSCRIBE', { id: 's', durable: 'true' }).asked(), [
    'unsubscribe 1',
    'endDurable ~.my_20queue.a.b',
  ]);
});

t.test('an invalid durable subscription is answered with an ERROR that has the reason', async (t) => {
  const error = (bench: SessionBench, headers: Headers): string | undefined =>
    errorOf(bench.client('SUBSCRIBE', { ...topic, 'activemq.subscriptionName': 'n', ...headers }).written());
  t.equal(error(SessionBench.connected('1.2'), {}), 'SUBSCRIBE: durable subscription n, but CONNECT had no client-id');
  t.equal(
    error(connectedAs('c'), { destination: '/queue/q' }),
    'SUBSCRIBE: activemq.subscriptionName:n, but /queue/q is a queue',
  );
  t.match(error(connectedAs('c'), { 'activemq.subscriptionName': 'n'.repeat(300) }), /too long/);
  t.match(error(connectedAs('c'), { destination: '/topic/ActiveMQ.Advisory.Queue' }), /is an advisory topic$/);
});

t.test('a durable subscription accepts no-local without a client-id', async (t) => {
  const headers = { ...topic, durable: 'true', 'auto-delete': 'false', 'no-local': 'true' };
  const bench = SessionBench.connected('1.2').client('SUBSCRIBE', headers);
  t.match(bench.requests(), [{ type: 'subscribe', options: { noLocal: true, durableName: String } }]);
  t.same(bench.written(), []);
});

t.test('an UNSUBSCRIBE that names a durable subscription deletes it, and one with only the id keeps it', async (t) => {
  const name = { 'activemq.subscriptionName': 'n' };
  const bench = connectedAs('c').client('SUBSCRIBE', { ...topic, ...name });
  bench.requests();
  t.same(bench.client('UNSUBSCRIBE', { ...name, receipt: 'r' }).asked(), ['unsubscribe 1', 'endDurable c.n']);
  t.same(
    bench
      .client('UNSUBSCRIBE', { ...name, receipt: 'r' })
      .answer()
      .written(),
    ['RECEIPT\nreceipt-id:r'],
  );
  t.same(
    bench.client('UNSUBSCRIBE', { id: 'gone', ...name }).asked(),
    ['endDurable c.n'],
    'a durable subscription without a consumer can be deleted',
  );
  bench.client('SUBSCRIBE', { ...topic, ...name }).requests();
  t.same(bench.client('UNSUBSCRIBE', { id: 's' }).asked(), ['unsubscribe 2']);
  const rabbit = { durable: 'true', 'auto-delete': 'false' };
  const other = SessionBench.connected('1.2').client('SUBSCRIBE', { ...topic, ...rabbit });
  other.requests();
  t.same(other.client('UNSUBSCRIBE', { id: 's', ...rabbit }).asked(), ['unsubscribe 1', 'endDurable _.s.a.b']);
  t.same(other.client('UNSUBSCRIBE', { ...topic, ...rabbit }).asked(), ['endDurable _.s.a.b']);
});
