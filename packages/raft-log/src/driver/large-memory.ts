import { Buffer } from 'node:buffer';

/** Fits a reply with records, including its envelope. */
const blockBytes = 544 * 1024;
/** Smaller buffers are not pooled. */
const pooledBytesMin = 256 * 1024;
const pooledMax = 64;

const pool: Buffer[] = [];
/** Buffers in use; prevents the pool from taking foreign memory. */
const inUse: WeakSet<ArrayBufferLike> = new WeakSet();

/*
 * Buffers that carry records between members are pooled. Otherwise every few megabytes of memory outside the heap would
 * trigger a full garbage collection. In a transfer of gigabytes, these collections take a third of the time and cause
 * pauses.
 */

/** Returns a buffer of this many bytes, with arbitrary content. */
export function allocateLargeBuffer(bytes: number): Buffer {
  if (bytes < pooledBytesMin || bytes > blockBytes) return Buffer.allocUnsafeSlow(bytes);
  const block = pool.pop() ?? Buffer.allocUnsafeSlow(blockBytes);
  inUse.add(block.buffer);
  return block.subarray(0, bytes);
}

/**
 * Returns the memory that `view` is part of to the pool; the caller must be its last user. Ignores other memory;
 * calling it is optional.
 */
export function releaseLargeBuffer(view: Uint8Array): void {
  if (!inUse.delete(view.buffer) || pool.length >= pooledMax) return;
  pool.push(Buffer.from(view.buffer));
}

/** Empties the pool, after a transfer. */
export function trimLargeBuffers(): void {
  pool.length = 0;
}
