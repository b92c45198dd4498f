import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { idKey as idLeaf, reachableAddressKey } from '@lockstep/config';
import type { BrokerId, NodeId } from '@lockstep/kernel';
import type { MasterWait, MembersAnswer, NodeRole, NodeStatus, Readiness } from '@lockstep/node';
import type { MemberChangeResult } from '@lockstep/raft-log';

import { countSchema, timestampSchema, nodeIdSchema, textSchema, done, sendOutcome } from '../answers.ts';
import { requireJson } from '../guards.ts';
import { flagInput, inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const role: z.ZodType<NodeRole> = z
  .enum(['master', 'slave', 'candidate', 'learner', 'witness', 'standby', 'replaced'])
  .meta({ id: 'Role' });

const waiting: z.ZodType<MasterWait> = z
  .object({
    clients: countSchema('Connections that wait'),
    forMs: countSchema('Time without a reachable master, in milliseconds'),
    closedInMs: z
      .number()
      .nullable()
      .describe('Time until they are disconnected, in milliseconds; null: they are disconnected'),
  })
  .meta({ id: 'MasterWait', description: 'Clients of the node that wait for a master' });

const member = {
  id: nodeIdSchema('Id of the node'),
  address: z.string().meta({ description: 'Address for the other members', example: '127.0.0.1:61619' }),
  role,
  matchIndex: z.int().nullable().describe('Last log entry of the member; null: unknown to this node'),
  lagEntries: z.int().nullable().describe('Log entries that the member lacks'),
  lagSeconds: z.number().exactOptional().describe('How far a standby member is behind in time'),
  alive: z
    .boolean()
    .nullable()
    .describe('Whether the member is reachable. In a confirmed list of members: it has answered since the request'),
};

const part = z
  .enum(['voter', 'learner', 'witness', 'joining', 'leaving', 'standby'])
  .describe('Role in the membership');

const masterTerm = z.object({
  node: nodeIdSchema('Master of the term'),
  term: z.int(),
  sinceMs: timestampSchema('Start of its mastership'),
  endedMs: timestampSchema('End of its mastership; null: it is still the master').nullable(),
  why: z.string().nullable().describe('Reason for the end'),
});

const resourceUse = z.object({ used: z.number(), max: z.number() });
const usage = z.object({
  memory: resourceUse.describe('Resident bytes, and the memory of the container or the machine'),
  heap: resourceUse.describe('Bytes of the JavaScript heap'),
  files: resourceUse.nullable().describe('Open files and sockets; null: unknown, or without a limit'),
  uptimeMs: countSchema('Time since the process started'),
});

const membersSchema: z.ZodType<MembersAnswer> = z
  .object({
    by: nodeIdSchema('Node that answered'),
    confirmed: z.boolean().describe('Whether the answer is from the master, after it confirmed its leadership'),
    members: z.array(
      z.object({
        ...member,
        part,
        obstacle: z.string().exactOptional().describe('Why the member cannot take part, with a remedy'),
        version: z.string().exactOptional().describe('Version of the member’s program, if it reports it'),
        usage: usage.exactOptional().describe('What the member’s process uses, if it reports it'),
        consoleUrl: z.string().exactOptional().describe('Address of the member’s console, if it reports one'),
      }),
    ),
    masters: z.array(masterTerm).exactOptional().describe('Masters that the running nodes have seen, the newest first'),
  })
  .meta({ id: 'Members' });

export const nodeStatusSchema: z.ZodType<NodeStatus> = z
  .object({
    broker: textSchema<BrokerId>('The logical broker'),
    node: nodeIdSchema('Node that answered'),
    role,
    master: nodeIdSchema('Current master; null: unknown').nullable(),
    term: z.int(),
    commitIndex: z.int().describe('Last committed log entry'),
    lastIndex: z.int(),
    members: z.array(z.object(member)),
    version: z.string(),
    featureLevel: z
      .object({
        inUse: countSchema('Feature level of the broker'),
        supported: countSchema('Highest level of this node’s version'),
        heldBy: z.array(nodeIdSchema('Member that keeps the level from rising')),
      })
      .exactOptional(),
    connections: countSchema('Client connections of this node'),
    producers: z
      .object({
        held: countSchema('Connections with a blocked frame'),
        parkedBytes: countSchema('Size of blocked frames that were already read'),
        holds: countSchema('Number of times that a connection was blocked'),
        refused: z.record(z.string(), z.int()).describe('Refused SEND and COMMIT frames, by the code of the reason'),
      })
      .describe('Flow control and refusals for clients of this node'),
    droppedReplies: countSchema(
      'Messages dropped because the client of their temporary queue had disconnected or was unreachable',
    ),
    failover: z.string().describe('URI with which clients can connect to any node'),
    disk: z
      .object({
        ownBytes: countSchema('Size of this node’s data'),
        freeBytes: countSchema('Free space on the file system of the data'),
        totalBytes: countSchema('Size of that file system'),
        storeBytes: countSchema('Size of the waiting messages in the journal').exactOptional(),
        softLimitBytes: countSchema('`journal.softLimitBytes`; null: 80 % of the file system')
          .nullable()
          .exactOptional(),
        hardLimitBytes: countSchema('`journal.hardLimitBytes`; null: 90 % of the file system')
          .nullable()
          .exactOptional(),
      })
      .nullable(),
    masters: z.array(masterTerm).describe('Masters since this node started, as seen by it, the newest first'),
    takeover: z
      .object({
        number: countSchema('Counts the takeovers of the broker'),
        position: countSchema('Last log entry that the takeover has kept'),
      })
      .exactOptional()
      .describe('The takeover that has made or replaced the site of this node'),
    waiting: waiting.exactOptional(),
  })
  .meta({ id: 'Status' });

export const readinessSchema: z.ZodType<Readiness & { readonly role: NodeRole | null }> = z
  .object({
    ready: z.boolean(),
    role: role.nullable(),
    reason: z.string().describe('Explanation'),
    waiting: waiting.exactOptional(),
  })
  .meta({ id: 'Readiness' });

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
  answers: {
    200: z.object({
      done: z.literal(true),
      changed: z.boolean().describe('False without `yes`'),
      planned: z.boolean(),
      leader: nodeIdSchema('The new master. Before a planned switch: the member with the longest log'),
      position: countSchema('Last log entry that the new master has'),
      reachedMs: timestampSchema('The new master has all that was committed until this time; null: unknown').nullable(),
      lacking: countSchema(
        'Messages up to `position` that the new master has not received or has lost; null: unknown',
      ).nullable(),
      members: z.array(nodeIdSchema('Member of the site that takes over')).readonly(),
      former: z.array(nodeIdSchema('Member of the other site')).readonly(),
      ahead: z.array(nodeIdSchema('Member with later entries, which it sets aside')).readonly().optional(),
    }),
  },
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
