import t from 'tap';
import type { Effect, Request } from '../../src/index.ts';
import { Bench, send, session, settle, subscribe, tags } from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const queue = '/queue/q';

/**
 * Sends the messages in one turn, in which each SEND takes a millisecond. Returns their timestamps, relative to the
 * first.
 */
function timestampsOf(sends: readonly UnsentRequest[]): number[] {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue));
  const startMs = bench.now;
  for (const [token, request] of sends.entries()) {
    bench.broker.edge.handle({ token, ...request } as Request, []);
    bench.now++;
  }
  return deliveredAt(bench.do()).map((ms) => ms - startMs);
}

function deliveredAt(effects: readonly Effect[]): number[] {
  return effects.flatMap((effect) => (effect.type === 'deliver' ? [effect.message.timestampMs] : []));
}

t.test('at most 64 consecutive messages of a session share a timestamp', async (t) => {
  const timestamps = timestampsOf(Array.from({ length: 130 }, () => send('p', queue, 'm')));
  t.same([...new Set(timestamps)], [0, 64, 128]);
});

t.test('a message of another session, or for another destination, has its own timestamp', async (t) => {
  const sends = [send('p', queue, 'a'), send('q', queue, 'b'), send('q', '/queue/other', 'c'), send('q', queue, 'd')];
  t.same(timestampsOf(sends), [0, 1, 3]);
});

t.test('the first message of a turn has its own timestamp', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue));
  const [first] = deliveredAt(bench.do(send('p', queue, 'a')));
  bench.now += 5;
  t.same(deliveredAt(bench.do(send('p', queue, 'b'))), [first! + 5]);
});

t.test('each request of a session is answered when its own command is applied', async (t) => {
  const bench = new Bench();
  const held = tags(bench.do(subscribe('c', 1, queue), send('p', queue, 'm')));
  bench.ask(settle('c', 1, 'ack', held), { type: 'registerOwner', session: session('c'), owner: 'c' });
  const answered = (): number[] => bench.apply(1).flatMap((effect) => (effect.type === 'reply' ? [effect.token] : []));
  t.same(answered(), [bench.token - 1]);
  t.equal(bench.broker.status.messageTotals.messages, 0);
  t.same(answered(), [bench.token]);
});
