import { assert, AssertionError, ByteReader } from '@lockstep/kernel';
import {
  noAttributes,
  nonPersistentAttributes,
  persistentAttributes,
  priorityMax,
  withDuplicateId,
  withMessageKey,
} from '../attributes.ts';
import type { MessageAttributes, MessageSchedule } from '../attributes.ts';
import { ByteWriter } from './byte-writer.ts';
import { keyActions } from '../message-key.ts';
import type { MessageKey } from '../message-key.ts';

/** The first byte contains the flags of the fields that follow, in this order, except that the key comes first. */
const field = {
  priority: 1,
  expires: 2,
  group: 4,
  duplicateId: 8,
  persistence: 16,
  schedule: 32,
  scheduleName: 64,
  key: 128,
} as const;
/** In place of the index of a key's action: `remove` with `alwaysLeavesId`. */
const removalWithId = 190;
/** Maximum size of all fields without their texts. */
const fieldBytesMax = 80;
/** Reused by `encodeAttributes`, because a new writer allocates far more than attributes need. */
const encoded = new ByteWriter(4096);

/** Returns the maximum size of `writeAttributes`. `ttlMs` must be 0. */
export function attributesBytesMax(attributes: MessageAttributes | null): number {
  if (attributes === null) return 1;
  const { group, duplicateId, schedule, key } = attributes;
  const keyBytes = key === undefined ? 0 : fieldBytesMax + 3 * (key.name.length + key.alias.length);
  const bytes = fieldBytesMax + keyBytes + 3 * (group.length + duplicateId.length + (schedule?.cron.length ?? 0));
  if (schedule?.named === undefined) return bytes;
  const { name, zone, digest } = schedule.named;
  return bytes + fieldBytesMax + 3 * (name.length + zone.length + digest.length);
}

/** Writes attributes; a single byte if there are none. */
export function writeAttributes(out: ByteWriter, attributes: MessageAttributes | null): void {
  if (attributes === null) out.byte(0);
  else writeFields(out, attributes);
}

function writeFields(out: ByteWriter, attributes: MessageAttributes): void {
  const { priority, expiresAtMs, ttlMs, group, groupSequence, duplicateId, persistence, schedule, key } = attributes;
  assert(ttlMs === 0, 'a stored message must have an expiry time instead of a time to live');
  const hasGroup = group !== '' || groupSequence !== 0;
  out.byte(
    (priority === null ? 0 : field.priority) |
      (expiresAtMs === 0 ? 0 : field.expires) |
      (hasGroup ? field.group : 0) |
      (key === undefined ? 0 : field.key) |
      (duplicateId === '' ? 0 : field.duplicateId) |
      (persistence === 'unsaid' ? 0 : field.persistence) |
      (schedule === null ? 0 : field.schedule | (schedule.named === undefined ? 0 : field.scheduleName)),
  );
  if (key !== undefined) writeKey(out, key);
  if (priority !== null) out.byte(priority);
  if (expiresAtMs !== 0) out.number(expiresAtMs);
  if (hasGroup) {
    out.text(group);
    out.signed(groupSequence);
  }
  if (duplicateId !== '') out.text(duplicateId);
  if (persistence !== 'unsaid') out.byte(persistence === 'yes' ? 1 : 0);
  if (schedule === null) return;
  out.number(schedule.delayMs);
  out.number(schedule.periodMs);
  out.number(schedule.repeat);
  out.text(schedule.cron);
  if (schedule.named === undefined) return;
  out.text(schedule.named.name);
  out.text(schedule.named.zone);
  out.text(schedule.named.digest);
}

function writeKey(out: ByteWriter, { action, name, alias, alwaysLeavesId }: MessageKey): void {
  out.byte(alwaysLeavesId === true ? removalWithId : keyActions.indexOf(action));
  out.text(name);
  out.text(alias);
}

function readKey(input: ByteReader): MessageKey {
  const code = input.byte();
  if (code === removalWithId)
    return { action: 'remove', name: input.text(), alias: input.text(), alwaysLeavesId: true };
  const action = keyActions[code];
  assert(action !== undefined, 'the key of a message has an unknown action');
  return { action, name: input.text(), alias: input.text() };
}

/** A part of the bytes that are being read. */
export interface ByteRange {
  from: number;
  length: number;
}

/**
 * Reads the result of `writeAttributes`; null if no field is set. With `id`, the duplicate id is not decoded: the result
 * has none, and `id` gets its place in the input, with the length 0 if there is none.
 */
export function readAttributes(input: ByteReader, id: ByteRange | null = null): MessageAttributes | null {
  const flags = input.byte();
  if (id !== null) id.length = 0;
  if ((flags & ~(field.duplicateId | field.persistence)) !== 0) return readFields(input, flags, id);
  const duplicateId = (flags & field.duplicateId) === 0 ? '' : readDuplicateId(input, id);
  const others =
    (flags & field.persistence) === 0 ? null : input.byte() === 1 ? persistentAttributes : nonPersistentAttributes;
  return duplicateId === '' ? others : withDuplicateId(others, duplicateId);
}

function readDuplicateId(input: ByteReader, id: ByteRange | null): string {
  if (id === null) return input.text();
  id.length = input.number();
  id.from = input.skip(id.length);
  return '';
}

function readFields(input: ByteReader, flags: number, id: ByteRange | null): MessageAttributes {
  if (flags >= field.key) {
    const key = readKey(input);
    return withMessageKey(readFields(input, flags - field.key, id), key);
  }
  const has = (one: number): boolean => (flags & one) !== 0;
  assert(has(field.schedule) || !has(field.scheduleName), 'only a schedule has a name');
  const priority = has(field.priority) ? input.byte() : null;
  assert(priority === null || priority <= priorityMax, `a message has the priority ${priority}`);
  return {
    priority,
    expiresAtMs: has(field.expires) ? input.number() : 0,
    ttlMs: 0,
    group: has(field.group) ? input.text() : '',
    groupSequence: has(field.group) ? input.signed() : 0,
    duplicateId: has(field.duplicateId) ? readDuplicateId(input, id) : '',
    persistence: has(field.persistence) ? (input.byte() === 1 ? 'yes' : 'no') : 'unsaid',
    schedule: has(field.schedule) ? readSchedule(input, has(field.scheduleName)) : null,
  };
}

function readSchedule(input: ByteReader, hasName: boolean): MessageSchedule {
  const [delayMs, periodMs, repeat] = [input.number(), input.number(), input.number()];
  const schedule = { delayMs, periodMs, repeat, cron: input.text() };
  return hasName ? { ...schedule, named: { name: input.text(), zone: input.text(), digest: input.text() } } : schedule;
}

/** Encodes attributes on their own; null gives no bytes. `ttlMs` must be 0, because it is not stored. */
export function encodeAttributes(attributes: MessageAttributes | null): Uint8Array {
  encoded.clear();
  if (attributes !== null) writeFields(encoded, attributes);
  return encoded.view(0, encoded.length).slice();
}

/** Decodes the result of `encodeAttributes`; undefined for invalid bytes, which may come from anywhere. */
export function decodeAttributes(bytes: Uint8Array): MessageAttributes | null | undefined {
  if (bytes.length === 0) return null;
  const input = new ByteReader();
  input.start(bytes);
  try {
    const attributes = readAttributes(input) ?? noAttributes;
    // A key does not leave its broker.
    return input.at === input.end && attributes.key === undefined ? attributes : undefined;
  } catch (error) {
    if (error instanceof AssertionError) return undefined;
    throw error;
  }
}
