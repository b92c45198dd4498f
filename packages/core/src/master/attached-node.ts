import type { Steps } from '@lockstep/kernel';
import type { ConsumerNode } from './dispatch/consumer.ts';
import type { DispatchConsumer } from './dispatch/queue-dispatch.ts';
import type { ProposalStreamView } from '../state/proposal-stream-state.ts';
import type { RefusedSessions } from '../stream/refused-sessions.ts';
import type { AttachedConsumer, ConsumerKey, MasterMessage } from '../stream/messages.ts';
import { TopicPublisher } from './topic-publisher.ts';

/**
 * The master's state for one epoch of a node. Created when the node first attaches, kept while it is detached, and
 * discarded when its lease expires.
 */
export class AttachedNode implements ConsumerNode {
  readonly node: string;
  readonly epoch: number;
  isAttached = false;
  /** The progress while a node attaches with more consumers than one turn can resume. */
  attachProgress: { readonly consumers: readonly AttachedConsumer[]; readonly steps: Steps } | null = null;
  /** Number of the last command that was proposed; it is complete or in flight. */
  number: number;
  /** Refused sessions, including refusals that are in flight. */
  readonly refused: RefusedSessions;
  readonly consumers: Map<ConsumerKey, DispatchConsumer> = new Map();
  /** Number of the node's consumers by queue. */
  readonly queues: Map<string, number> = new Map();
  /** Marks in flight by queue: their number, and the value of the last one. */
  readonly marksInFlight: Map<string, { count: number; on: boolean }> = new Map();
  readonly publisher: TopicPublisher = new TopicPublisher();
  #consumers: ConsumerKey[] = [];
  #positions: number[] = [];
  #sizes: number[] = [];
  #counts: number[] = [];

  /** `stream`: all proposed commands of the stream must be applied. */
  constructor({ node, epoch, number, refused }: ProposalStreamView) {
    this.node = node;
    this.epoch = epoch;
    this.number = number;
    this.refused = new Map(refused);
  }

  add(consumer: DispatchConsumer): void {
    this.consumers.set(consumer.key, consumer);
    const { name } = consumer.queue.queue;
    this.queues.set(name, (this.queues.get(name) ?? 0) + 1);
  }

  /** Returns true if it was the node's last consumer of the queue. */
  remove(consumer: DispatchConsumer): boolean {
    this.consumers.delete(consumer.key);
    const { name } = consumer.queue.queue;
    const left = (this.queues.get(name) ?? 1) - 1;
    if (left > 0) this.queues.set(name, left);
    else this.queues.delete(name);
    return left === 0;
  }

  deliver(consumer: ConsumerKey, position: number, size: number, counts: number): void {
    this.#consumers.push(consumer);
    this.#positions.push(position);
    this.#sizes.push(size);
    this.#counts.push(counts);
  }

  /** Ends the turn: appends the collected deliveries to `messages`. */
  collectMessages(applied: number, messages: MasterMessage[]): void {
    if (this.#positions.length > 0) {
      const consumers = this.#consumers;
      const positions = this.#positions;
      messages.push({ type: 'deliver', applied, consumers, positions, sizes: this.#sizes, counts: this.#counts });
      this.#clear();
    }
    this.publisher.collectResults(messages);
  }

  /**
   * Handles a detached node. Undelivered messages stay assigned to its consumers until the node attaches and reports
   * what they hold.
   */
  detach(): void {
    this.isAttached = false;
    this.publisher.detach();
    this.#clear();
    for (const consumer of this.consumers.values()) consumer.queue.setServed(consumer, false);
  }

  #clear(): void {
    this.#consumers = [];
    this.#positions = [];
    this.#sizes = [];
    this.#counts = [];
  }
}
