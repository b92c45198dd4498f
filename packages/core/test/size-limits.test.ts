import t from 'tap';
import { MasterBench } from './support/master-bench.ts';
import { Bench, newMessage, replies, send, session } from './support/test-bench.ts';

const commit = (of: string, ...bodies: readonly string[]): Parameters<Bench['do']>[0] => ({
  type: 'commit',
  session: session(of),
  settlements: [],
  sends: bodies.map((body) => ({ destination: '/queue/q', message: newMessage(body) })),
});

t.test('a request that exceeds requestBytesMax is refused', (t) => {
  const bench = new Bench({ requestBytesMax: 11_000 });
  const body = 'm'.repeat(1500);
  t.same(
    replies(bench.do(send('a', '/topic/x,/topic/y,/queue/q,/queue/r', body))),
    ['a'],
    'the request contains the message once for each topic and once for all queues',
  );
  t.same(replies(bench.do(send('b', '/topic/x,/topic/y,/topic/z,/queue/q', body))), ['b too-large']);
  t.same(replies(bench.do(commit('c', body, body, body))), ['c']);
  t.same(replies(bench.do(commit('d', body, body, body, body))), ['d too-large']);
  t.end();
});

t.test('a message whose log entry exceeds commandBytesMax is refused', (t) => {
  const bench = new Bench({ commandBytesMax: 70_000 });
  t.same(replies(bench.do(send('a', '/queue/q', 'm'.repeat(1500)))), ['a']);
  const names = Array.from({ length: 4 }, (_, i) => `/queue/${i}${'q'.repeat(300)}`).join(',');
  t.same(replies(bench.do(send('b', names, 'm'.repeat(1500)))), ['b too-large']);
  t.end();
});

t.test('the master refuses a message that another node accepts but the log cannot store', (t) => {
  const bench = new MasterBench({ commandBytesMax: 1000 });
  const node = bench.node('b');
  t.ok(node.send('/queue/q', 'fits', 'm'.repeat(2000), 'fits as well'));
  bench.rest();
  t.same(bench.outcomes.slice(-3), [`${node.epoch}:1`, `${node.epoch}:2-2 too-large`, `${node.epoch}:3`]);
  t.ok(node.commit(['fits', 'm'.repeat(2000)], []));
  bench.rest();
  t.equal(bench.outcomes.at(-1), `${node.epoch}:4-6 too-large`);
  t.end();
});
