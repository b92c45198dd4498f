import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { nodeOptionsFor } from '../harness/source-edits.ts';
import type { SourceEdit } from '../mutants/mutant.ts';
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

/** A deliberate bug, and the events that must exceed their budgets because of it. */
interface Fault extends SourceEdit {
  readonly name: string;
  readonly shownBy: readonly string[];
}

const edge = 'core/build/src/edge';
const dispatch = 'core/build/src/master/dispatch';
const connection = 'stomp-server/build/src/connection';

/** Each of these is shown by events of its own, so they share a run. */
const faults: readonly Fault[] = [
  {
    name: 'all consumers of a pattern are added and ended in one turn',
    file: `${edge}/multi-queue-subscriptions.js`,
    from: 'turnBudget.spend(step.value);',
    to: '',
    shownBy: [
      'a pattern matches no queue',
      'a pattern matches all queues',
      'the node of that subscription attaches to a new master',
      'a subscription to all queues ends',
    ],
  },
  {
    name: 'a browser searches all queues in one turn',
    file: `${edge}/local-copy-subscription.js`,
    from: 'share.spend(message / deliveryCost);',
    to: '',
    shownBy: ['a browser matches all queues'],
  },
  {
    name: 'a list is read in one turn',
    file: 'kernel/build/src/turn-budget.js',
    from: 'budget.spend(step.value);',
    to: '',
    shownBy: ['all subscriptions are listed'],
  },
  {
    name: 'each page reads the whole list',
    file: 'node/build/src/admin/paging.js',
    from: 'if (query.readsAll !== true)',
    to: 'if (true)',
    shownBy: ['all queues are listed'],
  },
  {
    name: 'the first frame of every client is processed at once',
    file: `${connection}/frame-queue.js`,
    from: 'if (clients.isSpent)',
    to: 'if (false)',
    shownBy: ['all clients send CONNECT', 'all clients subscribe'],
  },
  {
    name: 'frames wait behind connections that end',
    file: `${connection}/input-scheduler.js`,
    from: 'new TurnQueue(clock, 64)',
    to: 'this.frames',
    shownBy: ['a client sends while all others leave'],
  },
  {
    name: 'a backup reads all records in one turn',
    file: 'node/build/src/admin/backup-service.js',
    from: 'await pause(0);\n        const found',
    to: 'const found',
    shownBy: ['a backup is made'],
  },
  {
    name: 'all delayed messages are passed in one turn',
    file: `${dispatch}/message-picker.js`,
    from: 'this.#ports.inspection.mayStep(this.#queue) ? cursorDecision.pass',
    to: 'true ? cursorDecision.pass',
    shownBy: ['a consumer finds only delayed messages'],
  },
  {
    name: 'a transaction copies all unacknowledged messages',
    file: `${edge}/settlement-batch.js`,
    from: 'takeForTransaction(consumer, action, positions) {',
    to: 'takeForTransaction(consumer, action, positions) { [...consumer.ledger.keys()].slice();',
    shownBy: ['a transaction acknowledges one of all messages'],
  },
];

const delayFault: Fault = {
  name: 'all delayed messages are checked for removal in one turn',
  file: `${dispatch}/delayed-messages.js`,
  from: 'entriesPerTurn = 2500',
  to: 'entriesPerTurn = Infinity',
  shownBy: ['a consumer finds only delayed messages'],
};

const idle = ['subscriptions, rooms and queues lie idle'];

/** Each of these needs a run of its own. */
const scans: readonly Fault[] = [
  {
    name: 'each pass of the master examines all queues',
    file: 'core/build/src/master/queues/queue-passes.js',
    from: 'const all = this.#follower === null ?',
    to: 'const all = true ?',
    shownBy: idle,
  },
  {
    name: 'history and alarms read all queues',
    file: 'core/build/src/status-reader.js',
    from: 'isFirst = false;',
    to: '',
    shownBy: idle,
  },
  {
    name: 'a pattern is compared with all names',
    file: 'core/build/src/model/destinations/name-map.js',
    from: 'if (keys.length === 0)',
    to: 'if (true)',
    shownBy: ['a reader subscribes to one of all rooms', 'a pattern matches one of all queues'],
  },
];

const allGroups = ['queues', 'clients', 'messages'];

async function measure(groups: readonly string[], edits: readonly SourceEdit[]): Promise<Record<string, Work>> {
  const worker = fileURLToPath(new URL('turn-worker.js', import.meta.url));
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
      [['messages'], [delayFault]],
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
