import { Buffer } from 'node:buffer';
import { allocateLargeBuffer } from '../large-memory.ts';

/** A frame on a peer connection consists of the body's length (4 bytes, big-endian) and the body. */
const lengthBytes = 4;

/** Writes the header of a frame with a body of `bodyBytes`. */
export function writeFrameHeader(frame: Uint8Array, bodyBytes: number): void {
  frame[0] = bodyBytes >>> 24;
  frame[1] = bodyBytes >>> 16;
  frame[2] = bodyBytes >>> 8;
  frame[3] = bodyBytes;
}

/** Returns a frame with this body. */
export function encodePeerFrame(body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(lengthBytes + body.length);
  writeFrameHeader(frame, body.length);
  frame.set(body, lengthBytes);
  return frame;
}

/**
 * Splits a byte stream into frames: `push` a chunk, then call `next` until it returns null. A frame that lies within
 * one chunk is a view into it; one that spans chunks is copied once.
 */
export class FrameReader {
  #chunk: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** The length of the next body, as far as its bytes have arrived. */
  #length = 0;
  #headerReceived = 0;
  #body: Uint8Array | null = null;
  #bodyReceived = 0;
  readonly #bodyBytesMax: number;
  readonly #isReleased: (start: Uint8Array) => boolean;

  /**
   * `isReleased` tells from the first bytes of a body whether its user will call `releaseLargeBuffer`. Any other body
   * gets memory of its exact size, because the code that keeps such a body counts only its length as used memory.
   */
  constructor(bodyBytesMax: number, isReleased: (start: Uint8Array) => boolean = () => false) {
    this.#bodyBytesMax = bodyBytesMax;
    this.#isReleased = isReleased;
  }

  /** Allowed only after `next` has returned null for the previous chunk. */
  push(chunk: Uint8Array): void {
    this.#chunk = chunk;
    this.#at = 0;
  }

  /**
   * Null: more bytes are needed. `too-large`: the announced length exceeds the limit. Nothing was allocated for it, and
   * the stream is unusable.
   */
  next(): Uint8Array | 'too-large' | null {
    if (this.#body === null) {
      for (; this.#headerReceived < lengthBytes; this.#headerReceived++) {
        if (this.#at === this.#chunk.length) return null;
        this.#length = this.#length * 256 + this.#chunk[this.#at++]!;
      }
      const length = this.#length;
      if (length > this.#bodyBytesMax) return 'too-large';
      this.#length = this.#headerReceived = 0;
      if (this.#chunk.length - this.#at >= length) {
        const frame = this.#chunk.subarray(this.#at, this.#at + length);
        this.#at += length;
        return frame;
      }
      this.#body = this.#isReleased(this.#chunk.subarray(this.#at))
        ? allocateLargeBuffer(length)
        : Buffer.allocUnsafeSlow(length);
      this.#bodyReceived = 0;
    }
    const take = Math.min(this.#body.length - this.#bodyReceived, this.#chunk.length - this.#at);
    this.#body.set(this.#chunk.subarray(this.#at, this.#at + take), this.#bodyReceived);
    this.#at += take;
    this.#bodyReceived += take;
    if (this.#bodyReceived < this.#body.length) return null;
    const frame = this.#body;
    this.#body = null;
    return frame;
  }

  /**
   * Returns the bytes after the last frame and ends the use of this reader. Valid only right after `next` has returned
   * a frame.
   */
  rest(): Uint8Array {
    return this.#chunk.subarray(this.#at);
  }
}
