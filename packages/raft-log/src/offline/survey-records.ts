import type { Buffer } from 'node:buffer';
import { decodeExpectedRecord, describeUnknownFormat } from '../driver/storage/record.ts';
import { recordsDirectory, scanStoreRecords } from '../driver/storage/records/open-records.ts';
import { decodeSidecar, sidecarEnding } from '../driver/storage/records/sidecar-format.ts';
import { SlotTableBuilder } from '../driver/storage/records/slot-table.ts';
import type { SlotTable } from '../driver/storage/records/slot-table.ts';
import { parseStoreName, readStoreTable, storeHeaderBytes } from '../driver/storage/records/store-format.ts';
import { segmentSequence } from '../driver/storage/segment-format.ts';
import type { SegmentName } from '../driver/storage/segment-format.ts';
import { damageAt } from './damage.ts';
import type { FoundDamage } from './damage.ts';
import { readFile } from '../driver/storage/files.ts';
import type { ReadableDisk } from '../driver/storage/files.ts';
import { SegmentScanner, ignoreWrites } from '../driver/storage/scan-segment.ts';
import type { WriteVisitor, DamagedWrite } from '../driver/storage/scan-segment.ts';
import { NewerFormatError } from '../driver/storage/newer-format-error.ts';
import { salvageRecords } from './survey-journal.ts';

/** A file of the record store. */
export interface RecordStoreFile {
  readonly path: string;
  /** Table of its intact records only. */
  readonly table: SlotTable;
  /** Whether any part of the file is damaged. */
  readonly damaged: boolean;
}

/** Paths of the files of the record store, unsorted. */
export async function listRecordFiles(disk: ReadableDisk): Promise<readonly string[]> {
  const names = await disk.list(recordsDirectory);
  return names
    .filter((name) => segmentSequence(name) !== null || parseStoreName(name) !== null)
    .map((name) => `${recordsDirectory}/${name}`);
}

/**
 * Checks every byte of a file of the record store, and its sidecar.
 * @throws NewerFormatError, DiskError
 */
export async function surveyRecordFile(
  disk: ReadableDisk,
  path: string,
  found: FoundDamage[],
): Promise<RecordStoreFile> {
  const before = found.length;
  const bytes = await readFile(disk, path);
  const sequence = segmentSequence(path.slice(recordsDirectory.length + 1));
  const table =
    sequence === null ? await readTable(path, bytes, found) : await readSidecar(disk, path, sequence, found);
  const intact = new SlotTableBuilder();
  if (table !== null) checkSlots(path, bytes, table, intact, found);
  else if (sequence === null) scanStore(path, bytes, intact, found);
  else await scanRetired(path, bytes, sequence, intact, found);
  if (sequence !== null && table !== null && found.length === before) await checkFrames(path, bytes, sequence, found);
  return { path, table: intact.build(bytes.length), damaged: found.length > before };
}

async function readSidecar(
  disk: ReadableDisk,
  path: string,
  sequence: number,
  found: FoundDamage[],
): Promise<SlotTable | null> {
  const name = `${path}${sidecarEnding}`;
  // A crash may leave no sidecar, so its absence is not damage.
  if (!(await disk.list(recordsDirectory)).includes(name.slice(recordsDirectory.length + 1))) return null;
  const table = decodeSidecar(name, await readFile(disk, name), sequence);
  if (table === null) found.push(damageAt(name, 0, 0, 'index', 'its checksum does not match'));
  return table;
}

async function readTable(path: string, bytes: Buffer, found: FoundDamage[]): Promise<SlotTable | null> {
  const readAt = (position: number, length: number): Promise<Buffer> =>
    Promise.resolve(bytes.subarray(position, position + length));
  const { headerIntact, table, trailerAt } = await readStoreTable(path, bytes.length, readAt);
  if (!headerIntact) found.push(damageAt(path, 0, storeHeaderBytes, 'index', 'the header is damaged'));
  if (table === null) found.push(damageAt(path, trailerAt, 0, 'index', 'the table of its records is damaged'));
  return table;
}

/** Checks the record at each offset in the table. */
function checkSlots(
  path: string,
  bytes: Buffer,
  table: SlotTable,
  intact: SlotTableBuilder,
  found: FoundDamage[],
): void {
  for (let slot = 0; slot < table.count; slot++) {
    const position = table.positionOf(slot);
    const [from, to] = [table.offsets[slot]!, table.offsets[slot + 1]!];
    const entry = decodeExpectedRecord(position, bytes, from, Math.min(to, bytes.length));
    if (typeof entry !== 'string') {
      intact.add(position, from);
      continue;
    }
    const isNewer = describeUnknownFormat(bytes, from, Math.min(to, bytes.length)) !== null;
    const { damage } = damageAt(path, from, to - from, isNewer ? 'newer' : 'record', entry);
    found.push({ damage: { ...damage, entries: { from: position, to: position } }, row: null, single: true });
  }
}

function scanStore(path: string, bytes: Buffer, intact: SlotTableBuilder, found: FoundDamage[]): void {
  const table = scanStoreRecords(bytes);
  for (let slot = 0; slot < table.count; slot++) intact.add(table.positionOf(slot), table.offsets[slot]!);
  const { last } = parseStoreName(path.slice(recordsDirectory.length + 1))!;
  if (table.count > 0 && table.last === last) return;
  const from = table.count === 0 ? storeHeaderBytes : table.offsets[table.count]!;
  found.push(
    damageAt(path, from, bytes.length - from, 'record', 'records from here on cannot be found without the table'),
  );
}

/** Scans a retired segment without a table like a segment of the log. Its records follow one another without a gap. */
async function scanRetired(
  path: string,
  bytes: Buffer,
  sequence: number,
  intact: SlotTableBuilder,
  found: FoundDamage[],
): Promise<void> {
  let pending: FoundDamage[] = [];
  const place = (to: number): void => {
    const entries = intact.count > 0 && to > intact.last ? { from: intact.last + 1, to } : null;
    for (const { damage, ...rest } of pending) found.push({ ...rest, damage: { ...damage, entries } });
    pending = [];
  };
  const visitor = salvageRecords({
    entry: (entry, offset) => {
      if (intact.count > 0 && entry.index <= intact.last) return;
      place(entry.index - 1);
      intact.add(entry.index, offset);
    },
    damage: (from, to, what) => {
      const kind = what === 'frame' ? 'frame' : 'record';
      pending.push(damageAt(path, from, to - from, kind, 'the checksum of the data here does not match'));
    },
  });
  await scanBytes(bytes, { path, sequence }, visitor, found);
  place(0);
}

/** Checks the bytes between the records, which are intact themselves. */
async function checkFrames(path: string, bytes: Buffer, sequence: number, found: FoundDamage[]): Promise<void> {
  const onDamage = ({ damageOffset, detail }: DamagedWrite): void =>
    void found.push(damageAt(path, damageOffset, 0, 'frame', detail));
  await scanBytes(bytes, { path, sequence }, { ...ignoreWrites, onDamage }, found);
}

/** Scans a segment that is in memory. */
async function scanBytes(
  bytes: Buffer,
  segment: SegmentName,
  visitor: WriteVisitor,
  found: FoundDamage[],
): Promise<void> {
  const size = (): Promise<number> => Promise.resolve(bytes.length);
  const read = (into: Uint8Array, position: number): Promise<number> => Promise.resolve(bytes.copy(into, 0, position));
  try {
    await new SegmentScanner(null).scan({ size, read }, segment, visitor);
  } catch (error) {
    if (!(error instanceof NewerFormatError)) throw error;
    found.push(damageAt(segment.path, 0, 0, 'newer', error.message));
  }
}
