import { z } from 'zod';
import { encodeText } from '@lockstep/kernel';
import type { Backup } from '@lockstep/node';

import { sendOutcome } from '../answers.ts';
import { refuseCrossOriginRequests, requireJson } from '../guards.ts';
import { inputOf } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const backupSchema = {
  summary: 'All messages of the broker',
  description:
    'Lines of JSON in the format of `lockstep export`. The header `lockstep-from` names the node that made the copy: a slave, if there is one.',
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
    id: z
      .string({ error: 'must be a string' })
      .min(8, { error: 'must have at least 8 characters' })
      .max(100, { error: 'must have at most 100 characters' })
      .meta({ description: 'Id of the import: any unique text' }),
    number: z.int({ error: 'must be a whole number' }).min(0, { error: 'must be at least 0' }).meta({
      description: 'Number of the block, starting at 0',
    }),
    text: z.string({ error: 'must be a string' }).meta({ description: 'Lines of the export; can be empty' }),
    last: z
      .boolean({ error: 'must be true or false' })
      .default(false)
      .meta({ description: 'Whether this is the last block; must not be set on the first one' }),
  }),
  answers: {
    200: z.object({
      done: z.literal(true),
      messages: z.int().meta({ description: 'Number of messages received so far' }),
    }),
  },
};

/** Adds the routes for backups and imports. Every node accepts them, and forwards imports to the master. */
export function addBackupRoutes(server: TypedServer): void {
  server.get(
    '/api/v1/backup',
    { preValidation: refuseCrossOriginRequests, schema: backupSchema },
    async ({ node }, reply) => {
      const backup = await node.services.backups.begin();
      if (backup === null) return reply.code(503).send({ reason: 'no master answers: try again later' });
      return reply
        .type('application/jsonl')
        .header('lockstep-from', backup.from)
        .send(ReadableStream.from(encodeBackup(backup)));
    },
  );

  const options = {
    preValidation: [refuseCrossOriginRequests, requireJson],
    bodyLimit: blockBytesMax,
    schema: importSchema,
  };
  server.post('/api/v1/import', options, async ({ body, node }, reply) =>
    sendOutcome(reply, await node.services.imports.take(body)),
  );
}
