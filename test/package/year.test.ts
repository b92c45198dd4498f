/**
 * One team's year: it sets up the broker of the production guide, and then follows the pages of docs/operate under load.
 * `node year.test.ts standby purge` runs only these chapters.
 */
import { join } from 'node:path';

import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { newestRelease } from '../harness/released-build.ts';
import { packReleased, testedTarball } from './run-command.ts';
import { browsers, hosts, users } from './year/access.ts';
import { branch } from './year/branch.ts';
import { damage, majority, purge, restore, standby } from './year/disasters.ts';
import { Load } from './year/load.ts';
import type { Chapter } from './year/load.ts';
import { certificates, maintenance, members, outage, upgrade, witness } from './year/nodes.ts';
import { monitoring, queues } from './year/routine.ts';
import { followProductionGuide } from './year/set-up.ts';
import { Team } from './year/team.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const chapters: Readonly<Record<string, Chapter>> = {
  upgrade,
  users,
  hosts,
  browsers,
  queues,
  monitoring,
  branch,
  maintenance,
  certificates,
  members,
  witness,
  outage,
  purge,
  damage,
  standby,
  majority,
  restore,
};

const named = process.argv.slice(2);
const usual = isShortRun ? ['restore'] : Object.keys(chapters);
const chosen = named.length > 0 ? named : usual;
if (!chosen.every((name) => name in chapters)) throw new Error(`the chapters are: ${Object.keys(chapters).join(', ')}`);

t.test('a team follows the manual', async (t) => {
  const directory = t.testdir({});
  const tarball = await testedTarball(join(directory, 'packed'));
  const team = await Team.create(directory, tarball);
  t.teardown(() => team.hosts.remove());
  const first = chosen[0] === 'upgrade' ? await packReleased(newestRelease) : tarball;
  await t.test('the production guide', (t) => followProductionGuide(t, team, first));
  for (const name of chosen) {
    // Each chapter needs a healthy broker.
    if (!t.passing()) break;
    await t.test(name, async (t) => {
      const load = await Load.start(team, name);
      await chapters[name]!(t, team, load);
      await team.settled();
      t.same(await load.finish(), [], 'the history of the load breaks no rule');
      await team.send('/queue/orders.new', [name], 'shop');
      t.same(await team.receive('/queue/orders.new', 1, 'shop'), [name], 'the application still has its rights');
      await team.alarmsEnded();
    });
  }
  if (!t.passing()) t.comment(team.endsOfLogs());
});
