import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema, timestampSchema } from './fields.ts';

const amounts = z.array(z.object({ destination: z.string(), messages: countSchema('Number of messages') })).readonly();

export const branchSchema = z
  .object({
    id: z.string().meta({ description: 'Id of the branch in this broker' }),
    xid: z.string().meta({ description: 'Format id, global id and branch qualifier; the last two in hexadecimal' }),
    user: z.string().nullable().meta({ description: 'The login that has prepared it; null: none' }),
    clientId: z.string().nullable().meta({ description: 'Client id of that connection; null: none' }),
    state: z.enum(['prepared', 'revived', 'committed', 'rolled-back']).meta({
      description:
        '`revived`: it may have been committed before a restore or a takeover. `committed`, `rolled-back`: an operator has decided it, and its manager has not learnt that yet',
    }),
    preparedMs: timestampSchema('Time of its preparation'),
    received: amounts.meta({ description: 'The messages that it has acknowledged' }),
    sent: amounts.meta({ description: 'The messages that its commit sends' }),
  })
  .meta({ id: 'XaBranch' });
export type XaBranchView = Answer<typeof branchSchema>;
