import { assert } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { Forward } from '../../links/forwarded-message.ts';
import type { LiveRecords } from '../../model/live-records.ts';
import type { QueueEpochs } from '../queues/queue-messages.ts';
import { ForwardWays } from '../links/forward-ways.ts';
import { LateArrivals } from '../queues/late-arrivals.ts';
import { sharedFlag } from './message-chunk.ts';
import type { MessageTraits } from './message-traits.ts';
import { ScheduleNames } from './schedule-names.ts';
import { QualifiedQueues } from '../queues/qualified-queues.ts';
import { DispatchRange } from '../queues/dispatch-range.ts';
import { QueueChanges } from '../queues/queue-changes.ts';
import { QueueDirectory } from '../queues/queue-directory.ts';
import type { Queue } from '../queues/queue.ts';
import { CostAccount } from '../limits/cost-account.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import type { QueueAccounts } from '../queues/queue-accounts.ts';
import { StreamStore } from '../streams/stream-store.ts';
import { MessageKeys } from '../keys/message-keys.ts';

/** Totals of a state, updated with each change. */
class LiveCounts {
  messages = 0;
  /** Messages with an expiry time. */
  expiring = 0;
  /** Queues with messages. */
  queues = 0;
  /**
   * Messages added, removed or changed since this process loaded the state, as a measure of work. Not part of the
   * replicated state.
   */
  changes = 0;

  /** Counts a change: a message was added (1), removed (-1) or modified (0). */
  change(messages: number): void {
    this.messages += messages;
    this.changes++;
    assert(this.messages >= 0, 'more messages are removed than were added');
  }
}

/** No record has this many holders, because no `Map` has more queues. */
const forwardUnit = 2 ** 24;

/**
 * Reference counts of records that are in several queues. A record is kept as long as one of them holds it. Part of the
 * replicated state.
 */
class SharedRecords {
  /**
   * By position: the number of holders, plus `forwardUnit` for each holder that is a forward queue. A second map for
   * the forward queues would double the memory.
   */
  readonly #references = new Map<number, number>();

  get isEmpty(): boolean {
    return this.#references.size === 0;
  }

  get size(): number {
    return this.#references.size;
  }

  countHolders(position: number): number {
    return (this.#references.get(position) ?? 0) % forwardUnit;
  }

  /** Counts a holder as a forward queue (1), or no longer (-1). True: it is the first or the last such holder. */
  countForward(position: number, sign: 1 | -1): boolean {
    const before = this.#references.get(position) ?? 0;
    const after = before + sign * forwardUnit;
    this.#references.set(position, after);
    return Math.min(before, after) < forwardUnit;
  }

  /** Adds references. True: they are the first. */
  add(position: number, queues: number = 1): boolean {
    const references = this.#references.get(position) ?? 0;
    this.#references.set(position, references + queues);
    return references % forwardUnit === 0;
  }

  /** Removes a reference. True: it was the last. */
  remove(position: number): boolean {
    const references = this.#references.get(position) ?? 1;
    if (references > 1) this.#references.set(position, references - 1);
    else this.#references.delete(position);
    return references === 1;
  }
}

/**
 * The messages of all queues, and the log records that they need. Commands change them through the methods below, which
 * keep the totals and the record references right.
 */
export class MessageStore {
  readonly #epochs: QueueEpochs = { snapshot: 0, mastership: 0, capture: null };
  readonly changes: QueueChanges = new QueueChanges();
  /** The queues that have messages with an expiry time. */
  readonly expiringQueues: Set<Queue> = new Set();
  /** Lets callers remove queues or watch them. */
  readonly directory: QueueDirectory;
  /** All queue objects, including empty ones. */
  readonly queues: ReadonlyMap<string, Queue>;
  readonly accounts: QueueAccounts;
  readonly costs: CostAccount = new CostAccount();
  readonly scheduleNames: ScheduleNames = new ScheduleNames(this.costs);
  readonly keys: MessageKeys = new MessageKeys(this.costs);
  readonly forwardWays: ForwardWays = new ForwardWays(this.costs);
  readonly lateArrivals: LateArrivals;
  readonly dispatchRange: DispatchRange = new DispatchRange();
  readonly #onRareChange: () => void;
  readonly #applied: () => number;
  readonly #counts = new LiveCounts();
  readonly #shared = new SharedRecords();
  /** Learns which records are needed from now on, and which no longer, while a command is applied. */
  records: LiveRecords | null = null;
  /**
   * Queues that were empty and have received a message. A caller that needs them provides the set and empties it. Not
   * part of the replicated state.
   */
  newlyNonEmpty: Set<string> | null = null;
  /** Queues that have lost their last message while `newlyNonEmpty` was provided. The same caller empties it. */
  readonly newlyEmpty: Set<string> = new Set();
  /**
   * Queues that have received a message, for a caller that provides the set and empties it; null: none does. Not part
   * of the replicated state.
   */
  grownQueues: Set<Queue> | null = null;
  readonly qualified: QualifiedQueues = new QualifiedQueues();
  readonly streams: StreamStore = new StreamStore();
  /** Tells the master that the empty queue of a virtual topic gets a message. */
  onVirtualQueueFilled: ((queue: Queue) => void) | null = null;
  /** Tells the master that an empty queue, which its policy may make a stream, gets a message. */
  onQueueFilled: ((queue: Queue) => void) | null = null;
  /**
   * Tells the master that an empty queue gets a message, or that a branch lets go of a queue's messages.
   * `AliasForwarder` may have to move them to another queue.
   */
  onPossibleAliasFilled: ((queue: string) => void) | null = null;

  /** See `ReplicatedState.onRareChange` and `ReplicatedState.applied`. */
  constructor(accounts: QueueAccounts, onRareChange: () => void, applied: () => number) {
    this.accounts = accounts;
    this.lateArrivals = new LateArrivals(applied);
    this.#onRareChange = onRareChange;
    this.#applied = applied;
    this.directory = new QueueDirectory(this.#epochs, this.changes, this.costs, (queue) => {
      queue.isStream = this.streams.isStream(queue.name);
      onRareChange();
    });
    this.queues = this.directory.all;
  }

  /** Returns the queue with that name and creates it if necessary. */
  queue(name: string): Queue {
    return this.directory.queue(name);
  }

  get hasSharedRecords(): boolean {
    return !this.#shared.isEmpty;
  }

  /** The number of holders of a shared record. */
  countHolders(position: number): number {
    return this.#shared.countHolders(position) || 1;
  }

  get counts(): Readonly<LiveCounts> {
    return this.#counts;
  }

  /**
   * Adds a message to a queue at its position. If the message is new to that queue, the caller counts it with
   * `accounts.enter`. `counts`: counted deliveries and the flags of `MessageChunk.counts`. A record in several queues
   * has `sharedFlag` in each of them, and the caller counts each with `retainShared`.
   */
  add(
    queue: Queue,
    priority: number,
    position: number,
    size: number,
    counts: number,
    traits: MessageTraits | null,
  ): void {
    if (queue.list.length === 0) {
      this.#counts.queues++;
      this.newlyNonEmpty?.add(queue.name);
      this.qualified.add(queue);
      this.onPossibleAliasFilled?.(queue.name);
      if (queue.isOfVirtualTopic) this.onVirtualQueueFilled?.(queue);
      if (!queue.isStream) this.onQueueFilled?.(queue);
    } else if (position < this.#applied()) this.dispatchRange.keepBeforeInsertion(queue, position);
    this.#counts.change(1);
    if ((counts & sharedFlag) === 0) this.costs.all.bytes += size;
    if (traits !== null && traits.expiresAtMs !== 0) this.#countExpiring(queue, 1);
    this.changes.note(queue);
    queue.add(priority, position, size, counts, traits);
    if (queue.isForward) this.#countForward(position, size, traits!.forward!, 1);
    if (this.lateArrivals.isImporting) this.lateArrivals.add(queue, position);
    this.grownQueues?.add(queue);
    if (queue.isStream) this.streams.count(queue, 1);
  }

  /**
   * Removes the message that the queue's list has just found. Its record is still needed, because another queue or a
   * link receives it. `reason` null: the message stays in the queue's account, or is a schedule.
   */
  removeFound(queue: Queue, reason: LeaveReason | null): void {
    if (reason !== null) this.accounts.leave(queue.name, reason);
    const { found } = queue.list;
    this.#counts.change(-1);
    if (!found.isShared) this.costs.all.bytes -= found.size;
    if (found.expiresAtMs !== 0) this.#countExpiring(queue, -1);
    if (queue.keys !== null) this.keys.setFound(queue, undefined);
    if (queue.isOfSchedules) this.scheduleNames.deleteAt(found.position);
    if (queue.isForward) this.#countForward(found.position, found.size, found.traits!.forward!, -1);
    this.changes.note(queue);
    const { records, hasOrigin } = this.streams;
    if (!queue.isStream && records.hasEnded(queue.name) && hasOrigin) records.noteConsumed(queue.name, found.position);
    if (queue.isStream) this.#removeFromStream(queue, reason);
    else queue.removeFound(reason);
    if (queue.list.length > 0) return;
    this.#counts.queues--;
    if (this.newlyNonEmpty !== null) this.newlyEmpty.add(queue.name);
    this.qualified.delete(queue);
    queue.suspectBelow = 0;
    queue.rangeStart = 0;
  }

  #countForward(position: number, size: number, { way }: Forward, sign: 1 | -1): void {
    if (this.#shared.isEmpty) this.#onRareChange();
    if (this.#shared.countForward(position, sign)) this.costs.addForwardRecord(sign, size);
    this.forwardWays.count(way, sign);
  }

  #countExpiring(queue: Queue, change: 1 | -1): void {
    if (this.#counts.expiring === 0) this.#onRareChange();
    if (queue.expiring === 0) this.expiringQueues.add(queue);
    this.#counts.expiring += change;
    queue.expiring += change;
    if (queue.expiring === 0) this.expiringQueues.delete(queue);
  }

  #removeFromStream(queue: Queue, reason: LeaveReason | null): void {
    const { position } = queue.list;
    queue.removeFound(reason);
    this.streams.count(queue, -1);
    // A reader of several streams waits when its next message is in a paused stream. If that next message has just been
    // removed, the reader can go on.
    if (queue.paused) this.streams.watcher?.onGrown(queue.name);
    // The removal of an expired message is not a gap, because readers would skip that message anyway.
    if (reason === 'expired') return;
    const hasOlder = reason !== 'displaced' && queue.list.findFrom(0) && queue.list.position < position;
    if (hasOlder) this.streams.noteHole(queue.name, position);
    else this.streams.noteRemoved(queue.name, position);
  }

  /** Removes the message that the queue's list has just found, and its record unless another queue holds it. */
  dropFound(queue: Queue, reason: LeaveReason | null): void {
    const { position, size, isShared } = queue.list.found;
    this.removeFound(queue, reason);
    if (isShared) this.releaseShared(position, size);
    else this.release(position);
  }

  /** Adds holders to a shared record. True: they are the first. */
  retainShared(position: number, size: number, queues: number = 1): boolean {
    if (this.#shared.isEmpty) this.#onRareChange();
    const isFirst = this.#shared.add(position, queues);
    if (isFirst) this.costs.all.bytes += size;
    return isFirst;
  }

  /** Removes one holder of a shared record. */
  releaseShared(position: LogPosition, size: number): void {
    if (!this.#shared.remove(position)) return;
    this.costs.all.bytes -= size;
    this.release(position);
  }

  /** Keeps the record of the command that is being applied. */
  retain(position: LogPosition): void {
    this.records?.retain(position);
  }

  /** The record is not needed any more. */
  release(position: LogPosition): void {
    this.records?.release(position);
  }

  /** For `checkState`. `holders`: the number of holders of each shared record, by position. */
  checkReferences(holders: ReadonlyMap<number, number>): void {
    assert(this.#shared.size === holders.size, 'the shared records are not those that have holders');
    for (const [position, count] of holders)
      assert(this.#shared.countHolders(position) === count, 'a shared record miscounts its holders');
  }

  /**
   * Starts a snapshot epoch. The queues' current chunks do not change any more, so a snapshot can keep them. `capture`
   * is told of changes until `endCapture`.
   */
  beginSnapshotEpoch(capture: NonNullable<QueueEpochs['capture']>): void {
    this.#epochs.capture?.finish();
    this.#epochs.capture = capture;
    this.#epochs.snapshot++;
  }

  endCapture(): void {
    this.#epochs.capture = null;
  }

  /** Starts a mastership epoch, which invalidates the dispatcher's notes on messages. */
  beginMastershipEpoch(): void {
    this.#epochs.mastership++;
  }
}
