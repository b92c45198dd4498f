import type { FastifyReply } from 'fastify';
import { NodeClock } from '@lockstep/platform';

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
