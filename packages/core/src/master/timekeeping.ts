import type { LogPosition, TurnList } from '@lockstep/kernel';
import type { DispatchConsumer } from './dispatch/queue-dispatch.ts';
import type { MastershipGap } from '../time/broker-time.ts';
import type { Timers } from '../time/timers.ts';
import { Expiry } from './expiry.ts';
import type { ExpiryPorts } from './expiry.ts';
import { JobCorrection } from './job-correction.ts';
import { Schedules } from './schedules.ts';
import type { SchedulesPorts } from './schedules.ts';
import type { Proposer } from './proposer.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { MastershipStarts } from './mastership-starts.ts';
import type { SettlementWriter } from './settlement-writer.ts';
import { TimeCorrection } from './time-correction.ts';
import type { TimeCorrectionPorts } from './time-correction.ts';
import { TimeBroadcast } from './time-broadcast.ts';
import type { TimeBroadcastPorts } from './time-broadcast.ts';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeSettleHead } from '../model/commands/encoder.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { SettlementGroup } from '../stream/messages.ts';

type CorrectionPorts = Pick<TimeCorrectionPorts, 'canDispatch'>;

export interface TimekeepingPorts extends ExpiryPorts, SchedulesPorts, TimeBroadcastPorts, CorrectionPorts {
  readonly proposer: Proposer;
  readonly starts: MastershipStarts;
  /** See `MastershipPorts`. */
  readonly gap: MastershipGap;
  /** See `BrokerOptions`. */
  readonly duplicateAgeMs: number;
  readonly writer: SettlementWriter;
}

/**
 * Runs the time-dependent work of a mastership: expiry, `ack-timeout` and scheduled jobs. It also corrects times after
 * the broker's time was set.
 */
export class Timekeeping {
  readonly expiry: Expiry;
  readonly #overdue: AckTimeoutExpiry;
  readonly schedules: Schedules;
  readonly #broadcast: TimeBroadcast;
  readonly #jobs: JobCorrection;
  readonly #correction: TimeCorrection;
  readonly #starts: MastershipStarts;
  readonly #now: () => number;
  /** Total of all changes by which the time was set, milliseconds. */
  #offsetMs = 0;
  readonly #timers: Timers;
  readonly #turns: TurnList<boolean>;
  readonly #duplicateAgeMs: number;
  #idleFromMs = 0;
  /** The log has yet to record the changed time. */
  #mustLogStart = false;

  constructor(ports: TimekeepingPorts) {
    this.expiry = new Expiry(ports);
    this.#overdue = new AckTimeoutExpiry(ports.dispatcher, ports.writer, ports.proposer);
    this.schedules = new Schedules(ports);
    this.#broadcast = new TimeBroadcast(ports);
    this.#starts = ports.starts;
    this.#now = ports.now;
    this.#jobs = new JobCorrection(ports);
    this.#correction = new TimeCorrection({ ...ports, jobs: this.#jobs });
    this.#duplicateAgeMs = ports.duplicateAgeMs;
    this.#timers = ports.timers;
    this.#turns = ports.turns;
    const { wentBackMs, outageMs } = ports.gap;
    if (wentBackMs + outageMs > 0) this.#handleGap(wentBackMs + outageMs);
    if (wentBackMs > 0) this.#correction.start(this.#now() + wentBackMs, -wentBackMs);
  }

  /** Returns the time for a node that attaches. The node is sent the time periodically from then on. */
  addNode(line: EdgeConnection): number {
    return this.#broadcast.addNode(line);
  }

  /** When the mastership started. */
  get beganMs(): number {
    return (this.#starts.beganMs ?? 0) + this.#offsetMs;
  }

  /** The mastership has not started, or messages are still being corrected after the time was set. */
  get isSettling(): boolean {
    return this.#starts.beganMs === null || this.#mustLogStart || this.#correction.isRunning;
  }

  /** The broker's time as if it had never been set during this mastership. */
  get steadyMs(): number {
    return this.#now() - this.#offsetMs;
  }

  /** Handles a change of the broker's time, which was `fromMs` before. */
  handleTimeSet(fromMs: number): void {
    const byMs = this.#now() - fromMs;
    this.#offsetMs += byMs;
    this.#mustLogStart = true;
    this.#turns.add(this);
    this.#handleGap(Math.abs(byMs));
    this.#broadcast.broadcast();
    this.#correction.start(fromMs, byMs);
  }

  /**
   * Bindings that were last used before this time count as used then. Before it, clients could not use them, or the
   * broker's time was a different one.
   */
  get idleFromMs(): number {
    return this.#idleFromMs;
  }

  /**
   * Excludes a period in which clients could do nothing from idle times and from the duplicate window. Clients that
   * send a message again do so soon.
   */
  #handleGap(ms: number): void {
    this.#idleFromMs = this.#now();
    this.#starts.extraAgeMs = ms;
    this.#timers.after(this.#duplicateAgeMs, () => {
      this.#starts.extraAgeMs = 0;
      this.#mustLogStart = true;
      this.#turns.add(this);
    });
  }

  /** Handles a consumer that may have held a message for longer than its `ack-timeout`. */
  returnOverdue(consumer: DispatchConsumer): void {
    this.#overdue.returnOverdue(consumer);
  }

  get hasWork(): boolean {
    return this.#mustLogStart;
  }

  flush(): void {
    if (this.#mustLogStart) this.#mustLogStart = this.#starts.propose(this.#now()) === null;
  }

  /** See `Mastership.recordsRead`. */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.schedules.recordsRead(positions, records);
    this.#jobs.recordsRead(positions, records);
  }
}

/**
 * Returns messages to their queue that a consumer held for longer than its `ack-timeout`. Each counts as a delivery.
 * Until such a consumer settles a message, it is served only when no other consumer has capacity.
 */
class AckTimeoutExpiry {
  readonly #dispatcher: Dispatcher;
  readonly #settlements: SettlementWriter;
  readonly #proposer: Proposer;

  constructor(dispatcher: Dispatcher, settlements: SettlementWriter, proposer: Proposer) {
    this.#dispatcher = dispatcher;
    this.#settlements = settlements;
    this.#proposer = proposer;
  }

  returnOverdue(consumer: DispatchConsumer): void {
    if (consumer.isGone) return;
    const { queue } = consumer.queue;
    const positions = consumer.findOverdue(queue.list);
    if (positions.length > 0) {
      this.#settle(consumer, { consumer: consumer.key, destination: queue.name, outcome: 'requeue', positions });
      consumer.queue.serveLast(consumer);
    }
    consumer.ackTimeout?.restartTimer();
  }

  #settle(consumer: DispatchConsumer, group: SettlementGroup): void {
    const { destination, positions } = group;
    for (const position of positions) this.#dispatcher.startSettlement(consumer, destination, position, true);
    const out = new ByteWriter(0);
    writeSettleHead(out);
    this.#settlements.write(out, group, positions, consumer);
    if (this.#proposer.propose([out.view(0, out.length)]) !== null) return;
    // The log does not accept commands at present: the ack timeout of these messages starts again.
    for (const position of positions) this.#dispatcher.cancelSettlement(destination, position);
  }
}
