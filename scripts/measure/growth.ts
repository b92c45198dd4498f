import { measureGrowth } from '../growth/grow.ts';
import type { Costs } from '../growth/grow.ts';
import { bytesForOne, judgeGrowth } from '../growth/judge-growth.ts';
import { things } from '../growth/things.ts';
import { Table } from '../harness/table.ts';
import { measurement } from '../measurements.ts';
import { list, positiveNumber, print } from '../shared/command-line.ts';

const program = measurement(
  'growth',
  'Each thing gets a node of its own, with its usual number and then ten times as many. Times are CPU times. The command fails if a cost grows faster than the job, or if the memory differs from the account of the node by more than a factor of two.',
)
  .option('--only <names>', 'only these things, with commas between them', list, [])
  .option('--jobs <n>', 'things that are measured at the same time', positiveNumber, 4)
  .option('--program <file>', 'lockstep.js of another build')
  .addHelpText('after', `\nThings: ${Object.keys(things).join(', ')}`);
const { only, jobs, program: build } = program.parse().opts();
const unknown = only.filter((name) => !(name in things));
if (unknown.length > 0) program.error(`error: no thing is called ${unknown.join(', ')}`);

const figures = ['number', 'idle, %', 'restart, ms', 'reload, ms', 'one more, µs'].map((name) => [name, 14] as const);
const table = new Table([['thing', 20], ['bytes', 7], ['account', 7], ...figures], 1);
const findings: string[] = [];

async function measure(name: string): Promise<void> {
  const growth = await measureGrowth(things[name]!, build);
  const [, ...costs] = growth;
  const both = (read: (one: Costs) => number, digits = 0): string =>
    costs.map((one) => read(one).toFixed(digits)).join('; ');
  const { memory, account } = bytesForOne(growth);
  const times = [both((one) => one.restartMs), both((one) => one.reloadMs), both((one) => one.oneMoreMs * 1000)];
  const amounts = [memory.toFixed(0), account.toFixed(0), both((one) => one.count)];
  print(table.row([name, ...amounts, both((one) => one.idlePercent, 2), ...times]));
  findings.push(...judgeGrowth(things[name]!, growth).map((finding) => `${name}: ${finding}`));
}

print(table.head());
const waiting = (only.length === 0 ? Object.keys(things) : only).values();
await Promise.all(
  Array.from({ length: jobs }, async () => {
    for (const name of waiting) await measure(name).catch((error: Error) => findings.push(`${name}: ${error.message}`));
  }),
);
for (const finding of findings) print(finding);
if (findings.length > 0) process.exitCode = 1;
