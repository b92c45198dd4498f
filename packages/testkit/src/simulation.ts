import { assert } from '@lockstep/kernel';

import { EventQueue } from './event-queue.ts';
import { hashText, SimRandom } from './random.ts';

/** The process that an event belongs to. It may be paused or dead when the event is due. */
export interface EventOwner {
  readonly state: 'running' | 'paused' | 'dead';
  /** Keeps an event that became due during a pause. `again` runs it after the pause. */
  deferUntilResumed(again: () => void): void;
}

export interface ScheduledEvent {
  /** Prevents the event from running. Does nothing if it has already run. */
  cancel(): void;
}

class SimEvent implements ScheduledEvent {
  readonly at: number;
  readonly order: number;
  readonly label: string;
  readonly owner: EventOwner | null;
  run: (() => void) | null;

  constructor(at: number, order: number, label: string, owner: EventOwner | null, run: () => void) {
    this.at = at;
    this.order = order;
    this.label = label;
    this.owner = owner;
    this.run = run;
  }

  cancel(): void {
    this.run = null;
  }
}

interface TurnEndCall {
  readonly owner: EventOwner;
  readonly callback: () => void;
}

/**
 * After this number of events, the host's event loop gets a turn, so that a long simulation does not block signals and
 * pipes.
 */
const eventsPerHostTurn = 512;

const resolved = Promise.resolve();

/**
 * Calls back when the microtask queue is empty, including microtasks queued by others: Node starts its tick queue only
 * then. `nextTick` is called from a microtask, because if the caller itself runs in a tick, a further tick would run
 * before the microtasks. This function costs a tenth of a turn of the host's event loop. A whole turn is not needed,
 * since code under test waits for nothing from the host.
 */
function afterMicrotasks(next: () => void): void {
  void resolved.then(() => process.nextTick(next));
}

function microtasksDone(): Promise<void> {
  return new Promise(afterMicrotasks);
}

/**
 * The event queue of the simulation, which alone advances simulated time. After each event all promise callbacks that
 * it triggers run before the next event begins, followed by the `atTurnEnd` callbacks. Events of one process at exactly
 * the same time share a turn. The same seed and program produce the same trace.
 */
export class Simulation {
  readonly seed: number | string;
  readonly random: SimRandom;
  readonly #queue = new EventQueue<SimEvent>();
  readonly #labels = new Map<string, number>();
  #turnEnd: TurnEndCall[] = [];
  #nowMs = 0;
  #createdCount = 0;
  #ranCount = 0;
  #traceLow = 0x811c9dc5;
  #traceHigh = 0x9e3779b9;
  #isStepping = false;
  /** The phase of the current step. */
  #phase: 'between steps' | 'events' | 'end of turn' = 'between steps';
  /** The last event that ran in the current step. */
  #event: SimEvent | null = null;
  /** The owner of all events of the current step; null: several, or the world. Undefined: nothing has run yet. */
  #stepOwner: EventOwner | null | undefined = undefined;
  #nextHostTurn = eventsPerHostTurn;

  constructor(seed: number | string) {
    this.seed = seed;
    this.random = new SimRandom(seed);
  }

  /** Milliseconds since the simulation began. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of events that have run. */
  get eventCount(): number {
    return this.#ranCount;
  }

  /** The process whose events ran in the last step; null if there were several, or if they belonged to the world. */
  get stepOwner(): EventOwner | null {
    return this.#stepOwner ?? null;
  }

  /** A hash of all events so far, equal for equal runs. */
  get traceHash(): string {
    return (this.#traceHigh >>> 0).toString(16).padStart(8, '0') + (this.#traceLow >>> 0).toString(16).padStart(8, '0');
  }

  /** Adds an event to the trace. */
  note(label: string, first = 0, second = 0): void {
    let hash = this.#labels.get(label);
    if (hash === undefined) {
      hash = hashText(label);
      this.#labels.set(label, hash);
    }
    const micros = Math.floor(this.#nowMs * 1000);
    let low = Math.imul(this.#traceLow ^ hash, 0x85ebca6b) ^ micros;
    low = Math.imul((low << 13) | (low >>> 19), 0x9e3779b1) ^ first;
    let high = Math.imul(this.#traceHigh ^ low, 0xc2b2ae35) ^ second;
    high = Math.imul((high << 15) | (high >>> 17), 0x27d4eb2f);
    this.#traceLow = low ^ (high >>> 7);
    this.#traceHigh = high;
  }

  /** Schedules `run` in `delayMs` as an event of `owner` (null: of the world, which never stops). */
  schedule(delayMs: number, label: string, owner: EventOwner | null, run: () => void): ScheduledEvent {
    // Avoids building the message for each event.
    if (!(delayMs >= 0)) assert(false, `${label}: an event in the past`);
    const event = new SimEvent(this.#nowMs + delayMs, this.#createdCount++, label, owner, run);
    this.#queue.push(event);
    return event;
  }

  /** Calls back after the current event and all promise callbacks that it triggers, before the next event. */
  atTurnEnd(owner: EventOwner, callback: () => void): void {
    this.#turnEnd.push({ owner, callback });
  }

  /** Resolves after the given simulated time. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.schedule(delayMs, 'sleep', null, resolve);
    });
  }

  /** Runs the next event and everything that it triggers. Returns false if no event is left. */
  step(): Promise<boolean> {
    return this.runSteps(() => true);
  }

  /**
   * Runs steps until `done`, which is called after each step, returns true. Resolves to false if no event is left.
   * Rejects with any error from an event or `done`. All steps share one promise, so that a step has little overhead.
   */
  runSteps(done: () => boolean): Promise<boolean> {
    assert(!this.#isStepping, 'the simulation is already being run');
    this.#isStepping = true;
    return new Promise((resolve, reject) => {
      const proceed = (): void => {
        try {
          const result = this.#advance(done, proceed);
          if (result === null) return;
          this.#isStepping = false;
          resolve(result === 'done');
        } catch (error) {
          this.#isStepping = false;
          this.#phase = 'between steps';
          reject(error as Error);
        }
      };
      proceed();
    });
  }

  /**
   * Runs until a time, or until a condition that is checked after each step. Returns false if no event
   * is left, or `limitMs` of simulated time have passed, before the condition is true.
   */
  async runUntil(goal: number | (() => boolean), limitMs: number = Infinity): Promise<boolean> {
    await microtasksDone();
    if (typeof goal === 'number') {
      if (this.#isEventDueBy(goal)) await this.runSteps(() => !this.#isEventDueBy(goal));
      this.#nowMs = Math.max(this.#nowMs, goal);
      return true;
    }
    const end = this.#nowMs + limitMs;
    if (goal()) return true;
    let reached = false;
    const check = (): boolean => {
      reached = goal();
      return reached || !this.#isEventDueBy(end);
    };
    if (this.#isEventDueBy(end)) await this.runSteps(check);
    return reached || goal();
  }

  /**
   * Advances time until `work` is done, and returns its result. `work` must not step the simulation itself.
   * @throws Error if no event is left while `work` is still waiting.
   */
  async run<T>(work: () => Promise<T>): Promise<T> {
    let isOver = false;
    const settle = (): void => {
      isOver = true;
    };
    const result = work();
    result.then(settle, settle);
    await microtasksDone();
    while (!isOver) {
      if (await this.runSteps(() => isOver)) continue;
      await microtasksDone();
      if (!isOver && this.#queue.size === 0 && this.#turnEnd.length === 0) {
        throw new Error(`seed ${this.seed}: no event is left, but the work is not done`);
      }
    }
    return result;
  }

  #isEventDueBy(timeMs: number): boolean {
    if (this.#turnEnd.length > 0) return true;
    let event = this.#queue.peek();
    // Skip events that will not run. Otherwise the step for such an event would run the next event instead, which may
    // be due after the time limit.
    while (event !== undefined && (event.run === null || event.owner?.state === 'dead')) {
      this.#queue.pop();
      event = this.#queue.peek();
    }
    return event !== undefined && event.at <= timeMs;
  }

  /** The next event that can run. Skips cancelled events and those of dead or paused processes. */
  #takeNext(): SimEvent | undefined {
    for (let event = this.#queue.pop(); event !== undefined; event = this.#queue.pop()) {
      const { owner, run, label } = event;
      if (run === null || owner?.state === 'dead') continue;
      this.#nowMs = event.at;
      if (owner?.state !== 'paused') return event;
      const held = event;
      owner.deferUntilResumed(() => {
        this.schedule(0, label, owner, () => held.run?.());
      });
    }
    return undefined;
  }

  #run(event: SimEvent): void {
    this.#ranCount++;
    this.#event = event;
    this.#noteOwner(event.owner);
    this.note(event.label, event.order);
    const run = event.run;
    event.run = null;
    run?.();
  }

  /**
   * Continues until microtasks have to run, after which `proceed` is called. Otherwise returns why the run has ended.
   */
  #advance(done: () => boolean, proceed: () => void): 'done' | 'idle' | null {
    if (this.#phase === 'events' && !this.#runFollowing()) this.#phase = 'end of turn';
    if (this.#phase === 'end of turn' && !this.#endTurn()) {
      this.#phase = 'between steps';
      const isDone = done();
      this.#stepOwner = undefined;
      if (isDone) return 'done';
    }
    if (this.#phase === 'between steps') {
      if (this.#ranCount >= this.#nextHostTurn) {
        this.#nextHostTurn = this.#ranCount + eventsPerHostTurn;
        setImmediate(proceed);
        return null;
      }
      if (!this.#endTurn()) {
        const event = this.#takeNext();
        if (event === undefined) return 'idle';
        this.#phase = 'events';
        this.#run(event);
      }
    }
    afterMicrotasks(proceed);
    return null;
  }

  /** Runs another event of the current process if one is due at the same time. */
  #runFollowing(): boolean {
    const [last, following] = [this.#event, this.#queue.peek()];
    if (last === null || following === undefined) return false;
    if (following.at !== last.at || following.owner !== last.owner || last.owner?.state !== 'running') return false;
    const event = this.#takeNext();
    if (event !== undefined) this.#run(event);
    return event !== undefined;
  }

  #noteOwner(owner: EventOwner | null): void {
    if (this.#stepOwner === undefined) this.#stepOwner = owner;
    else if (this.#stepOwner !== owner) this.#stepOwner = null;
  }

  /** Runs the `atTurnEnd` callbacks. Returns false if there are none. */
  #endTurn(): boolean {
    const calls = this.#turnEnd;
    if (calls.length === 0) return false;
    this.#turnEnd = [];
    for (const { owner, callback } of calls) {
      this.#noteOwner(owner);
      if (owner.state === 'running') callback();
      else if (owner.state === 'paused') owner.deferUntilResumed(() => this.atTurnEnd(owner, callback));
    }
    return true;
  }
}
