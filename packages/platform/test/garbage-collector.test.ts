import t from 'tap';

import { growthPercent } from '../src/garbage-collector.ts';

const mebibyte = 1024 * 1024;

t.test('a small heap grows by a fixed amount between collections, and a large one as V8 decides', async (t) => {
  for (const used of [5, 20, 30, 60, 100, 150, 191]) {
    const gathered = (growthPercent(used * mebibyte) / 100) * used;
    t.ok(gathered >= Math.min(10 * used, 96) && gathered <= 288, `${used} MiB in use, ${gathered} MiB more`);
  }
  t.equal(growthPercent(192 * mebibyte), 0);
  t.equal(growthPercent(4000 * mebibyte), 0);
});
