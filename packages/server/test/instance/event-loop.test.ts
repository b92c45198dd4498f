import t from 'tap';

import { EventLoopAlarms } from '../../src/instance/process-alarms.ts';

t.test('a stall of the event loop is reported for thirty checks', async (t) => {
  let longestMs = 999;
  const alarms = new EventLoopAlarms({ takeLongestMs: () => longestMs });
  t.same(alarms.find(), []);
  longestMs = 1700;
  t.match(alarms.find()[0]?.reason, /blocked for 1\.7 s/);
  longestMs = 0;
  for (let check = 1; check < 30; check++) t.equal(alarms.find().length, 1);
  t.same(alarms.find(), []);
});
