import { crc32 } from 'node:zlib';
import { isTopic, plainName } from '@lockstep/kernel';

import { HeaderSearch } from '../codec/index.ts';
import type { Effect, Message } from '@lockstep/core';
import type { StompVersion } from '../codec/index.ts';
import type { SendHeaders } from '../headers/send-headers.ts';

/*
 * A client that sends a received message on with all its headers copies the sender's `duplicate-id`. That SEND is a new
 * message and no repetition of the first one. So a MESSAGE with such an id also has `lockstep-copy-of`, which
 * identifies the message in its queue, or its delivery to a plain subscriber or a browser. The header is never stored:
 * each copy gets its own.
 */

/** Separates the id from the rest of a copy's key. No header can contain it. */
const SEPARATOR = '\0';
/** The end of a session id has its random stamp and its number. The node's name before them may be long. */
const SESSION_CHARACTERS_MAX = 32;
const ID_HEADERS = [new HeaderSearch('duplicate-id'), new HeaderSearch('_AMQ_DUPL_ID')];

/** The value of `lockstep-copy-of` for a MESSAGE; null: it has no `duplicate-id`. */
export function copyOfHeader(
  { message, session, subscription }: Extract<Effect, { type: 'deliver' }>,
  messageId: string,
  version: StompVersion,
  isBrowser: boolean,
): string | null {
  const id = shownDuplicateId(message, version);
  if (id === '') return null;
  // Plain subscribers and browsers all get the same message, and none gets a redelivery.
  const hasOwnCopy = isBrowser || (message.queue === undefined && isTopic(message.destination));
  const receiver = hasOwnCopy ? `-${session.slice(-SESSION_CHARACTERS_MAX)}-${subscription}` : '';
  // Queues that have received the same SEND share its message id.
  return `${messageId}${receiver}-${checksum(plainName(message.queue ?? message.destination))}-${checksum(id)}`;
}

/**
 * The key by which the broker detects repetitions of a SEND; empty: it has no `duplicate-id`. The key of a copy
 * includes its body, because a client may derive several messages from one. A client that replaces the `duplicate-id`
 * decides itself which messages are the same.
 */
export function duplicateKeyOf(
  { duplicateId: id, copyOf }: Pick<SendHeaders, 'duplicateId' | 'copyOf'>,
  frame: { readonly body: Uint8Array },
): string {
  const isCopy = id !== '' && copyOf !== '' && copyOf.endsWith(`-${checksum(id)}`);
  return isCopy ? `${id}${SEPARATOR}${copyOf}-${checksum(frame.body)}` : id;
}

/** The `duplicate-id` that a MESSAGE shows; empty: none. `version`: that of the message's header block. */
export function shownDuplicateId(message: Message, version: StompVersion): string {
  const key = message.attributes?.duplicateId ?? '';
  const end = key.indexOf(SEPARATOR);
  if (key !== '') return end === -1 ? key : key.slice(0, end);
  if ((message.job ?? 0) === 0) return '';
  // The messages of a scheduled job have its headers, but are not checked for duplicates.
  return ID_HEADERS.map((search) => search.valueIn(message.headerBlock, version)).find(Boolean) ?? '';
}

function checksum(data: string | Uint8Array): string {
  return crc32(data).toString(36);
}
