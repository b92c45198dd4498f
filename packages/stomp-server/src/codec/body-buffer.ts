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

const pooledBytesMin = 32 * 1024;
const pooledBytesMax = 1024 * 1024;
/** The most memory kept for reuse per size. */
const bytesPerSizeMax = 2 * pooledBytesMax;

const pool = new Map<number, Buffer[]>();
for (let size = pooledBytesMin; size <= pooledBytesMax; size *= 2) pool.set(size, []);

/*
 * Memory for bodies that arrive in several chunks is pooled. Fresh memory costs a page fault per 4 KiB, and every few
 * megabytes of memory outside the heap trigger a full garbage collection: with 64 KiB bodies the two took more time
 * than all other work.
 */

/** The size of the buffer that is allocated for a body of `bytes` bytes. */
function bodyMemorySize(bytes: number): number {
  if (bytes > pooledBytesMax) return bytes;
  let size = pooledBytesMin;
  while (size < bytes) size *= 2;
  return size;
}

/** `size` must come from `bodyMemorySize`. The buffer's content is undefined. */
function acquireBodyMemory(size: number): Buffer {
  return pool.get(size)?.pop() ?? Buffer.allocUnsafeSlow(size);
}

/** Returns a buffer from `acquireBodyMemory` to the pool; ignores an empty one. No view of it may remain in use. */
export function releaseBodyMemory(memory: Buffer): void {
  const pooled = pool.get(memory.length);
  if (pooled !== undefined && (pooled.length + 1) * memory.length <= bytesPerSizeMax) pooled.push(memory);
}
