import { isKeepable } from '@lockstep/kernel';
import type { NewMessage } from './requests.ts';
import type { EdgeMessage } from '../protocol/messages.ts';

/** A long-lived copy keeps at most this much memory alive. */
const slabBytes = 8 * 1024;
/** Longer copies get their own memory. */
const sharedBytesMax = slabBytes / 8;

let slab = new Uint8Array(0);
let used = 0;

/**
 * Copies bytes that the caller wants to keep: received bytes lie in memory that is soon reused, or that is much larger.
 * (`slice` does not copy a Buffer.) Short copies share memory with copies made shortly before and after them. A large body
 * in memory of its own needs no copy.
 */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length > sharedBytesMax) return isKeepable(bytes) ? bytes : new Uint8Array(bytes);
  if (used + length > slab.length) {
    slab = new Uint8Array(slabBytes);
    used = 0;
  }
  const copy = slab.subarray(used, used + length);
  copy.set(bytes);
  used += length;
  return copy;
}

/** Copies immutable bytes only if they lie in much larger memory, such as a part of a file. */
export function compactBytes(bytes: Uint8Array): Uint8Array {
  return bytes.length * 2 >= bytes.buffer.byteLength ? bytes : copyBytes(bytes);
}

export function copyMessage({ envelope, headerBlock, body, attributes }: NewMessage): NewMessage {
  return { envelope, headerBlock: copyBytes(headerBlock), body: copyBytes(body), attributes };
}

/** Copies the bytes of a message that has to wait. */
export function withCopiedBytes(message: EdgeMessage): EdgeMessage {
  return message.type === 'publish' ? { ...message, message: copyMessage(message.message) } : message;
}
