import {
  assert,
  hasHostMark,
  hostOf,
  isForwardQueue,
  isScheduleQueue,
  isNamedQueue,
  isTemporaryQueue,
  isVirtualTopicQueue,
  unqualifiedQueueOf,
} from '@lockstep/kernel';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import { deadLetterBytesOf } from '../../model/dead-letter-reason.ts';
import type { DeadLetter } from '../../model/effects.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import { returnedDeadFlag, returnedFlag } from '../messages/message-chunk.ts';
import type { MessageTraits } from '../messages/message-traits.ts';
import { QueueMessages } from './queue-messages.ts';
import type { QueueEpochs } from './queue-messages.ts';
import { QueueTraffic } from './queue-traffic.ts';
import type { TrafficTime } from './queue-traffic.ts';
import type { Cost, CostAccount } from '../limits/cost-account.ts';
import { overheadBytesOf } from '../limits/costs.ts';
import type { KeyIndex } from '../keys/key-index.ts';

/**
 * Notifies the dispatcher of a queue's changes, on the master alone. Each call except `onAdded`, `onResumed` and
 * `onRangeMoved` concerns the message that `queue.list` has just found. Listeners must not change the list.
 */
export interface QueueListener {
  onAdded(priority: number, position: number): void;
  /** The message is about to be removed. */
  onRemoving(): void;
  /** The message returns to its place: a delivery was counted, or it was returned. */
  onRequeued(): void;
  /** The message stays unchanged, because the transaction that would settle it was refused. */
  onUnchanged(): void;
  /** The message is about to become a dead letter, with that number of counted deliveries. */
  onDeadLetter(dead: DeadLetters, count: number): void;
  /** The queue is no longer paused. */
  onResumed(): void;
  /** An entry that raises the queue's `rangeStart` to that position was applied. */
  onRangeMoved(start: number): void;
}

/**
 * A queue, present on every replica. In the replicated state it exists only while it holds messages; the object may
 * exist longer.
 */
export class Queue {
  readonly name: string;
  /** Unsigned 32-bit hash of the name. Snapshots sort queues by it. */
  readonly hash: number;
  /** Temporary queues are deleted with their messages when their owner is gone. */
  readonly isTemporary: boolean;
  readonly isOfVirtualTopic: boolean;
  readonly isOfSchedules: boolean;
  /** Its messages wait for a linked broker. */
  readonly isForward: boolean;
  /** `/queue/Q` for `/queue/A::Q`; usually null. */
  readonly unqualifiedName: string | null;
  readonly list: QueueMessages;
  readonly traffic: QueueTraffic;
  listener: QueueListener | null = null;
  /**
   * Messages below this position may have been delivered by a node whose lease has expired since. 0 in an empty queue.
   */
  suspectBelow = 0;
  /** The position from which its `DispatchRange` is counted. 0 in an empty queue. */
  rangeStart = 0;
  /** True if an operator has paused the delivery of its messages. */
  paused = false;
  /** The number of its messages with an expiry time. */
  expiring = 0;
  /** Null: none of its messages has a key. */
  keys: KeyIndex | null = null;
  /** See `QueueChanges`. */
  changedInRound = 0;
  /** What each of its messages needs in the log besides its size. */
  readonly overheadBytes: number;
  readonly #costs: CostAccount;
  /** It is in a virtual host other than the default one. */
  readonly isHosted: boolean;
  readonly #hostCost: Cost;
  #isStream = false;
  #bytes = 0;
  /** Memory for the errors of its dead letters. */
  #errorBytes = 0;
  #deadLetters: DeadLetter[] | null = null;

  constructor(name: string, epochs: QueueEpochs, time: TrafficTime, costs: CostAccount) {
    this.#costs = costs;
    this.isHosted = hasHostMark(name);
    this.#hostCost = costs.ofHost(hostOf(name));
    this.overheadBytes = overheadBytesOf(name);
    this.name = name;
    this.hash = hashOf(name);
    this.isTemporary = isTemporaryQueue(name);
    this.isOfVirtualTopic = isVirtualTopicQueue(name);
    this.isOfSchedules = isScheduleQueue(name);
    this.isForward = isForwardQueue(name);
    this.unqualifiedName = unqualifiedQueueOf(name);
    this.list = new QueueMessages(epochs);
    this.traffic = new QueueTraffic(time);
  }

  /** See `StreamStore.isStream`. No consumer gets its messages. */
  get isStream(): boolean {
    return this.#isStream;
  }

  set isStream(isStream: boolean) {
    const sign = Number(isStream) - Number(this.#isStream);
    const { length } = this.list;
    this.#isStream = isStream;
    if (length > 0)
      this.#costs.streams.addMessages(sign * length, sign * this.#bytes, this.overheadBytes, sign, this.name);
  }

  /** Size of the live messages' header blocks and bodies. */
  get bytes(): number {
    return this.#bytes;
  }

  /** True if the message that `list` has just found may have been delivered before. */
  get foundWasDelivered(): boolean {
    const { found } = this.list;
    return found.wasDelivered || found.position < this.suspectBelow;
  }

  /** The details of the dead letter that `list` has just found, and whether it may have been delivered as one. */
  get foundDeadLetterForDelivery(): DeadLetter {
    const { deadLetter, counts, position } = this.list.found;
    const isRedelivered = (counts & returnedDeadFlag) !== 0 || position < this.suspectBelow;
    return isRedelivered ? { ...deadLetter!, isRedelivered } : deadLetter!;
  }

  /**
   * Counted deliveries and flags of the message that `list` has just found, for a move out of this queue.
   * `suspectBelow` does not follow the message, so a message that may have been delivered gets `returnedFlag`.
   */
  get foundCounts(): number {
    const { counts } = this.list.found;
    return this.foundWasDelivered ? counts | returnedFlag : counts;
  }

  add(priority: number, position: number, size: number, counts: number, traits: MessageTraits | null): void {
    this.list.insert(priority, position, size, counts, traits);
    this.traffic.countAdded();
    this.#count(1, size);
    if (traits?.deadLetter) this.#countError(1, traits.deadLetter);
    this.listener?.onAdded(priority, position);
  }

  /** Removes the message that `list` has just found. */
  removeFound(reason: LeaveReason | null): void {
    if (this.listener !== null) {
      const { position } = this.list;
      this.listener.onRemoving();
      // Otherwise the master would remove another message than the slaves.
      assert(this.list.position === position, 'a listener has searched the list before a removal');
    }
    this.traffic.countRemoved(reason);
    this.#count(-1, -this.list.found.size);
    if (this.#errorBytes > 0) this.#countError(-1, this.list.deadLetter);
    this.list.removeFound();
  }

  #countError(sign: 1 | -1, deadLetter: DeadLetter | null): void {
    const bytes = deadLetter === null ? 0 : sign * deadLetterBytesOf(deadLetter.reason);
    this.#errorBytes += bytes;
    this.#costs.all.heapBytes += bytes;
  }

  /** Call it while the list has the message. `MessageStore` counts the bytes of the whole broker. */
  #count(messages: 1 | -1, bytes: number): void {
    const { overheadBytes } = this;
    const queues = this.list.length === 1 ? messages : 0;
    this.#bytes += bytes;
    this.#costs.all.addMessages(messages, 0, overheadBytes, queues, this.name);
    this.#hostCost.addMessages(messages, bytes, overheadBytes, queues, this.name);
    if (queues !== 0 && isNamedQueue(this.name)) this.#costs.matchableQueues += queues;
    if (this.#isStream) this.#costs.streams.addMessages(messages, bytes, overheadBytes, queues, this.name);
    if (this.isForward) this.#countForward(messages, bytes, queues);
    if (!this.isOfSchedules) return;
    this.#costs.all.addSchedules(messages);
    this.#hostCost.addSchedules(messages);
  }

  #countForward(messages: number, bytes: number, queues: number): void {
    const { all, forwards } = this.#costs;
    const ofHost = this.#costs.forwardsOf(hostOf(this.name));
    forwards.addMessages(messages, 0, this.overheadBytes, queues, this.name);
    ofHost.addMessages(messages, bytes, this.overheadBytes, queues, this.name);
    all.addForwards(messages, 0, 0);
    forwards.addForwards(messages, 0, 0);
    this.#hostCost.addForwards(messages, messages, 0);
    ofHost.addForwards(messages, messages, 0);
  }

  /** Returns the dead-letter details for that reason, one shared object for all messages without an error. */
  deadLetter(reason: string): DeadLetter {
    if (deadLetterBytesOf(reason) > 0) return { reason, originalDestination: this.name };
    const known = this.#deadLetters?.find((one) => one.reason === reason);
    if (known !== undefined) return known;
    const deadLetter = { reason, originalDestination: this.name };
    this.#deadLetters = [...(this.#deadLetters ?? []), deadLetter];
    return deadLetter;
  }
}

/** FNV-1a over the name's UTF-16 code units. The last step mixes the upper bits, by which snapshots sort first. */
function hashOf(name: string): number {
  let value = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) value = Math.imul(value ^ name.charCodeAt(i), 0x01000193);
  value = Math.imul(value ^ (value >>> 15), 0x2c1b3c6d);
  return (value ^ (value >>> 13)) >>> 0;
}
