import { encodeText } from '@lockstep/kernel';
import type { MessageAttributes } from '../attributes.ts';
import type { NewMessage } from '../requests.ts';
import type { DuplicateLimits } from '../../state/messages/duplicate-ids.ts';
import { writeAttributes } from './attributes.ts';
import { ByteWriter } from './byte-writer.ts';
import { commandType, commandVersion, outcomeCode, importedFlag } from './format.ts';
import { leaveReasons } from '../queue-account.ts';
import type { LeaveReason } from '../queue-account.ts';

/**
 * Writes a new master's first command, which discards the parts of its predecessor's incomplete transactions.
 * `origin`: see `OffsetHistory`.
 */
export function writeMastershipStart(
  out: ByteWriter,
  wallMs: number,
  { idsMax, ageMs }: DuplicateLimits,
  origin = '',
): void {
  out.byte(commandVersion);
  out.byte(commandType.startMastership);
  out.number(wallMs);
  out.number(idsMax);
  out.number(ageMs);
  if (origin !== '') out.prefixed(encodeText(origin));
}

/**
 * Layout: version, type, envelope, time, attributes, destination, length of the header block, header block, body (the
 * rest).
 */
export function writeEnqueue(
  out: ByteWriter,
  type: typeof commandType.enqueue | typeof commandType.transactionPart,
  destination: Uint8Array,
  timestampMs: number,
  message: NewMessage,
): void {
  out.byte(commandVersion);
  out.byte(type);
  writeStoredMessage(out, destination, timestampMs, message, message.attributes);
}

/** Returns a command that adds the message to its queue, outside the nodes' sequences. */
export function enqueueCommand(queue: string, timestampMs: number, message: NewMessage): Uint8Array {
  const out = new ByteWriter(0);
  writeEnqueue(out, commandType.enqueue, encodeText(queue), timestampMs, message);
  return out.view(0, out.length);
}

/**
 * Writes the rest of an `enqueue` or `transactionPart` after its type. `attributes` replace those of the message and
 * have no `ttlMs`.
 */
export function writeStoredMessage(
  out: ByteWriter,
  destination: Uint8Array,
  timestampMs: number,
  message: NewMessage,
  attributes: MessageAttributes | null,
): void {
  out.byte(message.envelope);
  out.number(timestampMs);
  writeAttributes(out, attributes);
  out.prefixed(destination);
  out.prefixed(message.headerBlock);
  out.raw(message.body);
}

export function writeSettleHead(out: ByteWriter): void {
  out.byte(commandVersion);
  out.byte(commandType.settle);
}

/**
 * Writes one queue, one outcome, and the positions with indexes from `from` to `to` (exclusive). Consecutive positions
 * form runs, each written as the distance from the previous one. Any order is allowed; an ascending one is the most
 * compact. Without positions nothing is written.
 */
export function writeSettlementGroup(
  out: ByteWriter,
  queue: Uint8Array,
  outcome: (typeof outcomeCode)['ack' | 'requeue' | 'discard' | 'return' | 'lose'],
  positions: readonly number[],
  from: number,
  to: number,
): void {
  if (from === to) return;
  out.prefixed(queue);
  out.byte(outcome);
  writeRuns(out, positions, from, to);
}

/** Like `writeSettlementGroup`, for all positions: the messages are removed for good. */
export function writeRemovals(
  out: ByteWriter,
  queue: Uint8Array,
  reason: LeaveReason,
  positions: readonly number[],
): void {
  if (reason === 'dropped')
    return writeSettlementGroup(out, queue, outcomeCode.discard, positions, 0, positions.length);
  if (positions.length === 0) return;
  out.prefixed(queue);
  out.byte(outcomeCode.remove);
  out.byte(leaveReasons.indexOf(reason));
  writeRuns(out, positions, 0, positions.length);
}

/**
 * Like `writeSettlementGroup`, for all positions: the messages must not be delivered before `notBeforeMs`, in
 * milliseconds since the epoch.
 */
export function writeDelays(
  out: ByteWriter,
  queue: Uint8Array,
  notBeforeMs: number,
  positions: readonly number[],
  outcome: 'delay' | 'postpone' = 'delay',
): void {
  if (positions.length === 0) return;
  out.prefixed(queue);
  out.byte(outcomeCode[outcome]);
  out.number(notBeforeMs);
  writeRuns(out, positions, 0, positions.length);
}

/** Like `writeSettlementGroup`, for all positions: the messages go to the queue `to`. */
export function writeDeadLetters(
  out: ByteWriter,
  queue: Uint8Array,
  to: Uint8Array,
  reason: string,
  positions: readonly number[],
  outcome: 'dead-letter' | 'expire' = 'dead-letter',
): void {
  if (positions.length === 0) return;
  out.prefixed(queue);
  out.byte(outcomeCode[outcome]);
  out.prefixed(to);
  out.prefixed(encodeText(reason));
  writeRuns(out, positions, 0, positions.length);
}

/** Writes the positions with indexes from `from` to `to` (exclusive) in the format of `writeSettlementGroup`. */
export function writeRuns(out: ByteWriter, positions: readonly number[], from: number, to: number): void {
  let runs = 1;
  for (let i = from + 1; i < to; i++) if (positions[i] !== positions[i - 1]! + 1) runs++;
  out.number(runs);
  let previous = 0;
  for (let i = from; i < to;) {
    const first = positions[i]!;
    let next = i + 1;
    while (next < to && positions[next] === first + (next - i)) next++;
    out.signed(first - previous);
    out.number(next - i - 1);
    previous = first + (next - i) - 1;
    i = next;
  }
}

/** The delivery history of an imported message. */
export interface ImportedHistory {
  /** Index of the transaction part that contains the message, from 0. */
  readonly part: number;
  readonly count: number;
  readonly isRedelivered?: boolean;
  readonly deadLetter: { readonly reason: string; readonly originalDestination: string } | null;
}

/**
 * Ends an import: the previous `parts` become messages, all or none. `pasts` lists those with a delivery history,
 * ordered by part. `order` makes it a `localImportEnd`: a `ReconciliationOrder` or `ImportOmissions` as JSON, or empty.
 */
export function writeImportEnd(
  out: ByteWriter,
  parts: number,
  pasts: Iterable<ImportedHistory>,
  order: string | null = null,
): void {
  out.byte(commandVersion);
  out.byte(order === null ? commandType.importEnd : commandType.localImportEnd);
  out.number(parts);
  if (order !== null) out.prefixed(encodeText(order));
  let next = 0;
  for (const { part, count, isRedelivered = false, deadLetter } of pasts) {
    out.number(part - next);
    next = part + 1;
    out.number(count);
    out.byte((deadLetter === null ? 0 : importedFlag.deadLetter) | (isRedelivered ? importedFlag.redelivered : 0));
    if (deadLetter === null) continue;
    out.prefixed(encodeText(deadLetter.reason));
    out.prefixed(encodeText(deadLetter.originalDestination));
  }
}

/**
 * Builds the command that removes messages from their queue, even if consumers hold them. Missing messages are ignored.
 */
export function discardCommand(queue: string, positions: readonly number[], reason: LeaveReason): Uint8Array {
  const out = new ByteWriter(0);
  writeSettleHead(out);
  writeRemovals(out, encodeText(queue), reason, positions);
  return out.view(0, out.length);
}

/**
 * Replaces a lost or abandoned entry in a repaired log. The entry may have belonged to any sequence, so each sequence
 * may continue after a gap. It may also have belonged to any incomplete transaction, so all of these are dropped.
 */
export const lostCommand: Uint8Array = Uint8Array.of(commandVersion, commandType.lost);
