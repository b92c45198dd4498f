import type { QueueStatus } from '@lockstep/admin/types';
import t from 'tap';

import { busiest } from '../../src/pages/busiest.ts';

function queue(name: string, depth: number, inPerSecond: number, outPerSecond: number): QueueStatus {
  const others = { bytes: 0, consumers: 0, unsettled: 0, paused: false, topic: null };
  return { name, depth, inPerSecond, outPerSecond, consumedPerSecond: outPerSecond, destroyedPerSecond: 0, ...others };
}

t.test('queues that grow and the deepest ones are listed together, each once', (t) => {
  const [fast, deep, idle, empty] = [
    queue('fast', 5, 49, 10),
    queue('deep', 900, 0, 0),
    queue('idle', 1, 0, 0),
    queue('empty', 0, 9, 8),
  ];
  const found = busiest([fast, empty, idle], [deep, fast]);
  t.same(
    found.map(({ name }) => name),
    ['deep', 'fast'],
  );
  t.end();
});

t.test('streams are left out, and queues of two hosts can have the same name', (t) => {
  const stream = { firstOffset: 1, lastOffset: 9, oldestMs: 0, retain: 0, retainForMs: 0, retainBytes: 0 };
  const all = [
    { ...queue('log', 900, 50, 0), stream, host: 'shop' },
    { ...queue('orders', 7, 0, 0), host: 'shop' },
    { ...queue('orders', 5, 0, 0), host: 'lab' },
  ];
  t.same(busiest(all, all), all.slice(1));
  t.end();
});

t.test('failing queues come first, and delayed messages do not count as backlog', (t) => {
  const recentFailures = { failed: 3, deliveries: 3, spanMs: 0, lastAgoMs: 0, isFailing: true };
  const all = [
    { ...queue('only reminders', 900, 50, 0), delayed: 900 },
    { ...queue('reminders', 507, 0, 0), delayed: 500 },
    queue('backlog', 40, 0, 0),
    { ...queue('failing', 3, 0, 0), delayed: 3, recentFailures },
  ];
  t.same(busiest(all, all), all.slice(1).reverse());
  t.end();
});
