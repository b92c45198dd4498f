import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import type { NodeId } from '@lockstep/kernel';
import type { Page, QueueAdminResult } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';

/** Schema of a number of items or bytes. */
export function countSchema(description: string): z.ZodType<number> {
  return z.int().min(0).describe(description);
}

export function timestampSchema(description: string): z.ZodType<number> {
  return z.number().describe(`${description}; milliseconds since the epoch`);
}

/** Schema of a text with a narrower type than is validated: an id, or a code of a set that can grow. */
export function textSchema<Text extends string>(description: string): z.ZodType<Text> {
  return z.string().describe(description) as unknown as z.ZodType<Text>;
}

export function nodeIdSchema(description: string): z.ZodType<NodeId> {
  return textSchema<NodeId>(description);
}

/** The operation succeeded. Refusals are reported as `problem`. */
export const done: z.ZodType<{ readonly done: true }> = z.object({ done: z.literal(true) }).meta({ id: 'Done' });

export const queueAdminDone: z.ZodType<Extract<QueueAdminResult, { done: true }>> = z
  .object({
    done: z.literal(true),
    messages: countSchema('Number of affected messages'),
    warning: z
      .string()
      .exactOptional()
      .describe('Present if a named queue was unknown, or a retry has left dead letters.'),
    remains: z.literal(true).exactOptional().describe('A deleted queue still collects its topics; `warning` says why'),
  })
  .meta({ id: 'DoneWithMessages' });

/** Error answer of the API (RFC 9457). */
export const problem: z.ZodType = z
  .object({
    type: z.literal('about:blank'),
    title: z.string(),
    status: z.int(),
    detail: z.string().describe('Cause and remedy'),
    reason: z.string().exactOptional().describe('Same as `detail`'),
    done: z.literal(false).exactOptional().describe('Present if the request was for a change'),
    why: z
      .enum(['refused', 'not-found', 'busy', 'outdated', 'no-leader', 'unknown'])
      .exactOptional()
      .describe('unknown: the change may have taken effect, completely or in part'),
    messages: countSchema('Number of messages affected before the error').exactOptional(),
    revision: countSchema('With `outdated`: the latest revision of the settings').exactOptional(),
    differences: z
      .array(z.object({}).loose())
      .exactOptional()
      .describe('With `outdated`: the changes since the base revision'),
    loss: z
      .object({})
      .loose()
      .exactOptional()
      .describe('With `outdated`: the present loss, which exceeds `acceptedLoss`'),
  })
  .meta({ id: 'Problem' });

/** Header with the members that did not answer, separated by commas. The list is then incomplete. */
export const missingMembersHeader = 'lockstep-missing';

const refusalCodes = {
  refused: 400,
  'not-found': 404,
  busy: 409,
  interrupted: 409,
  outdated: 409,
  'no-leader': 503,
  unknown: 504,
} as const;

type Outcome = { readonly done: true } | { readonly done: false; readonly why: keyof typeof refusalCodes };

/** Answers a change. `refusedCode` is for routes whose refusals depend on the broker's state, and not on the request. */
export function sendOutcome(
  reply: FastifyReply,
  outcome: Outcome,
  refusedCode: number = refusalCodes.refused,
): FastifyReply {
  if (outcome.done) return reply.send(outcome);
  return reply.code(outcome.why === 'refused' ? refusedCode : refusalCodes[outcome.why]).send(outcome);
}

/** Schema of a complete list, or of a page if the request asks for one. */
export function listAnswer<Row>(row: z.ZodType<Row>): z.ZodType<readonly Row[] | Page<Row>> {
  const page = z.object({
    items: z.array(row),
    matched: countSchema('Rows on all pages that match the search'),
    next: z.string().nullable().describe('Value of `after` for the next page; null: this is the last page'),
  });
  return z.union([z.array(row), page]);
}

const rowsPerSlice = 2000;

/** Divides the rows that are `isVisible` into pages. */
export function* inSlices<Row>(rows: readonly Row[], isVisible: (row: Row) => boolean = () => true): Generator<Row[]> {
  for (let from = 0; from < rows.length; from += rowsPerSlice)
    yield rows.slice(from, from + rowsPerSlice).filter(isVisible);
}

/** Encodes a complete list as JSON, one page in each turn of the event loop. */
export function streamList(
  pages: AsyncIterable<readonly object[]> | Iterable<readonly object[]>,
): ReadableStream<string> {
  const clock = new NodeClock();
  async function* encode(): AsyncGenerator<string, void> {
    let before = '[';
    for await (const items of pages) {
      await new Promise<void>((resolve) => clock.atNextTurn(resolve));
      if (items.length === 0) continue;
      yield before + JSON.stringify(items).slice(1, -1);
      before = ',';
    }
    yield before === '[' ? '[]' : ']';
  }
  return ReadableStream.from(encode());
}
