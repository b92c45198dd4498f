import { hasHostMark, hostOf, isReadableLength } from '@lockstep/kernel';

import { isTakeOver } from '../model/commands/format.ts';
import { isProposedByNode } from '../model/commands/sequenced.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { Refusal } from '../model/requests.ts';
import { indexBytesOf, recordOverheadBytes } from '../state/costs.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { replacesOldest } from '../state/stream-growth.ts';
import { QueueLimits } from './queue-limits.ts';
import type { QueueConsumers } from './queue-limits.ts';
import type { QueueAmounts } from '../model/destinations/queue-amounts.ts';
import { badDestination, queueFull, storeFull, tooLarge } from '../model/refusals.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { SequencedMessageReader } from '../model/commands/sequenced-message-reader.ts';
import type { SequencedMessage } from '../model/commands/sequenced-message-reader.ts';
import { StreamShare } from './stream-share.ts';

const storeLimit = 'waiting messages take all of journal.hardLimitBytes';
const indexLimit = 'the index of waiting messages takes all of limits.indexBytes';

/** The messages accepted so far that enter the log together. */
export interface AdmittedMessages {
  messages: number;
  bytes: number;
  readonly queues: QueueAmounts;
}

/** Enforces the limits of the message store. Messages in flight are included. */
export class StoreLimits {
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #reader: SequencedMessageReader;
  readonly #queues: QueueLimits;
  readonly #streams: StreamShare;
  /** Messages in flight, and their size in the log. */
  #messages = 0;
  #bytes = 0;

  constructor(
    state: ReplicatedState,
    options: BrokerOptions,
    names: DestinationNames,
    consumers: () => QueueConsumers,
  ) {
    this.#state = state;
    this.#options = options;
    this.#reader = new SequencedMessageReader(names);
    this.#queues = new QueueLimits(state, options, consumers);
    this.#streams = new StreamShare(state, options);
  }

  /** Returns true if all of these commands may enter the log. Otherwise each must be checked individually. */
  admitsAll(commands: readonly Uint8Array[]): boolean {
    const { storeBytesMax, indexBytesMax, commandBytesMax, sendsRefused, hasQueueLimits } = this.#options;
    if (hasQueueLimits()) return false;
    let bytes = this.#state.messages.counts.storeBytes + this.#bytes + commands.length * recordOverheadBytes;
    for (const command of commands) {
      if (command.length > commandBytesMax) return false;
      bytes += command.length;
    }
    const indexBytes = this.#state.messages.counts.indexBytes + indexBytesOf(this.#messages + commands.length, 0);
    const added = bytes - this.#state.messages.counts.storeBytes;
    if (!this.#streams.admits(this.#messages + commands.length, added)) return false;
    return bytes <= storeBytesMax && indexBytes <= indexBytesMax && sendsRefused() === null;
  }

  /**
   * Returns why the command's message is refused; null: it is accepted and added to `before`, the messages that enter
   * the log with it.
   */
  refusalOf(command: Uint8Array, before: AdmittedMessages): Refusal | null {
    const message = this.#reader.read(command);
    if (message === null) return null;
    const { commandBytesMax, storeBytesMax } = this.#options;
    // Another node's limits may permit more than a log entry can hold.
    if (command.length > commandBytesMax) return tooLarge(message.destination, command.length, commandBytesMax);
    if (message.size > storeBytesMax) return tooLarge(message.destination, message.size, storeBytesMax);
    return this.refusalFor(message, before);
  }

  /** Like `refusalOf`, for a message that has its RECEIPT. It may exceed every limit but the size of a log entry. */
  refusalOfReceipted(command: Uint8Array, before: AdmittedMessages): Refusal | null {
    const message = this.#reader.read(command);
    if (message === null) return null;
    const { commandBytesMax } = this.#options;
    if (command.length > commandBytesMax) return tooLarge(message.destination, command.length, commandBytesMax);
    this.#queues.add(message, before.queues);
    before.messages++;
    before.bytes += message.size + recordOverheadBytes;
    return null;
  }

  /** Like `refusalOf`, for a message without a command. */
  refusalFor(message: SequencedMessage, before: AdmittedMessages): Refusal | null {
    const { storeBytesMax, indexBytesMax, sendsRefused } = this.#options;
    const bytes = message.size + recordOverheadBytes;
    if (this.#state.messages.counts.storeBytes + this.#bytes + before.bytes + bytes > storeBytesMax) {
      return storeFull(message.destination, storeLimit);
    }
    const indexBytes = this.#state.messages.counts.indexBytes + indexBytesOf(this.#messages + before.messages + 1, 0);
    if (indexBytes > indexBytesMax) return storeFull(message.destination, indexLimit);
    const refused = sendsRefused();
    if (refused !== null) return storeFull(message.destination, refused);
    const inFlightBytes = this.#bytes + before.bytes + bytes;
    const beyondShare = this.#streams.refusalOf(message, this.#messages + before.messages + 1, inFlightBytes);
    if (beyondShare !== null) return beyondShare;
    const full = this.#options.hasQueueLimits() ? this.#queues.refusalOf(message, before.queues) : null;
    if (full !== null) return full;
    before.messages++;
    before.bytes += bytes;
    return null;
  }

  /** Like `refusalFor`, for a message from another broker. It waits there while its queue is full. */
  refusalOfReceived(message: SequencedMessage): Refusal | null {
    const { messageBytesMax } = this.#options;
    if (message.size > messageBytesMax) return tooLarge(message.destination, message.size, messageBytesMax);
    // No client could subscribe to it.
    if (!isReadableLength(message.destination)) return { ...badDestination(message.destination), code: 'too-large' };
    const before = { messages: 0, bytes: 0, queues: new Map() };
    const full = this.#options.hasQueueLimits() ? this.#queues.refusalOfReceived(message) : null;
    return full ?? this.refusalOfHost(message.destination, message.size) ?? this.refusalFor(message, before);
  }

  /** Checks `maxBytes` of a virtual host for links and jobs. Sessions check it for their SENDs. */
  refusalOfHost(destination: string, size: number): Refusal | null {
    if (!hasHostMark(destination)) return null;
    const host = hostOf(destination);
    const isFull = this.#state.messages.directory.usageOf(host).bytes + size > this.#options.hostBytesMax(host);
    if (!isFull || replacesOldest(this.#state, this.#options, destination, size)) return null;
    return queueFull(destination, 'its virtual host has reached maxBytes');
  }

  /** See `QueueLimits.countFree`. */
  countFree(queue: string): number {
    return this.#options.hasQueueLimits() ? this.#queues.countFree(queue) : Infinity;
  }

  /** See `QueueLimits.misses`. */
  misses(queue: string, size: number, mayRefuse: boolean): boolean {
    return this.#queues.misses(queue, size, mayRefuse);
  }

  /** Counts the command's message, if it has one, until the command is applied. */
  noteProposed(command: Uint8Array): void {
    if (!isCounted(command)) return;
    this.#messages++;
    this.#bytes += command.length + recordOverheadBytes;
    const message = this.#options.hasQueueLimits() ? this.#reader.read(command) : null;
    if (message !== null) this.#queues.noteProposed(message);
  }

  /** Handles an applied command of any node. */
  noteApplied(command: Uint8Array): void {
    if (!isCounted(command)) return;
    this.#messages = Math.max(0, this.#messages - 1);
    this.#bytes = Math.max(0, this.#bytes - command.length - recordOverheadBytes);
    const message = this.#queues.isNothingInFlight ? null : this.#reader.read(command);
    if (message !== null) this.#queues.noteApplied(message);
  }
}

function isCounted(command: Uint8Array): boolean {
  return isProposedByNode(command) || isTakeOver(command[1]);
}
