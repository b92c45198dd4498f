import t from 'tap';
import { innerTypeAt } from '../src/model/commands/sequenced.ts';
import type { Settlement } from '../src/index.ts';
import {
  Bench,
  deliveries,
  end,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function commit(
  of: string,
  sends: readonly [string, string][],
  settlements: readonly Settlement[] = [],
): UnsentRequest {
  const messages = sends.map(([destination, body]) => ({ destination, message: newMessage(body) }));
  return { type: 'commit', session: session(of), sends: messages, settlements };
}

t.test('a transaction takes effect as a whole, and each of its messages has its own position', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'), subscribe('c', 2, '/queue/r'));
  bench.ask(
    send('p', '/queue/q', '1'),
    commit('p', [
      ['/queue/q', '2'],
      ['/queue/r', '3'],
      ['/queue/q', '4'],
    ]),
    send('p', '/queue/q', '5'),
  );
  t.same(deliveries(bench.apply(4)), ['c/1 1'], 'the parts of a transaction have no effect before its end');
  const effects = bench.apply(1);
  t.same(deliveries(effects).toSorted(), ['c/1 2', 'c/1 4', 'c/2 3']);
  t.same(
    tags(effects).toSorted((a, b) => a - b),
    [7, 8, 9],
  );
  t.same(replies(effects), ['p']);
  t.same(deliveries(bench.apply()), ['c/1 5']);
});

t.test('a new master completes a transaction of which the log has only some parts', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '0'));
  bench.ask(
    commit('p', [
      ['/queue/q', '1'],
      ['/queue/q', '2'],
    ]),
  );
  bench.apply(2);
  t.same(deliveries(bench.changeMaster()), []);
  t.same(replies(bench.rest()), ['p']);
  bench.do(
    commit('p', [
      ['/queue/q', '3'],
      ['/queue/q', '4'],
    ]),
  );
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 0', 'c/1 1', 'c/1 2', 'c/1 3', 'c/1 4']);
});

t.test('a transaction that is refused for one message settles none of the others', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q', 2), subscribe('c', 2, '/queue/r', 2));
  const delivered = tags(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'), send('p', '/queue/r', '3')));
  const all: Settlement[] = [
    { subscription: 1, outcome: 'ack', tags: [delivered[0]!, delivered[1]!] },
    { subscription: 2, outcome: 'ack', tags: [delivered[2]!, 99] },
  ];
  t.same(replies(bench.do(commit('c', [['/queue/q', 'no']], all))), ['c no-such-message']);
  t.same(replies(bench.do(commit('d', [], [{ subscription: 9, outcome: 'ack', tags: [1] }]))), ['d no-such-message']);
  t.same(deliveries(bench.do(send('p', '/queue/q', '4'))), [], 'the prefetch window is still full');
  t.same(replies(bench.do(settle('c', 1, 'ack', delivered.slice(0, 2)))), ['c'], 'the messages can still be settled');
  t.same(
    bench.broker.status.queues().map(({ name, depth }) => [name, depth]),
    [
      ['/queue/q', 1],
      ['/queue/r', 1],
    ],
  );
});

t.test('a message in a transaction in flight is not redelivered when its connection is lost', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'), subscribe('d', 1, '/queue/q', 1));
  const delivered = tags(bench.do(send('p', '/queue/q', '1')));
  bench.ask(commit('c', [['/queue/r', 'x']], [{ subscription: 1, outcome: 'ack', tags: delivered }]), end('c', 'lost'));
  t.same(deliveries(bench.do()), []);
  t.same(
    bench.broker.status.queues().map(({ name, depth }) => [name, depth]),
    [
      ['/queue/q', 0],
      ['/queue/r', 1],
    ],
  );
});

t.test('a transaction waits as a whole while the log refuses it', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q', 1));
  const delivered = tags(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2')));
  bench.log.refusing = true;
  const transaction = commit('c', [['/queue/q', '3']], [{ subscription: 1, outcome: 'ack', tags: delivered }]);
  t.same(bench.ask(transaction), []);
  bench.log.refusing = false;
  const effects = bench.do(transaction);
  t.same(
    [replies(effects), deliveries(effects)],
    [['c', 'c no-such-message'], ['c/1 2']],
    'the repeated transaction is refused',
  );
});

t.test('a transaction with one message takes one log entry, and an empty one takes none', async (t) => {
  const bench = new Bench();
  const before = bench.log.commands.length;
  t.same(replies(bench.do(commit('p', [['/queue/q', '1']]))), ['p']);
  t.equal(bench.log.commands.length, before + 1);
  t.same(replies(bench.do(commit('p', []))), ['p']);
  t.equal(bench.log.commands.length, before + 1);
});

t.test('topic messages of a transaction are published at its COMMIT, unless it is refused', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/topic/t'), subscribe('c', 2, '/queue/q'));
  t.same(
    deliveries(
      bench.ask(
        commit('p', [
          ['/topic/t', 'a'],
          ['/queue/q', 'b'],
        ]),
      ),
    ),
    [],
  );
  t.same(deliveries(bench.do()).toSorted(), ['c/1 a', 'c/2 b']);
  t.same(deliveries(bench.do(commit('p', [['/topic/t', 'only']]))), ['c/1 only']);
  t.same(deliveries(bench.do(commit('p', [['/topic/t', 'no']], [{ subscription: 1, outcome: 'ack', tags: [5] }]))), []);
  t.same(replies(bench.do(commit('c', [], [{ subscription: 1, outcome: 'ack', tags: [1, 2] }]))), ['c']);
});

t.test('an ACK is written to the log before a later transaction of its session', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'));
  const delivered = tags(bench.do(send('p', '/queue/q', '1')));
  const before = bench.log.commands.length;
  bench.ask(
    settle('c', 1, 'ack', delivered),
    commit('c', [
      ['/queue/r', 'a'],
      ['/queue/r', 'b'],
    ]),
  );
  t.same(
    bench.log.commands.slice(before).map(({ bytes }) => bytes[innerTypeAt(bytes)]),
    [3, 4, 4, 5],
  );
});
