import { Fifo } from '@lockstep/core';
import type { FrameReservation } from '@lockstep/stomp-server';
import { asNative, BodyBuffer } from '@lockstep/stomp-server/codec';

import { MalformedData } from './data-reader.ts';

const lengthBytes = 4;
/** A frame up to this size is not charged to the budget. Of a frame that is not kept, this much is returned. */
const smallFrameBytes = 16 * 1024;
/** The headroom of a large frame has room for the usual headers, and for the fields of command and record. */
const headroomBytesMax = 4096;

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
  /** Its first `smallFrameBytes`. */
  readonly start: BodyBuffer;
  /** All of it; null: it is small, or dropped. */
  whole: BodyBuffer | null;
  receivedBytes: number;
  dropped: WireFrame['dropped'];
}

const noBytes = Buffer.alloc(0);

/**
 * Splits a byte stream into frames. The caller passes a chunk to `feed`, and calls `next` until that returns null.
 *
 * A length alone allocates nothing: the memory of an incomplete frame grows with the bytes that have arrived, and is
 * charged to the node's budget. A frame that cannot be kept is passed over instead of ending the stream, because a
 * client with `failover:` would send it again on each new connection.
 */
export class FrameSplitter {
  /** The limit for the frames whose length has not been read yet. */
  frameBytesMax: number;
  readonly #budget: FrameBudget;
  readonly #chunks = new Fifo<Buffer>();
  /** The oldest chunk, which is unread from `#at` on. */
  #input: Buffer = noBytes;
  #at = 0;
  #arriving: ArrivingFrame | null = null;

  constructor(frameBytesMax: number, budget: FrameBudget) {
    this.frameBytesMax = frameBytesMax;
    this.#budget = budget;
  }

  /** The caller must not change the bytes afterwards. */
  feed(chunk: Uint8Array): void {
    this.#chunks.push(asNative(chunk) as Buffer);
  }

  /**
   * Returns null if more input is needed, or while the frame waits for its part of the budget.
   * @throws MalformedData if a length is impossible. The stream cannot be read any further.
   */
  next(): WireFrame | null {
    if (this.#arriving === null) {
      if (!this.#hasLength()) return null;
      const input = this.#input;
      const start = this.#at + lengthBytes;
      const length = input.readInt32BE(this.#at);
      if (length < 1) throw new MalformedData(`a frame has the length ${length}`);
      const dropped = length > this.frameBytesMax ? 'too-large' : null;
      const isWhole = dropped === null && start + length <= input.length;
      this.#moveTo(isWhole ? start + length : start);
      if (isWhole) return { bytes: input.subarray(start, start + length), length, dropped };
      this.#arriving = beginFrame(length, dropped);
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
    while (this.#input.length - this.#at < lengthBytes) {
      const chunk = this.#chunks.shift();
      if (chunk === undefined) return false;
      this.#input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input.subarray(this.#at), chunk]);
      this.#at = 0;
    }
    return true;
  }

  /** Lets go of a chunk that has been read. */
  #moveTo(offset: number): void {
    const isRead = offset === this.#input.length;
    if (isRead) this.#input = noBytes;
    this.#at = isRead ? 0 : offset;
  }

  #continue(frame: ArrivingFrame): WireFrame | null {
    const { length } = frame;
    if (frame.whole !== null && !this.#budget.reserve(headroomFor(length) + length)) return null;
    while (frame.receivedBytes < length) {
      if (this.#input.length === 0) {
        const chunk = this.#chunks.shift();
        if (chunk === undefined) return null;
        this.#input = chunk;
      }
      this.#readInto(frame);
    }
    this.#arriving = null;
    this.#budget.release();
    return { bytes: (frame.whole ?? frame.start).finish() as Buffer, length, dropped: frame.dropped };
  }

  #readInto(frame: ArrivingFrame): void {
    const count = Math.min(this.#input.length - this.#at, frame.length - frame.receivedBytes);
    const end = this.#at + count;
    if (frame.whole !== null && !this.#budget.resize(frame.whole.sizeAfter(count))) {
      frame.whole = null;
      frame.dropped = 'no-memory';
      this.#budget.release();
    }
    frame.start.append(this.#input, this.#at, end);
    frame.whole?.append(this.#input, this.#at, end);
    frame.receivedBytes += count;
    this.#moveTo(end);
  }
}

function beginFrame(length: number, dropped: WireFrame['dropped']): ArrivingFrame {
  const start = new BodyBuffer(Math.min(length, smallFrameBytes), 0);
  const whole = dropped === null && length > smallFrameBytes ? new BodyBuffer(length, headroomFor(length)) : null;
  return { length, start, whole, receivedBytes: 0, dropped };
}

/** At most a sixteenth, because the log counts only the part of the memory that a record uses. */
function headroomFor(length: number): number {
  return Math.min(headroomBytesMax, length >> 4);
}
