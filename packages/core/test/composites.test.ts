import t from 'tap';
import {
  Bench,
  deliveries,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function depths(bench: Bench): string[] {
  return bench.broker.status
    .queues()
    .filter(({ depth }) => depth > 0)
    .map(({ name, depth }) => `${name} ${depth}`)
    .toSorted();
}

function commit(of: string, ...sends: [destination: string, body: string][]): UnsentRequest {
  const messages = sends.map(([destination, body]) => ({ destination, message: newMessage(body) }));
  return { type: 'commit', session: session(of), sends: messages, settlements: [] };
}

t.test('a message to several queues has one record until the last queue has settled it', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(send('p', '/queue/a,/queue/b', 'm'))), ['p']);
  t.same(depths(bench), ['/queue/a 1', '/queue/b 1']);
  t.equal(bench.records.positions.size, 1);
  const bytes = bench.broker.replica.storeBytes;
  const effects = bench.do(subscribe('c', 1, '/queue/a'), subscribe('c', 2, '/queue/b'));
  t.same(deliveries(effects).toSorted(), ['c/1 m', 'c/2 m']);
  t.match(effects.at(-1), { message: { destination: '/queue/b' } });
  bench.do(settle('c', 1, 'ack', tags(effects).slice(0, 1)));
  t.same(depths(bench), ['/queue/b 1']);
  t.equal(bench.records.positions.size, 1);
  t.ok(bench.broker.replica.storeBytes > bytes / 2, 'the record counts as long as it exists');
  bench.do(settle('c', 2, 'ack', tags(effects).slice(1)));
  t.equal(bench.records.positions.size, 0);
  t.equal(bench.broker.replica.storeBytes, 0);
});

t.test('a message to a queue and topics reaches each of them once, after the log has it', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/topic/t'), subscribe('c', 2, '/queue/q'), subscribe('c', 3, '/topic/u'));
  t.same(bench.ask(send('p', '/queue/q,/topic/t,/topic/u', 'm')), []);
  const effects = bench.rest();
  t.same(replies(effects), ['p']);
  t.same(deliveries(effects).toSorted(), ['c/1 m', 'c/2 m', 'c/3 m']);
  t.same(deliveries(bench.do(send('p', '/topic/t,/topic/u', 'n'))), ['c/1 n', 'c/3 n']);
});

t.test('a transaction with composite destinations survives a change of master as a whole', async (t) => {
  const bench = new Bench();
  bench.ask(commit('p', ['/queue/a,/queue/b', '1'], ['/queue/a', '2']));
  bench.apply(1);
  t.same(depths(bench), []);
  bench.changeMaster();
  t.same(replies(bench.rest()), ['p']);
  t.same(depths(bench), ['/queue/a 2', '/queue/b 1']);
  t.equal(bench.records.positions.size, 2);
});

t.test('a composite destination with an invalid part is refused as a whole', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(send('p', '/queue/a,b', 'm'))), ['p bad-destination']);
  t.same(depths(bench), []);
});
