import { writeFile } from 'node:fs/promises';

import { timelineChart } from '../bench/charts/timeline.ts';
import { measure } from '../bench/measure.ts';
import type { Figures } from '../bench/measure.ts';
import { fill } from '../bench/queue-load.ts';
import { flows } from '../bench/scenarios.ts';
import { lockstep } from '../bench/systems/lockstep.ts';
import { explainMissingPeers, rabbitMq } from '../bench/systems/peers.ts';
import type { SystemPlan } from '../bench/systems/system.ts';
import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';
import { Table } from '../shared/table.ts';

const program = measurement(
  'sustained',
  'Three nodes get a backlog that stays in a queue of its own. The scenario work-queue then runs at full speed, and afterwards at half of that rate. A receipt is timed from when its message was due, so a pause shows in full.',
)
  .option('--seconds <n>', 'length of the run at full speed', wholeNumber, 60)
  .option('--minutes <n>', 'length of the run at half of that rate', wholeNumber, 10)
  .option('--backlog <n>', 'messages that stay', wholeNumber, 200_000)
  .option('--peers', 'measure a quorum queue of RabbitMQ 4.2 afterwards', false)
  .option('--chart <file>', 'draw each second as SVG');
const { seconds, minutes, backlog, peers, chart } = program.parse().opts();
const missing = peers ? explainMissingPeers() : null;
if (missing !== null) program.error(`error: ${missing}`);

const workQueue = flows.find(({ name }) => name === 'work-queue')!;

interface Result {
  readonly name: string;
  readonly full: Figures;
  readonly half: Figures;
}

async function run(plan: SystemPlan): Promise<Result> {
  const system = await plan.start();
  try {
    await fill(system, { destination: '/queue/bench-standing', bodyBytes: workQueue.bodyBytes }, backlog);
    const full = await measure(system, workQueue, 'full', 5, seconds);
    const paced = { ...workQueue, rate: Math.round(full.messagesPerSecond / 2), window: 5000 };
    const half = await measure(system, paced, 'half', 5, 60 * minutes);
    return { name: plan.name, full, half };
  } finally {
    await system.stop();
  }
}

const table = new Table(
  [
    ['system', 26],
    ['highest msg/s', 0],
    ['CPU µs', 0],
    ['msg/s at half', 0],
    ['slowest receipt of a second, ms: median', 0],
    ['worst', 0],
  ],
  1,
);
print(table.head());
const results: Result[] = [];
for (const plan of peers ? [lockstep(3), rabbitMq(3, 'quorum')] : [lockstep(3)]) {
  const result = await run(plan);
  const { name, full, half } = result;
  const slowest = half.receiptsBySecond!.map(({ slowestMs }) => slowestMs);
  const rates = [full.messagesPerSecond, full.cpuMicrosPerMessage, half.messagesPerSecond];
  const cells = [...rates, median(slowest), Math.max(...slowest)];
  print(table.row([name, ...cells.map((value) => Math.round(value).toLocaleString('en'))]));
  results.push(result);
}

if (chart !== undefined) {
  const linesOf = (key: 'count' | 'slowestMs'): { name: string; values: number[] }[] =>
    results.map(({ name, half }) => ({ name, values: half.receiptsBySecond!.map((second) => second[key]) }));
  const title = `Half of each system's highest rate, beside a backlog of ${backlog.toLocaleString('en')} messages`;
  const panels = [
    { name: 'receipts in each second', lines: linesOf('count') },
    { name: 'the slowest receipt of each second, ms', lines: linesOf('slowestMs') },
  ];
  await writeFile(chart, timelineChart(title, panels));
}
