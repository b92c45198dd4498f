import { duplicateKey, followsClock, inspectCommand, readMessage } from '@lockstep/core';
import type { ComparisonQuery, PendingJob, Replica } from '@lockstep/core';
import { inHostOf, isTopic, jobQueue } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

/**
 * Limits for the number and the size of the schedules that are read. After a takeover, producers first repeat their
 * unconfirmed SENDs, so the wanted schedules are among the first new ones.
 */
const examinedMax = 2000;
const examinedBytesMax = 16 * 1024 * 1024;

type State = Replica['state'];
type Send = ComparisonQuery['ids'][number];

function listFirstJobs({ queues }: State, names: Iterable<string>, after: number): readonly PendingJob[] {
  const jobs: PendingJob[] = [];
  let bytes = 0;
  for (const name of names) {
    const list = queues.get(name)?.list;
    for (let from = after + 1; list?.findFrom(from) === true; from = list.position + 1) {
      if (jobs.length >= examinedMax || bytes >= examinedBytesMax) return jobs;
      jobs.push({ position: list.position, dueMs: list.notBeforeMs });
      bytes += list.size;
    }
  }
  return jobs;
}

function keyOf(send: Send): string {
  return `${send.timestampMs} ${duplicateKey(send)}`;
}

/** Returns the SEND that created a schedule; null: the schedule may have had a run. */
function readWaitingSend(record: Uint8Array, job: PendingJob): Send | null {
  const position = job.position as LogPosition;
  const { attributes, timestampMs } = readMessage(record, { position, destination: jobQueue, deadLetter: null });
  const schedule = attributes?.schedule ?? null;
  if (schedule === null || followsClock(schedule) || job.dueMs !== timestampMs + schedule.delayMs) return null;
  return { destination: inspectCommand(record)!.queue!, id: attributes!.duplicateId, timestampMs };
}

/** See `BrokerAnswers.resentJobs`. */
export async function findResentJobs(
  state: State,
  log: Pick<ReplicatedLog, 'readPayloads'>,
  { shared, ids }: ComparisonQuery,
): Promise<readonly (PendingJob | null)[]> {
  const resent = ids.map((first) => {
    const timestampMs = isTopic(first.destination) ? state.duplicateIds.findResent(first) : null;
    return timestampMs === null ? null : { ...first, timestampMs };
  });
  const queues = new Set(resent.flatMap((send) => (send === null ? [] : [inHostOf(send.destination, jobQueue)])));
  const jobs = listFirstJobs(state, queues, shared);
  const records = jobs.length === 0 ? [] : await log.readPayloads(jobs.map(({ position }) => position as LogPosition));
  const bySend = new Map<string, PendingJob>();
  for (const [i, job] of jobs.entries()) {
    const record = records[i];
    const send = record instanceof Uint8Array ? readWaitingSend(record, job) : null;
    if (send !== null) bySend.set(keyOf(send), job);
  }
  return resent.map((send) => send && (bySend.get(keyOf(send)) ?? null));
}
