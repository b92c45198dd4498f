import type { QueueStatus } from '@lockstep/admin/types';
import t from 'tap';

import { busiest } from '../../src/pages/busiest.ts';

function queue(name: string, depth: number, inPerSecond: number, outPerSecond: number): QueueStatus {
  const others = { bytes: 0, consumers: 0, unsettled: 0, paused: false, topic: null };
  return { name, depth, inPerSecond, outPerSecond, ...others };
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
