import type { Broker } from '@lockstep/core';
import t from 'tap';

import { branchAlarms } from '../../src/alarms/branch-alarms.ts';

const minuteMs = 60_000;

/** Each branch is its status and its age in minutes. Their ids count from 1. */
function alarmsOf(branches: readonly (readonly [string, number])[], isMaster = true) {
  const views = branches.map(([status, age], index) => ({ status, position: index + 1, preparedMs: -age * minuteMs }));
  const broker = { isMaster, time: { now: () => 0 }, replica: { branches: { listUnfinished: () => views } } };
  return branchAlarms(broker as unknown as Broker).map(
    ({ code, reason }) => `${code}: ${reason.split(' prepared')[0]}`,
  );
}

t.test('an alarm names the branches that have waited for five minutes, and the revived ones at once', async (t) => {
  t.same(alarmsOf([['prepared', 4.9]]), []);
  t.same(
    alarmsOf([
      ['prepared', 9],
      ['prepared', 5],
      ['revived', 0],
      ['prepared', 1],
    ]),
    ['xa-revived: XA branch 3 was', 'xa-in-doubt: XA branches 1 and 2 were'],
  );
  t.same(alarmsOf([['prepared', 9]], false), [], 'only the master raises it');
  t.match(alarmsOf(Array.from({ length: 12 }, () => ['prepared', 9])), [/9, 10 and 2 more were$/]);
});
