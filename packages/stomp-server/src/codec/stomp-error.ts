/**
 * - `unknown-command`: the first line is not a STOMP command, nor the beginning of one
 * - `headers-too-large`, `too-many-headers`, `body-too-large`: a limit is exceeded
 * - `malformed-header`: no colon, an empty name, a NUL before the blank line, or (1.2) a bare CR
 * - `undefined-escape`: an escape that the protocol version does not define
 * - `bad-content-length`: not a decimal number of octets
 * - `missing-nul`: the octet after a body with a content-length is not NUL
 * - `input-budget`: not the peer's fault; all peers together have exhausted the memory for unfinished frames
 * (`InputBudget`)
 */
export type StompErrorCode =
  | 'unknown-command'
  | 'headers-too-large'
  | 'too-many-headers'
  | 'body-too-large'
  | 'malformed-header'
  | 'undefined-escape'
  | 'bad-content-length'
  | 'missing-nul'
  | 'input-budget';

export interface StompErrorDetails {
  readonly header?: string | undefined;
  readonly receipt?: string | undefined;
}

/**
 * The peer violated the protocol or exceeded a limit, and the stream can't be read any further. `message` is suitable
 * for the `message` header of an ERROR frame: one line of printable text, whatever the peer sent.
 */
export class StompError extends Error {
  override readonly name = 'StompError';
  readonly code: StompErrorCode;
  /** The name of the affected header, sanitised and truncated. */
  readonly header: string | undefined;
  /**
   * The `receipt` that the invalid frame requested, for the ERROR's `receipt-id`. Undefined if the frame has none, or
   * if that header had not arrived when the error was found.
   */
  readonly receipt: string | undefined;
  constructor(code: StompErrorCode, message: string, details: StompErrorDetails = {}) {
    super(message);
    this.code = code;
    this.header = details.header;
    this.receipt = details.receipt;
  }
}

const printedBytesMax = 48;

/** Sanitises the peer's bytes for a message: replaces everything but printable ASCII by dots, and truncates. */
export function sanitizeBytes(bytes: Uint8Array, start: number, end: number): string {
  const stop = Math.min(end, start + printedBytesMax);
  let text = '';
  for (let i = start; i < stop; i++) {
    const byte = bytes[i]!;
    text += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.';
  }
  return stop < end ? `${text}...` : text;
}
