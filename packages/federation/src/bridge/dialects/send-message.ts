import type { ClientConnection, HeaderList } from '@lockstep/client/connection';
import { defaultPriority, splitDeadLetterReason } from '@lockstep/core';
import { bareName, isTemporary } from '@lockstep/kernel';
import { hasCountedBody, HeaderSearch, transcodeHeaderBlock, versionOf } from '@lockstep/stomp-server/codec';

import { removeAll, replyAddressHeader, replyToSearch, savedOriginHeader, savedReplyToHeader } from './header-rules.ts';
import type { HeaderRules, RelayedContent } from './header-rules.ts';

const originSearch = new HeaderSearch('original-destination');
const nulByte = 0;

type Header = HeaderList[number];

/** The headers of a SEND that the bridge chooses. The others come from the message. */
export interface SendHead {
  /** The address at the remote broker. */
  readonly destination: string;
  /** The receipt id to request; null: none. */
  readonly receipt: string | null;
  /** Whether the remote broker must store the message durably. */
  readonly persistent: boolean;
  /** Further headers. */
  readonly headers: HeaderList;
  /** The wall clock, from which the remaining lifetime follows. */
  readonly nowMs: number;
}

/** How a dialect writes its product's messages. */
export interface Sending {
  readonly rules: HeaderRules;
  /** Returns the headers that take the place of the sender's `reply-to`; null: that header stays as it is. */
  readonly replaceReplyTo: (replyTo: string) => HeaderList | null;
}

/** null: the message has no `reply-to`. */
export function replyToOf({ headerBlock, envelope }: RelayedContent): string | null {
  return replyToSearch.valueIn(headerBlock, versionOf(envelope));
}

/**
 * Whether the name is a temporary destination of a Lockstep broker. ActiveMQ's temporary destinations have the same
 * prefixes, but their names contain colons, which the pattern rejects.
 */
export function isLockstepTemporary(name: string): boolean {
  return isTemporary(name) && /^[\w.-]+$/.test(bareName(name));
}

/**
 * For `replaceReplyTo`: the other broker's consumers see `address` as the `reply-to`, or none if that is null.
 * `readRelayedMessage` restores the original if the message returns.
 */
export function saveReplyTo(replyTo: string, address: string | null): HeaderList {
  const saved: Header = [savedReplyToHeader, replyTo];
  return address === null ? [saved] : [['reply-to', address], [replyAddressHeader, address], saved];
}

/**
 * Writes a stored message as a SEND to another product, with all headers of its original sender. The body must not
 * change until it has been sent.
 */
export function sendRelayedMessage(
  client: ClientConnection,
  message: RelayedContent,
  head: SendHead,
  sending: Sending,
): void {
  const { rules, replaceReplyTo } = sending;
  const version = versionOf(message.envelope);
  const headers = [...listOwnHeaders(message, head, rules), ...head.headers];

  // The sender's headers stay as their original bytes, except those that must be replaced.
  let block = message.headerBlock;
  const origin = originSearch.valueIn(block, version);
  if (origin !== null) {
    headers.push([savedOriginHeader, origin]);
    block = removeAll(originSearch, block, version);
  }
  const replyTo = replyToSearch.valueIn(block, version);
  const replacement = replyTo === null ? null : replaceReplyTo(replyTo);
  if (replacement !== null) {
    headers.push(...replacement);
    block = removeAll(replyToSearch, block, version);
  }
  for (const search of rules.omitted) block = removeAll(search, block, version);
  for (const { savedName, search } of rules.renamed) {
    const value = search.valueIn(block, version);
    if (value === null) continue;
    headers.push([savedName, value]);
    block = removeAll(search, block, version);
  }
  client.write('SEND', headers, message.body, transcodeHeaderBlock(block, version, client.version));
}

/** The headers for what the log stores apart from the sender's header lines. */
function listOwnHeaders(message: RelayedContent, head: SendHead, rules: HeaderRules): HeaderList {
  const { envelope, attributes, body, deadLetter = null } = message;
  const headers: Header[] = [['destination', head.destination]];
  if (head.receipt !== null) headers.push(['receipt', head.receipt]);
  // ActiveMQ treats a message with a content-length as bytes, and any other as text.
  if (hasCountedBody(envelope) || body.includes(nulByte)) headers.push(['content-length', String(body.length)]);
  if (head.persistent) headers.push(['persistent', 'true']);
  const priority = attributes?.priority ?? defaultPriority;
  if (priority !== defaultPriority) headers.push(['priority', String(priority)]);

  // A dead letter does not expire.
  const expiresAtMs = attributes?.expiresAtMs ?? 0;
  if (deadLetter !== null) {
    const { reason, error } = splitDeadLetterReason(deadLetter.reason);
    headers.push(['original-destination', deadLetter.originalDestination], ['dead-letter-reason', reason]);
    if (error !== undefined) headers.push(['dead-letter-error', error]);
  } else if (expiresAtMs !== 0) {
    headers.push(...rules.writeExpiry(expiresAtMs, head.nowMs));
  }
  return headers;
}
