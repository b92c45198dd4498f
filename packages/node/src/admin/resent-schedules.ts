import { duplicateKey, followsClock, inspectCommand, readMessage } from '@lockstep/core';
import type { ComparisonQuery, PendingSchedule, Replica } from '@lockstep/core';
import { inHostOf, isTopic, scheduleQueue } from '@lockstep/kernel';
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

function listFirstSchedules({ queues }: State, names: Iterable<string>, after: number): readonly PendingSchedule[] {
  const pendingSchedules: PendingSchedule[] = [];
  let bytes = 0;
  for (const name of names) {
    const list = queues.get(name)?.list;
    for (let from = after + 1; list?.findFrom(from) === true; from = list.position + 1) {
      if (pendingSchedules.length >= examinedMax || bytes >= examinedBytesMax) return pendingSchedules;
      pendingSchedules.push({ position: list.position, dueMs: list.notBeforeMs });
      bytes += list.size;
    }
  }
  return pendingSchedules;
}

function keyOf(send: Send): string {
  return `${send.timestampMs} ${duplicateKey(send)}`;
}

/** Returns the SEND that created a schedule; null: the schedule may have had a run. */
function readWaitingSend(record: Uint8Array, pending: PendingSchedule): Send | null {
  const position = pending.position as LogPosition;
  const { attributes, timestampMs } = readMessage(record, { position, destination: scheduleQueue, deadLetter: null });
  const schedule = attributes?.schedule ?? null;
  if (schedule === null || followsClock(schedule) || pending.dueMs !== timestampMs + schedule.delayMs) return null;
  return { destination: inspectCommand(record)!.queue!, id: attributes!.duplicateId, timestampMs };
}

/** See `BrokerAnswers.resentJobs`. */
export async function findResentSchedules(
  state: State,
  log: Pick<ReplicatedLog, 'readPayloads'>,
  { shared, ids }: ComparisonQuery,
): Promise<readonly (PendingSchedule | null)[]> {
  const resent = ids.map((first) => {
    const timestampMs = isTopic(first.destination) ? state.duplicateIds.findResent(first) : null;
    return timestampMs === null ? null : { ...first, timestampMs };
  });
  const queues = new Set(resent.flatMap((send) => (send === null ? [] : [inHostOf(send.destination, scheduleQueue)])));
  const pendingSchedules = listFirstSchedules(state, queues, shared);
  const records =
    pendingSchedules.length === 0
      ? []
      : await log.readPayloads(pendingSchedules.map(({ position }) => position as LogPosition));
  const bySend = new Map<string, PendingSchedule>();
  for (const [i, pending] of pendingSchedules.entries()) {
    const record = records[i];
    const send = record instanceof Uint8Array ? readWaitingSend(record, pending) : null;
    if (send !== null) bySend.set(keyOf(send), pending);
  }
  return resent.map((send) => send && (bySend.get(keyOf(send)) ?? null));
}
