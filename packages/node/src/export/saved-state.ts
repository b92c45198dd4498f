import { crc32 } from 'node:zlib';

import type { ImportedMessage } from '@lockstep/core';
import { arrayOf, isCount, isText, orAbsent, withFields } from '@lockstep/kernel';
import type { JsonCheck, LogPosition } from '@lockstep/kernel';
import { isHistory, termOfPayload } from '@lockstep/raft-log';
import type { History, LiveSet } from '@lockstep/raft-log';

/*
 * A backup is an export that also has the replicated state and its records (ADR 0047). They are in fields and lines
 * that an import ignores:
 *
 *   {"lockstep":"export",…,"cluster":"…","position":9,"term":2,"program":"0.9.0","level":9}
 *   {"queue":"/queue/a",…,"entry":[7,2,1234,"…"]}             position, term and CRC-32 of the record, and its bytes
 *                                                             before the headers; only in the record's first line
 *   {"lockstep":"log","backup":{…}}                           a `BackupSummary`
 *   {"lockstep":"log","state":"…"}                            a chunk of the snapshot
 *   {"lockstep":"log","index":8,"term":2,"command":"…"}       a record without a message line
 */

/** The place of a backup in the log of its cluster. */
export interface BackupSummary {
  readonly broker: string;
  readonly clusterId: string;
  /** Ends with the last entry that the state includes. */
  readonly history: History;
  readonly voters: readonly string[];
  /** Backups before 0.11.0 lack this field. */
  readonly standby?: readonly string[] | undefined;
  readonly atMs: number;
}

export const isBackupSummary: JsonCheck<BackupSummary> = withFields<BackupSummary>({
  broker: isText,
  clusterId: isText,
  history: isHistory,
  voters: arrayOf(isText),
  standby: orAbsent(arrayOf(isText)),
  atMs: isCount,
});

/** The version that has made a backup, and the feature level of its state. Backups before 0.9.0 name neither. */
interface BackupWriter {
  readonly program: string;
  readonly level: number;
}

/** `logLines` reads this many records at once. The number is small, because their sizes are unknown. */
const readRecordsMax = 32;

export function logLine(fields: object): string {
  return `${JSON.stringify({ lockstep: 'log', ...fields })}\n`;
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}

/** Writes the parts that make an export a backup. Its records must come from `ReplicatedLog.readPayloads`. */
export class StateWriter {
  readonly #summary: BackupSummary;
  readonly #writer: BackupWriter;
  readonly #unsaved: LiveSet;

  /** `live`: the records that the state refers to. The writer empties this set. */
  constructor(summary: BackupSummary, writer: BackupWriter, live: LiveSet) {
    this.#writer = writer;
    this.#summary = summary;
    this.#unsaved = live;
  }

  headLine(line: string): string {
    const { clusterId: cluster, history } = this.#summary;
    return JSON.stringify({
      ...(JSON.parse(line) as object),
      cluster,
      position: history.last.index,
      term: history.last.term,
      ...this.#writer,
    });
  }

  messageLine(line: string, { headerBlock, body }: ImportedMessage, position: number, record: Uint8Array): string {
    if (!this.#unsaved.release(position)) return line;
    const start = toBase64(record.subarray(0, record.length - headerBlock.length - body.length));
    return `${line.slice(0, -1)},"entry":[${position},${termOfPayload(record)},${crc32(record)},"${start}"]}`;
  }

  /** Call it after the last message. */
  async *logLines(
    chunks: Iterable<Uint8Array>,
    read: (positions: readonly LogPosition[]) => Promise<readonly (Uint8Array | null)[]>,
  ): AsyncGenerator<string, void> {
    yield logLine({ backup: this.#summary });
    for (const chunk of chunks) {
      // Lets the broker process messages in between.
      await read([]);
      yield logLine({ state: toBase64(chunk) });
    }
    for (let next = this.#unsaved.next(1); next !== null;) {
      const positions: LogPosition[] = [];
      for (; next !== null && positions.length < readRecordsMax; next = this.#unsaved.next(next + 1))
        positions.push(next as LogPosition);
      for (const [i, record] of (await read(positions)).entries())
        yield logLine({ index: positions[i], term: termOfPayload(record!), command: toBase64(record!) });
    }
  }
}

const isEntryField = (json: unknown): json is readonly [index: number, term: number, crc: number, start: string] =>
  Array.isArray(json) && json.length === 4 && json.slice(0, 3).every(isCount) && isText(json[3]);

const entryField = ',"entry":[';
const indexField = '{"lockstep":"log","index":';

/** Returns the position of the record in a line; 0: it has none. */
export function positionInLine(line: string): number {
  // A message's headers or body cannot imitate these fields, because JSON escapes the quotation marks within strings.
  const field = line.endsWith('"]}') ? entryField : indexField;
  const at = field === entryField ? line.lastIndexOf(field) : line.startsWith(field) ? 0 : -1;
  return at === -1 ? 0 : Number.parseInt(line.slice(at + field.length, at + field.length + 17)) || 0;
}

/** Reads a line for which `positionInLine` has a position. Null: the line was changed. */
export function entryInLine(line: string): { readonly term: number; readonly command: Uint8Array | null } | null {
  const fields = JSON.parse(line) as Readonly<Record<string, unknown>>;
  const { entry, term, command } = fields;
  if (isCount(term)) return { term, command: isText(command) ? Buffer.from(command, 'base64') : null };
  if (!isEntryField(entry)) return null;
  const bytesOf = (text: unknown, encoded: unknown): Buffer =>
    isText(text) ? Buffer.from(text) : Buffer.from(isText(encoded) ? encoded : '', 'base64');
  const record = Buffer.concat([
    Buffer.from(entry[3], 'base64'),
    bytesOf(fields['headers'], fields['headersBase64']),
    bytesOf(fields['body'], fields['bodyBase64']),
  ]);
  return crc32(record) === entry[2] ? { term: entry[1], command: record } : null;
}
