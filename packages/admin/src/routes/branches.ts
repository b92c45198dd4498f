import { z } from 'zod';
import { branchSchema } from '@lockstep/api/schemas';

import { sendOutcome } from '../answers.ts';
import { inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const listBranches = { summary: 'Unfinished XA branches, the oldest first', answers: { 200: z.array(branchSchema) } };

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
