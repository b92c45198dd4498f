import { noAttributes, persistentAttributes } from '@lockstep/core';
import { readHeaders } from '../headers/header-rule.ts';
import { groupHeaders, sendHeaders } from '../headers/send-headers.ts';
import { duplicateKeyOf } from './duplicate-id.ts';
import { toSchedule } from './schedule.ts';
import type { MessageAttributes } from '@lockstep/core';
import type { HeaderSource } from '../headers/header-rule.ts';
import type { FrameError } from './frame-error.ts';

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
