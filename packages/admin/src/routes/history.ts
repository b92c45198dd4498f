import { z } from 'zod';

import type { FiguresSample, QueueSample } from '@lockstep/node';
import { countSchema, timestampSchema } from '../answers.ts';
import { numberFrom, queueName, inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const hourMs = 3_600_000;
const hours = numberFrom(1, 24, 'How many hours the answer reaches back');
const rate = (description: string): z.ZodNumber => z.number().describe(`${description}, on average`);
const time = {
  atMs: timestampSchema('End of the sample'),
  spanMs: countSchema('Length of the sample'),
};
const description =
  'The oldest sample first: one for every 10 s of the last hour, and one for every 5 minutes before. There is none for times without a master.';

const brokerSample: z.ZodType<FiguresSample> = z
  .object({
    ...time,
    messages: countSchema('Messages in queues'),
    receivedPerSecond: rate('Messages from clients'),
    deliveredPerSecond: rate('Messages to clients'),
  })
  .meta({ id: 'FiguresSample' });

const queueSample: z.ZodType<QueueSample> = z
  .object({
    ...time,
    depth: countSchema('Messages in the queue'),
    consumers: countSchema('Consumers of the queue'),
    inPerSecond: rate('Messages that entered the queue'),
    outPerSecond: rate('Messages that left the queue, for any reason'),
    consumedPerSecond: rate('Those that consumers or links took'),
    destroyedPerSecond: rate('Those that were destroyed'),
  })
  .meta({ id: 'QueueSample' });

const brokerSchema = {
  summary: 'Past messages and rates of the broker',
  description,
  querystring: inputOf({ hours: hours.default(1) }),
  answers: { 200: z.array(brokerSample) },
};

const queueSchema = {
  summary: 'Past depth, consumers and rates of a queue',
  description: `${description} The history begins when the queue is first used, and outlasts it.`,
  params: inputOf({ name: queueName }),
  querystring: inputOf({ hours: hours.default(24) }),
  answers: { 200: z.array(queueSample) },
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
