import { basename, dirname, resolve } from 'node:path';

import { isAncestor, openParts, partEpochOf, Replica, sourcesOf } from '@lockstep/core';
import { arrayOf, decodeText, isCount, isFlag, isObject, isText, orAbsent, orNull, withFields } from '@lockstep/kernel';
import type { DiskFile } from '@lockstep/kernel';
import { ExportFileError, ExportFileReader, readLines } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import type { MachinePorts } from '../offline/command-ports.ts';
import type { LogSummary, SavedEntry, SavedLog, TermRun } from './saved-log.ts';

/*
 * The file of `members rejoin` is an export, with the node's log between the messages and the closing line:
 *
 *   {"lockstep":"log","summary":{…}}                          a `LogSummary`
 *   {"lockstep":"log","state":"…"}                            a chunk of the snapshot, in Base64
 *   {"lockstep":"log","index":7,"term":2,"command":"…"}       in ascending order; an entry of the log itself has no command
 */
const logPrefix = '{"lockstep":"log",';
const readAheadBytes = 256 * 1024;
const blockCharacters = 1024 * 1024;

const isSummary = withFields<LogSummary>({
  broker: isText,
  node: isText,
  clusterId: isText,
  ancestors: arrayOf(isAncestor),
  fromEntry: orNull(isCount),
  isBackup: orAbsent(isFlag),
  voters: arrayOf(arrayOf(isText)),
  isIntact: isFlag,
  baseIndex: isCount,
  hasState: isFlag,
  lastIndex: isCount,
  committedIndex: isCount,
  terms: arrayOf((json): json is TermRun => arrayOf(isCount)(json) && json.length === 3),
});

function logLine(fields: object): string {
  return `${JSON.stringify({ lockstep: 'log', ...fields })}\n`;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}

/** Yields the lines of a log in blocks. Of the records before `log.fromEntry`, it has only those that the other site may lack. */
export async function* logLines(log: SavedLog): AsyncGenerator<string, void> {
  yield logLine({ summary: log });
  const live: number[] = [];
  const replica = new Replica();
  if (log.hasState && log.baseIndex > 0) {
    const restore = replica.restore((position) => void live.push(position));
    const chunks: string[] = [];
    await log.readState((chunk) => {
      restore.write(chunk);
      chunks.push(logLine({ state: base64(chunk) }));
    });
    restore.finish();
    yield* chunks;
  }
  const entries = Array.from({ length: log.lastIndex - log.baseIndex }, (_, i) => log.baseIndex + 1 + i);
  let text = '';
  for (const index of [...(await selectRecords(log, live, new Set(openParts(replica.state)))), ...entries]) {
    const entry = await log.read(index);
    if (entry !== null)
      text += logLine({ index, term: entry.term, ...(entry.command && { command: base64(entry.command) }) });
    if (text.length < blockCharacters) continue;
    yield text;
    text = '';
  }
  yield text;
}

/** Of the records that the snapshot refers to, returns the later ones and those of transactions that may have ended later. */
async function selectRecords(log: SavedLog, live: readonly number[], open: ReadonlySet<number>): Promise<Float64Array> {
  const fromEntry = log.fromEntry ?? 1;
  if (log.baseIndex < fromEntry) return Float64Array.from(open).sort();
  const selected = new Set<number>();
  const select = async (position: number): Promise<void> => {
    const command = selected.has(position) ? null : ((await log.read(position))?.command ?? null);
    if (command === null || (position < fromEntry && partEpochOf(command) === null)) return;
    selected.add(position);
    for (const source of sourcesOf(command)) await select(source);
  };
  for (const position of Float64Array.from(live).sort()) await select(position);
  return Float64Array.from(selected).sort();
}

/** Whether the file begins like one of `members rejoin`, with a log. False if it cannot be read. */
export async function hasLog(file: string, machine: MachinePorts): Promise<boolean> {
  try {
    for await (const line of readLines(machine.read(file).chunks))
      return line.startsWith('{"lockstep":"export","version":3,');
  } catch {
    // The caller's next attempt reports the reason.
  }
  return false;
}

/** Reads lines by their places in a file. */
class LineReader {
  readonly #file: DiskFile;
  #bytes: Uint8Array = new Uint8Array(0);
  #from = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Yields each line with its offset and its length in bytes. */
  async *lines(): AsyncGenerator<readonly [text: string, offset: number, length: number], void> {
    let start = 0;
    for (let offset = 0; ;) {
      const bytes = await this.#read(offset, 1);
      if (bytes.length === 0) break;
      for (let at = bytes.indexOf(10); at !== -1; at = bytes.indexOf(10, at + 1)) {
        yield [await this.text(start, offset + at - start), start, offset + at - start];
        start = offset + at + 1;
      }
      offset += bytes.length;
    }
    const rest = (await this.#file.size()) - start;
    yield [await this.text(start, rest), start, rest];
  }

  async text(offset: number, length: number): Promise<string> {
    return decodeText((await this.#read(offset, length)).subarray(0, length)).replace(/\r$/, '');
  }

  /** Returns at least `length` bytes, unless the file ends. */
  async #read(offset: number, length: number): Promise<Uint8Array> {
    if (offset < this.#from || offset + length > this.#from + this.#bytes.length) {
      const bytes = Buffer.allocUnsafe(Math.max(length, readAheadBytes));
      [this.#bytes, this.#from] = [bytes.subarray(0, await this.#file.read(bytes, offset)), offset];
    }
    return this.#bytes.subarray(offset - this.#from);
  }
}

/** Checks the whole file. @throws CommandError, DiskError */
export async function openLogFile(path: string, machine: MachinePorts): Promise<SavedLog> {
  const file = await machine.diskOf(dirname(resolve(path))).open(basename(path), 'read');
  try {
    const lines = new LineReader(file);
    const { summary, states, indexes, places } = await indexLines(lines);
    const fieldsAt = async (offset: number, length: number): Promise<Record<string, unknown>> =>
      JSON.parse(await lines.text(offset, length)) as Record<string, unknown>;
    const read = async (position: number): Promise<SavedEntry | null> => {
      const at = findIndex(indexes, position);
      if (at === -1) return null;
      const { term, command } = await fieldsAt(places[2 * at]!, places[2 * at + 1]!);
      return { term: term as number, command: isText(command) ? Buffer.from(command, 'base64') : null };
    };
    const readState = async (onChunk: (chunk: Uint8Array) => void): Promise<void> => {
      for (const place of states) onChunk(Buffer.from((await fieldsAt(...place))['state'] as string, 'base64'));
    };
    return { ...summary, read, readState, close: () => file.close() };
  } catch (error) {
    await file.close();
    if (!(error instanceof ExportFileError)) throw error;
    const remedy = 'copy it again, or name the folder `replaced-…` in the data directory of its node instead';
    throw new CommandError(exitCodes.failed, `${path}, ${error.message}: ${remedy}`, error);
  }
}

interface FileIndex {
  readonly summary: LogSummary;
  readonly states: readonly (readonly [offset: number, length: number])[];
  /** Of the entries, and the offset and length of each one's line. */
  readonly indexes: readonly number[];
  readonly places: readonly number[];
}

async function indexLines(lines: LineReader): Promise<FileIndex> {
  const reader = new ExportFileReader();
  const [states, indexes, places]: [[number, number][], number[], number[]] = [[], [], []];
  let summary: unknown = null;
  for await (const [text, offset, length] of lines.lines()) {
    reader.parseLine(text);
    const fields: unknown = text.startsWith(logPrefix) ? JSON.parse(text) : null;
    if (!isObject(fields)) continue;
    summary ??= fields['summary'];
    if (isText(fields['state'])) states.push([offset, length]);
    if (!isCount(fields['index']) || !isCount(fields['term'])) continue;
    indexes.push(fields['index']);
    places.push(offset, length);
  }
  reader.finish();
  if (!isSummary(summary)) throw new ExportFileError(null, 'the description of its log is missing');
  return { summary, states, indexes, places };
}

function findIndex(sorted: readonly number[], wanted: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < wanted) low = middle + 1;
    else high = middle;
  }
  return sorted[low] === wanted ? low : -1;
}
