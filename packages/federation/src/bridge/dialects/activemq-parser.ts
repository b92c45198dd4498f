import { createNodeParser } from '@lockstep/client/connection';
import type { FrameSource } from '@lockstep/client/connection';
import { indexOfText, joinKept, lastIndexOfText, StompError } from '@lockstep/stomp-server/codec';
import type { Frame, StompVersion } from '@lockstep/stomp-server/codec';

const lineFeed = 0x0a;
/** As the offset of a mark: it lies before every frame. */
const noMark = -Infinity;
const lengthLine = '\ncontent-length:';
/** ActiveMQ ends a frame with NUL and LF. Heart-beats may follow. */
const frameEnd = /\0\n+$/;

/**
 * Reads the frames of an ActiveMQ. ActiveMQ writes the true `content-length` of a bytes message. For other messages it
 * passes on any JMS property of that name, whatever its value. A wrong length therefore proves that the body is text
 * and ends at the first NUL.
 *
 * A length is wrong if it is not a number, if no NUL follows that many bytes, or if that many bytes reach into the next
 * frame. The next frame is recognized by `mark`, a text that no sender knows. The caller puts the mark into the ids of
 * its subscriptions and receipts, so the frames from ActiveMQ contain it.
 *
 * For example, a text message of 5 bytes has the property `content-length: 900`. The parser waits for 900 bytes, but
 * the input stops after a NUL and LF, so this class requests a frame. That frame brings a second mark within the
 * supposed body. The class then removes the header, and parses the bytes again.
 */
export class ActiveMqParser implements FrameSource<Frame> {
  version: StompVersion = '1.0';
  readonly #mark: string;
  readonly #requestFrame: () => void;
  /**
   * An ordinary STOMP parser, which trusts `content-length`. Its `bufferedBytes` are the bytes that it has been fed and
   * has not returned as frames. They are always the end of the input.
   */
  #parser = createNodeParser();
  /** The latest chunks, kept for parsing again. They include all bytes that `#parser` has not returned as frames. */
  #chunks: Uint8Array[] = [];
  /**
   * The end of the input as Latin-1, one byte shorter than the mark. It reveals a mark that is split between two
   * chunks, and whether the input stops at the end of a frame.
   */
  #tail = '';
  /** The length of the stream so far, including the headers that `#dropLength` has removed. */
  #receivedBytes = 0;
  /** The offsets of the last two marks in the stream, the earlier one first. */
  #marks = [noMark, noMark];
  /** `requestFrame` was called for the frame that is incomplete now. */
  #hasRequested = false;

  /** `requestFrame` makes ActiveMQ send a frame with the mark. */
  constructor(mark: string, requestFrame: () => void) {
    this.#mark = mark;
    this.#requestFrame = requestFrame;
  }

  /** After `next` has returned null: whether a part of a frame has arrived. */
  get isMidFrame(): boolean {
    return this.#parser.isMidFrame;
  }

  feed(bytes: Uint8Array): void {
    const mark = this.#mark;
    const offset = this.#receivedBytes;
    // Only the last two marks of the stream matter. The new candidates, in the order of the stream, are a mark that is
    // split between `#tail` and this chunk, and the last two marks within this chunk.
    const split = (this.#tail + latin1(bytes.subarray(0, mark.length - 1))).indexOf(mark);
    const last = lastIndexOfText(bytes, mark, bytes.length);
    const previous = last > 0 ? lastIndexOfText(bytes, mark, last - 1) : -1;
    if (split !== -1) this.#marks.push(offset - this.#tail.length + split);
    for (const at of [previous, last]) if (at !== -1) this.#marks.push(offset + at);
    this.#marks = this.#marks.slice(-2);
    this.#tail = (this.#tail + latin1(bytes.subarray(-mark.length))).slice(1 - mark.length);
    this.#receivedBytes += bytes.length;
    this.#chunks.push(bytes);
    this.#parser.feed(bytes);
  }

  /**
   * Returns the next frame; null: none is complete. If the parser fails because of a length, or the length reaches into
   * the next frame, the frame is parsed again without that header. Each repetition removes a header, so the recursion
   * ends. Any other error of the parser is thrown.
   */
  next(): Frame | null {
    const unreadBytes = this.#parser.bufferedBytes;
    this.#parser.version = this.version;
    let frame: Frame | null;
    try {
      frame = this.#parser.next();
    } catch (error) {
      if (isAboutLength(error) && this.#dropLength(unreadBytes)) return this.next();
      throw error;
    }
    if (this.#reachesIntoNext(frame) && this.#dropLength(unreadBytes)) return this.next();
    if (frame !== null) this.#hasRequested = false;
    else this.#awaitMore();
    return frame;
  }

  /**
   * Whether the frame's length has swallowed the head of the next frame. `frame` is null while it is incomplete. Its
   * own head has one mark, so a second mark belongs to the next frame.
   */
  #reachesIntoNext(frame: Frame | null): boolean {
    // An incomplete frame is the end of the input. So it contains two marks if the second to last mark lies within it.
    if (frame === null) return this.#marks[0]! >= this.#receivedBytes - this.#parser.bufferedBytes;
    return frame.hasContentLength && indexOfText(frame.body, this.#mark, 0) !== -1;
  }

  /** No frame is complete. Drops the chunks that are parsed, and requests a frame if the input may have stalled. */
  #awaitMore(): void {
    const { bufferedBytes } = this.#parser;
    if (bufferedBytes <= (this.#chunks.at(-1)?.length ?? 0)) this.#chunks = this.#chunks.slice(-1);
    if (bufferedBytes === 0) this.#chunks = [];
    if (this.#hasRequested || !this.isMidFrame || !frameEnd.test(this.#tail)) return;
    // The parser expects more bytes, but the input stops like a complete frame. Either the length is wrong, or a binary
    // body contains these bytes and its rest is late. Only the next frame can tell.
    this.#hasRequested = true;
    this.#requestFrame();
  }

  /**
   * Parses the last `unreadBytes` again, without the first frame's `content-length`. False: that frame is not a
   * MESSAGE, or lacks that header.
   */
  #dropLength(unreadBytes: number): boolean {
    const all: Uint8Array = this.#chunks.length === 1 ? this.#chunks[0]! : joinKept(this.#chunks);
    const bytes = all.subarray(all.length - unreadBytes);
    // Skips the heart-beats before the frame.
    const start = bytes.findIndex((byte) => byte > lineFeed);
    if (latin1(bytes.subarray(start, start + 'MESSAGE'.length)) !== 'MESSAGE') return false;
    const line = indexOfText(bytes, lengthLine, start);
    // A match after the empty line belongs to the body.
    if (line === -1 || line > indexOfText(bytes, '\n\n', start)) return false;
    const rest = joinKept([bytes.subarray(0, line), bytes.subarray(bytes.indexOf(lineFeed, line + 1))]);
    this.#chunks = [rest];
    this.#parser = createNodeParser();
    this.#parser.feed(rest);
    return true;
  }
}

function isAboutLength(error: unknown): boolean {
  return error instanceof StompError && (error.code === 'missing-nul' || error.header === 'content-length');
}

/** Decodes a few bytes as one character each, so that offsets in the text are those in the bytes. */
function latin1(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}
