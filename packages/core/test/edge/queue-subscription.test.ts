import type { SessionId } from '@lockstep/kernel';
import t from 'tap';
import { outcomeCode } from '../../src/model/commands/format.ts';
import { QueueSubscription } from '../../src/edge/queue-subscription.ts';
import { EdgeSession } from '../../src/edge/edge-session.ts';

const { ack, requeue } = outcomeCode;

function consumer(...written: number[]): QueueSubscription {
  const windows = { prefetchMessages: 10, prefetchBytes: 1000, window: 0 };
  const request = { destination: '/queue/q', ...windows, attributes: null, binding: null };
  const subscription = new QueueSubscription(1, new EdgeSession('s' as SessionId, 1), 1, request);
  for (const position of written) subscription.recordWritten(4, position);
  return subscription;
}

t.test('a subscription settles each unacknowledged message once, in any order', (t) => {
  const one = consumer(...Array.from({ length: 300 }, (_, i) => i + 1));
  let settled = 0;
  for (let i = 0; i < 300; i++) if (one.settle(((i * 7) % 300) + 1, ack)) settled++;
  t.equal(settled, 300);
  t.same(one.unacknowledged, []);
  one.recordWritten(4, 5);
  for (const tag of [4, 0, -5, 5.5, NaN]) t.notOk(one.settle(tag, ack), `${tag}`);
  t.ok(one.settle(5, ack));
  t.notOk(one.settle(5, ack));
  t.end();
});

t.test('a subscription lists unacknowledged messages in the order of their deliveries', (t) => {
  const one = consumer(9, 4, 7, 2, 8);
  one.settle(7, ack);
  one.settle(9, ack);
  t.same(one.unacknowledged, [4, 2, 8]);
  t.same(one.drain(), [4, 2, 8]);
  t.same(one.unacknowledged, []);
  t.end();
});

t.test('a transaction removes all its messages or none, and returns them when it is refused', (t) => {
  const one = consumer(1, 2, 3);
  t.equal(one.removeAll([1, 9]), null);
  t.same(
    [...one.unacknowledged].sort((a, b) => a - b),
    [1, 2, 3],
  );
  t.same(one.removeAll([1, 3]), new Set());
  t.same(one.unacknowledged, [2]);
  one.restore([1, 3], new Set());
  t.same(one.unacknowledged, [2, 1, 3]);
  t.end();
});

t.test('settlements that are gathered or in flight when the lease expires are marked as late', (t) => {
  const one = consumer(1, 2, 3);
  one.settle(1, ack);
  const inFlight = one.takeGathered(ack, 'ack', 10)!;
  one.settle(2, requeue);
  one.expireLease();
  t.same(inFlight.late, new Set([1]));
  t.same(one.unacknowledged, []);
  t.ok(one.settle(3, ack), 'the client can still settle its messages');
  t.same(one.takeGathered(requeue, 'requeue', 10)!.late, new Set([2]));
  t.same(one.takeGathered(ack, 'ack', 10)!.late, new Set([3]));
  t.end();
});

t.test('takeGathered returns at most the requested number of messages', (t) => {
  const one = consumer(1, 2, 3);
  for (const position of [1, 2, 3]) one.settle(position, ack);
  t.same(one.takeGathered(ack, 'ack', 2)!.positions, [1, 2]);
  t.same(one.takeGathered(ack, 'ack', 2)!.positions, [3]);
  t.equal(one.takeGathered(ack, 'ack', 2), null);
  t.equal(one.outstanding.length, 2);
  t.end();
});

t.test('a transaction that names a message twice leaves the unacknowledged messages in order', (t) => {
  const one = consumer(1, 2, 3, 4);
  one.settle(2, ack);
  t.equal(one.removeAll([1, 3, 1]), null);
  t.same(one.unacknowledged, [1, 3, 4]);
  t.same(one.removeAll([3]), new Set());
  t.same(one.unacknowledged, [1, 4]);
  t.end();
});
