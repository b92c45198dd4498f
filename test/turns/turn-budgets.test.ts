import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { nodeOptionsFor } from '../harness/source-edits.ts';
import type { SourceEdit } from '../mutants/mutant.ts';
import { delayFaults, faults, scans } from './inserted-bugs.ts';
import type { Work } from './turn-stage.ts';

/** The work of one turn, in the units of `work-counter.ts`: about twice that of the longest turn of most events. */
const turnBudget = 50_000;

/** Events with other budgets. `total`: the work of all turns. */
const budgets: Readonly<Record<string, Partial<Work>>> = {
  'all clients subscribe': { longestTurn: 200_000 },
  // The node looks at each of its consumers in one turn, to report those that hold messages.
  'the node of that subscription attaches to a new master': { longestTurn: 150_000 },
  'all subscriptions are listed': { longestTurn: 25_000 },
  'all queues are listed': { total: 600_000 },
  'a client sends while all others leave': { total: 100_000 },
  'a transaction acknowledges one of all messages': { total: 5000 },
  'a reader subscribes to one of all rooms': { total: 1500 },
  'a pattern matches one of all queues': { total: 1500 },
  // Most of it is the check of the accounts, which has a fixed number of steps.
  'subscriptions, rooms and queues lie idle': { total: 120_000 },
};

const allGroups = ['queues', 'clients', 'messages'];

async function measure(groups: readonly string[], edits: readonly SourceEdit[]): Promise<Record<string, Work>> {
  const worker = fileURLToPath(new URL('turn-worker.ts', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [...nodeOptionsFor(edits), worker, ...groups]);
  return JSON.parse(stdout) as Record<string, Work>;
}

function isWithinBudget(event: string, work: Work): boolean {
  const { longestTurn = turnBudget, total = Infinity } = budgets[event] ?? {};
  return work.longestTurn <= longestTurn && work.total <= total;
}

t.test('no turn does work in proportion to all queues, clients or messages', async (t) => {
  for (const [event, work] of Object.entries(await measure([...allGroups, 'declarations'], [])))
    t.ok(isWithinBudget(event, work), `${event}: ${JSON.stringify(work)}`);
});

if (!isShortRun) {
  t.test('the budgets detect inserted bugs', async (t) => {
    for (const [groups, inserted] of [
      [allGroups, faults],
      [['messages'], delayFaults],
      ...scans.map((fault) => [['declarations'], [fault]] as const),
    ] as const) {
      const events = await measure(groups, inserted);
      for (const { name, shownBy } of inserted) {
        for (const event of shownBy)
          t.notOk(isWithinBudget(event, events[event]!), `${name}: ${event}: ${JSON.stringify(events[event])}`);
      }
    }
  });
}
