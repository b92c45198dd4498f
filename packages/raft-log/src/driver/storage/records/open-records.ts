import type { Buffer } from 'node:buffer';
import { DiskError } from '@lockstep/kernel';
import type { Disk, DiskFile, Logger } from '@lockstep/kernel';
import { createAtomically, removeTemporaries, readPart, readFile } from '../files.ts';
import { segmentSequence, segmentHeaderBytes, writeHeaderBytes } from '../segment-format.ts';
import { nextSourceId } from './byte-source.ts';
import type { FilePool } from './file-pool.ts';
import { RecordFile } from './record-file.ts';
import { decodeSidecar, encodeSidecar, sidecarEnding } from './sidecar-format.ts';
import { SlotTableBuilder } from './slot-table.ts';
import type { SlotTable } from './slot-table.ts';
import { parseStoreName, readStoreTable, storeHeaderBytes } from './store-format.ts';
import { decodeRecord, recordLengthAt, recordIndexAt } from '../record.ts';
import { SegmentScanner } from '../scan-segment.ts';
import type { DamagedWrite } from '../scan-segment.ts';

export const recordsDirectory = 'records';

/**
 * Opens the files of the record store without reading their records. A missing or damaged table is rebuilt from the
 * records that are still readable; unreadable ones are not listed.
 * @throws NewerFormatError, DiskError
 */
export async function openRecordFiles(disk: Disk, log: Logger, pool: FilePool): Promise<RecordFile[]> {
  await removeTemporaries(disk, recordsDirectory);
  const names = new Set(await disk.list(recordsDirectory));
  const files: RecordFile[] = [];
  for (const name of [...names].sort()) {
    const path = `${recordsDirectory}/${name}`;
    const sequence = segmentSequence(name);
    const isStore = parseStoreName(name) !== null;
    if (sequence !== null || isStore) {
      const hasSidecar = names.has(`${name}${sidecarEnding}`);
      const open = (): Promise<RecordFile> =>
        sequence === null ? openStore(disk, log, pool, path) : openRetired(disk, log, pool, path, sequence, hasSidecar);
      const file = await openReadable(log, path, open);
      if (file !== null) files.push(file);
    } else if (!name.endsWith(sidecarEnding))
      log.warn('ignoring a file in the records directory that is not part of the record store', { path });
    else if (!names.has(name.slice(0, -sidecarEnding.length))) await disk.remove(path);
  }
  return files;
}

/** Returns null when nothing in the file is readable. The node starts all the same. */
async function openReadable(log: Logger, path: string, open: () => Promise<RecordFile>): Promise<RecordFile | null> {
  let detail = 'no record in it is intact';
  try {
    const file = await open();
    if (file.count > 0) return file;
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'EIO')) throw error;
    detail = 'the disk cannot read it';
  }
  log.error(
    `${path} is damaged: ${detail}. This node fetches its live records from the other members, if there are any`,
  );
  return null;
}

async function openRetired(
  disk: Disk,
  log: Logger,
  pool: FilePool,
  path: string,
  sequence: number,
  hasSidecar: boolean,
): Promise<RecordFile> {
  const file = await disk.open(path, 'read');
  try {
    const bytes = await file.size();
    const found = hasSidecar ? await readSidecar(disk, path, sequence) : null;
    const table = found ?? (await rebuildSidecar(disk, log, file, path, sequence));
    return new RecordFile(nextSourceId(), path, 'segment', table, bytes, pool);
  } finally {
    await file.close();
  }
}

/** Returns null also when the table is unreadable: it can be rebuilt, because the records are in another file. */
async function readSidecar(disk: Disk, path: string, sequence: number): Promise<SlotTable | null> {
  const name = `${path}${sidecarEnding}`;
  try {
    return decodeSidecar(name, await readFile(disk, name), sequence);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EIO') return null;
    throw error;
  }
}

async function rebuildSidecar(
  disk: Disk,
  log: Logger,
  file: DiskFile,
  path: string,
  sequence: number,
): Promise<SlotTable> {
  const slots = new SlotTableBuilder();
  let end = segmentHeaderBytes;
  const onRecords = (bytes: Buffer, from: number, to: number, offset: number): void => {
    for (let at = from; at < to && recordIndexAt(bytes, at) > slots.last; at += recordLengthAt(bytes, at)) {
      slots.add(recordIndexAt(bytes, at), offset + at - from);
      end = offset + at - from + recordLengthAt(bytes, at);
    }
  };
  const onDamage = ({ bytes, offset, intactBytes }: DamagedWrite): void =>
    onRecords(bytes, writeHeaderBytes, writeHeaderBytes + intactBytes, offset + writeHeaderBytes);
  await new SegmentScanner(null).scan(file, { path, sequence }, { onRecords, onDamage, mayBeTorn: () => false });
  const table = slots.build(end);
  log.warn('rebuilt the missing or damaged table of a retired segment', {
    path,
    records: table.count,
  });
  // A retired segment has no gaps. If damage left some, do not store the table, so that the next start finds the
  // missing records too.
  if (table.deltas === null && table.count > 0) {
    await createAtomically(disk, `${path}${sidecarEnding}`, [encodeSidecar(sequence, table)]);
  }
  return table;
}

async function openStore(disk: Disk, log: Logger, pool: FilePool, path: string): Promise<RecordFile> {
  const file = await disk.open(path, 'read');
  try {
    const bytes = await file.size();
    const found = await readStoreTable(path, bytes, (position, length) => readPart(file, position, length));
    let { table } = found;
    if (table === null || !found.headerIntact) {
      table = scanStoreRecords(await readPart(file, 0, bytes));
      log.warn('the table of a store file is damaged; scanned the file for its records instead', {
        path,
        records: table.count,
      });
    }
    return new RecordFile(nextSourceId(), path, 'store', table, bytes, pool);
  } finally {
    await file.close();
  }
}

/**
 * Finds the records of a store file whose table is lost. Stops at the first damage, because a message body may look
 * like a record.
 */
export function scanStoreRecords(bytes: Buffer): SlotTable {
  const slots = new SlotTableBuilder();
  for (let offset = storeHeaderBytes; ;) {
    const entry = decodeRecord(bytes, offset, bytes.length);
    if (typeof entry === 'string' || entry.index <= slots.last) return slots.build(offset);
    slots.add(entry.index, offset);
    offset += entry.record.length;
  }
}
