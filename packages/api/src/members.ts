import { z } from 'zod';

import type { BrokerId } from '@lockstep/kernel';

import type { Answer } from './fields.ts';
import { countSchema, nodeIdSchema, textSchema, timestampSchema } from './fields.ts';

const role = z.enum(['master', 'slave', 'candidate', 'learner', 'witness', 'standby', 'replaced']).meta({ id: 'Role' });
export type NodeRole = Answer<typeof role>;

const waiting = z
  .object({
    clients: countSchema('Connections that wait'),
    forMs: countSchema('Time without a reachable master, in milliseconds'),
    closedInMs: z
      .number()
      .nullable()
      .describe('Time until they are disconnected, in milliseconds; null: they are disconnected'),
  })
  .meta({ id: 'MasterWait', description: 'Clients of the node that wait for a master' });
export type MasterWait = Answer<typeof waiting>;

const member = {
  id: nodeIdSchema('Id of the node'),
  address: z.string().meta({ description: 'Address for the other members', example: '127.0.0.1:61619' }),
  role,
  matchIndex: z.int().nullable().describe('Last log entry of the member; null: unknown to this node'),
  lagEntries: z.int().nullable().describe('Log entries that the member lacks'),
  // The master reports the age of the oldest entry that the member lacks. The member itself reports the time since it
  // last knew that it had all entries.
  lagSeconds: z.number().exactOptional().describe('How far a standby member is behind in time'),
  alive: z
    .boolean()
    .nullable()
    .describe('Whether the member is reachable. In a confirmed list of members: it has answered since the request'),
  paused: z.literal(true).exactOptional().describe('Its disk was full, and it has not caught up since'),
};
const memberStatus = z.object(member);
export type ClusterMemberStatus = Answer<typeof memberStatus>;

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
export type MasterTerm = Answer<typeof masterTerm>;

const resourceUse = z.object({ used: z.number(), max: z.number() });
export type ResourceUse = Answer<typeof resourceUse>;

const usage = z.object({
  memory: resourceUse.describe('Resident bytes, and the memory of the container or the machine'),
  heap: resourceUse.describe('Bytes of the JavaScript heap'),
  files: resourceUse.nullable().describe('Open files and sockets; null: unknown, or without a limit'),
  uptimeMs: countSchema('Time since the process started'),
});
export type NodeUsage = Answer<typeof usage>;

export const membersSchema = z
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
export type MembersAnswer = Answer<typeof membersSchema>;
export type MemberWithRole = MembersAnswer['members'][number];

export const nodeStatusSchema = z
  .object({
    broker: textSchema<BrokerId>('The logical broker'),
    node: nodeIdSchema('Node that answered'),
    role,
    master: nodeIdSchema('Current master; null: unknown').nullable(),
    term: z.int(),
    commitIndex: z.int().describe('Last committed log entry'),
    lastIndex: z.int(),
    members: z.array(memberStatus),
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
export type NodeStatus = Answer<typeof nodeStatusSchema>;
export type ProducersStatus = NodeStatus['producers'];
export type JournalUsage = NonNullable<NodeStatus['disk']>;

export const readinessSchema = z
  .object({
    ready: z.boolean(),
    role: role.nullable(),
    reason: z.string().describe('Explanation'),
    waiting: waiting.exactOptional(),
  })
  .meta({ id: 'Readiness' });
export type ReadinessView = Answer<typeof readinessSchema>;

export const takeoverDoneSchema = z.object({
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
});
export type TakeoverDone = Answer<typeof takeoverDoneSchema>;
