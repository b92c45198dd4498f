import { writeRangeStarts, queuePositionsMax } from '../../model/commands/sequence-encoder.ts';
import type { QueuePosition } from '../../model/commands/sequence-encoder.ts';
import type { DispatchRange } from '../../state/queues/dispatch-range.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { RangeCheck } from './dispatch-context.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * Deliveries are not in the log, so after a fail-over the new master cannot know which messages a lost node holds. To
 * narrow that down, a master delivers only within each queue's *dispatch range*, which all replicas know (ADR 0058). The
 * log stores a *start* position for each queue. The range *ends* a fixed number of messages, usually 4,096, after that
 * start, and includes everything before. This class moves the start on before the deliveries reach the end.
 *
 * For example, a queue has the messages 1 to 20,000, and a consumer with a prefetch of 5,000 subscribes:
 *
 * ```text
 *   event                      start   end     the consumer gets
 *   dispatch                   0       4,097   1 to 4,096. The delivery of 2,049 asks for that start.
 *   4,097 is next              0       4,097   nothing. The master asks for the start 4,097.
 *   the log applies the start  2,049   6,145   4,097 to 5,000
 * ```
 *
 * With a prefetch of 1,000, the acknowledgements keep each delivery among the first 2,048 messages, and the master
 * proposes nothing.
 */
export class DispatchRanges {
  readonly #ports: MasterPorts;
  readonly #range: DispatchRange;
  readonly #knowsAllConsumers: () => boolean;
  /** The starts that are yet to be proposed, by queue. */
  readonly #requested = new Map<string, number>();
  #isEnablingProposed = false;

  /** `knowsAllConsumers`: every node has attached, and the registrations of its consumers are proposed. */
  constructor(ports: MasterPorts, knowsAllConsumers: () => boolean) {
    this.#ports = ports;
    this.#range = ports.state.messages.dispatchRange;
    this.#knowsAllConsumers = knowsAllConsumers;
  }

  /**
   * When the master delivers a message that lies this many messages after the start, it proposes that message's
   * position as the new start. The range then moves on before the master reaches its end. A queue with no more messages
   * than this needs no check.
   */
  get movingDistance(): number {
    return this.#range.isEnabled ? this.#range.messages >> 1 : Infinity;
  }

  /** False: the message lies beyond the range. The queue's listener is told when the range has moved. */
  admits(queue: Queue, position: number, check: RangeCheck): boolean {
    if (position < check.freeBelow) return true;
    const { list, name, rangeStart } = queue;
    const findMovingPosition = (): number =>
      list.positionAfter(Math.max(rangeStart, check.requestedStart), this.movingDistance);
    let movingPosition = findMovingPosition();
    if (position >= movingPosition) {
      check.requestedStart = position;
      this.#requested.set(name, position);
      this.#ports.scheduler.wake(this);
      movingPosition = findMovingPosition();
    }
    // The positions were counted among the present messages. Later messages can lie beyond the range, so the result
    // holds only up to the applied position.
    check.freeBelow = Math.min(movingPosition, this.#range.endOf(queue), this.#ports.state.applied + 1);
    return position < check.freeBelow;
  }

  get hasRequests(): boolean {
    return this.#requested.size > 0;
  }

  /**
   * Extends the range of each registered queue over all its messages. A new master needs this if a power failure may
   * have undone acknowledgements (`AwaitedNodes.mayLackAcknowledgements`). Call it before any entry that ends a lease
   * or opens a sequence.
   */
  coverAllMessages(): void {
    if (this.#range.isEnabled) this.#propose([]);
  }

  /** No event reports a new feature level, so this stays true, and each turn checks, until the ranges are enabled. */
  get hasWork(): boolean {
    return this.hasRequests || this.#mustEnable;
  }

  get #mustEnable(): boolean {
    return !this.#isEnablingProposed && !this.#range.isEnabled;
  }

  flush(): void {
    if (this.#mustEnable) return this.#enable();
    while (this.hasRequests) {
      const queues: string[] = [];
      const starts: QueuePosition[] = [];
      for (const [queue, position] of this.#requested) {
        queues.push(queue);
        starts.push({ queue: this.#ports.names.bytesOf(queue), position });
        if (starts.length === queuePositionsMax) break;
      }
      if (!this.#propose(starts)) return;
      for (const queue of queues) this.#requested.delete(queue);
    }
  }

  /**
   * Enables the ranges once every node has attached and its registrations are proposed. A later master that finds the
   * ranges enabled assumes that each exclusive consumer has its registration, and masters of older versions have not
   * set those registrations.
   */
  #enable(): void {
    if (this.#knowsAllConsumers()) this.#isEnablingProposed = this.#propose([]);
  }

  #propose(starts: readonly QueuePosition[]): boolean {
    const { options, proposer } = this.#ports;
    return proposer.proposeOne((out) => writeRangeStarts(out, options.rangeMessages, starts)) !== null;
  }
}
