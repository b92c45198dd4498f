import { Buffer } from 'node:buffer';
import type { Entry } from '../../node/index.ts';
import { encodeWriteHeader, paddedWriteBytes, writeHeaderBytes, countZeroSectors } from './segment-format.ts';
import type { Segment } from './segment.ts';

/** Shorter runs of adjacent records are copied into one block; longer ones are written from where they are. */
const copyBytesMax = 16 * 1024;
const blockBytes = 256 * 1024;
const zeros = new Uint8Array(writeHeaderBytes);

/** Lays out a write as few pieces of memory. The pieces are valid only until the next call. */
export class WriteAssembler {
  readonly #firstBlock: Buffer = Buffer.allocUnsafeSlow(blockBytes);
  #block: Buffer = this.#firstBlock;
  #pieceStart = 0;
  #used = 0;
  #pieces: Uint8Array[] = [];

  /**
   * Assembles the next write of a segment, with the entries from `from` up to but not including `to`. `byteCount` is
   * the total length of their records.
   */
  assemble(
    entries: readonly Entry[],
    from: number,
    to: number,
    byteCount: number,
    { sequence, end: offset, syncedTo }: Pick<Segment, 'sequence' | 'end' | 'syncedTo'>,
  ): readonly Uint8Array[] {
    const block = this.#firstBlock;
    const end = paddedWriteBytes(byteCount);
    let pieces: Uint8Array[];
    if (byteCount <= copyBytesMax) {
      block.fill(0, writeHeaderBytes + byteCount, end);
      for (let i = from, at = writeHeaderBytes; i < to; at += entries[i++]!.record.length)
        block.set(entries[i]!.record, at);
      pieces = [block.subarray(0, end)];
    } else pieces = this.#gather(entries, from, to, end - writeHeaderBytes - byteCount);
    // The sector with the header never counts as zeros. The padding ends in the sector of the last record.
    block[0] = 1;
    encodeWriteHeader(block, sequence, offset, { syncedTo, byteCount, zeroSectors: countZeroSectors(pieces, offset) });
    return pieces;
  }

  /** Returns the room for the header, the records in runs that are adjacent in memory, and the padding. */
  #gather(entries: readonly Entry[], from: number, to: number, paddingBytes: number): Uint8Array[] {
    this.#block = this.#firstBlock;
    this.#pieceStart = 0;
    this.#used = writeHeaderBytes;
    this.#pieces = [];
    for (let i = from; i < to;) {
      const first = entries[i]!.record;
      let end = first.byteOffset + first.byteLength;
      for (i++; i < to; i++) {
        const next = entries[i]!.record;
        if (next.buffer !== first.buffer || next.byteOffset !== end) break;
        end += next.byteLength;
      }
      this.#addRun(new Uint8Array(first.buffer, first.byteOffset, end - first.byteOffset));
    }
    this.#addRun(zeros.subarray(0, paddingBytes));
    this.#endPiece();
    return this.#pieces;
  }

  #addRun(run: Uint8Array): void {
    if (run.length > copyBytesMax) {
      this.#endPiece();
      this.#pieces.push(run);
      return;
    }
    if (this.#used + run.length > this.#block.length) {
      this.#endPiece();
      this.#block = Buffer.allocUnsafeSlow(blockBytes);
      this.#pieceStart = 0;
      this.#used = 0;
    }
    this.#block.set(run, this.#used);
    this.#used += run.length;
  }

  #endPiece(): void {
    if (this.#used > this.#pieceStart) this.#pieces.push(this.#block.subarray(this.#pieceStart, this.#used));
    this.#pieceStart = this.#used;
  }
}
