import { bodyMemorySize, releaseBodyMemory, acquireBodyMemory } from './body-memory.ts';
import { EMPTY } from './bytes.ts';

const FIRST_BYTES = 64 * 1024;

/**
 * Collects a body with a content-length from several chunks. The buffer grows with the received bytes, so the
 * content-length alone allocates nothing.
 */
export class BodyBuffer {
  receivedBytes = 0;
  readonly #length: number;
  #buffer: Buffer = EMPTY;

  constructor(length: number) {
    this.#length = length;
  }

  /** Copies the bytes of `[from, to)` that belong to the body. Returns their number. */
  append(bytes: Buffer, from: number, to: number): number {
    const count = Math.min(to - from, this.#length - this.receivedBytes);
    this.#grow(this.sizeAfter(count));
    bytes.copy(this.#buffer, this.receivedBytes, from, from + count);
    this.receivedBytes += count;
    return count;
  }

  /** The buffer. It begins with the body once the body is complete. */
  get bytes(): Buffer {
    return this.#buffer;
  }

  /** The size of the buffer after `offered` more bytes. */
  sizeAfter(offered: number): number {
    const needed = Math.min(this.#length, this.receivedBytes + offered);
    const size = this.#buffer.length;
    if (needed <= size) return size;
    return bodyMemorySize(Math.min(this.#length, Math.max(FIRST_BYTES, needed, size * 2)));
  }

  #grow(size: number): void {
    if (size === this.#buffer.length) return;
    const grown = acquireBodyMemory(size);
    this.#buffer.copy(grown, 0, 0, this.receivedBytes);
    releaseBodyMemory(this.#buffer);
    this.#buffer = grown;
  }
}
