import { silentLogger } from '@lockstep/kernel';
import { CorruptionError, NewerFormatError } from '@lockstep/raft-log';
import { surveyData } from '@lockstep/raft-log/offline';
import { hashText } from '@lockstep/testkit';
import type { SimDisk } from '@lockstep/testkit';
import { generatedTarget } from '../fuzz-target.ts';
import type { FuzzCase, FuzzTarget, Outcomes } from '../fuzz-target.ts';
import { damageFiles, drawDamage } from './damage.ts';
import { createDirectory, describeEntry, diskWith, openDirectory, writeEntries } from './data-directory.ts';
import type { DataDirectory, Storage } from './data-directory.ts';

/** Number of different data directories; inputs share them, because making one takes longer than opening it. */
const directoriesMax = 64;
const segmentBytes = 3000;

/**
 * The journal, the record store, snapshots, term and vote, and identity. A storage opens damaged files with what was stored, or refuses
 * them with an error that names the file and the remedy. It never returns anything that was not stored.
 */
export function storageTarget(): FuzzTarget {
  const directories = new Map<number, Promise<DataDirectory>>();
  const directoryOf = (seed: FuzzCase['seed']): Promise<DataDirectory> => {
    const number = hashText(String(seed)) % directoriesMax;
    return directories.getOrInsertComputed(number, () => createDirectory(number));
  };
  return generatedTarget({
    name: 'storage',
    summary: 'data directories with damaged files',
    shortCases: 100,
    generate: async (random, seed) =>
      drawDamage(random, (await directoryOf(seed)).files).map((text) => Buffer.from(text)),
    check: async ({ seed, parts }) => {
      const directory = await directoryOf(seed);
      const instructions = parts.map((part) => Buffer.from(part).toString('latin1'));
      return checkDirectory(directory, instructions);
    },
  });
}

async function checkDirectory(directory: DataDirectory, instructions: readonly string[]): Promise<Outcomes> {
  const disk = await diskWith(damageFiles(directory.files, instructions));
  const damages = await surveyDirectory(disk);
  const reports: string[] = [];
  let storage: Storage;
  try {
    storage = await openDirectory(disk, { ...silentLogger, error: (text) => void reports.push(text) }, segmentBytes);
  } catch (error) {
    requireRemedy(error);
    if (damages === 0)
      throw new Error('"lockstep verify" finds nothing, but the node does not start', { cause: error });
    // A node can repair any damage from the other members, as long as it still knows that there are other members.
    const isRepairable = !directory.isAlone && !instructions.some((text) => text.includes(' identity.json'));
    if (isRepairable && error instanceof CorruptionError) throw new Error('a member does not start', { cause: error });
    return { refused: 1 };
  }
  if (damages === null) throw new Error('"lockstep verify" refuses a directory that a node opens');
  const lost = directory.entries.length - storage.recovered.lastIndex;
  // Missing bytes at the end look like a write that a crash interrupted.
  const resemblesCrash = instructions.some((text) => !/^(?:flip|number) /.test(text));
  if (lost > 0 && !resemblesCrash) {
    if (directory.isAlone) throw new Error(`a node without other members starts without its last ${lost} entries`);
    if (storage.recovered.hardState.standing === 'voter') throw new Error(`a voter has lost ${lost} entries`);
  }
  await checkContents(storage, directory);
  if (!instructions.some((text) => text.includes(' identity.json'))) checkVote(storage, directory);
  await checkSnapshot(storage, directory);
  await checkUse(storage, disk);
  return { opened: 1, [reports.length > 0 ? 'repaired' : 'intact']: 1 };
}

/** Returns how many damages the offline commands report; null if a newer program wrote the directory. */
async function surveyDirectory(disk: SimDisk): Promise<number | null> {
  try {
    return (await surveyData(disk, () => {})).damages.length;
  } catch (error) {
    if (!(error instanceof NewerFormatError)) throw error;
    return null;
  }
}

/** A voter that has forgotten the term of its log could vote in that term again, for another candidate. */
function checkVote({ recovered }: Storage, { entries, isAlone }: DataDirectory): void {
  const { hardState, lastIndex } = recovered;
  const term = Number(entries[lastIndex - 1]?.split(' ')[0] ?? 0);
  if (!isAlone && hardState.standing === 'voter' && hardState.term < term) {
    throw new Error(`a vote of term ${term} is forgotten`);
  }
}

function requireRemedy(error: unknown): void {
  const isDamage = error instanceof CorruptionError && error.message.includes('"lockstep repair"');
  const isNewer = error instanceof NewerFormatError && error.message.includes('Start ');
  if (!isDamage && !isNewer) throw error;
  if (!error.message.startsWith(error.file) || error.file === '')
    throw new Error(`the error names no file: ${error.message}`);
}

/** Checks that each entry and each record is unchanged, or is reported as damaged or missing. */
async function checkContents(storage: Storage, { entries }: DataDirectory): Promise<void> {
  const { firstIndex, lastIndex } = storage.recovered;
  if (lastIndex > entries.length) throw new Error(`entry ${lastIndex} was never written`);
  for (let next = firstIndex; next <= lastIndex;) {
    const read = await storage.read(next, lastIndex, 10_000);
    if (read.length === 0) throw new Error(`entry ${next} of the log is missing`);
    for (const entry of read) {
      if (entry.index !== next || describeEntry(entry) !== entries[next - 1]) throw new Error(`entry ${next} is wrong`);
      next++;
    }
  }
  const records = await storage.reader.read(entries.map((_, i) => i + 1));
  for (const [i, record] of records.entries()) {
    if (record === 'missing' || !('record' in record)) continue;
    if (describeEntry(record) !== entries[i]) throw new Error(`record ${i + 1} is wrong: ${describeEntry(record)}`);
  }
}

async function checkSnapshot(storage: Storage, { snapshots }: DataDirectory): Promise<void> {
  if (storage.snapshot === null) return;
  const chunks: Uint8Array[] = [];
  try {
    await storage.snapshots.load((chunk) => void chunks.push(chunk.slice()));
  } catch (error) {
    requireRemedy(error);
    return;
  }
  const text = Buffer.concat(chunks).toString();
  if (text !== snapshots.get(storage.snapshot.index)) throw new Error(`the snapshot holds ${text.slice(0, 60)}`);
}

/** Checks that the opened storage accepts a new entry, and that the next start finds it. */
async function checkUse(storage: Storage, disk: SimDisk): Promise<void> {
  const index = storage.lastIndex + 1;
  const term = Math.max(1, storage.recovered.hardState.term);
  await writeEntries(storage, term, ['added']);
  await storage.close();
  const again = await openDirectory(disk, silentLogger, segmentBytes);
  const [last] = await again.read(index, index, 1000);
  if (last === undefined || describeEntry(last) !== `${term} added`)
    throw new Error('the entry after the repair is lost');
  await again.close();
}
