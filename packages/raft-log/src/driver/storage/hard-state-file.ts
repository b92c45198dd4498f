import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { assert, decodeText, encodeText } from '@lockstep/kernel';
import type { Disk, DiskFile, NodeId } from '@lockstep/kernel';
import type { HardState } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import { createAtomically, readPart, withFile } from './files.ts';
import { NewerFormatError, refuseNewer } from './newer-format-error.ts';

/*
 * Two slots, written alternately, a page apart so that no disk sector holds both. A slot is one 512-byte sector, so a
 * crash leaves its old or its new content; anything else is corruption.
 *
 *    0  magic "LSHS"
 *    4  crc32          u32  of bytes 8 … 511
 *    8  format version u32  (magic, crc32 and version keep their offsets in all future versions)
 *   12  standing       u8   0 voter, 1 abstaining
 *   13  voted          u8   0 when the node has not voted
 *   14  name length    u16
 *   16  sequence       u64
 *   24  term           u64
 *   32  name of the node voted for, UTF-8
 *  496  journal end    u64  length of the newest segment after a clean stop; 0: the node runs, or was killed
 *  504  newest segment u64  number of a journal segment; 0: not known
 *
 * Version 0.1.0 writes 0 into the last two fields at each start, and ignores their values.
 */
const hardStatePath = 'hard-state';
const slotBytes = 512;
const slotDistance = 4096;
const slotMagic = 0x5348_534c;
export const hardStateVersion = 1;
const nameOffset = 32;
const journalEndOffset = 496;
const newestSegmentOffset = 504;

const initialHardState: HardState = { term: 0, votedFor: null, standing: 'voter' };

export interface StoredHardState {
  readonly state: HardState;
  /**
   * The newest segment of the journal has this number or a higher one. Without it, nothing would show that the newest
   * file is missing. 0: not known.
   */
  readonly newestSegment: number;
  /**
   * After a clean stop, the newest segment has this length. Without it, a file that lost its end would look like one
   * that a crash has interrupted. 0: not known.
   */
  readonly journalEnd: number;
}

interface Slot extends StoredHardState {
  readonly sequence: number;
}

function encodeSlot({ sequence, state, newestSegment, journalEnd }: Slot): Buffer {
  const bytes = Buffer.alloc(slotBytes);
  const name = encodeText(state.votedFor ?? '');
  assert(name.length <= journalEndOffset - nameOffset, 'a node id fits into the hard state');
  bytes.writeUInt32LE(slotMagic, 0);
  bytes.writeUInt32LE(hardStateVersion, 8);
  bytes.writeUInt8(state.standing === 'voter' ? 0 : 1, 12);
  bytes.writeUInt8(state.votedFor === null ? 0 : 1, 13);
  bytes.writeUInt16LE(name.length, 14);
  bytes.writeBigUInt64LE(BigInt(sequence), 16);
  bytes.writeBigUInt64LE(BigInt(state.term), 24);
  bytes.set(name, nameOffset);
  bytes.writeBigUInt64LE(BigInt(journalEnd), journalEndOffset);
  bytes.writeBigUInt64LE(BigInt(newestSegment), newestSegmentOffset);
  bytes.writeUInt32LE(crc32(bytes.subarray(8)), 4);
  return bytes;
}

function isIntact(slot: Buffer): boolean {
  return (
    slot.length === slotBytes && slot.readUInt32LE(0) === slotMagic && crc32(slot.subarray(8)) === slot.readUInt32LE(4)
  );
}

/** @throws NewerFormatError */
function refuseNewerSlot(bytes: Buffer, offset: number): void {
  const slot = bytes.subarray(offset, offset + slotBytes);
  if (!isIntact(slot)) return;
  refuseNewer(hardStatePath, 'hard state format', slot.readUInt32LE(8), hardStateVersion);
  if (slot[12]! > 1) throw new NewerFormatError(hardStatePath, `the unknown standing ${slot[12]}`);
}

/** Null when the slot was never written. */
function decodeSlot(bytes: Buffer, offset: number): Slot | null {
  const slot = bytes.subarray(offset, offset + slotBytes);
  if (slot.every((byte) => byte === 0)) return null;
  if (!isIntact(slot)) {
    throw new CorruptionError(hardStatePath, offset, 'the checksum of the term and vote does not match');
  }
  const sequence = Number(slot.readBigUInt64LE(16));
  // The sequence number decides which slot a write goes to. With a state in the wrong slot, the next write would
  // replace the newest state, and the start after that would find neither of the two latest.
  if ((sequence % 2) * slotDistance !== offset) {
    throw new CorruptionError(hardStatePath, offset, 'the term and vote are in the place of another record');
  }
  const name = decodeText(slot.subarray(nameOffset, nameOffset + slot.readUInt16LE(14)));
  return {
    sequence,
    state: {
      term: Number(slot.readBigUInt64LE(24)),
      votedFor: slot[13] === 0 ? null : (name as NodeId),
      standing: slot[12] === 0 ? 'voter' : 'abstaining',
    },
    newestSegment: Number(slot.readBigUInt64LE(newestSegmentOffset)),
    journalEnd: Number(slot.readBigUInt64LE(journalEndOffset)),
  };
}

async function readNewestSlot(file: DiskFile): Promise<Slot> {
  const bytes = await readPart(file, 0, slotDistance + slotBytes);
  // Both slots are checked first, so that a slot in a newer format is recognized even if the other slot is damaged.
  for (const offset of [0, slotDistance]) refuseNewerSlot(bytes, offset);
  const even = decodeSlot(bytes, 0);
  const odd = decodeSlot(bytes, slotDistance);
  // The two sequence numbers are always consecutive; a slot that was never written counts as 0.
  const step = (odd?.sequence ?? 0) - (even?.sequence ?? 0);
  if (odd !== null && step === 1) return odd;
  if (even !== null && step === -1) return even;
  throw new CorruptionError(hardStatePath, 0, 'one of the two latest records of term and vote is missing');
}

/**
 * Reads the hard state without changing anything. Null when there is none.
 * @throws CorruptionError, NewerFormatError
 */
export async function readHardState(disk: Pick<Disk, 'list' | 'open'>): Promise<StoredHardState | null> {
  if (!(await disk.list('.')).includes(hardStatePath)) return null;
  return withFile(disk, hardStatePath, readNewestSlot);
}

/** The node's term, vote and standing on disk. */
export class HardStateFile {
  readonly #file: DiskFile;
  #newest: Slot;

  private constructor(file: DiskFile, newest: Slot) {
    this.#file = file;
    this.#newest = newest;
  }

  /** Creates the file, or replaces an existing one. */
  static async create(disk: Disk, state: HardState = initialHardState): Promise<HardStateFile> {
    const first: Slot = { sequence: 1, state, newestSegment: 0, journalEnd: 0 };
    await createAtomically(disk, hardStatePath, [Buffer.alloc(slotDistance), encodeSlot(first)]);
    return new HardStateFile(await disk.open(hardStatePath, 'update'), first);
  }

  /**
   * Opens the file. Null when there is none.
   * @throws CorruptionError, NewerFormatError
   */
  static async open(disk: Disk): Promise<HardStateFile | null> {
    if (!(await disk.list('.')).includes(hardStatePath)) return null;
    const file = await disk.open(hardStatePath, 'update');
    try {
      const newest = await readNewestSlot(file);
      // A killed process may have left the newest slot only in the page cache. After a failed sync the system marks the
      // page as clean, so another sync alone would not write it. Write it again.
      await file.write([encodeSlot(newest)], (newest.sequence % 2) * slotDistance);
      await file.sync();
      return new HardStateFile(file, newest);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  get state(): HardState {
    return this.#newest.state;
  }

  get newestSegment(): number {
    return this.#newest.newestSegment;
  }

  get journalEnd(): number {
    return this.#newest.journalEnd;
  }

  /** Resolves when the state is on disk. The calls that write must not overlap. */
  write(state: HardState): Promise<void> {
    return this.#write({ ...this.#newest, state });
  }

  /** `journalEnd`: at a clean stop, the length of the newest segment; otherwise 0. */
  writeNewestSegment(newestSegment: number, journalEnd = 0): Promise<void> {
    return this.#write({ state: this.state, newestSegment, journalEnd });
  }

  async #write(stored: StoredHardState): Promise<void> {
    const slot: Slot = { ...stored, sequence: this.#newest.sequence + 1 };
    await this.#file.write([encodeSlot(slot)], (slot.sequence % 2) * slotDistance);
    await this.#file.sync();
    assert(slot.sequence === this.#newest.sequence + 1, 'writes of the hard state do not overlap');
    this.#newest = slot;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
