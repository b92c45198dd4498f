import { Buffer } from 'node:buffer';

export const pieceBlockBytes: number = 256 * 1024;

/** Collects the bytes of a write as few pieces of memory: short ones are copied into blocks, long ones stay in place. */
export class Pieces {
  readonly #copyBytesMax: number;
  #pieces: Uint8Array[] = [];
  /** The part of the current block that is in no piece yet. */
  #block: Buffer;
  #used = 0;

  /** `firstBlock`: memory to use before any is allocated. */
  constructor(copyBytesMax: number, firstBlock: Buffer = Buffer.alloc(0)) {
    this.#copyBytesMax = copyBytesMax;
    this.#block = firstBlock;
  }

  /** Bytes that are not copied must not change while their piece is in use. */
  add(bytes: Uint8Array): void {
    if (bytes.length > this.#copyBytesMax) {
      this.#endPiece();
      this.#pieces.push(bytes);
      return;
    }
    if (this.#used + bytes.length > this.#block.length) {
      this.#endPiece();
      this.#block = Buffer.allocUnsafeSlow(pieceBlockBytes);
    }
    this.#block.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  /** Returns everything that was added since the last call. */
  take(): Uint8Array[] {
    this.#endPiece();
    const pieces = this.#pieces;
    this.#pieces = [];
    return pieces;
  }

  #endPiece(): void {
    if (this.#used === 0) return;
    this.#pieces.push(this.#block.subarray(0, this.#used));
    this.#block = this.#block.subarray(this.#used);
    this.#used = 0;
  }
}

/** Returns one view for each run of pieces that are adjacent in memory, as records mostly are. */
export function joinAdjacent(pieces: readonly Uint8Array[]): Uint8Array[] {
  const runs: Uint8Array[] = [];
  for (let i = 0; i < pieces.length;) {
    const { buffer, byteOffset } = pieces[i]!;
    let end = byteOffset;
    for (; pieces[i]?.buffer === buffer && pieces[i]!.byteOffset === end; i++) end += pieces[i]!.length;
    runs.push(new Uint8Array(buffer, byteOffset, end - byteOffset));
  }
  return runs;
}
