import { assert, DiskError } from '@lockstep/kernel';
import type { Disk, DiskFile } from '@lockstep/kernel';
import type { ConfigurationAt } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { IoPace, SnapshotInfo } from '../storage-types.ts';
import { removeTemporaries, temporaryEnding, asDamage, unlessUnreadable, withFile } from './files.ts';
import { SnapshotFileReader, SnapshotReceiver } from './snapshot-files.ts';
import type { ReadySnapshot } from './snapshot-files.ts';
import { readSnapshotEnds, scanSnapshot, SnapshotWriter } from './snapshot-format.ts';

export const snapshotDirectory = 'snapshot';
/**
 * Suffix of a snapshot that a leader is sending. The file survives a restart, so that the transfer continues where it
 * stopped.
 */
const partEnding = '.part';

function snapshotName(index: number, term: number): string {
  return `${String(index).padStart(16, '0')}-${term}.snap`;
}

function pathOf({ index, term }: { readonly index: number; readonly term: number }): string {
  return `${snapshotDirectory}/${snapshotName(index, term)}`;
}

/** Keeps the newest snapshot's file and deletes older ones. */
export class SnapshotStore {
  readonly #disk: Disk;
  #info: SnapshotInfo | null;
  #transfers = 0;
  #isDamaged = false;

  private constructor(disk: Disk, info: SnapshotInfo | null) {
    this.#disk = disk;
    this.#info = info;
  }

  /**
   * Removes the remains of interrupted operations. Never falls back from a damaged snapshot to an older one, because the
   * journal between the two no longer exists.
   * @param ends the result of `checkNewestSnapshot`.
   * @param beforeLoss is called with the damage of the newest snapshot. When it resolves, all snapshots are removed.
   * @throws CorruptionError from `beforeLoss`
   */
  static async open(
    disk: Disk,
    ends: SnapshotInfo | CorruptionError | null,
    beforeLoss: (damage: CorruptionError) => Promise<void>,
  ): Promise<SnapshotStore> {
    await disk.makeDirectory(snapshotDirectory);
    await removeTemporaries(disk, snapshotDirectory);
    const names = await listSnapshots(disk);
    const newest = names.pop();
    if (newest === undefined) return new SnapshotStore(disk, null);
    if (ends instanceof CorruptionError) {
      await beforeLoss(ends);
      for (const name of [newest, ...names]) await disk.remove(`${snapshotDirectory}/${name}`);
      await disk.syncDirectory(snapshotDirectory);
      return new SnapshotStore(disk, null);
    }
    for (const name of names) await disk.remove(`${snapshotDirectory}/${name}`);
    await removePartsThrough(disk, newest);
    await disk.syncDirectory(snapshotDirectory);
    return new SnapshotStore(disk, ends);
  }

  get info(): SnapshotInfo | null {
    return this.#info;
  }

  /**
   * The newest snapshot's file is damaged, so another snapshot is due. `Storage.saveSnapshot` then also accepts a
   * snapshot with the same index as the damaged one.
   */
  get isDamaged(): boolean {
    return this.#isDamaged;
  }

  /**
   * Reads the newest snapshot's file from the disk. Null when it is intact or another snapshot replaced it meanwhile.
   */
  async check(pace: IoPace): Promise<CorruptionError | null> {
    const info = this.#info;
    if (info === null) return null;
    const path = pathOf(info);
    const scan = withFile(this.#disk, path, (file) => scanSnapshot(file, path, () => {}, pace));
    const found = await unlessUnreadable(scan, { offset: 0, detail: 'the disk cannot read it' }, ['EIO', 'ENOENT']);
    if (!('detail' in found) || this.#info !== info) return null;
    this.#isDamaged = true;
    return new CorruptionError(path, found.offset, found.detail);
  }

  /** Writes a snapshot under a temporary name. Takes the next chunk only when the disk has taken the previous one. */
  async prepare(
    index: number,
    term: number,
    configuration: ConfigurationAt | null,
    chunks: Iterable<Uint8Array>,
  ): Promise<ReadySnapshot> {
    const temporary = `${pathOf({ index, term })}.${++this.#transfers}${temporaryEnding}`;
    const file = await this.#disk.open(temporary, 'create');
    try {
      const writer = new SnapshotWriter(file);
      await writer.begin({ index, term, configuration });
      for (const chunk of chunks) await writer.add(chunk);
      const bytes = await writer.end();
      await file.close();
      return { info: { index, term, bytes, configuration }, temporary };
    } catch (error) {
      await this.#giveUp(file, temporary);
      throw error;
    }
  }

  /** Cleans up after an error. Errors of its own are ignored, because the caller reports the first one. */
  async #giveUp(file: DiskFile, temporary: string): Promise<void> {
    try {
      await file.close();
      await this.#disk.remove(temporary);
    } catch {
      // The next start removes it.
    }
  }

  /** Makes the snapshot the newest, durably when it resolves. Calls must not overlap. */
  async adopt({ info, temporary }: ReadySnapshot): Promise<void> {
    assert(info.index >= (this.#info?.index ?? 0), 'a snapshot never replaces a newer one');
    await this.#disk.rename(temporary, pathOf(info));
    await this.#disk.syncDirectory(snapshotDirectory);
    const previous = this.#info;
    this.#info = info;
    this.#isDamaged = false;
    if (previous !== null && pathOf(previous) !== pathOf(info)) await this.#disk.remove(pathOf(previous));
  }

  async discard({ temporary }: ReadySnapshot): Promise<void> {
    await this.#disk.remove(temporary);
  }

  /** Opens the newest snapshot's file, to send it to a follower; null when there is none. */
  async openReader(): Promise<SnapshotFileReader | null> {
    for (let info = this.#info; info !== null; info = this.#info) {
      try {
        const file = await this.#disk.open(pathOf(info), 'read');
        return new SnapshotFileReader(info, file, () => {
          if (this.#info === info) this.#isDamaged = true;
        });
      } catch (error) {
        // Another snapshot has just replaced it.
        if (error instanceof DiskError && error.code === 'ENOENT' && this.#info !== info) continue;
        throw error;
      }
    }
    return null;
  }

  /**
   * Passes the state machine's chunks to `onChunk`.
   * @throws CorruptionError when the file is damaged, possibly after some chunks were passed on.
   */
  async load(onChunk: (chunk: Uint8Array) => void): Promise<void> {
    assert(this.#info !== null, 'there is a snapshot to load');
    const path = pathOf(this.#info);
    const found = await withFile(this.#disk, path, (file) => scanSnapshot(file, path, onChunk));
    if ('detail' in found) throw new CorruptionError(path, found.offset, found.detail);
  }

  /**
   * Begins to receive a snapshot file of `bytes` bytes from a leader, one at a time. Resumes an earlier transfer of the
   * same snapshot, also across a restart; deletes what was received of another one.
   */
  async receive(index: number, term: number, bytes: number): Promise<SnapshotReceiver> {
    const name = `${snapshotName(index, term)}.${bytes}${partEnding}`;
    const parts = (await this.#disk.list(snapshotDirectory)).filter((other) => other.endsWith(partEnding));
    for (const other of parts) if (other !== name) await this.#disk.remove(`${snapshotDirectory}/${other}`);
    const path = `${snapshotDirectory}/${name}`;
    const file = await this.#disk.open(path, parts.includes(name) ? 'update' : 'create');
    return new SnapshotReceiver(this.#disk, index, term, path, file, Math.min(bytes, await file.size()));
  }

  /** Makes a complete snapshot, ready to install. Without `chunks` it has no state: all that a witness keeps. */
  async create(
    index: number,
    term: number,
    configuration: ConfigurationAt | null,
    chunks: Iterable<Uint8Array> = [],
  ): Promise<SnapshotReceiver> {
    const { info, temporary } = await this.prepare(index, term, configuration, chunks);
    const file = await this.#disk.open(temporary, 'update');
    const shape = new SnapshotReceiver(this.#disk, index, term, temporary, file, info.bytes);
    const fault = await shape.finish(() => {});
    assert(fault === null, `a snapshot that was just written is damaged: ${fault}`);
    return shape;
  }
}

/** Oldest first. */
export async function listSnapshots(disk: Pick<Disk, 'list'>): Promise<string[]> {
  return (await disk.list(snapshotDirectory)).filter((name) => /^\d{16}-\d+\.snap$/.test(name)).sort();
}

/** Returns the path of the newest snapshot; null when there is no snapshot. */
export async function findNewestSnapshot(disk: Pick<Disk, 'list'>): Promise<string | null> {
  const newest = (await listSnapshots(disk)).at(-1);
  return newest === undefined ? null : `${snapshotDirectory}/${newest}`;
}

/**
 * Changes nothing. Null when there is no snapshot.
 * @param checkFully whether to check the whole file instead of only header and trailer.
 * @throws NewerFormatError
 */
export async function checkNewestSnapshot(
  disk: Disk,
  checkFully: boolean,
): Promise<SnapshotInfo | CorruptionError | null> {
  const path = await findNewestSnapshot(disk);
  if (path === null) return null;
  const file = await disk.open(path, 'read');
  try {
    const ends = await readSnapshotEnds(file, path);
    if ('detail' in ends) return new CorruptionError(path, ends.offset, ends.detail);
    const damage = checkFully ? await scanSnapshot(file, path, () => {}) : null;
    if (damage !== null && 'detail' in damage) return new CorruptionError(path, damage.offset, damage.detail);
    if (pathOf(ends) === path) return ends;
    return new CorruptionError(path, 0, `its header is that of ${snapshotName(ends.index, ends.term)}`);
  } catch (error) {
    return asDamage(path, error);
  } finally {
    await file.close();
  }
}

/** Removes partial transfers of snapshots that are not newer than this one. */
async function removePartsThrough(disk: Disk, snapshot: string): Promise<void> {
  for (const name of await disk.list(snapshotDirectory)) {
    if (name.endsWith(partEnding) && name.slice(0, 16) <= snapshot.slice(0, 16)) {
      await disk.remove(`${snapshotDirectory}/${name}`);
    }
  }
}
