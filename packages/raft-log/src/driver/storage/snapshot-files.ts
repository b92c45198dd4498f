import { assert } from '@lockstep/kernel';
import type { Disk, DiskFile } from '@lockstep/kernel';
import type { ConfigurationAt } from '../../node/index.ts';
import type { SnapshotInfo } from '../storage-types.ts';
import type { MachineFormats } from '../types.ts';
import { unlessUnreadable } from './files.ts';
import { UnknownFormatError } from './newer-format-error.ts';
import { SharedFile } from './records/file-pool.ts';
import { readFirstStateChunk, scanSnapshot } from './snapshot-format.ts';

/** A complete snapshot on disk that still has its temporary name. */
export interface ReadySnapshot {
  readonly info: SnapshotInfo;
  readonly temporary: string;
}

/** Reads a snapshot file to send it to a follower. It stays readable when a newer snapshot replaces it. */
export class SnapshotFileReader {
  readonly info: SnapshotInfo;
  readonly #file: SharedFile;
  readonly #onUnreadable: () => void;

  /** `onUnreadable` is called when the disk cannot read a part of the file. */
  constructor(info: SnapshotInfo, file: DiskFile, onUnreadable: () => void) {
    this.info = info;
    this.#file = new SharedFile(file);
    this.#onUnreadable = onUnreadable;
  }

  /**
   * Empty at the end of the file, and where the disk cannot read it: the receiver then finds that the snapshot is
   * incomplete, and requests it again.
   */
  async read(offset: number, bytesMax: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(Math.max(0, Math.min(bytesMax, this.info.bytes - offset)));
    const length = await unlessUnreadable(this.#file.read(bytes, offset), null);
    if (length === null) this.#onUnreadable();
    return bytes.subarray(0, length ?? 0);
  }

  /** Waits for the reads in progress. */
  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Writes a snapshot file that a leader sends. */
export class SnapshotReceiver {
  readonly index: number;
  readonly term: number;
  readonly #disk: Disk;
  readonly #temporary: string;
  readonly #file: DiskFile;
  #offset: number;
  #configuration: ConfigurationAt | null = null;
  #state: 'open' | 'finished' | 'discarded' = 'open';

  constructor(disk: Disk, index: number, term: number, temporary: string, file: DiskFile, offset: number) {
    this.#disk = disk;
    this.index = index;
    this.term = term;
    this.#temporary = temporary;
    this.#file = file;
    this.#offset = offset;
  }

  /** Bytes received so far: an interrupted transfer resumes here. */
  get offset(): number {
    return this.#offset;
  }

  /** The configuration in the file; known once the file is complete (`finish`). */
  get configuration(): ConfigurationAt | null {
    return this.#configuration;
  }

  async write(chunk: Uint8Array): Promise<void> {
    await this.#file.write([chunk], this.#offset);
    this.#offset += chunk.length;
  }

  /**
   * Describes a format in the snapshot's beginning that this program cannot read; null: none, or the beginning has not
   * arrived yet.
   */
  async unknownFormat(machine: MachineFormats | null): Promise<string | null> {
    try {
      const state = await readFirstStateChunk(this.#file, this.#temporary);
      return state === null || machine === null ? null : machine.unknownInSnapshot(state);
    } catch (error) {
      if (error instanceof UnknownFormatError) return error.found;
      throw error;
    }
  }

  /**
   * Verifies every checksum of the complete file, passes the state machine's chunks to `onChunk`, and syncs. Resolves
   * with null, or with the problem when the bytes are not a complete snapshot; chunks already passed on are then
   * invalid.
   */
  async finish(onChunk: (chunk: Uint8Array) => void): Promise<string | null> {
    const found = await scanSnapshot(this.#file, this.#temporary, onChunk);
    if ('detail' in found) return `byte ${found.offset}: ${found.detail}`;
    if (found.index !== this.index || found.term !== this.term) {
      return `it is the snapshot at entry ${found.index} of term ${found.term}, not at entry ${this.index} of term ${this.term}`;
    }
    this.#configuration = found.configuration;
    await this.#file.sync();
    await this.#file.close();
    this.#state = 'finished';
    return null;
  }

  async discard(): Promise<void> {
    if (this.#state === 'discarded') return;
    if (this.#state === 'open') await this.#file.close();
    this.#state = 'discarded';
    await this.#disk.remove(this.#temporary);
  }

  /** The received snapshot, which is complete and on disk. Call it only after `finish` has succeeded. */
  toReadySnapshot(): ReadySnapshot {
    assert(this.#state === 'finished', 'only a finished snapshot is installed');
    const { index, term, configuration } = this;
    return { info: { index, term, bytes: this.#offset, configuration }, temporary: this.#temporary };
  }
}
