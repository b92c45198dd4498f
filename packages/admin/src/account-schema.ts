import type { LeaveReason, QueueAccount } from '@lockstep/core';
import { z } from 'zod';

import { countSchema } from './answers.ts';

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
  outdated: countSchema('Replaced or removed by their keys').exactOptional(),
};

export const accountSchema: z.ZodType<QueueAccount> = z
  .object({
    entered: countSchema('Messages that have entered the queue'),
    left: z.object(left).describe('Messages that have left it, by reason'),
  })
  .meta({ id: 'QueueAccount', description: 'The same on all nodes: `entered` is the sum of `left` and `depth`' });
