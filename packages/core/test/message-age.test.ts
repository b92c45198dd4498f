import t from 'tap';

import { Bench, send } from './support/test-bench.ts';

t.test('a message from before the upgrade does not get the age of a later one', async (t) => {
  const bench = Bench.withOldLog();
  bench.do(send('p', '/queue/old', 'x'));
  bench.upgrade();
  bench.do(send('p', '/queue/new', 'x'));
  const { status } = bench.broker;
  t.type(status.oldestOf('/queue/new')?.ageMs, 'number');
  t.equal(status.oldestOf('/queue/old')?.ageMs, null);
});
