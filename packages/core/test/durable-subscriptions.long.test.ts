import t from 'tap';
import { Broker, defaultPolicy, noConsumerAttributes } from '../src/index.ts';
import type { Message, SubscriptionOptions } from '../src/index.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  end,
  everywhere,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const options: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: null };

interface Filter {
  readonly selector?: string;
  readonly noLocal?: boolean;
}

function durable(of: string, subscription: number, topic: string, name: string, filter: Filter = {}): UnsentRequest {
  const { selector = '', noLocal = false } = filter;
  return {
    ...(subscribe(of, subscription, topic) as Extract<UnsentRequest, { type: 'subscribe' }>),
    attributes: selector === '' ? null : { ...noConsumerAttributes, selector },
    options: { ...options, durableName: name, noLocal },
  };
}

function endDurable(of: string, durableName: string): UnsentRequest {
  return { type: 'endDurable', session: session(of), durableName };
}

function commit(of: string, ...sends: [destination: string, body: string][]): UnsentRequest {
  const messages = sends.map(([destination, body]) => ({ destination, message: newMessage(body) }));
  return { type: 'commit', session: session(of), sends: messages, settlements: [] };
}

/** A selector selects the messages whose bodies contain the selector's text. */
const filterOf = (selector: string) => ({ matches: (message: Message) => bodyOf(message).includes(selector) });

function depths(bench: Bench): string[] {
  return bench.broker.status
    .queues()
    .filter(({ depth }) => depth > 0)
    .map(({ name, depth }) => `${name} ${depth}`)
    .toSorted();
}

t.test('a durable subscription keeps messages for its subscriber while that is disconnected', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(durable('c', 1, '/topic/t', 'n'))), ['c']);
  t.same(deliveries(bench.do(send('p', '/topic/t', '1'))), ['c/1 1']);
  bench.do(end('c', 'clean'));
  const away = bench.do(subscribe('live', 1, '/topic/t'), send('p', '/topic/t', '2'), send('p', '/topic/u', '3'));
  t.same([replies(away), deliveries(away)], [['live', 'p', 'p'], ['live/1 2']]);
  t.same(depths(bench), ['/dsub/n 2']);
  const back = bench.do(durable('d', 7, '/topic/t', 'n'));
  t.same(deliveries(back), ['d/7 1 again', 'd/7 2']);
  t.match(back.at(-1), { message: { destination: '/topic/t', volatileId: null } });
  bench.do(settle('d', 7, 'ack', tags(back)));
  t.same(depths(bench), []);
  t.equal(bench.records.positions.size, 0);
});

t.test('a client gets a message that it sends right after its durable SUBSCRIBE', async (t) => {
  const bench = new Bench();
  t.same(deliveries(bench.do(durable('c', 1, '/topic/t', 'n'), send('c', '/topic/t', '1'))), ['c/1 1']);
});

t.test('a change of master neither loses a durable subscription nor repeats its messages', async (t) => {
  const bench = new Bench();
  bench.ask(durable('c', 1, '/topic/t', 'n'));
  bench.changeMaster();
  t.same(replies(bench.rest()), ['c'], 'the next master creates the binding');
  bench.do(end('c', 'clean'), subscribe('live', 1, '/topic/t'));
  t.same(replies(bench.ask(send('p', '/topic/t', '1'), send('p', '/topic/t', '2'))), []);
  const changed = [...bench.apply(1), ...bench.changeMaster(), ...bench.rest()];
  t.same(
    [replies(changed), deliveries(changed)],
    [
      ['p', 'p'],
      ['live/1 1', 'live/1 2'],
    ],
  );
  t.same(depths(bench), ['/dsub/n 2']);
  t.same(deliveries(bench.do(durable('c', 1, '/topic/t', 'n'))), ['c/1 1', 'c/1 2']);
});

t.test('a subscriber to a pattern gets a producer’s stored and unstored messages in order', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/stored', 'n'), subscribe('live', 1, '/topic/>'));
  const sends = ['/topic/other', '/topic/stored', '/topic/other', '/topic/stored', '/topic/other'];
  const effects = bench.do(...sends.map((topic, i) => send('p', topic, String(i))));
  t.same(
    deliveries(effects).filter((line) => line.startsWith('live')),
    ['live/1 0', 'live/1 1', 'live/1 2', 'live/1 3', 'live/1 4'],
  );
});

t.test('a durable subscription keeps no messages that its selector or no-local excludes', async (t) => {
  const bench = new Bench({ filterOf });
  const client = (of: string, id: string): UnsentRequest => ({ type: 'claim', session: session(of), clientId: id });
  bench.do(client('c', 'me'), durable('c', 1, '/topic/t', 'some', { selector: 'x' }));
  bench.do(client('d', 'me'), durable('d', 1, '/topic/t', 'others', { noLocal: true }));
  bench.do(end('c', 'clean'), end('d', 'clean'), client('again', 'me'));
  bench.do(send('p', '/topic/t', 'x1'), send('p', '/topic/t', 'y1'), send('again', '/topic/t', 'y2'));
  t.same(depths(bench), ['/dsub/others 2', '/dsub/some 1']);
  t.equal(bench.records.positions.size, 2);
  bench.do(commit('again', ['/topic/t', 'x2'], ['/topic/t', 'y3'], ['/queue/q', 'z']));
  t.same(depths(bench), ['/dsub/others 2', '/dsub/some 2', '/queue/q 1']);
  t.equal(bench.records.positions.size, 4);
});

t.test('a full durable subscription drops messages by its policy, and its senders never wait', async (t) => {
  for (const [whenFull, kept, dead] of [
    ['wait', ['1', '2'], []],
    ['reject', ['1', '2'], []],
    ['drop-oldest', ['3', '4'], []],
    ['dead-letter', ['3', '4'], ['1', '2']],
  ] as const) {
    const policyOf = (destination: string) =>
      destination === '/topic/t' ? { ...defaultPolicy, maxMessages: 2, whenFull } : defaultPolicy;
    const bench = new Bench({ policyOf, hasQueueLimits: () => true });
    bench.do(durable('c', 1, '/topic/t', 'n'), end('c', 'clean'));
    for (const body of ['1', '2', '3', '4']) t.same(replies(bench.do(send('p', '/topic/t', body))), ['p']);
    const held = (effects: Parameters<typeof deliveries>[0]): string[] =>
      deliveries(effects).map((line) => line.split(' ')[1]!);
    t.same(held(bench.do(durable('c', 1, '/topic/t', 'n'))), kept, whenFull);
    t.same(held(bench.do(subscribe('d', 1, '/queue/ActiveMQ.DLQ'))), dead);
  }
});

t.test('a durable subscription starts empty when its topic or selector changes', async (t) => {
  const bench = new Bench({ filterOf });
  bench.do(durable('c', 1, '/topic/t', 'n'), end('c', 'clean'), send('p', '/topic/t', '1'));
  t.same(deliveries(bench.do(durable('c', 1, '/topic/u', 'n'), send('p', '/topic/t', '2'))), []);
  t.same(deliveries(bench.do(send('p', '/topic/u', '3'))), ['c/1 3']);
  bench.do(end('c', 'clean'), durable('c', 1, '/topic/u', 'n', { selector: 'x' }));
  t.same(deliveries(bench.do(send('p', '/topic/u', '4'), send('p', '/topic/u', 'x5'))), ['c/1 x5']);
  t.equal(bench.records.positions.size, 1);
});

t.test('a durable subscription outlives UNSUBSCRIBE, and any client can delete it', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', 'n'), unsubscribe('c', 1), send('p', '/topic/t', '1'));
  t.same(depths(bench), ['/dsub/n 1']);
  t.same(replies(bench.do(endDurable('d', 'n'))), ['d']);
  t.same(replies(bench.do(endDurable('d', 'n'), send('p', '/topic/t', '2'))).toSorted(), ['d', 'p']);
  t.same([depths(bench), bench.records.positions.size], [[], 0]);
  bench.do(durable('c', 1, '/topic/t', 'n'));
  t.same(replies(bench.do(unsubscribe('c', 1), endDurable('c', 'n'))), ['c', 'c']);
  bench.do(send('p', '/topic/t', '3'));
  t.same(depths(bench), []);
});

t.test('a durable subscription has one subscriber at a time unless its policy allows more', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', 'n'));
  t.same(replies(bench.do(durable('d', 1, '/topic/t', 'n'), endDurable('e', 'n'))), []);
  bench.now += 1000;
  t.same(replies(bench.do()), ['d in-use', 'e in-use']);
  t.same(replies(bench.do(durable('f', 1, '/topic/t', 'n'))), []);
  t.same(replies(bench.do(end('c', 'lost'))), ['f'], 'f waited for the earlier subscriber to leave');
  const shared = new Bench(everywhere({ ...defaultPolicy, sharedSubscriptions: true }));
  t.same(replies(shared.do(durable('c', 1, '/topic/t', 'n'), durable('d', 1, '/topic/t', 'n'))), ['c', 'd']);
  const effects = shared.do(send('p', '/topic/t', '1'), send('p', '/topic/t', '2'));
  t.same(deliveries(effects).toSorted(), ['c/1 1', 'd/1 2']);
});

t.test('a dead letter of a durable subscription names the topic as its original destination', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/a.>', 'n'));
  bench.do(settle('c', 1, 'dead-letter', tags(bench.do(send('p', '/topic/a.b', 'm')))));
  const [dead] = bench.do(subscribe('d', 1, '/queue/ActiveMQ.DLQ')).filter(({ type }) => type === 'deliver');
  t.match(dead, { message: { deadLetter: { reason: 'rejected', originalDestination: '/topic/a.b' } } });
});

t.test('a transaction with messages for durable subscriptions takes effect as a whole', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', 'n'), end('c', 'clean'), subscribe('live', 1, '/topic/t'));
  bench.ask(commit('p', ['/queue/q', '1'], ['/topic/t', '2'], ['/topic/t', '3'], ['/topic/u', '4']));
  bench.apply(2);
  t.same(depths(bench), []);
  bench.changeMaster();
  const effects = bench.rest();
  t.same([replies(effects), deliveries(effects)], [['p'], ['live/1 2', 'live/1 3']]);
  t.same(depths(bench), ['/dsub/n 2', '/queue/q 1']);
  t.equal(bench.records.positions.size, 3);
});

t.test('several durable subscriptions share one record for a message', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', 'a'), durable('c', 2, '/topic/>', 'b'), end('c', 'clean'));
  bench.do(send('p', '/topic/t', '1'), send('p', '/topic/t', '2', { persistence: 'no' }));
  t.same(depths(bench), ['/dsub/a 2', '/dsub/b 2']);
  t.equal(bench.records.positions.size, 2);
});

t.test('a full store refuses messages to a durable subscription', async (t) => {
  let full: string | null = null;
  const bench = new Bench({ sendsRefused: () => full });
  bench.do(durable('c', 1, '/topic/t', 'n'));
  full = 'no room';
  const effects = bench.ask(send('p', '/topic/u', '0'), send('p', '/topic/t', '1'), send('p', '/topic/t', '2'));
  t.same(replies([...effects, ...bench.rest()]), ['p', 'p store-full', 'p behind-refused']);
  full = null;
  t.same(deliveries(bench.do(send('q', '/topic/t', '3'))), ['c/1 3']);
});

t.test('an idle durable subscription is deleted after deleteIdle', async (t) => {
  const bench = new Bench(everywhere({ deleteIdle: 10_000 }));
  const pass = (seconds: number): void => {
    for (let i = 0; i < seconds; i++) {
      bench.now += 1000;
      bench.do();
    }
  };
  const bound = (): string[] => [...bench.broker.status.queues()].map(({ name }) => name).toSorted();
  bench.do(durable('c', 1, '/topic/t', 'gone'), end('c', 'clean'), durable('d', 1, '/topic/t', 'here'));
  bench.do(subscribe('e', 1, '/queue/Consumer.A.VirtualTopic.x'), end('e', 'clean'), send('p', '/topic/t', '1'));
  pass(8);
  t.same(bound(), ['/dsub/gone', '/dsub/here', '/queue/Consumer.A.VirtualTopic.x']);
  bench.changeMaster();
  pass(6);
  t.same(bound(), ['/dsub/here']);
  bench.do(end('d', 'clean'));
  pass(9);
  t.same(bound(), ['/dsub/here']);
  pass(3);
  t.same(bound(), []);
  t.equal(bench.records.positions.size, 0);
});

t.test('a snapshot contains durable subscriptions with their selectors and messages', async (t) => {
  const bench = new Bench({ filterOf });
  bench.do(durable('c', 1, '/topic/a.>', 'n', { selector: 'x' }), end('c', 'clean'), send('p', '/topic/a.b', 'x1'));
  bench.do(durable('c', 1, '/topic/a.b', 'm'), end('c', 'clean'), send('p', '/topic/a.b', 'x2'));
  const replica = new Broker({ ...bench.options, run: 'another' });
  const referred = new Set<number>();
  const restore = replica.restore((position) => void referred.add(position));
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(replica.replica.digest(), bench.broker.replica.digest());
  t.same(referred, bench.records.positions);
  bench.replaceBroker(replica);
  bench.do(send('p', '/topic/a.b', 'x3'), send('p', '/topic/a.b', 'y4'));
  t.same(deliveries(bench.do(durable('c', 1, '/topic/a.b', 'm'))), ['c/1 x2', 'c/1 x3', 'c/1 y4']);
  t.same(deliveries(bench.do(durable('d', 1, '/topic/a.>', 'n', { selector: 'x' }))), ['d/1 x1', 'd/1 x2', 'd/1 x3']);
});

t.test("a virtual topic's queue collects messages from its first subscriber on", async (t) => {
  const bench = new Bench();
  const [queue, wide] = ['/queue/Consumer.A.VirtualTopic.x', '/queue/Consumer.B.VirtualTopic.>'];
  bench.do(subscribe('a', 1, queue), subscribe('a', 2, queue), subscribe('b', 1, wide), end('b', 'clean'));
  const effects = bench.do(send('p', '/topic/VirtualTopic.x', '1'), send('p', '/topic/VirtualTopic.x', '2'));
  t.same(deliveries(effects).toSorted(), ['a/1 1', 'a/2 2']);
  t.same(depths(bench), [`${queue} 2`, `${wide} 2`]);
  const kept = bench.do(subscribe('b', 1, wide));
  t.same(deliveries(kept), ['b/1 1', 'b/1 2']);
  t.match(kept.at(-1), { message: { destination: wide, topic: '/topic/VirtualTopic.x' } });
});

t.test('the queue of a durable subscription can be browsed and consumed, but not sent to', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', 'n'), end('c', 'clean'), send('p', '/topic/t', '1'));
  const browse = { ...options, browser: true };
  const browser = {
    ...(subscribe('b', 1, '/dsub/n') as Extract<UnsentRequest, { type: 'subscribe' }>),
    options: browse,
  };
  t.same(deliveries(bench.do(browser)), ['b/1 1']);
  t.same(deliveries(bench.do(subscribe('d', 1, '/dsub/n'))), ['d/1 1']);
  t.same(replies(bench.do(send('p', '/dsub/n', 'no'))), ['p bad-destination']);
});

t.test('a durable subscription to several topics gets the messages of each', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/a,/topic/b.>', 'n'), end('c', 'clean'));
  bench.do(send('p', '/topic/a', '1'), send('p', '/topic/b.c', '2'), send('p', '/topic/c', '3'));
  t.same(deliveries(bench.do(durable('c', 1, '/topic/a,/topic/b.>', 'n'))), ['c/1 1', 'c/1 2']);
});

t.test('a large durable subscription is emptied by several commands before it is deleted', async (t) => {
  const count = 5000;
  for (const next of [endDurable('c', 'n'), durable('c', 1, '/topic/t', 'n', { selector: 'new' })]) {
    const bench = new Bench({ filterOf });
    bench.do(durable('c', 1, '/topic/t', 'n'), end('c', 'clean'));
    bench.do(...Array.from({ length: count }, (_, i) => send('p', '/topic/t', `${i}`)));
    t.equal(bench.broker.status.messageTotals.messages, count);
    const delivered = bench.ask(next);
    let most = 0;
    while (bench.applied < bench.log.commands.length) {
      const before = bench.broker.replica.changeCount;
      delivered.push(...bench.apply(1));
      most = Math.max(most, bench.broker.replica.changeCount - before);
    }
    t.ok(most <= 4000, `one command changes ${most} messages`);
    t.same([replies(delivered), deliveries(delivered), bench.broker.status.messageTotals.messages], [['c'], [], 0]);
    t.same(deliveries(bench.do(send('p', '/topic/t', 'new'))), next.type === 'endDurable' ? [] : ['c/1 new']);
  }
});

t.test('a durable subscription without a client-id is shared by all its subscribers', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', '_.s.t'));
  t.same(replies(bench.do(durable('d', 1, '/topic/t', '_.s.t'))), ['d']);
  t.same(deliveries(bench.do(send('p', '/topic/t', '1'), send('p', '/topic/t', '2'))).toSorted(), ['c/1 1', 'd/1 2']);
  bench.do(durable('c', 2, '/topic/t', 'client.s'));
  t.same(replies([...bench.do(durable('d', 2, '/topic/t', 'client.s')), ...bench.pass(600)]), ['d in-use']);
});

t.test('a non-durable named queue is deleted soon after its last consumer has left', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 1, '/topic/t', '~~.n.t'), durable('d', 1, '/topic/t', '~~.n.t'), end('c', 'clean'));
  bench.pass(5000);
  t.equal(bench.broker.replica.bindings().length, 1, 'one consumer is left');
  bench.do(end('d', 'clean'), send('p', '/topic/t', '1'));
  bench.pass(900);
  t.same(deliveries(bench.do(durable('e', 1, '/topic/t', '~~.n.t'))), ['e/1 1']);
  bench.pass(5000);
  bench.do(end('e', 'clean'));
  bench.pass(2000);
  t.same([bench.broker.replica.bindings(), depths(bench)], [[], []]);
});
