import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';

import type { SettingsHistoryItem } from '@lockstep/api';
import {
  adoptionResultSchema,
  changeResultSchema,
  documentDescription,
  historyItemSchema,
  settingsViewSchema,
} from '@lockstep/api/schemas';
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
import type { ChangeRequest, SettingsDocument, SettingsPorts } from '@lockstep/config';
import { hashUnlessSame } from '@lockstep/security';

import { sendOutcome } from '../answers.ts';
import { acceptedLossInput, countInput, flagInput, inputOf, objectInput, textInput } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';

const document = objectInput.describe(documentDescription);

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
  answers: { 200: settingsViewSchema },
};

const history = {
  summary: 'The latest revisions of the settings, newest first',
  answers: { 200: z.array(historyItemSchema) },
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
  answers: { 200: changeResultSchema },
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
  answers: { 200: changeResultSchema },
};

const adopt = {
  summary: 'Copy the entries of a configuration file into the settings of the broker',
  body: inputOf({
    document: objectInput.optional().describe('The entries. Default: those in the file of the node that answers.'),
    ...changeOptions,
  }),
  answers: { 200: adoptionResultSchema },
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
