import type { Disk } from '@lockstep/kernel';
import { configurationVersion } from '../membership/configuration-codec.ts';
import type { MachineFormats } from '../types.ts';
import { parseCheckedJson, readFile, writeCheckedJson } from './files.ts';
import type { ReadableDisk } from './files.ts';
import { hardStateVersion } from './hard-state-file.ts';
import { identityVersion } from './identity-file.ts';
import { NewerFormatError, refuseNewer } from './newer-format-error.ts';
import { recordVersion } from './record.ts';
import { sidecarVersion } from './records/sidecar-format.ts';
import { storeVersion } from './records/store-format.ts';
import { segmentVersion, writeVersion } from './segment-format.ts';
import { snapshotVersion } from './snapshot-format.ts';

const formatsPath = 'formats.json';

/** Formats that a data directory may contain. A new format gets a new name, so that older programs refuse it. */
const storageFormats: Readonly<Record<string, number>> = {
  identity: identityVersion,
  'hard state': hardStateVersion,
  segment: segmentVersion,
  write: writeVersion,
  record: recordVersion,
  configuration: configurationVersion,
  snapshot: snapshotVersion,
  'record store': storeVersion,
  'record table': sidecarVersion,
  reserve: 1,
};

export interface FormatsFile {
  /** The version of Lockstep that last wrote to the directory, and so can read it. */
  readonly writer: string;
  /** The newest version of each format that the directory may contain, by name. */
  readonly formats: Readonly<Record<string, number>>;
}

function formatsWith(machine: MachineFormats | null): Readonly<Record<string, number>> {
  return { ...storageFormats, ...machine?.versions };
}

/** Null when there is none or it is damaged. That is harmless, because each file also has its own version. */
export async function readStoredFormats(disk: ReadableDisk): Promise<FormatsFile | null> {
  if (!(await disk.list('.')).includes(formatsPath)) return null;
  const bytes = await readFile(disk, formatsPath).catch(() => null);
  return bytes === null ? null : (parseCheckedJson(bytes, 'stored') as FormatsFile | null);
}

/** @throws NewerFormatError */
export function refuseUnknownFormats({ formats }: FormatsFile, machine: MachineFormats | null): void {
  const known = formatsWith(machine);
  if (typeof formats !== 'object') throw new NewerFormatError(formatsPath, 'a list of formats in an unknown layout');
  for (const [name, version] of Object.entries(formats)) {
    if (known[name] !== undefined) refuseNewer(formatsPath, `${name} format`, version, known[name]);
    // Without a state machine, ignore its formats.
    else if (machine !== null) throw new NewerFormatError(formatsPath, `the unknown format "${name}"`);
  }
}

/**
 * Stores the formats that this program may write. Resolves when the file is on disk. The file must name a format before
 * any data is written in that format. A format of a feature level above `level` is left out unless the file has it
 * already, so that the node can return to an older program.
 */
export async function writeStoredFormats(
  disk: Disk,
  writer: string,
  machine: MachineFormats | null,
  level = 1,
): Promise<void> {
  const previous = await readStoredFormats(disk);
  const inUse = Object.entries(formatsWith(machine)).filter(
    ([name]) => (machine?.levels?.[name] ?? 1) <= level || previous?.formats[name] !== undefined,
  );
  const stored: FormatsFile = { writer, formats: Object.fromEntries(inUse) };
  if (JSON.stringify(previous) !== JSON.stringify(stored)) await writeCheckedJson(disk, formatsPath, 'stored', stored);
}
