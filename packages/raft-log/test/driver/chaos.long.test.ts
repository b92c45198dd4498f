import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { chaos } from './chaos.ts';

const seeds = Number(process.env['CHAOS_SEEDS'] ?? (isShortRun ? 6 : 60));

t.test(
  'crashes, pauses, network cuts and disk damage lose no acknowledged command, and all members agree',
  async (t) => {
    let acknowledged = 0;
    let crashes = 0;
    let wipes = 0;
    let damages = 0;
    for (let seed = 1; seed <= seeds; seed += 1) {
      const report = await chaos(seed);
      acknowledged += report.acknowledged;
      crashes += report.crashes;
      wipes += report.wipes;
      damages += report.damages;
      if (report.violations.length > 0) t.fail(report.violations.join('\n'), { logText: report.logText });
    }
    t.comment(`${acknowledged} acknowledged, ${crashes} crashes, ${wipes} wipes, ${damages} damages`);
    t.ok(acknowledged > 50 * seeds, `${acknowledged} acknowledged`);
    t.ok(crashes > 3 * seeds, `${crashes} crashes`);
    t.ok(wipes > seeds / 4, `${wipes} lost disks`);
    t.ok(damages > seeds / 2, `${damages} damaged disks`);
  },
);
