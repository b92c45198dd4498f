import type { SpoolPort } from '../../model/spool-port.ts';
import { memoryBytesOf } from '../../state/limits/costs.ts';
import { decodeRecords, encodeRecords } from './spool-records.ts';
import type { SpoolRecord } from './spool-records.ts';

/** A block ends with the message that brings it to this size. */
export const blockBytes: number = 256 * 1024;
/** The blocks of one file are encoded in one turn, which takes a few milliseconds. */
const fileBytesMax = 4 * 1024 * 1024;
/** Each takes a file descriptor, and a thread that the log's own writes need too. */
const writesMax = 2;
const readsMax = 4;

interface SpoolFile {
  readonly number: number;
  /** The size of all its blocks. */
  readonly bytes: number;
  /** The number of its blocks that have readers. */
  neededBlocks: number;
}

/** Consecutive messages of the spool, which are written and read together. */
export class SpoolBlock {
  /** Null: they are only on the disk. */
  records: SpoolRecord[] | null = [];
  length = 0;
  /** The memory that its messages take. All sizes of the spool are counted in this way. */
  bytes = 0;
  /** The number of subscriptions that have yet to take a message from it. */
  readers = 0;
  /** Its file, and its index there; null: the write has not begun. */
  place: { readonly file: SpoolFile; readonly index: number } | null = null;
  isWritten = false;
  /** It could not be written or read. */
  isLost = false;
  /** What to call when it has been read; null: no read is requested. */
  onLoaded: (() => void)[] | null = null;
}

/**
 * The blocks of a node's spool, in memory and in files. A block stays in memory until it is written, and later returns
 * to a cache, from which all its readers get the same objects. A file is removed when none of its blocks has a reader.
 */
export class SpoolBlocks {
  /** The size of all files, and of the blocks that have none yet. */
  bytes = 0;
  /** The size of the blocks whose only copy is in memory. */
  unwrittenBytes = 0;
  readonly #port: SpoolPort;
  /** The block that gets new messages. */
  #open: SpoolBlock | null = null;
  readonly #toWrite = new Set<SpoolBlock>();
  readonly #toRead = new Set<SpoolBlock>();
  /** The blocks that were read back, the least recently used first. */
  readonly #cache = new Set<SpoolBlock>();
  #cacheBytes = 0;
  #writes = 0;
  #reads = 0;
  #lastFile = 0;

  constructor(port: SpoolPort) {
    this.#port = port;
  }

  /** Returns the block whose last message it now is. The caller counts itself among the block's `readers`. */
  append(record: SpoolRecord): SpoolBlock {
    const block = (this.#open ??= new SpoolBlock());
    const bytes = memoryBytesOf(record.message);
    block.length = block.records!.push(record);
    block.bytes += bytes;
    this.bytes += bytes;
    this.unwrittenBytes += bytes;
    if (block.bytes < blockBytes) return block;
    this.#toWrite.add(block);
    this.#open = null;
    return block;
  }

  /** A reader has no further use for the block. */
  release(block: SpoolBlock): void {
    if (--block.readers > 0) return;
    if (block === this.#open) this.#open = null;
    if (!block.isWritten && !block.isLost) this.unwrittenBytes -= block.bytes;
    this.#toWrite.delete(block);
    this.#toRead.delete(block);
    this.#unload(block);
    const file = block.place?.file;
    if (file === undefined) this.bytes -= block.bytes;
    else if (--file.neededBlocks === 0) {
      this.bytes -= file.bytes;
      this.#port.remove(file.number);
    }
  }

  /** Returns the block's messages; null: they are not in memory. */
  use(block: SpoolBlock): readonly SpoolRecord[] | null {
    if (this.#cache.delete(block)) this.#cache.add(block);
    return block.records;
  }

  /** Reads the block, unless it is in memory or lost. It is one or the other during the call of `onLoaded`. */
  load(block: SpoolBlock, onLoaded: (() => void) | null): void {
    if (block.records !== null || block.isLost) return;
    if (block.onLoaded === null) this.#toRead.add(block);
    block.onLoaded ??= [];
    if (onLoaded !== null) block.onLoaded.push(onLoaded);
  }

  /** Starts the reads and writes that are due. Call it at the end of each turn. */
  flush(): void {
    for (const block of this.#toRead) {
      if (this.#reads === readsMax) break;
      this.#read(block);
    }
    while (this.#toWrite.size > 0 && this.#writes < writesMax) this.#writeFile();
  }

  #writeFile(): void {
    const blocks: SpoolBlock[] = [];
    let bytes = 0;
    for (const block of this.#toWrite) {
      if (bytes >= fileBytesMax) break;
      this.#toWrite.delete(block);
      blocks.push(block);
      bytes += block.bytes;
    }
    const file = { number: ++this.#lastFile, bytes, neededBlocks: blocks.length };
    for (const [index, block] of blocks.entries()) block.place = { file, index };
    this.#writes++;
    const encoded = blocks.map((block) => encodeRecords(block.records!, block.bytes));
    this.#port.write(file.number, encoded, (isWritten) => {
      this.#writes--;
      for (const block of blocks) {
        if (block.readers > 0) this.unwrittenBytes -= block.bytes;
        block.isWritten = isWritten;
        block.isLost = !isWritten;
        block.records = null;
      }
    });
  }

  #read(block: SpoolBlock): void {
    const { file, index } = block.place!;
    this.#toRead.delete(block);
    this.#reads++;
    this.#port.read(file.number, index, (bytes) => {
      this.#reads--;
      if (block.readers === 0) return;
      const waiting = block.onLoaded!;
      block.onLoaded = null;
      if (bytes === null) block.isLost = true;
      else this.#keepInCache(block, decodeRecords(bytes));
      for (const onLoaded of waiting) onLoaded();
    });
  }

  #keepInCache(block: SpoolBlock, records: SpoolRecord[]): void {
    for (const old of this.#cache) {
      if (this.#cacheBytes + block.bytes <= this.#port.memoryBytes) break;
      this.#unload(old);
    }
    block.records = records;
    this.#cache.add(block);
    this.#cacheBytes += block.bytes;
  }

  #unload(block: SpoolBlock): void {
    if (this.#cache.delete(block)) this.#cacheBytes -= block.bytes;
    block.records = null;
  }
}
