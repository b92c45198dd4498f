import { quoteForError, routeHeader } from '@lockstep/kernel';
import {
  nonPersistentAttributes,
  persistentAttributes,
  noAttributes,
  endlessRepeat,
  isCron,
  withDuplicateId,
} from '@lockstep/core';
import { matchesBytes } from '../../codec/bytes.ts';
import { versionOf } from '../../codec/envelope.ts';
import { HeaderNameSet, HeaderSearch } from '../../codec/index.ts';
import { readHeaders } from '../../headers/header-rule.ts';
import { effectiveArguments } from '../../headers/queue-arguments.ts';
import { duplicateIdBytesMax, sendHeaders, groupHeaders } from '../../headers/send-headers.ts';
import { duplicateKeyOf } from './duplicate-id.ts';
import { toNamedSchedule } from '../schedules/named-schedule.ts';
import { FrameError } from '../frame-error.ts';
import type { MessageAttributes, MessageSchedule, NewMessage } from '@lockstep/core';
import type { Frame } from '../../codec/index.ts';
import type { HeaderSource } from '../../headers/header-rule.ts';
import type { SendHeaders } from '../../headers/send-headers.ts';
import { jobQueueHeader, keyHeaders } from '../../headers/key-headers.ts';

/**
 * Headers of a SEND that concern only the frame, or that the broker sets in MESSAGE. They are not stored with the
 * message.
 */
export const NOT_STORED_NAMES: readonly string[] = (
  'destination receipt transaction content-length persistent message-id subscription ack redelivered ' +
  `delivery-count dead-letter-reason dead-letter-error ${routeHeader}`
).split(' ');

export const NOT_STORED: HeaderNameSet = new HeaderNameSet(NOT_STORED_NAMES, ['lockstep-']);

/**
 * These headers become attributes, and are not stored as lines. A MESSAGE has `priority` and `expires` as the broker
 * has interpreted them. A delay or a schedule applies to one SEND only, and must not apply again when a client sends
 * the MESSAGE on.
 */
const ATTRIBUTE_NAMES = [
  'priority',
  'expires',
  'AMQ_SCHEDULED_DELAY',
  'AMQ_SCHEDULED_TIME',
  '_AMQ_SCHED_DELIVERY',
  'AMQ_SCHEDULED_PERIOD',
  'AMQ_SCHEDULED_REPEAT',
  'AMQ_SCHEDULED_CRON',
];

export const NOT_STORED_WITH_ATTRIBUTES: HeaderNameSet = new HeaderNameSet(
  [...NOT_STORED_NAMES, ...ATTRIBUTE_NAMES],
  ['lockstep-'],
);

/** Headers of another broker's MESSAGE that are not stored, because this broker sets timestamp and expiry itself. */
export const NOT_RELAYED: HeaderNameSet = new HeaderNameSet(
  [...NOT_STORED_NAMES, ...ATTRIBUTE_NAMES, 'timestamp', 'original-destination', 'ttl', 'expiration'],
  ['lockstep-'],
);

/** Many clients send one of these with each SEND. They need no further parsing. */
const PERSISTENT = Buffer.from('persistent:true');
const NON_PERSISTENT = Buffer.from('persistent:false');
const DUPLICATE_ID = Buffer.from('duplicate-id:');
const STREAM_TYPE = Buffer.from('x-queue-type:stream');
const ORDINARY_TYPES = ['classic', 'quorum'].map((type) => Buffer.from(`x-queue-type:${type}`));

const KEY_NAMES = [...Object.values(keyHeaders).flatMap(({ names }) => names), jobQueueHeader];
const keyNames = new HeaderNameSet(KEY_NAMES);

const requestingNames = new HeaderNameSet([
  ...Object.values(sendHeaders).flatMap(({ names }) => names),
  ...KEY_NAMES,
  ...Object.keys(effectiveArguments),
  'x-queue-type',
]);

/** The result of `scanSendHeaders` for a SEND that asks for more than persistence and a duplicate id. */
export class FurtherHeaders {
  /**
   * - `key`: the only further headers are those of a key or a handle.
   * - `stream`: the only further header is `x-queue-type:stream`.
   * - `any`: the frame may have any header. The scan has stopped, and `readSendAttributes` must parse the frame.
   */
  readonly kind: 'key' | 'stream' | 'any';
  /** The persistence and the duplicate id; null: the frame has neither, or the kind is `any`. */
  readonly attributes: MessageAttributes | null;

  constructor(kind: FurtherHeaders['kind'], attributes: MessageAttributes | null) {
    this.kind = kind;
    this.attributes = attributes;
  }
}

const anyHeaders = new FurtherHeaders('any', null);

/**
 * Most SENDs ask for no more than persistence and a duplicate id. For such a frame, this returns the attributes after
 * one pass over its bytes; null: it asks for neither. For any other frame, it says what remains to be read.
 */
export function scanSendHeaders(frame: Frame): MessageAttributes | null | FurtherHeaders {
  // No name that the broker obeys has a character that needs an escape, so the bytes can be compared as they are.
  const { bytes, base, lines, isAscii } = frame.head;
  let hasRequests = false;
  let declares = false;
  let hasId = false;
  let hasKey = false;
  let attributes: MessageAttributes | null = null;
  for (let i = 0; i < lines.length && !hasRequests; i += 3) {
    const start = base + lines[i]!;
    const length = lines[i + 2]! - lines[i]!;
    if (length === PERSISTENT.length && matchesBytes(bytes, start, PERSISTENT)) attributes ??= persistentAttributes;
    else if (length === NON_PERSISTENT.length && matchesBytes(bytes, start, NON_PERSISTENT))
      attributes ??= nonPersistentAttributes;
    else if (length === STREAM_TYPE.length && matchesBytes(bytes, start, STREAM_TYPE)) declares = true;
    else if (isAscii && length <= duplicateIdBytesMax && matchesBytes(bytes, start, DUPLICATE_ID)) hasId = true;
    else if (requestingNames.hasBytes(bytes, start, base + lines[i + 1]!)) {
      if (keyNames.hasBytes(bytes, start, base + lines[i + 1]!)) hasKey = true;
      else hasRequests = !isOrdinaryType(bytes, start, length);
    }
  }
  if (hasRequests || (hasKey && declares)) return anyHeaders;
  const id = hasId ? frame.header('duplicate-id') : undefined;
  if (id) attributes = withDuplicateId(attributes, id);
  if (hasKey) return new FurtherHeaders('key', attributes);
  return declares ? new FurtherHeaders('stream', attributes) : attributes;
}

function isOrdinaryType(bytes: Buffer, start: number, length: number): boolean {
  return ORDINARY_TYPES.some((line) => length === line.length && matchesBytes(bytes, start, line));
}

/** Parses the attributes that a SEND requests; null if it requests none. */
export function readSendAttributes(
  frame: HeaderSource & Pick<Frame, 'body' | 'headerBytes'>,
): MessageAttributes | null | FrameError {
  const headers = readHeaders(frame, sendHeaders);
  if (headers instanceof FrameError) return headers;
  const unnamed = toSchedule(headers);
  const schedule = unnamed instanceof FrameError ? unnamed : (toNamedSchedule(frame, headers) ?? unnamed);
  if (schedule instanceof FrameError) return schedule;
  const { isPersistent, priority, expiresAtMs, group } = headers;
  const duplicateId = duplicateKeyOf(headers, frame);
  // Without a group, the sequence number is an ordinary header.
  const groupValues = group === '' ? { groupSequence: 0 } : readHeaders(frame, groupHeaders);
  if (groupValues instanceof FrameError) return groupValues;
  const persistence = isPersistent === null ? 'unsaid' : isPersistent ? 'yes' : 'no';
  const ttlMs = shortest(headers.ttlMs, headers.expirationMs);
  if (priority === null && duplicateId === '' && group === '' && expiresAtMs + ttlMs === 0 && schedule === null) {
    if (persistence !== 'no') return persistence === 'yes' ? persistentAttributes : null;
  }
  const groupSequence = Math.max(-1, groupValues.groupSequence);
  return { ...noAttributes, priority, expiresAtMs, ttlMs, group, groupSequence, duplicateId, persistence, schedule };
}

/** The shorter of two lifetimes, where 0 means unlimited. */
function shortest(firstMs: number, secondMs: number): number {
  return firstMs === 0 || secondMs === 0 ? firstMs + secondMs : Math.min(firstMs, secondMs);
}

const lifetimeSearches = [sendHeaders.ttlMs, sendHeaders.expirationMs].map(({ names, type }) => ({
  type,
  searches: names.map((name) => new HeaderSearch(name)),
}));

/** The `ttlMs` that `readSendAttributes` has read from the SEND of a stored message. Its record keeps only the expiry. */
export function storedTimeToLiveOf({ headerBlock, envelope }: Pick<NewMessage, 'envelope' | 'headerBlock'>): number {
  const lifetimes = lifetimeSearches.map(({ type, searches }) => {
    const text = searches.map((search) => search.valueIn(headerBlock, versionOf(envelope))?.trim()).find(Boolean);
    return type.parse(text ?? '') ?? 0;
  });
  return lifetimes.reduce(shortest);
}

type ScheduleHeaders = Pick<SendHeaders, 'delayMs' | 'dueAtMs' | 'periodMs' | 'repeat' | 'cron'>;

/** When and how often the message is sent; null: once, immediately. */
function toSchedule({
  delayMs,
  dueAtMs,
  periodMs,
  repeat,
  cron: written,
}: ScheduleHeaders): MessageSchedule | null | FrameError {
  const cron = written.trim();
  if (cron !== '' && !isCron(cron)) {
    const hint =
      'Write five fields: minute, hour, day of the month, month, day of the week. `0 * * * *` is every hour.';
    return new FrameError({
      code: 'invalid-frame',
      message: `SEND: bad AMQ_SCHEDULED_CRON: ${quoteForError(cron)}`,
      hint,
    });
  }
  if (repeat > 0 && periodMs === 0) {
    return new FrameError({
      code: 'invalid-frame',
      message: 'SEND: AMQ_SCHEDULED_REPEAT without AMQ_SCHEDULED_PERIOD',
      hint: 'AMQ_SCHEDULED_PERIOD is the time between two repetitions, in milliseconds.',
    });
  }
  if (dueAtMs > 0 && cron !== '') {
    return new FrameError({
      code: 'invalid-frame',
      message: 'SEND: AMQ_SCHEDULED_CRON together with a time of delivery',
      hint: 'Leave out either AMQ_SCHEDULED_CRON, or AMQ_SCHEDULED_TIME and _AMQ_SCHED_DELIVERY.',
    });
  }
  const series = { periodMs, repeat: repeat === Infinity ? endlessRepeat : repeat, cron };
  if (dueAtMs > 0) return { ...series, delayMs: 0, dueAtMs };
  if (delayMs + periodMs === 0 && cron === '') return null;
  // As in ActiveMQ, the first run without a delay of its own comes after one period.
  return { ...series, delayMs: delayMs === 0 && cron === '' ? periodMs : delayMs };
}
