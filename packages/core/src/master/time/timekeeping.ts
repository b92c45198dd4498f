import type { MastershipGap } from '../../time/broker-time.ts';
import type { Cancel } from '../../time/timers.ts';
import type { EdgeConnection } from '../nodes/edge-connection.ts';
import { TimeCorrection } from './time-correction.ts';
import type { RecordCorrections } from './time-correction.ts';
import { TimeBroadcast } from './time-broadcast.ts';
import type { MasterContext } from '../master-context.ts';

/**
 * Keeps the master's view of the broker's time, which is not the wall clock of any node (ADR 0014). It sends that time
 * to the other nodes, and deals with the two events that break its flow: an outage of the whole broker, and an
 * operator who sets the time. Neither may count as idle time, age a duplicate id, or change the delay of a message.
 */
export class Timekeeping {
  readonly #broadcast: TimeBroadcast;
  readonly #correction: TimeCorrection;
  readonly #context: MasterContext;
  /** Total of all changes by which the time was set, milliseconds. */
  #offsetMs = 0;
  #idleFromMs = 0;
  /**
   * The log needs another *start entry*, the entry with which a mastership begins. It holds the broker's time and the
   * age limit of duplicate ids, and one of these has changed.
   */
  #mustLogStart = false;
  /** Cancels the timer that ends the longer window for duplicates. */
  #cancelWindowEnd: Cancel | null = null;

  /**
   * The last argument describes the time since the previous mastership: by how much the broker's time has gone back,
   * and for how long the whole broker was down.
   */
  constructor(context: MasterContext, corrections: RecordCorrections, { wentBackMs, outageMs }: MastershipGap) {
    this.#context = context;
    this.#broadcast = new TimeBroadcast(context);
    this.#correction = new TimeCorrection(context, corrections);
    this.#inheritDuplicateWindow(outageMs);
    if (wentBackMs + outageMs > 0) this.#handleGap(wentBackMs + outageMs);
    if (wentBackMs > 0) this.#correction.start(this.#context.now() + wentBackMs, -wentBackMs);
  }

  /** Returns the time for a node that attaches. The node is sent the time periodically from then on. */
  addNode(connection: EdgeConnection): number {
    return this.#broadcast.addNode(connection);
  }

  /** When the mastership started. */
  get beganMs(): number {
    return (this.#context.starts.beganMs ?? 0) + this.#offsetMs;
  }

  /** The mastership has not started, or messages are still being corrected after the time was set. */
  get isAdjusting(): boolean {
    return this.#context.starts.beganMs === null || this.#mustLogStart || this.#correction.isRunning;
  }

  /** The broker's time as if it had never been set during this mastership. */
  get steadyMs(): number {
    return this.#context.now() - this.#offsetMs;
  }

  /** Handles a change of the broker's time, which was `fromMs` before. */
  handleTimeSet(fromMs: number): void {
    const byMs = this.#context.now() - fromMs;
    this.#offsetMs += byMs;
    this.#mustLogStart = true;
    this.#context.scheduler.wake(this);
    this.#handleGap(Math.abs(byMs));
    this.#broadcast.broadcast();
    this.#correction.start(fromMs, byMs);
  }

  /**
   * No idle time of a binding begins before this time. It is the end of the last outage of the broker, or the moment at
   * which the broker's time was last set.
   */
  get idleFromMs(): number {
    return this.#idleFromMs;
  }

  /**
   * Handles `ms` of the broker's time in which clients could do nothing: an outage, or a jump of the clock. That period
   * counts neither as idle time nor towards the age of duplicate ids. A client that has to repeat a message does so
   * soon after the gap, so the ids need the longer age only for a while.
   */
  #handleGap(ms: number): void {
    this.#idleFromMs = this.#context.now();
    this.#extendDuplicateWindow(ms);
  }

  /**
   * The master often changes again soon after an outage, while the other nodes return. If the previous master had
   * extended the window for duplicates and could not end the extension, this master continues it.
   */
  #inheritDuplicateWindow(outageMs: number): void {
    const { state, options, now } = this.#context;
    const extensionMs = state.duplicateIds.limits.ageMs - options.duplicateAgeMs;
    const inForceMs = now() - outageMs - state.mastershipStart.wallMs;
    if (extensionMs > 0 && inForceMs < options.duplicateAgeMs) this.#extendDuplicateWindow(extensionMs);
  }

  /** For the next `duplicates.age`, duplicate ids count as used even if they are up to `ms` older than that age. */
  #extendDuplicateWindow(ms: number): void {
    this.#context.starts.extraAgeMs += ms;
    this.#cancelWindowEnd?.();
    this.#cancelWindowEnd = this.#context.timers.after(this.#context.options.duplicateAgeMs, () => {
      this.#context.starts.extraAgeMs = 0;
      this.#mustLogStart = true;
      this.#context.scheduler.wake(this);
    });
  }

  get hasWork(): boolean {
    return this.#mustLogStart;
  }

  flush(): void {
    if (this.#mustLogStart) this.#mustLogStart = this.#context.starts.propose(this.#context.now()) === null;
  }
}
