import { hostOf } from '@lockstep/kernel';
import { inspectCommand, splitComposite } from '@lockstep/core';
import type { DispatchDetails, MessageDetails, Replica } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import type { PayloadRead } from '@lockstep/raft-log';

import type { ExplainInput } from './explain-input.ts';
import type { Reason } from './types.ts';
import { formatQuantity, formatDuration, formatTimestamp } from './wording.ts';

/** Messages that are not due yet. */
export function delayedReason({ delayed, nextDueMs }: DispatchDetails, { nowMs }: ExplainInput): readonly Reason[] {
  if (delayed === 0 || nextDueMs === null) return [];
  const inMs = Math.max(0, nextDueMs - nowMs);
  const which = delayed === 1 ? 'it is' : 'the first of them is';
  const text = `${formatQuantity(delayed, 'message')} ${delayed === 1 ? 'is' : 'are'} not due yet: ${which} scheduled for ${formatTimestamp(nextDueMs)}, in ${formatDuration(inMs)}`;
  return [{ code: 'delayed', text, count: delayed, nextMs: nextDueMs, inMs }];
}

/** The message is not due yet. */
export function messageDelay({ notBeforeMs, count }: MessageDetails, { nowMs }: ExplainInput): readonly Reason[] {
  if (notBeforeMs <= nowMs) return [];
  const inMs = notBeforeMs - nowMs;
  const until = `${formatTimestamp(notBeforeMs)}, in ${formatDuration(inMs)}`;
  const text = count === 0 ? `it is scheduled for ${until}` : `it was returned and will be redelivered at ${until}`;
  return [{ code: 'delayed', text, count: 1, nextMs: notBeforeMs, inMs }];
}

/** Reads where a schedule sends its message. */
export interface SchedulePorts {
  readonly broker: { readonly replica: Pick<Replica, 'listSchedules'> };
  readonly readRecords: (positions: readonly LogPosition[]) => Promise<readonly PayloadRead[]>;
}

/** Maximum number of schedules checked for one question, in the order of their next run. */
const schedulesMax = 1000;

/** Messages that are sent to the destination repeatedly or at a later time, and are in no queue until then. */
export async function scheduledReason(
  destination: string,
  ports: SchedulePorts,
  nowMs: number,
): Promise<readonly Reason[]> {
  const schedules = ports.broker.replica.listSchedules(hostOf(destination));
  if (schedules.length === 0) return [];
  const nextSchedules = schedules.toSorted((one, other) => one.nextMs - other.nextMs).slice(0, schedulesMax);
  const records = await ports.readRecords(nextSchedules.map(({ position }) => position));
  const times = nextSchedules.flatMap(({ nextMs }, i) => {
    const record = records[i];
    const sentTo = record instanceof Uint8Array ? (inspectCommand(record)?.queue ?? '') : '';
    return splitComposite(sentTo).includes(destination) ? [nextMs] : [];
  });
  const [nextMs] = times;
  if (nextMs === undefined) return [];
  const inMs = Math.max(0, nextMs - nowMs);
  const which = times.length === 1 ? 'the next run is' : 'the first one is';
  const text = `${formatQuantity(times.length, 'message')} ${times.length === 1 ? 'is' : 'are'} scheduled for this destination (AMQ_SCHEDULED_…): ${which} ${inMs === 0 ? 'now' : `at ${formatTimestamp(nextMs)}, in ${formatDuration(inMs)}`}`;
  return [{ code: 'scheduled', text, count: times.length, nextMs, inMs }];
}
