import { Fifo } from '@lockstep/core';
import type { FrameReservation } from '@lockstep/stomp-server';

import { MalformedData } from './data-reader.ts';

const lengthBytes = 4;
/** A frame up to this size is not charged to the budget. Of a frame that is not kept, this much is returned. */
const smallFrameBytes = 16 * 1024;

/** A frame without its length. */
export interface WireFrame {
  /** The whole frame; only its start if it is `dropped`. */
  readonly bytes: Buffer;
  readonly length: number;
  /** Why the frame has not been kept: it is over the limit, or the node's budget has no room for it. */
  readonly dropped: 'too-large' | 'no-memory' | null;
}

export type FrameBudget = Pick<FrameReservation, 'reserve' | 'resize' | 'release'>;

/** A frame whose length has been read. */
interface ArrivingFrame {
  readonly length: number;
  /** The first `keptBytes` of it hold the frame so far. */
  buffer: Buffer;
  keptBytes: number;
  receivedBytes: number;
  dropped: WireFrame['dropped'];
}

const noBytes = Buffer.alloc(0);

/**
 * Splits a byte stream into frames. The caller passes a chunk to `feed`, and calls `next` until that returns null.
 *
 * A length alone allocates nothing: the buffer of an incomplete frame grows with the bytes that have arrived, and is
 * charged to the node's budget. A frame that cannot be kept is passed over instead of ending the stream, because a
 * client with `failover:` would send it again on each new connection.
 */
export class FrameSplitter {
  /** The limit for the frames whose length has not been read yet. */
  frameBytesMax: number;
  readonly #budget: FrameBudget;
  readonly #chunks = new Fifo<Buffer>();
  /** The unread rest of the oldest chunk. */
  #input: Buffer = noBytes;
  #arriving: ArrivingFrame | null = null;

  constructor(frameBytesMax: number, budget: FrameBudget) {
    this.frameBytesMax = frameBytesMax;
    this.#budget = budget;
  }

  /** The caller must not change the bytes afterwards. */
  feed(chunk: Uint8Array): void {
    this.#chunks.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
  }

  /**
   * Returns null if more input is needed, or while the frame waits for its part of the budget.
   * @throws MalformedData if a length is impossible. The stream cannot be read any further.
   */
  next(): WireFrame | null {
    if (this.#arriving === null) {
      if (!this.#hasLength()) return null;
      const length = this.#input.readInt32BE(0);
      if (length < 1) throw new MalformedData(`a frame has the length ${length}`);
      const dropped = length > this.frameBytesMax ? 'too-large' : null;
      if (dropped === null && lengthBytes + length <= this.#input.length)
        return { bytes: this.#take(lengthBytes + length).subarray(lengthBytes), length, dropped };
      this.#take(lengthBytes);
      this.#arriving = { length, buffer: noBytes, keptBytes: 0, receivedBytes: 0, dropped };
    }
    return this.#continue(this.#arriving);
  }

  /** Whether the arriving frame is being passed over. */
  get isDropping(): boolean {
    return (this.#arriving?.dropped ?? null) !== null;
  }

  /** Gives the budget back. */
  close(): void {
    this.#budget.release();
  }

  #hasLength(): boolean {
    while (this.#input.length < lengthBytes) {
      const chunk = this.#chunks.shift();
      if (chunk === undefined) return false;
      this.#input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    }
    return true;
  }

  #take(count: number): Buffer {
    const input = this.#input;
    // An empty view would keep the chunk alive.
    this.#input = count >= input.length ? noBytes : input.subarray(count);
    return input.subarray(0, count);
  }

  #continue(frame: ArrivingFrame): WireFrame | null {
    const { length } = frame;
    if (frame.dropped === null && length > smallFrameBytes && !this.#budget.reserve(length)) return null;
    while (frame.receivedBytes < length) {
      if (this.#input.length === 0) {
        const chunk = this.#chunks.shift();
        if (chunk === undefined) return null;
        this.#input = chunk;
      }
      this.#append(frame, this.#take(length - frame.receivedBytes));
    }
    this.#arriving = null;
    this.#budget.release();
    return { bytes: frame.buffer.subarray(0, frame.keptBytes), length, dropped: frame.dropped };
  }

  #append(frame: ArrivingFrame, part: Buffer): void {
    frame.receivedBytes += part.length;
    const keptBytesMax = frame.dropped === null ? frame.length : smallFrameBytes;
    const neededBytes = Math.min(keptBytesMax, frame.receivedBytes);
    if (neededBytes > frame.buffer.length) {
      const size = Math.min(keptBytesMax, 2 * neededBytes);
      if (size > smallFrameBytes && !this.#budget.resize(size)) {
        frame.dropped = 'no-memory';
        this.#budget.release();
      }
      const larger = Buffer.allocUnsafe(frame.dropped === null ? size : Math.min(size, smallFrameBytes));
      frame.keptBytes = frame.buffer.copy(larger, 0, 0, frame.keptBytes);
      frame.buffer = larger;
    }
    frame.keptBytes += part.copy(frame.buffer, frame.keptBytes);
  }
}
