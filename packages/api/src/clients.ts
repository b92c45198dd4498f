import { z } from 'zod';

import { topicNamed } from '@lockstep/kernel';

import type { Answer } from './fields.ts';
import { countSchema, nodeIdSchema, timestampSchema } from './fields.ts';

const waiting = {
  waitingMessages: countSchema(
    'Messages of a topic that wait because the prefetch limit is reached, or the lag of the readers of a stream',
  ),
  waitingBytes: countSchema('Size of the waiting messages'),
  droppedMessages: countSchema('Messages dropped because too many waited'),
};

const rate = (what: string): z.ZodNumber => z.number().describe(`${what} per second, over the last 5 s`);

// The lists of topics that single nodes send each other lack the rates.
const rates = {
  inPerSecond: rate('Messages from clients').exactOptional(),
  outPerSecond: rate('Messages to clients').exactOptional(),
};

const activity = {
  transport: z.enum(['tcp', 'websocket']).exactOptional(),
  tls: z.boolean().exactOptional(),
  protocol: z.string().exactOptional().describe('`stomp`, or `openwire` for a JMS client'),
  stompVersion: z.string().exactOptional().describe('Absent for a JMS client').meta({ example: '1.2' }),
  clientId: z.string().exactOptional().describe('The `client-id` of its CONNECT; absent: none'),
  ageMs: countSchema('Time since the client connected').exactOptional(),
  ...rates,
  sendsTo: z
    .array(z.object({ destination: z.string(), perSecond: rate('Messages') }))
    .exactOptional()
    .describe('Up to 10 destinations to which the client sends, the busiest first'),
  waitsFor: z
    .array(z.string())
    .exactOptional()
    .describe('Up to 10 destinations for which its SENDs wait; absent: none'),
  isEnded: z
    .boolean()
    .exactOptional()
    .describe('With `ended=true`: the row adds up the ended connections of one user and machine'),
};

/** What a connection does. */
export type ConnectionActivity = Answer<z.ZodObject<typeof activity>>;

export const connectionSchema = z
  .object({
    id: z.string().describe('Session id, as in CONNECTED'),
    node: nodeIdSchema('Node that serves the connection'),
    client: z.string().meta({ description: 'Address of the client', example: '127.0.0.1:50412' }),
    user: z.string().nullable(),
    host: z.string().exactOptional().describe('Its virtual host; absent: the default one'),
    groups: z
      .array(z.string())
      .exactOptional()
      .describe('Up to 100 groups of the user; only for administrators and for that user'),
    moreGroups: countSchema('Number of further groups').exactOptional(),
    subscriptions: countSchema('Subscriptions of this connection'),
    unsettled: countSchema('Messages delivered and not yet acknowledged or returned'),
    unsentBytes: countSchema('Bytes that the client has not read yet'),
    ...activity,
  })
  .meta({ id: 'Connection' });
export type ConnectionView = Answer<typeof connectionSchema>;

export const subscriptionSchema = z
  .object({
    destination: z.string(),
    connection: z.string().describe('Id of the connection'),
    subscription: z.int().describe('Number of the subscription within its connection'),
    node: nodeIdSchema('Node that serves the connection'),
    client: z.string(),
    unsettled: countSchema('Messages delivered and not yet acknowledged or returned'),
    offset: countSchema('For the reader of a stream: the offset at which it continues').exactOptional(),
    ...waiting,
  })
  .meta({ id: 'Subscription' });
export type SubscriptionView = Answer<typeof subscriptionSchema>;

export const topicSchema = z
  .object({
    name: z.string().meta({ example: topicNamed('prices') }),
    consumers: countSchema('Number of subscriptions'),
    queues: countSchema('Queues and durable subscriptions that collect its messages; absent: none').exactOptional(),
    queuedMessages: countSchema('Messages in those `queues`, apart from streams; absent: none').exactOptional(),
    queuedBytes: countSchema('Size of the `queuedMessages`').exactOptional(),
    ...rates,
    ...waiting,
  })
  .meta({ id: 'Topic' });
export type TopicView = Answer<typeof topicSchema>;

export const topicDropSchema = z
  .object({
    topic: z.string().meta({ example: topicNamed('prices') }),
    reason: z.enum(['displaced', 'expired', 'dropped']),
    cause: z.enum([
      'backlog-limit',
      'time-to-live',
      'rejected',
      'disconnected',
      'queue-full',
      'link-full',
      'link-down',
      'link-refused',
    ]),
    messages: countSchema('Messages that were missed, once for each subscriber'),
    lastMs: timestampSchema('Time of the latest one'),
    text: z.string().describe('The cause and its remedy, for people'),
  })
  .meta({ id: 'TopicDrop' });
export type TopicDropView = Answer<typeof topicDropSchema>;
