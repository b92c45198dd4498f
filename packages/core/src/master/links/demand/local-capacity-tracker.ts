import { DestinationPattern, hasWildcard } from '../../../model/destinations/destination-pattern.ts';
import type { ReplicatedState } from '../../../state/replicated-state.ts';
import type { MasterContext } from '../../master-context.ts';
import type { PatternDemand } from './pattern-demand.ts';

/**
 * How many messages of a queue or pattern this broker can take. *Capacity* is what consumers can take now, within their
 * prefetch windows. *Room* is what the limits allow the broker to store, whether or not a consumer takes it.
 */
export interface LocalCapacity {
  /** Free capacity after all local messages have been delivered. */
  readonly freeCapacity: number;
  /** Total capacity of the clients' empty windows. */
  readonly totalCapacity: number;
  /**
   * Messages from links whose entries are proposed and not applied yet. Each of them will use up some of
   * `freeCapacity`, or be forwarded to a further broker.
   */
  readonly arriving: number;
  /** Messages that the queue's limits admit, including `arriving`; Infinity: any number; 0 while it is paused. */
  readonly queueRoom: number;
  /**
   * Like `queueRoom`, for messages that only pass through to a further broker. It is the room in a queue that drops its
   * oldest messages when it is full, while `queueRoom` is the room in a queue that keeps new messages out.
   */
  readonly transitRoom: number;
  /** Messages in the queue that no client holds; 0 for a pattern. */
  readonly waiting: number;
}

/**
 * Counts how many more messages of a queue or pattern this broker can take from links, which turn that number into
 * *credit*: the permission for another broker to send that many. Everything is computed on request, apart from the
 * messages that are proposed and not applied yet.
 *
 * For example, a queue's only consumer has a prefetch of 10 and holds 4 messages, and 2 from a link are in flight in
 * the log. `totalCapacity` is then 10, `freeCapacity` 6, and `arriving` 2.
 */
export class LocalCapacityTracker {
  readonly #context: MasterContext;
  readonly #patterns: PatternDemand;
  readonly #arriving: ArrivingMessages;

  constructor(context: MasterContext, patterns: PatternDemand) {
    this.#context = context;
    this.#patterns = patterns;
    this.#arriving = new ArrivingMessages(context.state);
  }

  /** Stops the dispatcher from noting changes for `takeChangedCapacity`. */
  close(): void {
    this.#context.dispatcher.changedCapacity = null;
  }

  /** Returns the queues whose capacity may have grown since the last call. */
  takeChangedCapacity(): Iterable<string> {
    const { dispatcher } = this.#context;
    const changed = dispatcher.changedCapacity;
    if (changed?.size === 0) return [];
    // The dispatcher notes nothing until the first call gives it a set.
    dispatcher.changedCapacity = new Set();
    return changed ?? [];
  }

  /** A message from another broker has been proposed for the queue at that position. */
  noteArrival(queue: string, position: number): void {
    this.#arriving.add(queue, position);
    this.#patterns.noteArrival(queue);
  }

  /** Returns the capacity of the consumers, with the room in the queue. The room for a pattern has no limit. */
  capacityFor(destination: string): LocalCapacity {
    const { limits, state } = this.#context;
    const queueRoom = hasWildcard(destination) ? Infinity : limits.queues.countFree(destination);
    const isPaused = state.queues.get(destination)?.paused === true;
    const transitRoom = hasWildcard(destination) ? Infinity : limits.forwards.countTransitRoom(destination);
    return { ...this.#capacityOfConsumers(destination), queueRoom: isPaused ? 0 : queueRoom, transitRoom };
  }

  /** Adds up the prefetch windows of a queue's consumers, each of which holds `messages` of at most `messagesMax`. */
  #capacityOfConsumers(destination: string): Omit<LocalCapacity, 'queueRoom' | 'transitRoom'> {
    const arriving = this.#arriving.countFor(destination);
    if (!hasWildcard(destination)) {
      const found = this.#context.state.queues.get(destination);
      let freeCapacity = 0;
      let totalCapacity = 0;
      // The list includes the messages that clients hold, which the loop subtracts.
      let waiting = found?.list.length ?? 0;
      for (const consumer of this.#context.dispatcher.consumersOf(destination)) {
        // Consumers that are leaving, or that stand for links, give no capacity.
        if (consumer.isClosing || !consumer.isClient) continue;
        const { window, getsDeliveries, dispatch } = consumer;
        waiting -= window.messages;
        // Neither does a consumer on *standby*, which waits while another one is the exclusive consumer.
        if (dispatch.exclusive.isStandby(consumer)) continue;
        totalCapacity += window.messagesMax;
        // `admits` is called for its side effect. Several queues can share a window, and a full window later wakes only
        // the consumers that have called `admits` meanwhile.
        const hasCapacity = window.hasCapacity || window.admits();
        // `getsDeliveries` is false while the consumer's node is not attached to this master.
        if (getsDeliveries && hasCapacity) freeCapacity += window.messagesMax - window.messages;
      }
      return { arriving, freeCapacity, totalCapacity, waiting };
    }
    const freeCapacity = this.#patterns.freeCapacityOf(destination, (queue) => this.#arriving.countFor(queue) > 0);
    return { arriving, freeCapacity, totalCapacity: this.#patterns.totalCapacityOf(destination), waiting: 0 };
  }
}

/**
 * Queue messages from other brokers that are in flight in the log. They use capacity that the consumers still report as
 * free.
 */
class ArrivingMessages {
  readonly #state: ReplicatedState;
  readonly #counts = new Map<string, number>();
  /** In the order of their positions. */
  #messages: { readonly queue: string; readonly position: number }[] = [];
  /** The index of the first of `#messages` that `#counts` still includes. The earlier ones are applied. */
  #head = 0;

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  /** `position`: the log position for which the message was proposed. */
  add(queue: string, position: number): void {
    this.#messages.push({ queue, position });
    this.#counts.set(queue, (this.#counts.get(queue) ?? 0) + 1);
  }

  /** Counts the messages for a queue, or for all queues that match a pattern. */
  countFor(destination: string): number {
    this.#removeApplied();
    if (this.#counts.size === 0 || !hasWildcard(destination)) return this.#counts.get(destination) ?? 0;
    const pattern = DestinationPattern.parse(destination);
    let count = 0;
    for (const [queue, messages] of this.#counts) if (pattern?.covers(queue) === true) count += messages;
    return count;
  }

  #removeApplied(): void {
    const messages = this.#messages;
    for (; this.#head < messages.length && messages[this.#head]!.position <= this.#state.applied; this.#head++) {
      const { queue } = messages[this.#head]!;
      const left = this.#counts.get(queue)! - 1;
      if (left === 0) this.#counts.delete(queue);
      else this.#counts.set(queue, left);
    }
    if (this.#head < messages.length) return;
    this.#messages = [];
    this.#head = 0;
  }
}
