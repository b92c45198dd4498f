import { isTopic, scheduleQueue } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { persistentAttributes, withTimestamp } from '../../model/attributes.ts';
import type { MessageAttributes } from '../../model/attributes.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { datedExpiryBit } from '../../model/dated-expiry.ts';
import { inspectCommand } from '../../model/commands/inspect.ts';
import { writeScheduleRun, writeSchedulePostponement } from '../../model/commands/schedule.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { encodeEmptyRoute, readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { ConsumerNode } from '../dispatch/consumer.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { Message } from '../../model/effects.ts';
import { readMessage } from '../../model/read-message.ts';
import { RecordCache } from '../messages/record-cache.ts';
import { isTimeZone } from '../../schedule/time-zone.ts';
import { firstRun, followsClock, nextRun } from '../../schedule/turns.ts';
import { WaitingSchedules } from './waiting-schedules.ts';
import type { MasterContext } from '../master-context.ts';

/** Limits of the schedules that run at a time. */
const runningSchedulesMax = 256;
const runningBytesMax = 16 * 1024 * 1024;
/** Retry delay when the log does not accept commands or has no capacity. */
const retryMs = 200;

interface ScheduleRun {
  /** Null: this node does not know the schedule's time zone, so the schedule waits for another master. */
  readonly command: Uint8Array | null;
  /** The schedule ends with this run, and its room is free then. */
  readonly isLast: boolean;
  /**
   * The line of `WaitingSchedules` in which the run waits if it is refused. The name is the destination and
   * `isLast`. It is the time zone if that is unknown, and empty if the command sends no message.
   */
  readonly line: string;
}

/**
 * Runs the schedules. It consumes the queue of schedules, which delivers each schedule when it is due. One log entry
 * contains both the message of a run and the next due time. No message is therefore sent twice or lost when the master
 * changes.
 *
 * A schedule passes these steps:
 *
 * 1. The dispatcher delivers it (`deliver`), and it waits in `#due`, perhaps for its record.
 * 2. `#runOf` builds the command of its run.
 * 3. If the limits admit the run, `#propose` settles the schedule with that command. Otherwise the schedule waits in
 *    `#waiting`, in a *line* with the others for its destination, and `#retry` tries again.
 */
export class Schedules implements ConsumerNode {
  /** Empty, because this consumer is not a client of a node. */
  readonly node = '';
  readonly isAttached = true;
  readonly #context: MasterContext;
  /**
   * The consumer of each queue of schedules. Each virtual host has its own such queue, so that schedules that must wait
   * hold back no other host.
   */
  readonly #consumers = new Map<string, DispatchConsumer>();
  /** The positions of the delivered schedules that have neither run nor entered a line. */
  #due: number[] = [];
  readonly #waiting = new WaitingSchedules();
  /** A timer for the next retry of `#waiting` runs. When it fires, `#isRetryDue` is true until `flush` retries. */
  #isRetrySet = false;
  #isRetryDue = false;
  /**
   * True if the last retry has run some waiting schedules. The next retry then begins as soon as its records are read,
   * and not after `retryMs`.
   */
  #isMoving = false;
  /** The records that were read from the disk, until their schedules have run or have entered a line. */
  readonly #cache = new RecordCache(runningBytesMax);
  /** The positions of the records that are being read. */
  readonly #requested = new Set<number>();

  constructor(context: MasterContext) {
    this.#context = context;
  }

  deliver(_consumer: number, position: number): void {
    this.#due.push(position);
    this.#context.scheduler.wake(this);
  }

  /** A host's first schedule creates its queue of schedules, which `ReplicatedState.onRareChange` reports. */
  get hasWork(): boolean {
    return (
      this.#due.length > 0 ||
      this.#isRetryDue ||
      this.#consumers.size < this.#context.state.messages.directory.scheduleQueues.size
    );
  }

  flush(mayDispatch: boolean): void {
    if (!mayDispatch) return;
    this.#subscribe();
    if (this.#isRetryDue) this.#retry();
    this.runDueSchedules();
  }

  /**
   * Adds a consumer to each queue of schedules that has none. Its prefetch window limits the schedules that run at
   * once.
   */
  #subscribe(): void {
    const { state, dispatcher } = this.#context;
    const { scheduleQueues } = state.messages.directory;
    if (this.#consumers.size === scheduleQueues.size) return;
    for (const { name: destination } of scheduleQueues) {
      if (this.#consumers.has(destination)) continue;
      const limits = { prefetchMessages: runningSchedulesMax, prefetchBytes: runningBytesMax };
      const request = { consumer: this.#consumers.size, destination, ...limits };
      const consumer = dispatcher.subscribe(this, { ...request, window: 0, attributes: null, declaration: null });
      consumer.dispatch.line.start(consumer);
      this.#consumers.set(destination, consumer);
    }
  }

  /** Call after messages were dispatched. */
  runDueSchedules(): void {
    if (this.#due.length === 0) return;
    const due = this.#due;
    this.#due = due.filter((position) => !this.#runSchedule(position as LogPosition, false));
    this.#retryLater(retryMs);
    // The arrival of a record causes a turn. A schedule that waits for anything else, such as the log, needs a timer.
    if (this.#due.some((position) => !this.#requested.has(position))) this.#context.scheduler.wakeAfter(this, retryMs);
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    for (const [i, position] of positions.entries()) {
      if (this.#requested.delete(position)) this.#cache.add([[position, records[i]!]]);
    }
    if (this.#isMoving) this.#requestRetry();
  }

  #retryLater(delayMs: number): void {
    if (this.#isRetrySet || this.#waiting.isEmpty) return;
    this.#isRetrySet = true;
    this.#context.timers.after(delayMs, () => {
      this.#isRetrySet = false;
      this.#requestRetry();
    });
  }

  #requestRetry(): void {
    this.#isRetryDue = true;
    this.#context.scheduler.wake(this);
  }

  #retry(): void {
    this.#isRetryDue = false;
    const run = (position: number): boolean => this.#runSchedule(position as LogPosition, true);
    this.#isMoving = this.#waiting.retry(run, (position) => this.#requested.has(position)) > 0;
    this.#retryLater(this.#isMoving && this.#requested.size === 0 ? 1 : retryMs);
  }

  /**
   * True: the caller is done with the schedule, because it has run, is gone, is unreadable, or now waits in a line.
   * False: it must be tried again. `isWaiting`: the schedule is the first of its line in `WaitingSchedules`.
   */
  #runSchedule(position: LogPosition, isWaiting: boolean): boolean {
    const { state, options, limits } = this.#context;
    const { records } = options;
    const queue = state.messages.directory.findScheduleQueue(position);
    if (queue === undefined) {
      // The schedule was removed.
      this.#cache.delete(position);
      return true;
    }
    const { notBeforeMs: dueMs, size } = queue.list;
    const record = records.payload(position) ?? this.#cache.get(position);
    // The record is neither in the log's memory nor in the cache. Null, in contrast, is one that could not be read.
    if (record === undefined) {
      if (!this.#requested.has(position)) records.read([position]);
      this.#requested.add(position);
      return false;
    }
    // An unreadable schedule stays until the next master, which may be able to read it.
    if (record === null) return true;
    const run = this.#runOf(position, record, dueMs);
    if (run === null) return false;
    const { command, line, isLast } = run;
    // A run does not overtake those that wait for the same destination.
    const isNext = (isWaiting || !this.#waiting.has(line)) && this.#hasSpareDiskSpace();
    // Three outcomes: the run is proposed; it stays first in its line; or it joins the end of its line.
    if (isNext && command !== null && limits.admitRun(command, queue.name, isLast ? [position] : []) === null) {
      if (!this.#propose(queue.name, position, command)) return false;
      // The line of a run begins with its destination. For a topic, `#runOf` has left in the router the full queues
      // that do not get the message.
      if (isTopic(line)) this.#context.router.reportMissed();
    } else if (isWaiting) return false;
    else this.#waiting.add(line, { position, size, consumer: this.#consumers.get(queue.name)! });
    this.#cache.delete(position);
    return true;
  }

  /**
   * The limits refuse a run only when the disk is known to be full, and the runs in flight are still written then. They
   * must not use up the disk's reserve, as they could when all waiting schedules run at once.
   */
  #hasSpareDiskSpace(): boolean {
    const { proposer, options } = this.#context;
    const { capacityBytes, spareBytes } = options.diskRoom();
    return capacityBytes === Infinity || proposer.bytesInFlight <= spareBytes;
  }

  /**
   * Builds the command for a schedule that is due. Null: the schedule sends to a topic whose queues are not known in
   * this turn.
   */
  #runOf(schedulePosition: LogPosition, record: Uint8Array, dueMs: number): ScheduleRun | null {
    const { state, now, names, router } = this.#context;
    const message = readMessage(record, { position: schedulePosition, destination: scheduleQueue, deadLetter: null });
    const schedule = message.attributes?.schedule ?? null;
    const out = new ByteWriter(0);
    if (schedule === null) {
      // The message is not a schedule: it is removed.
      writeSchedulePostponement(out, { schedulePosition, nextMs: 0 });
      return { command: out.view(0, out.length), isLast: false, line: '' };
    }
    const zone = schedule.named?.zone ?? '';
    if (!isTimeZone(zone)) return { command: null, isLast: false, line: zone };
    // A schedule that follows the clock is stored without a due time. This command only gives it its first one.
    if (followsClock(schedule) && dueMs === 0) {
      const { sinceMs = message.timestampMs, ranMs = 0 } = state.messages.scheduleNames.at(schedulePosition) ?? {};
      writeSchedulePostponement(out, { schedulePosition, nextMs: firstRun(schedule, Math.max(sinceMs, ranMs)) });
      return { command: out.view(0, out.length), isLast: false, line: '' };
    }
    const sentTo = inspectCommand(record)?.queue ?? '';
    const topic = isTopic(sentTo) ? readRouteTopic(sentTo) : null;
    if (topic !== null && router.isRouteUncertain(topic)) return null;
    const nowMs = now();
    const attributes = this.#attributesOf(message, topic ?? sentTo, nowMs);
    // No client could send a run again, so a full queue misses it instead of refusing it. A run has no client-id.
    const mayRefuse = false;
    const destination =
      topic === null ? sentTo : (router.route(topic, message, '', mayRefuse) ?? encodeEmptyRoute(topic));
    const nextMs = nextRun(schedule, message.timestampMs, dueMs, nowMs);
    const { headerBlock, body } = message;
    const run = {
      headerBlock,
      body,
      attributes,
      envelope: message.envelope | (attributes?.expiresAtMs ? datedExpiryBit : 0),
    };
    writeScheduleRun(out, { schedulePosition, nextMs }, names.bytesOf(destination), nowMs, run, attributes);
    const isLast = nextMs === 0;
    // A last run frees its schedule and so needs less room. It has a line of its own, and does not wait behind other
    // runs.
    return { command: out.view(0, out.length), isLast, line: `${topic ?? sentTo} ${isLast}` };
  }

  /**
   * Returns the attributes of a run's message. Each run gets the lifetime that the schedule's message had left at its
   * first due time.
   */
  #attributesOf({ attributes, timestampMs }: Message, destination: string, nowMs: number): MessageAttributes | null {
    const { expiresAtMs, schedule } = attributes ?? persistentAttributes;
    const ttlMs = expiresAtMs === 0 ? 0 : Math.max(1, expiresAtMs - timestampMs - (schedule?.delayMs ?? 0));
    const sent = { ...(attributes ?? persistentAttributes), schedule: null, duplicateId: '', expiresAtMs: 0, ttlMs };
    const lifetimes = splitComposite(destination).map((part) => this.#context.options.policyOf(part).timeToLive);
    return withTimestamp(sent, nowMs, Math.min(...lifetimes));
  }

  /** Proposes a run that the limits have admitted. False: the log accepts nothing now. */
  #propose(queue: string, position: number, command: Uint8Array): boolean {
    const { dispatcher, proposer, limits } = this.#context;
    // A client or an operator is removing the schedule, so this run is left out.
    if (!dispatcher.startSettlement(this.#consumers.get(queue)!, queue, position)) {
      limits.reservations.cancel();
      return true;
    }
    if (proposer.propose([command]) === null) {
      dispatcher.cancelSettlement(queue, position);
      return false;
    }
    return true;
  }
}
