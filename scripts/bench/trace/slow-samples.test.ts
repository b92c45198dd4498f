import t from 'tap';

import { explainSlowSamples } from './slow-samples.ts';
import type { TraceEvent } from './trace-file.ts';

t.test('the slowest samples get the time of the events that overlap them', (t) => {
  const samples = Array.from({ length: 1000 }, (_, i): TraceEvent => ['receipt', i * 20, i * 20 + (i < 10 ? 9 : 1)]);
  const pauses = samples.slice(0, 10).flatMap(([, fromMs]): TraceEvent[] => [
    ['minor collection', fromMs + 3, fromMs + 12],
    ['main thread', fromMs, fromMs + 18, 4],
  ]);
  const lines = explainSlowSamples([
    { role: 'load', events: [...samples, ['delivery', 0, 99], ['phase', 0, 20_000, 'Lockstep, test']] },
    { role: 'node', events: pauses },
  ]).map((line) => line.replaceAll(' ', ''));
  t.equal(lines[1], 'Lockstep,test:1000samples,99thpercentile9.00ms');
  for (const row of ['wholesample|1.00|9.00', 'node:minorcollection|0.00|6.00', 'node:mainthread|0.00|2.00'])
    t.ok(lines.includes(`|${row}|`), row);
  t.end();
});
