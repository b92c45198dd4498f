import type { QueueStatus } from '@lockstep/core';
import { z } from 'zod';

import type { MessagesPage, QueueAdminView } from '@lockstep/node';
import { policySchema } from '../policy-in-force.ts';
import type { PolicyInForce } from '../policy-in-force.ts';
import { countSchema, nodeIdSchema } from './parts.ts';

const status = {
  name: z.string().meta({ example: '/queue/orders' }),
  depth: countSchema('Live messages: ready or unacknowledged'),
  bytes: countSchema('Size of their headers and bodies'),
  consumers: countSchema('Number of consumers; only the master knows it, and the number of unacknowledged messages'),
  unsettled: countSchema('Messages delivered to consumers and not yet acknowledged'),
  paused: z.boolean().meta({ description: 'Whether an operator has paused deliveries' }),
  topic: z.string().nullable().meta({ description: 'Topic or topic pattern that the queue is bound to' }),
  inPerSecond: z.number().meta({ description: 'Messages added per second, over the last five seconds' }),
  outPerSecond: z
    .number()
    .meta({ description: 'Messages removed per second: acknowledged, expired, moved or dropped' }),
};

export const queueStatus: z.ZodType<QueueStatus> = z
  .object(status)
  .meta({ id: 'Queue', description: 'Summary of a queue' });

export const queueView: z.ZodType<QueueAdminView & { readonly policy: PolicyInForce }> = z
  .object({
    ...status,
    ready: countSchema('Messages that are ready for delivery'),
    policy: policySchema,
    by: nodeIdSchema('Node that answered'),
    confirmed: z.boolean().meta({
      description:
        'Whether the answer is from the master, after it confirmed its leadership; other nodes do not know the consumers',
    }),
  })
  .meta({ id: 'QueueView' });

const message = z
  .object({
    id: z.string(),
    state: z.enum(['ready', 'held', 'settling', 'set-aside', 'bound']).meta({
      description:
        'ready: available for delivery; held: delivered and unacknowledged; settling: being removed; set-aside: its record could not be read; bound: being transferred to another broker',
    }),
    headers: z
      .record(z.string(), z.string())
      .meta({ description: 'Headers as delivered; of repeated headers only the first, which is the effective one' }),
    deadLetter: z.object({ reason: z.string(), originalDestination: z.string() }).nullable(),
    bodyBytes: countSchema('Length of the body'),
    body: z.string().exactOptional().meta({ description: 'Requested part of the body, if the body is UTF-8' }),
    bodyBase64: z
      .string()
      .exactOptional()
      .meta({ description: 'Requested part of the body, if the body is not UTF-8' }),
    truncated: z.boolean(),
  })
  .meta({ id: 'Message' });

export const messagesPage: z.ZodType<MessagesPage> = z
  .object({
    queue: z.string(),
    messages: z.array(message),
    next: z.int().nullable().meta({ description: 'Value of `from` for the next page; null: this is the last page' }),
  })
  .meta({ id: 'MessagesPage' });
