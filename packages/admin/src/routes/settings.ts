import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';

import {
  addAliases,
  adoptEntries,
  changeSettings,
  checkDocument,
  configJsonSchema,
  documentCharactersMax,
  documentOf,
  editAlias,
  editEntry,
  nameSecrets,
  passwordOf,
  pickDocument,
  secretVariable,
  SettingsRefusal,
} from '@lockstep/config';
import type {
  AdoptionResult,
  ChangeRequest,
  ChangeResult,
  SettingsDocument,
  SettingsHistoryItem,
  SettingsPorts,
  SettingsView,
} from '@lockstep/config';
import { hashUnlessSame } from '@lockstep/security';

import { acceptedLossInput, effectSchema, lossSchema } from '../effect-schema.ts';
import { sendOutcome, countSchema, timestampSchema } from '../answers.ts';
import { countInput, flagInput, inputOf, objectInput, textInput } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const texts = (description: string): z.ZodType<readonly string[]> => z.array(z.string()).describe(description);
const document = objectInput.describe(
  'The keys `users`, `permissions`, `destinations`, `exchanges`, `links`, `hosts` and `virtualHosts` of the configuration file',
);

const historyItem = z.object({
  revision: countSchema('0: the broker has no settings'),
  atMs: timestampSchema('Time of the change'),
  author: z.string().nullable().describe('The user who made it; null: no login was required'),
  changes: texts('The differences to the revision before, as text'),
});

const view: z.ZodType<SettingsView> = historyItem
  .extend({
    document,
    confirmed: z.boolean().describe('False: no master has answered, and this is the copy of the node'),
    localUsers: texts('Users in the configuration of the node that answers. They win by name.'),
    localKeys: texts('Keys that the configuration of this node sets. They apply while the document lacks them.'),
  })
  .meta({ id: 'Settings' });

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
export const changed: z.ZodType<ChangeResult> = result.meta({ id: 'SettingsChange' });

const changeOptions = {
  baseRevision: countInput
    .optional()
    .describe('Refuse the change (409, with `differences`) unless this is the latest revision'),
  acceptedLoss: acceptedLossInput,
  dryRun: flagInput.describe('Check the change, and return its differences and effect, but do not make it'),
  force: flagInput.describe('Allow a change that removes a virtual host with its messages'),
  allowOpen: flagInput.describe('Allow a change that removes the last user, all permissions or all settings'),
};

const read = {
  summary: 'The settings of the broker',
  description: 'With the hashes of passwords.',
  querystring: inputOf({
    revision: z.coerce
      .number({ error: 'must be a whole number' })
      .pipe(countInput)
      .optional()
      .describe('Default: the latest'),
  }),
  answers: { 200: view },
};

const history = {
  summary: 'The latest revisions of the settings, newest first',
  answers: { 200: z.array(historyItem.meta({ id: 'SettingsRevision' })) },
};

const keys = {
  summary: 'The JSON Schema of the settings, for forms and editors',
  answers: { 200: z.record(z.string(), z.unknown()) },
};

const replace = {
  summary: 'Replace the settings of the broker',
  description: 'The new revision is in force on all reachable nodes when the answer arrives.',
  body: inputOf({
    document,
    withLinks: flagInput.describe('Also change the links of a broker that was restored under another id'),
    ...changeOptions,
  }),
  answers: { 200: changed },
};

const edit = {
  summary: 'Change one user, permission, policy, exchange, link, virtual host or alias',
  body: inputOf({
    section: z
      .enum(['users', 'permissions', 'destinations', 'exchanges', 'links', 'virtualHosts', 'hosts'], {
        error: 'must be users, permissions, destinations, exchanges, links, virtualHosts or hosts',
      })
      .describe('`hosts`: the aliases of the default host'),
    name: textInput.describe('`name` or `match` of the entry'),
    host: textInput
      .optional()
      .describe('The present `host` of a permission, policy or exchange; `/`: the default host'),
    action: z
      .enum(['add', 'change', 'set', 'remove'], { error: 'must be add, change, set or remove' })
      .describe('`add` needs a new entry, `change` and `remove` an existing one; `set` takes either'),
    values: objectInput.default({}).describe('The keys to set; null removes a key. Other keys stay.'),
    password: textInput
      .min(1, { error: 'must not be empty' })
      .optional()
      .describe('For a user: the password itself, of which the node stores a hash'),
    aliases: z
      .array(textInput, { error: 'must be a list' })
      .default([])
      .describe('Aliases of the default host to add in the same revision, such as `effect.aliases` of a dry run'),
    position: countInput
      .optional()
      .describe('Index of the entry in its list. By default a new pattern goes before the first one that covers it.'),
    ...changeOptions,
  }),
  answers: { 200: changed },
};

const adopt = {
  summary: 'Copy the entries of a configuration file into the settings of the broker',
  body: inputOf({
    document: objectInput.optional().describe('The entries. Default: those in the file of the node that answers.'),
    ...changeOptions,
  }),
  answers: {
    200: result.extend({
      keys: texts('The keys to delete from the files of the nodes'),
      secrets: z
        .array(z.object({ name: z.string(), key: z.string(), variable: z.string() }))
        .describe('Secrets that each node needs in `secrets` or in the variable, before the keys are deleted'),
    }) satisfies z.ZodType<AdoptionResult>,
  },
};

function describeRevision(one: {
  revision: number;
  atMs: number;
  author: string;
  changes: string;
}): SettingsHistoryItem {
  const { revision, atMs, author, changes } = one;
  return { revision, atMs, author: author === '' ? null : author, changes: changes === '' ? [] : changes.split('\n') };
}

/** Adds the routes for the settings of the broker. Every node accepts them and forwards changes to the master. */
export function addSettingsRoutes(server: TypedServer, ports: SettingsPorts): void {
  server.get('/api/v1/settings', { schema: read }, async ({ query, node }, reply) => {
    const { value, confirmed } = await node.services.settings.read(query.revision ?? null);
    if (value === null)
      return reply
        .code(404)
        .send({ reason: `there is no revision ${query.revision}: see \`lockstep settings history\`` });
    const { security, localKeys } = ports.local();
    const localUsers = security.users.map(({ name }) => name);
    return reply.send({ ...describeRevision(value), document: documentOf(value), confirmed, localUsers, localKeys });
  });

  server.get('/api/v1/settings/schema', { schema: keys }, () => {
    const { $schema, properties } = configJsonSchema();
    return { $schema, type: 'object', properties: pickDocument(properties as SettingsDocument) };
  });

  server.get('/api/v1/settings/history', { schema: history }, async ({ node }) =>
    (await node.services.settings.history()).value.map(describeRevision),
  );

  const change = async (
    { node, access }: FastifyRequest,
    reply: FastifyReply,
    request: Omit<ChangeRequest, 'author'>,
    more: object = {},
  ): Promise<unknown> => {
    try {
      return { ...(await changeSettings(node, ports, { ...request, author: access.user })), ...more };
    } catch (error) {
      if (!(error instanceof SettingsRefusal)) throw error;
      const refusal = { done: false, why: error.why, reason: error.message, ...error.details } as const;
      return sendOutcome(reply, refusal);
    }
  };
  const options = { bodyLimit: 2 * documentCharactersMax };

  server.post('/api/v1/settings', { ...options, schema: replace }, (request, reply) =>
    change(request, reply, { ...request.body, kind: 'document', edit: () => request.body.document }),
  );

  server.post('/api/v1/settings/entries', { ...options, schema: edit }, (request, reply) => {
    const body = { ...request.body, host: request.body.host ?? request.namedHost };
    const editOne = async (old: SettingsDocument): Promise<SettingsDocument> => {
      const { section } = body;
      if (section === 'hosts') return editAlias(old, body);
      if (body.password === undefined) return editEntry(old, { ...body, section });
      const password = await hashUnlessSame(body.password, passwordOf(old, body.name));
      return editEntry(old, { ...body, section, values: { ...body.values, password } });
    };
    return change(request, reply, {
      ...body,
      kind: 'entry',
      edit: async (old) => addAliases(await editOne(old), body.aliases),
    });
  });

  server.post('/api/v1/settings/adopt', { ...options, schema: adopt }, (request, reply) => {
    const { body } = request;
    const named = nameSecrets(pickDocument(body.document ?? ports.local().fileEntries()));
    const secrets = named.secrets.map(({ name, path }) => ({
      name,
      key: path.join('.'),
      variable: secretVariable(name),
    }));
    const adoptChecked = (old: SettingsDocument): SettingsDocument => {
      checkDocument(named.document);
      return adoptEntries(old, named.document);
    };
    const more = { keys: Object.keys(named.document), secrets };
    return change(request, reply, { ...body, kind: 'adoption', edit: adoptChecked }, more);
  });
}
