import { isScheduleQueue } from '@lockstep/kernel';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeDelays, writeSettleHead } from '../../model/commands/encoder.ts';
import { priorityMax } from '../../model/attributes.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { retryLater, waitsByOldTime } from '../schedules/schedule-correction.ts';
import type { ScheduleCorrection, HeldMessage, TimeChange, TimeStep } from '../schedules/schedule-correction.ts';
import type { MasterContext } from '../master-context.ts';
import type { Pace, TaskSteps, Wait } from '../scheduler.ts';
import type { ExpiryCorrection } from './expiry-correction.ts';
import { noHolder } from '../dispatch/message-holder.ts';

/** A step costs 1. It corrects one schedule, or examines up to `messagesPerStep` messages. */
const pace: Pace = { costPerSlice: 32, pauseMs: 1 };
const messagesPerStep = 256;
const awaitCommit: Wait = { waitMs: 5 };
/** For this long after the time was set back, other nodes may use the old time for new messages. */
const clockUpdateMs = 1000;

/** The parts of the master that correct what needs a message's record. */
export interface RecordCorrections {
  readonly scheduleCorrection: ScheduleCorrection;
  readonly expiryCorrection: ExpiryCorrection;
}

/**
 * Corrects delayed messages after the broker's time was set, so that their remaining delay stays the same. The due
 * times of these messages are in the log, so each correction needs an entry. Each message is given a new time as if a
 * consumer had postponed it, which counts no delivery. If the master changes in the meantime, the
 * remaining messages keep their old times.
 */
export class TimeCorrection {
  readonly #context: MasterContext;
  readonly #scheduleCorrection: ScheduleCorrection;
  readonly #expiryCorrection: ExpiryCorrection;
  #isRunning = false;

  constructor(context: MasterContext, { scheduleCorrection, expiryCorrection }: RecordCorrections) {
    this.#expiryCorrection = expiryCorrection;
    this.#scheduleCorrection = scheduleCorrection;
    this.#context = context;
  }

  /** True from `start` until all messages are corrected, apart from those that consumers hold. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The broker's time was `fromMs`, and has been changed by `byMs`. */
  start(fromMs: number, byMs: number): void {
    this.#isRunning = true;
    this.#context.scheduler.run(this.#steps({ fromMs, byMs, created: new Set() }), pace);
  }

  /**
   * Corrects all messages that nobody holds, and then each of the `held` ones as soon as its consumer has let it go.
   */
  *#steps(change: TimeChange): TaskSteps {
    const through = this.#context.proposer.position;
    let held: HeldMessage[] = [];
    if (change.byMs < 0) yield* this.#stepsBack(change, through, held);
    else yield* this.#stepsOfAll({ ...change, first: 0, through, oldAfterMs: change.fromMs }, held);
    this.#isRunning = false;
    while (held.length > 0) {
      yield retryLater;
      const stillHeld: HeldMessage[] = [];
      for (const [i, message] of held.entries()) {
        if (!this.#correctReleased(message, change, stillHeld)) stillHeld.push(message);
        if (i % messagesPerStep === 0) yield 1;
      }
      held = stillHeld;
    }
  }

  /**
   * Corrects a time that was set back, in two passes: the messages up to `setAt`, the end of the log at that moment,
   * and then those that other nodes have dated before they learned the new time.
   */
  *#stepsBack(change: TimeChange, setAt: number, held: HeldMessage[]): TaskSteps {
    const { state, timers, proposer, now } = this.#context;
    const { fromMs, byMs } = change;
    // The end of the second pass; 0: `clockUpdateMs` has not passed yet.
    const late = { through: 0, endMs: 0 };
    timers.after(clockUpdateMs, () => {
      late.through = Math.max(proposer.position, setAt + 1);
      late.endMs = now();
    });
    // The new time enters the log first. Otherwise, if all nodes restarted now, the next master would find the time set
    // back again, and would correct the same messages a second time.
    while (state.mastershipStart.position <= setAt) yield awaitCommit;
    // After the time was set back, even a message that was already due would wait again, so such a message is corrected
    // too.
    yield* this.#stepsOfAll({ ...change, first: 0, through: setAt, oldAfterMs: fromMs + byMs }, held);
    while (late.through === 0 || state.applied < late.through) yield retryLater;
    yield* this.#stepsOfAll({ ...change, first: setAt + 1, through: late.through, oldAfterMs: fromMs }, held);
    // The expiries come last, because reading all their records can take long.
    yield* this.#expiryCorrection.steps({ byMs, first: 0, through: setAt, oldAfterMs: fromMs + byMs });
    // A node that has the new time can be a little ahead of the master.
    const oldAfterMs = late.endMs + clockUpdateMs;
    yield* this.#expiryCorrection.steps({ byMs, first: setAt + 1, through: late.through, oldAfterMs });
  }

  *#stepsOfAll(step: TimeStep, held: HeldMessage[]): TaskSteps {
    const { state, dispatcher } = this.#context;
    for (const queue of [...state.queues.values()]) {
      while (!dispatcher.canDispatch(queue.name)) yield retryLater;
      if (isScheduleQueue(queue.name)) yield* this.#scheduleCorrection.steps(queue.name, step, held);
      else
        for (let priority = priorityMax; priority >= 0; priority--)
          if (queue.list.has(priority)) yield* this.#stepsOf(queue, priority, step, held);
      yield 1;
    }
  }

  /**
   * Corrects a message that a consumer held during the first pass. False: the call must be repeated later. A schedule
   * that is still running is added to `held`.
   */
  #correctReleased({ queue, position, notBeforeMs }: HeldMessage, change: TimeChange, held: HeldMessage[]): boolean {
    const { state, now } = this.#context;
    if (isScheduleQueue(queue))
      return this.#scheduleCorrection.correct(queue, position, { ...change, fromMs: now() - change.byMs }, held);
    const list = state.queues.get(queue)?.list;
    // If the consumer has meanwhile returned the message with a delay, the message is already dated by the new clock.
    if (list?.find(position) !== true || list.notBeforeMs !== notBeforeMs) return true;
    return list.holder === noHolder && this.#delay(queue, new Map([[notBeforeMs + change.byMs, [position]]]));
  }

  *#stepsOf({ name, list }: Queue, priority: number, step: TimeStep, held: HeldMessage[]): TaskSteps {
    for (let next = step.first; next !== Infinity;) {
      const waiting = new Map<number, number[]>();
      const from = next;
      next = Infinity;
      for (let seen = 0, at = from; list.findFromOf(priority, at); at = list.position + 1) {
        const { notBeforeMs, position } = list;
        if (position > step.through) break;
        if (seen++ === messagesPerStep) {
          next = at;
          break;
        }
        if (!waitsByOldTime(step, position, notBeforeMs)) continue;
        if (list.holder !== noHolder) {
          held.push({ queue: name, position, notBeforeMs });
          continue;
        }
        const untilMs = notBeforeMs + step.byMs;
        waiting.getOrInsert(untilMs, []).push(position);
      }
      while (!this.#delay(name, waiting)) yield retryLater;
      yield 1;
    }
  }

  /**
   * Proposes the new due times. `waiting`: the positions for each such time. False: the log does not accept commands at
   * present, and nothing has changed.
   */
  #delay(queue: string, waiting: ReadonlyMap<number, readonly number[]>): boolean {
    const { names, proposer, dispatcher } = this.#context;
    const delayed: number[] = [];
    const out = new ByteWriter(0);
    writeSettleHead(out);
    for (const [untilMs, positions] of waiting) {
      const settling = positions.filter((position) => dispatcher.startSettlement(null, queue, position));
      delayed.push(...settling);
      writeDelays(out, names.bytesOf(queue), untilMs, settling, 'postpone');
    }
    if (delayed.length === 0 || proposer.propose([out.view(0, out.length)]) !== null) return true;
    for (const position of delayed) dispatcher.cancelSettlement(queue, position);
    return false;
  }
}
