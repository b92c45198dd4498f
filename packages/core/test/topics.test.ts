import t from 'tap';
import { defaultBrokerOptions } from '../src/index.ts';
import type { BrokerEffect, MessageFilter, Request } from '../src/index.ts';
import { confirmIntervalMs } from '../src/master/topics/topic-distribution.ts';
import {
  Bench,
  bodyOf,
  delay,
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
  turn,
  unsubscribe,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

t.test('a topic message goes to all current subscribers without a log entry', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/topic/t'), subscribe('b', 1, '/topic/t'), subscribe('b', 2, '/topic/other'));
  const before = bench.log.commands.length;
  const effects = bench.ask(send('p', '/topic/t', '1'));
  t.same(replies(effects), ['p']);
  t.same(deliveries(effects), ['a/1 1', 'b/1 1']);
  const [first, second] = effects.flatMap((effect) => (effect.type === 'deliver' ? [effect.message] : []));
  t.equal(first, second);
  t.match(first, { position: 0, volatileId: 'v4-1', destination: '/topic/t', timestampMs: 1000 });
  t.equal(bench.log.commands.length, before);
  t.same(deliveries(bench.ask(subscribe('c', 1, '/topic/t'))), []);
  bench.ask(unsubscribe('a', 1), end('b', 'lost'));
  t.same(deliveries(bench.ask(send('p', '/topic/t', '2'))), ['c/1 2']);
  bench.ask(end('c', 'clean'));
  t.same(bench.broker.edge.topics(), []);
});

t.test('sent topic messages free their window at once, unless a message waits for it', async (t) => {
  const bench = new Bench();
  const { edge } = bench.broker;
  bench.do(subscribe('a', 1, '/topic/t', 1), subscribe('a', 2, '/queue/q'));
  const first = bench.ask(send('p', '/topic/t', '1'));
  t.ok(edge.releaseCopies(session('a'), 1, tags(first)));
  const second = bench.ask(send('p', '/topic/t', '2'), send('p', '/topic/t', '3'));
  t.same(deliveries(second), ['a/1 2']);
  t.notOk(edge.releaseCopies(session('a'), 1, tags(second)), 'the next delivery needs a turn');
  t.match(edge.subscriptions('/topic/t'), [{ unsettled: 1, waitingMessages: 1 }]);
  t.same(deliveries(bench.ask(settle('a', 1, 'ack', tags(second)))), ['a/1 3']);
  t.notOk(edge.releaseCopies(session('a'), 2, [1]), 'a queue needs the log');
  t.notOk(edge.releaseCopies(session('unknown'), 1, [1]));
});

t.test('a topic message starts no timer on a single node', async (t) => {
  const bench = new Bench({ servingNodes: () => [defaultBrokerOptions.node] });
  bench.do(subscribe('a', 1, '/topic/t'));
  const { nextTimerMs } = bench.broker;
  t.ok(nextTimerMs > confirmIntervalMs);
  t.same(replies(bench.ask(send('p', '/topic/t', '1'))), ['p']);
  t.equal(bench.broker.nextTimerMs, nextTimerMs);
});

t.test('a topic message and its reply wait for the producer’s earlier messages', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/topic/t'));
  const asked = bench.ask(
    send('p', '/queue/q', '1'),
    send('p', '/topic/t', '2'),
    send('p', '/queue/q', '3'),
    send('p', '/topic/t', '4'),
  );
  t.same(asked, []);
  t.same(
    deliveries(bench.ask(send('other', '/topic/t', 'mine'))),
    ['c/1 mine'],
    'messages of other producers do not wait',
  );
  const first = bench.apply(1);
  t.same([replies(first), deliveries(first)], [['p', 'p'], ['c/1 2']]);
  const second = bench.apply(1);
  t.same([replies(second), deliveries(second)], [['p', 'p'], ['c/1 4']]);
});

t.test('a waiting topic message is delivered even if its producer has disconnected', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/topic/t'));
  bench.ask(send('p', '/queue/q', '1'), send('p', '/topic/t', '2'), end('p', 'clean'));
  const effects = bench.apply();
  t.same([replies(effects), deliveries(effects)], [[], ['c/1 2']]);
});

t.test('SUBSCRIBE and UNSUBSCRIBE take effect after the session’s earlier requests', async (t) => {
  const bench = new Bench();
  t.same(bench.ask(send('p', '/queue/q', '1'), subscribe('p', 1, '/topic/t')), []);
  t.same(deliveries(bench.ask(send('x', '/topic/t', 'early'))), []);
  t.same(replies(bench.apply()), ['p', 'p']);
  t.same(deliveries(bench.ask(send('x', '/topic/t', '2'))), ['p/1 2']);
  t.same(replies(bench.ask(send('p', '/queue/q', '3'), unsubscribe('p', 1))), []);
  t.same(deliveries(bench.ask(send('x', '/topic/t', '4'))), ['p/1 4']);
  t.same(replies(bench.apply()), ['p', 'p']);
  t.same(deliveries(bench.ask(send('x', '/topic/t', '5'))), []);
});

t.test('the prefetch window applies to topics, with ACKs in any order', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/topic/t', 2));
  const effects = bench.do(...['1', '2', '3', '4', '5'].map((body) => send('p', '/topic/t', body)));
  t.same(deliveries(effects), ['c/1 1', 'c/1 2']);
  t.same(
    bench.broker.edge.topics().map(({ waitingMessages }) => waitingMessages),
    [3],
  );
  t.same(deliveries(bench.do(settle('c', 1, 'ack', [2, 2, 77, -1, 0.5]))), ['c/1 3']);
  t.same(deliveries(bench.do(settle('c', 1, 'discard', [1, 1]))), ['c/1 4']);
  const delivered = tags(bench.do(settle('c', 1, 'ack', [3])));
  t.same(delivered, [5]);
});

t.test('a topic subscriber that exceeds its backlog limit is disconnected', async (t) => {
  const bench = new Bench({ topicBacklogBytesMax: 1500 });
  bench.do(
    subscribe('slow', 1, '/topic/t', 1),
    subscribe('slow', 2, '/queue/q'),
    subscribe('quick', 1, '/topic/t'),
    subscribe('next', 1, '/queue/q', 1),
  );
  bench.do(send('p', '/queue/q', 'held'));
  const big = 'x'.repeat(100);
  t.same(
    bench.do(send('p', '/topic/t', big), send('p', '/topic/t', big)).filter(({ type }) => type === 'closeSession'),
    [],
  );
  const effects = bench.do(send('p', '/topic/t', big), send('p', '/topic/t', big));
  t.match(
    effects.filter(({ type }) => type === 'closeSession'),
    [{ session: 'slow', code: 'slow-consumer' }],
  );
  t.same(
    deliveries(effects).at(-1),
    'next/1 held again',
    'its message goes to another consumer without a counted delivery',
  );
  t.same(bench.do(subscribe('slow', 3, '/queue/q'), send('slow', '/queue/q', 'late'), end('slow', 'lost')), []);
  t.same(deliveries(bench.do(send('p', '/topic/t', 'on'))), ['quick/1 on']);
});

t.test('empty messages count for the backlog limit with the memory that they take', async (t) => {
  const bench = new Bench({ topicBacklogBytesMax: 4200 });
  bench.do(subscribe('slow', 1, '/topic/t', 1));
  const effects = bench.do(...Array.from({ length: 12 }, () => send('p', '/topic/t', '')));
  t.match(
    effects.filter(({ type }) => type === 'closeSession'),
    [{ session: 'slow', code: 'slow-consumer' }],
  );
});

t.test('the backlog limit does not apply to messages that fit into the prefetch window', async (t) => {
  const bench = new Bench({ topicBacklogBytesMax: 500 });
  bench.do(subscribe('c', 1, '/topic/t'));
  const effects = bench.ask(...Array.from({ length: 20 }, () => send('p', '/topic/t', 'x'.repeat(100))));
  t.equal(deliveries(effects).length, 20);
  t.equal(effects.filter(({ type }) => type === 'closeSession').length, 0);
});

t.test('topic messages that wait for the log are refused beyond waitingBytesMax', async (t) => {
  const bench = new Bench({ waitingBytesMax: 500 });
  bench.ask(send('p', '/queue/q', '1'), ...Array.from({ length: 3 }, () => send('p', '/topic/t', 'x'.repeat(100))));
  t.same(replies(bench.apply()).toSorted(), ['p', 'p', 'p', 'p overloaded']);
});

t.test('a session’s later messages are refused after a refused one', async (t) => {
  let full: string | null = null;
  const bench = new Bench({ sendsRefused: () => full, messageBytesMax: 50 });
  bench.do(subscribe('c', 1, '/topic/t'));
  full = 'no room';
  bench.ask(send('p', '/queue/q', '1'), send('p', '/topic/t', '2'), send('q', '/topic/t', '3'));
  full = null;
  const effects = [...bench.ask(send('p', '/queue/q', '4')), ...bench.do(send('p', '/topic/t', '5'))];
  t.same(
    replies(effects),
    ['p store-full', 'p behind-refused', 'p behind-refused', 'p behind-refused'],
    'later messages are refused although the store has room again',
  );
  t.same(deliveries(effects), []);
  const sends = [send('r', '/queue/q', '1'), send('r', '/topic/t', '2'), send('r', '/queue/q', 'x'.repeat(99))];
  const mixed = bench.do(...sends, send('r', '/topic/t', '4'), settle('r', 1, 'ack', []));
  t.same(replies(mixed).toSorted(), ['r', 'r', 'r', 'r behind-refused', 'r too-large'], 'earlier requests take effect');
  t.same(deliveries(mixed), ['c/1 2']);
});

t.test('a topic message waits until dispatch is allowed', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/topic/t'));
  bench.broker.edge.handle({ ...send('p', '/topic/t', '1'), token: 99 } as Request, []);
  bench.broker.flush([], false);
  t.same(deliveries(bench.ask()), ['c/1 1']);
});

t.test('a subscription to a pattern gets each matching message once', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('a', 1, '/topic/a.*.c'), subscribe('a', 2, '/topic/a.>'), subscribe('b', 1, '/topic/a.b.c'));
  const names = ['/topic/a', '/topic/a.b', '/topic/a.b.c', '/topic/b.b.c', '/queue/a.b'];
  const publish = (): string[] => deliveries(bench.do(...names.map((name) => send('p', name, name.slice(7)))));
  const expected = ['a/1 a.b.c', 'a/2 a', 'a/2 a.b', 'a/2 a.b.c', 'b/1 a.b.c'];
  t.same(publish().toSorted(), expected);
  bench.changeMaster();
  t.same(publish().toSorted(), expected);
  t.same(
    bench.broker.edge.subscriptions('/topic/a.b').map(({ subscription }) => subscription),
    [2],
  );
  bench.do(unsubscribe('a', 2));
  t.same(publish().toSorted(), ['a/1 a.b.c', 'b/1 a.b.c']);
});

function subscribeTo(
  topic: string,
  of: string,
  subscription: number,
  selector: string,
  noLocal: boolean,
): UnsentRequest {
  const attributes = selector === '' ? null : { selector };
  const request = subscribe(of, subscription, topic, 1000, 1 << 24, attributes);
  const options = { browser: false, noLocal, retroactive: false, durableName: null };
  return { ...request, options } as UnsentRequest;
}

t.test('no-local excludes the session’s own messages, even in transactions', async (t) => {
  let asked = 0;
  const filterOf = (selector: string): MessageFilter => ({
    matches: (message) => {
      asked++;
      return bodyOf(message).startsWith(selector);
    },
  });
  const bench = new Bench({ filterOf });
  bench.do(
    subscribeTo('/topic/t', 'a', 1, '', true),
    subscribeTo('/topic/t', 'b', 1, '', true),
    subscribeTo('/topic/t', 'b', 2, '', false),
  );
  t.same(deliveries(bench.do(send('a', '/topic/t', '1'))), ['b/1 1', 'b/2 1']);
  const sends = ['/queue/q', '/topic/t'].map((destination) => ({ destination, message: newMessage('2') }));
  t.same(deliveries(bench.do({ type: 'commit', session: session('b'), sends, settlements: [] })), ['a/1 2', 'b/2 2']);
  bench.do(end('b', 'clean'), subscribeTo('/topic/t', 'b', 1, 'x', false), subscribeTo('/topic/t', 'c', 1, 'x', false));
  bench.do(subscribeTo('/topic/t', 'c', 2, 'y', true));
  const effects = bench.do(send('c', '/topic/t', 'xa'), send('c', '/topic/t', 'ya'), send('p', '/topic/t', 'yb'));
  t.same(deliveries(effects).toSorted(), ['a/1 xa', 'a/1 ya', 'a/1 yb', 'b/1 xa', 'c/1 xa', 'c/2 yb']);
  t.equal(asked, 4, 'a selector is evaluated once per message, whatever the number of subscribers');
});

t.test('a policy can drop messages of a slow topic subscriber, which is reported', async (t) => {
  for (const [whenSlow, kept] of [
    ['drop-oldest', ['5', '6']],
    ['drop-newest', ['2', '3']],
  ] as const) {
    const bench = new Bench({ topicBacklogBytesMax: 1000, ...everywhere({ slowSubscriber: whenSlow }) });
    bench.do(subscribe('slow', 1, '/topic/>', 1), subscribe('quick', 1, '/topic/t'));
    const effects: BrokerEffect[] = [];
    const delivered = bench.do(send('p', '/topic/t', '1'));
    for (const body of ['2', '3', '4', '5', '6']) {
      bench.broker.edge.handle({ ...send('p', '/topic/t', body), token: 77 } as Request, effects);
      turn(bench.broker, bench.options.node, effects, true);
    }
    const reported = effects.flatMap((effect) => (effect.type === 'slowSubscriber' ? [effect.droppedMessages] : []));
    t.same(reported, [1, 2], 'the first drop is reported, then each doubling of their number');
    t.match(bench.broker.edge.subscriptions('/topic/t'), { length: 2, 1: { waitingMessages: 2, droppedMessages: 3 } });
    const next = [bench.do(settle('slow', 1, 'ack', [1]))];
    for (let tag = 2; tag < 4; tag++) next.push(bench.do(settle('slow', 1, 'ack', [tag])));
    t.same(deliveries([delivered, ...next].flat()), ['quick/1 1', 'slow/1 1', ...kept.map((body) => `slow/1 ${body}`)]);
  }
});

t.test('a topic subscriber with a limit of pending messages gets the newest ones, and stays', async (t) => {
  for (const topicBacklogBytesMax of [1e6, 1000]) {
    const bench = new Bench({ topicBacklogBytesMax });
    const options = { browser: false, noLocal: false, retroactive: false, durableName: null, pendingMessagesMax: 2 };
    bench.do({ ...subscribe('slow', 1, '/topic/t', 1), options } as UnsentRequest);
    const effects = bench.do(...['1', '2', '3', '4', '5', '6'].map((body) => send('p', '/topic/t', body)));
    for (let tag = 1; tag < 4; tag++) effects.push(...bench.do(settle('slow', 1, 'ack', [tag])));
    t.same(deliveries(effects), ['slow/1 1', 'slow/1 5', 'slow/1 6']);
  }
});

t.test('a requeued topic message is redelivered before waiting ones', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 3 }));
  bench.do(subscribe('a', 1, '/topic/t', 1), subscribe('b', 1, '/topic/t'));
  const first = bench.ask(send('p', '/topic/t', '1'), send('p', '/topic/t', '2'));
  t.same(deliveries(first), ['a/1 1', 'b/1 1', 'b/1 2']);
  const again = bench.ask(settle('a', 1, 'requeue', [1]));
  t.same(deliveries(again), ['a/1 1 again #2']);
  t.match(
    again.find(({ type }) => type === 'deliver'),
    { message: { volatileId: 'v4-1' } },
  );
  t.same(deliveries(bench.ask(delay('a', 1, 500, [2]))), ['a/1 1 again #3']);
  const next = bench.ask(settle('a', 1, 'requeue', [3]));
  t.same(deliveries(next), ['a/1 2'], 'the third delivery was the last');
  t.same(deliveries(bench.ask(settle('a', 1, 'discard', [4]))), []);
});
