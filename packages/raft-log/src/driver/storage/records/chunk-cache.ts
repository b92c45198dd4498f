import { Buffer } from 'node:buffer';
import type { ByteSource } from './byte-source.ts';

export const chunkBytes: number = 256 * 1024;
/** Upper bound on the chunks of one source, since files stay below 4 GiB. Used to form cache keys. */
const chunksPerSourceMax = 0x1_0000;

/** LRU cache of aligned chunks of files, bounded in bytes. */
export class ChunkCache {
  readonly bytesMax: number;
  readonly #chunks = new Map<number, Buffer>();
  readonly #inFlight = new Map<number, Promise<Buffer>>();
  #bytes = 0;
  #lastKey = -1;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Null when fewer than `length` bytes of the chunk are in memory. Cached bytes stay valid; a growing file only adds
   * bytes after them.
   */
  get(source: ByteSource, chunk: number, length: number): Buffer | null {
    const key = source.id * chunksPerSourceMax + chunk;
    const found = this.#chunks.get(key);
    if (found === undefined || found.length < length) return null;
    if (key !== this.#lastKey) {
      this.#chunks.delete(key);
      this.#chunks.set(key, found);
      this.#lastKey = key;
    }
    return found;
  }

  /**
   * Reads a chunk from the file. Concurrent calls for the same chunk share one read, which starts before this returns.
   * The last chunk of a file may be shorter than the others.
   */
  load(source: ByteSource, chunk: number, keep: boolean): Promise<Buffer> {
    const key = source.id * chunksPerSourceMax + chunk;
    const inFlight = this.#inFlight.get(key);
    if (inFlight !== undefined) return inFlight;
    const loading = this.#read(source, chunk, keep);
    // The callers handle a failure; a read-ahead without a caller may fail unnoticed.
    loading.catch(() => {});
    this.#inFlight.set(key, loading);
    return loading;
  }

  async #read(source: ByteSource, chunk: number, keep: boolean): Promise<Buffer> {
    const key = source.id * chunksPerSourceMax + chunk;
    const start = chunk * chunkBytes;
    const memory = Buffer.allocUnsafeSlow(Math.max(0, Math.min(chunkBytes, source.stableEnd - start)));
    try {
      const bytes = memory.subarray(0, await source.read(memory, start));
      if (keep) this.#put(key, bytes);
      return bytes;
    } finally {
      this.#inFlight.delete(key);
    }
  }

  clear(): void {
    this.#chunks.clear();
    this.#bytes = 0;
  }

  #put(key: number, bytes: Buffer): void {
    this.#bytes += bytes.length - (this.#chunks.get(key)?.length ?? 0);
    this.#chunks.delete(key);
    this.#chunks.set(key, bytes);
    for (const [oldest, { length }] of this.#chunks) {
      if (this.#bytes <= this.bytesMax) return;
      this.#chunks.delete(oldest);
      this.#bytes -= length;
    }
  }
}
