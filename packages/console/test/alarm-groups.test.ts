import type { Alarm } from '@lockstep/admin/types';
import t from 'tap';

import { groupAlarms } from '../src/alarm-groups.ts';

t.test('equal alarms are joined, and many of one code do not hide another code', (t) => {
  const rows = [
    ['disk-full', 'critical', null, 'b'],
    ['disk-full', 'critical', null, 'a'],
    ['consumer-stuck', 'warning', '/queue/old', 'a'],
    ['no-consumer', 'warning', '/queue/1', 'a'],
    ['no-consumer', 'warning', '/queue/2', 'a'],
  ] as const;
  const alarms = rows.map(
    ([code, severity, about, node], sinceMs) =>
      ({ code, severity, about, node, sinceMs, reason: '', remedy: '' }) as Alarm,
  );
  t.same(
    groupAlarms(alarms).map(({ about, nodes, sinceMs }) => [about, nodes.join(), sinceMs]),
    [
      [null, 'a,b', 0],
      ['/queue/2', 'a', 4],
      ['/queue/old', 'a', 2],
      ['/queue/1', 'a', 3],
    ],
  );
  t.end();
});
