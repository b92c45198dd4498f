import { createHash } from 'node:crypto';

import { things } from '../growth/things.ts';
import { Table } from '../harness/table.ts';
import { measurement } from '../measurements.ts';
import { growths, situations } from '../memory/loads.ts';
import { pairs, runPair } from '../memory/pairs.ts';
import { transports } from '../memory/stage.ts';
import type { Transport } from '../memory/stage.ts';
import { runTrial } from '../memory/trial.ts';
import { list, print, wholeNumber, wholeNumbers } from '../shared/command-line.ts';

const loads = { ...situations, ...growths };
const groups: Readonly<Record<string, readonly string[]>> = {
  situations: Object.keys(situations),
  things: Object.keys(growths),
  pairs: Object.keys(pairs),
  none: [],
};

const program = measurement(
  'memory',
  'Each load gets a node with the budget as `limits.processBytes`, and half of it as the heap. A bystander sends and consumes on a queue of its own; `wait` is its longest wait for a receipt, in seconds. Then the load leaves, the node is killed and restarted, and a worker drains it. A pair runs a flow of messages twice, calm and beside a fault, and fails if the flow loses more than half of its pace. A mix is four random loads at once on three nodes. Sizes are anonymous resident memory in MiB. The command fails if a peak exceeds the budget, a node ends, or healthy clients are closed. Unless stored state has filled the broker, it also fails if the bystander waits for more than 10 s, or if the node has not recovered 90 s after the load. The nodes use the Node.js that runs this command. All of it takes many hours.',
)
  .option('--only <names>', 'loads, or `situations`, `things`, `pairs` or `none`, with commas between them', list, [])
  .option('--budgets <MiB>', 'budgets, with commas between them', wholeNumbers, [256, 512, 1024])
  .option('--transports <names>', `some of ${transports.join(', ')}`, list, [...transports])
  .option('--mixes <n>', 'mixes for each budget. Default: 10, or none with --only', wholeNumber)
  .option('--seed <n>', 'the seed of the first mix', wholeNumber, 1)
  .option('--program <file>', 'lockstep.js of another build')
  .addHelpText(
    'after',
    ['', ...['situations', 'things', 'pairs'].map((one) => `${one}: ${groups[one]!.join(', ')}`)].join('\n'),
  );
const options = program.parse().opts();
const { only, budgets, transports: chosen, mixes = only.length === 0 ? 10 : 0, seed, program: build } = options;
const names = only.length === 0 ? Object.keys({ ...loads, ...pairs }) : only.flatMap((name) => groups[name] ?? [name]);
const unknown = [
  ...names.filter((name) => !(name in loads || name in pairs)),
  ...chosen.filter((name) => !transports.some((one) => one === name)),
];
if (unknown.length > 0) program.error(`error: no load or transport is called ${unknown.join(', ')}`);

const table = new Table(
  [
    ['load', 22],
    ['over', 4],
    ['outcome', 60],
    ['budget', 6],
    ['peak', 5],
    ['restart', 7],
    ['wait', 5],
  ],
  3,
);
let worst = { share: 0, name: '' };

async function measure(name: string, mebibytes: number, transport: Transport, of: readonly string[]): Promise<void> {
  const trial = { mebibytes, transport, build, nodes: of.length > 1 ? 3 : 1 };
  const pair = pairs[name];
  const { peakBytes, restartPeakBytes, bystanderMs, notes, faults } = await (pair === undefined
    ? runTrial({ ...trial, loads: of.map((one) => loads[one]!) })
    : runPair(pair, trial));
  const peaks = [peakBytes, restartPeakBytes].map((bytes) => Math.ceil(bytes / 2 ** 20));
  const outcome = [
    ...faults.map((fault) => `**${fault}**`),
    ...(of.length > 1 ? [of.join(', '), ...notes.slice(of.length)] : notes),
  ];
  const wait = (bystanderMs / 1000).toFixed(1);
  print(table.row([name, transport, outcome.join('; '), ...[mebibytes, ...peaks].map(String), wait]));
  const share = Math.max(...peaks) / mebibytes;
  if (share > worst.share) worst = { share, name: `${name} over ${transport} with ${mebibytes} MiB` };
  if (faults.length > 0) process.exitCode = 1;
}

function shuffle<T extends string>(items: readonly T[], by: number): T[] {
  const keyOf = (item: T): string => createHash('sha256').update(`${by} ${item}`).digest('hex');
  return items.toSorted((one, other) => keyOf(one).localeCompare(keyOf(other)));
}

print(`Node.js ${process.versions.node}\n\n${table.head()}`);
// Things that only the settings create are left out of the mixes, because they do nothing while the other loads run.
const mixable = Object.keys(loads).filter((name) => name in situations || things[name]!.frames !== undefined);
const over = chosen as readonly Transport[];
for (const mebibytes of budgets) {
  for (const name of names) for (const transport of over) await measure(name, mebibytes, transport, [name]);
  for (let mix = seed; mix < seed + mixes; mix++)
    await measure(`mix ${mix}`, mebibytes, shuffle(over, mix)[0]!, shuffle(mixable, mix).slice(0, 4));
}
print(`\nThe worst peak is ${Math.round(100 * worst.share)} % of its budget: ${worst.name}.`);
