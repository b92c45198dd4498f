/** Checks inputs one after the other, in a thread with limited memory that the main thread watches. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { faultOf, fuzzTargets, minimise, printCase } from '@lockstep/test/fuzz';
import type { FuzzCase } from '@lockstep/test/fuzz';

export interface FuzzProgress {
  readonly cases: number;
  /** How often each outcome occurred. */
  readonly outcomes: Readonly<Record<string, number>>;
  readonly heapBytes: number;
  /** The failure, the file that keeps its input, and the command that repeats it; null without one. */
  readonly fault: string | null;
}

export interface FuzzTask {
  readonly what: string;
  readonly cases: number;
  readonly seed: number;
  readonly running: Int32Array;
}

const reportMs = 10_000;
const corpus = join(import.meta.dirname, '../../test/fuzz/corpus');
const { what, cases, seed, running } = workerData as FuzzTask;
const target = fuzzTargets().find(({ name }) => name === what)!;

/** Writes the smallest input that still fails to the corpus. Returns a description for the user. */
async function keep(fuzzCase: FuzzCase, cause: unknown): Promise<string> {
  const description = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  const command = `pnpm simulate fuzz --what ${what}`;
  if ((await faultOf(target, fuzzCase)) === null) {
    return `${description}\nnot repeated by this input alone: it takes the inputs before it, too: ${command} --seed ${seed}`;
  }
  const small = await minimise(fuzzCase, target);
  const file = join(corpus, what, `seed-${fuzzCase.seed}.txt`);
  mkdirSync(join(corpus, what), { recursive: true });
  writeFileSync(file, printCase(small));
  const fault = (await faultOf(target, small)) ?? description;
  return `${fault}\nkept in ${file}; give it a name that says what it shows\n${command} --seed ${fuzzCase.seed} --cases 1`;
}

async function run(): Promise<void> {
  const outcomes: Record<string, number> = {};
  let done = 0;
  const report = (fault: string | null): void => {
    const progress: FuzzProgress = { cases: done, outcomes, heapBytes: process.memoryUsage().heapUsed, fault };
    parentPort!.postMessage(progress);
  };
  let reportedMs = performance.now();
  for (; done < cases; done++) {
    const parts: Uint8Array[] = [];
    Atomics.store(running, 0, done);
    try {
      const found = await target.explore(seed + done, parts);
      for (const [name, count] of Object.entries(found)) outcomes[name] = (outcomes[name] ?? 0) + count;
    } catch (error) {
      return report(await keep({ seed: seed + done, parts }, error));
    }
    if (performance.now() - reportedMs < reportMs) continue;
    reportedMs = performance.now();
    report(null);
  }
  report(null);
}

await run();
