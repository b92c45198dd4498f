import { z } from 'zod';

import type { LeaveReason, QueueAccount, QueueStatus } from '@lockstep/core';
import { queueNamed } from '@lockstep/kernel';

import type { Answer } from './fields.ts';
import { countSchema, nodeIdSchema } from './fields.ts';
import { policySchema } from './policies.ts';

const left: Readonly<Record<LeaveReason, z.ZodType<number>>> = {
  acknowledged: countSchema('Acknowledged by a consumer'),
  autoAcknowledged: countSchema('Sent to a consumer with `ack:auto`'),
  forwarded: countSchema('Taken by another broker over a link'),
  deadLettered: countSchema('Moved to a dead letter queue, for any cause'),
  moved: countSchema('Moved or retried by an operator'),
  purged: countSchema('Destroyed: purged by an operator, or cancelled by a client'),
  deleted: countSchema('Destroyed with the queue'),
  expired: countSchema('Destroyed when their time to live ended'),
  displaced: countSchema('Destroyed to meet a limit'),
  dropped: countSchema('Destroyed after a NACK'),
  lost: countSchema('Destroyed by `repair`, because their records were damaged'),
  outdated: countSchema('Replaced or removed by their keys'),
};

export const accountSchema = z
  .object({
    entered: countSchema('Messages that have entered the queue'),
    left: z.object(left).describe('Messages that have left it, by reason'),
  })
  .meta({
    id: 'QueueAccount',
    description: 'The same on all nodes: `entered` is the sum of `left` and `depth`',
  }) satisfies z.ZodType<QueueAccount>;

const streamSchema = z
  .object({
    firstOffset: z.int().nullable().describe('Offset of the oldest message; null: there is none'),
    lastOffset: z.int().nullable().describe('Offset of the newest message'),
    oldestMs: z.number().nullable().describe('Approximate time of the oldest message, milliseconds since 1970'),
    retain: countSchema('Limit of its messages; 0: none'),
    retainForMs: countSchema('Limit of their age, in milliseconds; 0: none'),
    retainBytes: countSchema('Limit of their size; 0: none'),
    readers: countSchema('Number of its readers on all nodes').exactOptional(),
    lag: countSchema('Messages that its slowest reader has not received').exactOptional(),
  })
  .meta({ id: 'Stream', description: 'Present for a stream, and for the retained messages of a topic' });

const status = {
  name: z.string().meta({ example: queueNamed('orders') }),
  depth: countSchema('Live messages: ready or unacknowledged'),
  bytes: countSchema('Size of their headers and bodies'),
  consumers: countSchema('Number of consumers; only the master knows it, and the number of unacknowledged messages'),
  unsettled: countSchema('Messages delivered to consumers and not yet acknowledged'),
  delayed: countSchema('Messages that are not due yet; absent: there are none').exactOptional(),
  failedDeliveries: countSchema('Failed deliveries that this master has seen; absent: none').exactOptional(),
  recentFailures: z
    .object({
      failed: countSchema('Deliveries that ended with a NACK, a timeout or a lost connection'),
      deliveries: countSchema('All deliveries that have ended since the first of them'),
      spanMs: countSchema('Time since the first of them'),
      lastAgoMs: countSchema('Time since the last of them'),
      isFailing: z.boolean().describe('Whether the queue has messages, and more than a tenth has failed'),
    })
    .exactOptional()
    .describe('The latest failures, until five minutes after their last retry was due'),
  paused: z.boolean().describe('Whether an operator has paused deliveries'),
  topic: z.string().nullable().describe('Topic or topic pattern that the queue is bound to'),
  owner: z.string().exactOptional().describe('User who owns the durable subscription; absent: no user does'),
  account: accountSchema.nullable().exactOptional().describe('Null or absent: the queue has no account'),
  stream: streamSchema.exactOptional(),
  oldestAgeMs: countSchema(
    'Approximate time since the oldest message was sent; absent: there is none, or a version before 0.5.0 has stored it',
  ).exactOptional(),
  inPerSecond: z.number().describe('Messages added per second, over the last five seconds'),
  outPerSecond: z.number().describe('Messages removed per second: acknowledged, expired, moved or dropped'),
  consumedPerSecond: z.number().describe('Those of them that consumers or links took'),
  destroyedPerSecond: z.number().describe('Those of them that were destroyed'),
};

const row = {
  ...status,
  policyMatch: z
    .string()
    .nullable()
    .exactOptional()
    .describe('Only for `with=policy`: `match` of the entry of `destinations` that applies; null: none does'),
};

export const queueRowSchema = z
  .object(row)
  .meta({ id: 'Queue', description: 'Summary of a queue' }) satisfies z.ZodType<QueueStatus>;
export type QueueRow = Answer<typeof queueRowSchema>;

export const hostQueueSchema = z
  .object({ ...row, host: z.string().describe('Its virtual host; `/`: the default one') })
  .meta({ id: 'HostQueue' });
export type HostQueue = Answer<typeof hostQueueSchema>;

export const queueViewSchema = z
  .object({
    ...status,
    ready: countSchema('Messages that no consumer holds, including the delayed ones'),
    policy: policySchema,
    by: nodeIdSchema('Node that answered'),
    confirmed: z
      .boolean()
      .describe(
        'Whether the answer is from the master, after it confirmed its leadership; other nodes do not know the consumers',
      ),
  })
  .meta({ id: 'QueueView' });
export type QueueView = Answer<typeof queueViewSchema>;

const messageSchema = z
  .object({
    id: z.string(),
    state: z
      .enum(['ready', 'held', 'settling', 'set-aside', 'bound'])
      .describe(
        'ready: available for delivery; held: delivered and unacknowledged; settling: being removed; set-aside: its record could not be read; bound: being transferred to another broker',
      ),
    dueMs: z.number().exactOptional().describe('When a delayed message is due, milliseconds since 1970'),
    headers: z
      .record(z.string(), z.string())
      .describe('Headers as delivered; of repeated headers only the first, which is the effective one'),
    deadLetter: z
      .object({
        reason: z.string(),
        originalDestination: z.string(),
        error: z.string().optional(),
        lacksOrigin: z
          .literal(true)
          .exactOptional()
          .describe('No retry can return it: its queue is gone, or at another broker'),
      })
      .nullable(),
    bodyBytes: countSchema('Length of the body'),
    body: z.string().exactOptional().describe('Requested part of the body, if the body is UTF-8'),
    bodyBase64: z.string().exactOptional().describe('Requested part of the body, if the body is not UTF-8'),
    mapEntries: z
      .array(z.object({ name: z.string(), type: z.string(), value: z.string() }))
      .exactOptional()
      .describe('The content of a JMS map message, if all of it fits into the requested bytes'),
    truncated: z.boolean(),
  })
  .meta({ id: 'Message' });
export type MessageView = Answer<typeof messageSchema>;

export const messagesPageSchema = z
  .object({
    queue: z.string(),
    messages: z.array(messageSchema),
    next: z.int().nullable().describe('Value of `from` for the next page; null: this is the last page'),
  })
  .meta({ id: 'MessagesPage' });
export type MessagesPage = Answer<typeof messagesPageSchema>;

export const contentsSchema = z.object({
  through: countSchema('The present position of the log'),
  ready: countSchema('Messages that no consumer holds, which a purge deletes'),
  freedBytes: countSchema('Their size, without the messages that other queues also have'),
  held: countSchema('Unacknowledged messages, which only a deletion destroys'),
});
export type ContentsView = Answer<typeof contentsSchema>;
