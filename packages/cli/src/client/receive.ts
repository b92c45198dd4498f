import { Lock } from '@rocicorp/lock';
import type { ReceivedMessage, SubscribeOptions } from '@lockstep/client';
import type { LoginFlags } from '@lockstep/config';
import { CommandError, exitCodes, onOutputEnd, printLine } from '@lockstep/platform/program';
import { NodeClock } from '@lockstep/platform';

import { clientFailure, connectClient, forEachMessage, parseCount, parseHeaders } from './client.ts';
import type { ClientOptions } from './client.ts';

export interface ReceiveFlags extends LoginFlags {
  readonly header: readonly string[];
  readonly count?: string;
  readonly follow?: boolean;
  readonly from?: string;
  readonly offsets?: boolean;
  readonly ack: string;
}

const ACK_MODES = ['auto', 'client', 'client-individual'] as const;
type Mode = (typeof ACK_MODES)[number];

function parseMode(text: string): Mode {
  const mode = ACK_MODES.find((name) => name === text);
  if (mode !== undefined) return mode;
  throw new CommandError(exitCodes.usage, `--ack: '${text}': must be one of ${ACK_MODES.join(', ')}`);
}

const AGE_UNITS_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

function parseStart(text: string): NonNullable<SubscribeOptions['from']> {
  if (text === 'first' || text === 'last' || text === 'next') return text;
  const [, kind, digits, unit] = /^(offset=|timestamp=)?(\d{1,15})([smhd])?$/.exec(text) ?? [];
  if (digits !== undefined && unit === undefined)
    return kind === 'timestamp=' ? new Date(Number(digits) * 1000) : Number(digits);
  if (unit !== undefined && kind === undefined)
    return new Date(Math.max(0, new NodeClock().wallMs() - Number(digits) * AGE_UNITS_MS[unit]!));
  if (/^\d{4}-\d\d-\d\d/.test(text) && Date.parse(text) >= 0) return new Date(text);
  const allowed = 'first, last, next, an offset, an age such as 10m, or a time such as 2026-12-24T18:00Z';
  throw new CommandError(exitCodes.usage, `--from: '${text}': must be ${allowed}`);
}

/** Prints each body on its own line, and acknowledges the message after it is printed. */
class Reception {
  readonly #countMax: number;
  readonly #mode: Mode;
  readonly #printsOffsets: boolean;
  readonly #onDone: (error: unknown) => void;
  #receivedCount = 0;
  /** Messages not yet printed and acknowledged. Acknowledgements overlap; the prefetch limits their number. */
  #pending = 0;
  readonly #output = new Lock();

  constructor(countMax: number, mode: Mode, printsOffsets: boolean, onDone: (error: unknown) => void) {
    this.#countMax = countMax;
    this.#mode = mode;
    this.#printsOffsets = printsOffsets;
    this.#onDone = onDone;
  }

  take(message: ReceivedMessage): void {
    // Messages beyond `--count` stay unacknowledged, so the broker keeps them.
    if (this.#receivedCount >= this.#countMax) return;
    this.#receivedCount += 1;
    this.#pending += 1;
    const place = isOfStream(message) ? 'offset' : 'message';
    if (place === 'offset' ? message.headers.get('gap') === 'true' : message.gap)
      process.stderr.write(`gap: messages may be missing before ${place} ${message.id}\n`);
    const line = this.#printsOffsets ? Buffer.concat([Buffer.from(`${message.id}\t`), message.body]) : message.body;
    this.#output
      .withLock(() => printLine(line))
      .then(() => this.#acknowledge(message))
      .then(() => {
        this.#pending -= 1;
        if (this.#pending === 0 && this.#receivedCount === this.#countMax) this.#onDone(null);
      }, this.#onDone);
  }

  async #acknowledge(message: ReceivedMessage): Promise<void> {
    if (this.#mode === 'auto') return;
    // If the ACK fails, the client has reconnected, and the broker delivers the message again. The message must not
    // count twice.
    if (!(await message.ack()) && !isOfStream(message)) this.#receivedCount -= 1;
  }
}

/**
 * Whether the message comes from a stream. After a reconnect, the client resumes behind such a message, whether it is
 * acknowledged or not.
 */
function isOfStream({ id, headers }: ReceivedMessage): boolean {
  return headers.get('x-stream-offset') === id;
}

/** Receives `--count` messages (default: one, or no limit with `--follow`), then ends. */
export async function receive(uri: string, destination: string, flags: ReceiveFlags): Promise<void> {
  const follow = flags.follow === true;
  const countMax = parseCount(flags.count, follow ? Infinity : 1);
  const mode = parseMode(flags.ack);
  const printsOffsets = flags.offsets === true;
  if (printsOffsets && flags.from === undefined)
    throw new CommandError(exitCodes.usage, '--offsets needs --from: only the messages of a stream have offsets');
  // Requests no more messages than needed, so that the others stay available to other consumers.
  const limitsPrefetch = Number.isFinite(countMax) && !flags.header.some((text) => text.startsWith('prefetch-count:'));
  const headers = parseHeaders(
    limitsPrefetch ? [...flags.header, `prefetch-count:${Math.min(countMax, 1000)}`] : flags.header,
  );
  const options = { ack: mode, headers, ...(flags.from !== undefined && { from: parseStart(flags.from) }) };
  await consume({ uri, login: flags, patient: follow }, destination, options, (finish) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => finish(null));
    const reception = new Reception(countMax, mode, printsOffsets, finish);
    return (message) => reception.take(message);
  });
}

/**
 * Subscribes, and returns when the client closes, the output ends or `finish` is called, with an error or null.
 * `createHandler` is called once the client is connected.
 */
async function consume(
  connection: ClientOptions,
  destination: string,
  subscription: SubscribeOptions,
  createHandler: (finish: (error: unknown) => void) => (message: ReceivedMessage) => void,
): Promise<void> {
  const { promise: finished, resolve: finish } = Promise.withResolvers<unknown>();
  const client = await connectClient({ ...connection, onClosed: finish });
  const onMessage = createHandler(finish);
  onOutputEnd(() => finish(null));
  try {
    const messages = await client.subscribe(destination, { ...subscription, prefetch: null });
    forEachMessage(messages, onMessage).catch(finish);
    const error = await finished;
    if (error !== null) throw error as Error;
  } catch (error) {
    throw clientFailure(error, connection.uri);
  } finally {
    await client.close();
  }
}

export interface BrowseFlags extends LoginFlags {
  readonly header: readonly string[];
  readonly count?: string;
}

/** Prints the bodies of the messages in a queue, at most `--count` of them, and leaves the messages there. */
export async function browse(uri: string, destination: string, flags: BrowseFlags): Promise<void> {
  const countMax = parseCount(flags.count, Infinity);
  const headers = [...parseHeaders(flags.header), ['browser', 'true'] as const];
  let receivedCount = 0;
  const output = new Lock();
  await consume({ uri, login: flags, patient: false }, destination, { headers }, (finish) => (message) => {
    const isEnd = message.headers.get('browser') === 'end';
    if (isEnd || receivedCount >= countMax) {
      void output.withLock(() => finish(null));
      return;
    }
    receivedCount += 1;
    // Acknowledging after printing limits how far the broker runs ahead of the output.
    const shown = output.withLock(async () => {
      await printLine(message.body);
      await message.ack();
    });
    shown.catch(finish);
  });
}
