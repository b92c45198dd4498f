import { z } from 'zod';
import { figuresSampleSchema, queueSampleSchema } from '@lockstep/api/schemas';

import { numberFrom, queueName, inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const hourMs = 3_600_000;
const hours = numberFrom(1, 24, 'How many hours the answer reaches back');
const description =
  'The oldest sample first: one for every 10 s of the last hour, and one for every 5 minutes before. There is none for times without a master.';

const brokerSchema = {
  summary: 'Past messages and rates of the broker',
  description,
  querystring: inputOf({ hours: hours.default(1) }),
  answers: { 200: z.array(figuresSampleSchema) },
};

const queueSchema = {
  summary: 'Past depth, consumers and rates of a queue',
  description: `${description} The history begins when the queue is first used, and outlasts it.`,
  params: inputOf({ name: queueName }),
  querystring: inputOf({ hours: hours.default(24) }),
  answers: { 200: z.array(queueSampleSchema) },
};

/** Every node answers from its own copy of the history, also without a master. */
export function addHistoryRoutes(server: TypedServer): void {
  server.get('/api/v1/history', { schema: brokerSchema }, ({ query, node }) =>
    node.services.history.ofBroker(query.hours * hourMs),
  );

  server.get('/api/v1/queues/:name/history', { schema: queueSchema }, async ({ params, query, node }, reply) => {
    const history = node.services.history.ofQueue(params.name, query.hours * hourMs);
    const isKnown = history.length > 0 || (await node.services.queueAdmin.queue(params.name)) !== null;
    return isKnown ? reply.send(history) : reply.code(404).send({ reason: `there is no queue ${params.name}` });
  });
}
