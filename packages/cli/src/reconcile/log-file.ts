import { basename, dirname, resolve } from 'node:path';

import { isAncestor, openParts, partEpochOf, Replica, sourcesOf, storedFormats } from '@lockstep/core';
import {
  arrayOf,
  AssertionError,
  decodeText,
  isCount,
  isFlag,
  isObject,
  isText,
  orAbsent,
  orNull,
  withFields,
} from '@lockstep/kernel';
import type { DiskFile } from '@lockstep/kernel';
import {
  entryInLine,
  ExportFileError,
  ExportFileReader,
  formatNeededVersion,
  formatTimestamp,
  isBackupSummary,
  logLine,
  positionInLine,
  readLines,
  toBase64,
} from '@lockstep/node';
import type { BackupSummary } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { isHistory, supportedLevels } from '@lockstep/raft-log';

import type { MachinePorts } from '../offline/command-ports.ts';
import { batchBytes } from './saved-log.ts';
import type { LogSummary, SavedEntry, SavedLog, TermRun } from './saved-log.ts';

/*
 * The file of `members rejoin` is an export, with the node's log between the messages and the closing line:
 *
 *   {"lockstep":"log","summary":{…}}                          a `LogSummary`
 *   {"lockstep":"log","state":"…"}                            a chunk of the snapshot, in Base64
 *   {"lockstep":"log","index":7,"term":2,"command":"…"}       in ascending order; an entry of the log itself has no command
 *
 * A backup has the same form, with most records in the lines of their messages: see `saved-state.ts` in `node`.
 */
const logPrefix = '{"lockstep":"log",';
const readAheadBytes = 256 * 1024;
/** Lines with less than this between them are read together. */
const gapBytesMax = 16 * 1024;
const blockCharacters = 1024 * 1024;

const isSummary = withFields<LogSummary>({
  broker: isText,
  node: isText,
  clusterId: isText,
  ancestors: arrayOf(isAncestor),
  fromEntry: orNull(isCount),
  voters: arrayOf(arrayOf(isText)),
  standby: orAbsent(arrayOf(isText)),
  isIntact: isFlag,
  baseIndex: isCount,
  hasState: isFlag,
  lastIndex: isCount,
  committedIndex: isCount,
  terms: arrayOf((json): json is TermRun => arrayOf(isCount)(json) && json.length === 3),
  history: orAbsent(isHistory),
  successorId: orAbsent(isText),
  savedAtMs: orAbsent(isCount),
});

/**
 * Yields the lines of a log in blocks. Of the records that the snapshot refers to, it includes only those that the
 * other site may lack.
 */
export async function* logLines(log: SavedLog): AsyncGenerator<string, void> {
  yield logLine({ summary: log });
  const live: number[] = [];
  const replica = new Replica();
  if (log.hasState && log.baseIndex > 0) {
    const restore = replica.restore((position) => void live.push(position));
    const chunks: string[] = [];
    await log.readState((chunk) => {
      restore.write(chunk);
      chunks.push(logLine({ state: toBase64(chunk) }));
    });
    restore.finish();
    yield* chunks;
  }
  const entries = Array.from({ length: log.lastIndex - log.baseIndex }, (_, i) => log.baseIndex + 1 + i);
  let text = '';
  for (const index of [...(await selectRecords(log, live, new Set(openParts(replica.state)))), ...entries]) {
    const entry = await log.read(index);
    if (entry !== null)
      text += logLine({ index, term: entry.term, ...(entry.command && { command: toBase64(entry.command) }) });
    if (text.length < blockCharacters) continue;
    yield text;
    text = '';
  }
  yield text;
}

/**
 * Selects which of the records that the snapshot refers to go into the file: the records from `log.fromEntry` on, and
 * earlier messages of transactions, because their COMMIT may have come after that entry.
 */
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

/**
 * Returns the fields of the file's first line, or none if the line cannot be read. The caller then reads the whole
 * file, and reports the reason.
 */
export async function readHead(file: string, machine: MachinePorts): Promise<Readonly<Record<string, unknown>>> {
  try {
    for await (const line of readLines(machine.read(file).chunks)) {
      if (line === '') continue;
      const head: unknown = JSON.parse(line);
      return isObject(head) && head['lockstep'] === 'export' ? head : {};
    }
  } catch {
    // An unreadable file has no fields.
  }
  return {};
}

/** Whether the file begins like one of `members rejoin`, with a log. */
export async function hasLog(file: string, machine: MachinePorts): Promise<boolean> {
  return (await readHead(file, machine))['version'] === 3;
}

/** Whether the file begins like one that `openLogFile` reads. */
export async function hasLogOrState(file: string, machine: MachinePorts): Promise<boolean> {
  const { version, cluster } = await readHead(file, machine);
  return version === 3 || isText(cluster);
}

/** Reads lines by their places in a file. */
class LineReader {
  readonly #file: DiskFile;
  #bytes: Uint8Array = new Uint8Array(0);
  #from = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Passes each line on, with its offset and its length in bytes. */
  async each(take: (text: string, offset: number, length: number) => void): Promise<void> {
    let start = 0;
    for (let offset = 0; ; offset += this.#bytes.length) {
      // A line that does not end in the buffer is read again from its start, with twice as many bytes.
      const rest = offset - start;
      await this.#fill(start, Math.max(2 * rest, readAheadBytes));
      offset = start;
      if (this.#bytes.length === rest) return take(this.#text(start, rest), start, rest);
      for (let at = this.#bytes.indexOf(10, rest); at !== -1; at = this.#bytes.indexOf(10, at + 1)) {
        take(this.#text(start, offset + at - start), start, offset + at - start);
        start = offset + at + 1;
      }
    }
  }

  /** `aheadBytes`: what to read at least, if the line is not in memory. */
  async read(offset: number, length: number, aheadBytes = readAheadBytes): Promise<string> {
    if (offset < this.#from || offset + length > this.#from + this.#bytes.length)
      await this.#fill(offset, Math.max(length, aheadBytes));
    return this.#text(offset, length);
  }

  #text(offset: number, length: number): string {
    const text = decodeText(this.#bytes.subarray(offset - this.#from, offset - this.#from + length));
    return text.endsWith('\r') ? text.slice(0, -1) : text;
  }

  async #fill(offset: number, length: number): Promise<void> {
    const bytes = Buffer.allocUnsafe(length);
    [this.#bytes, this.#from] = [bytes.subarray(0, await this.#file.read(bytes, offset)), offset];
  }
}

/** The places of the lines with records. A backup has them in the order of its queues. */
class RecordLines {
  readonly #positions: number[] = [];
  readonly offsets: number[] = [];
  readonly lengths: number[] = [];
  #sorted: Uint32Array | null = null;

  add(position: number, offset: number, length: number): void {
    this.#positions.push(position);
    this.offsets.push(offset);
    this.lengths.push(length);
  }

  /**
   * Returns the index into `offsets` and `lengths` for a record; -1 if no line has it. Call it after the last `add`.
   */
  find(position: number): number {
    const positions = this.#positions;
    this.#sorted ??= Uint32Array.from(positions.keys()).sort((one, other) => positions[one]! - positions[other]!);
    let [low, high] = [0, positions.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (positions[this.#sorted[middle]!]! < position) low = middle + 1;
      else high = middle;
    }
    const line = this.#sorted[low] ?? -1;
    return positions[line] === position ? line : -1;
  }
}

/** Opens a backup, or a file of `members rejoin`, and checks all of it. @throws CommandError, DiskError */
export async function openLogFile(path: string, machine: MachinePorts): Promise<SavedLog> {
  const { program, level } = await readHead(path, machine);
  const refuseUnknown = (unknown: string): CommandError =>
    new CommandError(exitCodes.failed, `${path} holds ${unknown}: ${formatNeededVersion(program)}`);
  if (isCount(level) && level > supportedLevels.max)
    throw refuseUnknown(
      `data of feature level ${level}, and this program supports levels up to ${supportedLevels.max}`,
    );
  const file = await machine.diskOf(dirname(resolve(path))).open(basename(path), 'read');
  try {
    const lines = new LineReader(file);
    const { summary, states, records } = await indexLines(lines);
    const readLine = async (line: number, aheadBytes?: number): Promise<SavedEntry | null> => {
      if (line === -1) return null;
      const entry = entryInLine(await lines.read(records.offsets[line]!, records.lengths[line]!, aheadBytes));
      if (entry !== null) return entry;
      throw new CommandError(
        exitCodes.failed,
        `a message in ${path} was edited: only \`lockstep import\` loads such a file`,
      );
    };
    const readState = async (onChunk: (chunk: Uint8Array) => void): Promise<void> => {
      for (const place of states) {
        const chunk = Buffer.from((JSON.parse(await lines.read(...place)) as { state: string }).state, 'base64');
        const unknown = place === states[0] ? storedFormats.unknownInSnapshot(chunk) : null;
        if (unknown !== null) throw refuseUnknown(unknown);
        try {
          onChunk(chunk);
        } catch (error) {
          // The checksum of the file is right, so the state is not damaged.
          if (error instanceof AssertionError)
            throw refuseUnknown(`a state that this program cannot read (${error.message})`);
          throw error;
        }
      }
    };
    return {
      ...summary,
      readState,
      read: (position) => readLine(records.find(position)),
      has: (position) => records.find(position) !== -1,
      readSome: (positions) => readInFileOrder(records, positions, readLine),
      close: () => file.close(),
    };
  } catch (error) {
    await file.close();
    if (!(error instanceof ExportFileError)) throw error;
    const remedy = (await hasLog(path, machine))
      ? 'name the folder `replaced-…` in the data directory of its node instead'
      : 'restore its intact part and its settings into an empty node, with `lockstep restore FILE --partial --data DIRECTORY`';
    throw new CommandError(exitCodes.failed, `${path}, ${error.message}: copy it again, or ${remedy}`, error);
  }
}

/** See `SavedLog.readSome`. Neighbouring positions can be far apart in the file, so it reads no more than it needs. */
async function readInFileOrder(
  records: RecordLines,
  positions: Float64Array,
  readLine: (line: number, aheadBytes: number) => Promise<SavedEntry | null>,
): Promise<readonly (SavedEntry | null)[]> {
  const { offsets, lengths } = records;
  const lines: number[] = [];
  for (let bytes = 0; bytes < batchBytes && lines.length < positions.length; bytes += lengths[lines.at(-1)!] ?? 0)
    lines.push(records.find(positions[lines.length]!));
  const order = [...lines.keys()].filter((i) => lines[i] !== -1).sort((one, other) => lines[one]! - lines[other]!);
  const entries = lines.map((): SavedEntry | null => null);
  let [next, end] = [0, 0];
  for (const [n, i] of order.entries()) {
    const offset = offsets[lines[i]!]!;
    for (const isFirst = n === next; isFirst && next < order.length; next++) {
      const line = lines[order[next]!]!;
      if (next > n && (offsets[line]! - end > gapBytesMax || end - offset > batchBytes)) break;
      end = offsets[line]! + lengths[line]!;
    }
    entries[i] = await readLine(lines[i]!, end - offset);
  }
  return entries;
}

interface FileIndex {
  readonly summary: LogSummary;
  readonly states: readonly (readonly [offset: number, length: number])[];
  readonly records: RecordLines;
}

async function indexLines(lines: LineReader): Promise<FileIndex> {
  const [reader, records] = [new ExportFileReader(), new RecordLines()];
  const states: [number, number][] = [];
  let summary: unknown = null;
  await lines.each((text, offset, length) => {
    const isOfLog = text.startsWith(logPrefix);
    const position = offset === 0 ? 0 : positionInLine(text);
    if (position > 0) records.add(position, offset, length);
    if (position > 0 && !isOfLog) return reader.countMessage(text);
    reader.parseLine(offset === 0 ? text.replace(/^\uFEFF/, '') : text);
    if (!isOfLog || position > 0) return;
    const { backup, state, ...fields } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    summary ??= isBackupSummary(backup) ? summarizeBackup(backup) : fields['summary'];
    if (isText(state)) states.push([offset, length]);
  });
  reader.finish();
  if (!isSummary(summary)) throw new ExportFileError(null, 'the description of its log is missing');
  return { summary, states, records };
}

/** A backup is a log without entries after its snapshot. */
function summarizeBackup({ broker, clusterId, history, voters, standby, atMs }: BackupSummary): LogSummary {
  const { last, starts } = history;
  const terms = starts.map(({ term, index }, i): TermRun => {
    const next = starts[i + 1] ?? { index: last.index + 1, previousTerm: last.term };
    return [term, index, next.previousTerm === term ? next.index - 1 : index];
  });
  return {
    broker,
    node: `the backup of ${formatTimestamp(atMs)}`,
    clusterId,
    ancestors: [],
    fromEntry: null,
    voters: [voters],
    standby,
    isIntact: false,
    baseIndex: last.index,
    hasState: true,
    lastIndex: last.index,
    committedIndex: last.index,
    terms: starts.at(-1)?.term === last.term ? terms : [...terms, [last.term, last.index, last.index]],
    history,
    savedAtMs: atMs,
  };
}
