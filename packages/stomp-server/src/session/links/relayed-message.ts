import {
  defaultPriority,
  joinDeadLetterReason,
  noAttributes,
  splitDeadLetterReason,
  withTimestamp,
} from '@lockstep/core';
import {
  bareName,
  hasBareName,
  isNamedDestination,
  isTemporary,
  resemblesDeadLetterQueue,
  routeHeader,
} from '@lockstep/kernel';
import { toSettlementError } from '../deliveries/failed-delivery.ts';
import { escapeText, HeaderSearch, markWithheld, stripHeaders, transcodeHeaderBlock } from '../../codec/index.ts';
import { readSendAttributes, NOT_RELAYED } from '../send/attributes.ts';
import { envelopeOfVersion, hasCountedBody, versionOf } from '../../codec/envelope.ts';
import { FrameError } from '../frame-error.ts';
import type { ForwardedMessage, MessageAttributes } from '@lockstep/core';
import type { Frame, StompVersion } from '../../codec/index.ts';

/** A message that a client relays from one broker to another, in the form in which the log stores it. */
export type RelayedMessage = Pick<
  ForwardedMessage,
  'timestampMs' | 'envelope' | 'headerBlock' | 'body' | 'attributes' | 'deadLetter' | 'redelivered'
>;

const replyTo = new HeaderSearch('reply-to');
const ownOrigin = new HeaderSearch('original-destination');
const transformation = new HeaderSearch('transformation');
const expiration = new HeaderSearch('expiration');
/**
 * Preserves a `reply-to` that the other broker does not know or would refuse, such as a temporary destination of this
 * broker. The header is restored if the message returns.
 */
const savedReplyToHeader = 'lockstep-reply-to';
/** Repeats the `reply-to` that the link has put in place of the saved one. Any other value is a later sender's own. */
const replyAddressHeader = 'lockstep-reply-address';
/** Preserves a message's time of expiry while the message is at RabbitMQ, which knows only lifetimes. */
const savedExpiryHeader = 'lockstep-expires';
/**
 * Preserves an `original-destination` that the sender has set itself. If the header kept its name and the message came
 * back over a link, `deadLetterOf` could take the message for a dead letter.
 */
const savedOriginHeader = 'lockstep-original-destination';

/**
 * ActiveMQ's temporary destinations have the same prefixes as Lockstep's, but only ActiveMQ's have colons in their
 * names.
 */
export function isLockstepTemporary(name: string): boolean {
  return isTemporary(name) && /^[\w.-]+$/.test(bareName(name));
}

/**
 * RabbitMQ applies these headers of a SEND to its own users and queues: it refuses values that don't match, and
 * declares a new queue with them. They are relayed under other names.
 */
const rabbitHeaders = (
  'user-id durable auto-delete exclusive x-expires x-message-ttl x-max-priority x-queue-type x-max-length ' +
  'x-max-length-bytes x-max-age x-dead-letter-exchange x-dead-letter-routing-key x-stream-max-segment-size-bytes ' +
  'x-stream-filter-size-bytes'
)
  .split(' ')
  .map((name) => ({ name, kept: `lockstep-${name}`, search: new HeaderSearch(name) }));

/**
 * In a SEND to Lockstep, these headers set a lifetime. In a MESSAGE from ActiveMQ or RabbitMQ, they may be the
 * application's own.
 */
const lifetimeHeaders = new Set(['ttl', 'expiration', 'x-message-ttl', 'expires']);

const nulByte = 0;
/** Distinguishes seconds from milliseconds: seconds since the epoch stay below it until the year 5138. */
const unixSecondsMax = 100_000_000_000;
/** RabbitMQ refuses an `expiration` of more than ten years. */
const rabbitLifetimeMsMax = 315_360_000_000;

/**
 * Reads another broker's MESSAGE. The result's bytes are views of the frame's. `nowMs`: wall clock. `rabbitReplyTo`
 * translates RabbitMQ's `reply-to`; null: the other broker is not RabbitMQ. `mayReach`: whether the link may bring
 * messages to a destination. That check is needed because a sender at the other broker can claim any origin for a dead
 * letter, and a retry would move the message to that origin. `activeMqReplyTo` translates ActiveMQ's `reply-to`.
 */
export function readRelayedMessage(
  frame: Frame,
  nowMs: number,
  rabbitReplyTo: ((replyTo: string) => string) | null,
  mayReach: (destination: string) => boolean,
  activeMqReplyTo: ((replyTo: string) => string) | null,
): RelayedMessage {
  const claimed = deadLetterOf(frame);
  const deadLetter = claimed !== null && mayReach(claimed.originalDestination) ? claimed : null;
  const origin = claimed === deadLetter ? frame.header(savedOriginHeader) : claimed?.originalDestination;
  const isRabbit = rabbitReplyTo !== null;
  const timestamp = numberIn(frame, 'timestamp');
  // AMQP uses seconds, other brokers milliseconds, but clients may have sent milliseconds to RabbitMQ too.
  const isInSeconds = isRabbit && timestamp < unixSecondsMax;
  return {
    timestampMs: (isInSeconds ? timestamp * 1000 : timestamp) || nowMs,
    envelope: envelopeOfVersion(frame.version, frame.hasContentLength),
    headerBlock: restoreHeaders(frame, isRabbit, rabbitReplyTo ?? activeMqReplyTo, origin),
    body: frame.body,
    attributes: readRelayedAttributes(frame, isRabbit, nowMs),
    deadLetter,
    redelivered: frame.header('redelivered') === 'true',
  };
}

/** 0: the header is absent or no whole number. */
function numberIn(frame: Frame, name: string): number {
  const text = frame.header(name) ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

/** `origin`: the value of `original-destination` as an ordinary header. */
function restoreHeaders(
  frame: Frame,
  isRabbit: boolean,
  localReplyTo: ((replyTo: string) => string) | null,
  origin: string | undefined,
): Uint8Array {
  const { version } = frame;
  let block = stripHeaders(frame, NOT_RELAYED);
  // The mark `x-lockstep-route:withheld` is kept without a check. It only keeps the message from some subscribers, so a
  // sender at the other broker gains nothing by forging it.
  if (frame.header(routeHeader) === 'withheld') block = markWithheld(block);
  // ActiveMQ copies the `transformation` of the link's SUBSCRIBE into the messages that it has not converted. That
  // header is not the sender's, so it is removed.
  if (frame.header('transformation') === 'jms-json') block = removeAll(transformation, block, version);
  const lines: Buffer[] = [];
  const add = (name: string, value: string | undefined): void => {
    if (value !== undefined) lines.push(Buffer.from(`${name}:${escapeText(value, version, false)}\n`));
  };
  add('original-destination', origin);
  const written = frame.header('reply-to');
  const isSaved = written === undefined || written === frame.header(replyAddressHeader);
  const translated = isSaved ? frame.header(savedReplyToHeader) : (localReplyTo?.(written) ?? written);
  if (translated !== written) {
    block = removeAll(replyTo, block, version);
    add('reply-to', translated);
  }
  if (isRabbit) for (const { name, kept } of rabbitHeaders) add(name, frame.header(kept));
  return lines.length === 0 ? block : Buffer.concat([block, ...lines]);
}

function removeAll(search: HeaderSearch, block: Uint8Array, version: StompVersion): Uint8Array {
  const rest = search.removeFrom(block, version);
  return rest === block ? block : removeAll(search, rest, version);
}

/**
 * Ignores headers that can't be parsed. Drops the headers for delays and schedules, because the other broker has
 * already obeyed them.
 */
function readRelayedAttributes(frame: Frame, isRabbit: boolean, nowMs: number): MessageAttributes | null {
  const hasOwnExpiry = isRabbit || frame.header('expires') !== undefined;
  const isIgnored = (name: string): boolean =>
    /^(?:AMQ_SCHEDULED_|_AMQ_SCHED_DELIVERY$|lockstep-(?:schedule|time-zone|unschedule)$)/.test(name) ||
    (hasOwnExpiry && lifetimeHeaders.has(name));
  const read = readSendAttributes({
    command: frame.command,
    body: frame.body,
    headerBytes: (name) => frame.headerBytes(name),
    header: (name) => (isIgnored(name) ? undefined : frame.header(name)),
  });
  const attributes = read === null || read instanceof FrameError ? null : read;
  const expiresAtMs = isRabbit ? rabbitExpiryOf(frame, nowMs) : numberIn(frame, 'expires');
  // A value of up to `unixSecondsMax`, read as milliseconds, would lie before 1974, and no broker delivers a message
  // that has expired. Such a value comes from an application's own JMS property named `expires`, such as the date
  // `20271231`, and sets no expiry.
  if (expiresAtMs > unixSecondsMax) return { ...(attributes ?? noAttributes), expiresAtMs };
  return withTimestamp(attributes, nowMs, Infinity);
}

/**
 * Returns the time of expiry of a message from RabbitMQ; 0: it does not expire. RabbitMQ's `expiration` is the whole
 * lifetime, however long the message has waited, so it does not tell when the message expires. The candidates for that
 * time are, in this order: `lockstep-expires`, which a message from Lockstep has, and the lifetime added to
 * `timestamp_in_ms` or to `timestamp`. RabbitMQ delivers no expired message, so a candidate in the past is wrong, and
 * is skipped. Without a valid candidate, the lifetime starts anew.
 */
function rabbitExpiryOf(frame: Frame, nowMs: number): number {
  const lifetimeMs = numberIn(frame, 'expiration');
  if (lifetimeMs === 0) return 0;
  const timestamp = numberIn(frame, 'timestamp');
  const candidates = [
    numberIn(frame, savedExpiryHeader),
    numberIn(frame, 'timestamp_in_ms') + lifetimeMs,
    (timestamp < unixSecondsMax ? timestamp * 1000 + 999 : timestamp) + lifetimeMs,
  ];
  return Math.min(candidates.find((ms) => ms > nowMs) ?? Infinity, nowMs + lifetimeMs);
}

/**
 * ActiveMQ gives `original-destination` also to the copies of a virtual topic's message, so a dead letter needs another
 * sign as well.
 */
function deadLetterOf(frame: Frame): NonNullable<RelayedMessage['deadLetter']> | null {
  const originalDestination = frame.header('original-destination') ?? '';
  if (!isNamedDestination(originalDestination) || !hasBareName(originalDestination)) return null;
  const reason = frame.header('dead-letter-reason');
  const { error } = toSettlementError(frame.header('dead-letter-error') ?? '');
  if (reason !== undefined) return { reason: joinDeadLetterReason(reason, error), originalDestination };
  const cause = frame.header('dlqDeliveryFailureCause');
  const hasRegistration = (cause ?? frame.header('originalExpiration')) !== undefined;
  if (!hasRegistration && !resemblesDeadLetterQueue(frame.header('destination') ?? '')) return null;
  return { reason: cause?.includes('Message Expired') === true ? 'expired' : 'rejected', originalDestination };
}

export interface RelayOptions {
  /** In the other broker's syntax. */
  readonly destination: string;
  /** Receipt requested for the SEND; null: none. */
  readonly receipt: string | null;
  /** Whether the other broker must store the message durably. */
  readonly persistent: boolean;
  /** Additional headers. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Wall clock. */
  readonly nowMs: number;
  /**
   * Translates `reply-to` for RabbitMQ, to null if it accepts no such value. null: the other broker is not RabbitMQ.
   */
  readonly rabbitReplyTo: ((replyTo: string) => string | null) | null;
  /** The destination at the other broker that stands for the message's temporary `reply-to`; null: there is none. */
  readonly replyAddress: string | null;
}

/** null: the message has no `reply-to`. */
export function replyToOf({ headerBlock, envelope }: RelayedMessage): string | null {
  return replyTo.valueIn(headerBlock, versionOf(envelope));
}

/** A connection to another broker. `stored`: header lines that are escaped for `version`, and follow the other headers. */
export interface RelayConnection {
  readonly version: StompVersion;
  write(
    command: 'SEND',
    headers: readonly (readonly [name: string, value: string])[],
    body: Uint8Array,
    stored: Uint8Array,
  ): void;
}

/** Relays the message with all headers of its original sender. The body must not change until it has been sent. */
export function sendRelayedMessage(connection: RelayConnection, message: RelayedMessage, options: RelayOptions): void {
  const { envelope, attributes, body, deadLetter = null } = message;
  const version = versionOf(envelope);
  const headers: [string, string][] = [['destination', options.destination]];
  if (options.receipt !== null) headers.push(['receipt', options.receipt]);
  // ActiveMQ treats a message with a content-length as bytes, and any other as text.
  if (hasCountedBody(envelope) || body.includes(nulByte)) headers.push(['content-length', String(body.length)]);
  if (options.persistent) headers.push(['persistent', 'true']);
  const priority = attributes?.priority ?? defaultPriority;
  if (priority !== defaultPriority) headers.push(['priority', String(priority)]);
  const { rabbitReplyTo } = options;
  if (deadLetter === null) headers.push(...expiryHeaders(attributes?.expiresAtMs ?? 0, options));
  else {
    const { reason, error } = splitDeadLetterReason(deadLetter.reason);
    headers.push(['original-destination', deadLetter.originalDestination], ['dead-letter-reason', reason]);
    if (error !== undefined) headers.push(['dead-letter-error', error]);
  }
  headers.push(...(options.headers as [string, string][]));
  let block = message.headerBlock;
  const origin = ownOrigin.valueIn(block, version);
  if (origin !== null) {
    headers.push([savedOriginHeader, origin]);
    block = removeAll(ownOrigin, block, version);
  }
  const written = replyTo.valueIn(block, version);
  const { replyAddress } = options;
  if (written !== null && replyAddress !== null) {
    headers.push(['reply-to', replyAddress], [replyAddressHeader, replyAddress], [savedReplyToHeader, written]);
    block = removeAll(replyTo, block, version);
  } else if (written !== null) {
    const translated = isLockstepTemporary(written) ? null : rabbitReplyTo === null ? written : rabbitReplyTo(written);
    if (translated !== written) {
      headers.push(translated === null ? [savedReplyToHeader, written] : ['reply-to', translated]);
      block = removeAll(replyTo, block, version);
    }
  }
  if (rabbitReplyTo !== null) {
    // `expiration:0` means no limit in Lockstep, but immediate expiry in RabbitMQ.
    block = removeAll(expiration, block, version);
    for (const { kept, search } of rabbitHeaders) {
      const value = search.valueIn(block, version);
      if (value === null) continue;
      headers.push([kept, value]);
      block = removeAll(search, block, version);
    }
  }
  connection.write('SEND', headers, body, transcodeHeaderBlock(block, version, connection.version));
}

/** RabbitMQ expects the remaining lifetime. A message that has just expired gets a lifetime of 1 ms. */
function expiryHeaders(expiresAtMs: number, { nowMs, rabbitReplyTo }: RelayOptions): [string, string][] {
  if (expiresAtMs === 0) return [];
  if (rabbitReplyTo === null) return [['expires', String(expiresAtMs)]];
  const lifetimeMs = Math.min(Math.max(1, Math.ceil(expiresAtMs - nowMs)), rabbitLifetimeMsMax);
  return [
    ['expiration', String(lifetimeMs)],
    [savedExpiryHeader, String(expiresAtMs)],
  ];
}
