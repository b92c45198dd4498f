import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { lineChart } from '../bench/charts/lines.ts';
import { figure } from '../bench/charts/svg.ts';
import { launchOf } from '../harness/revisions.ts';
import { formatTable } from '../harness/table.ts';
import { measureStar } from '../hub/measure-star.ts';
import type { StarFigures } from '../hub/measure-star.ts';
import { Star } from '../hub/star.ts';
import { measurement } from '../measurements.ts';
import { positiveNumber, print, wholeNumbers } from '../shared/command-line.ts';

const program = measurement(
  'hub',
  'The hub has three nodes. Each branch dials it with `networkTTL: 1`, and has a subscription to a pattern for each of its users. A real branch is a process with one node. A simulated branch only speaks the protocol of links to the real hub. A hub with a million subscriptions needs about 4 GB of memory for its three nodes.',
)
  .option('--real <list>', 'numbers of real branches; 0: none', wholeNumbers, [3, 10, 30])
  .option('--simulated <list>', 'numbers of simulated branches; 0: none', wholeNumbers, [100])
  .option('--users <n>', 'users of each branch', positiveNumber, 10_000)
  .option('--runs <n>', 'reconnects and fail-overs, of which the median counts', positiveNumber, 3)
  .option('--base <revision>', 'measure this revision of Lockstep instead of the working tree')
  .option('--charts <directory>', 'draw the curves into this directory')
  .option('--profile <directory>', "write CPU profiles of the hub's nodes");
const { real, simulated, users, runs, base, charts, profile } = program.parse().opts();

const rows: Readonly<Record<keyof StarFigures, string>> = {
  branchMemory: 'branch: live memory, MB',
  branchLearningMs: 'branch: CPU ms for its own subscriptions',
  neighbourLearningMs: 'branch: CPU ms while another branch subscribes',
  masterMemory: 'master: live memory, MB',
  masterResident: 'master: peak of resident memory, MB',
  slaveMemory: 'slave: live memory, MB',
  masterLearningMs: 'master: CPU ms to learn a branch',
  reconnectMs: 'master: CPU ms for a branch that reconnects',
  notificationMicros: 'master: CPU µs for a notification',
  notificationsPerSecond: 'notifications a second',
  broadcastMs: 'ms until the last branch has a broadcast',
  firstFlowsMs: 'fail-over: ms until the first branch is served',
  allFlowMs: 'fail-over: ms until all topics flow',
  longestTurnMs: "fail-over: CPU ms of the new master's longest turn",
};

/** The files of the charts, each with its title and its curves. */
const curves: Readonly<Record<string, readonly [string, ...(keyof StarFigures)[]]>> = {
  'branch.svg': ['A branch', 'branchMemory', 'branchLearningMs'],
  'hub-costs.svg': ['The costs of a hub', 'masterMemory', 'notificationMicros'],
  'hub-delays.svg': ['The delays of a hub', 'broadcastMs', 'allFlowMs'],
};

interface Result {
  readonly branches: number;
  readonly isSimulated: boolean;
  readonly figures: StarFigures;
}

async function measureAll(): Promise<readonly Result[]> {
  const build = await launchOf(program, base);
  const sizes = [
    ...real.map((branches) => ({ branches, isSimulated: false })),
    ...simulated.map((branches) => ({ branches, isSimulated: true })),
  ];
  const results: Result[] = [];
  for (const size of sizes.filter(({ branches }) => branches > 0)) {
    const star = await Star.start({ ...size, users, ...build, ...(profile !== undefined && { profile }) });
    const figures = await measureStar(star, runs).catch(async (error: unknown) => {
      await star.stop(true);
      throw new Error(`the measurement has failed; the hub's logs are in ${star.hub.directory}`, { cause: error });
    });
    await star.stop(false);
    results.push({ ...size, figures });
  }
  return results;
}

function printTable(results: readonly Result[]): void {
  const names = results.map(({ branches, isSimulated }) => `${branches} ${isSimulated ? 'simulated' : 'real'}`);
  const lines = Object.entries(rows).map(([key, name]) => {
    const values = results.map(({ figures }) => figures[key as keyof StarFigures]);
    return [name, ...values.map((value) => (value === null ? '–' : figure(value)))];
  });
  print(formatTable(['branches', ...names], lines));
}

function drawCharts(results: readonly Result[], directory: string): void {
  mkdirSync(directory, { recursive: true });
  for (const [file, [title, ...keys]] of Object.entries(curves)) {
    const drawn = results.filter(({ figures }) => keys.every((key) => figures[key] !== null));
    const lines = keys.map((key) => ({ name: rows[key], values: drawn.map(({ figures }) => figures[key]!) }));
    const positions = drawn.map(({ branches }) => branches);
    const notes = drawn.filter(({ isSimulated }) => isSimulated).map(({ branches }) => `; ${branches} are simulated`);
    const axis = `branches of ${users.toLocaleString('en')} users${notes.join('')}`;
    writeFileSync(join(directory, file), lineChart(title, axis, positions, lines));
  }
}

const results = await measureAll();
printTable(results);
if (charts !== undefined) drawCharts(results, charts);
