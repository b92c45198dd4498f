import t from 'tap';

import type { JobsResult } from '../results.ts';
import { jobRatios } from './job-ratios.ts';

function result(system: string, hasIds: boolean | null, jobsPerSecond: number, micros: number): JobsResult {
  return {
    kind: 'jobs',
    system,
    nodes: 1,
    hasIds,
    runs: [{ jobsPerSecond, serverMicros: micros, clientMicros: micros }],
  };
}

t.test('each build is compared with the peers, and with itself without ids', (t) => {
  const results = [
    result('old', true, 200, 80),
    result('old', false, 999, 40),
    result('new', true, 400, 44),
    result('new', false, 999, 40),
    result('BullMQ', null, 100, 400),
  ];
  const rows = jobRatios(results).slice(2);
  t.same(
    rows.map((row) => row.match(/[\d.]+(?= ×)/g)),
    [
      ['2.00', '4.00'],
      ['0.20', '0.11'],
      ['2.00', '1.10'],
    ],
  );
  t.end();
});
