import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { done, membersSchema, takeoverDoneSchema } from '@lockstep/api/schemas';
import { idKey as idLeaf, reachableAddressKey } from '@lockstep/config';
import type { NodeId } from '@lockstep/kernel';
import type { MemberChangeResult } from '@lockstep/raft-log';

import { sendOutcome } from '../answers.ts';
import { requireJson } from '../guards.ts';
import { flagInput, inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const answers = { 200: done };
const params = inputOf({ id: z.string().describe('Id of a node') });

const list = { summary: 'The nodes of the broker', answers: { 200: membersSchema } };

const add = {
  summary: 'Add a node, or change the address of a stopped member',
  description: 'Returns when the change is committed; the new member catches up after that.',
  body: inputOf({
    id: idLeaf('Id of the node'),
    address: reachableAddressKey('Address for the other members'),
    witness: flagInput.describe('Votes, but stores no messages'),
    standby: flagInput.describe('Receives the log at a second site, but never votes and serves no clients'),
  }),
  answers,
};

const remove = {
  summary: 'Remove a node',
  params: inputOf({ id: z.string().describe('Id of a node, or the ids of nodes that leave together, with commas') }),
  answers,
};
const promote = { summary: 'Make a learner a voter when it has caught up', params, answers };

const transfer = {
  summary: 'Transfer mastership',
  body: inputOf({
    to: z
      .string({ error: 'must be the id of a node' })
      .nullable()
      .default(null)
      .describe('The new master; null: the most suitable node'),
  }),
  answers,
};

const takeover = {
  summary: 'Make the standby members the broker',
  description: 'Only a standby member accepts this. Returns when its site has a master.',
  body: inputOf({
    yes: flagInput.describe(
      'Take over; unless `planned`, this confirms that the first site is stopped. False: change nothing',
    ),
    planned: flagInput.describe('Both sites run, and exchange their roles'),
    without: z
      .array(idLeaf('Id of a node'), { error: 'must be a list of ids of nodes' })
      .default([])
      .describe('Standby members that cannot be reached; they are not members afterwards'),
  }),
  answers: { 200: takeoverDoneSchema },
};

/** Adds the routes for members. Every node accepts them and asks the master. */
export function addMemberRoutes(server: TypedServer): void {
  server.get('/api/v1/members', { schema: list }, ({ node }) => node.members());

  server.post('/api/v1/members', { schema: add }, ({ body: { id, standby, ...rest }, node }, reply) =>
    sendResult(reply, node.changeMembers({ type: 'add', id: id as NodeId, ...rest, ...(standby ? { standby } : {}) })),
  );

  server.delete('/api/v1/members/:id', { schema: remove }, ({ params: { id: ids }, node }, reply) => {
    const [id, ...others] = ids.split(',') as [NodeId, ...NodeId[]];
    return sendResult(reply, node.changeMembers({ type: 'remove', id, ...(others.length > 0 && { others }) }));
  });

  server.post(
    '/api/v1/members/:id/promote',
    { preValidation: requireJson, schema: promote },
    ({ params: { id }, node }, reply) => sendResult(reply, node.changeMembers({ type: 'promote', id: id as NodeId })),
  );

  server.post('/api/v1/transfer', { schema: transfer }, ({ body: { to }, node }, reply) =>
    sendResult(reply, node.transfer(to as NodeId | null)),
  );
  server.post('/api/v1/takeover', { schema: takeover }, async ({ body, node }, reply) => {
    const { yes, planned } = body;
    const result = await node.takeOver({ confirmed: yes, planned, without: [...new Set(body.without as NodeId[])] });
    const outcome = result.done ? { ...result, changed: yes, planned } : result;
    return sendOutcome(reply, outcome, 409);
  });
}

async function sendResult(reply: FastifyReply, change: Promise<MemberChangeResult>): Promise<FastifyReply> {
  const result = await change;
  return sendOutcome(reply, result.done ? { done: true } : result);
}
