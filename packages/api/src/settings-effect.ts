import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema } from './fields.ts';

const text = z.string().describe('For people');

const entry = (description: string): z.ZodType<string | null> => z.string().nullable().describe(description);

const policyChange = z.object({
  oldEntry: entry('`match` of the entry that applies before the change; null: none'),
  newEntry: entry('The same after the change'),
  count: countSchema('Queues and durable subscriptions with these entries'),
  queues: z.array(z.string()).describe('The names of the first ten'),
  keys: z.array(
    z.object({
      key: z.string().meta({ example: 'maxMessages' }),
      old: z.string().meta({ description: 'The value in force, with its unit', example: 'no limit' }),
      new: z.string().meta({ example: '10 messages' }),
      isNotInherited: z.boolean().describe('The old entry sets the key, and the new one has the default'),
      text,
    }),
  ),
  text,
});
export type PolicyChange = Answer<typeof policyChange>;

const loss = z.object({
  queue: z.string(),
  key: z.string().meta({ description: 'The key that causes the loss', example: 'maxMessages' }),
  present: countSchema('Messages in the queue'),
  destroyed: countSchema('Those that are destroyed'),
  deadLettered: countSchema('Those that become dead letters'),
  isConditional: z
    .boolean()
    .describe('It happens only if the queue stays unused, the messages expire or age, or a delivery fails'),
  text,
});
export type MessageLoss = Answer<typeof loss>;

const accessChange = z.object({
  kind: z
    .enum(['disconnected', 'link', 'filter', 'refused', 'redirected', 'monitor', 'full'])
    .describe(
      '`disconnected`, `link`: at once. `filter`: other brokers may destroy messages that wait for the link. `refused`, `redirected`: at the next CONNECT. `monitor`: it gets fewer metrics. `full`: a host is at a new limit.',
    ),
  user: entry('Null: without a login, or no user is concerned'),
  sentHost: entry('`host` in CONNECT, or the virtual host that is full'),
  link: entry('The name of the link'),
  count: countSchema('For `disconnected`, the number of connections; otherwise 1'),
  reason: text,
  text,
});
export type AccessChange = Answer<typeof accessChange>;

const sideEffect = z.object({
  kind: z
    .enum(['right', 'key', 'unreached'])
    .describe(
      '`right`: groups lose rights. `key`: destinations lose keys of their policy. `unreached`: a new entry matches destinations to which an earlier entry applies.',
    ),
  groups: z.array(z.string()).describe('The first 50 groups; `*`: all that the entries do not name'),
  keys: z.array(z.string()).describe('The rights, or the keys of the policy'),
  destinations: z.array(z.string()).describe('The first ten names and patterns; empty: a whole host, or the broker'),
  text,
});
export type SideEffect = Answer<typeof sideEffect>;

export const effectSchema = z.object({
  queues: countSchema('Queues that get another policy or other permissions'),
  clients: countSchema(
    'Connected clients that are disconnected, lose a permission, or cannot connect to their host again',
  ),
  disconnected: countSchema('Those that are disconnected'),
  aliases: z
    .array(z.string())
    .describe(
      'Values of `host` that clients have sent for the default host, and that are refused unless they become aliases',
    ),
  access: z
    .object({ items: z.array(accessChange), count: countSchema('Number of effects, listed or not') })
    .describe('The first 50 effects on clients, links and monitoring tools'),
  destroyed: countSchema('Present messages that the change destroys, without conditional losses'),
  deadLettered: countSchema('Present messages that it makes dead letters, without conditional losses'),
  isEstimate: z.boolean().describe('Too many messages are concerned, or the master has not answered'),
  policies: z
    .object({ items: z.array(policyChange), count: countSchema('Number of changes, listed or not') })
    .describe('Changes of the policy in force: the 20 with the most queues'),
  losses: z
    .object({ items: z.array(loss), count: countSchema('Number of losses, listed or not') })
    .describe('Queues that lose messages: the 20 largest losses'),
  sideEffects: z
    .object({ items: z.array(sideEffect), count: countSchema('Number of side effects, listed or not') })
    .describe('The first 50 things that the change takes away from groups and destinations, or fails to give them'),
  takesAway: z.boolean().describe('Whether it has `sideEffects` or `losses`, so that a person should confirm it'),
  examined: z.string().exactOptional().describe('What `clients` is based on, if users, permissions or hosts change'),
  text,
});
export type SettingsEffect = Answer<typeof effectSchema>;
