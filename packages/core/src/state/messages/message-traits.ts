import type { MessageAttributes } from '../../model/attributes.ts';
import type { DeadLetter } from '../../model/effects.ts';
import type { Forward } from '../../links/forwarded-message.ts';

/**
 * Properties that only some messages have. `null` means the same as `noTraits`. Times are the broker's, in milliseconds
 * since the epoch.
 */
export interface MessageTraits {
  readonly deadLetter: DeadLetter | null;
  /** The message must not be delivered after this time; 0: it never expires. */
  readonly expiresAtMs: number;
  /** The message must not be delivered before this time; 0: no restriction. */
  readonly notBeforeMs: number;
  /** See `groupKeyOf`; 0: no group. */
  readonly group: number;
  /** Each message of a forward queue has it, and no other. */
  readonly forward?: Forward;
}

export const noTraits: MessageTraits = { deadLetter: null, expiresAtMs: 0, notBeforeMs: 0, group: 0 };

/** Derives the traits of a message sent at `timestampMs` from its attributes. */
export function traitsOf(attributes: MessageAttributes | null, timestampMs: number): MessageTraits | null {
  if (attributes === null) return null;
  const { expiresAtMs, group, groupSequence, schedule } = attributes;
  if (expiresAtMs === 0 && group === '' && schedule === null) return null;
  const notBeforeMs = schedule === null ? 0 : timestampMs + schedule.delayMs;
  return { deadLetter: null, expiresAtMs, notBeforeMs, group: groupKeyOf(group, groupSequence) };
}

/**
 * Returns a hash of the group's name in the upper 31 bits. Two names with the same hash share a group, which breaks no
 * guarantee. The lowest bit marks a message that closes the group (`JMSXGroupSeq:-1`).
 */
export function groupKeyOf(group: string, sequence: number): number {
  if (group === '') return 0;
  let value = 0x811c9dc5;
  for (let i = 0; i < group.length; i++) value = Math.imul(value ^ group.charCodeAt(i), 0x01000193);
  return (((value ^ (value >>> 15)) & ~1) >>> 0 || 2) + (sequence === -1 ? 1 : 0);
}
