import t from 'tap';

import { measureGrowth } from './grow.ts';
import { judgeGrowth } from './judge-growth.ts';
import { things } from './things.ts';

// A node is idle most of the time.
t.jobs = 4;

for (const [name, thing] of Object.entries(things)) {
  t.test(`no cost grows faster than the job: ${name}`, async (t) => {
    const growth = await measureGrowth(thing);
    t.same(judgeGrowth(thing, growth), [], `pnpm measure growth --only ${name}`, { growth });
  });
}
