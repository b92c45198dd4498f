import type { GarbageCollector } from './garbage-collector.ts';

const mebibyte = 1024 * 1024;
/** Half of the growth at which V8 starts a full collection. */
const garbageBytesMax = 32 * mebibyte;
/** The collection for a large heap comes a turn later, so it is requested earlier. */
const largeHeapGarbageBytesMax = 24 * mebibyte;
/** Sockets and disks fill buffers at most this fast, so the next look can wait until they may have reached the limit. */
const bytesPerMsMax = 4 * mebibyte;
const waitMsMin = 2;

export interface BufferWatchPorts {
  /** The memory of all buffers, garbage included. */
  readonly bufferBytes: () => number;
  readonly collector: Pick<GarbageCollector, 'collectYoung' | 'collectYoungSoon'>;
}

/**
 * Frees dead buffers with minor collections, before they cause a full one.
 *
 * V8 starts a minor collection when small objects have filled the young generation, and a full one whenever the memory
 * of buffers has grown by 64 MiB. Large bodies need many bytes and few objects, so V8 by itself would free them only in
 * full collections, several in each second. Each of those takes time in proportion to the whole heap.
 */
export class BufferWatch {
  readonly #ports: BufferWatchPorts;
  /**
   * The lowest `bufferBytes` since the last minor collection of this class. V8 may free the buffers in the background,
   * so it is a later look that shows what has remained.
   */
  #lowestBytes = Infinity;
  #nextLookMs = 0;

  constructor(ports: BufferWatchPorts) {
    this.#ports = ports;
  }

  /**
   * Call it in each turn of the event loop, with the time of a monotonic clock. `isHeapLarge`: a full collection in one
   * pause would take too long, so no minor collection may cut it short.
   */
  check(nowMs: number, isHeapLarge: boolean): void {
    if (nowMs < this.#nextLookMs) return;
    const bytes = this.#ports.bufferBytes();
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    const roomBytes = (isHeapLarge ? largeHeapGarbageBytesMax : garbageBytesMax) - (bytes - this.#lowestBytes);
    this.#nextLookMs = nowMs + Math.max(waitMsMin, roomBytes / bytesPerMsMax);
    if (roomBytes > 0) return;
    if (isHeapLarge) this.#ports.collector.collectYoungSoon();
    else this.#ports.collector.collectYoung();
    this.#lowestBytes = this.#ports.bufferBytes();
  }
}
