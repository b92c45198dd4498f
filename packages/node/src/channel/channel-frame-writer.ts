import { encodeText, varintBytesMax, writeVarint } from '@lockstep/kernel';

/** Byte arrays of at least this size are passed on without a copy. Shorter ones are copied into a slab. */
const uncopiedBytesMin = 4096;
const slabBytes = 64 * 1024;
const lengthBytes = 4;

/**
 * Collects frames into chunks for a connection. A frame is a length (4 bytes, big-endian) followed by that many bytes.
 * Chunks that were taken are not modified afterwards.
 */
export class ChannelFrameWriter {
  #slab: Uint8Array = new Uint8Array(slabBytes);
  #offset = 0;
  /** Start of the slab's part that does not belong to a chunk yet. */
  #chunkStart = 0;
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #frameStart: { readonly slab: Uint8Array; readonly at: number; readonly before: number } | null = null;
  readonly #float = new DataView(new ArrayBuffer(8));

  /** Size of the frames that have not been taken. */
  get bytes(): number {
    return this.#chunkBytes + this.#offset - this.#chunkStart;
  }

  begin(type: number): void {
    this.#reserve(lengthBytes + 1);
    this.#frameStart = { slab: this.#slab, at: this.#offset, before: this.bytes };
    this.#offset += lengthBytes;
    this.#slab[this.#offset++] = type;
  }

  end(): void {
    const { slab, at, before } = this.#frameStart!;
    new DataView(slab.buffer).setUint32(at, this.bytes - before - lengthBytes);
    this.#frameStart = null;
  }

  /** Returns all collected frames in order. */
  take(): readonly Uint8Array[] {
    this.#finishChunk();
    const chunks = this.#chunks;
    this.#chunks = [];
    this.#chunkBytes = 0;
    return chunks;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#slab[this.#offset++] = value;
  }

  /** An integer from 0 to 2^53 − 1. */
  number(value: number): void {
    this.#reserve(varintBytesMax);
    this.#offset = writeVarint(this.#slab, this.#offset, value);
  }

  /** Any number. */
  float(value: number): void {
    this.#reserve(8);
    this.#float.setFloat64(0, value);
    for (let i = 0; i < 8; i++) this.#slab[this.#offset++] = this.#float.getUint8(i);
  }

  /** The length followed by the bytes. Long arrays must not change until they have been sent. */
  prefixed(bytes: Uint8Array): void {
    this.number(bytes.length);
    if (bytes.length >= uncopiedBytesMin) {
      this.#finishChunk();
      this.#chunks.push(bytes);
      this.#chunkBytes += bytes.length;
      return;
    }
    this.#reserve(bytes.length);
    this.#slab.set(bytes, this.#offset);
    this.#offset += bytes.length;
  }

  text(text: string): void {
    this.prefixed(encodeText(text));
  }

  numbers(values: readonly number[]): void {
    this.number(values.length);
    for (const value of values) this.number(value);
  }

  #finishChunk(): void {
    if (this.#offset === this.#chunkStart) return;
    this.#chunks.push(this.#slab.subarray(this.#chunkStart, this.#offset));
    this.#chunkBytes += this.#offset - this.#chunkStart;
    this.#chunkStart = this.#offset;
  }

  #reserve(bytes: number): void {
    if (this.#offset + bytes <= slabBytes) return;
    this.#finishChunk();
    this.#slab = new Uint8Array(slabBytes);
    this.#offset = 0;
    this.#chunkStart = 0;
  }
}
