import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema, timestampSchema } from './fields.ts';

export const linkViewSchema = z
  .object({
    name: z.string(),
    state: z.enum(['paused', 'waiting', 'connecting', 'greeting', 'open']),
    peer: z.string().nullable().describe('The remote broker; null: it has never answered'),
    downSinceMs: timestampSchema('Time since which the link is down; null: it is up').nullable(),
    lastError: z.object({ reason: z.string(), atMs: timestampSchema('Time of the error') }).nullable(),
    bound: countSchema('Messages for the remote broker that it has not confirmed'),
    handedOver: countSchema('Messages that the remote broker has confirmed'),
    taken: countSchema('Messages received from the remote broker'),
    // `nowhere`: the link was removed from this broker's configuration, but the log still knows it.
    configured: z.enum(['here', 'there', 'nowhere']).describe('Broker whose configuration contains the link'),
    uri: z.string().nullable().describe('URI of the remote broker; null: the remote broker connects'),
    duplex: z.boolean().nullable().describe('Whether messages pass in both directions'),
    localHost: z.string().exactOptional().describe('Its virtual host here; absent: the default one'),
    further: z
      .array(z.object({ from: z.string().describe('The nearer broker'), to: z.string().describe('The other broker') }))
      .exactOptional()
      .describe('Links between other brokers behind this link, whether they are up or not'),
    drained: z
      .array(
        z.object({
          queue: z.string().describe('Name of the queue in the configuration'),
          messages: countSchema('Messages that this master has stored'),
          lastMs: timestampSchema('Time of the last message; null: none').nullable(),
        }),
      )
      .exactOptional()
      .describe('Queues that the link drains from the remote broker (`drain`)'),
    obstacles: z
      .array(z.object({ destination: z.string(), reason: z.string(), remedy: z.string() }))
      .exactOptional()
      .describe('Destinations whose messages a link to another product leaves where they are'),
  })
  .meta({ id: 'Link' });
export type LinkView = Answer<typeof linkViewSchema>;

export const linkDoneSchema = z.object({
  done: z.literal(true),
  warning: z.string().exactOptional().describe('Never present, because every pause is stored'),
});
export type LinkDone = Answer<typeof linkDoneSchema>;

/** `messages` includes those that are bound to links. `queueMessages` stay when the backlog is discarded. */
export const backlogSchema = z
  .object({
    broker: z.string().describe('The broker that cannot be reached, or its link if this master has not learnt its id'),
    localHost: z.string().exactOptional().describe('The virtual host of its link here; absent: the default one'),
    isReplaced: z
      .boolean()
      .exactOptional()
      .describe('An unrelated cluster is connected in its place, and does not get these messages'),
    durableSubscriptions: countSchema('Topics and patterns whose messages are kept until the broker returns'),
    messages: countSchema('Messages of topics that wait for the broker'),
    queueMessages: countSchema(
      'Messages of queues that are in transfer to it, or whose only consumers were there; absent: none',
    ).exactOptional(),
    unclaimedMessages: countSchema(
      'Messages of queues without any consumer, if its link has been down since this master began: they may wait for it; absent: none',
    ).exactOptional(),
    bytes: countSchema('Size of the headers and bodies of `messages`'),
    sinceMs: timestampSchema('Time at which the oldest of them was sent; null: there are none').nullable(),
  })
  .meta({ id: 'RemoteBacklog' });
export type RemoteBacklogView = Answer<typeof backlogSchema>;

export const handOverDoneSchema = z.object({
  done: z.literal(true),
  topics: countSchema('Topics and patterns that the broker durably wants'),
  warning: z.string().exactOptional().describe('Present if a limit has destroyed messages that waited for the broker'),
});
export type HandOverDone = Answer<typeof handOverDoneSchema>;
