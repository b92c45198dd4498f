/** Preloaded into a node (`node --expose-gc --import`). On SIGUSR2, it answers the question in `<data directory>.question`. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

export interface Answers {
  /** Bytes of heap and buffers after a collection. */
  readonly memory: number;
  /** The longest turn since the last such question. The first one starts the meter, which itself takes CPU time. */
  readonly turns: { readonly wallMs: number; readonly cpuMs: number };
}

const data = process.argv[process.argv.indexOf('--data') + 1]!;
let longest: Answers['turns'] | null = null;

function readTimes(): Answers['turns'] {
  const cpuNs = Number.parseInt(readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'latin1'), 10);
  return { wallMs: performance.now(), cpuMs: cpuNs / 1e6 };
}

function startMeter(): void {
  let before = readTimes();
  setInterval(() => {
    const now = readTimes();
    const wallMs = Math.max(longest!.wallMs, now.wallMs - before.wallMs);
    longest = { wallMs, cpuMs: Math.max(longest!.cpuMs, now.cpuMs - before.cpuMs) };
    before = now;
  }, 4).unref();
}

const answers: { readonly [Question in keyof Answers]: () => Answers[Question] } = {
  memory() {
    // The second collection waits until the first has freed the buffers.
    globalThis.gc!();
    globalThis.gc!();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  },
  turns() {
    const none = { wallMs: 0, cpuMs: 0 };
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
