import { scheduleQueue } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { MessageAttributes, MessageSchedule } from '../../model/attributes.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { inspectCommand } from '../../model/commands/inspect.ts';
import { writeScheduleRun, writeSchedulePostponement } from '../../model/commands/schedule.ts';
import type { Message } from '../../model/effects.ts';
import { readMessage } from '../../model/read-message.ts';
import { isTimeZone } from '../../schedule/time-zone.ts';
import { repeatForever, firstRun, followsClock } from '../../schedule/turns.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../messages/master-record-reader.ts';
import type { MasterContext } from '../master-context.ts';
import type { TaskSteps, Wait } from '../scheduler.ts';
import { noHolder } from '../dispatch/message-holder.ts';

/** The broker's time was `fromMs` and was set to `fromMs + byMs`. */
export interface TimeChange {
  readonly fromMs: number;
  readonly byMs: number;
  /**
   * The log positions of the schedules that the correction has created. These schedules are dated by the new clock
   * already.
   */
  readonly created: Set<number>;
}

/** The correction of the messages at the log positions from `first` to `through`. */
export interface TimeStep extends TimeChange {
  readonly first: number;
  readonly through: number;
  /** A message that is delayed until after this time was dated by the old clock. */
  readonly oldAfterMs: number;
}

/** Whether the message at that position, which is delayed until `notBeforeMs`, needs the correction. */
export function waitsByOldTime({ oldAfterMs, created }: TimeStep, position: number, notBeforeMs: number): boolean {
  return notBeforeMs > oldAfterMs && !created.has(position);
}

/** A message or schedule that was dated by the old clock, and cannot be corrected while it is held. */
export interface HeldMessage {
  readonly queue: string;
  readonly position: LogPosition;
  readonly notBeforeMs: number;
}

/** The log does not accept commands, a record is being read, or a node has yet to report its clients' messages. */
export const retryLater: Wait = { waitMs: 200 };

/** Limits of one read of records: the number of schedules, and their size. */
const schedulesPerRead = 256;
const bytesPerRead = 8 * 1024 * 1024;

/**
 * Corrects schedules after the broker's time was set, as if the time had always been right. A schedule that
 * `followsClock` is due at its next time from now. Any other schedule keeps its remaining delay.
 *
 * The number of past runs is not stored, but follows from a schedule's times. A repeating schedule is therefore
 * replaced by a new one with the remaining repetitions.
 *
 * For example, a schedule runs ten times, once an hour. After four runs, with 20 minutes to go until the fifth, the
 * time is set back by a day. The replacement is due in 20 minutes by the new clock, and has the six remaining runs.
 */
export class ScheduleCorrection {
  readonly #context: MasterContext;
  readonly #records: MasterRecordReader;

  constructor(context: MasterContext) {
    this.#context = context;
    this.#records = new MasterRecordReader(context.options.records);
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
  }

  /**
   * Corrects the schedules of the queue. A schedule whose run is in progress cannot be corrected yet, and is added to
   * `held`.
   */
  *steps(queue: string, step: TimeStep, held: HeldMessage[]): TaskSteps {
    for (let from = step.first; ;) {
      const schedulePositions = this.#find(queue, from, step);
      if (schedulePositions.length === 0) return;
      this.#records.request(schedulePositions);
      for (const schedulePosition of schedulePositions) {
        while (!this.correct(queue, schedulePosition, step, held)) yield retryLater;
        yield 1;
      }
      from = schedulePositions.at(-1)! + 1;
    }
  }

  #find(queue: string, from: number, step: TimeStep): readonly LogPosition[] {
    const list = this.#context.state.queues.get(queue)?.list;
    const schedulePositions: LogPosition[] = [];
    let bytes = 0;
    for (
      let next = from;
      schedulePositions.length < schedulesPerRead && list?.findFrom(next) === true;
      next = list.position + 1
    ) {
      if (list.position > step.through || bytes >= bytesPerRead) break;
      if (!waitsByOldTime(step, list.position, list.notBeforeMs)) continue;
      schedulePositions.push(list.position);
      bytes += list.size;
    }
    return schedulePositions;
  }

  /**
   * Corrects one schedule. False: the schedule's record must be read first, or the log does not accept commands at
   * present.
   */
  correct(queue: string, schedulePosition: LogPosition, change: TimeChange, held: HeldMessage[]): boolean {
    const { state, dispatcher, proposer } = this.#context;
    const list = state.queues.get(queue)?.list;
    if (list?.find(schedulePosition) !== true) return true;
    const dueMs = list.notBeforeMs;
    if (list.holder !== noHolder) {
      held.push({ queue, position: schedulePosition, notBeforeMs: dueMs });
      return true;
    }
    const record = this.#records.take(schedulePosition);
    if (record === recordNotRead) {
      this.#records.request([schedulePosition]);
      return false;
    }
    const command =
      record === recordUnreadable
        ? postponed(schedulePosition, dueMs + change.byMs)
        : this.#command(schedulePosition, record, dueMs, change);
    // Like a run, the correction settles the schedule, so that it does not run or get removed at the same time.
    if (!dispatcher.startSettlement(null, queue, schedulePosition)) return true;
    const position = proposer.propose([command]);
    if (position === null) dispatcher.cancelSettlement(queue, schedulePosition);
    else change.created.add(position);
    return position !== null;
  }

  /** Returns the command that gives the schedule its corrected time, or replaces it. */
  #command(schedulePosition: LogPosition, record: Uint8Array, dueMs: number, { fromMs, byMs }: TimeChange): Uint8Array {
    const nowMs = this.#context.now();
    const message = readMessage(record, { position: schedulePosition, destination: scheduleQueue, deadLetter: null });
    const schedule = message.attributes?.schedule ?? null;
    // This node cannot compute the schedule's times, so its due time only moves with the clock.
    if (schedule === null || !isTimeZone(schedule.named?.zone ?? '')) return postponed(schedulePosition, dueMs + byMs);
    const { cron, delayMs, periodMs, repeat } = schedule;
    if (followsClock(schedule)) return postponed(schedulePosition, firstRun(schedule, nowMs));
    // A schedule that runs once has no count of runs to preserve.
    if (periodMs === 0 || repeat === 0) return postponed(schedulePosition, dueMs + byMs);
    // The runs so far: the number of periods between the first due time and the present one.
    const done = Math.round((dueMs - message.timestampMs - delayMs) / periodMs);
    const remaining = repeat === repeatForever ? repeatForever : Math.max(0, repeat - done);
    const leftMs = Math.max(0, dueMs - fromMs);
    const attributes = withSchedule(message, { cron, delayMs: leftMs, periodMs, repeat: remaining }, nowMs);
    const out = new ByteWriter(0);
    const destination = this.#context.names.bytesOf(inspectCommand(record)?.queue ?? '');
    // A last run (`nextMs` 0) ends the old schedule, and its message is the new schedule.
    writeScheduleRun(out, { schedulePosition, nextMs: 0 }, destination, nowMs, message, attributes);
    return out.view(0, out.length);
  }
}

function postponed(schedulePosition: number, nextMs: number): Uint8Array {
  const out = new ByteWriter(0);
  writeSchedulePostponement(out, { schedulePosition, nextMs });
  return out.view(0, out.length);
}

/** Returns the message's attributes with another `schedule`, as if it were sent now. Its runs keep their lifetime. */
function withSchedule(
  { attributes, timestampMs }: Message,
  schedule: MessageSchedule,
  nowMs: number,
): MessageAttributes {
  const { expiresAtMs, schedule: before } = attributes!;
  const lifeMs = expiresAtMs - timestampMs - before!.delayMs;
  return {
    ...attributes!,
    schedule,
    duplicateId: '',
    expiresAtMs: expiresAtMs === 0 ? 0 : nowMs + schedule.delayMs + lifeMs,
  };
}
