import type { ConfigurationAt } from '../../node/index.ts';
import { supportedLevels } from '../levels.ts';
import type { StorageOptions } from '../storage-types.ts';
import type { MachineFormats } from '../types.ts';
import { asDamage, readFile, readPart, withFile } from './files.ts';
import type { ReadableDisk } from './files.ts';
import { readStoredFormats, refuseUnknownFormats } from './formats-file.ts';
import { readHardState } from './hard-state-file.ts';
import { readIdentity } from './identity-file.ts';
import { NewerFormatError } from './newer-format-error.ts';
import { recordsDirectory } from './records/open-records.ts';
import { decodeSidecar, sidecarEnding } from './records/sidecar-format.ts';
import { parseStoreName, readStoreTable, storeHeaderBytes } from './records/store-format.ts';
import { ignoreWrites, SegmentScanner } from './scan-segment.ts';
import { journalDirectory, listSegments } from './segment-format.ts';
import type { SegmentName } from './segment-format.ts';
import { readSnapshotEnds, readFirstStateChunk } from './snapshot-format.ts';
import { snapshotDirectory, listSnapshots } from './snapshot-store.ts';

type FormatCheckOptions = Pick<StorageOptions, 'machine' | 'levelMax' | 'program'>;

/**
 * Checks that this program knows all formats in a data directory, and changes nothing. Only data under an intact
 * checksum counts as unknown; damage is left to recovery.
 * @throws NewerFormatError, DiskError
 */
export async function checkStoredFormats(disk: ReadableDisk, options: FormatCheckOptions): Promise<void> {
  try {
    const inSnapshot = await checkFormatsOutsideJournal(disk, options);
    const scanner = new SegmentScanner(options.machine ?? null);
    for (const segment of await listSegments(disk)) {
      if (segment.header?.reset === true) scanner.configurations.clear();
      await checkSegment(disk, scanner, segment);
    }
    checkLevel(scanner.configurations.list.at(-1) ?? null, inSnapshot, options);
  } catch (error) {
    throw await nameWriter(error, disk, options);
  }
}

/** Adds to a `NewerFormatError` the version of Lockstep that wrote the directory. Returns other errors unchanged. */
export async function nameWriter(error: unknown, disk: ReadableDisk, options: FormatCheckOptions): Promise<unknown> {
  if (!(error instanceof NewerFormatError)) return error;
  const writer = (await readStoredFormats(disk))?.writer ?? null;
  return new NewerFormatError(error.file, error.found, writer === options.program ? null : writer);
}

/**
 * Reads only headers and tables of the record store: a record there is checked when it is used. Returns the
 * configuration in the newest snapshot, if it is readable.
 * @throws NewerFormatError, DiskError
 */
export async function checkFormatsOutsideJournal(
  disk: ReadableDisk,
  { machine = null }: FormatCheckOptions,
): Promise<ConfigurationAt | null> {
  const stored = await readStoredFormats(disk);
  if (stored !== null) refuseUnknownFormats(stored, machine);
  await unlessDamaged(readIdentity(disk));
  await unlessDamaged(readHardState(disk));
  let configuration: ConfigurationAt | null = null;
  for (const name of await listSnapshots(disk)) {
    configuration = await unlessDamaged(checkSnapshot(disk, `${snapshotDirectory}/${name}`, machine));
  }
  // If the table of a record file is missing or damaged, recovery rebuilds it from the file's records. So the formats
  // of these records are checked here.
  const scanner = new SegmentScanner(machine);
  const paths = new Set((await disk.list(recordsDirectory)).map((name) => `${recordsDirectory}/${name}`));
  for (const segment of await listSegments(disk, recordsDirectory)) {
    const sidecar = `${segment.path}${sidecarEnding}`;
    const bytes = paths.has(sidecar) ? await unlessDamaged(readFile(disk, sidecar)) : null;
    if (bytes === null || decodeSidecar(sidecar, bytes, segment.sequence) === null) {
      await checkSegment(disk, scanner, segment);
    }
  }
  for (const path of paths) {
    if (parseStoreName(path.slice(recordsDirectory.length + 1)) === null) continue;
    await unlessDamaged(checkStore(disk, scanner, path));
  }
  return configuration;
}

/** The newer of the last configuration in the journal and the one in the snapshot. */
export function newerConfiguration(
  inJournal: ConfigurationAt | null,
  inSnapshot: ConfigurationAt | null,
): ConfigurationAt | null {
  return inJournal !== null && inJournal.index >= (inSnapshot?.index ?? 0) ? inJournal : inSnapshot;
}

/**
 * Checks the feature level of the newest configuration, because a cluster never lowers its level.
 * @throws NewerFormatError
 */
export function checkLevel(
  inJournal: ConfigurationAt | null,
  inSnapshot: ConfigurationAt | null,
  { levelMax = supportedLevels.max }: FormatCheckOptions,
): void {
  const newest = newerConfiguration(inJournal, inSnapshot);
  if (newest === null || newest.configuration.level <= levelMax) return;
  const found = `entries of level ${newest.configuration.level}, and this program supports no level above ${levelMax}`;
  throw new NewerFormatError(newest === inJournal ? journalDirectory : snapshotDirectory, found);
}

async function checkSegment(disk: ReadableDisk, scanner: SegmentScanner, segment: SegmentName): Promise<void> {
  await unlessDamaged(withFile(disk, segment.path, (file) => scanner.scan(file, segment, ignoreWrites)));
}

function checkSnapshot(
  disk: ReadableDisk,
  path: string,
  machine: MachineFormats | null,
): Promise<ConfigurationAt | null> {
  return withFile(disk, path, async (file) => {
    const ends = await readSnapshotEnds(file, path);
    if ('detail' in ends) return null;
    const state = machine === null ? null : await readFirstStateChunk(file, path);
    const unknown = state === null ? null : machine!.unknownInSnapshot(state);
    if (unknown !== null) throw new NewerFormatError(path, unknown);
    return ends.configuration;
  });
}

function checkStore(disk: ReadableDisk, scanner: SegmentScanner, path: string): Promise<void> {
  return withFile(disk, path, async (file) => {
    const size = await file.size();
    const { headerIntact, table } = await readStoreTable(path, size, (at, length) => readPart(file, at, length));
    if (!headerIntact || table === null)
      scanner.checkRecords(path, await readPart(file, 0, size), storeHeaderBytes, size);
  });
}

/** Returns null when the data is damaged or the disk cannot read it. */
function unlessDamaged<T>(reading: Promise<T>): Promise<T | null> {
  return reading.catch((error: unknown) => {
    asDamage('', error);
    return null;
  });
}
