import { z } from 'zod';

import type { Answer } from './fields.ts';

const entrySchema = z.object({
  number: z.int().meta({ description: 'Place in `destinations`, from 1' }),
  match: z.string(),
});
export type PolicyEntry = Answer<typeof entrySchema>;

export const policySchema = z
  .object({
    entry: entrySchema.nullable().meta({ description: 'The first entry that matches; null: none does' }),
    keys: z.array(
      z.object({
        key: z.string().meta({ example: 'maxMessages' }),
        value: z
          .union([z.string(), z.number(), z.boolean(), z.array(z.string())])
          .meta({ description: 'Times in milliseconds, sizes in bytes' }),
        text: z.string().meta({ description: 'The value for people' }),
        entry: entrySchema.nullable().meta({ description: 'The entry that sets the value; null: it is the default' }),
      }),
    ),
  })
  .meta({ id: 'Policy', description: 'The policy in force on this node' });
export type PolicyInForce = Answer<typeof policySchema>;
