import { isUtf8 } from 'node:buffer';

import { allocateKept } from '@lockstep/stomp-server/codec';

/** The first byte of an unfragmented message (RFC 6455, §5.2). */
const finalText = 0x81;
const finalBinary = 0x82;
/** The second byte holds a length below 126, or one of these values if the length follows in 16 or 64 bits. */
const length16 = 126;
const length64 = 127;
/** A message up to this size is copied behind its header, because a socket takes one chunk faster than several. */
const copiedBytesMax = 16 * 1024;

/**
 * The last frame that was made. It is reused, because the subscribers of a topic get the same chunk one after the
 * other.
 */
let last: { readonly chunk: Uint8Array; readonly usesText: boolean; readonly frame: readonly Uint8Array[] } | null =
  null;
/** Whether a chunk is valid UTF-8. The subscribers of a topic also share a long body, which is thus checked once. */
const checkedChunks = new WeakMap<Uint8Array, boolean>();

/**
 * Returns the chunks of a server's frame with the whole message: text if `usesText` and the message is valid UTF-8,
 * otherwise binary. `bytes` is the size of all parts together. Neither the parts nor the result may ever change.
 */
export function toServerFrame(parts: readonly Uint8Array[], bytes: number, usesText: boolean): readonly Uint8Array[] {
  if (bytes > copiedBytesMax) {
    const header = allocateFrame(bytes, 0);
    header[0] = usesText && parts.every(isText) ? finalText : finalBinary;
    return [header, ...parts];
  }
  const chunk = parts.length === 1 ? parts[0]! : Buffer.concat(parts, bytes);
  if (last?.chunk === chunk && last.usesText === usesText) return last.frame;
  const frame = allocateFrame(bytes, bytes);
  frame[0] = usesText && isUtf8(chunk) ? finalText : finalBinary;
  frame.set(chunk, frame.length - bytes);
  last = { chunk, usesText, frame: [frame] };
  return last.frame;
}

/** Returns a header with the message's length, followed by `spareBytes`. The caller sets the first byte. */
function allocateFrame(bytes: number, spareBytes: number): Buffer {
  const lengthBytes = bytes < length16 ? 0 : bytes <= 0xffff ? 2 : 8;
  const frame = allocateKept(2 + lengthBytes + spareBytes) as Buffer;
  frame[1] = lengthBytes === 0 ? bytes : lengthBytes === 2 ? length16 : length64;
  if (lengthBytes === 2) frame.writeUInt16BE(bytes, 2);
  else if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(bytes), 2);
  return frame;
}

function isText(chunk: Uint8Array): boolean {
  if (chunk.length <= copiedBytesMax) return isUtf8(chunk);
  const isValid = checkedChunks.get(chunk) ?? isUtf8(chunk);
  checkedChunks.set(chunk, isValid);
  return isValid;
}
