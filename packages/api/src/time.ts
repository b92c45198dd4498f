import { z } from 'zod';

import type { Answer } from './fields.ts';
import { nodeIdSchema, timestampSchema } from './fields.ts';

export const clockSchema = z
  .object({
    node: nodeIdSchema('Id of the node'),
    isMaster: z.boolean().meta({ description: 'Whether the broker’s time follows this node’s clock' }),
    clockMs: timestampSchema('Time of the machine'),
    brokerMs: timestampSchema('The broker’s time, as known by the node'),
    timeZoneData: z
      .string()
      .exactOptional()
      .meta({ description: 'Version of the node’s time zone data, such as 2025c' }),
  })
  .meta({ id: 'Clock' });
export type ClockView = Answer<typeof clockSchema>;

export const clockDoneSchema = z.object({
  done: z.literal(true),
  byMs: z.int().meta({ description: 'Change of the broker’s time in milliseconds; negative: it moved back' }),
});
export type ClockDone = Answer<typeof clockDoneSchema>;

export const scheduleSchema = z
  .object({
    id: z.string().meta({ description: 'Id of the schedule; its messages have it in the header `scheduledJobId`' }),
    name: z.string().meta({ description: 'lockstep-schedule; empty: none' }),
    destination: z.string(),
    nextMs: timestampSchema('Time of the next message; null: it is being sent').nullable(),
    delayMs: z.int().meta({ description: 'AMQ_SCHEDULED_DELAY' }),
    periodMs: z.int().meta({ description: 'AMQ_SCHEDULED_PERIOD' }),
    repeat: z.int().nullable().meta({ description: 'AMQ_SCHEDULED_REPEAT; null: no limit' }),
    cron: z.string().meta({ description: 'AMQ_SCHEDULED_CRON; empty: none' }),
    timeZone: z.string().meta({ description: 'Time zone of `cron`; empty without `cron`' }),
  })
  .meta({ id: 'Job' });
export type ScheduleView = Answer<typeof scheduleSchema>;
