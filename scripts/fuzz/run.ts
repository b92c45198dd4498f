import { Worker } from 'node:worker_threads';

import { fuzzTargets } from '@lockstep/test/fuzz';

import { commandOf, Option, print, wholeNumber } from '../shared/command-line.ts';
import type { FuzzProgress, FuzzTask } from './fuzz-worker.ts';

/** An input takes milliseconds, so one that takes this long hangs. */
const hangMs = 60_000;
/** The heap may not outgrow this, however many inputs there were. */
const heapMebibytesMax = 256;

const targets = fuzzTargets();
const { what, cases, seed } = commandOf(
  'simulate fuzz',
  `Gives random input to a part of the product that reads bytes from outside. The first input that breaks a rule is made small, kept in test/fuzz/corpus, and ends the run.\n\n${targets.map(({ name, summary }) => `  ${name.padEnd(10)}${summary}`).join('\n')}`,
)
  .addOption(new Option('--what <name>', 'the part to test').choices(targets.map(({ name }) => name)).default('stomp'))
  .option('--cases <n>', 'number of inputs', wholeNumber, 10_000)
  .option('--seed <n>', 'seed of the first input (default: a new one)', wholeNumber)
  .parse()
  .opts();
const firstSeed = seed ?? Date.now() % 1_000_000_000;

/** The number of the current input, in memory that stays readable when the worker hangs. */
const running = new Int32Array(new SharedArrayBuffer(4));
const task: FuzzTask = { what, cases, seed: firstSeed, running };
const worker = new Worker(new URL('fuzz-worker.ts', import.meta.url), {
  workerData: task,
  resourceLimits: { maxOldGenerationSizeMb: heapMebibytesMax },
});
let last = -1;
let rssMax = 0;
const watch = setInterval(() => {
  const now = Atomics.load(running, 0);
  if (now === last) {
    console.error(`an input hangs: pnpm simulate fuzz --what ${what} --seed ${firstSeed + now} --cases 1`);
    process.exit(1);
  }
  last = now;
}, hangMs);
watch.unref();

worker.on('message', (progress: FuzzProgress) => {
  rssMax = Math.max(rssMax, process.memoryUsage().rss);
  const mebibytes = (bytes: number): string => `${Math.round(bytes / 1024 / 1024)} MiB`;
  const counts = Object.entries(progress.outcomes).map(([name, count]) => `${count} ${name}`);
  const memory = `heap ${mebibytes(progress.heapBytes)}, resident at most ${mebibytes(rssMax)}`;
  print(`${progress.cases} inputs: ${counts.join(', ')}; ${memory}`);
  if (progress.fault === null) return;
  console.error(progress.fault);
  process.exitCode = 1;
});
worker.on('error', (error) => {
  console.error(`seed ${firstSeed + Atomics.load(running, 0)}: the worker ended:`, error);
  process.exitCode = 1;
});
