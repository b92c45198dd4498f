import { noAttributes, persistentAttributes, endlessRepeat, isCron } from '@lockstep/core';
import { readHeaders } from '../headers/header-rule.ts';
import { groupHeaders, sendHeaders } from '../headers/send-headers.ts';
import { duplicateKeyOf } from './duplicate-id.ts';
import type { MessageAttributes, MessageSchedule } from '@lockstep/core';
import type { HeaderSource } from '../headers/header-rule.ts';
import type { FrameError } from './frame-error.ts';
import { quoteForError } from './frame-error.ts';
import type { SendHeaders } from '../headers/send-headers.ts';

/** Parses the attributes that a SEND requests; null if it requests none. */
export function readSendAttributes(
  frame: HeaderSource & { readonly body: Uint8Array },
): MessageAttributes | null | FrameError {
  const headers = readHeaders(frame, sendHeaders);
  if ('message' in headers) return headers;
  const schedule = toSchedule(headers);
  if (schedule !== null && 'message' in schedule) return schedule;
  const { isPersistent, priority, expiresAtMs, group } = headers;
  const duplicateId = duplicateKeyOf(headers, frame);
  // Without a group, the sequence number is an ordinary header.
  const groupValues = group === '' ? { groupSequence: 0 } : readHeaders(frame, groupHeaders);
  if ('message' in groupValues) return groupValues;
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

type ScheduleHeaders = Pick<SendHeaders, 'delayMs' | 'periodMs' | 'repeat' | 'cron'>;

/** When and how often the message is sent; null: once, immediately. */
function toSchedule({
  delayMs,
  periodMs,
  repeat,
  cron: written,
}: ScheduleHeaders): MessageSchedule | null | FrameError {
  const cron = written.trim();
  if (cron !== '' && !isCron(cron)) {
    const hint =
      'Write five fields: minute, hour, day of the month, month, day of the week. `0 * * * *` is every hour. Times are in UTC.';
    return { message: `SEND: bad AMQ_SCHEDULED_CRON: ${quoteForError(cron)}`, hint };
  }
  if (repeat > 0 && periodMs === 0) {
    return {
      message: 'SEND: AMQ_SCHEDULED_REPEAT without AMQ_SCHEDULED_PERIOD',
      hint: 'AMQ_SCHEDULED_PERIOD is the time between two repetitions, in milliseconds.',
    };
  }
  if (delayMs + periodMs === 0 && cron === '') return null;
  return {
    // As in ActiveMQ, the first run without a delay of its own comes after one period.
    delayMs: delayMs === 0 && cron === '' ? periodMs : delayMs,
    periodMs,
    repeat: repeat === Infinity ? endlessRepeat : repeat,
    cron,
  };
}
