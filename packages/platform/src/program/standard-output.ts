import { randomBytes } from 'node:crypto';
import { fstatSync, rmSync, writeFileSync } from 'node:fs';
import { open, rename, unlink } from 'node:fs/promises';

import { decodeText, encodeText, escapeControlsInJson, escapeControlsInLines, escapeControls } from '@lockstep/kernel';

import { CommandError, exitCodes } from './exit-codes.ts';

/**
 * Handles errors of standard output; call it once. A closed reader (`| head`) is not a failure and does not interrupt
 * work in progress; a full disk is a failure.
 */
export function watchStandardOutput(): void {
  process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
    if (code === 'EPIPE') return;
    console.error(`lockstep: cannot write to standard output: ${message}`);
    process.exitCode = exitCodes.failed;
  });
  process.stderr.on('error', () => {});
}

/** Calls `ended` when standard output is closed. For commands that only write to it. */
export function onOutputEnd(ended: () => void): void {
  process.stdout.once('error', ended);
}

/** Prints text, or JSON from `jsonText`, with control characters escaped for the terminal. */
export function printText(text: string): void {
  console.log(escapeControlsInLines(text));
}

/** Like `printText`, but for standard error. */
export function printError(text: string): void {
  console.error(escapeControlsInLines(text));
}

/** Returns one line of JSON with control characters escaped. */
export function jsonText(value: unknown): string {
  return escapeControlsInJson(JSON.stringify(value));
}

/**
 * Writes the bytes and a line feed. On a terminal, control characters are escaped. Never resolves when writing fails:
 * see `onOutputEnd`.
 */
export function printLine(bytes: Uint8Array): Promise<void> {
  const output = process.stdout.isTTY ? encodeText(escapeControlsInLines(decodeText(bytes))) : bytes;
  return new Promise((resolve) => {
    process.stdout.write(Buffer.concat([output, Buffer.from('\n')]), (error) => {
      if (error === null || error === undefined) resolve();
    });
  });
}

/**
 * Tells whether a command writes its file to standard output, which the name `-` means. Messages then go to standard
 * error. @throws CommandError if that is a terminal, which would change the bytes
 */
export function isStandardOutput(file: string): boolean {
  if (file !== '-') return false;
  if (!process.stdout.isTTY) return true;
  const advice = 'redirect it to a file (with `kubectl exec` and `docker run`, omit -t)';
  throw new CommandError(exitCodes.usage, `standard output is a terminal: ${advice}`);
}

/** Writes the data unchanged. Rejects when not all of it can be written. */
export async function writeOutput(data: string | Uint8Array): Promise<void> {
  const { fd } = process.stdout;
  // If a disk becomes full during a write to a file, `process.stdout` reports no error for the missing part.
  if (fstatSync(fd).isFile()) return writeFileSync(fd, data);
  await new Promise<void>((resolve, reject) => {
    process.stdout.write(data, (error) => (error ? reject(error) : resolve()));
  });
}

/** Creates a file that only its owner can read, and that appears when it is complete and on disk. */
export async function writeOutputFile<T>(
  path: string,
  fill: (write: (text: string) => Promise<void>) => Promise<T>,
): Promise<T> {
  // The temporary name is random, because another command may be writing the same file, or may have been killed and
  // left its temporary file behind.
  const temporary = `${path}.${randomBytes(4).toString('hex')}.part`;
  const signals = ['SIGINT', 'SIGTERM'] as const;
  const interrupt = (signal: NodeJS.Signals): void => {
    rmSync(temporary, { force: true });
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.once(signal, interrupt);
  try {
    const output = await open(temporary, 'wx', 0o600);
    let result: T;
    try {
      result = await fill((text) => output.writeFile(text));
      await output.sync();
    } finally {
      await output.close();
    }
    await rename(temporary, path);
    return result;
  } catch (error) {
    await unlink(temporary).catch(() => undefined);
    throw error;
  } finally {
    for (const signal of signals) process.off(signal, interrupt);
  }
}

/** Formats a table. Each column is as wide as its longest cell, with two spaces between columns. */
export function textTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, ...rows].map((line) => line.map(escapeControls));
  const widths = head.map((_, column) => Math.max(...lines.map((line) => (line[column] ?? '').length)));
  return lines
    .map((line) =>
      line
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
