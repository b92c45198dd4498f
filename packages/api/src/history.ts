import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema, timestampSchema } from './fields.ts';

const rate = (description: string): z.ZodNumber => z.number().describe(`${description}, on average`);

const time = {
  atMs: timestampSchema('End of the sample'),
  spanMs: countSchema('Length of the sample'),
};

export const figuresSampleSchema = z
  .object({
    ...time,
    messages: countSchema('Messages in queues'),
    receivedPerSecond: rate('Messages from clients'),
    deliveredPerSecond: rate('Messages to clients'),
  })
  .meta({ id: 'FiguresSample' });
export type FiguresSample = Answer<typeof figuresSampleSchema>;

/** Samples of older masters count all of `outPerSecond` as consumed. */
export const queueSampleSchema = z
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
export type QueueSample = Answer<typeof queueSampleSchema>;
