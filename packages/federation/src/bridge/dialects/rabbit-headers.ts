import type { HeaderList } from '@lockstep/client/connection';
import { HeaderSearch } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

import { numberIn, unixSecondsMax } from './header-rules.ts';
import type { HeaderRules } from './header-rules.ts';

/** Preserves a message's time of expiry while the message is at RabbitMQ, which knows only lifetimes. */
const savedExpiryHeader = 'lockstep-expires';
/** RabbitMQ refuses an `expiration` of more than ten years. */
const lifetimeMsMax = 315_360_000_000;

/**
 * RabbitMQ applies these headers of a SEND to its own users and queues: it refuses values that don't match, and
 * declares a new queue with them.
 */
const interpretedNames = [
  'user-id',
  'durable',
  'auto-delete',
  'exclusive',
  'x-expires',
  'x-message-ttl',
  'x-max-priority',
  'x-queue-type',
  'x-max-length',
  'x-max-length-bytes',
  'x-max-age',
  'x-dead-letter-exchange',
  'x-dead-letter-routing-key',
  'x-stream-max-segment-size-bytes',
  'x-stream-filter-size-bytes',
];

export const rabbitHeaders: HeaderRules = {
  readTimestampMs,
  hasOwnExpiry: () => true,
  readExpiryMs,
  writeExpiry,
  // `expiration:0` means no limit in Lockstep, but immediate expiry in RabbitMQ.
  omitted: [new HeaderSearch('expiration')],
  renamed: interpretedNames.map((name) => ({ name, savedName: `lockstep-${name}`, search: new HeaderSearch(name) })),
};

/** AMQP uses seconds, but a client may have sent milliseconds. */
function readTimestampMs(frame: Frame): number {
  const timestamp = numberIn(frame, 'timestamp');
  return timestamp < unixSecondsMax ? timestamp * 1000 : timestamp;
}

/**
 * Returns when the message expires; 0: never. RabbitMQ's `expiration` is the whole lifetime, however long the message
 * has waited, so the time of expiry must come from other headers. The candidates are, in this order:
 *
 * 1. `lockstep-expires`, which a message from Lockstep has.
 * 2. `timestamp_in_ms` plus the lifetime.
 * 3. `timestamp` plus the lifetime.
 *
 * RabbitMQ delivers no expired message, so a candidate in the past is wrong, and is skipped. That also skips an absent
 * header, which is read as 0. The result is at most one whole lifetime from now, and is exactly that without a valid
 * candidate.
 */
function readExpiryMs(frame: Frame, nowMs: number): number {
  const lifetimeMs = numberIn(frame, 'expiration');
  if (lifetimeMs === 0) return 0;
  const timestamp = numberIn(frame, 'timestamp');
  // A timestamp in seconds counts as the end of that second, so that the message does not expire early.
  const sentMs = timestamp < unixSecondsMax ? timestamp * 1000 + 999 : timestamp;
  const candidates = [
    numberIn(frame, savedExpiryHeader),
    numberIn(frame, 'timestamp_in_ms') + lifetimeMs,
    sentMs + lifetimeMs,
  ];
  return Math.min(candidates.find((ms) => ms > nowMs) ?? Infinity, nowMs + lifetimeMs);
}

/** RabbitMQ expects the remaining lifetime. A message that has just expired gets a lifetime of 1 ms. */
function writeExpiry(expiresAtMs: number, nowMs: number): HeaderList {
  const lifetimeMs = Math.min(Math.max(1, Math.ceil(expiresAtMs - nowMs)), lifetimeMsMax);
  return [
    ['expiration', String(lifetimeMs)],
    [savedExpiryHeader, String(expiresAtMs)],
  ];
}
