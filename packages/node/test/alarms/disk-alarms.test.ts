import t from 'tap';

import { diskAlarms } from '../../src/alarms/limit-alarms.ts';

t.test('the alarm about a full disk reports refused SENDs only on the master', async (t) => {
  const full = { pressure: 'hard', reason: 'the disk is full' } as const;
  t.match(diskAlarms(full, true), [{ code: 'disk-full', reason: 'SENDs are refused: the disk is full' }]);
  t.match(diskAlarms(full, false), [
    { code: 'disk-full', reason: 'the disk is full: if this node becomes the master, SENDs are refused' },
  ]);
  const filling = { pressure: 'soft', reason: 'the disk is more than 80 % full' } as const;
  t.match(diskAlarms(filling, true), [{ code: 'disk-filling', reason: /^SENDs are slowed/ }]);
  t.same(diskAlarms({ pressure: 'none', reason: null }, true), []);
});
