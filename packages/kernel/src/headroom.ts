import { assert } from './assert.ts';

/*
 * A large body lies at the end of memory of its own, with unused bytes before it. Each layer on its way to the disk
 * writes its header there instead of copying the body. Each byte is written once and the memory is never reused, so no
 * view of it can change, whoever holds it.
 */

/** Shorter bodies get no headroom: copying them costs less than memory of their own. */
export const headroomBodyBytesMin: number = 16 * 1024;

/** The offset of the first written byte in each memory with headroom. */
const starts = new WeakMap<ArrayBufferLike, number>();

/**
 * Returns `memory` without its first bytes, which become headroom. `memory` is a whole buffer, which the caller gives
 * up: nobody may change it afterwards.
 */
export function withHeadroom(memory: Uint8Array, headroomBytes: number): Uint8Array {
  assert(memory.length === memory.buffer.byteLength, 'memory with headroom holds nothing else');
  starts.set(memory.buffer, headroomBytes);
  return memory.subarray(headroomBytes);
}

/**
 * The number of bytes that `extendFront` can add. It is 0 if the memory has no headroom, or if another view has already
 * taken the bytes before this one.
 */
export function headroomOf(bytes: Uint8Array): number {
  return bytes.length >= headroomBodyBytesMin && starts.get(bytes.buffer) === bytes.byteOffset ? bytes.byteOffset : 0;
}

/** Returns a view that begins `count` bytes earlier. The caller fills these bytes at once. */
export function extendFront(bytes: Uint8Array, count: number): Uint8Array {
  assert(count <= headroomOf(bytes), 'a header fits into the headroom');
  const start = bytes.byteOffset - count;
  starts.set(bytes.buffer, start);
  return new Uint8Array(bytes.buffer, start, count + bytes.length);
}

/**
 * For a body that has arrived behind the fields of another protocol: makes those fields headroom too, if the memory has
 * any. The caller has decoded them, and no view of them is left.
 */
export function reclaimFront(body: Uint8Array): void {
  if (body.length >= headroomBodyBytesMin && isKeepable(body)) starts.set(body.buffer, body.byteOffset);
}

/** Whether the bytes can be kept without a copy: they never change, and their memory holds little else. */
export function isKeepable(bytes: Uint8Array): boolean {
  return starts.has(bytes.buffer) && bytes.length * 8 >= bytes.buffer.byteLength * 7;
}
