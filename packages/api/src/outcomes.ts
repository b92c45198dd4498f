import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema } from './fields.ts';

/** The operation succeeded. Refusals are reported as `problem`. */
export const done = z.object({ done: z.literal(true) }).meta({ id: 'Done' });

export const queueAdminDone = z
  .object({
    done: z.literal(true),
    messages: countSchema('Number of affected messages'),
    stayed: countSchema('Messages that a move or a retry has left where they were; `warning` says why').exactOptional(),
    warning: z
      .string()
      .exactOptional()
      .describe('Present if a named queue was unknown, or messages have stayed or have gone beyond a limit.'),
    remains: z
      .literal(true)
      .exactOptional()
      .describe('The deleted queue still exists, for its consumers or its topics; `warning` says why'),
  })
  .meta({ id: 'DoneWithMessages' });
export type QueueAdminDone = Answer<typeof queueAdminDone>;

/** Error answer of the API (RFC 9457). */
export const problem = z
  .object({
    type: z.literal('about:blank'),
    title: z.string(),
    status: z.int(),
    detail: z.string().describe('Cause and remedy'),
    reason: z.string().exactOptional().describe('Same as `detail`'),
    done: z.literal(false).exactOptional().describe('Present if the request was for a change'),
    why: z
      .enum(['refused', 'not-found', 'busy', 'outdated', 'no-leader', 'unknown'])
      .exactOptional()
      .describe('unknown: the change may have taken effect, completely or in part'),
    messages: countSchema('Number of messages affected before the error').exactOptional(),
    revision: countSchema('With `outdated`: the latest revision of the settings').exactOptional(),
    differences: z
      .array(z.object({}).loose())
      .exactOptional()
      .describe('With `outdated`: the changes since the base revision'),
    loss: z
      .object({})
      .loose()
      .exactOptional()
      .describe('With `outdated`: the present loss, which exceeds `acceptedLoss`'),
  })
  .meta({ id: 'Problem' });
