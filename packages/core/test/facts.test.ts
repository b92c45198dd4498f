import t from 'tap';
import { Broker, defaultBrokerOptions } from '../src/index.ts';
import { MasterBench, attachedConsumer } from './support/master-bench.ts';
import { Bench, noRecords, send, settle, subscribe, tags, unsubscribe } from './support/test-bench.ts';

const queue = '/queue/q';

t.test('describeQueue describes an unknown queue and one without consumers', async (t) => {
  const bench = new Bench();
  bench.now = 5_000;
  t.same(bench.broker.status.describeQueue(queue), {
    name: queue,
    depth: 0,
    bytes: 0,
    known: false,
    paused: false,
    bound: [],
    topic: null,
    account: bench.broker.status.totalAccount,
    inPerSecond: 0,
    outPerSecond: 0,
    consumedPerSecond: 0,
    destroyedPerSecond: 0,
    dispatch: {
      sinceMs: 1000,
      ready: 0,
      delayed: 0,
      nextDueMs: null,
      settling: 0,
      setAside: 0,
      expired: 0,
      awaited: [],
      consumers: [],
    },
  });
  bench.do(send('p', queue, '1'), send('p', queue, '2'));
  const facts = bench.broker.status.describeQueue(queue);
  t.match(facts, { depth: 2, known: true, dispatch: { ready: 2, consumers: { length: 0 } } });
});

t.test('describeQueue reports delayed messages before the queue has consumers', async (t) => {
  const bench = new Bench();
  const schedule = { delayMs: 500, periodMs: 0, repeat: 0, cron: '' };
  bench.do(send('p', queue, 'now'), send('p', queue, 'later', { schedule }));
  t.match(bench.broker.status.describeQueue(queue).dispatch, { ready: 2, delayed: 1, nextDueMs: bench.now + 500 });
  bench.now += 500;
  t.match(bench.broker.status.describeQueue(queue).dispatch, { ready: 2, delayed: 0, nextDueMs: null });
});

t.test('describeQueue reports the limits and unacknowledged messages of each consumer', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue, 1), subscribe('d', 1, queue, 2));
  bench.do(...['1', '2', '3', '4', '5'].map((body) => send('p', queue, body)));
  const { dispatch } = bench.broker.status.describeQueue(queue);
  t.match(dispatch, { ready: 2, settling: 0 });
  const [c, d] = dispatch!.consumers;
  const size = 'h:1\n'.length + 1;
  t.same(c, {
    node: bench.options.node,
    consumer: 1,
    state: 'served',
    exclusive: false,
    messages: 1,
    bytes: size,
    messagesMax: 1,
    bytesMax: 1 << 24,
    isFull: true,
    longestSinceMs: 1000,
    oldestDelivery: 1,
    selector: '',
    selectsNone: false,
    reserved: 0,
  });
  t.match(d, { consumer: 2, messages: 2, messagesMax: 2, isFull: true, longestSinceMs: 1000 });
});

t.test('longestSinceMs is the time of a consumer’s oldest delivery without an ACK', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue, 2));
  const [first] = tags(bench.do(send('p', queue, '1')));
  bench.now = 9_000;
  const [second] = tags(bench.do(send('p', queue, '2')));
  const longest = (): number | null => bench.broker.status.describeQueue(queue).dispatch!.consumers[0]!.longestSinceMs;
  t.equal(longest(), 1000);
  bench.ask(settle('c', 1, 'ack', [first!]));
  t.match(bench.broker.status.describeQueue(queue).dispatch, { ready: 0, settling: 1, consumers: [{ messages: 1 }] });
  t.equal(longest(), 9_000);
  bench.do(settle('c', 1, 'ack', [second!]));
  t.equal(longest(), null);
});

t.test('describeMessage tells whether a message is ready, held, settling or gone', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue, 1));
  const [held] = tags(bench.do(send('p', queue, '1'), send('p', queue, '2')));
  const next = held! + 1;
  t.match(bench.broker.status.describeMessage(next), {
    position: next,
    destination: queue,
    size: 5,
    count: 0,
    deadLetter: null,
    holder: { state: 'ready', consumer: null, sinceMs: null },
  });
  const holder = { state: 'held', consumer: { consumer: 1, node: bench.options.node }, sinceMs: 1000 };
  t.match(bench.broker.status.describeMessage(held!), { position: held, holder });
  bench.ask(settle('c', 1, 'ack', [held!]));
  t.match(bench.broker.status.describeMessage(held!), { holder: { state: 'settling', consumer: { consumer: 1 } } });
  bench.rest();
  t.equal(bench.broker.status.describeMessage(held!), null);
  t.equal(bench.broker.status.describeMessage(1e15), null);
});

t.test('describeMessage returns the reason and the original destination of a dead letter', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue, 1));
  const [tag] = tags(bench.do(send('p', queue, '1')));
  bench.do(settle('c', 1, 'dead-letter', [tag!]));
  t.match(bench.broker.status.describeMessage(tag!), {
    destination: '/queue/ActiveMQ.DLQ',
    count: 1,
    deadLetter: { reason: 'rejected', originalDestination: queue },
  });
});

t.test('describeQueue counts an unreadable message as set aside until the next mastership', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue);
  a.send(queue, '1');
  bench.rest();
  const position = bench.state.queues.get(queue)!.list.position;
  a.sendToMaster({ type: 'undeliverable', consumer: 1, position, size: 1 });
  t.match(bench.mastership.describeQueue(queue, 1), {
    ready: 0,
    delayed: 0,
    nextDueMs: null,
    settling: 0,
    setAside: 1,
    consumers: [{ messages: 0 }],
  });
  const { list } = bench.state.queues.get(queue)!;
  t.ok(list.find(position));
  t.match(bench.mastership.dispatcher.describeHolder(queue, list), { state: 'set-aside', consumer: null });
  bench.changeMaster();
  t.match(bench.mastership.describeQueue(queue, 1), { ready: 1, setAside: 0 });
});

t.test('describeQueue no longer counts a message as set aside after it is deleted', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue);
  a.send(queue, '1', '2');
  bench.rest();
  const { list } = bench.state.queues.get(queue)!;
  t.ok(list.findFrom(0));
  const { position } = list;
  a.settle(1, queue, 'ack', [position + 1]);
  a.sendToMaster({ type: 'undeliverable', consumer: 1, position, size: list.size });
  bench.rest();
  t.match(bench.mastership.describeQueue(queue, 1), { ready: 0, setAside: 1, settling: 0 });
  t.ok(list.find(position));
  bench.state.messages.dropFound(bench.state.queues.get(queue)!, 'deleted');
  t.match(bench.mastership.describeQueue(queue, 0), { ready: 0, setAside: 0, settling: 0 });
});

t.test('describeQueue reports the states of consumers and the nodes that the queue waits for', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.subscribe(1, queue);
  t.match(bench.mastership.describeQueue(queue, 0).consumers, [{ node: 'a', state: 'joining' }]);
  bench.rest();
  t.match(bench.mastership.describeQueue(queue, 0).consumers, [{ node: 'a', state: 'served' }]);
  b.subscribe(1, queue);
  bench.rest();
  bench.mastership.handleNodeDetached('b');
  t.match(bench.mastership.describeQueue(queue, 0).consumers, [
    { node: 'a', state: 'served' },
    { node: 'b', state: 'away' },
  ]);
  bench.changeMaster();
  t.same(bench.mastership.describeQueue(queue, 0).awaited.toSorted(), ['a', 'b']);
  t.same(bench.mastership.describeQueue('/queue/other', 0).awaited, []);
  a.attach([{ ...attachedConsumer(1, queue), prefetchMessages: 0 }], 1);
  t.match(bench.mastership.describeQueue(queue, 0), { awaited: ['b'], consumers: [{ node: 'a', state: 'leaving' }] });
});

t.test('an exclusive consumer is served alone, and the others stand by until it leaves', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('plain', 1, queue), subscribe('one', 1, queue, 1, 1e6, { exclusive: true }));
  bench.do(subscribe('two', 1, queue, 1, 1e6, { exclusive: true }));
  bench.do(send('p', queue, '1'), send('p', queue, '2'));
  const states = (): readonly string[] =>
    bench.broker.status
      .describeQueue(queue)
      .dispatch!.consumers.map((one) => `${one.consumer} ${one.state}${one.exclusive ? ' alone' : ''}`);
  t.same(states(), ['1 standby', '2 served alone', '3 standby']);
  bench.do(unsubscribe('one', 1));
  t.same(states(), ['1 standby', '3 served alone']);
  bench.do(unsubscribe('two', 1));
  t.same(states(), ['1 served']);
});

t.test('a slave describes queues and messages without their consumers', async (t) => {
  const bench = new Bench();
  bench.do(send('p', queue, '1'));
  const other = new Broker({ ...defaultBrokerOptions, node: 'z', run: 'z' });
  for (const { position, bytes } of bench.log.commands) other.apply(position as never, bytes, noRecords, []);
  t.match(other.status.describeQueue(queue), { depth: 1, known: true, dispatch: null });
  const position = bench.log.commands.at(-1)!.position;
  t.match(other.status.describeMessage(position), { destination: queue, holder: null });
});

t.test('the edge lists its subscriptions with their unacknowledged and waiting messages', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 4, queue), subscribe('c', 5, '/queue/other'), subscribe('d', 1, '/topic/t', 1));
  bench.do(send('p', queue, '1'));
  for (const body of ['1', '22', '333']) bench.do(send('p', '/topic/t', body));
  const none = { waitingMessages: 0, waitingBytes: 0, droppedMessages: 0 };
  const first = { session: 'c', destination: queue, subscription: 4, consumer: 1, unsettled: 1, ...none };
  t.same(bench.broker.edge.subscriptions(queue), [first]);
  const bytes = 'h:22\n'.length + 2 + 'h:333\n'.length + 3 + 2 * 420;
  t.same(bench.broker.edge.subscriptions('/topic/t'), [
    {
      ...none,
      session: 'd',
      destination: '/topic/t',
      subscription: 1,
      consumer: null,
      unsettled: 1,
      waitingMessages: 2,
      waitingBytes: bytes,
    },
  ]);
  t.equal(bench.broker.edge.subscriptions(null).length, 3);
  t.same(bench.broker.edge.subscriptions('/queue/none'), []);
  bench.do(unsubscribe('c', 4), unsubscribe('d', 1));
  t.same([bench.broker.edge.subscriptions(queue), bench.broker.edge.subscriptions('/topic/t')], [[], []]);
});
