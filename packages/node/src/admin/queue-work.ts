import type {
  BrowsedMessage,
  Mastership,
  MessageFilter,
  ProposedAdminWork,
  QueueAdmin,
  QueueContents,
  Replica,
  StatusReader,
} from '@lockstep/core';
import { inspectCommand, isScheduleMessage, readMessage } from '@lockstep/core';
import {
  compareNames,
  defaultHost,
  hostOf,
  inHostOf,
  isForwardQueue,
  isScheduleQueue,
  isWholeHostName,
  scheduleQueue,
  runInTurns,
  sleep,
  sortInSteps,
} from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';

import { findSimilarName } from '../explain/queue-reasons.ts';
import { formatQuantity } from '../explain/wording.ts';
import type { DeliveryRecordSource } from '../runner/effect-delivery.ts';
import { changeMessage } from './change-message.ts';
import { MoveTally } from './move-tally.ts';
import type {
  ContentsQuery,
  QueueAdminCursor,
  QueueAdminRequest,
  QueueAdminRefusal,
  QueueAdminStep,
  UnknownQueue,
} from './types.ts';
import { noForwardQueues } from '../links/link-views.ts';

export interface QueueWorkPorts {
  readonly clock: Clock;
  readonly broker: {
    readonly master: Pick<Mastership, 'queueAdmin'> | null;
    readonly mastershipNumber: number;
    readonly replica: Pick<Replica, 'applied' | 'hasForwardQueues'>;
    readonly status: Pick<StatusReader, 'describeQueue' | 'eachQueue' | 'queueNames'>;
  };
  readonly records: Pick<DeliveryRecordSource, 'readPayloads'>;
  /** Compiles a selector that has been validated before. */
  readonly filterOf: (selector: string) => MessageFilter;
  /** Whether the settings in force at this node have the virtual host. */
  readonly hasHost: (host: string) => boolean;
}

/** Duration of one request to the master. The requester then gets the progress and asks for the next part. */
const stepMs = 1000;
/** How long to wait until a command has been applied. */
const applyTimeoutMs = 1500;
/** How long a request waits for earlier commands before it begins. This time is part of the request's first step. */
const earlierCommandsMs = 900;
/** Maximum duration of a turn, so that other work is not delayed longer. */
const turnMs = 5;
/** Maximum numbers of messages in one command and of messages checked in one search of a queue. */
const commandMessagesMax = 5000;
const checkedMessagesMax = 20_000;
/** Maximum that is read at once to apply a selector. */
const readMessagesMax = 500;
const readBytesMax = 4 * 1024 * 1024;
/** Delay before a command that the log did not accept is proposed again. */
const retryMs = 20;

type Failure = Omit<QueueAdminRefusal, 'messages'>;
type StepResult =
  | { readonly messages: number; readonly next: number | null; readonly withoutOrigin?: number }
  | Failure;

const notMaster: Failure = { done: false, why: 'no-leader', reason: 'this node is no longer the master' };
const notConfirmed: Failure = {
  done: false,
  why: 'unknown',
  reason: 'the last change was not committed in time and may still take effect: check the queue and try again',
};

/**
 * Carries out operators' requests for queues on the master in small steps, so that neither a turn nor a command grows
 * with the queue.
 */
export class QueueWork {
  readonly #ports: QueueWorkPorts;
  readonly #applyListeners = new Set<() => void>();
  #turnSinceMs = 0;

  constructor(ports: QueueWorkPorts) {
    this.#ports = ports;
  }

  /** Entries were applied, or mastership has changed. */
  notifyProgress(): void {
    for (const check of this.#applyListeners) check();
  }

  /**
   * Carries out one step of the request, from `cursor` on. For a request that concerns many messages, the first call
   * has no cursor and changes nothing: it returns a cursor with the log's present position. Any later step can then be
   * repeated, also under another master, without reaching messages that have arrived since the request began.
   */
  async carryOut(order: QueueAdminRequest, cursor: QueueAdminCursor | null): Promise<QueueAdminStep> {
    const unknownQueue = cursor === null ? this.#findUnknown(order) : null;
    const step = await this.#continue(order, cursor);
    return unknownQueue === null ? step : { ...step, unknownQueue };
  }

  /**
   * Finds a queue name in the request that may be misspelt. Operators often move messages to a new queue, so an unknown
   * target is reported only if its name resembles that of another queue.
   */
  #findUnknown(order: QueueAdminRequest): UnknownQueue | null {
    const { status } = this.#ports.broker;
    const unknown = (name: string): UnknownQueue | null =>
      status.describeQueue(name).known ? null : { name, nearest: findSimilarName(name, status.queueNames()) };
    const source = order.queue === null ? null : unknown(order.queue);
    if (source !== null || order.type !== 'move') return source;
    const target = unknown(order.to);
    return target === null || target.nearest === null || target.nearest === order.queue ? null : target;
  }

  /**
   * The producer of a non-persistent message can get its RECEIPT before the log has applied the message. This waits
   * until such messages are in their queues, so that an operator's request finds every confirmed message.
   */
  async awaitAnswered(): Promise<void> {
    const { master, replica, mastershipNumber } = this.#ports.broker;
    const through = master?.queueAdmin?.answeredThrough;
    if (through !== undefined && through > replica.applied)
      await this.#waitUntilApplied(through, mastershipNumber, earlierCommandsMs);
  }

  /** Returns null if this node is not the master. */
  async measure({ queue, through }: ContentsQuery): Promise<QueueContents | null> {
    const { broker, clock } = this.#ports;
    await this.#awaitEarlierCommands();
    const queueAdmin = broker.master?.queueAdmin ?? null;
    return queueAdmin && runInTurns(clock, queueAdmin.measure(queue, through ?? broker.replica.applied));
  }

  /**
   * Waits until the messages that clients have just returned or rejected are in their queues. A timeout or a change of
   * master is not reported here, but by the step that follows.
   */
  async #awaitEarlierCommands(): Promise<void> {
    const { clock, broker } = this.#ports;
    const endMs = clock.monotonicMs() + earlierCommandsMs;
    const { mastershipNumber } = broker;
    const queueAdmin = broker.master?.queueAdmin ?? null;
    if (queueAdmin === null) return;
    await this.#waitUntilApplied(queueAdmin.inFlight.through, mastershipNumber, earlierCommandsMs);
    while (queueAdmin.isCopying && clock.monotonicMs() < endMs) await sleep(clock, retryMs);
  }

  async #continue(order: QueueAdminRequest, cursor: QueueAdminCursor | null): Promise<QueueAdminStep> {
    const { clock, hasHost } = this.#ports;
    // The node that asks may have stalled while another master finished the removal of the host, and an operator added
    // a host of the same name. That new host keeps its queues.
    if (order.type === 'delete' && order.ofRemovedHost === true && hasHost(hostOf(order.queue)))
      return { done: false, why: 'refused', reason: `the virtual host of ${order.queue} exists`, messages: 0 };
    if (order.type === 'delete' && isWholeHostName(order.queue))
      return this.#runFinalStep((queueAdmin) => queueAdmin.forget(order.queue), 0);
    const refusal = cursor === null ? this.#refusal(order) : null;
    if (refusal !== null) return { ...refusal, messages: 0 };
    if (order.type === 'pause' || order.type === 'resume') {
      return this.#runFinalStep((queueAdmin) => queueAdmin.pause(order.queue, order.type === 'pause'), 0);
    }
    if (order.type === 'retry-message' || order.type === 'delete-message') {
      await this.#awaitEarlierCommands();
      return changeMessage(order, this);
    }
    if (cursor === null) return this.#begin(order);
    this.#turnSinceMs = clock.monotonicMs();
    const endMs = this.#turnSinceMs + stepMs;
    const { through, left } = cursor;
    const moves = new MoveTally(order, cursor.tally);
    const stayedBefore = moves.stayed;
    let messages = 0;
    let withoutOrigin = 0;
    const progress = (next: QueueAdminCursor | null): QueueAdminStep => ({
      done: true,
      messages,
      ...(next === null ? { next, ...moves.saved } : { next: { ...next, ...moves.saved } }),
      ...(withoutOrigin === 0 ? {} : { withoutOrigin }),
    });
    for (const queue of await runInTurns(clock, this.#queuesOf(order, cursor))) {
      for (let from: number | null = queue === cursor.queue ? cursor.from : 0; from !== null;) {
        const rest = left === null ? null : left - messages - (moves.stayed - stayedBefore);
        if (rest === 0) return progress(null);
        if (clock.monotonicMs() >= endMs) return progress({ queue, from, through, left: rest });
        const step = await this.#runStep(order, { queue, from, through, left: rest }, moves);
        if ('why' in step) return { ...step, messages };
        messages += step.messages;
        withoutOrigin += step.withoutOrigin ?? 0;
        from = step.next;
        await this.#yieldIfDue();
      }
    }
    if (order.type === 'delete')
      return this.#runFinalStep((queueAdmin) => queueAdmin.forget(order.queue, through), messages);
    // If a step has timed out, its commands may still be in flight, and the repeated step skips their messages. So the
    // request ends only when all commands in flight are applied.
    const last = await this.#runFinalStep((queueAdmin) => queueAdmin.inFlight, messages);
    return last.done ? progress(null) : last;
  }

  /** Fixes the position of the log at which the request begins, and changes nothing. */
  async #begin(order: QueueAdminRequest): Promise<QueueAdminStep> {
    const { broker } = this.#ports;
    const countArriving = (): number => broker.master?.queueAdmin?.countCopiesFor(order.queue ?? '') ?? 0;
    const before = countArriving();
    await this.#awaitEarlierCommands();
    const arriving = countArriving();
    // An earlier move or import is still copying messages into the queue, so the request is refused. If the copying
    // makes no progress, the request goes ahead, because the copies may wait for the room that this request frees.
    if (arriving > 0 && arriving < before) {
      const reason = `${order.queue} is still getting ${formatQuantity(arriving, 'message')} from an earlier move or import: try again in a moment`;
      return { done: false, why: 'busy', reason, messages: 0 };
    }
    // The delayed messages of a stream wait in the queue of schedules.
    const hasSchedules = order.type === 'delete' && broker.status.describeQueue(order.queue).stream !== undefined;
    const queue = order.type === 'retry' ? '' : hasSchedules ? inHostOf(order.queue, scheduleQueue) : order.queue;
    const left = order.type === 'move' ? order.count : null;
    return { done: true, messages: 0, next: { queue, from: 0, through: broker.replica.applied, left } };
  }

  #refusal(order: QueueAdminRequest): Failure | null {
    // Pausing or moving the queue of schedules would stop them. No list shows that queue, so nobody would see why.
    if ((order.type === 'pause' || order.type === 'move') && isScheduleQueue(order.queue)) {
      const reason = `${order.queue} holds the schedules, and is not a queue that you can ${order.type}: \`lockstep jobs\` lists and deletes them`;
      return { done: false, why: 'refused', reason };
    }
    if (isForwardQueue(order.queue ?? '')) {
      if (!this.#ports.broker.replica.hasForwardQueues) return { done: false, why: 'refused', reason: noForwardQueues };
      const reason = `${order.queue} holds messages for a linked broker, which cannot be moved: browse or purge them`;
      if (order.type === 'move') return { done: false, why: 'refused', reason };
    }
    if (order.type === 'pause' || order.type === 'resume' || order.queue === null) return null;
    const { known, paused, dispatch } = this.#ports.broker.status.describeQueue(order.queue);
    if (dispatch === null) return notMaster;
    const { awaited, consumers } = dispatch;
    if (awaited.length > 0) {
      const reason = `the master is new, and clients of node ${awaited.join(', ')} may hold messages of ${order.queue}: try again in a moment`;
      return { done: false, why: 'busy', reason };
    }
    if (order.type !== 'delete') return null;
    if (!known && !paused) return { done: false, why: 'not-found', reason: `${order.queue} does not exist` };
    if (consumers.length === 0 || order.forced) return null;
    const who = `${formatQuantity(consumers.length, 'consumer')} ${consumers.length === 1 ? 'has' : 'have'}`;
    const reason = `${who} subscribed to ${order.queue}: stop them first, or force the deletion`;
    return { done: false, why: 'busy', reason };
  }

  /** The queues that the request concerns, starting with the cursor's. */
  *#queuesOf(order: QueueAdminRequest, cursor: QueueAdminCursor): Steps<readonly string[]> {
    if (order.type === 'retry' && order.cameFrom !== undefined) return order.queue === null ? [] : [order.queue];
    if (order.type !== 'retry') return order.queue === null ? [] : [...new Set([cursor.queue, order.queue])];
    const host = order.queue === null ? (order.host ?? defaultHost) : hostOf(order.queue);
    const names: string[] = [];
    for (const { name, depth } of this.#ports.broker.status.eachQueue()) {
      if (depth > 0 && hostOf(name) === host && name >= cursor.queue) names.push(name);
      yield 5;
    }
    return yield* sortInSteps(names, compareNames);
  }

  async #runStep(order: QueueAdminRequest, cursor: QueueAdminCursor, moves: MoveTally): Promise<StepResult> {
    const { queue, from, through, left } = cursor;
    const queueAdmin = this.#ports.broker.master?.queueAdmin ?? null;
    if (queueAdmin === null) return notMaster;
    if (order.type === 'delete' && queue !== order.queue) return this.#dropDelayed(order.queue, cursor);
    const cameFrom = order.type === 'retry' ? (order.cameFrom ?? (order.queue === queue ? null : order.queue)) : null;
    const of = order.type !== 'retry' ? 'all' : cameFrom === null ? 'dead' : { cameFrom };
    const selector = order.type === 'move' ? order.selector : null;
    const foundMax = selector === null ? Math.min(commandMessagesMax, left ?? Infinity) : 1;
    const { positions, next } = queueAdmin.find({ queue, from, through, of, foundMax, seenMax: checkedMessagesMax });
    const destroys = order.type === 'purge' || order.type === 'delete';
    if (destroys && positions.length > 0 && !queueAdmin.knowsLateArrivals(queue, through)) {
      const reason = `the master cannot tell which messages have entered ${queue} since the request began: check the queue and try again`;
      return { done: false, why: 'busy', reason };
    }
    if (positions.length > 0 && queueAdmin.awaitsHolders(queue)) {
      await sleep(this.#ports.clock, retryMs);
      return { messages: 0, next: from };
    }
    if (order.type === 'move' && selector !== null) return this.#moveSelected(order.to, selector, cursor, moves);
    const withoutOrigin = order.type === 'retry' ? queueAdmin.countWithoutOrigin(queue, positions) : 0;
    const done = await this.proposeAndWait((now) => {
      if (order.type === 'move') return moves.move(now, queue, positions, order.to);
      if (order.type === 'retry') return moves.move(now, queue, positions, null);
      if (order.type === 'delete') return now.drop(queue, positions, order.forced, 'deleted');
      return now.drop(queue, positions, false, 'purged');
    });
    return typeof done === 'number' ? { messages: done, next, withoutOrigin } : done;
  }

  #moveSelected(to: string, selector: string, cursor: QueueAdminCursor, moves: MoveTally): Promise<StepResult> {
    const filter = this.#ports.filterOf(selector);
    return this.#changePage(
      cursor,
      (one, record) =>
        one.state === 'ready' && filter.matches(readMessage(record, one), one.redelivered, one.count + 1),
      (queueAdmin, positions) => moves.move(queueAdmin, cursor.queue, positions, to),
    );
  }

  /**
   * Deletes the schedules that are delayed messages for the stream. Repeating schedules go on, like other producers.
   */
  #dropDelayed(stream: string, cursor: QueueAdminCursor): Promise<StepResult> {
    return this.#changePage(
      cursor,
      (one, record) =>
        inspectCommand(record)?.queue === stream && !isScheduleMessage(stream, readMessage(record, one).attributes),
      (queueAdmin, positions) => queueAdmin.drop(cursor.queue, positions, true, 'deleted'),
    );
  }

  /** Changes the messages on one page of the queue that are selected by their records. */
  async #changePage(
    { queue, from, through, left }: QueueAdminCursor,
    selects: (message: BrowsedMessage, record: Uint8Array) => boolean,
    change: (queueAdmin: QueueAdmin, positions: readonly number[]) => ProposedAdminWork | null,
  ): Promise<StepResult> {
    const { broker, records } = this.#ports;
    const page = broker.master?.queueAdmin?.browse(queue, from, readMessagesMax);
    if (page === undefined) return notMaster;
    let bytes = 0;
    const checked = page.filter(({ position, size }, i) => {
      const fits = i === 0 || bytes + size <= readBytesMax;
      bytes += size;
      return fits && position <= through;
    });
    const last = checked.at(-1);
    if (last === undefined) return { messages: 0, next: null };
    const late = broker.master?.queueAdmin?.findLateArrivals(queue, through);
    const older = checked.filter(({ position }) => late?.has(position) !== true);
    const found = await records.readPayloads(older.map(({ position }) => position));
    const matching = older.filter((one, i) => found[i] instanceof Uint8Array && selects(one, found[i]));
    const positions = matching.slice(0, left ?? Infinity).map(({ position }) => position);
    const done = await this.proposeAndWait((queueAdmin) => change(queueAdmin, positions));
    // Some of the chosen messages may be gone by now. The next step therefore continues right behind them, so that
    // other matching messages of this page can take their place.
    const examined = positions.length < matching.length ? positions.at(-1)! : last.position;
    return typeof done === 'number' ? { messages: done, next: examined + 1 } : done;
  }

  async #runFinalStep(
    work: (queueAdmin: QueueAdmin) => ProposedAdminWork | null,
    messagesBefore: number,
  ): Promise<QueueAdminStep> {
    const done = await this.proposeAndWait(work);
    return typeof done === 'number'
      ? { done: true, messages: messagesBefore, next: null }
      : { ...done, messages: messagesBefore };
  }

  /** Proposes a command and waits until it has been applied. Returns the number of messages concerned. */
  async proposeAndWait(work: (queueAdmin: QueueAdmin) => ProposedAdminWork | null): Promise<number | Failure> {
    const { broker, clock } = this.#ports;
    const endMs = clock.monotonicMs() + applyTimeoutMs;
    for (;;) {
      const { mastershipNumber: mastership } = broker;
      const queueAdmin = broker.master?.queueAdmin ?? null;
      if (queueAdmin === null) return notMaster;
      const proposed = work(queueAdmin);
      if (proposed !== null)
        return (await this.#waitUntilApplied(proposed.through, mastership)) ? proposed.messages : notConfirmed;
      if (clock.monotonicMs() >= endMs) {
        return { done: false, why: 'busy', reason: 'the log accepts no commands now: try again in a moment' };
      }
      await sleep(this.#ports.clock, retryMs);
    }
  }

  /** Returns false if it is unknown whether the command will be applied. */
  #waitUntilApplied(through: number, mastership: number, timeoutMs = applyTimeoutMs): Promise<boolean> {
    const { broker, clock } = this.#ports;
    if (broker.replica.applied >= through) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (isDone: boolean): void => {
        timer.cancel();
        this.#applyListeners.delete(check);
        resolve(isDone);
      };
      const check = (): void => {
        if (broker.mastershipNumber !== mastership) end(false);
        else if (broker.replica.applied >= through) end(true);
      };
      const timer = clock.setTimer(timeoutMs, () => end(false));
      this.#applyListeners.add(check);
    });
  }

  /** Lets other work run if this turn has been long. */
  async #yieldIfDue(): Promise<void> {
    const { clock } = this.#ports;
    if (clock.monotonicMs() - this.#turnSinceMs < turnMs) return;
    await sleep(clock, 0);
    this.#turnSinceMs = clock.monotonicMs();
  }
}
