import { Buffer } from 'node:buffer';
import type { Entry } from '../../node/index.ts';
import { joinAdjacent, pieceBlockBytes, Pieces } from './pieces.ts';
import { encodeWriteHeader, paddedWriteBytes, writeHeaderBytes, countZeroSectors } from './segment-format.ts';
import type { Segment } from './segment.ts';

/** Shorter runs of adjacent records are copied into one block; longer ones are written from where they are. */
const copyBytesMax = 16 * 1024;
const zeros = new Uint8Array(writeHeaderBytes);

/** Lays out a write as few pieces of memory. The pieces are valid only until the next call. */
export class WriteAssembler {
  readonly #block: Buffer = Buffer.allocUnsafeSlow(pieceBlockBytes);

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
    const block = this.#block;
    const recordsEnd = writeHeaderBytes + byteCount;
    const end = paddedWriteBytes(byteCount);
    let pieces: Uint8Array[];
    if (byteCount <= copyBytesMax) {
      for (let i = from, at = writeHeaderBytes; i < to; at += entries[i++]!.record.length)
        block.set(entries[i]!.record, at);
      block.fill(0, recordsEnd, end);
      pieces = [block.subarray(0, end)];
    } else {
      const large = new Pieces(copyBytesMax, block);
      large.add(zeros);
      for (const run of joinAdjacent(entries.slice(from, to).map(({ record }) => record))) large.add(run);
      large.add(zeros.subarray(0, end - recordsEnd));
      pieces = large.take();
    }
    // The header holds the number of all-zero sectors, so they are counted before the header is encoded. A byte that is
    // not zero stands in for the header, so that its sector is not counted. The padding ends in the sector of the last
    // record, and so does not change the count.
    block[0] = 1;
    encodeWriteHeader(block, sequence, offset, { syncedTo, byteCount, zeroSectors: countZeroSectors(pieces, offset) });
    return pieces;
  }
}
