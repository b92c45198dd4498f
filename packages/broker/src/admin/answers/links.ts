import { z } from 'zod';

import type { LinkView } from '@lockstep/node';
import { countSchema, timestampSchema } from './parts.ts';

export const linkView: z.ZodType<LinkView> = z
  .object({
    name: z.string(),
    state: z.enum(['paused', 'waiting', 'connecting', 'greeting', 'open']),
    peer: z.string().nullable().meta({ description: 'The remote broker; null: it has never answered' }),
    downSinceMs: timestampSchema('Time since which the link is down; null: it is up').nullable(),
    lastError: z.object({ reason: z.string(), atMs: timestampSchema('Time of the error') }).nullable(),
    bound: countSchema('Messages for the remote broker that it has not confirmed'),
    handedOver: countSchema('Messages that the remote broker has confirmed'),
    taken: countSchema('Messages received from the remote broker'),
    configured: z
      .enum(['here', 'there', 'nowhere'])
      .meta({ description: 'Broker whose configuration contains the link' }),
    uri: z.string().nullable().meta({ description: 'URI of the remote broker; null: the remote broker connects' }),
    duplex: z.boolean().nullable().meta({ description: 'Whether messages pass in both directions' }),
    drained: z
      .array(
        z.object({
          queue: z.string().meta({ description: 'Name of the queue in the configuration' }),
          messages: countSchema('Messages that this master has stored'),
          lastMs: timestampSchema('Time of the last message; null: none').nullable(),
        }),
      )
      .exactOptional()
      .meta({ description: 'Queues that the link drains from the remote broker (`drain`)' }),
    obstacles: z
      .array(z.object({ destination: z.string(), reason: z.string(), remedy: z.string() }))
      .exactOptional()
      .meta({ description: 'Destinations whose messages a link to another product leaves where they are' }),
  })
  .meta({ id: 'Link' });
