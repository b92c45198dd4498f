import { isUtf8 } from 'node:buffer';
import { createHash, hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { isTopic, plainName } from '@lockstep/kernel';

import { HeaderSearch } from '../../codec/index.ts';
import { FrameError } from '../frame-error.ts';
import type { Effect, Message } from '@lockstep/core';
import type { Frame, FrameWriter, StompVersion } from '../../codec/index.ts';
import type { SendHeaders } from '../../headers/send-headers.ts';

/*
 * A client that sends a received message on with all its headers copies the sender's `duplicate-id`. That SEND is a new
 * message and no repetition of the first one. So a MESSAGE with such an id also has `lockstep-copy-of`, which
 * identifies the message in its queue, or its delivery to a plain subscriber or a browser. The header is never stored:
 * each copy gets its own.
 */

/** Separates the id from the rest of a copy's key. No header can contain it. */
const SEPARATOR = '\0';
/** The end of a session id has its random stamp and its number. The node's name before them may be long. */
const sessionCharactersMax = 32;
/** 64 random bits in hexadecimal, as in the shortest ids of Lockstep's client. A counter or `Date.now()` is shorter. */
const anonymousKeyCharactersMin = 16;
const ID_NAMES = ['duplicate-id', '_AMQ_DUPL_ID'];
const ID_HEADERS = ID_NAMES.map((name) => new HeaderSearch(name));

const COPY_OF = Buffer.from('lockstep-copy-of');

/** The queue of the last MESSAGE with an id, and its checksum. */
let last = { queue: '', checksum: checksum('') };

/** Writes `lockstep-copy-of` if the MESSAGE has a `duplicate-id`. `version`: that of the message's header block. */
export function writeCopyOf(
  writer: FrameWriter,
  { message, session, subscription }: Extract<Effect, { type: 'deliver' }>,
  messageId: string,
  version: StompVersion,
  isBrowser: boolean,
): void {
  const id = shownDuplicateId(message, version);
  if (id === '') return;
  // All plain subscribers and browsers get the same message id, and each may send the message on. The session and the
  // subscription tell their copies apart. That is safe, because such a message is never redelivered to another
  // subscription.
  const hasOwnCopy = isBrowser || (message.queue === undefined && isTopic(message.destination));
  const copy = hasOwnCopy ? `${messageId}-${session.slice(-sessionCharactersMax)}-${subscription}` : messageId;
  // One SEND can put a message with the same id into several queues, so the value includes a checksum of the queue.
  const { queue = message.destination } = message;
  if (queue !== last.queue) last = { queue, checksum: checksum(plainName(queue)) };
  writer.hyphenated(COPY_OF, copy, last.checksum, crc32OfText(id));
}

/**
 * The key by which the broker detects repetitions of a SEND; empty: it has no `duplicate-id`. The key of a copy
 * includes its body, because a client may derive several messages from one. A client that replaces the `duplicate-id`
 * decides itself which messages are the same.
 */
export function duplicateKeyOf(
  { duplicateId: id, copyOf }: Pick<SendHeaders, 'duplicateId' | 'copyOf'>,
  frame: Pick<Frame, 'body' | 'headerBytes'>,
): string {
  const isCopy = id !== '' && copyOf !== '' && copyOf.endsWith(`-${checksum(id)}`);
  if (isCopy) return `${id}${SEPARATOR}${copyOf}-${checksum(frame.body)}`;
  return id.includes('\ufffd') ? `${id}${undecodedPartOf(frame)}` : id;
}

/**
 * Decoding replaces all bytes that are not UTF-8 by one character, so different ids could get the same key. The key of
 * an id that is not UTF-8 therefore ends in the id's non-ASCII bytes, which this function returns.
 */
function undecodedPartOf(frame: Pick<Frame, 'headerBytes'>): string {
  const bytes = ID_NAMES.map((name) => frame.headerBytes(name)).find((value) => value?.some(isBeyondAscii));
  if (bytes === undefined || isUtf8(bytes)) return '';
  return `${SEPARATOR}${Buffer.from(Array.from(bytes).filter(isBeyondAscii)).toString('base64')}`;
}

function isBeyondAscii(octet: number): boolean {
  return octet > 0x7f;
}

/**
 * Restricted clients without a login all count as one sender. Only the id tells a client's repetition from an equal
 * message of another client, so a short id, which two clients could both choose, is refused.
 */
export function refuseAnonymousDuplicateKey(key: string): FrameError | null {
  if (key === '' || key.length >= anonymousKeyCharactersMin) return null;
  return new FrameError({
    code: 'invalid-frame',
    message: `SEND: without a login, a duplicate-id needs at least ${anonymousKeyCharactersMin} characters`,
    hint: 'Another client could choose the same id. Use a random one, such as crypto.randomUUID(), or leave the header out.',
  });
}

/**
 * Returns a key that no other user's SEND has, so that a restricted user cannot make the broker drop another user's
 * message as a duplicate. Without a login, the key includes a hash of the body, because a client that has seen one id
 * can often guess the sender's next id and use it first. Unlike a checksum, the hash lets nobody make up another body
 * with the same key.
 */
export function privateDuplicateKey(key: string, user: string | null, body: Uint8Array): string {
  const owner = user ?? SEPARATOR + hash('sha256', body, 'buffer').toString('base64', 0, 18);
  return `${key}${SEPARATOR}${SEPARATOR}${owner}`;
}

/**
 * The headers that tell ActiveMQ's messages apart, and that a link does not store as they are. A message keeps its id
 * when an operator moves or retries it there, but gets another `original-destination`.
 */
const FETCHED_NAMES = ['message-id', 'timestamp', 'expires', 'original-destination', 'lockstep-path'];

/**
 * Returns a key for a MESSAGE from ActiveMQ, which is equal for each delivery. A JMS property can imitate any header,
 * so the key is a hash that includes the body. `headerBlock`: the headers that the link stores. Their lines are sorted,
 * because ActiveMQ may change their order when it adds `redelivered`.
 */
export function fetchedDuplicateKey(frame: Pick<Frame, 'body' | 'header'>, headerBlock: Uint8Array): string {
  const lines = Buffer.from(headerBlock).toString('latin1').split('\n').sort();
  const headers = JSON.stringify([FETCHED_NAMES.map((name) => frame.header(name)), lines]);
  return createHash('sha256').update(headers).update(frame.body).digest().toString('base64', 0, 18);
}

/** Returns a text that is equal for the copies of one message in several queues of an ActiveMQ. */
export function fetchedContentDigest(frame: Pick<Frame, 'body' | 'header'>): string {
  return `${frame.header('timestamp') ?? ''} ${crc32(frame.body)}`;
}

/** The `duplicate-id` that a MESSAGE shows; empty: none. `version`: that of the message's header block. */
export function shownDuplicateId(message: Message, version: StompVersion): string {
  const key = message.attributes?.duplicateId ?? '';
  const end = key.indexOf(SEPARATOR);
  if (key !== '') return end === -1 ? key : key.slice(0, end);
  if ((message.schedulePosition ?? 0) === 0) return '';
  // The runs of a schedule have the headers of its SEND, but are not checked for duplicates.
  return ID_HEADERS.map((search) => search.valueIn(message.headerBlock, version)).find(Boolean) ?? '';
}

function checksum(data: string | Uint8Array): string {
  return crc32(data).toString(36);
}

const CRC_STEPS = Int32Array.from({ length: 256 }, (_, octet) => ~crc32(Uint8Array.of(octet), 0xffff_ffff));

/** Like `crc32`, whose call costs more than a loop over a short text. */
function crc32OfText(text: string): number {
  let crc = -1;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return crc32(text);
    crc = CRC_STEPS[(crc ^ code) & 0xff]! ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}
