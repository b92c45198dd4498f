/*
 * What `readRelayedMessage` and `sendRelayedMessage` share. A message must keep its headers on a trip through another
 * product, so a header that the product would misread or refuse travels under another name, and is restored if the
 * message returns.
 */
import type { HeaderList } from '@lockstep/client/connection';
import type { ForwardedMessage } from '@lockstep/core';
import { HeaderSearch } from '@lockstep/stomp-server/codec';
import type { Frame, StompVersion } from '@lockstep/stomp-server/codec';

/** A message in the form in which the log stores it, without its destination and its way through the network. */
export type RelayedContent = Omit<ForwardedMessage, 'destination' | 'path' | 'origin' | 'to'>;

/** How one product states times, and which headers it must not get. All times are milliseconds since the epoch. */
export interface HeaderRules {
  /** When the MESSAGE was first sent; 0: it does not say. */
  readTimestampMs(frame: Frame): number;
  /**
   * Whether `readExpiryMs` alone decides when the MESSAGE expires. Other headers that would set a lifetime in a SEND to
   * Lockstep, such as `ttl`, are then the application's own.
   */
  hasOwnExpiry(frame: Frame): boolean;
  /** When the MESSAGE expires; 0: it does not say. */
  readExpiryMs(frame: Frame, nowMs: number): number;
  /** The headers of a SEND that make the message expire at that time. */
  writeExpiry(expiresAtMs: number, nowMs: number): HeaderList;
  /** The headers of the original sender that a SEND leaves out. */
  readonly omitted: readonly HeaderSearch[];
  /** The headers of the original sender that travel as `savedName`. */
  readonly renamed: readonly { readonly name: string; readonly savedName: string; readonly search: HeaderSearch }[];
}

/** The headers that most STOMP brokers use, among them ActiveMQ. */
export const commonHeaders: HeaderRules = {
  readTimestampMs: (frame) => numberIn(frame, 'timestamp'),
  hasOwnExpiry: (frame) => frame.header('expires') !== undefined,
  readExpiryMs: (frame) => numberIn(frame, 'expires'),
  writeExpiry: (expiresAtMs) => [['expires', String(expiresAtMs)]],
  omitted: [],
  renamed: [],
};

export const replyToSearch: HeaderSearch = new HeaderSearch('reply-to');
/**
 * Preserves a `reply-to` that the other broker does not know or would refuse, such as a temporary destination of this
 * broker.
 */
export const savedReplyToHeader = 'lockstep-reply-to';
/**
 * Repeats the `reply-to` that the link has put in place of the saved one. If a returning message has another
 * `reply-to`, a client at the other broker has set it, and the saved value is not restored.
 */
export const replyAddressHeader = 'lockstep-reply-address';
/**
 * Preserves an `original-destination` that the sender has set itself. If the header kept its name and the message came
 * back over a link, the message could pass for a dead letter.
 */
export const savedOriginHeader = 'lockstep-original-destination';

/** Distinguishes seconds from milliseconds: seconds since the epoch stay below it until the year 5138. */
export const unixSecondsMax = 100_000_000_000;

/** 0: the header is absent, or is not a whole number. */
export function numberIn(frame: Frame, name: string): number {
  const text = frame.header(name) ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

/** Returns the header lines without any line of that header. */
export function removeAll(search: HeaderSearch, block: Uint8Array, version: StompVersion): Uint8Array {
  const rest = search.removeFrom(block, version);
  return rest === block ? block : removeAll(search, rest, version);
}
