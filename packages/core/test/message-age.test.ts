import t from 'tap';

import { featureLevels } from '../src/index.ts';
import { Bench, send } from './support/test-bench.ts';

t.test('a message from before the upgrade does not get the age of a later one', async (t) => {
  let level = featureLevels.streamRecords - 1;
  const bench = new Bench({ featureLevel: () => level });
  bench.do(send('p', '/queue/old', 'x'));
  level++;
  bench.do(send('p', '/queue/during', 'x'));
  bench.do(send('p', '/queue/new', 'x'));
  const { status } = bench.broker;
  t.type(status.oldestOf('/queue/new')?.ageMs, 'number');
  t.equal(status.oldestOf('/queue/old')?.ageMs, null);
});
