import { z } from 'zod';
import type { ClockView, ScheduleView } from '@lockstep/node';

import { timestampSchema, nodeIdSchema, missingMembersHeader, sendOutcome } from '../answers.ts';
import { inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const clock: z.ZodType<ClockView> = z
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

const listClocks = { summary: 'The clocks of all nodes, and the broker’s time', answers: { 200: z.array(clock) } };

const setTime = {
  summary: 'Set the broker’s time to the clock of the master',
  description: 'Delayed messages keep their remaining delay.',
  body: inputOf({
    force: z
      .boolean({ error: 'must be true or false' })
      .default(false)
      .meta({ description: 'Move the time forward even if messages have a time to live, and may expire' }),
  }),
  answers: {
    200: z.object({
      done: z.literal(true),
      byMs: z.int().meta({ description: 'Change of the broker’s time in milliseconds; negative: it moved back' }),
    }),
  },
};

const job: z.ZodType<ScheduleView> = z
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

const listJobs = {
  summary: 'Schedules, the next to run first',
  answers: { 200: z.array(job) },
};

const removeJob = {
  summary: 'Remove a schedule, so that it sends no more messages',
  params: inputOf({ id: z.string().meta({ description: 'Id of the schedule in the list' }) }),
  answers: { 200: z.object({ done: z.literal(true) }) },
};

/** Adds the routes for clocks and schedules. Every node accepts them and forwards changes to the master. */
export function addTimeRoutes(server: TypedServer): void {
  server.get('/api/v1/clocks', { schema: listClocks }, async ({ node }, reply) => {
    const answer = await node.services.clocks.list();
    if (answer.missing.length > 0) reply.header(missingMembersHeader, answer.missing.join(', '));
    return reply.send(answer.items);
  });

  server.post('/api/v1/clocks', { schema: setTime }, async ({ body, node }, reply) =>
    sendOutcome(reply, await node.services.clocks.set(body)),
  );

  server.get('/api/v1/jobs', { schema: listJobs }, ({ node }) => node.services.schedules.list());

  server.delete('/api/v1/jobs/:id', { schema: removeJob }, async ({ params: { id }, node }, reply) =>
    sendOutcome(reply, await node.services.schedules.remove(id)),
  );
}
