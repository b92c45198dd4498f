/** Preloaded into a node (`node --expose-gc --import`). On SIGUSR2, it answers the question in `<data directory>.question`. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';

export interface Answers {
  /** Bytes of heap and buffers after a collection. */
  readonly memory: number;
  /** The same without the buffers. */
  readonly heap: number;
  /**
   * The longest turn, and the longest pause for a collection, since the last such question. The first one starts the meter,
   * which itself takes CPU time.
   */
  readonly turns: Record<'wallMs' | 'cpuMs' | 'collectionMs', number>;
}

const data = process.argv[process.argv.indexOf('--data') + 1]!;
let longest: Answers['turns'] | null = null;

function readTimes(): Record<'wallMs' | 'cpuMs', number> {
  const cpuNs = Number.parseInt(readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'latin1'), 10);
  return { wallMs: performance.now(), cpuMs: cpuNs / 1e6 };
}

function startMeter(): void {
  let before = readTimes();
  setInterval(() => {
    const now = readTimes();
    for (const time of ['wallMs', 'cpuMs'] as const)
      longest![time] = Math.max(longest![time], now[time] - before[time]);
    before = now;
  }, 4).unref();
  new PerformanceObserver((list) => {
    longest!.collectionMs = Math.max(longest!.collectionMs, ...list.getEntries().map(({ duration }) => duration));
  }).observe({ type: 'gc' });
}

const answers: { readonly [Question in keyof Answers]: () => Answers[Question] } = {
  memory() {
    // The second collection waits until the first has freed the buffers.
    globalThis.gc!();
    globalThis.gc!();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  },
  heap() {
    globalThis.gc!();
    return process.memoryUsage().heapUsed;
  },
  turns() {
    const none = { wallMs: 0, cpuMs: 0, collectionMs: 0 };
    const answer = longest ?? none;
    if (longest === null) startMeter();
    longest = none;
    return answer;
  },
};

if (isMainThread) {
  process.on('SIGUSR2', () => {
    const question = readFileSync(`${data}.question`, 'utf8') as keyof Answers;
    writeFileSync(`${data}.new`, JSON.stringify(answers[question]()));
    renameSync(`${data}.new`, `${data}.answer`);
  });
}
