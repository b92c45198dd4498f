import { assert, extendFront, headroomOf, withHeadroom } from '@lockstep/kernel';
import { ByteWriter } from '../../model/commands/byte-writer.ts';

const chunkBytes = 256 * 1024;
/** Buffers kept for later commands, because new ones cost page faults and garbage collections. */
const spareBytesMax = 4 * 1024 * 1024;
/** Headroom for the header that the log puts before a command. */
const logHeaderBytes = 32;

class Chunk {
  readonly bytes: Uint8Array;
  /** Commands in this chunk that are not released yet. */
  commands = 0;
  /** False: a reader may still hold views of the bytes, so they must not be overwritten. */
  reusable = true;

  constructor(bytes: number) {
    this.bytes = new Uint8Array(bytes);
  }
}

/**
 * Memory in which each command is encoded once. Its bytes stay unchanged until it is released, so that they can be sent
 * to the master and again to the next one. Commands are released in the order in which they were written.
 */
export class CommandArena {
  readonly #writer = new ByteWriter(Infinity);
  /** Oldest first; the last one is being written. */
  readonly #chunks: Chunk[] = [new Chunk(chunkBytes)];
  #spares: Chunk[] = [];
  #spareBytes = 0;
  #commandStart = 0;
  #offset = 0;

  /** Starts a command of at most `bytesMax` bytes. The caller finishes it with `end`. */
  begin(bytesMax: number): ByteWriter {
    let chunk = this.#last;
    if (chunk.bytes.length - this.#offset < bytesMax) {
      chunk = this.#addChunk(bytesMax);
      this.#offset = 0;
    }
    this.#commandStart = this.#offset;
    this.#writer.into(chunk.bytes, this.#offset);
    return this.#writer;
  }

  /** Returns a view of the finished command. */
  end(): Uint8Array {
    const chunk = this.#last;
    this.#offset = this.#writer.length;
    assert(this.#offset <= chunk.bytes.length, 'a command is longer than its announced size');
    chunk.commands++;
    return chunk.bytes.subarray(this.#commandStart, this.#offset);
  }

  /**
   * Like `end`, for a command that ends with a large body, which `begin` has not counted. Such a command lies outside
   * the chunks. Its head goes into the body's headroom if there is enough; otherwise head and body are copied to new
   * memory. In both cases, the log can keep the command without another copy.
   */
  endWithBody(body: Uint8Array): Uint8Array {
    const head = this.end();
    const headroomBytes = logHeaderBytes + head.length;
    let placed = body;
    if (headroomOf(body) < headroomBytes) {
      const memory = new Uint8Array(headroomBytes + body.length);
      memory.set(body, headroomBytes);
      placed = withHeadroom(memory, headroomBytes);
    }
    const command = extendFront(placed, head.length);
    command.set(head);
    return command;
  }

  /** Releases the oldest command. */
  release(): void {
    const first = this.#chunks[0]!;
    if (--first.commands > 0) return;
    if (this.#chunks.length > 1) this.#recycle(this.#chunks.shift()!);
    else if (first.reusable) this.#offset = 0;
  }

  /**
   * Excludes all written memory from reuse. Call it before commands are sent again: the connection that has carried
   * them before may still hold views of the bytes.
   */
  preventReuse(): void {
    for (const chunk of this.#chunks) chunk.reusable = false;
    if (this.#last.commands > 0) return;
    this.#chunks.pop();
    this.#addChunk(0);
    this.#offset = 0;
  }

  /** Releases all commands. Their memory is not reused, because a connection may still hold views of the bytes. */
  clear(): void {
    this.#chunks.length = 0;
    this.#addChunk(0);
    this.#offset = 0;
  }

  get #last(): Chunk {
    return this.#chunks[this.#chunks.length - 1]!;
  }

  #addChunk(bytesMax: number): Chunk {
    // Replace an empty chunk that is too small.
    if (this.#chunks.length > 0 && this.#last.commands === 0) this.#recycle(this.#chunks.pop()!);
    const at = this.#spares.findIndex(({ bytes }) => bytes.length >= bytesMax);
    const chunk = at === -1 ? new Chunk(Math.max(chunkBytes, bytesMax)) : this.#spares.splice(at, 1)[0]!;
    if (at !== -1) this.#spareBytes -= chunk.bytes.length;
    this.#chunks.push(chunk);
    return chunk;
  }

  #recycle(chunk: Chunk): void {
    if (!chunk.reusable || this.#spareBytes + chunk.bytes.length > spareBytesMax) return;
    this.#spares.push(chunk);
    this.#spareBytes += chunk.bytes.length;
  }
}
