/** Decides what runs at the same time. */
import { cpus } from 'node:os';

import type { Group } from './test-files.ts';

/**
 * The number of processes that run at the same time on busy cores, and the larger number that may run while cores are
 * idle because the tests wait.
 */
const jobs = 2;
const jobsMax = 6;
/** Another group starts if the cores were idle for this share of the time since the previous check. */
const idleShareMin = 0.15;
/** Long enough for a file to begin its work, so that the next check counts it. */
const idleCheckMs = 2000;

/** Returns whether a group may start beside the running ones. */
export function mayStart({ suite, files }: Group, running: readonly Group[]): boolean {
  return (
    running.filter((other) => other.suite === suite).length < (suite.jobsMax ?? jobsMax) &&
    // A file that belongs to two suites must not run twice at once, because it has only one folder for its fixtures.
    !running.some((other) => other.files.some((file) => files.includes(file)))
  );
}

/** Starts the tasks in their order, as far as `isAllowed` permits. Resolves when none runs, and none that is left may start. */
export async function runSideBySide<Task>(
  tasks: readonly Task[],
  isAllowed: (task: Task, running: readonly Task[]) => boolean,
  run: (task: Task) => Promise<void>,
): Promise<void> {
  const waiting = new Set(tasks);
  const running = new Map<Task, Promise<void>>();
  const startNext = (): Promise<void> | null => {
    const others = [...running.keys()];
    const task = [...waiting].find((one) => isAllowed(one, others));
    if (task === undefined) return null;
    waiting.delete(task);
    const done = run(task).finally(() => running.delete(task));
    running.set(task, done);
    return done;
  };
  const work = async (): Promise<void> => {
    for (let own = startNext(); own !== null || running.size > 0; own = startNext())
      await (own ?? Promise.race(running.values()));
  };
  const idle = new IdleCores();
  const timer = setInterval(() => {
    if (idle.take() >= idleShareMin && running.size < jobsMax) void startNext();
  }, idleCheckMs);
  await Promise.all(Array.from({ length: jobs }, work));
  clearInterval(timer);
}

/** Tells how idle this machine's cores were. */
class IdleCores {
  #before = totals();

  /** The idle share of all cores since the previous call, from 0 to 1. */
  take(): number {
    const before = this.#before;
    this.#before = totals();
    const passed = this.#before.all - before.all;
    return passed === 0 ? 0 : (this.#before.idle - before.idle) / passed;
  }
}

/** CPU time of all cores since the machine started, in milliseconds. */
function totals(): { readonly idle: number; readonly all: number } {
  let [idle, all] = [0, 0];
  for (const { times } of cpus()) {
    idle += times.idle;
    all += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { idle, all };
}
