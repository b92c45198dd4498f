import type { DeliveryHistory } from '../links/forwarded-message.ts';
import { defaultPriority } from '../model/attributes.ts';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeSettleHead } from '../model/commands/encoder.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { DispatchConsumer } from './dispatch/dispatch-consumer.ts';
import type { Message } from '../model/effects.ts';
import type { MessageOrigin } from '../model/read-message.ts';
import { toTopicDelivery } from '../stream/to-topic-delivery.ts';
import { memoryOverheadBytes } from '../state/costs.ts';
import { deliveriesMax } from '../state/message-chunk.ts';
import { traitsOf } from '../state/message-traits.ts';
import type { Queue } from '../state/queue.ts';
import { memoryPosition, sequenceMax } from '../state/queue-position.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { MessageTotals } from '../model/status.ts';
import type { MemoryGroup, PublishedMessage } from '../stream/messages.ts';
import type { Timers } from '../time/timers.ts';
import type { ExpiredCounts } from './expired-counts.ts';
import type { Proposer } from './proposer.ts';
import { redeliveryDelayOf, redeliveryPolicyOf } from './redelivery-policy.ts';

/** A message that only this master has. `epoch` and `number` identify its publication, and form its id. */
export interface MemoryMessage extends PublishedMessage {
  readonly epoch: number;
  /** Only for messages from another broker. */
  readonly way?: MessageOrigin;
}

const sweepIntervalMs = 1000;

export interface MemoryMessagesPorts {
  readonly policyOf: (destination: string) => DestinationPolicy;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
  readonly timers: Timers;
  readonly expired: ExpiredCounts;
}

/**
 * Messages whose producers do not want them stored (`persistent:false`). They exist only in the master's memory, and
 * are lost with its mastership. Each is placed behind the last entry that was proposed when it arrived. It therefore
 * keeps its place among all messages of its producer.
 */
export class MemoryMessages {
  readonly #state: ReplicatedState;
  readonly #dispatcher: Dispatcher;
  readonly #ports: MemoryMessagesPorts;
  readonly #log: Proposer;
  readonly #messages = new Map<number, MemoryMessage>();
  /** Queues with at least one of these messages. */
  readonly queues: Set<Queue> = new Set();
  /** Place of the last message: the log position that it follows, and its sequence number there. */
  #precedingPosition = 0;
  #sequence = 0;
  #bytes = 0;
  /** A timer is set that removes expired messages. */
  #isSweepScheduled = false;

  constructor(state: ReplicatedState, dispatcher: Dispatcher, log: Proposer, ports: MemoryMessagesPorts) {
    this.#state = state;
    this.#dispatcher = dispatcher;
    this.#log = log;
    this.#ports = ports;
  }

  /** Approximate memory use in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  get totals(): MessageTotals {
    const messages = this.#messages.size;
    return { messages, bytes: this.#bytes - messages * memoryOverheadBytes };
  }

  /** Returns the message at that position; undefined: it is settled. */
  get(position: number): MemoryMessage | undefined {
    return this.#messages.get(position);
  }

  /** Returns the message as consumers receive it; null: it is settled. */
  readMessage(position: number): Message | null {
    const message = this.#messages.get(position);
    return message === undefined ? null : toTopicDelivery(message.epoch, message.number, message);
  }

  /** Adds the message to its queue. Its bytes must not change afterwards. `history`: from another broker. */
  add(message: MemoryMessage, history?: DeliveryHistory): void {
    const { destination } = message;
    const { attributes } = message.message;
    const position = this.#nextPosition();
    const size = messageSize(message);
    this.#messages.set(position, message);
    this.#bytes += size + memoryOverheadBytes;
    const priority = attributes?.priority ?? defaultPriority;
    const traits = traitsOf(attributes, message.timestampMs);
    const queue = this.#state.messages.queue(destination);
    queue.addInMemory(priority, position, size, traits);
    this.queues.add(queue);
    if (history !== undefined && queue.list.find(position)) {
      queue.list.setCount(Math.min(history.deliveries ?? 0, deliveriesMax));
      if (history.redelivered === true) queue.list.setReturned();
    }
    if (traits !== null && traits.expiresAtMs !== 0 && !this.#isSweepScheduled) this.#scheduleSweep();
  }

  /**
   * Settles messages at once. Those that the consumer no longer holds are skipped. None becomes a dead letter: such
   * messages are dropped.
   */
  settle(consumer: DispatchConsumer, { outcome, delayMs, positions }: Omit<MemoryGroup, 'consumer'>): void {
    const { attributes } = consumer;
    const { queue } = consumer.queue;
    const policy = redeliveryPolicyOf(this.#ports.policyOf(queue.name), attributes, outcome === 'dead-letter', delayMs);
    for (const position of positions) {
      if (!this.#dispatcher.startSettlement(consumer, queue.name, position)) continue;
      const { list } = queue;
      list.find(position);
      const isCounted = outcome === 'requeue' || outcome === 'delay';
      if (outcome === 'return') list.setReturned();
      else if (!isCounted || list.count + 1 >= policy.maxDeliveries) {
        this.#removeFound(queue, position);
        continue;
      } else {
        const waitMs = redeliveryDelayOf(policy, list.count);
        list.setCount(list.count + 1);
        list.found.setNotBefore(waitMs === 0 ? 0 : this.#ports.now() + waitMs);
      }
      queue.listener?.onRequeued();
    }
  }

  /** Removes all messages without a holder from the queue, and returns their number. */
  purge(name: string): number {
    const queue = this.#state.queues.get(name);
    if (queue === undefined) return 0;
    let purged = 0;
    for (const [position, { destination }] of this.#messages) {
      if (destination !== name || !queue.list.find(position) || queue.list.holder !== 0) continue;
      this.#removeFound(queue, position);
      purged++;
    }
    return purged;
  }

  /** Removes all messages when the mastership ends. */
  close(): void {
    const bytes = new Map<string, number>();
    for (const message of this.#messages.values()) {
      const { destination } = message;
      bytes.set(destination, (bytes.get(destination) ?? 0) + messageSize(message));
    }
    for (const [name, of] of bytes) this.#state.queues.get(name)?.dropMemory(of);
    this.#messages.clear();
    this.queues.clear();
    this.#bytes = 0;
  }

  #scheduleSweep(): void {
    this.#isSweepScheduled = true;
    this.#ports.timers.after(sweepIntervalMs, () => {
      this.#isSweepScheduled = false;
      if (this.#removeExpired()) this.#scheduleSweep();
    });
  }

  /** Removes expired messages without a holder. Returns whether messages remain that will expire. */
  #removeExpired(): boolean {
    const nowMs = this.#ports.now();
    let isExpiring = false;
    for (const [position, { destination, message }] of this.#messages) {
      const expiresAtMs = message.attributes?.expiresAtMs ?? 0;
      if (expiresAtMs === 0) continue;
      const queue = this.#state.messages.queue(destination);
      const isReady = queue.list.find(position) && queue.list.holder === 0;
      if (expiresAtMs > nowMs || !isReady) isExpiring = true;
      else {
        this.#ports.expired.add(queue.name, 1);
        this.#removeFound(queue, position);
      }
    }
    return isExpiring;
  }

  #removeFound(queue: Queue, position: number): void {
    this.#bytes -= queue.list.size + memoryOverheadBytes;
    this.#messages.delete(position);
    queue.removeFound();
    if (queue.list.total === queue.list.length) this.queues.delete(queue);
  }

  /**
   * Ensures that the next message has a place behind the last log entry. False: there is none, and the log does not
   * accept commands at present. A message that is added nevertheless is placed behind the next entry.
   */
  ensurePlace(): boolean {
    if (this.#log.position > this.#precedingPosition || this.#sequence < sequenceMax) return true;
    // An entry without effect provides new places.
    const out = new ByteWriter(0);
    writeSettleHead(out);
    return this.#log.propose([out.view(0, out.length)]) !== null;
  }

  #nextPosition(): number {
    const precedingPosition = this.ensurePlace() ? this.#log.position : this.#precedingPosition + 1;
    if (precedingPosition > this.#precedingPosition) {
      this.#precedingPosition = precedingPosition;
      this.#sequence = 0;
    }
    return memoryPosition(this.#precedingPosition, ++this.#sequence);
  }
}

function messageSize({ message: { headerBlock, body } }: MemoryMessage): number {
  return headerBlock.length + body.length;
}
