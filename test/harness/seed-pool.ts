/** Runs the seeds of simulations in a pool of worker processes (`seed-worker.ts`). */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import type { SeedOptions, SeedReport } from '../simulation/index.ts';

/** One run of a worker. */
export interface SeedJob {
  readonly seed: number;
  /** Name of a mutant; by default the code runs unchanged. */
  readonly mutant?: string;
  readonly nodes?: NonNullable<SeedOptions['nodes']>;
  /** Constant load and machines without any variation instead of faults. */
  readonly steady?: boolean;
  /** A cluster with a standby site that takes over. */
  readonly standby?: boolean;
  /** A network of logical brokers instead of a cluster. */
  readonly federation?: boolean;
  /** Wild clients and the checks of the laws instead of faults. The report is a `LawReport`. */
  readonly laws?: boolean;
  /** A team's messages in a calm run and in one with a single fault, instead of random faults. */
  readonly neighbours?: boolean;
}

/**
 * A seed that takes this long counts as hung. A seed needs less than a hundredth of this time, but a busy machine may
 * give it little CPU time.
 */
const hungMs = 1_800_000;
const workerFlags = [
  // Most objects live for a few events; with a large young generation hardly any is copied.
  '--max-semi-space-size=32',
  `--import=${new URL('load-mutant.ts', import.meta.url).href}`,
];

/** The invariant in a report if the worker itself has failed, and not the code under test. */
export const workerFailed = 'the simulation itself';

/** The report of a run that has no figures of a broker. */
export function reportOf(seed: number, violation: SeedReport['violation']): SeedReport {
  const none = { trace: '', simulatedMs: 0, events: 0, receipts: 0, deliveries: 0, faults: {}, seen: {} };
  return { seed, nodes: 0, violation, ...none };
}

function runOn(child: ChildProcess, job: SeedJob): Promise<SeedReport> {
  return new Promise((resolve) => {
    const onMessage = (report: unknown): void => conclude(report as SeedReport);
    const onExit = (code: number | null): void =>
      conclude(reportOf(job.seed, { invariant: workerFailed, detail: `its process ended (${code ?? 'killed'})` }));
    // oxlint-disable-next-line no-restricted-globals -- a guard against hanging
    const timer = setTimeout(() => child.kill('SIGKILL'), hungMs);
    const conclude = (report: SeedReport): void => {
      clearTimeout(timer);
      child.off('message', onMessage);
      child.off('exit', onExit);
      resolve(report);
    };
    child.once('message', onMessage);
    child.once('exit', onExit);
    child.send(job);
  });
}

/**
 * Runs seeds in `workers` processes. `next` returns the next job for a free worker, or null if there are no more; `done` is called
 * after each run, in any order.
 */
export async function runSeeds(
  workers: number,
  next: (worker: number) => SeedJob | null,
  done: (job: SeedJob, report: SeedReport, worker: number) => void,
): Promise<void> {
  const program = fileURLToPath(new URL('seed-worker.ts', import.meta.url));
  const runWorker = async (worker: number): Promise<void> => {
    let child: ChildProcess | null = null;
    let mutant: string | undefined;
    for (let job = next(worker); job !== null; job = next(worker)) {
      const gone = child === null || child.exitCode !== null || child.signalCode !== null;
      if (child === null || gone || job.mutant !== mutant) {
        if (child?.connected === true) child.disconnect();
        mutant = job.mutant;
        const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, LOCKSTEP_MUTANT: mutant ?? '' };
        child = fork(program, { env, execArgv: workerFlags });
      }
      done(job, await runOn(child, job), worker);
    }
    if (child?.connected === true) child.disconnect();
  };
  await Promise.all(Array.from({ length: workers }, (_, worker) => runWorker(worker)));
}
