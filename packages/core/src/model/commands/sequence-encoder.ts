import { encodeText } from '@lockstep/kernel';
import { refusalNumbers } from '../refusals.ts';
import type { Refusal } from '../requests.ts';
import type { ByteWriter } from './byte-writer.ts';
import { commandType, commandVersion } from './format.ts';
import type { SequencedType } from './format.ts';

/**
 * Opens a proposal sequence for a node's process. The command's position becomes the sequence's epoch. `run`: the
 * random id of the process.
 */
export function writeOpenSequence(out: ByteWriter, node: string, run: string): void {
  out.byte(commandVersion);
  out.byte(commandType.openSequence);
  out.prefixed(encodeText(node));
  out.prefixed(encodeText(run));
}

/**
 * Writes the head of a `sequenced` command. The fields of the inner command follow without its version and type
 * (`writeStoredMessage`, `writeSettlementGroup`; for an end, first the number of parts).
 */
export function writeSequencedHead(out: ByteWriter, epoch: number, number: number, inner: SequencedType): void {
  out.byte(commandVersion);
  out.byte(commandType.sequenced);
  out.number(epoch);
  out.number(number);
  out.byte(inner);
}

/** Numbers of a sequence that are complete and have no effect. */
export interface RefusedNumbers {
  readonly epoch: number;
  readonly number: number;
  readonly through: number;
  readonly session: number;
  /** See `NodeMessage`. */
  readonly lastCompleted: number;
}

export function writeRefusedNumbers(out: ByteWriter, refused: RefusedNumbers, refusal: Refusal): void {
  const { epoch, number, through, session, lastCompleted } = refused;
  out.byte(commandVersion);
  out.byte(commandType.refuse);
  out.number(epoch);
  out.number(number);
  out.number(through);
  out.number(session);
  out.number(lastCompleted);
  out.byte(refusalNumbers[refusal.code]);
  out.raw(encodeText(refusal.message));
}

/** Notes that the sequence's node may hold messages of these queues, or (`on` false) no longer does. */
export function writeRegistrations(out: ByteWriter, epoch: number, on: boolean, queues: readonly Uint8Array[]): void {
  out.byte(commandVersion);
  out.byte(commandType.register);
  out.number(epoch);
  out.byte(on ? 1 : 0);
  for (const queue of queues) out.prefixed(queue);
}

/**
 * Writes the rest of a `temporary` command after its type: an owner of temporary queues has connected or (`on` false)
 * disconnected.
 */
export function writeTemporaryOwner(out: ByteWriter, on: boolean, owner: Uint8Array): void {
  out.byte(on ? 1 : 0);
  out.raw(owner);
}

/** A position in the queue with that name. */
export interface QueuePosition {
  readonly queue: Uint8Array;
  readonly position: number;
}

/** The most queues in a list of `QueuePosition`. With the longest names, it then has about 256 KiB. */
export const queuePositionsMax = 500;

/**
 * A node holds only messages below these positions: one position for each listed queue, and one for all other queues.
 */
export interface HeldBelow {
  readonly inQueues: readonly QueuePosition[];
  readonly inOthers: number;
}

/**
 * Returns the messages that the sequence's node holds to their queues. `gone`: its process has ended, and so its clients
 * are disconnected.
 */
export function writeLeaseExpiry(
  out: ByteWriter,
  epoch: number,
  gone: boolean,
  heldBelow: HeldBelow | null = null,
): void {
  out.byte(commandVersion);
  out.byte(commandType.expireLease);
  out.number(epoch);
  out.byte(gone ? 1 : 0);
  if (heldBelow === null) return;
  out.number(heldBelow.inOthers);
  writeQueuePositions(out, heldBelow.inQueues);
}

/**
 * Raises the `Queue.rangeStart` of queues; without `starts`, that of each registered queue to its end. The first such
 * entry sets `DispatchRange.messages` to `rangeMessages`.
 */
export function writeRangeStarts(out: ByteWriter, rangeMessages: number, starts: readonly QueuePosition[]): void {
  out.byte(commandVersion);
  out.byte(commandType.rangeStarts);
  out.number(rangeMessages);
  writeQueuePositions(out, starts);
}

function writeQueuePositions(out: ByteWriter, list: readonly QueuePosition[]): void {
  for (const { queue, position } of list) {
    out.prefixed(queue);
    out.number(position);
  }
}
