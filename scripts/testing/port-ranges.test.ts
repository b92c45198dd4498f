import t from 'tap';

import { PortRanges } from './port-ranges.ts';

t.test('no group gets the ports of a group that still runs', async (t) => {
  const ranges = new PortRanges();
  await ranges.use(async (own) => {
    const others = new Set<number>();
    for (let i = 0; i < 1000; i++) others.add(await ranges.use(async (port) => port));
    t.notOk(others.has(own));
    t.equal(others.size, 109, 'all other ranges take turns');
  });
});
