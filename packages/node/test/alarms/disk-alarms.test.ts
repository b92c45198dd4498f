import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { diskAlarms, fullSlaveAlarms } from '../../src/alarms/disk-alarms.ts';

t.test('the alarm about a full disk reports refused SENDs only on the master', async (t) => {
  const full = { pressure: 'hard', reason: 'the disk is full' } as const;
  t.match(diskAlarms(full, 'master'), [{ code: 'disk-full', reason: 'SENDs are refused: the disk is full' }]);
  t.match(diskAlarms(full, 'slave'), [
    {
      code: 'disk-full',
      reason: /^the disk is full: if this node becomes the master, SENDs are refused; .* it will pause/,
    },
  ]);
  const filling = { pressure: 'soft', reason: 'the disk is more than 80 % full' } as const;
  t.match(diskAlarms(filling, 'master'), [{ code: 'disk-filling', reason: /^SENDs are slowed/ }]);
  t.same(diskAlarms({ pressure: 'none', reason: null }, 'master'), []);
});

t.test('the alarms say which disks must grow', async (t) => {
  const full = { pressure: 'hard', reason: 'the disk is full' } as const;
  t.match(diskAlarms(full, 'master')[0]?.remedy, 'on every node with this alarm');
  t.notMatch(diskAlarms(full, 'alone')[0]?.remedy, 'every node');
  const [b, c] = ['b', 'c'] as [NodeId, NodeId];
  t.match(fullSlaveAlarms({ full: [b, c], absent: [] }), [
    {
      code: 'disk-full',
      about: 'b',
      remedy: /needed, or enlarge the disks of nodes b and c; a slave needs eight times/,
    },
    { code: 'disk-full', about: 'c' },
  ]);
  t.match(fullSlaveAlarms({ full: [b], absent: [c] })[0]?.remedy, 'bring back c, or enlarge the disk of node b');
});
