import type { MessageAttributes } from '../attributes.ts';
import type { NewMessage } from '../requests.ts';
import type { ByteWriter } from './byte-writer.ts';
import { writeStoredMessage } from './encoder.ts';
import { commandType, commandVersion } from './format.ts';

/** A run of a schedule. The same entry stores the next due time; 0: the schedule has ended. */
export interface ScheduleRun {
  /** Log position of the schedule. */
  readonly schedulePosition: number;
  readonly nextMs: number;
}

/** Writes the message of a schedule's run. */
export function writeScheduleRun(
  out: ByteWriter,
  { schedulePosition, nextMs }: ScheduleRun,
  destination: Uint8Array,
  timestampMs: number,
  message: NewMessage,
  attributes: MessageAttributes | null,
): void {
  out.byte(commandVersion);
  out.byte(commandType.fire);
  out.number(schedulePosition);
  out.number(nextMs);
  out.byte(commandType.enqueue);
  writeStoredMessage(out, destination, timestampMs, message, attributes);
}

/** Writes the next due time of a schedule without sending its message. */
export function writeSchedulePostponement(out: ByteWriter, { schedulePosition, nextMs }: ScheduleRun): void {
  out.byte(commandVersion);
  out.byte(commandType.postpone);
  out.number(schedulePosition);
  out.number(nextMs);
}
