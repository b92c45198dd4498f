import type { FastifySchemaCompiler } from 'fastify';
import { z } from 'zod';
import type { SettingsLoss } from '@lockstep/api';
import { lossSchema } from '@lockstep/api/schemas';
import { matchingKey, textKey, valueKey } from '@lockstep/config';
import { readCursor } from '@lockstep/node';
import type { ListQuery } from '@lockstep/node';

import { parseQueueName, parseTopicName } from './queue-names.ts';

/** Schema of an object without other keys, so that a misspelt key is reported instead of ignored. */
export function inputOf<const Shape extends z.core.$ZodLooseShape>(shape: Shape): z.ZodObject<Shape, z.core.$strict> {
  const known = Object.keys(shape).join(', ');
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `${issue.keys.join(', ')}: unknown key; known keys: ${known}`
        : 'the body: must be an object',
  });
}

/**
 * Validates the input of a request and passes the parsed values to its handler. Errors name the key and the allowed
 * values.
 */
export const checkInput: FastifySchemaCompiler<z.ZodType> = ({ schema }) => {
  return (given: unknown) => {
    // The body may be omitted if all its keys are optional.
    const { data, error } = schema.safeParse(given ?? {});
    if (error === undefined) return { value: data };
    const { path, message } = error.issues[0]!;
    return { error: new Error([...path.map(String), message].join(': ')) };
  };
};

export const textInput: z.ZodString = z.string({ error: 'must be a string' });
export const countInput: z.ZodInt = z.int({ error: 'must be a whole number' }).min(0, { error: 'must be at least 0' });
export const objectInput: z.ZodType<Record<string, unknown>> = z.record(z.string(), z.unknown(), {
  error: 'must be an object',
});
/** False unless it is given. */
export const flagInput: z.ZodType<boolean> = z.boolean({ error: 'must be true or false' }).default(false);

const oneQueue = 'NAME or /queue/NAME of one queue';
const oneTopic = 'NAME or /topic/NAME of one topic';

/** Parses to the canonical name. */
export const queueName: z.ZodType<string> = valueKey(
  textKey(oneQueue),
  oneQueue,
  'A queue',
  (given) => parseQueueName(String(given)) ?? undefined,
);

/** Parses to the canonical name. */
export const topicName: z.ZodType<string> = valueKey(
  textKey(oneTopic),
  oneTopic,
  'A topic',
  (given) => parseTopicName(String(given)) ?? undefined,
);

/** Returns the schema of a number in a query, where all values are texts. */
export function numberFrom(min: number, max: number, description: string): z.ZodType<number> {
  const allowed = max === Number.MAX_SAFE_INTEGER ? `a number from ${min} on` : `a number from ${min} to ${max}`;
  return valueKey(textKey(allowed).meta({ type: 'integer' }), allowed, description, (given) => {
    const value = /^\d{1,16}$/.test(String(given)) ? Number(given) : NaN;
    return value >= min && value <= max ? value : undefined;
  });
}

/** Sort fields of each list; the first is the default. */
const sortFields: Readonly<Record<'queues' | 'topics' | 'subscriptions' | 'connections', readonly string[]>> = {
  queues: [
    'name',
    'depth',
    'bytes',
    'consumers',
    'unsettled',
    'topic',
    'inPerSecond',
    'outPerSecond',
    'growth',
    'oldestAgeMs',
    'work',
  ],
  topics: ['name', 'consumers', 'waitingMessages', 'waitingBytes', 'droppedMessages', 'inPerSecond', 'outPerSecond'],
  subscriptions: [
    'destination',
    'connection',
    'node',
    'client',
    'unsettled',
    'waitingMessages',
    'waitingBytes',
    'droppedMessages',
  ],
  connections: [
    'id',
    'node',
    'client',
    'user',
    'subscriptions',
    'unsettled',
    'unsentBytes',
    'inPerSecond',
    'outPerSecond',
    'ageMs',
  ],
};

const rowsMax = 1000;
const rowsDefault = 100;
const searchLengthMax = 1000;

function pageKeys(list: keyof typeof sortFields) {
  const fields = sortFields[list];
  return {
    limit: numberFrom(1, rowsMax, `Rows per page (default: ${rowsDefault})`).optional(),
    after: matchingKey(
      'the `next` of the previous page',
      (given) => readCursor(given) !== null,
      'Start of the page',
    ).optional(),
    search: matchingKey(
      `a text of at most ${searchLengthMax} characters`,
      (given) => given.length <= searchLengthMax,
      'Only rows that contain each of these words in a name, client or user; ignores case',
    ).optional(),
    sort: matchingKey(
      `one of ${fields.join(', ')}, with a leading - for descending order`,
      (given) => fields.includes(given.replace(/^-/, '')),
      `Sort field (default: ${fields[0]})${fields.includes('growth') ? '; `growth` is `inPerSecond` minus `outPerSecond`, and `work` is the due messages plus the recent failures of a failing queue' : ''}`,
    ).optional(),
  };
}

function toListQuery(
  list: keyof typeof sortFields,
  values: z.output<z.ZodObject<ReturnType<typeof pageKeys>>>,
): ListQuery {
  const { limit = rowsDefault, after = null, search = '', sort = sortFields[list][0]! } = values;
  const descending = sort.startsWith('-');
  return { limit, after, search, sort: descending ? sort.slice(1) : sort, descending };
}

/**
 * Schema of the query that selects a page. Parses to null when the request has no parameters, and the answer is the
 * complete list.
 */
export function listQuery(list: keyof typeof sortFields): z.ZodType<ListQuery | null> {
  return inputOf(pageKeys(list)).transform((values) =>
    Object.keys(values).length === 0 ? null : toListQuery(list, values),
  );
}

/** Like `listQuery`, for connections. */
export const connectionListQuery: z.ZodType<ListQuery | null> = inputOf({
  ...pageKeys('connections'),
  ended: matchingKey(
    'true',
    (given) => given === 'true',
    '`true` lists instead the producers whose connections have ended in the last seconds',
  ).optional(),
}).transform((values) =>
  Object.keys(values).length === 0
    ? null
    : { ...toListQuery('connections', values), ...(values.ended !== undefined && { ended: true }) },
);

/** Like `listQuery`, for queues. Their policies cost a search for each row, so a request must ask for them. */
export const queueListQuery: z.ZodType<{ readonly page: ListQuery; readonly hasPolicies: boolean } | null> = inputOf({
  ...pageKeys('queues'),
  with: matchingKey('policy', (given) => given === 'policy', '`policy` adds `policyMatch` to each row').optional(),
  emptied: matchingKey(
    'true',
    (given) => given === 'true',
    '`true` adds the queues that have been emptied, as far as the broker remembers them',
  ).optional(),
}).transform((values) =>
  Object.keys(values).length === 0
    ? null
    : {
        page: { ...toListQuery('queues', values), ...(values.emptied !== undefined && { withEmptied: true }) },
        hasPolicies: values.with === 'policy',
      },
);

const loss = lossSchema.shape;

export const acceptedLossInput: z.ZodOptional<z.ZodType<SettingsLoss>> = inputOf({
  destroyed: countInput.describe(loss.destroyed.description!),
  deadLettered: countInput.describe(loss.deadLettered.description!),
  queues: z.array(textInput, { error: 'must be a list' }).optional().describe(loss.queues.description!),
})
  .optional()
  .describe('`loss` of a dry run: refuse the change (409, with `loss`) if it removes more messages');
