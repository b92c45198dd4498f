import type { MessageKey } from './message-key.ts';

/** When and how often a message is put into its queue. */
export interface MessageSchedule {
  /** Delay in milliseconds after the message was sent, or after the time given by `cron`. */
  readonly delayMs: number;
  /**
   * In a new message only: the time of its first delivery, in milliseconds since the epoch. `withTimestamp` turns it
   * into `delayMs`, which is 0 until then.
   */
  readonly dueAtMs?: number;
  /** Milliseconds between repetitions. */
  readonly periodMs: number;
  /** Number of repetitions after the first delivery. */
  readonly repeat: number;
  /** The five fields of a crontab (minute, hour, day of the month, month, day of the week); empty: none. */
  readonly cron: string;
  /**
   * A schedule with a name runs without end: at the times of `cron`, or else at the multiples of `periodMs`. If it has
   * neither, it only removes the schedule of that name.
   */
  readonly named?: ScheduleName;
}

/** A schedule with a name replaces the one that has the same name and destination (ADR 0050). */
export interface ScheduleName {
  readonly name: string;
  /** The IANA time zone of `cron`; empty: UTC. */
  readonly zone: string;
  /** A hash of the times and the message. An existing schedule with the same digest is not replaced. */
  readonly digest: string;
}

/**
 * What a sender asks of the broker besides delivery to the destination. The protocol side reads it from the message's
 * headers.
 */
export interface MessageAttributes {
  /** 0 to 9, highest first; null: unspecified, which counts as `defaultPriority`. */
  readonly priority: number | null;
  /** Expiry time in milliseconds since the epoch; 0: never. */
  readonly expiresAtMs: number;
  /**
   * Time to live of a new message in milliseconds, counted from its first possible delivery; 0: unspecified. Always 0
   * in a message that has a timestamp.
   */
  readonly ttlMs: number;
  /** Messages of one group go to one consumer; empty: no group. */
  readonly group: string;
  /** 0: unspecified; -1 closes the group. */
  readonly groupSequence: number;
  /** Of several messages with the same id only the first is stored; empty: no id. */
  readonly duplicateId: string;
  /** Whether the sender has asked for persistence. */
  readonly persistence: 'yes' | 'no' | 'unsaid';
  readonly schedule: MessageSchedule | null;
  readonly key?: MessageKey;
}

export const priorityMax = 9;
export const defaultPriority = 4;

/** The values of a message without requests. `null` instead of attributes means the same. */
export const noAttributes: MessageAttributes = {
  priority: null,
  expiresAtMs: 0,
  ttlMs: 0,
  group: '',
  groupSequence: 0,
  duplicateId: '',
  persistence: 'unsaid',
  schedule: null,
};

/**
 * The sender has asked for persistence and nothing else. Use this very object: `withTimestamp` compares by identity, so
 * such messages store no attributes.
 */
export const persistentAttributes: MessageAttributes = { ...noAttributes, persistence: 'yes' };

/** The sender has declined persistence and asked for nothing else. Readers return this object, which saves parsing. */
export const nonPersistentAttributes: MessageAttributes = { ...noAttributes, persistence: 'no' };

/** Returns the attributes with that id, and without a key. The fields are listed, because spreading them takes several times as long. */
export function withDuplicateId(attributes: MessageAttributes | null, duplicateId: string): MessageAttributes {
  const { priority, expiresAtMs, ttlMs, group, groupSequence, persistence, schedule } = attributes ?? noAttributes;
  return { priority, expiresAtMs, ttlMs, group, groupSequence, duplicateId, persistence, schedule };
}

/** Returns the attributes with that key. Like `withDuplicateId`, it lists the fields. */
export function withMessageKey(attributes: MessageAttributes | null, key: MessageKey): MessageAttributes {
  const { priority, expiresAtMs, ttlMs, group, groupSequence, duplicateId, persistence, schedule } =
    attributes ?? noAttributes;
  return { priority, expiresAtMs, ttlMs, group, groupSequence, duplicateId, persistence, schedule, key };
}

/**
 * Returns the attributes of a message accepted at `timestampMs`. `lifeMs` is the maximum time to live (Infinity: no
 * limit). The earliest of several expiry times applies.
 */
export function withTimestamp(
  attributes: MessageAttributes | null,
  timestampMs: number,
  lifeMs: number,
): MessageAttributes | null {
  // An explicit request for persistence only matters for messages that expire.
  if (lifeMs === Infinity && (attributes === null || attributes === persistentAttributes)) return null;
  const requested = attributes ?? noAttributes;
  if (requested.schedule?.dueAtMs !== undefined) {
    const { dueAtMs, ...schedule } = requested.schedule;
    const waitMs = Math.max(0, dueAtMs - timestampMs);
    const delayed = { ...requested, expiresAtMs: 0, schedule: { ...schedule, delayMs: waitMs } };
    const stamped = withTimestamp(delayed, timestampMs, lifeMs)!;
    // If the sender gives an absolute time for both delivery and expiry, the delay does not postpone the expiry.
    const endMs = Math.min(requested.expiresAtMs || Infinity, stamped.expiresAtMs || Infinity);
    return { ...stamped, expiresAtMs: endMs === Infinity ? 0 : endMs };
  }
  const delayMs = requested.schedule?.delayMs ?? 0;
  if (requested.ttlMs === 0 && lifeMs === Infinity && delayMs === 0) return attributes;
  // A lifetime begins with the first possible delivery, even if the sender gave an expiry time.
  const expiresAtMs = requested.expiresAtMs === 0 ? Infinity : requested.expiresAtMs + delayMs;
  const latestMs = Math.min(expiresAtMs, timestampMs + delayMs + Math.min(requested.ttlMs || Infinity, lifeMs));
  return { ...requested, expiresAtMs: latestMs === Infinity ? 0 : latestMs, ttlMs: 0 };
}
