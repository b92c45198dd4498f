import type { SpoolPort } from '../../model/spool-port.ts';
import { memoryBytesOf } from '../../state/limits/costs.ts';
import { decodeRecords, encodeRecords } from './spool-records.ts';
import type { SpoolRecord, SpoolRecords } from './spool-records.ts';

/** A block ends with the message that brings it to this size. */
export const blockBytes: number = 256 * 1024;
/** A block that sifting keeps small ends at this length, because each sifting visits all its places. */
const blockLengthMax = 1024;
/** The blocks of one file are encoded in one turn, which takes a few milliseconds. */
const fileBytesMax = 4 * 1024 * 1024;
/** Each takes a file descriptor, and a thread that the log's own writes need too. */
const writesMax = 2;
const readsMax = 4;
/** A sifted block counts as at least this size, which bounds the number of blocks, and so the memory for them. */
const siftedBytesMin = 8 * 1024;
/** Sifting takes only some of the reads, and only a part of a turn. */
const siftReadsMax = 2;
const siftsPerTurn = 8;
/** Shares of the spool's capacity. */
const shares = {
  /** A smaller spool is not worth sifting. */
  sifted: 1 / 4,
  /** Blocks that have yet to be sifted may exceed the capacity by this much. */
  unsifted: 1 / 4,
  /** Files may contain this much that nobody needs, before they are rewritten. */
  unused: 1 / 8,
} as const;

interface SpoolFile {
  readonly number: number;
  /** The size of all its blocks when they were written. */
  readonly bytes: number;
  /** Its blocks that have readers, and their present size. */
  readonly blocks: Set<SpoolBlock>;
  usedBytes: number;
}

/** `published`: new messages, for cursors. `evicted`: see `EvictedMessage`. */
type BlockKind = 'published' | 'evicted';

/** Consecutive messages of the spool, which are written and read together. */
export class SpoolBlock {
  /** Later blocks have higher numbers. */
  readonly number: number;
  /** For each of its evicted messages, whether that has holders; null: the block is for cursors. */
  readonly evicted: boolean[] | null;
  /** Null: they are only on the disk. */
  records: SpoolRecords | null = [];
  length = 0;
  /** The memory that its messages take. All sizes of the spool are counted in this way. */
  bytes = 0;
  /** The number of cursors that have yet to take a message from it, or of its evicted messages with holders. */
  readers = 0;
  /** Its file, and its index there; null: the write has not begun. */
  place: { readonly file: SpoolFile; readonly index: number } | null = null;
  isWritten = false;
  /** It could not be written or read. */
  isLost = false;
  /** What to call when it has been read; null: no read is requested. */
  onLoaded: (() => void)[] | null = null;

  constructor(number: number, kind: BlockKind) {
    this.number = number;
    this.evicted = kind === 'evicted' ? [] : null;
  }
}

/** Whether a cursor has yet to take the record, which has that index in the block. */
export type IsAwaited = (block: SpoolBlock, index: number, record: SpoolRecord) => boolean;

/**
 * The blocks of a node's spool, in memory and in files. A block stays in memory until it is written, and later returns
 * to a cache, from which all its readers get the same objects. A file is removed when none of its blocks has a reader.
 *
 * A block mixes the messages of all subscribers, so one that is far behind would keep the room of many delivered
 * messages. Therefore a block that has lost a reader is *sifted*: it drops the messages that nobody awaits. Files that
 * have thus become sparse are rewritten.
 */
export class SpoolBlocks {
  /** The size of the blocks whose only copy is in memory. */
  unwrittenBytes = 0;
  /** The size of the blocks with evicted messages. */
  evictedBytes = 0;
  /** The size of all blocks. */
  #bytes = 0;
  readonly #port: SpoolPort;
  readonly #isAwaited: IsAwaited;
  /** The blocks that get new messages. */
  readonly #open: Record<BlockKind, SpoolBlock | null> = { published: null, evicted: null };
  readonly #toWrite = new Set<SpoolBlock>();
  readonly #toRead = new Set<SpoolBlock>();
  readonly #toSift = new Set<SpoolBlock>();
  #unsiftedBytes = 0;
  /** The blocks that are being read in order to be sifted. */
  readonly #sifting = new Set<SpoolBlock>();
  /** The blocks that were read back, the least recently used first. */
  readonly #cache = new Set<SpoolBlock>();
  #cacheBytes = 0;
  readonly #files = new Set<SpoolFile>();
  /** The part of the files that their blocks no longer use. */
  #unusedBytes = 0;
  /** The file whose blocks are moving to new files. */
  #rewritten: SpoolFile | null = null;
  #writes = 0;
  #reads = 0;
  #lastFile = 0;
  #lastBlock = 0;

  constructor(port: SpoolPort, isAwaited: IsAwaited) {
    this.#port = port;
    this.#isAwaited = isAwaited;
  }

  /** Whether the blocks exceed the capacity, including those that have yet to be sifted. */
  mayExceed(capacityBytes: number): boolean {
    return this.#bytes > capacityBytes;
  }

  /** Whether the messages that subscribers await exceed the capacity. Sifting gets some time to show that they do not. */
  exceeds(capacityBytes: number): boolean {
    return this.#bytes - Math.min(this.#unsiftedBytes, shares.unsifted * capacityBytes) > capacityBytes;
  }

  /** Returns the block whose last message it now is. The caller counts itself among the block's `readers`. */
  append(record: SpoolRecord, kind: BlockKind): SpoolBlock {
    const block = (this.#open[kind] ??= new SpoolBlock(++this.#lastBlock, kind));
    block.length = block.records!.push(record);
    this.#grow(block, memoryBytesOf(record.message));
    if (block.bytes < blockBytes && block.length < blockLengthMax) return block;
    this.#toWrite.add(block);
    this.#open[kind] = null;
    return block;
  }

  /** A cursor has no further use for the block. */
  release(block: SpoolBlock): void {
    if (--block.readers === 0) return this.#drop(block);
    if (this.#toSift.has(block)) return;
    this.#toSift.add(block);
    this.#unsiftedBytes += block.bytes;
  }

  /** One of the block's evicted messages, which has that size, has lost its last holder. */
  releaseEvicted(block: SpoolBlock, bytes: number): void {
    if (--block.readers === 0) this.#drop(block);
    else this.#shrink(block, block.bytes - bytes);
  }

  #drop(block: SpoolBlock): void {
    const kind = block.evicted === null ? 'published' : 'evicted';
    if (block === this.#open[kind]) this.#open[kind] = null;
    this.#grow(block, -block.bytes);
    for (const blocks of [this.#toWrite, this.#toRead, this.#toSift, this.#sifting, this.#cache]) blocks.delete(block);
    block.records = null;
    this.#leaveFile(block);
  }

  /** Returns the block's messages; null: they are not in memory. */
  use(block: SpoolBlock): Readonly<SpoolRecords> | null {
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

  /** Starts the work that is due. Call it at the end of each turn. */
  flush(): void {
    this.#freeRoom();
    for (const block of this.#toRead) {
      if (this.#reads === readsMax) break;
      this.#read(block);
    }
    while (this.#writes < writesMax && this.#writeFile());
  }

  /** Changes the block's size in all sums that include it. */
  #grow(block: SpoolBlock, bytes: number): void {
    block.bytes += bytes;
    this.#bytes += bytes;
    if (!block.isWritten && !block.isLost) this.unwrittenBytes += bytes;
    if (block.evicted !== null) this.evictedBytes += bytes;
    if (this.#toSift.has(block)) this.#unsiftedBytes += bytes;
    if (this.#cache.has(block)) this.#cacheBytes += bytes;
    if (block.place === null) return;
    block.place.file.usedBytes += bytes;
    this.#unusedBytes -= bytes;
  }

  #shrink(block: SpoolBlock, toBytes: number): void {
    this.#grow(block, Math.min(0, Math.max(toBytes, siftedBytesMin) - block.bytes));
  }

  #leaveFile(block: SpoolBlock): void {
    const file = block.place?.file;
    if (file === undefined) return;
    block.place = null;
    file.usedBytes -= block.bytes;
    this.#unusedBytes += block.bytes;
    file.blocks.delete(block);
    if (file.blocks.size > 0) return;
    if (file === this.#rewritten) this.#rewritten = null;
    this.#unusedBytes -= file.bytes;
    this.#files.delete(file);
    this.#port.remove(file.number);
  }

  #freeRoom(): void {
    const capacityBytes = this.#port.capacityBytes();
    if (this.#unusedBytes > shares.unused * capacityBytes) this.#rewritten ??= this.#findSparsest();
    if (this.#rewritten !== null) this.#siftSome(this.#rewritten.blocks);
    if (this.#bytes > shares.sifted * capacityBytes) this.#siftSome(this.#toSift);
  }

  #findSparsest(): SpoolFile | null {
    let sparsest: SpoolFile | null = null;
    const densityOf = (file: SpoolFile | null): number => (file === null ? 1 : file.usedBytes / file.bytes);
    for (const file of this.#files) if (densityOf(file) < densityOf(sparsest)) sparsest = file;
    return sparsest;
  }

  #siftSome(blocks: ReadonlySet<SpoolBlock>): void {
    let left = siftsPerTurn;
    for (const block of blocks) {
      if (left-- === 0) return;
      if (block.records !== null || block.isLost) this.#sift(block);
      else if (this.#sifting.size < siftReadsMax && !this.#sifting.has(block)) {
        this.#sifting.add(block);
        this.load(block, () => this.#sifting.delete(block) && this.#sift(block));
      }
    }
  }

  /** Also moves the block out of a file that is being rewritten. */
  #sift(block: SpoolBlock): void {
    if (this.#toSift.delete(block)) this.#unsiftedBytes -= block.bytes;
    const { records, evicted } = block;
    if (records === null) return this.#leaveFile(block);
    let bytes = 0;
    for (const [i, record] of records.entries()) {
      if (record === null) continue;
      if (evicted === null ? this.#isAwaited(block, i, record) : evicted[i]!) bytes += memoryBytesOf(record.message);
      else records[i] = null;
    }
    this.#shrink(block, bytes);
    if (!block.isWritten || block.place!.file !== this.#rewritten) return;
    this.#leaveFile(block);
    if (this.#cache.delete(block)) this.#cacheBytes -= block.bytes;
    block.isWritten = false;
    this.unwrittenBytes += block.bytes;
    this.#toWrite.add(block);
  }

  /** False: too little waits to be written. */
  #writeFile(): boolean {
    const blocks: SpoolBlock[] = [];
    let bytes = 0;
    for (const block of this.#toWrite) {
      if (bytes >= fileBytesMax) break;
      blocks.push(block);
      bytes += block.bytes;
    }
    if (bytes < blockBytes) return false;
    const file = { number: ++this.#lastFile, bytes, blocks: new Set(blocks), usedBytes: bytes };
    this.#files.add(file);
    for (const [index, block] of blocks.entries()) {
      this.#toWrite.delete(block);
      block.place = { file, index };
    }
    this.#writes++;
    const encoded = blocks.map((block) => encodeRecords(block.records!, block.bytes + block.length));
    this.#port.write(file.number, encoded, (isWritten) => {
      this.#writes--;
      for (const block of blocks) {
        this.unwrittenBytes -= block.bytes;
        block.isWritten = isWritten;
        block.isLost = !isWritten;
        block.records = null;
      }
    });
    return true;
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

  #keepInCache(block: SpoolBlock, records: SpoolRecords): void {
    for (const old of this.#cache) {
      if (this.#cacheBytes + block.bytes <= this.#port.memoryBytes) break;
      this.#cache.delete(old);
      this.#cacheBytes -= old.bytes;
      old.records = null;
    }
    block.records = records;
    this.#cache.add(block);
    this.#cacheBytes += block.bytes;
    // The file still has the messages that an earlier sifting has dropped, and the cache does not count them.
    if (block.bytes < blockBytes) this.#sift(block);
  }
}
