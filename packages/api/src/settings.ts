import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema, timestampSchema } from './fields.ts';
import { effectSchema } from './settings-effect.ts';

/** The stored messages that a change removes at once. A dry run returns it, and the confirmed change has it as its limit. */
export const lossSchema = z.strictObject({
  destroyed: countSchema('Present messages that are destroyed'),
  deadLettered: countSchema('Present messages that become dead letters'),
  queues: z.array(z.string()).optional().describe('The queues that lose them; absent: any'),
});
export type SettingsLoss = Answer<typeof lossSchema>;

const texts = (description: string): z.ZodType<readonly string[]> => z.array(z.string()).describe(description);

export const documentDescription =
  'The keys `users`, `permissions`, `destinations`, `exchanges`, `links`, `hosts` and `virtualHosts` of the configuration file';

const historyItem = z.object({
  revision: countSchema('0: the broker has no settings'),
  atMs: timestampSchema('Time of the change'),
  author: z.string().nullable().describe('The user who made it; null: no login was required'),
  changes: texts('The differences to the revision before, as text'),
});

export const historyItemSchema = historyItem.meta({ id: 'SettingsRevision' });
export type SettingsHistoryItem = Answer<typeof historyItemSchema>;

export const settingsViewSchema = historyItem
  .extend({
    document: z.record(z.string(), z.unknown()).describe(documentDescription),
    confirmed: z.boolean().describe('False: no master has answered, and this is the copy of the node'),
    localUsers: texts('Users in the configuration of the node that answers. They win by name.'),
    localKeys: texts('Keys that the configuration of this node sets. They apply while the document lacks them.'),
  })
  .meta({ id: 'Settings' });
export type SettingsView = Answer<typeof settingsViewSchema>;

const result = z.object({
  done: z.literal(true),
  revision: countSchema('The new revision, or else the latest one'),
  changed: z.boolean().describe('False for a dry run, and if there are no differences'),
  differences: z.array(
    z.object({
      change: z.enum(['added', 'removed', 'changed']),
      section: z.string(),
      name: z.string().nullable().describe('`name` or `match` of the entry; null: the whole section'),
      details: z.string(),
    }),
  ),
  effect: effectSchema,
  loss: lossSchema.describe('The value for `acceptedLoss` that limits the change to this effect'),
  warnings: texts('Entries that never apply, and other probable mistakes'),
  needsAllowOpen: z.boolean().describe('Whether the change is refused without `allowOpen`'),
  overrides: z
    .array(z.object({ node: z.string(), users: texts('Local users'), keys: texts('Keys that apply again') }))
    .describe('The nodes whose own configuration overrides the change'),
  pending: texts('Members that have not confirmed the new revision. They get it when they catch up.'),
});

export const changeResultSchema = result.meta({ id: 'SettingsChange' });
export type ChangeResult = Answer<typeof changeResultSchema>;
export type Difference = ChangeResult['differences'][number];
export type FileOverride = ChangeResult['overrides'][number];

export const adoptionResultSchema = result.extend({
  keys: texts('The keys to delete from the files of the nodes'),
  secrets: z
    .array(z.object({ name: z.string(), key: z.string(), variable: z.string() }))
    .describe('Secrets that each node needs in `secrets` or in the variable, before the keys are deleted'),
});
export type AdoptionResult = Answer<typeof adoptionResultSchema>;

const importLimitSchema = z.object({
  queue: z.string(),
  messages: countSchema('Messages that do not fit'),
  limit: z.string().describe('The key of the policy, with its value'),
  effect: z
    .enum(['left-out', 'destroys', 'dead-letters', 'refuses'])
    .describe('left-out: they are not imported; refuses: they stay, and the queue takes no new ones'),
});
export type ImportLimit = Answer<typeof importLimitSchema>;

export const blockAnswerSchema = z.object({
  done: z.literal(true),
  messages: z.int().describe('Number of messages received so far'),
  limits: z
    .array(importLimitSchema)
    .optional()
    .describe('After the last block: the queues whose limits the import has met'),
  settings: changeResultSchema.optional(),
});
export type BlockAnswer = Answer<typeof blockAnswerSchema>;
