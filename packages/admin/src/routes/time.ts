import { z } from 'zod';
import { clockDoneSchema, clockSchema, scheduleSchema } from '@lockstep/api/schemas';

import { missingMembersHeader, sendOutcome } from '../answers.ts';
import { inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const listClocks = {
  summary: 'The clocks of all nodes, and the broker’s time',
  answers: { 200: z.array(clockSchema) },
};

const setTime = {
  summary: 'Set the broker’s time to the clock of the master',
  description: 'Delayed messages keep their remaining delay.',
  body: inputOf({
    force: z
      .boolean({ error: 'must be true or false' })
      .default(false)
      .meta({ description: 'Move the time forward even if messages have a time to live, and may expire' }),
  }),
  answers: { 200: clockDoneSchema },
};

const listJobs = {
  summary: 'Schedules, the next to run first',
  answers: { 200: z.array(scheduleSchema) },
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
