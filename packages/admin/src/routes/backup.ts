import { z } from 'zod';
import { blockAnswerSchema } from '@lockstep/api/schemas';
import { changeSettings, matchingKey, SettingsRefusal } from '@lockstep/config';
import type { SettingsPorts } from '@lockstep/config';
import { encodeText } from '@lockstep/kernel';
import { comparedAtOnceMax } from '@lockstep/node';
import type { Backup } from '@lockstep/node';

import { sendOutcome } from '../answers.ts';
import { refuseCrossOriginRequests } from '../guards.ts';
import { acceptedLossInput, countInput, flagInput, inputOf, objectInput, textInput } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const backupSchema = {
  summary: 'All messages of the broker',
  description:
    'Lines of JSON in the format of `lockstep export`. The header `lockstep-from` names the node that made the copy: a slave, if there is one.',
  querystring: z.object({
    state: matchingKey(
      'true or false',
      (given) => given === 'true' || given === 'false',
      'true: also the saved state, which `lockstep restore` reads',
    ).optional(),
    queue: matchingKey(
      'the full name of a queue',
      () => true,
      'Only the messages of this queue, such as /queue/orders',
    ).optional(),
  }),
  answers: { 200: z.string().meta({ contentMediaType: 'application/jsonl' }) },
};

/** If the backup fails, the last line contains the reason. No complete export ends with such a line. */
async function* encodeBackup({ blocks }: Backup): AsyncGenerator<Uint8Array, void> {
  try {
    for await (const { text } of blocks) yield encodeText(text);
  } catch (error) {
    yield encodeText(`${JSON.stringify({ lockstep: 'broken', reason: (error as Error).message })}\n`);
  }
}

/** Maximum size of a request. A line contains a complete message, whose text can be twice as long in JSON. */
const blockBytesMax = 300 * 1024 * 1024;

const importSchema = {
  summary: 'Import the messages of an export, block by block, in one transaction',
  description:
    'Like `lockstep import FILE`. Blocks consist of complete lines from `lockstep backup`, and are sent in order. The messages become visible together, when the last block is answered. A block without an answer can be sent again.',
  body: inputOf({
    id: textInput
      .min(8, { error: 'must have at least 8 characters' })
      .max(100, { error: 'must have at most 100 characters' })
      .describe('Id of the import: any unique text'),
    number: countInput.describe('Number of the block, starting at 0'),
    text: textInput.describe('Lines of the export; can be empty'),
    last: flagInput.describe('Whether this is the last block; must not be set on the first one'),
    reconciliation: textInput.optional().describe('Set by `lockstep reconcile` in its first block'),
    settings: inputOf({
      document: objectInput,
      allowOpen: flagInput,
      acceptedLoss: acceptedLossInput,
    })
      .optional()
      .describe('In the last block: replaces the settings of the broker just before the messages become visible'),
  }),
  answers: { 200: blockAnswerSchema },
};

function listOf<Item extends z.ZodType>(item: Item): z.ZodArray<Item> {
  return z
    .array(item, { error: 'must be a list' })
    .max(comparedAtOnceMax, { error: `must have at most ${comparedAtOnceMax} items` });
}

const comparisonSchema = {
  summary: 'What the broker has of the messages of a lost site',
  description: 'For `lockstep reconcile`, which asks before it imports. It changes nothing.',
  body: inputOf({
    query: inputOf({
      shared: countInput,
      queues: listOf(textInput),
      ids: listOf(inputOf({ destination: textInput, id: textInput, timestampMs: countInput })),
      messages: listOf(inputOf({ queue: textInput, position: countInput })),
      topics: listOf(textInput),
    })
      .optional()
      .describe('Queues, duplicate ids, messages and topics to look up'),
  }),
  answers: {
    200: z.object({
      done: z.literal(true),
      basis: z.looseObject({}).nullable().describe('Without `query`: the past of the broker'),
      answers: z.looseObject({}).nullable().describe('A list for each list of `query`'),
    }),
  },
};

/** Adds the routes for backups and imports. Every node accepts them, and forwards imports to the master. */
export function addBackupRoutes(server: TypedServer, ports: SettingsPorts | undefined): void {
  server.get(
    '/api/v1/backup',
    { preValidation: refuseCrossOriginRequests, schema: backupSchema },
    async ({ node, query }, reply) => {
      const backup = await node.services.backups.begin({ state: query.state === 'true', queue: query.queue });
      if (backup === null) return reply.code(503).send({ reason: 'no master answers: try again later' });
      return reply
        .type('application/jsonl')
        .header('lockstep-from', backup.from)
        .send(ReadableStream.from(encodeBackup(backup)));
    },
  );

  const options = { bodyLimit: blockBytesMax, schema: importSchema };
  server.post('/api/v1/import', options, async ({ body: { settings, ...block }, node, access }, reply) => {
    const { imports } = node.services;
    if (settings === undefined) return sendOutcome(reply, await imports.take(block));
    // One request changes the settings and ends the import, because the new settings may lock out the user who would
    // send a second request.
    try {
      if (!block.last || ports === undefined)
        throw new SettingsRefusal('refused', 'settings: only the last block can have them');
      const { document, allowOpen, acceptedLoss } = settings;
      const request = {
        kind: 'document',
        edit: () => document,
        author: access.user,
        dryRun: false,
        allowOpen,
        acceptedLoss,
      } as const;
      const change = await changeSettings(node, ports, request);
      const outcome = await imports.take(block);
      const more = outcome.done ? { settings: change } : { reason: `${outcome.reason}; the settings are in force` };
      return await sendOutcome(reply, { ...outcome, ...more });
    } catch (error) {
      if (!(error instanceof SettingsRefusal)) throw error;
      // The settings were refused, so the import must not take effect. An invalid line makes the master abort it now,
      // so that the next import need not wait for this one.
      await imports.take({ ...block, text: 'refused' });
      const refusal = { done: false, why: error.why, reason: `${error.message}: nothing was imported` } as const;
      return sendOutcome(reply, refusal);
    }
  });
  server.post('/api/v1/import/comparison', { ...options, schema: comparisonSchema }, async ({ body, node }, reply) =>
    sendOutcome(reply, await node.services.comparisons.compare(body.query ?? null)),
  );
}
