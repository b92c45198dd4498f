import t from 'tap';
import type { Effect, MessageFilter } from '../src/index.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  end,
  replies,
  send,
  settle,
  subscribe,
  tags,
  withOptions,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function browse(of: string, subscription: number, destination: string, prefetch = 1000, selector = ''): UnsentRequest {
  const attributes = selector === '' ? null : { selector };
  const request = subscribe(of, subscription, destination, prefetch, 1 << 24, attributes);
  return withOptions(request, { browser: true });
}

/** The messages that a browser gets, then `end` if it has seen them all. */
function browsed(effects: readonly Effect[]): string[] {
  const ends = effects.filter(({ type }) => type === 'browsed').map(() => 'end');
  return [...deliveries(effects), ...ends];
}

t.test('a browser gets copies of all messages in order, and leaves the queue unchanged', async (t) => {
  const bench = new Bench();
  const names = ['1', '2', '3'];
  bench.do(...names.map((body) => send('p', '/queue/q', body)), send('p', '/queue/q', 'first', { priority: 9 }));
  const { length } = bench.log.commands;
  const effects = bench.do(browse('b', 1, '/queue/q'));
  t.same(replies(effects), ['b']);
  t.same(browsed(effects), ['b/1 first', 'b/1 1', 'b/1 2', 'b/1 3', 'end']);
  t.equal(effects.at(-1)?.type, 'browsed');
  t.same(browsed(bench.do(settle('b', 1, 'ack', tags(effects)), send('p', '/queue/q', 'later'))), []);
  t.equal(bench.log.commands.length, length + 1, 'only the SEND is written to the log');
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))).length, 5, 'the queue still has all messages');
});

t.test('a browser sees unacknowledged messages', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'), subscribe('c', 1, '/queue/q'));
  t.same(browsed(bench.do(browse('b', 1, '/queue/q'))), ['b/1 1', 'end']);
  t.same(browsed(bench.do(browse('b', 2, '/queue/none'))), ['end']);
  t.notOk(bench.broker.replica.hasQueue('/queue/none'));
  t.same(replies(bench.do(browse('b', 3, '/topic/t'))), ['b bad-destination']);
});

t.test('a browser skips messages that are acknowledged or sent after it has started', async (t) => {
  const bench = new Bench();
  bench.do(...['1', '2', '3', '4', '5'].map((body) => send('p', '/queue/q', body)));
  const first = bench.do(browse('b', 1, '/queue/q', 2));
  t.same(browsed(first), ['b/1 1', 'b/1 2']);
  const taken = bench.do(subscribe('c', 1, '/queue/q', 3));
  bench.do(settle('c', 1, 'ack', tags(taken)), send('p', '/queue/q', '6'));
  t.same(browsed(bench.do(settle('b', 1, 'ack', [tags(first)[0]!, 77]))), ['b/1 4']);
  t.same(browsed(bench.do(settle('b', 1, 'requeue', [tags(first)[1]!]))), ['b/1 5', 'end']);
  bench.do(end('b', 'lost'));
});

t.test('browsing continues without a master, but starts only with one', async (t) => {
  const bench = new Bench();
  bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body)));
  const first = bench.do(browse('b', 1, '/queue/q', 1));
  bench.broker.resign();
  bench.broker.edge.detach([]);
  const waiting = bench.ask(settle('b', 1, 'ack', tags(first)), browse('b', 2, '/queue/q'));
  t.same(browsed(waiting), ['b/1 2']);
  t.same(replies(waiting), ['b']);
  const restore = bench.broker.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.same(browsed(bench.ask(settle('b', 1, 'ack', tags(waiting)))), ['b/1 3', 'end']);
  t.same(browsed(bench.changeMaster()), ['b/2 1', 'b/2 2', 'b/2 3', 'end']);
});

t.test('a browser with a selector gets only matching messages', async (t) => {
  const filterOf = (): MessageFilter => ({ matches: (message) => Number(bodyOf(message)) % 3 === 0 });
  const bench = new Bench({ filterOf });
  bench.do(...Array.from({ length: 9 }, (_, i) => send('p', '/queue/q', String(i + 1))));
  const effects = bench.do(browse('b', 1, '/queue/q', 2, 'x'));
  for (let i = 0; i < 9; i++) effects.push(...bench.ask());
  t.same(browsed(effects), ['b/1 3', 'b/1 6'], 'the window is full');
  const rest = bench.do(settle('b', 1, 'ack', tags(effects)));
  for (let i = 0; i < 9; i++) rest.push(...bench.ask());
  t.same(browsed(rest), ['b/1 9', 'end']);
});

t.test('a browser does not get expired messages', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', 'short', { expiresAtMs: 2_000 }), send('p', '/queue/q', 'long'));
  bench.now = 3_000;
  t.same(browsed(bench.ask(browse('b', 1, '/queue/q'))), ['b/1 long', 'end']);
});
