import { joinDeadLetterReason, noAttributes, withTimestamp } from '@lockstep/core';
import type { MessageAttributes } from '@lockstep/core';
import { hasBareName, isNamedDestination, resemblesDeadLetterQueue, routeHeader } from '@lockstep/kernel';
import {
  encodeUtf8,
  envelopeOfVersion,
  escapeText,
  HeaderSearch,
  joinKept,
  markWithheld,
  stripHeaders,
} from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';
import { FrameError, NOT_RELAYED, readSendAttributes, toSettlementError } from '@lockstep/stomp-server/relay';

import {
  removeAll,
  replyAddressHeader,
  replyToSearch,
  savedOriginHeader,
  savedReplyToHeader,
  unixSecondsMax,
} from './header-rules.ts';
import type { HeaderRules, RelayedContent } from './header-rules.ts';

const transformationSearch = new HeaderSearch('transformation');
/** In a SEND to Lockstep, these headers set a lifetime. */
const lifetimeHeaders = new Set(['ttl', 'expiration', 'x-message-ttl', 'expires']);
/** The headers for delays and schedules. The other broker has already obeyed them. */
const scheduleHeader = /^(?:AMQ_SCHEDULED_|_AMQ_SCHED_DELIVERY$|lockstep-(?:schedule|time-zone|unschedule)$)/;

/** How a dialect reads its product's messages. */
export interface Reading {
  readonly rules: HeaderRules;
  /** Translates a `reply-to` of the other broker to a destination here. */
  readonly localReplyTo: (replyTo: string) => string;
  /**
   * Whether the link may bring messages to a destination. A sender at the other broker can claim any
   * `original-destination` for a dead letter, and an operator's retry would move the message there. So the claim counts
   * only if this function accepts the destination.
   */
  readonly mayReach: (destination: string) => boolean;
}

/**
 * Turns another product's MESSAGE into a message for the log, as if its original sender had sent it here. The result's
 * bytes are views of the frame's. `nowMs`: the wall clock.
 */
export function readRelayedMessage(frame: Frame, reading: Reading, nowMs: number): RelayedContent {
  const claimed = readDeadLetter(frame);
  const isUntrusted = claimed !== null && !reading.mayReach(claimed.originalDestination);
  // A trusted claim becomes `deadLetter`. An untrusted one stays a plain header, which nothing acts on. Otherwise the
  // header is restored that the message had when it left Lockstep, if any.
  const origin = isUntrusted ? claimed.originalDestination : frame.header(savedOriginHeader);
  return {
    timestampMs: reading.rules.readTimestampMs(frame) || nowMs,
    envelope: envelopeOfVersion(frame.version, frame.hasContentLength),
    headerBlock: restoreHeaders(frame, reading, origin),
    body: frame.body,
    attributes: readAttributes(frame, reading.rules, nowMs),
    deadLetter: isUntrusted ? null : claimed,
    redelivered: frame.header('redelivered') === 'true',
  };
}

/** Returns the header lines of the original sender. `origin`: the value for `original-destination`, if any. */
function restoreHeaders(frame: Frame, { rules, localReplyTo }: Reading, origin: string | undefined): Uint8Array {
  const { version } = frame;
  let block = stripHeaders(frame, NOT_RELAYED);
  // `stripHeaders` has removed `x-lockstep-route:withheld`, and it is put back without a check. It keeps a message for
  // the queue `A::Q` from the subscribers of plain `Q`, so a sender at the other broker gains nothing by forging it.
  if (frame.header(routeHeader) === 'withheld') block = markWithheld(block);
  // ActiveMQ copies the `transformation` of the link's SUBSCRIBE into the messages that it has not converted. That
  // header is not the sender's, so it is removed.
  if (frame.header('transformation') === 'jms-json') block = removeAll(transformationSearch, block, version);
  const lines: Uint8Array[] = [];
  const add = (name: string, value: string | undefined): void => {
    if (value !== undefined) lines.push(encodeUtf8(`${name}:${escapeText(value, version, false)}\n`));
  };
  add('original-destination', origin);

  // A link may have removed or replaced the `reply-to` on the way to the other broker, and saved the original. The
  // original is restored, unless a client there has set a `reply-to` of its own. `replyAddressHeader` repeats the
  // link's replacement, and so tells the two apart.
  const received = frame.header('reply-to');
  const usesSaved = received === undefined || received === frame.header(replyAddressHeader);
  const replyTo = usesSaved ? frame.header(savedReplyToHeader) : localReplyTo(received);
  if (replyTo !== received) {
    block = removeAll(replyToSearch, block, version);
    add('reply-to', replyTo);
  }
  for (const { name, savedName } of rules.renamed) add(name, frame.header(savedName));
  return lines.length === 0 ? block : joinKept([block, ...lines]);
}

/** Reads priority, group, expiry and the like, as a session does for a SEND. If a header is invalid, none counts. */
function readAttributes(frame: Frame, rules: HeaderRules, nowMs: number): MessageAttributes | null {
  const hasOwnExpiry = rules.hasOwnExpiry(frame);
  const isIgnored = (name: string): boolean => scheduleHeader.test(name) || (hasOwnExpiry && lifetimeHeaders.has(name));
  const read = readSendAttributes({
    command: frame.command,
    body: frame.body,
    headerBytes: (name) => frame.headerBytes(name),
    header: (name) => (isIgnored(name) ? undefined : frame.header(name)),
  });
  const attributes = read instanceof FrameError ? null : read;
  const expiresAtMs = rules.readExpiryMs(frame, nowMs);
  // A time before 1974 is not an expiry, because no broker delivers an expired message. It comes from an application's
  // own JMS property named `expires`, such as the date `20271231`.
  const isPlausibleExpiry = expiresAtMs > unixSecondsMax;
  if (isPlausibleExpiry) return { ...(attributes ?? noAttributes), expiresAtMs };
  // A lifetime from another header counts from now, without an upper limit.
  return withTimestamp(attributes, nowMs, Infinity);
}

/**
 * Returns why and where the message has become a dead letter; null: it is none. ActiveMQ gives `original-destination`
 * also to the copies of a virtual topic's message, so a dead letter needs another sign as well.
 */
function readDeadLetter(frame: Frame): NonNullable<RelayedContent['deadLetter']> | null {
  const originalDestination = frame.header('original-destination') ?? '';
  if (!isNamedDestination(originalDestination) || !hasBareName(originalDestination)) return null;
  // A dead letter from Lockstep states its reason.
  const reason = frame.header('dead-letter-reason');
  const { error } = toSettlementError(frame.header('dead-letter-error') ?? '');
  if (reason !== undefined) return { reason: joinDeadLetterReason(reason, error), originalDestination };
  // ActiveMQ adds one of these two headers to its own dead letters.
  const cause = frame.header('dlqDeliveryFailureCause');
  const isMarked = (cause ?? frame.header('originalExpiration')) !== undefined;
  if (!isMarked && !resemblesDeadLetterQueue(frame.header('destination') ?? '')) return null;
  return { reason: cause?.includes('Message Expired') === true ? 'expired' : 'rejected', originalDestination };
}
