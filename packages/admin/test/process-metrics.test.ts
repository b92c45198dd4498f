import { createHistogram } from 'node:perf_hooks';
import t from 'tap';

import { createProcessRegistry } from '../src/process-metrics.ts';

async function read(registry: ReturnType<typeof createProcessRegistry>): Promise<Map<string, number>> {
  const lines = (await registry.metrics()).split('\n').filter((line) => /^nodejs_eventloop_lag_\w+ /.test(line));
  return new Map(lines.map((line) => [line.split(' ')[0]!, Number(line.split(' ')[1])]));
}

t.test('delays of the event loop are reported since the last read', async (t) => {
  const histogram = createHistogram();
  const registry = createProcessRegistry(histogram);
  for (const ms of [1, 1, 1, 40]) histogram.record(ms * 1e6);
  const first = await read(registry);
  t.equal(first.get('nodejs_eventloop_lag_p50_seconds')?.toFixed(3), '0.001');
  t.equal(first.get('nodejs_eventloop_lag_max_seconds')?.toFixed(3), '0.040');
  const second = await read(registry);
  t.equal(second.get('nodejs_eventloop_lag_min_seconds'), 0, 'nothing was measured since the first read');
  t.same([...second.keys()].toSorted(), [...first.keys()].toSorted());
});
