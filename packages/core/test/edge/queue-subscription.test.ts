import t from 'tap';
import type { Request } from '../../src/index.ts';
import { Bench, deliveries, end, replies, send, session, settle, subscribe, tags } from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const queue = '/queue/q';

/** Returns the tags of that many messages, which the client `c` holds. */
function hold(bench: Bench, count: number): readonly number[] {
  const sends = Array.from({ length: count }, (_, i) => send('p', queue, `${i}`));
  return tags(bench.do(subscribe('c', 1, queue, count), ...sends));
}

function commit(acknowledged: readonly number[]): UnsentRequest {
  const settlements = [{ subscription: 1, outcome: 'ack', tags: acknowledged }] as const;
  return { type: 'commit', session: session('c'), sends: [], settlements };
}

/** Returns the outcomes and sizes of the groups in each `settle` message for the requests. */
function proposedFor({ broker: { edge } }: Bench, ...requests: UnsentRequest[]): string[][] {
  for (const [token, request] of requests.entries()) edge.handle({ token, ...request } as Request, []);
  edge.flush([]);
  return edge
    .takeMessages()
    .flatMap((one) => (one.type === 'settle' ? [one.groups.map((g) => `${g.outcome} ${g.positions.length}`)] : []));
}

t.test('the settlements of a turn form one command, which names each unacknowledged message once', async (t) => {
  const bench = new Bench();
  const [a, b, c] = hold(bench, 3) as [number, number, number];
  const requests = [
    settle('c', 1, 'ack', [c, c, 0, -5, NaN]),
    settle('c', 1, 'requeue', [b, c]),
    settle('c', 1, 'ack', [a]),
  ];
  t.same(proposedFor(bench, ...requests), [['ack 2', 'requeue 1']]);
});

t.test('a command settles at most 4,000 messages', async (t) => {
  const bench = new Bench();
  const held = [...hold(bench, 4100)];
  while (held.length < 4100) held.push(...tags(bench.rest()));
  const requests = [settle('c', 1, 'requeue', held.slice(0, 10)), settle('c', 1, 'ack', held.slice(10))];
  t.same(proposedFor(bench, ...requests), [['requeue 10'], ['ack 4000'], ['ack 90']]);
});

t.test('a transaction that names an unknown message settles none, and keeps their order', async (t) => {
  const bench = new Bench();
  const held = hold(bench, 3);
  t.same(replies(bench.do(commit([held[0]!, 4711]))), ['c no-such-message']);
  bench.do(end('c', 'lost'));
  t.same(deliveries(bench.do(subscribe('d', 1, queue))), ['d/1 0 again #2', 'd/1 1 again', 'd/1 2 again']);
});
