import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { contentsSchema, done, queueAdminDone } from '@lockstep/api/schemas';
import { textKey, valueKey } from '@lockstep/config';
import { explainSelectorError, findDenied, parseSelector, Selector } from '@lockstep/core';
import { frameHeaders } from '@lockstep/node';
import type { ConfirmedLoss, QueueAdminRequest } from '@lockstep/node';

import { sendOutcome } from '../answers.ts';
import { numberFrom, queueName, inputOf, textInput, topicName } from '../inputs.ts';
import { remoteAddressOf } from '../login/require-login.ts';
import { invalidRequest } from '../problems.ts';
import { parseTargetQueue } from '../queue-names.ts';
import type { TypedServer } from '../typed-server.ts';
import { sees } from '../visible.ts';

const params = inputOf({ name: queueName });
const answers = { 200: queueAdminDone };

const target = valueKey(
  textKey('a queue'),
  'NAME or /queue/NAME of one queue, at most 255 bytes, without options, wildcards or a blank at the end',
  'Target queue',
  (value) => parseTargetQueue(String(value)) ?? undefined,
);

const selector = z
  .string({ error: 'must be text' })
  .check(({ value, issues }) => {
    const parsed = value.trim() === '' ? null : parseSelector(value);
    if (parsed === null || parsed instanceof Selector) return;
    issues.push({ code: 'custom', input: value, message: explainSelectorError(value, parsed) });
  })
  .transform((value) => (value.trim() === '' ? null : value))
  .describe('Move only messages that match, as in SUBSCRIBE');

const limitsQuery = inputOf({
  ignoreLimits: z
    .enum(['true', 'false'], { error: 'must be true or false' })
    .default('false')
    .describe('Also move the messages for which the target has no room. It may then destroy its oldest messages'),
});

function limitsOf({ ignoreLimits }: z.output<typeof limitsQuery>): { readonly ignoreLimits?: true } {
  return ignoreLimits === 'true' ? { ignoreLimits: true } : {};
}

const move = {
  summary: 'Move messages to another queue',
  description:
    'Unacknowledged messages stay, and so do those for which the target has no room. Moved messages keep their id, order, priority and headers.',
  params,
  querystring: limitsQuery,
  body: inputOf({
    to: target,
    selector: selector.nullable().default(null),
    count: z
      .int({ error: 'must be a whole number of at least 1' })
      .min(1, { error: 'must be a whole number of at least 1' })
      .nullable()
      .default(null)
      .describe('Maximum number of messages, the oldest first; null: all'),
  }),
  answers,
};

const contents = {
  summary: 'What a purge or a deletion would destroy',
  description: 'It changes nothing.',
  params,
  answers: { 200: contentsSchema },
};

/** The keys with which a request names the loss that its user has seen. */
const confirmedKeys = {
  through: numberFrom(
    0,
    Number.MAX_SAFE_INTEGER,
    '`through` of the queue’s `contents`: destroy no later message',
  ).optional(),
  messages: numberFrom(
    0,
    Number.MAX_SAFE_INTEGER,
    'With `through`: refuse the request (409) if it would destroy more messages',
  ).optional(),
};

type ConfirmedQuery = { readonly [Key in keyof typeof confirmedKeys]?: number | undefined };

const hasBothKeys = ({ through, messages }: ConfirmedQuery): boolean =>
  (through === undefined) === (messages === undefined);
const needsBothKeys = { error: 'through, messages: give both or neither' };

function confirmedBy({ through, messages }: ConfirmedQuery): { readonly confirmed?: ConfirmedLoss } {
  return through === undefined || messages === undefined ? {} : { confirmed: { through, messages } };
}

const purge = {
  summary: 'Delete all messages except unacknowledged ones',
  params,
  querystring: inputOf(confirmedKeys).refine(hasBothKeys, needsBothKeys),
  answers,
};

const messageParams = inputOf({ name: queueName, id: numberFrom(1, Number.MAX_SAFE_INTEGER, 'Id of the message') });
const removeOne = { summary: 'Delete one message, unless a consumer holds it', params: messageParams, answers };
const retryOne = {
  summary: 'Return one dead letter to its original queue',
  params: messageParams,
  querystring: limitsQuery,
  answers,
};
const retry = {
  summary: 'Return dead letters that are in the queue, or came from it, to their original queues',
  params,
  querystring: limitsQuery,
  answers,
};

const remove = {
  summary: 'Delete a queue with all its messages',
  description: 'With `through`, a queue that has later messages is not deleted (409).',
  params,
  querystring: inputOf({
    force: z
      .enum(['true', 'false'], { error: 'must be true or false' })
      .default('false')
      .describe('Delete the queue even if it has consumers'),
    ...confirmedKeys,
  }).refine(hasBothKeys, needsBothKeys),
  answers,
};

const summaries = {
  pause: 'Stop deliveries from the queue until it is resumed',
  resume: 'Resume deliveries from a paused queue',
} as const;

/**
 * Returns why the user may not create the destination, or null. `requireLogin` checks the other permissions. `create`
 * is checked here, because only the master knows whether an empty queue exists.
 */
async function explainMissingCreate(
  { access, node }: FastifyRequest,
  action: 'write' | 'moveTo',
  destination: string,
): Promise<string | null> {
  const denied = findDenied(access, [{ action, destination }]);
  if (denied?.denial.permission !== 'create') return null;
  return (await node.services.queueAdmin.queue(destination)) === null ? denied.reason : null;
}

/** Adds operations on queues. Every node accepts them and forwards them to the master. */
export function addQueueAdminRoutes(server: TypedServer): void {
  const runOperation = async (
    { node, access }: FastifyRequest,
    reply: FastifyReply,
    order: QueueAdminRequest,
  ): Promise<FastifyReply> => {
    return sendOutcome(reply, await node.services.queueAdmin.carryOut(order, (queue) => sees(access, queue)));
  };

  server.get('/api/v1/queues/:name/contents', { schema: contents }, async ({ params: { name }, node }, reply) => {
    const found = await node.services.queueAdmin.contents(name);
    if (found === null) return reply.code(503).send({ reason: 'no master answers: try again later' });
    const { through, ready, freedBytes, held } = found;
    return reply.send({ through, ready, freedBytes, held });
  });

  server.delete('/api/v1/queues/:name/messages', { schema: purge }, (request, reply) =>
    runOperation(request, reply, { type: 'purge', queue: request.params.name, ...confirmedBy(request.query) }),
  );

  server.delete('/api/v1/queues/:name/messages/:id', { schema: removeOne }, (request, reply) =>
    runOperation(request, reply, { type: 'delete-message', queue: request.params.name, id: request.params.id }),
  );

  server.post('/api/v1/queues/:name/messages/:id/retry', { schema: retryOne }, (request, reply) =>
    runOperation(request, reply, {
      type: 'retry-message',
      queue: request.params.name,
      id: request.params.id,
      ...limitsOf(request.query),
    }),
  );

  server.delete('/api/v1/queues/:name', { schema: remove }, (request, reply) =>
    runOperation(request, reply, {
      type: 'delete',
      queue: request.params.name,
      forced: request.query.force === 'true',
      ...confirmedBy(request.query),
    }),
  );

  server.post('/api/v1/queues/:name/move', { schema: move }, async (request, reply) => {
    const { body } = request;
    const queue = request.params.name;
    if (body.to === queue) return reply.code(400).send(invalidRequest(`to: the messages are already in ${queue}`));
    const reason = await explainMissingCreate(request, 'moveTo', body.to);
    if (reason !== null) return reply.code(403).send({ reason });
    return runOperation(request, reply, { type: 'move', queue, ...body, ...limitsOf(request.query) });
  });

  for (const type of ['pause', 'resume'] as const) {
    const schema = { summary: summaries[type], params, answers };
    server.post(`/api/v1/queues/:name/${type}`, { schema }, (request, reply) =>
      runOperation(request, reply, { type, queue: request.params.name }),
    );
  }

  server.post('/api/v1/queues/:name/retry', { schema: retry }, (request, reply) =>
    runOperation(request, reply, { type: 'retry', queue: request.params.name, ...limitsOf(request.query) }),
  );

  const all = { summary: 'Return all dead letters to their original queues', querystring: limitsQuery, answers };
  server.post('/api/v1/retry', { schema: all }, (request, reply) =>
    runOperation(request, reply, { type: 'retry', queue: null, ...limitsOf(request.query) }),
  );
}

const bodyLimit = 4 * 1024 * 1024;

const headers = z
  .record(
    z.string().refine((name) => !frameHeaders.includes(name), 'is set by the broker'),
    textInput,
    {
      error: (issue) =>
        // For an invalid header name, zod's own message would hide the reason.
        issue.code === 'invalid_key' ? issue.issues[0]?.message : 'must be an object with strings as values',
    },
  )
  .default({})
  .describe('Headers as in a SEND frame, with the same effects');

const message = inputOf({
  headers,
  body: textInput.optional(),
  bodyBase64: z
    .string({ error: 'must be base64' })
    .regex(/^[A-Za-z0-9+/]*={0,2}$/, 'must be base64')
    .optional()
    .describe('Binary body, instead of `body`'),
}).refine(({ body, bodyBase64 }) => body === undefined || bodyBase64 === undefined, {
  error: 'body, bodyBase64: use only one of them',
});

/**
 * Adds `POST /api/v1/queues/{name}/messages` and the same for topics. It sends a message like a client of this node.
 */
export function addPublishRoutes(server: TypedServer): void {
  for (const [kind, name] of [
    ['queue', queueName],
    ['topic', topicName],
  ] as const) {
    const schema = {
      summary: `Send a message to a ${kind}`,
      description: 'Sends it like a client of this node. Returns when the message is committed.',
      params: inputOf({ name }),
      body: message,
      answers: { 200: done },
    };
    server.post(`/api/v1/${kind}s/:name/messages`, { bodyLimit, schema }, async (request, reply) => {
      const reason = await explainMissingCreate(request, 'write', request.params.name);
      if (reason !== null) return reply.code(403).send({ reason });
      const { headers, body = '', bodyBase64 } = request.body;
      const publication = {
        destination: request.params.name,
        headers: Object.entries(headers),
        body: bodyBase64 === undefined ? Buffer.from(body) : Buffer.from(bodyBase64, 'base64'),
      };
      return sendOutcome(
        reply,
        await request.node.services.publisher.publish(publication, remoteAddressOf(request), request.access),
      );
    });
  }
}
