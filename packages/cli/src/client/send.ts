import { createReadStream, fstatSync, openSync, readFileSync } from 'node:fs';
import type { Readable } from 'node:stream';

import type { LoginFlags } from '@lockstep/config';
import { CommandError, exitCodes, printError, printText } from '@lockstep/platform/program';

import { clientFailure, connectClient, parseCount, parseHeaders } from './client.ts';

/** Maximum number of SEND frames that wait for their receipts. */
const inFlightMax = 256;
const carriageReturn = 13;

export interface SendFlags extends LoginFlags {
  readonly header: readonly string[];
  readonly count?: string;
  readonly file?: string;
  readonly lines?: boolean;
}

function readBodies(texts: readonly string[], file: string | undefined): readonly Buffer[] {
  if (file === undefined) return texts.length === 0 ? [Buffer.alloc(0)] : texts.map((text) => Buffer.from(text));
  if (texts.length > 0) throw new CommandError(exitCodes.usage, '--file: use either a file or bodies, not both');
  try {
    // 0 is standard input.
    return [readFileSync(file === '-' ? 0 : file)];
  } catch (error) {
    throw new CommandError(exitCodes.usage, `--file: ${(error as Error).message}`, error);
  }
}

/**
 * Yields the lines without their ends (LF or CRLF). They stay bytes, because they need not be UTF-8.
 * @throws CommandError
 */
async function* readLines(input: Readable): AsyncGenerator<Buffer, void> {
  let parts: Buffer[] = [];
  try {
    for await (const chunk of input as AsyncIterable<Buffer>) {
      let from = 0;
      for (let end = chunk.indexOf('\n'); end !== -1; from = end + 1, end = chunk.indexOf('\n', from)) {
        const line = Buffer.concat([...parts, chunk.subarray(from, end)]);
        parts = [];
        yield line.at(-1) === carriageReturn ? line.subarray(0, -1) : line;
      }
      if (from < chunk.length) parts.push(chunk.subarray(from));
    }
  } catch (error) {
    throw new CommandError(exitCodes.usage, `--lines: ${(error as Error).message}`, error);
  }
  if (parts.length > 0) yield Buffer.concat(parts);
}

function openLines(texts: readonly string[], { file = '-', count }: SendFlags): Readable {
  if (texts.length > 0 || count !== undefined)
    throw new CommandError(exitCodes.usage, '--lines: each line is sent once, so give no body and no --count');
  try {
    return file === '-' ? process.stdin : createReadStream('', { fd: openSync(file, 'r') });
  } catch (error) {
    throw new CommandError(exitCodes.usage, `--file: ${(error as Error).message}`, error);
  }
}

/**
 * Whether standard input is a pipe, a socket or a file with content. Reads nothing from it, because the input may
 * belong to a loop of the shell, or never end.
 */
function hasRedirectedInput(): boolean {
  const input = fstatSync(0);
  return input.isFIFO() || input.isSocket() || (input.isFile() && input.size > 0);
}

const unreadInput =
  'lockstep: standard input is not read, so the message is empty: add `--file -` to send the input as one message, or `--lines` to send each line';

function* repeat(bodies: readonly Buffer[], count: number): Generator<Buffer, void> {
  for (let round = 0; round < count; round += 1) yield* bodies;
}

/** Sends the messages, and returns when the broker has confirmed each of them with a receipt. */
export async function send(
  uri: string,
  destination: string,
  texts: readonly string[],
  flags: SendFlags,
): Promise<void> {
  const count = parseCount(flags.count, 1);
  const headers = parseHeaders(flags.header);
  const input = flags.lines === true ? openLines(texts, flags) : null;
  const bodies = input === null ? readBodies(texts, flags.file) : [];
  if (input === null && texts.length === 0 && flags.file === undefined && hasRedirectedInput()) printError(unreadInput);
  const client = await connectClient({ uri, login: flags, patient: false });
  let [sent, acknowledged] = [0, 0];
  const errors: unknown[] = [];
  const inFlight = new Set<Promise<void>>();
  const fail = (error: unknown): void => {
    errors.push(error);
    // Stops reading, so that the command does not wait for a next line that may take long to come.
    input?.destroy();
  };
  try {
    for await (const body of input === null ? repeat(bodies, count) : readLines(input)) {
      if (errors.length > 0) break;
      sent += 1;
      const confirmed: Promise<void> = client
        .send(destination, body, { headers })
        .then(() => void (acknowledged += 1), fail)
        .finally(() => inFlight.delete(confirmed));
      inFlight.add(confirmed);
      if (inFlight.size >= inFlightMax) await inFlight.values().next().value;
    }
  } catch (error) {
    errors.push(error);
  }
  await Promise.all(inFlight);
  await client.close();
  const [error] = errors;
  if (error !== undefined) {
    const failure = error instanceof CommandError ? error : clientFailure(error, uri);
    const total = input === null ? count * bodies.length : sent;
    const progress = total === 1 ? '' : ` (${acknowledged} of ${total} messages were acknowledged)`;
    throw new CommandError(failure.exitCode, failure.message.replace(/$/m, progress), error);
  }
  printText(
    `${acknowledged} ${acknowledged === 1 ? 'message' : 'messages'} sent to ${destination}, acknowledged by the broker`,
  );
}
