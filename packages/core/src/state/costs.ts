/**
 * Approximate size of a message in the log besides its header block and body. Counting it limits empty messages too.
 */
export const recordOverheadBytes = 64;

/** Memory for the objects of a message that waits outside the log, besides its header block and body. */
export const memoryOverheadBytes = 420;

/** Approximate memory in bytes for a message that waits outside the log. Every limit on such messages counts this. */
export function memoryBytesOf(message: { readonly headerBlock: Uint8Array; readonly body: Uint8Array }): number {
  return message.headerBlock.length + message.body.length + memoryOverheadBytes;
}

/** 16 bytes in its chunk and 8 for the dispatcher's notes, if any; chunks are seldom full. */
const messageIndexBytes = 32;
const queueIndexBytes = 1536;

/** Approximate memory in bytes for the state of that many messages and queues. */
export function indexBytesOf(messages: number, queues: number): number {
  return messages * messageIndexBytes + queues * queueIndexBytes;
}
