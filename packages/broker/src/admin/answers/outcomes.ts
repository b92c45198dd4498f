import { z } from 'zod';

import { countSchema } from './parts.ts';

/** The operation succeeded. Refusals are reported as `problem`. */
export const done: z.ZodType<{ readonly done: true }> = z.object({ done: z.literal(true) }).meta({ id: 'Done' });

export const queueAdminDone: z.ZodType<{ readonly done: true; readonly messages: number; readonly warning?: string }> =
  z
    .object({
      done: z.literal(true),
      messages: countSchema('Number of affected messages'),
      warning: z
        .string()
        .exactOptional()
        .meta({ description: 'Present if a named queue was unknown, or a retry has left dead letters.' }),
    })
    .meta({ id: 'DoneWithMessages' });

/** Error answer of the API (RFC 9457). */
export const problem: z.ZodType = z
  .object({
    type: z.literal('about:blank'),
    title: z.string(),
    status: z.int(),
    detail: z.string().meta({ description: 'Cause and remedy' }),
    reason: z.string().exactOptional().meta({ description: 'Same as `detail`' }),
    done: z.literal(false).exactOptional().meta({ description: 'Present if the request was for a change' }),
    why: z
      .enum(['refused', 'not-found', 'busy', 'outdated', 'no-leader', 'unknown'])
      .exactOptional()
      .meta({ description: 'unknown: the change may have taken effect, completely or in part' }),
    messages: countSchema('Number of messages affected before the error').exactOptional(),
    revision: countSchema('With `outdated`: the latest revision of the settings').exactOptional(),
    differences: z
      .array(z.object({}).loose())
      .exactOptional()
      .meta({ description: 'With `outdated`: the changes since the base revision' }),
  })
  .meta({ id: 'Problem' });
