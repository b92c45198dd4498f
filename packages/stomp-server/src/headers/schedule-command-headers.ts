import { optionalHeader } from './header-rule.ts';
import { choiceType, textType } from './header-type.ts';
import type { HeaderTable } from './header-rule.ts';

export interface ScheduleCommandHeaders {
  readonly action: 'REMOVE' | 'REMOVEALL' | null;
  readonly scheduleId: string | null;
}

/** Headers of a SEND to `/topic/ActiveMQ.Scheduler.Management`. */
export const scheduleCommandHeaders: HeaderTable<ScheduleCommandHeaders> = {
  action: optionalHeader(
    'AMQ_SCHEDULER_ACTION',
    choiceType(['REMOVE', 'REMOVEALL']),
    'To `/topic/ActiveMQ.Scheduler.Management`: deletes the schedule `scheduledJobId`, or all: see [schedules](../clients/schedules.md#scheduled-and-repeated-messages).',
  ),
  scheduleId: optionalHeader(
    'scheduledJobId',
    textType(),
    'With `AMQ_SCHEDULER_ACTION:REMOVE`: the schedule, as identified in its messages.',
  ),
};
