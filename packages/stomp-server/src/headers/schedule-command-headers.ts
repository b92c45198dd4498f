import { optionalHeader } from './header-rule.ts';
import { choiceType, millisecondsType, textType } from './header-type.ts';
import type { HeaderTable } from './header-rule.ts';

export interface ScheduleCommandHeaders {
  readonly action: 'BROWSE' | 'REMOVE' | 'REMOVEALL' | null;
  readonly scheduleId: string | null;
  readonly startMs: number | null;
  readonly endMs: number | null;
}

/** Headers of a SEND to `/topic/ActiveMQ.Scheduler.Management`. */
export const scheduleCommandHeaders: HeaderTable<ScheduleCommandHeaders> = {
  action: optionalHeader(
    'AMQ_SCHEDULER_ACTION',
    choiceType(['BROWSE', 'REMOVE', 'REMOVEALL']),
    'To `/topic/ActiveMQ.Scheduler.Management`: [lists or deletes](../clients/schedules.md#list-and-delete-schedules) schedules and delayed messages.',
  ),
  scheduleId: optionalHeader(
    'scheduledJobId',
    textType(),
    'With `AMQ_SCHEDULER_ACTION:REMOVE`: the id from a message of the schedule, or from `BROWSE`.',
  ),
  startMs: optionalHeader(
    'ACTION_START_TIME',
    millisecondsType,
    'With `BROWSE` or `REMOVEALL`: only what is due from this time on, in milliseconds since the epoch.',
  ),
  endMs: optionalHeader(
    'ACTION_END_TIME',
    millisecondsType,
    'The end of that period. A command has both times or neither.',
  ),
};
