import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { defaultPolicy } from '../src/index.ts';
import type { Message, RecordPort } from '../src/index.ts';
import { depthOf, got, offsets, read, refusalOf, restart, write } from './support/stream-readers.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
  withOptions,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function subscribeWith(of: string, destination: string, more: object): UnsentRequest {
  return withOptions(subscribe(of, 1, destination), more);
}

t.test('a queue A::Q receives the topic A only if a subscriber binds it', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('plain', 1, '/queue/A::P'));
  t.same(replies(bench.do(subscribeWith('c', '/topic/A::Q,/queue/A::Q', { bindsQualified: true }))), ['c']);
  t.same(deliveries(bench.do(send('p', '/topic/A', '1'))), ['c/1 1']);
});

t.test('the topic A::Q is needed without a bound queue, and for its durable subscriptions', async (t) => {
  const bench = new Bench();
  t.ok(bench.broker.edge.needsLiteralName('/topic/A::Q'));
  bench.do(subscribeWith('c', '/topic/A::Q,/queue/A::Q', { bindsQualified: true }));
  bench.do(subscribeWith('all', '/topic/>', { durableName: 'all' }));
  t.notOk(bench.broker.edge.needsLiteralName('/topic/A::Q'));
  bench.do(subscribeWith('one', '/topic/A::Q', { durableName: 'one' }));
  t.ok(bench.broker.edge.needsLiteralName('/topic/A::Q'));
});

function subscribeBare(of: string): UnsentRequest {
  return {
    ...(subscribe(of, 1, '/queue/Q') as Extract<UnsentRequest, { type: 'subscribe' }>),
    isBare: true,
    qualifiedSelector: () => '',
  };
}

t.test('a subscriber of Q without a prefix gets the waiting and the later messages of each A::Q', async (t) => {
  const bench = new Bench();
  t.same(deliveries(bench.do(subscribe('prefixed', 1, '/queue/Q'), send('p', '/queue/A::Q', '1'))), []);
  const subscribed = bench.do(subscribeBare('c'));
  t.same([replies(subscribed), deliveries(subscribed)], [['c'], ['c/1 1']]);
  t.same(deliveries(bench.do(send('p', '/queue/B::Q', '2'), send('p', '/queue/A::P', 'other'))), ['c/1 2']);
  t.same(replies(bench.do(unsubscribe('c', 1))), ['c']);
  t.same(deliveries(bench.do(send('p', '/queue/C::Q', '3'))), [], 'the subscription has ended');
  t.same(deliveries(bench.do(subscribe('own', 1, '/queue/A::Q'))), ['own/1 1 again'], 'the message stays in its queue');
});

t.test('such a subscriber gets neither the dead letters of A::Q nor a virtual topic with such a name', async (t) => {
  const bench = new Bench();
  const sends = ['/queue/DLQ.A::Q', '/queue/Consumer.c.VirtualTopic.A::Q'].map((queue) => send('p', queue, 'x'));
  t.same(deliveries(bench.do(subscribeBare('c'), ...sends)), []);
});

t.test('such a subscriber can settle the messages that it got before the first one for A::Q', async (t) => {
  const bench = new Bench();
  const before = tags(bench.do(subscribeBare('c'), send('p', '/queue/Q', '1'), send('p', '/queue/Q', '2')));
  const after = tags(bench.do(send('p', '/queue/A::Q', '3'), send('p', '/queue/Q', '4')));
  t.equal(after.length, 2);
  bench.do(settle('c', 1, 'ack', [before[0]!, ...after]));
  bench.do(unsubscribe('c', 1));
  t.same(deliveries(bench.do(subscribeBare('next'))), ['next/1 2 again']);
});

t.test('such a subscriber gets nothing from a queue that its user may not read', async (t) => {
  const bench = new Bench({ mayRead: (_session, queue) => queue !== '/queue/A::Q' });
  bench.do(subscribeBare('c'));
  t.same(deliveries(bench.do(send('p', '/queue/A::Q', 'secret'), send('p', '/queue/B::Q', '1'))), ['c/1 1']);
});

t.test('a subscriber can bind a queue A::Q that already has consumers', async (t) => {
  const bench = new Bench();
  bench.do(subscribeBare('bare'), send('p', '/queue/A::Q', '1'));
  const effects = bench.do(subscribeWith('c', '/topic/A::Q,/queue/A::Q', { bindsQualified: true }));
  effects.push(...bench.do(send('p', '/topic/A', '2'), send('p', '/topic/A', '3')), ...bench.pass(1000));
  t.same(deliveries(effects).toSorted(), ['bare/1 2', 'c/1 3']);
});

t.test('an earlier consumer of A::Q gets nothing of a topic that its user may not read', async (t) => {
  let isBound = false;
  const bench = new Bench({ mayRead: (id) => id !== session('earlier') || !isBound });
  bench.do(subscribe('earlier', 1, '/queue/A::Q'));
  bench.do(subscribeWith('c', '/topic/A::Q,/queue/A::Q', { bindsQualified: true }));
  isBound = true;
  t.throws(() => bench.do(send('p', '/topic/A', '1'), send('p', '/topic/A', '2')), /earlier was abandoned/);
});

t.test('nor does a browser or a reader whose SUBSCRIBE was checked before its node knew the binding', async (t) => {
  const bench = new Bench({ mayRead: (id) => id !== session('late') });
  bench.do(subscribeWith('c', '/topic/A::Q,/queue/A::Q', { bindsQualified: true }), unsubscribe('c', 1));
  bench.do(send('p', '/topic/A', '1'));
  const browse = (of: string): unknown => deliveries(bench.do(subscribeWith(of, '/queue/A::Q', { browser: true })));
  t.same([browse('permitted'), browse('late')], [['permitted/1 1'], []]);
  const answer = bench.do(withOptions(subscribe('late', 2, '/queue/A::Q'), { start: 'first' }));
  t.match(answer, [{ type: 'reply', refusal: { message: /bound to a topic that the user may not read/ } }]);
});

t.test('large messages of A::A are read a few at a time for the consumer of a declared queue A', async (t) => {
  const reads: (readonly LogPosition[])[] = [];
  const bench = new Bench({ records: { payload: () => null, read: (positions) => void reads.push(positions) } });
  const message = { ...newMessage(''), body: new Uint8Array(3 << 20) };
  for (let i = 0; i < 5; i++) bench.do({ type: 'send', session: session('p'), destination: '/queue/A::A', message });
  bench.do(subscribeWith('c', '/queue/A', { declares: { isExclusive: false, isAutoDelete: true } }));
  bench.pass(1000);
  // The loop also gets the reads that it causes.
  for (const positions of reads) {
    const records = positions.map((position) => bench.log.record(position)!);
    bench.broker.master!.recordsRead(positions, records);
    bench.pass(10);
  }
  t.equal(Math.max(...reads.map(({ length }) => length)), 2);
  t.equal(bench.broker.status.describeQueue('/queue/A').depth, 5);
});

const alias = '/queue/s::s';

t.test('a message of A::A reaches the new stream A without a pause, also under another master', async (t) => {
  // In each round, the master changes after one more applied command. The last round applies all commands without a
  // change.
  for (let [count, isLast] = [1, false]; !isLast; count++) {
    const bench = new Bench();
    bench.do(send('p', alias, '1'));
    bench.ask(write('2'));
    for (let i = 0; i < count; i++) bench.apply(1);
    isLast = bench.applied === bench.log.commands.length;
    if (!isLast) bench.changeMaster();
    bench.rest();
    t.same([depthOf(bench, alias), depthOf(bench, '/queue/s')], [0, 2]);
  }
});

t.test('a message of A::A reaches a stream that only a policy asks for', async (t) => {
  let policy = defaultPolicy;
  const bench = new Bench({
    policyOf: (name) => (name === '/queue/s' ? policy : defaultPolicy),
    hasStreamPolicies: () => policy.stream,
  });
  bench.do(send('p', alias, '1'));
  policy = { ...defaultPolicy, stream: true };
  restart(bench);
  t.same([depthOf(bench, alias), depthOf(bench, '/queue/s')], [0, 1]);
});

t.test('an older message that enters A::A behind one that must stay reaches the stream', async (t) => {
  const filterOf = () => ({ matches: (message: Message) => bodyOf(message) !== 'withheld' }) as never;
  const bench = new Bench({ filterOf });
  bench.do(write('1'));
  bench.do(send('p', '/queue/other', 'older'), send('p', alias, 'withheld'));
  const admin = bench.broker.master!.queueAdmin!;
  admin.move('/queue/other', [admin.browse('/queue/other', 0, 1)[0]!.position], alias);
  bench.pass(3000);
  t.same([depthOf(bench, alias), depthOf(bench, '/queue/s')], [1, 2]);
});

t.test('a message of A::A that could not be read is tried again', async (t) => {
  let isReadable = true;
  const reads: LogPosition[] = [];
  const records: RecordPort = {
    payload: (position) => (isReadable ? bench.log.record(position)! : null),
    read: (positions) => void reads.push(...positions),
  };
  const bench: Bench = new Bench({ records });
  bench.do(write('1'));
  isReadable = false;
  bench.do(send('p', alias, '2'));
  bench.broker.master!.recordsRead(reads, [null]);
  bench.rest();
  isReadable = true;
  bench.pass(3000);
  t.same([reads.length, depthOf(bench, '/queue/s')], [1, 2]);
});

const declareAlias = (body: string): UnsentRequest => ({ ...write(body), destination: alias }) as UnsentRequest;

t.test('a reader of the stream A merges it with the stream A::A, and gets each message once', async (t) => {
  const filterOf = () => ({ matches: (message: Message) => !bodyOf(message).startsWith('withheld') }) as never;
  const bench = new Bench({ filterOf });
  bench.do(write('1'));
  bench.do(send('p', '/queue/other', 'moved'), read('/queue/s', 'next'));
  const live = [
    declareAlias('2'),
    write('3'),
    send('p', alias, 'withheld'),
    send('p', `${alias},/queue/s`, 'withheld.not'),
  ];
  t.equal(got(live.flatMap((request) => bench.do(request))), '2 3 withheld.not');
  const admin = bench.broker.master!.queueAdmin!;
  admin.move('/queue/other', [admin.browse('/queue/other', 0, 1)[0]!.position], alias);
  t.equal(got(bench.rest()), 'moved');
  restart(bench);
  t.equal(got(bench.do(read('/queue/s', 'first'))), '1 2 3 withheld.not moved');
});

t.test('such a reader has a gap for what A::A has removed, unless its user may not read that', async (t) => {
  for (const mayRead of [true, false]) {
    const bench = new Bench({ mayRead: () => mayRead });
    for (const request of [write('1'), write('2'), declareAlias('gone'), declareAlias('3'), write('4')])
      bench.do(request);
    const admin = bench.broker.master!.queueAdmin!;
    admin.drop(alias, [admin.browse(alias, 0, 1)[0]!.position], false);
    bench.rest();
    const offset = admin.browse('/queue/s', 0, 2)[1]!.position;
    t.match(got(bench.do(read('/queue/s', { offset }))), mayRead ? /^!?2 !3 4$/ : /^2 4$/);
  }
});

t.test('such a reader does not pass the first message of a stream A::A that only a policy asks for', async (t) => {
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, stream: true }), hasStreamPolicies: () => true });
  bench.do(read('/queue/s', 'first'));
  t.equal(got(bench.do(send('p', alias, '1'), send('p', '/queue/s', '2'))), '1 2');
});

t.test('such a reader has a gap if it has passed a message while A::A was an ordinary queue', async (t) => {
  let policy = defaultPolicy;
  const bench = new Bench({ policyOf: () => policy, hasStreamPolicies: () => policy.stream });
  bench.do(write('1'));
  bench.broker.master!.queueAdmin!.pause(alias, true);
  bench.rest();
  bench.do(read('/queue/s', 'next'));
  t.equal(got(bench.do(send('p', alias, 'passed'), send('p', '/queue/s', '2'))), '2');
  policy = { ...defaultPolicy, stream: true };
  bench.changeMaster();
  bench.rest();
  t.equal(got(bench.do(send('p', '/queue/s', '3'))), '!3');
});

t.test(
  'so has a reader that was away when A::A became a stream, but none that has not passed the message',
  async (t) => {
    for (const isRemoved of [false, true]) {
      let policy = defaultPolicy;
      const bench = new Bench({ policyOf: () => policy, hasStreamPolicies: () => policy.stream });
      bench.do(write('1'));
      // A consumer, and then a pause, keep the message from moving.
      bench.do(subscribe('holder', 1, alias), send('p', alias, 'passed'), send('p', '/queue/s', '2'));
      const before = offsets(bench.do(read('/queue/s', 'first', 1000, 'away')));
      bench.do(unsubscribe('away', 1));
      bench.broker.master!.queueAdmin!.pause(alias, true);
      bench.rest();
      bench.do(unsubscribe('holder', 1));
      policy = { ...defaultPolicy, stream: true };
      restart(bench);
      const admin = bench.broker.master!.queueAdmin!;
      admin.pause(alias, false);
      if (isRemoved) admin.drop(alias, [admin.browse(alias, 0, 1)[0]!.position], false);
      bench.rest();
      for (const body of ['3', '4']) bench.do(send('p', '/queue/s', body));
      restart(bench);
      const positions = [...before, bench.broker.master!.queueAdmin!.browse('/queue/s', 0, 3)[2]!.position];
      t.same(
        positions.map((position) => got(bench.do(read('/queue/s', { offset: position + 1 })))),
        [isRemoved ? '!2 3 4' : 'passed 2 3 4', '!3 4', '4'],
      );
    }
  },
);

t.test('no client makes A::A a stream while A is an ordinary queue in use', async (t) => {
  for (const use of [subscribe('c', 1, '/queue/s'), send('p', '/queue/s', 'waiting')]) {
    const bench = new Bench();
    bench.do(use);
    const effects = [...bench.do(declareAlias('hidden')), ...bench.pass(3000)];
    t.match(refusalOf(effects), /s::s: this is another name of an ordinary queue/);
    t.equal(depthOf(bench, alias), 0);
  }
});

t.test('a stream A::A that exists goes on beside an ordinary queue A', async (t) => {
  const bench = new Bench();
  bench.do(declareAlias('1'));
  t.equal(got(bench.do(subscribe('c', 1, '/queue/s'), send('p', '/queue/s', 'own'))), 'own');
  bench.do(declareAlias('2'));
  t.equal(got(bench.do(read(alias, 'first'))), '1 2');
});
