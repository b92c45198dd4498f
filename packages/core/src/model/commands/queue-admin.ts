import { ByteReader, encodeText } from '@lockstep/kernel';
import { writeKeptSubscription } from '../../links/kept-subscription.ts';
import type { KeptSubscription } from '../../links/kept-subscription.ts';
import type { Message } from '../effects.ts';
import { persistentAttributes } from '../attributes.ts';
import { ByteWriter } from './byte-writer.ts';
import { writeRuns, writeStoredMessage } from './encoder.ts';
import { commandType, commandVersion } from './format.ts';
import { innerType, schedulePositionOf } from './sequenced.ts';

/**
 * Moves messages to another queue, where they start with no counted deliveries and are not dead letters. Missing ones
 * are ignored.
 */
export function writeMoveMessages(
  out: ByteWriter,
  queue: Uint8Array,
  to: Uint8Array,
  positions: readonly number[],
): void {
  out.byte(commandVersion);
  out.byte(commandType.move);
  out.prefixed(queue);
  out.prefixed(to);
  writeRuns(out, positions, 0, positions.length);
}

/** Pauses the delivery of a queue's messages, or (`on` false) resumes it. */
export function writePauseQueue(out: ByteWriter, queue: Uint8Array, on: boolean): void {
  out.byte(commandVersion);
  out.byte(commandType.pause);
  out.byte(on ? 1 : 0);
  out.raw(queue);
}

/** Returns the command that pauses a link, or (`on` false) resumes it. */
export function pauseLinkCommand(link: string, on: boolean): Uint8Array {
  const out = new ByteWriter(0);
  out.byte(commandVersion);
  out.byte(commandType.pauseLink);
  out.byte(on ? 1 : 0);
  out.prefixed(encodeText(link));
  return out.view(0, out.length);
}

/** Returns the command that records a link's durable subscription at another product, or its new state. */
export function keepSubscriptionCommand(subscription: KeptSubscription): Uint8Array {
  const out = new ByteWriter(0);
  out.byte(commandVersion);
  out.byte(commandType.keepSubscription);
  writeKeptSubscription(out, subscription);
  return out.view(0, out.length);
}

/** Removes a queue's settings. Without messages and consumers the queue itself is removed. */
export function writeForgetQueue(out: ByteWriter, queue: Uint8Array): void {
  out.byte(commandVersion);
  out.byte(commandType.forget);
  out.raw(queue);
}

/**
 * From this entry on, a message whose record is already in its new queue waits until the master has copied the record
 * to a new position: see `PendingCopies`.
 */
export function writeEnableCopies(out: ByteWriter): void {
  out.byte(commandVersion);
  out.byte(commandType.enableCopies);
}

/** From this entry on, replicas count the messages that enter and leave queues, and keep the `StreamStore`. */
export function writeBeginAccounts(out: ByteWriter): void {
  out.byte(commandVersion);
  out.byte(commandType.beginAccounts);
}

/** Returns the command that counts a message of a lost entry, which was sent to that destination. */
export function countLostCommand(position: number, destination: string): Uint8Array {
  const out = new ByteWriter(0);
  out.byte(commandVersion);
  out.byte(commandType.countLost);
  out.number(position);
  out.prefixed(encodeText(destination));
  return out.view(0, out.length);
}

/**
 * Layout: version, type, the schedule that has sent the message or 0, `position` of the record, `enqueue`, its message.
 */
export function writeRecordCopy(out: ByteWriter, position: number, record: Uint8Array): void {
  const input = new ByteReader();
  input.start(record, 1);
  innerType(input.byte(), input);
  out.byte(commandVersion);
  out.byte(commandType.copy);
  out.number(schedulePositionOf(record));
  out.number(position);
  out.byte(commandType.enqueue);
  out.raw(record.subarray(input.at));
}

/** Like `writeRecordCopy`, with a record that says that the message was sent to `queue` with a delay until `dueMs`. */
export function writeDelayedCopy(out: ByteWriter, message: Message, queue: string, dueMs: number): void {
  const schedule = { delayMs: Math.max(0, dueMs - message.timestampMs), periodMs: 0, repeat: 0, cron: '' };
  const attributes = { ...(message.attributes ?? persistentAttributes), schedule };
  out.byte(commandVersion);
  out.byte(commandType.copy);
  out.number(0);
  out.number(message.position);
  out.byte(commandType.enqueue);
  writeStoredMessage(out, encodeText(queue), message.timestampMs, message, attributes);
}
