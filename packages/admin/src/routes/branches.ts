import { z } from 'zod';
import type { XaBranchView } from '@lockstep/node';

import { countSchema, sendOutcome, timestampSchema } from '../answers.ts';
import { inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const amounts = z.array(z.object({ destination: z.string(), messages: countSchema('Number of messages') })).readonly();

const branch: z.ZodType<XaBranchView> = z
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

const listBranches = { summary: 'Unfinished XA branches, the oldest first', answers: { 200: z.array(branch) } };

const ofOneBranch = {
  params: inputOf({ id: z.string().meta({ description: 'Id of the branch in the list' }) }),
  answers: { 200: z.object({ done: z.literal(true) }) },
};
const description = 'Its transaction manager gets a heuristic outcome.';
const commitBranch = { summary: 'Commit a prepared XA branch', description, ...ofOneBranch };
const rollBackBranch = { summary: 'Roll a prepared XA branch back', description, ...ofOneBranch };
const forgetBranch = { summary: 'Forget a decision that no transaction manager will ask for', ...ofOneBranch };

/** Adds the routes for XA branches. Every node accepts them and forwards decisions to the master. */
export function addBranchRoutes(server: TypedServer): void {
  server.get('/api/v1/xa', { schema: listBranches }, async ({ node }) => node.services.branches.list());

  server.post('/api/v1/xa/:id/commit', { schema: commitBranch }, async ({ params: { id }, node }, reply) =>
    sendOutcome(reply, await node.services.branches.decide({ id, action: 'commit' })),
  );

  server.post('/api/v1/xa/:id/rollback', { schema: rollBackBranch }, async ({ params: { id }, node }, reply) =>
    sendOutcome(reply, await node.services.branches.decide({ id, action: 'rollBack' })),
  );

  server.delete('/api/v1/xa/:id', { schema: forgetBranch }, async ({ params: { id }, node }, reply) =>
    sendOutcome(reply, await node.services.branches.decide({ id, action: 'forget' })),
  );
}
