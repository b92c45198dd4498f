import type { WebSocket } from 'ws';

/** `ws` has no public way to see a message before its end. A test checks these fields. */
interface Receiver {
  /** The lengths of the message's fragments so far, with the one that is arriving. */
  readonly _totalPayloadLength?: number;
  /** The fragment that is arriving is the last one. */
  readonly _fin?: boolean;
  /** The complete fragments, unmasked. */
  readonly _fragments?: readonly Buffer[];
  /** What has arrived of the next fragment, and its mask. */
  readonly _buffers?: readonly Buffer[];
  readonly _mask?: Buffer;
}

/** `content-length` is looked for in this many bytes. */
const headBytes = 16 * 1024;

/**
 * Returns about how long the message is that a client is sending; null: that is unknown. Browsers split a large message
 * into fragments, so that only the `content-length` of its SEND tells.
 */
export function sizeOfArrivingMessage(webSocket: WebSocket): number | null {
  const { _receiver: receiver = {} } = webSocket as { _receiver?: Receiver };
  const { _totalPayloadLength: knownBytes = 0, _fin: isLast, _fragments: fragments = [] } = receiver;
  if (knownBytes === 0) return null;
  if (isLast === true && fragments.length === 0) return knownBytes;
  const start = (fragments.length > 0 ? startOf(fragments) : unmaskedStartOf(receiver)).toString('latin1');
  const head = /^[\r\n]*SEND\r?\n(?:[^\r\n]+\r?\n)+/.exec(start)?.[0] ?? '';
  const length = /\ncontent-length:(\d+)\r?\n/.exec(head)?.[1];
  return length === undefined ? null : Math.max(knownBytes, head.length + Number(length));
}

/** Returns a copy. */
function startOf(pieces: readonly Buffer[]): Buffer {
  return Buffer.concat(pieces, headBytes);
}

function unmaskedStartOf({ _buffers: pieces = [], _mask: mask }: Receiver): Buffer {
  const start = startOf(pieces);
  if (mask !== undefined) for (let i = 0; i < start.length; i++) start[i]! ^= mask[i % 4]!;
  return start;
}
