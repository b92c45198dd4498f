/** One run of the scenario `jobs`: producer and worker in one process. It gets a `JobRun`, and answers with `JobFigures`. */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';

import { cpuDuring, microsPerMessage } from '../../harness/processes.ts';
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

const senders = Promise.all(Array.from({ length: openJobs }, sendInTurn));
await pause(run.warmUpSeconds * 1000);
const doneBefore = done;
const ownBefore = process.cpuUsage();
const { cpuMs, seconds } = await cpuDuring(nodes, () => pause(run.seconds * 1000));
const own = process.cpuUsage(ownBefore);
const jobs = Math.max(1, done - doneBefore);
isOver = true;
await senders;
// A run counts only if every job has been done, which also leaves no work for the next one.
wakeAt = 0;
if (done < sent) await untilWorked();

const figures: JobFigures = {
  jobsPerSecond: jobs / seconds,
  serverMicros: microsPerMessage(cpuMs, jobs),
  clientMicros: (own.user + own.system) / jobs,
};
process.send!(figures, () => process.exit(0));
