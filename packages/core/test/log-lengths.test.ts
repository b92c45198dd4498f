import t from 'tap';
import type { MessageAttributes } from '../src/index.ts';
import { Bench, deliveries, replies, send, settle, subscribe, tags } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const queue = '/queue/q';

/** With `persistent:false`. */
function sendTransient(body: string, more: Partial<MessageAttributes> = {}): UnsentRequest {
  return send('p', queue, body, { persistence: 'no', ...more });
}

function depth(bench: Bench): number {
  return bench.broker.status.queues().find(({ name }) => name === queue)?.depth ?? 0;
}

for (const exponent of [31, 32, 33, 42, 52]) {
  // The log starts just below the power of two, with room for the entries of the tests.
  const first = 2 ** exponent - 10_000;

  t.test(`after 2^${exponent} − 10,000 entries, messages keep their order`, async (t) => {
    const bench = new Bench({}, first);
    bench.do(sendTransient('1'), send('p', queue, '2'));
    bench.do(sendTransient('3'), sendTransient('4'), send('p', queue, '5'), sendTransient('6'));
    bench.do(sendTransient('urgent', { priority: 9 }), send('p', queue, 'less urgent', { priority: 8 }));
    const delivered = bench.do(subscribe('c', 1, queue));
    const expected = ['urgent', 'less urgent', '1', '2', '3', '4', '5', '6'];
    t.same(
      deliveries(delivered),
      expected.map((body) => `c/1 ${body}`),
    );
    const again = bench.do(settle('c', 1, 'requeue', tags(delivered).slice(2, 5)));
    t.same(deliveries(again), ['c/1 1 again #2', 'c/1 2 again #2', 'c/1 3 again #2']);
    t.same(replies(bench.do(settle('c', 1, 'ack', tags(delivered)))), ['c']);
    t.equal(depth(bench), 0);
  });
}
