// Queues that a SUBSCRIBE declares, as RabbitMQ's clients do: exclusive, and auto-delete.
import t from 'tap';
import type { BrokerEffect, QueueDeclaration } from '../src/index.ts';
import {
  Bench,
  deliveries,
  end,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  turn,
  unsubscribe,
  withOptions,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const own = (of: string): UnsentRequest => ({ type: 'registerOwner', session: session(of), owner: `owner-${of}` });

function declare(of: string, subscription: number, queue: string, declares: QueueDeclaration): UnsentRequest {
  return withOptions(subscribe(of, subscription, queue), { declares });
}

const exclusive = { isExclusive: true, isAutoDelete: false };
const autoDelete = { isExclusive: false, isAutoDelete: true };

function depths(bench: Bench): string[] {
  return bench.broker.status.queues().flatMap(({ name, depth }) => (depth > 0 ? [`${name} ${depth}`] : []));
}

t.test('an exclusive queue accepts all senders, but only consumers of its own connection', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(own('a'), declare('a', 1, '/queue/n', exclusive))), ['a', 'a']);
  t.same(deliveries(bench.do(send('p', '/queue/n', '1'))), ['a/1 1']);
  const others = bench.do(subscribe('b', 1, '/queue/n'), own('c'), declare('c', 1, '/queue/n', exclusive));
  t.same(replies(others), ['c'], 'the requests wait, since the owner may be about to disconnect');
  t.same(replies(bench.pass(1000)).toSorted(), ['b in-use', 'c in-use']);
  t.same(replies(bench.do(declare('d', 1, '/queue/n', autoDelete))), []);
  t.same(replies(bench.pass(1000)), ['d in-use']);
  t.same(replies(bench.do(subscribe('a', 2, '/queue/n', 1))), ['a'], 'the connection itself may subscribe again');
  t.same(deliveries(bench.do(send('p', '/queue/n', '2'), send('p', '/queue/n', '3'))).length, 2);
});

t.test('an exclusive queue is deleted with its messages when its connection ends', async (t) => {
  for (const how of ['clean', 'lost'] as const) {
    const bench = new Bench();
    bench.do(own('a'), declare('a', 1, '/queue/n', exclusive), send('p', '/queue/n', '1'));
    bench.do(unsubscribe('a', 1), send('p', '/queue/n', '2', { persistence: 'no' }));
    bench.pass(10_000);
    t.same(depths(bench), ['/queue/n 2'], 'the queue outlives its consumers');
    t.equal(bench.broker.status.describeQueue('/queue/n').topic, null);
    t.same(bench.broker.replica.bindings(), []);
    t.same(deliveries(bench.do(subscribe('a', 2, '/queue/n'))), ['a/2 1 again', 'a/2 2']);
    bench.do(end('a', how));
    t.same([depths(bench), bench.records.positions.size], [[], 0]);
    t.same(
      deliveries(bench.do(send('p', '/queue/n', '3'), subscribe('b', 1, '/queue/n'))),
      ['b/1 3'],
      'the name now belongs to a new queue',
    );
  }
});

t.test('a connection gets a new exclusive queue if the earlier owner disconnects meanwhile', async (t) => {
  const bench = new Bench();
  bench.do(own('a'), declare('a', 1, '/queue/n', exclusive), send('p', '/queue/n', '1'));
  const left = bench.do(
    own('b'),
    declare('b', 1, '/queue/n', exclusive),
    subscribe('c', 1, '/queue/n'),
    end('a', 'lost'),
  );
  t.same([replies(left), deliveries(left)], [['b', 'b'], []]);
  t.same(deliveries(bench.do(send('p', '/queue/n', '2'))), ['b/1 2']);
  t.same(replies(bench.pass(1000)), ['c in-use']);
});

t.test('an exclusive queue keeps its owner over a change of master', async (t) => {
  const bench = new Bench();
  bench.do(own('a'), declare('a', 1, '/queue/n', exclusive), send('p', '/queue/n', '1'));
  bench.changeMaster();
  bench.rest();
  bench.do(subscribe('b', 1, '/queue/n'));
  t.same(replies(bench.pass(1000)), ['b in-use']);
  t.same(deliveries(bench.do(send('p', '/queue/n', '2'))), ['a/1 2']);
  bench.ask(end('a', 'lost'));
  bench.changeMaster();
  bench.rest();
  t.same([depths(bench), bench.records.positions.size], [[], 0]);
});

t.test('a queue with messages or consumers cannot be declared exclusive', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/full', '1'), subscribe('c', 1, '/queue/used'));
  const asked = bench.do(
    own('a'),
    declare('a', 1, '/queue/full', exclusive),
    declare('a', 2, '/queue/used', exclusive),
  );
  t.same(replies([...asked, ...bench.pass(1000)]).toSorted(), ['a', 'a in-use', 'a in-use']);
  bench.do(end('a', 'clean'));
  t.same(depths(bench), ['/queue/full 1']);
});

t.test('patterns, composites and browsers of other connections cannot read an exclusive queue', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('wide', 1, '/queue/>'), own('a'), declare('a', 1, '/queue/n', exclusive));
  bench.do(unsubscribe('a', 1));
  t.same(deliveries(bench.do(send('p', '/queue/n', '1'), send('p', '/queue/m', '2'))), ['wide/1 2']);
  t.same(deliveries(bench.pass(1000)), []);
  t.same(replies(bench.do(subscribe('b', 1, '/queue/n,/queue/m'))), ['b in-use']);
  const browse = (of: string, queue: string): UnsentRequest => withOptions(subscribe(of, 1, queue), { browser: true });
  t.same(replies(bench.do(browse('c', '/queue/n'))), ['c in-use']);
  t.same(deliveries(bench.do(browse('d', '/queue/>'))), ['d/1 2']);
});

t.test('an auto-delete queue is deleted after the last of its consumers has left', async (t) => {
  const bench = new Bench();
  bench.do(declare('a', 1, '/queue/n', autoDelete), declare('b', 1, '/queue/n', autoDelete));
  t.same(deliveries(bench.do(send('p', '/queue/n', '1'), send('p', '/queue/n', '2'))), ['a/1 1', 'b/1 2']);
  bench.do(end('a', 'clean'));
  t.same(deliveries(bench.pass(10_000)), []);
  bench.changeMaster();
  bench.rest();
  bench.do(end('b', 'clean'));
  t.same(depths(bench), ['/queue/n 2']);
  bench.pass(10_000);
  t.same([depths(bench), bench.records.positions.size], [[], 0]);
});

t.test('a declaration ends with its auto-delete queue, although its connection stays', async (t) => {
  const bench = new Bench();
  bench.do(declare('a', 1, '/queue/n', autoDelete), subscribe('a', 2, '/queue/n'));
  bench.do(unsubscribe('a', 1), unsubscribe('a', 2));
  bench.pass(10_000);
  bench.do(subscribe('a', 3, '/queue/n'), unsubscribe('a', 3), send('p', '/queue/n', '1'));
  bench.pass(10_000);
  t.same(depths(bench), ['/queue/n 1']);
});

t.test('an auto-delete SUBSCRIBE to an existing queue does not cause its deletion', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/n', '1'), send('p', '/queue/n', '2'));
  const delivered = bench.do(declare('a', 1, '/queue/n', autoDelete));
  t.same([replies(delivered), deliveries(delivered)], [['a'], ['a/1 1', 'a/1 2']]);
  bench.do(settle('a', 1, 'ack', tags(delivered).slice(0, 1)));
  bench.changeMaster();
  bench.rest();
  t.same(deliveries(bench.do(end('a', 'clean'))), []);
  bench.pass(10_000);
  t.same(depths(bench), ['/queue/n 1']);
});

t.test('a reply reaches an exclusive queue that was declared right before the request', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('responder', 1, '/queue/service'));
  bench.ask(own('a'), declare('a', 1, '/queue/answers', exclusive), send('a', '/queue/service', 'question'));
  let asked = bench.apply(1);
  while (deliveries(asked).length === 0) asked = bench.apply(1);
  t.same(deliveries(bench.do(send('responder', '/queue/answers', 'answer'))), ['a/1 answer']);
  t.same(replies(bench.pass(1000)), []);
  bench.do(end('a', 'clean'));
  t.same(bench.records.positions.size, 1, 'only the request is left, which the responder has not acknowledged');
});

t.test('a node declares its clients’ exclusive queues again after its lease has expired', async (t) => {
  const bench = new Bench();
  bench.do(own('a'), declare('a', 1, '/queue/n', exclusive), own('b'), declare('b', 1, '/queue/m', exclusive));
  bench.do(send('p', '/queue/n', '1'));
  bench.broker.edge.detach([]);
  bench.broker.master!.handleNodeDetached('local');
  bench.broker.master!.expireLease('local', true);
  bench.rest();
  t.same(depths(bench), []);
  bench.broker.edge.attach([]);
  bench.rest();
  t.same(deliveries(bench.do(send('p', '/queue/n', '2'))), ['a/1 2']);
  t.same(replies(bench.do(subscribe('c', 1, '/queue/n'))), []);
  t.same(replies(bench.pass(1000)), ['c in-use']);
  bench.do(end('a', 'lost'), end('b', 'lost'));
  t.same([depths(bench), bench.records.positions.size], [[], 0]);
  t.same(deliveries(bench.do(subscribe('c', 2, '/queue/m'), send('p', '/queue/m', '3'))), ['c/2 3']);
});

t.test('an exclusive queue goes to a waiting consumer when the lease of its owner’s node expires', async (t) => {
  for (const isWanted of [true, false]) {
    const bench = new Bench();
    const [master, edge] = [bench.broker.master!, bench.broker.edge];
    bench.do(own('a'), declare('a', 1, '/queue/n', exclusive), send('p', '/queue/n', '1'));
    edge.detach([]);
    master.handleNodeDetached('local');
    /** Applies the log, and returns the types of the master's messages to the other node. */
    const toOther = (): string[] => {
      const types: string[] = [];
      for (let round = 0; round < 5; round++) {
        for (const { position, bytes } of bench.log.commands.slice(bench.applied))
          bench.broker.apply(position as never, bytes, bench.records, []);
        bench.applied = bench.log.commands.length;
        bench.broker.flush([], true);
        types.push(...(master.takeMessages().get('other') ?? []).map(({ type }) => type));
      }
      return types;
    };
    master.handleNodeMessage('other', { type: 'open', run: 'r' });
    toOther();
    const { epoch } = bench.broker.replica.state.sequences.get('other')!;
    master.handleNodeMessage('other', { type: 'attach', epoch, attachedAt: 0, consumers: [], topics: [] });
    const request = { consumer: 1, destination: '/queue/n', prefetchMessages: 1, prefetchBytes: 1, window: 0 };
    if (isWanted)
      master.handleNodeMessage('other', { type: 'subscribe', ...request, attributes: null, declaration: null });
    t.notOk(toOther().includes('subscribed'));
    master.expireLease('local', false);
    t.equal(toOther().includes('subscribed'), isWanted);
    t.same(depths(bench), isWanted ? [] : ['/queue/n 1']);
    // The owner's node returns.
    master.handleNodeMessage('other', { type: 'unsubscribe', consumer: 1 });
    const effects: BrokerEffect[] = [];
    edge.attach(effects);
    turn(bench.broker, 'local', effects, true);
    t.equal(
      effects.some(({ type }) => type === 'abandonSession'),
      isWanted,
    );
  }
});
