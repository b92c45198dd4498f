// ActiveMQ's commands for its scheduler. A *job* is a schedule, or a message that waits in its queue for the end of its
// delay. The `scheduledJobId` of a schedule is its position in the log, such as `17`. That of a delayed message also
// names its queue, so that no node has to search for it: `17/queue/orders`.
import { hasWildcard, isComposite } from '@lockstep/core';
import { hasHostMark, isWellFormedName, scheduleCommandTopic } from '@lockstep/kernel';
import { HeaderSearch } from '../../codec/index.ts';
import { refuseRequestHeaders } from '../../headers/check-headers.ts';
import { readHeaders } from '../../headers/header-rule.ts';
import { scheduleCommandHeaders } from '../../headers/schedule-command-headers.ts';
import { FrameError, missingHeader, unsupportedFeature } from '../frame-error.ts';
import { envelopeOfVersion, versionOf } from '../../codec/envelope.ts';
import type { DelaySelection, DuePeriod, NewMessage, Plan, ScheduleSelection } from '@lockstep/core';
import type { Frame } from '../../codec/index.ts';
import type { ScheduleCommandHeaders } from '../../headers/schedule-command-headers.ts';
import type { SessionContext } from '../session-context.ts';

const ACTION = 'AMQ_SCHEDULER_ACTION';
const searches = {
  action: new HeaderSearch(ACTION),
  scheduleId: new HeaderSearch('scheduledJobId'),
  startMs: new HeaderSearch('ACTION_START_TIME'),
  endMs: new HeaderSearch('ACTION_END_TIME'),
};

function readStoredCommand({ headerBlock, envelope }: NewMessage): ScheduleCommandHeaders {
  const read = <Name extends keyof ScheduleCommandHeaders>(name: Name): ScheduleCommandHeaders[Name] | null => {
    const text = searches[name].valueIn(headerBlock, versionOf(envelope))?.trim();
    return text ? (scheduleCommandHeaders[name].type.parse(text) ?? null) : null;
  };
  return { action: read('action'), scheduleId: read('scheduleId'), startMs: read('startMs'), endMs: read('endMs') };
}

export function periodOf({ startMs, endMs }: ScheduleCommandHeaders): DuePeriod | null {
  return startMs === null && endMs === null ? null : { startMs: startMs ?? 0, endMs: endMs ?? Infinity };
}

/** `queue`: the plain name of the queue in which a delayed message waits; null: the job is a schedule. */
export function formatJobId(position: number, queue: string | null): string {
  return `${position}${queue ?? ''}`;
}

/** Null: the id is not that of a delayed message. */
function parseDelayedId(id: string | null): NonNullable<DelaySelection['message']> | null {
  const [, position, queue = ''] = /^(\d{1,15})(\/.+)$/.exec(id ?? '') ?? [];
  const isQueue = isWellFormedName(queue) && !hasHostMark(queue) && !hasWildcard(queue) && !isComposite(queue);
  return isQueue ? { queue, position: Number(position) } : null;
}

/** The schedules that the message deletes; null if it is not such a command. */
export function schedulesDeletedBy(message: NewMessage): ScheduleSelection | null {
  const command = readStoredCommand(message);
  if (command.action === 'REMOVEALL') return periodOf(command) ?? 'all';
  if (command.action !== 'REMOVE') return null;
  const ids = command.scheduleId?.split(',') ?? [];
  return ids.every((id) => /^\d{1,15}$/.test(id)) ? ids.map(Number) : [];
}

/** Returns a command that deletes the schedules at these positions. */
export function commandToDelete(positions: readonly number[]): NewMessage {
  const headerBlock = Buffer.from(`${ACTION}:REMOVE\nscheduledJobId:${positions.join(',')}\n`);
  return { envelope: envelopeOfVersion('1.2', false), headerBlock, body: new Uint8Array(0), attributes: null };
}

/** The check for deleting a job of that destination: it needs `write` or `admin`, like a move to that destination. */
export function planJobRemoval(destination: string): Plan {
  return [{ action: 'moveTo', destination, createsNothing: true }];
}

/** The delayed messages that the message deletes; null: none. */
export function delaysCancelledBy(message: NewMessage): DelaySelection | null {
  const command = readStoredCommand(message);
  if (command.action === 'REMOVEALL') return { period: periodOf(command) };
  const delayed = command.action === 'REMOVE' ? parseDelayedId(command.scheduleId) : null;
  return delayed && { message: delayed };
}

/**
 * Why a command for the scheduler is refused; null if it is valid or the SEND contains none. `destination` includes
 * `scheduleCommandTopic`.
 */
export function refuseScheduleCommand(frame: Frame, destination: string, context: SessionContext): FrameError | null {
  if (frame.header(ACTION) === undefined) return null;
  const asked = readHeaders(frame, scheduleCommandHeaders);
  if (asked instanceof FrameError) return asked;
  const { action, scheduleId, startMs, endMs } = asked;
  if (action === 'REMOVE' && scheduleId === null) return missingHeader('SEND', 'scheduledJobId', frame.version);
  const alone = 'Send it only to this topic.';
  if (destination !== scheduleCommandTopic)
    return unsupportedFeature('SEND', `${ACTION} to several destinations`, alone);
  const refusal = action === null ? null : refuseRequestHeaders(frame, destination, 'scheduleCommand');
  if (refusal !== null) return refusal;
  // ActiveMQ ignores half a period, and then removes all jobs.
  if ((startMs === null) !== (endMs === null))
    return missingHeader('SEND', startMs === null ? 'ACTION_START_TIME' : 'ACTION_END_TIME', frame.version);
  const delayed = action === 'REMOVE' ? parseDelayedId(scheduleId?.trim() ?? null) : null;
  return delayed && context.check('SEND', planJobRemoval(delayed.queue));
}
