import fs from 'node:fs';

import { pino } from 'pino';
import type { DestinationStream } from 'pino';

import { escapeControls, escapeControlsInJson, escapeControlsInLines } from '@lockstep/kernel';

export interface LogOutput {
  readonly stream: DestinationStream;
  /** Writes the buffered lines synchronously, just before the process exits. */
  flush(): void;
  /** Discards further lines, and removes the listeners that pino has added to the process. */
  close(): void;
}

/** Number of retries without progress after which the exiting process gives up on its reader; each waits 100 ms. */
const finalRetriesMax = 10;

/**
 * Writes the log to standard output asynchronously, so that a stalled reader does not stall the broker. A closed reader
 * does not end the process.
 */
export async function logOutput(pretty: boolean): Promise<LogOutput> {
  let retries = Infinity;
  const destination = pino.destination({ fd: 1, sync: false, retryEAGAIN: () => retries-- > 0 });
  destination.on('error', () => {});
  const flush = (): void => {
    const resetRetries = (): void => void (retries = finalRetriesMax);
    resetRetries();
    try {
      withoutEndlessRetries(() => destination.flushSync(), resetRetries);
    } catch {
      // The stream is not open yet, or has no reader. Without `destroy`, pino would try again and fail the process.
      destination.destroy();
    }
  };
  let isClosed = false;
  const output = (format: (line: string) => string): LogOutput => ({
    stream: {
      write: (line) => {
        if (!isClosed) destination.write(format(line));
      },
    },
    flush,
    close() {
      isClosed = true;
      // Standard output itself stays open.
      destination.destroy();
    },
  });
  if (!pretty) return output(escapeControlsInJson);
  const { prettyFactory } = await import('pino-pretty');
  const prettify = prettyFactory({
    colorize: process.stdout.isTTY === true && process.env['NO_COLOR'] === undefined,
    ignore: 'broker,node',
    singleLine: true,
    translateTime: 'SYS:HH:MM:ss.l',
  });
  return output((line) => prettifySafely(prettify, line));
}

/**
 * When a write fails because the reader has gone or the disk is full, `flushSync` repeats it for ever, and the process
 * would not end. `flushSync` calls `writeSync` of `node:fs`. So this function replaces `writeSync` by one that, after
 * such a failure, pretends to write the rest.
 */
function withoutEndlessRetries(flushSync: () => void, onProgress: () => void): void {
  const { writeSync } = fs;
  let isLost = false;
  const writeOrDrop = (fd: number, text: string): number => {
    try {
      if (!isLost) {
        const bytes = writeSync(fd, text);
        onProgress();
        return bytes;
      }
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The reader has stalled but is still there. pino retries the write as long as `retryEAGAIN` allows.
      if (code === 'EAGAIN' || code === 'EBUSY') throw error;
      isLost = true;
    }
    return Buffer.byteLength(text);
  };
  Object.assign(fs, { writeSync: writeOrDrop });
  try {
    flushSync();
  } finally {
    Object.assign(fs, { writeSync });
  }
}

/** Colour codes that `prettify` inserts. */
// oxlint-disable-next-line no-control-regex -- the pattern matches control characters
const colourCode = /(\u001B\[\d+m)/;

/** Escapes all control characters except the colour codes. `msg` is shown as text, other fields as JSON. */
function prettifySafely(prettify: (line: object) => string, line: string): string {
  const fields = JSON.parse(line) as { readonly msg?: string };
  const { msg = '' } = fields;
  return prettify({ ...fields, msg: escapeControls(msg) })
    .split(colourCode)
    .map((part, i) => (i % 2 === 1 ? part : escapeControlsInLines(part)))
    .join('');
}
