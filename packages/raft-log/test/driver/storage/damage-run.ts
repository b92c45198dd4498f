import { SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';

import { CorruptionError } from '../../../src/driver/storage-types.ts';
import type { Storage } from '../../../src/driver/storage/storage.ts';
import type { Complaint } from '../../complaint.ts';
import { voteFor } from './crash-model.ts';
import { contents, entry, open, textOf, written } from './harness.ts';

/*
 * Writes to a storage, and then changes one byte of its journal, which must be detected by a read or at the next start.
 */

const vote = voteFor('a', 1);

/** Describes a wrong reaction to the damage. Null: there is none. */
export async function damageAndOpen(seed: number): Promise<Complaint | null> {
  const random = new SimRandom(`damage ${seed}`);
  const device = new SimDevice(random.fork('device'));
  const disk = new SimDisk(device);
  const options = { segmentBytes: random.pick([600, 3000, 100_000]), retainBytes: 1_000_000 };
  const storage = await open(disk, { ...options, cacheBytes: 0 });
  const texts: string[] = [];
  // After many writes, zeros follow the last one.
  for (let left = 1 + random.below(random.pick([12, 40])); left > 0; left--) {
    const added = Array.from({ length: random.pick([1, 1, 3]) }, (_, i) =>
      entry(texts.length + 1 + i, 1, new Uint8Array(random.pick([1, 40, 600])).fill(97 + random.below(26))),
    );
    await written(storage, { hardState: texts.length === 0 ? vote : null, entries: added });
    texts.push(...added.map(textOf));
  }
  const segments = device.files.filter(({ path, length }) => path.startsWith('journal/') && length > 64);
  // Often in the last segment, because damage to the last write is most easily mistaken for the result of a crash.
  const { path, length } = random.chance(0.5) ? segments.at(-1)! : random.pick(segments);
  device.rot(path, 64 + random.below(length - 64), random.pick([1, 16, 128]));
  if (random.chance(0.3)) return readDamaged(storage, texts);
  return openDamaged(disk.crashClone(0), options, random.chance(0.5), texts);
}

async function readDamaged(storage: Storage, texts: readonly string[]): Promise<Complaint | null> {
  const reads = await storage.reader.read(texts.map((_, i) => i + 1));
  for (const [i, read] of reads.entries()) {
    if (read === 'missing')
      return { invariant: 'a damaged record is not reported as missing', detail: `record ${i + 1}` };
    if ('record' in read && textOf(read) !== texts[i]!)
      return { invariant: 'no damaged record is returned', detail: `record ${i + 1} is ${textOf(read)}` };
  }
  return null;
}

async function openDamaged(
  disk: SimDisk,
  options: { readonly segmentBytes: number },
  refusesDamage: boolean,
  texts: readonly string[],
): Promise<Complaint | null> {
  const storage = await open(disk, { ...options, refusesDamage }).catch((error: unknown) => {
    if (error instanceof CorruptionError && refusesDamage) return null;
    throw error;
  });
  if (storage === null) return null;
  const { lastIndex, hardState } = storage.recovered;
  const detail = `entries up to ${lastIndex} of ${texts.length} are left`;
  if (lastIndex < texts.length) {
    if (refusesDamage) return { invariant: 'a single member does not start without its acknowledged entries', detail };
    if (hardState.standing !== 'abstaining')
      return { invariant: 'a member that lost entries to damage has no vote', detail };
  }
  const found = await contents(storage);
  if (String(found) === String(texts.slice(0, lastIndex))) return null;
  return { invariant: 'no damaged record is returned', detail: String(found) };
}
