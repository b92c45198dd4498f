import { isJobQueue } from '@lockstep/kernel';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeDelays, writeSettleHead } from '../model/commands/encoder.ts';
import { priorityMax } from '../model/attributes.ts';
import type { Queue } from '../state/queue.ts';
import { waitsByOldTime } from './job-correction.ts';
import type { JobCorrection, CorrectionSteps, HeldMessage, TimeStep } from './job-correction.ts';
import type { MasterContext } from './master-context.ts';

/** Steps between two pauses, which let other work run, and messages examined in one step. */
const stepsPerRun = 32;
const messagesPerStep = 256;
const pauseMs = 1;
/** Retry delay when the log does not accept commands, or a node has yet to report its clients' messages. */
const retryMs = 200;
/** Delay after the time was set back: until then, other nodes may use the old time for new messages. */
const clockUpdateMs = 1000;

/**
 * Corrects delayed messages after the broker's time was set, so that their remaining delay stays the same. Their times
 * are in the log. Each message is therefore given a new time as if a consumer had returned it with that delay, which
 * counts one more delivery. If the master changes in the meantime, the remaining messages keep their old times.
 */
export class TimeCorrection {
  readonly #context: MasterContext;
  readonly #jobs: JobCorrection;
  #isRunning = false;

  constructor(context: MasterContext, jobs: JobCorrection) {
    this.#jobs = jobs;
    this.#context = context;
  }

  /** True until all messages are corrected that no consumer holds. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  start(fromMs: number, byMs: number): void {
    const { timers, proposer } = this.#context;
    const setAt = proposer.position;
    this.#isRunning = true;
    const begin = (): void => this.#run(this.#steps({ fromMs, byMs, setAt, through: proposer.position }));
    if (byMs < 0) timers.after(clockUpdateMs, begin);
    else begin();
  }

  #run(steps: CorrectionSteps): void {
    for (let i = 0; i < stepsPerRun; i++) {
      const { done, value } = steps.next();
      if (done === true) return;
      if (value === 'later') return void this.#context.timers.after(retryMs, () => this.#run(steps));
    }
    this.#context.timers.after(pauseMs, () => this.#run(steps));
  }

  *#steps(step: TimeStep): CorrectionSteps {
    const { state, attachments } = this.#context;
    let held: HeldMessage[] = [];
    for (const queue of [...state.queues.values()]) {
      while (!attachments.canDispatch(queue.name)) yield 'later';
      if (isJobQueue(queue.name)) yield* this.#jobs.steps(queue.name, step, held);
      else
        for (let priority = priorityMax; priority >= 0; priority--)
          if (queue.list.has(priority)) yield* this.#stepsOf(queue, priority, step, held);
      yield 'on';
    }
    this.#isRunning = false;
    while (held.length > 0) {
      yield 'later';
      const stillHeld: HeldMessage[] = [];
      for (const [i, message] of held.entries()) {
        if (!this.#correctReleased(message, step, stillHeld)) stillHeld.push(message);
        if (i % messagesPerStep === 0) yield 'on';
      }
      held = stillHeld;
    }
  }

  /** False: it must be tried again. A job that is still running is added to `held`. */
  #correctReleased({ queue, position, notBeforeMs }: HeldMessage, step: TimeStep, held: HeldMessage[]): boolean {
    const { state, now } = this.#context;
    if (isJobQueue(queue)) return this.#jobs.correct(queue, position, { ...step, fromMs: now() - step.byMs }, held);
    const list = state.queues.get(queue)?.list;
    // A message that was returned with a delay has the new time.
    if (list?.find(position) !== true || list.notBeforeMs !== notBeforeMs) return true;
    return list.holder === 0 && this.#delay(queue, new Map([[notBeforeMs + step.byMs, [position]]]));
  }

  *#stepsOf({ name, list }: Queue, priority: number, step: TimeStep, held: HeldMessage[]): CorrectionSteps {
    for (let next = 0; next !== Infinity;) {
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
        if (list.holder !== 0) {
          held.push({ queue: name, position, notBeforeMs });
          continue;
        }
        const untilMs = notBeforeMs + step.byMs;
        const others = waiting.get(untilMs);
        if (others === undefined) waiting.set(untilMs, [position]);
        else others.push(position);
      }
      while (!this.#delay(name, waiting)) yield 'later';
      yield 'on';
    }
  }

  /** False: the log does not accept commands at present, and nothing has changed. */
  #delay(queue: string, waiting: ReadonlyMap<number, readonly number[]>): boolean {
    const { names, proposer, dispatcher } = this.#context;
    const delayed: number[] = [];
    const out = new ByteWriter(0);
    writeSettleHead(out);
    for (const [untilMs, positions] of waiting) {
      const settling = positions.filter((position) => dispatcher.startSettlement(null, queue, position));
      delayed.push(...settling);
      writeDelays(out, names.bytesOf(queue), untilMs, settling);
    }
    if (delayed.length === 0 || proposer.propose([out.view(0, out.length)]) !== null) return true;
    for (const position of delayed) dispatcher.cancelSettlement(queue, position);
    return false;
  }
}
