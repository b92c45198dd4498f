import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { ExportFileError, ExportFileReader, readLines } from '@lockstep/node';
import {
  CommandError,
  exitCodes,
  isStandardOutput,
  jsonText,
  printError,
  printText,
  writeOutput,
  writeOutputFile,
} from '@lockstep/platform/program';

import { adminUrlOf, readAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import { formatCount } from '../offline/texts.ts';

const bufferCharactersMax = 1024 * 1024;

/**
 * Writes all messages of a running broker to `file`, or to standard output if it is `-`. A failed backup leaves no
 * file.
 * @throws CommandError
 */
export async function backup(file: string, flags: AdminFlags): Promise<void> {
  if (flags.host !== undefined)
    throw new CommandError(
      exitCodes.usage,
      '--host: a backup contains all virtual hosts; `lockstep import --host` restores one',
    );
  if (isStandardOutput(file)) return backupToOutput(flags);
  const path = resolve(file);
  if (existsSync(path)) throw new CommandError(exitCodes.usage, `${path} already exists: name another file`);
  const { body, from } = await requestBackup(flags);
  const messages = await writeOutputFile(path, (write) => copyChecked(body, write)).catch((error: unknown) => {
    throw backupError(`${path} was not written`, error);
  });
  if (flags.json === true) printText(jsonText({ file: path, messages, from }));
  else printText(`${formatCount(messages, 'message')} written to ${path}, from node ${from}`);
}

async function backupToOutput(flags: AdminFlags): Promise<void> {
  const { body, from } = await requestBackup(flags);
  const messages = await copyChecked(body, writeOutput).catch((error: unknown) => {
    throw backupError('the backup on standard output is incomplete', error);
  });
  if (flags.json === true) printError(jsonText({ file: '-', messages, from }));
  else printError(`${formatCount(messages, 'message')} written to standard output, from node ${from}`);
}

async function requestBackup(flags: AdminFlags): Promise<{ body: AsyncIterable<Uint8Array>; from: string }> {
  const { headers, body } = await readAdmin(adminUrlOf(flags), '/api/v1/backup?state=true');
  return { body, from: String(headers['lockstep-from'] ?? '') };
}

/** Copies the lines and returns the number of messages. Each line is validated as `lockstep import` validates it. */
async function copyChecked(body: AsyncIterable<Uint8Array>, write: (text: string) => Promise<void>): Promise<number> {
  const reader = new ExportFileReader();
  let buffer = '';
  for await (const line of readLines(body)) {
    const aborted = /^\{"lockstep":"broken","reason":(.*)\}$/.exec(line);
    if (aborted !== null) throw new BackupAbortedError(JSON.parse(aborted[1]!) as string);
    reader.parseLine(line);
    buffer += `${line}\n`;
    if (buffer.length < bufferCharactersMax) continue;
    await write(buffer);
    buffer = '';
  }
  reader.finish();
  await write(buffer);
  return reader.messages;
}

class BackupAbortedError extends Error {}

function backupError(failure: string, error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  if (error instanceof CommandError) return new CommandError(error.exitCode, `${failure}: ${error.message}`, error);
  const isExpected = error instanceof BackupAbortedError || error instanceof ExportFileError || 'syscall' in error;
  if (!isExpected) return error;
  const isCutShort = error instanceof ExportFileError && error.line === null;
  const why = isCutShort ? 'the node stopped before the backup was complete' : error.message;
  return new CommandError(exitCodes.failed, `${failure}: ${why}`, error);
}
