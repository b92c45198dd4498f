import { allocateBytes, asNative, decodeRange, StompError, unescapeText } from '@lockstep/stomp-server/codec';
import type { Frame, StompVersion } from '@lockstep/stomp-server/codec';

/** What a client reads of a frame. The broker's own `Frame` has this shape, too. */
export type ReceivedFrame = Pick<Frame, 'command' | 'body' | 'bodyLength' | 'headers'> & {
  header(name: string): string | undefined;
};

/** Splits a byte stream into frames. After `feed`, the caller calls `next` until that returns null. */
export interface FrameSource<Parsed extends ReceivedFrame> {
  version: StompVersion;
  /** After `next` has returned null: a frame is incomplete. Absent: unknown. */
  readonly isMidFrame?: boolean;
  feed(chunk: Uint8Array): void;
  /** @throws StompError */
  next(): Parsed | null;
}

const nulByte = 0x00;
const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const COMMANDS = ['MESSAGE', 'RECEIPT', 'ERROR', 'CONNECTED'] as const;
const frameBytesMax = 257 * 1024 * 1024;
const NOTHING = allocateBytes(0);

/** A frame whose head is one string, with LF as its line end. */
class TextFrame implements ReceivedFrame {
  readonly command: Frame['command'];
  bodyLength = 0;
  readonly #head: string;
  readonly #version: StompVersion;
  readonly #bytes: Uint8Array;
  readonly #bodyStart: number;

  constructor(command: Frame['command'], head: string, version: StompVersion, bytes: Uint8Array, bodyStart: number) {
    this.command = command;
    this.#head = head;
    this.#version = version;
    this.#bytes = bytes;
    this.#bodyStart = bodyStart;
  }

  get body(): Uint8Array {
    return this.#bytes.subarray(this.#bodyStart, this.#bodyStart + this.bodyLength);
  }

  /** The first header of that name, which needs no escaping (STOMP 1.2, Repeated Header Entries). */
  header(name: string): string | undefined {
    const head = this.#head;
    for (let at = head.indexOf(name); at >= 0; at = head.indexOf(name, at + 1)) {
      const colon = at + name.length;
      if (head.charCodeAt(at - 1) !== lineFeed || head[colon] !== ':') continue;
      const value = this.#decodeValue(head.slice(colon + 1, head.indexOf('\n', colon)));
      // In 1.0 a header must have a value (Augmented BNF).
      return value === '' && this.#version === '1.0' ? undefined : value;
    }
    return undefined;
  }

  headers(): [name: string, value: string][] {
    return [...this.#head.matchAll(/\n([^\n:]+):([^\n]*)/g)].map(([, name, value]) => [
      unescapeText(name!, this.#version),
      this.#decodeValue(value!),
    ]);
  }

  /** STOMP 1.0 pads the values in its examples. */
  #decodeValue(text: string): string {
    return this.#version === '1.0' ? text.replace(/^ +| +$/g, '') : unescapeText(text, this.#version);
  }
}

/**
 * Reads the frames of a broker, for programs. The broker's own parser keeps header bytes for its log, and shares a
 * budget among connections. A program needs neither, and a browser would have to load that code (ADR 0040).
 */
export class ClientParser implements FrameSource<ReceivedFrame> {
  version: StompVersion = '1.0';
  #bytes: Uint8Array = NOTHING;
  #at = 0;
  /** The chunks that follow an incomplete frame. They are joined only when they can complete it. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  /** The bytes that the incomplete frame still lacks, according to its `content-length`. */
  #missingBytes = 0;
  #isWaiting = false;

  feed(chunk: Uint8Array): void {
    const heldBytes = this.#bytes.length - this.#at;
    if (heldBytes === 0) return this.#read(asNative(chunk));
    this.#chunks.push(chunk);
    this.#chunkBytes += chunk.length;
    if (this.#chunkBytes < this.#missingBytes || !chunk.includes(nulByte)) return;
    const joined = allocateBytes(heldBytes + this.#chunkBytes);
    let at = 0;
    for (const part of [this.#bytes.subarray(this.#at), ...this.#chunks]) {
      joined.set(part, at);
      at += part.length;
    }
    this.#chunks = [];
    this.#chunkBytes = 0;
    this.#read(joined);
  }

  next(): ReceivedFrame | null {
    if (Math.max(this.#chunkBytes, this.#missingBytes) > frameBytesMax) {
      throw new StompError('body-too-large', `a frame of more than ${frameBytesMax} bytes`);
    }
    const frame = this.#isWaiting ? null : this.#parse();
    this.#isWaiting = frame === null;
    return frame;
  }

  #read(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#at = 0;
    this.#missingBytes = 0;
    this.#isWaiting = false;
  }

  #parse(): ReceivedFrame | null {
    const bytes = this.#bytes;
    let start = this.#at;
    // Heart-beats, and the line end that follows a frame.
    while (
      start < bytes.length &&
      (bytes[start] === lineFeed || bytes[start] === carriageReturn || bytes[start] === nulByte)
    )
      start++;
    if (start === bytes.length) {
      this.#read(NOTHING);
      return null;
    }
    this.#at = start;
    const bodyStart = findBody(bytes, start);
    const text = decodeRange(bytes, start, bodyStart < 0 ? Math.min(bytes.length, start + 24) : bodyStart);
    const head = text.includes('\r') ? text.replaceAll('\r\n', '\n') : text;
    const command = findCommand(head);
    if (bodyStart < 0 || command === null) return null;
    const frame = new TextFrame(command, head, this.version, bytes, bodyStart);
    const length = frame.header('content-length');
    if (length !== undefined && !/^ *\d+ *$/.test(length)) {
      throw new StompError('bad-content-length', `${command}: content-length is not a number of bytes`);
    }
    const end = length === undefined ? bytes.indexOf(nulByte, bodyStart) : bodyStart + Number(length);
    if (end < 0 || end >= bytes.length) {
      this.#missingBytes = end + 1 - bytes.length;
      return null;
    }
    if (bytes[end] !== nulByte) throw new StompError('missing-nul', `${command}: no NUL after ${length} bytes of body`);
    frame.bodyLength = end - bodyStart;
    this.#at = end + 1;
    return frame;
  }
}

/** The offset behind the first blank line; -1 if that has not arrived. */
function findBody(bytes: Uint8Array, start: number): number {
  for (let at = start + 2; at < bytes.length; at++) {
    if (
      bytes[at] === lineFeed &&
      (bytes[at - 1] === lineFeed || (bytes[at - 1] === carriageReturn && bytes[at - 2] === lineFeed))
    )
      return at + 1;
  }
  return -1;
}

/**
 * Null if the first line is incomplete. Throws as soon as the line cannot be a command. If the URI names a port without
 * STOMP, such as an HTTP port, the error then shows what that port has answered.
 */
function findCommand(head: string): Frame['command'] | null {
  for (const command of COMMANDS) if (head.startsWith(command) && head[command.length] === '\n') return command;
  if (COMMANDS.some((command) => `${command}\r`.startsWith(head))) return null;
  throw new StompError('unknown-command', `unknown command ${/^[!-~]{0,24}/.exec(head)![0] || '.'}`);
}
