import type { MessageAttributes } from '../../model/attributes.ts';
import { encodeText, isNamedQueue } from '@lockstep/kernel';

import { isTopicSource } from '../../model/declarations.ts';
import type { Declaration } from '../../model/declarations.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { hasWildcard } from '../../model/destinations/destination-pattern.ts';
import type { KeyNames } from '../../model/message-key.ts';

/**
 * Approximate size of a message in the log besides its header block and body. Counting it limits empty messages too.
 */
export const recordOverheadBytes = 64;
const recordFieldBytes = 32;

/** Like `recordOverheadBytes`, for a message of that queue. Its record contains the name. */
export function overheadBytesOf(queue: string): number {
  const nameBytes = /^[ -~]*$/.test(queue) ? queue.length : encodeText(queue).length;
  return Math.max(recordOverheadBytes, recordFieldBytes + nameBytes);
}

/** Memory for the objects of a message that waits outside the log, besides its header block and body. */
export const memoryOverheadBytes = 420;

/** Approximate memory in bytes for a message that waits outside the log. Every limit on such messages counts this. */
export function memoryBytesOf(message: { readonly headerBlock: Uint8Array; readonly body: Uint8Array }): number {
  return message.headerBlock.length + message.body.length + memoryOverheadBytes;
}

/** The state may take this share of the heap at every node, because a slave cannot refuse what its master has admitted. */
export const stateHeapShare = 0.55;
/**
 * `heapShareBytes` treats a smaller heap as if it had this size. A very small heap therefore lowers only the limit of
 * the state, and not the other shares.
 */
const heapBytesMin = 54 * 1024 * 1024;

/**
 * Returns `share` of the whole heap, in bytes. The size of the heap follows from `stateBytesMax`
 * (`BrokerOptions.heapBytesMax`).
 */
export function heapShareBytes(share: number, stateBytesMax: number): number {
  return share * Math.max(heapBytesMin, stateBytesMax / stateHeapShare);
}

/** The consumer that a pattern has for one queue, at its node and at the master. */
const matchHeapBytes = 2048;
/** The memory for a message: 16 bytes in its chunk and 8 for the dispatcher's notes, if any; chunks are seldom full. */
const messageIndexBytes = 32;
/** What a queue with messages counts towards `limits.indexBytes`. */
const queueIndexBytes = 1536;
/**
 * The memory for a queue with messages, including its account and the master's entries. With a lower price, many queues
 * could exhaust a node's heap. The price of a queue that patterns can match includes the consumer of one pattern, so
 * that one worker can drain all queues that the broker admits.
 */
export function queueHeapBytesOf(queue: string): number {
  return 2560 + (isNamedQueue(queue) ? matchHeapBytes : 0);
}
/** A message of a forward queue, besides its place in the index: the reference to its way. */
export const forwardHeapBytes = 8;
/** A record that any number of forward queues have: its entry in `SharedRecords`. */
export const forwardRecordHeapBytes = 48;
/** An entry of `ForwardWays`. */
export const forwardWayHeapBytes = 168;
/** An open branch, and each of its messages. */
export const branchHeapBytes = 1536;
export const branchSendHeapBytes = 128;
/** An entry of `PendingCopies`. */
export const unqueuedHeapBytes = 256;
/**
 * A schedule, besides its place in the index: the master may keep its due time, and its entry in `WaitingSchedules`.
 */
export const scheduleHeapBytes = 128;

/** Approximate memory in bytes for an entry of `ScheduleNames`. */
export function scheduleNameBytesOf(key: string): number {
  return 320 + 2 * key.length;
}

/** The `KeyIndex` of a queue, without its entries. */
export const keyIndexBytes = 1024;

/** Approximate memory in bytes for the key of a message, with its entries in the `KeyIndex`. */
export function keyBytesOf(key: KeyNames | undefined): number {
  return key === undefined ? 0 : 56 + keyNameBytesOf(key.name) + keyNameBytesOf(key.alias);
}

function keyNameBytesOf(name: string): number {
  if (name === '') return 0;
  return 80 + (/^[ -~]*$/.test(name) ? name.length : 2 * name.length);
}

/** Approximate memory in bytes for a message of an import, which is a `TransactionPart` until the import ends. */
export function importedHeapBytesOf(attributes: MessageAttributes | null | undefined): number {
  return (
    96 + (attributes ? 104 + attributes.group.length + attributes.duplicateId.length + keyBytesOf(attributes.key) : 0)
  );
}

/** Approximate memory in bytes for the state of that many messages and queues. */
export function indexBytesOf(messages: number, queues: number): number {
  return messages * messageIndexBytes + queues * queueIndexBytes;
}

/**
 * A level of a pattern in a `DestinationIndex`. The first `includedLevels` cost nothing extra, because many patterns
 * share them.
 */
const levelBytes = 256;
const includedLevels = 3;

/** Approximate memory in bytes for the levels of the patterns among these destinations, in one index. */
function levelBytesOf(destinations: readonly string[]): number {
  let levels = 0;
  for (const one of destinations) if (hasWildcard(one)) levels += Math.max(0, one.split('.').length - includedLevels);
  return levels * levelBytes;
}

const bytesPerSelectorCharacter = 16;

/** Approximate memory in bytes for a declaration with its entries in indexes, and for its compiled selector. */
export function declarationBytesOf(declaration: Declaration): number {
  const bytes = 768 + 2 * declaration.queue.length;
  // The key repeats the name, and a named temporary destination is in four more indexes.
  if (declaration.kind === 'temporary') return 2 * bytes + 4 * declaration.login.length;
  if (declaration.kind === 'durable-owner')
    return (declaration.groups ?? []).reduce((sum, group) => sum + 48 + 4 * group.length, bytes);
  if (!isTopicSource(declaration)) return bytes;
  const { topic, selector } = declaration;
  const topics = splitComposite(topic);
  return (
    bytes + 256 * topics.length + levelBytesOf(topics) + 2 * topic.length + bytesPerSelectorCharacter * selector.length
  );
}

/** A duplicate id in `HashedIds`: 24 bytes, and its part of the hash tables. */
export const hashedIdBytes = 32;

/** Approximate memory in bytes for a remembered duplicate id of that many bytes. */
export function duplicateIdBytesOf(length: number): number {
  return 72 + length;
}
