import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { judge } from '../../history/verdict.ts';
import type { HistoryEvent } from '../../history/history.ts';
import { ResultsFile } from './results-file.ts';
import { describeTotals, summarize } from './summary.ts';

const events: readonly HistoryEvent[] = [
  { atMs: 1, type: 'sent', id: 'p-0', channel: 'q' },
  { atMs: 2, type: 'confirmed', id: 'p-0' },
  { atMs: 3, type: 'fault', kind: 'kill', what: 'SIGKILL of a', sinceMs: 2 },
];

t.test('a results file keeps complete runs, and ignores an incomplete last line', async (t) => {
  const path = join(t.testdir(), 'results');
  const first = new ResultsFile(path);
  t.same(first.runs, []);
  first.add(summarize('x', 1, events, judge(events)));
  appendFileSync(path, '{"system":"x","seed":2');
  const second = new ResultsFile(path);
  t.ok(second.has('x', 1));
  t.notOk(second.has('y', 1));
  t.notOk(second.has('x', 2), 'the line of this run is incomplete');
  second.add(summarize('x', 2, events, judge(events)));
  const third = new ResultsFile(path);
  t.same(describeTotals(third.runs), [
    'x: 2 runs, 2 with violations',
    '  SENDs 2, receipts 2, deliveries 0, transactions 0, ack:auto consumers 0, counted queues 0, redeliveries 0',
    '  faults: kill 2',
    '  violations: lost 2, autoLost 0, missed 0, stuck 0, deadLetters 0, phantoms 0, doubled 0, storedTwice 0, repeated 0, unmarkedRepeats 0, reordered 0, halfTransactions 0, sharedGroups 0, expired 0, miscounted 0, refused 0, disconnected 0, unavailable 0, idleWorkers 0, idleFaults 2',
  ]);
});
