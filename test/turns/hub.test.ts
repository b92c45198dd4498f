/** The work of a hub with few branches and with many, counted as in `turn-budgets.test.ts` (ADR 0063). */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import t from 'tap';

import type { HubWork } from './hub-worker.ts';

async function countWork(branches: number): Promise<HubWork> {
  const worker = fileURLToPath(new URL('hub-worker.ts', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [worker, String(branches)]);
  return JSON.parse(stdout) as HubWork;
}

const growth = 5;
const [few, many] = await Promise.all([countWork(3), countWork(3 * growth)]);
/** The further branches have this many subscriptions. An event that looks at each of them takes as many units more. */
const furtherSubscriptions = 3 * (growth - 1) * 3000;

t.test('a branch is told as little among many branches as among few', async (t) => {
  t.ok(many.demandBytes < 2000, `${few.demandBytes} and ${many.demandBytes} bytes`);
});

t.test('the work for one branch does not depend on the subscriptions of the others', async (t) => {
  for (const event of ['a notification', 'five idle seconds', 'a branch breaks', 'a branch returns']) {
    const less = few.events[event]!.total;
    const more = many.events[event]!.total;
    t.ok(more - less < furtherSubscriptions / 2, `${event}: ${less} and ${more} units`);
  }
});

/** How much longer the longest turn may be among many branches. */
const turnGrowthMax = {
  'all branches connect': 1.3,
  'all branches break': 1.3,
  // Only among many branches, a step of copying the stored interests shares its turn with an announcement.
  'the links start again': 2,
  'a broker that wants all routes connects': 1.3,
};

t.test('the work for all branches grows like their number, and its turns do not', async (t) => {
  for (const [event, growthMax] of Object.entries(turnGrowthMax)) {
    const less = few.events[event]!;
    const more = many.events[event]!;
    t.ok(more.total < 1.1 * growth * less.total, `${event}: ${less.total} and ${more.total} units`);
    const turns = `turns of ${less.longestTurn} and ${more.longestTurn} units`;
    t.ok(more.longestTurn < growthMax * less.longestTurn, `${event}: ${turns}`);
  }
});
