import type { Buffer } from 'node:buffer';
import type { Disk, DiskFile, Logger } from '@lockstep/kernel';
import {
  createAtomically,
  removeTemporaries,
  readAll,
  readPart,
  readFile,
  unlessUnreadable,
  withFile,
} from '../files.ts';
import { segmentSequence, segmentHeaderBytes, writeHeaderBytes } from '../segment-format.ts';
import type { SegmentName } from '../segment-format.ts';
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
 * records that are still readable; the table leaves out the unreadable records. A file without a readable record is not
 * returned.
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
      const sidecar = names.has(`${name}${sidecarEnding}`) ? `${path}${sidecarEnding}` : null;
      const open = async (file: DiskFile): Promise<RecordFile> => {
        const table = await (sequence === null
          ? findStoreTable(log, file, path)
          : findRetiredTable(disk, log, file, { path, sequence }, sidecar));
        return new RecordFile(nextSourceId(), path, isStore ? 'store' : 'segment', table, await file.size(), pool);
      };
      const file = await unlessUnreadable(withFile(disk, path, open), null);
      if (file !== null && file.count > 0) files.push(file);
      else {
        const detail = file === null ? 'the disk cannot read it' : 'no record in it is intact';
        log.error(
          `${path} is damaged: ${detail}. This node fetches its live records from the other members, if there are any`,
        );
      }
    } else if (!name.endsWith(sidecarEnding))
      log.warn('ignoring a file in the records directory that is not part of the record store', { path });
    else if (!names.has(name.slice(0, -sidecarEnding.length))) await disk.remove(path);
  }
  return files;
}

/** Reads the sidecar of a retired segment, or rebuilds it when it is missing, damaged or unreadable. */
async function findRetiredTable(
  disk: Disk,
  log: Logger,
  file: DiskFile,
  { path, sequence }: SegmentName,
  sidecar: string | null,
): Promise<SlotTable> {
  const stored = sidecar === null ? null : await unlessUnreadable(readFile(disk, sidecar), null);
  const found = stored === null ? null : decodeSidecar(sidecar!, stored, sequence);
  if (found !== null) return found;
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
  log.warn('rebuilt the missing or damaged table of a retired segment', { path, records: table.count });
  // The positions in a retired segment are consecutive, and a sidecar can describe nothing else. If damage has left
  // gaps, the table is not stored, and the next start scans the segment again.
  if (table.deltas === null && table.count > 0) {
    await createAtomically(disk, `${path}${sidecarEnding}`, [encodeSidecar(sequence, table)]);
  }
  return table;
}

async function findStoreTable(log: Logger, file: DiskFile, path: string): Promise<SlotTable> {
  const found = await readStoreTable(path, await file.size(), (position, length) => readPart(file, position, length));
  if (found.table !== null && found.headerIntact) return found.table;
  const table = scanStoreRecords(await readAll(file));
  log.warn('the table of a store file is damaged; scanned the file for its records instead', {
    path,
    records: table.count,
  });
  return table;
}

/** The serial number in the name of a store file; 0 for other files. */
export function serialOf(path: string): number {
  return parseStoreName(path.slice(recordsDirectory.length + 1))?.serial ?? 0;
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
