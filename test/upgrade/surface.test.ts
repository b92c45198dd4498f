import t from 'tap';

import { program } from '../harness/program-runs.ts';
import { buildReleased, testedReleases } from '../harness/released-build.ts';
import { surfaceOf } from './surface.ts';

const today = await surfaceOf(program);

for (const version of testedReleases)
  t.test(`every command, flag, setting, route, field and metric of ${version} still exists`, async (t) => {
    const released = await surfaceOf(await buildReleased(version));
    t.comment(`${released.size} names of the released version, ${today.size} today`);
    for (const kind of ['command', 'configuration', 'api', 'metric'])
      t.ok(
        [...released].some((line) => line.startsWith(kind)),
        kind,
      );
    t.same(
      [...released].filter((line) => !today.has(line)),
      [],
    );
  });
