/** One run of the scenario `jobs`: producer and worker in one process. It gets a `JobRun`, and answers with `JobFigures`. */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';

import { cpuSeconds } from '../processes.ts';
import type { JobFigures } from '../results.ts';
import { openJobQueue, openJobs } from './job-clients.ts';
import type { JobQueue } from './job-clients.ts';

export interface JobRun extends JobQueue {
  /** The processes of the server. */
  readonly pids: readonly number[];
  readonly warmUpSeconds: number;
  readonly seconds: number;
}

/** The producer pauses at this many unfinished jobs, so that sending and working have the same rate. */
const backlogMax = 2000;

process.on('disconnect', () => process.exit(1));
const [run] = (await once(process, 'message')) as [JobRun];
const nodes = run.pids.map((pid) => ({ stompPort: 0, process: { pid } }));
let [sent, done, isOver] = [0, 0, false];
/** Calls that wait until the backlog is at most `wakeAt`. */
const waiting: (() => void)[] = [];
let wakeAt = backlogMax - openJobs;

const send = await openJobQueue(run, () => {
  done++;
  if (waiting.length > 0 && sent - done <= wakeAt) for (const wake of waiting.splice(0)) wake();
});

const untilWorked = (): Promise<void> => new Promise((resolve) => void waiting.push(resolve));

async function sendInTurn(): Promise<void> {
  for (;;) {
    if (sent - done >= backlogMax) await untilWorked();
    if (isOver) return;
    sent++;
    await send();
  }
}

async function readCounters(): Promise<Record<'seconds' | 'jobs' | 'server' | 'client', number>> {
  const server = await cpuSeconds({ nodes });
  const { user, system } = process.cpuUsage();
  return { seconds: performance.now() / 1000, jobs: done, server, client: (user + system) / 1e6 };
}

const senders = Promise.all(Array.from({ length: openJobs }, sendInTurn));
await pause(run.warmUpSeconds * 1000);
const before = await readCounters();
await pause(run.seconds * 1000);
const after = await readCounters();
isOver = true;
await senders;
// A run counts only if every job has been done, which also leaves no work for the next one.
wakeAt = 0;
if (done < sent) await untilWorked();

const jobs = Math.max(1, after.jobs - before.jobs);
const figures: JobFigures = {
  jobsPerSecond: jobs / (after.seconds - before.seconds),
  serverMicros: ((after.server - before.server) * 1e6) / jobs,
  clientMicros: ((after.client - before.client) * 1e6) / jobs,
};
process.send!(figures, () => process.exit(0));
