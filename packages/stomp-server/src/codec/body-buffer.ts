import { withHeadroom } from '@lockstep/kernel';
import { EMPTY } from './bytes.ts';

/** The memory that a body may take before any of it has arrived. */
const firstBytes = 64 * 1024;
/** Shorter pieces are copied into blocks, because a view costs memory too. */
const keptPieceBytesMin = 1024;
const blockBytes = 16 * 1024;

/**
 * Collects a body with a content-length from several chunks, and copies it once, into memory of its own. This memory is
 * allocated when half of the body has arrived, so that the content-length alone allocates little. Until then the
 * received chunks are kept.
 */
export class BodyBuffer {
  receivedBytes = 0;
  readonly #length: number;
  readonly #headroomBytes: number;
  /** The headroom and the body; null while the received bytes are in `#pieces` and `#block`. */
  #memory: Buffer | null = null;
  #pieces: Uint8Array[] = [];
  /** The block that collects short pieces. Its first `#blockBytes` bytes are the part of the body after `#pieces`. */
  #block: Buffer = EMPTY;
  #blockBytes = 0;

  constructor(length: number, headroomBytes: number) {
    this.#length = length;
    this.#headroomBytes = headroomBytes;
  }

  /** Takes the bytes of `[from, to)` that belong to the body, which must not change. Returns their number. */
  append(bytes: Buffer, from: number, to: number): number {
    const count = Math.min(to - from, this.#length - this.receivedBytes);
    if (this.#memory === null && this.#allowedAfter(count) >= this.#length) this.#allocate();
    if (this.#memory === null) this.#keep(bytes.subarray(from, from + count));
    else bytes.copy(this.#memory, this.#headroomBytes + this.receivedBytes, from, from + count);
    this.receivedBytes += count;
    return count;
  }

  /** Returns the complete body. Call it once. */
  finish(): Uint8Array {
    return this.#headroomBytes === 0 ? this.#memory! : withHeadroom(this.#memory!, this.#headroomBytes);
  }

  /** The most memory that is held after `offered` more bytes. */
  sizeAfter(offered: number): number {
    const allowed = this.#allowedAfter(offered);
    return allowed < this.#length ? allowed : this.#headroomBytes + this.#length;
  }

  #allowedAfter(offered: number): number {
    return Math.max(firstBytes, 2 * (this.receivedBytes + offered));
  }

  #allocate(): void {
    const memory = Buffer.allocUnsafeSlow(this.#headroomBytes + this.#length);
    this.#endPiece();
    let at = this.#headroomBytes;
    for (const piece of this.#pieces) {
      memory.set(piece, at);
      at += piece.length;
    }
    this.#memory = memory;
    this.#pieces = [];
    this.#block = EMPTY;
  }

  /** A view keeps its whole underlying buffer alive, so a piece is copied unless it fills most of that buffer. */
  #keep(piece: Buffer): void {
    if (piece.length >= keptPieceBytesMin && piece.length * 3 >= piece.buffer.byteLength * 2) {
      this.#endPiece();
      this.#pieces.push(piece);
      return;
    }
    for (let at = 0; at < piece.length;) {
      if (this.#blockBytes === this.#block.length) {
        this.#endPiece();
        this.#block = Buffer.allocUnsafeSlow(blockBytes);
      }
      const copied = piece.copy(this.#block, this.#blockBytes, at);
      this.#blockBytes += copied;
      at += copied;
    }
  }

  #endPiece(): void {
    if (this.#blockBytes === 0) return;
    this.#pieces.push(this.#block.subarray(0, this.#blockBytes));
    this.#block = this.#block.subarray(this.#blockBytes);
    this.#blockBytes = 0;
  }
}
