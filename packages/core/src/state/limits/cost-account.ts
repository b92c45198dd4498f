import { defaultHost, hostOf, isRetainedQueue } from '@lockstep/kernel';

import type { Declaration } from '../../model/declarations.ts';
import {
  branchHeapBytes,
  branchSendHeapBytes,
  declarationBytesOf,
  forwardHeapBytes,
  forwardRecordHeapBytes,
  forwardWayHeapBytes,
  indexBytesOf,
  scheduleHeapBytes,
  queueHeapBytesOf,
  recordOverheadBytes,
  unqueuedHeapBytes,
} from './costs.ts';

/**
 * The space that one part of the state takes, such as a virtual host, or that a request would add to that part.
 * `costs.ts` has the prices.
 */
export class Cost {
  /** Messages in queues. */
  messages = 0;
  /** Header blocks and bodies. */
  bytes = 0;
  /** What the records need in the log besides `bytes`. */
  overheadBytes = 0;
  /** Memory for messages and their queues. */
  indexBytes = 0;
  /** Memory for objects on the heap of JavaScript. The messages of a queue are outside of it. */
  heapBytes = 0;

  get storeBytes(): number {
    return this.bytes + this.overheadBytes;
  }

  equals({ messages, bytes, overheadBytes, indexBytes, heapBytes }: Cost): boolean {
    const isSameSize = this.bytes === bytes && this.overheadBytes === overheadBytes;
    return isSameSize && this.messages === messages && this.indexBytes === indexBytes && this.heapBytes === heapBytes;
  }

  /**
   * `bytes` is the size of all these messages, and `overheadBytes` applies to each. `queues` is 1 if they are the first
   * messages of `queue`. Negative numbers subtract.
   */
  addMessages(messages: number, bytes: number, overheadBytes: number, queues: number, queue: string = ''): void {
    this.messages += messages;
    this.bytes += bytes;
    this.overheadBytes += messages * overheadBytes;
    this.indexBytes += indexBytesOf(messages, queues);
    if (queues !== 0) this.heapBytes += queues * queueHeapBytesOf(queue);
  }

  /** Adds what schedules cost besides `addMessages`. */
  addSchedules(schedules: number): void {
    this.heapBytes += schedules * scheduleHeapBytes;
  }

  /** Adds what the messages of forward queues cost besides `addMessages`, with their records and ways. */
  addForwards(messages: number, records: number, ways: number): void {
    this.heapBytes += messages * forwardHeapBytes + records * forwardRecordHeapBytes + ways * forwardWayHeapBytes;
  }

  /**
   * Adds `PendingCopies`: messages that cannot enter their queue until the master has written them to the log again,
   * under a new position. An example is a dead letter whose new queue already has a message at its position.
   */
  addUnqueued(messages: number, bytes: number): void {
    this.bytes += bytes;
    this.overheadBytes += messages * recordOverheadBytes;
    this.heapBytes += messages * unqueuedHeapBytes;
  }

  /** Adds (`sign` 1) or subtracts (-1) those parts of the other cost that are positive. */
  addGrowth(other: Cost, sign: 1 | -1): void {
    this.messages += sign * Math.max(0, other.messages);
    this.bytes += sign * Math.max(0, other.bytes);
    this.overheadBytes += sign * Math.max(0, other.overheadBytes);
    this.indexBytes += sign * Math.max(0, other.indexBytes);
    this.heapBytes += sign * Math.max(0, other.heapBytes);
  }
}

/**
 * The cost of everything that clients make the broker keep, by owner (ADR 0035). An owner is a part of the state whose
 * cost has a limit. Each thing belongs to the broker and to its virtual host, and some also to the streams, the forward
 * queues or the declarations. The account follows from the state, and is not stored.
 */
export class CostAccount {
  /** In `all` and `forwards`, a shared record counts once. For all other owners it counts once for each queue. */
  readonly all: Cost = new Cost();
  readonly forwards: Cost = new Cost();
  readonly streams: Cost = new Cost();
  readonly declarations: Cost = new Cost();
  /** No client is refused for duplicate ids, because new ones displace old ones. See `IdPace` for their hashes. */
  duplicateIdBytes = 0;
  /** The queues with messages that a pattern can match. */
  matchableQueues = 0;
  readonly #hosts = new Map<string, Cost>();
  readonly #forwardsByHost = new Map<string, Cost>();

  /** All memory that the account knows, on the heap and outside of it. */
  get memoryBytes(): number {
    return this.all.heapBytes + indexBytesOf(this.all.messages, 0) + this.duplicateIdBytes;
  }

  get hasHostedMessages(): boolean {
    return [...this.#hosts].some(([host, { messages }]) => host !== defaultHost && messages > 0);
  }

  ofHost(host: string): Cost {
    let cost = this.#hosts.get(host);
    if (cost === undefined) this.#hosts.set(host, (cost = new Cost()));
    return cost;
  }

  /** The part of `ofHost` that is in forward queues. */
  forwardsOf(host: string): Cost {
    let cost = this.#forwardsByHost.get(host);
    if (cost === undefined) this.#forwardsByHost.set(host, (cost = new Cost()));
    return cost;
  }

  /** Counts a record of that size when it enters its first forward queue (1), or leaves its last one (-1). */
  addForwardRecord(sign: 1 | -1, size: number): void {
    this.all.addForwards(0, sign, 0);
    this.forwards.addForwards(0, sign, 0);
    this.forwards.bytes += sign * size;
  }

  addForwardWays(host: string, ways: number): void {
    for (const cost of [this.all, this.forwards, this.ofHost(host), this.forwardsOf(host)])
      cost.addForwards(0, 0, ways);
  }

  /**
   * See `Cost.addUnqueued`. The size of the shared record is in `all` already, so only the virtual host counts it here.
   */
  addUnqueued(destination: string, sign: 1 | -1, size: number): void {
    this.all.addUnqueued(sign, 0);
    this.ofHost(hostOf(destination)).addUnqueued(sign, sign * size);
  }

  addBranch(host: string, sign: 1 | -1): void {
    for (const cost of [this.all, this.ofHost(host)]) cost.heapBytes += sign * branchHeapBytes;
  }

  /** Counts a message that a prepared branch will send. */
  addBranchSend(host: string, sign: 1 | -1, size: number): void {
    for (const cost of [this.all, this.ofHost(host)]) {
      cost.addMessages(sign, sign * size, recordOverheadBytes, 0);
      cost.heapBytes += sign * branchSendHeapBytes;
    }
  }

  /** The binding of a topic's own stream ends with the stream's last message, so it belongs to the streams. */
  addDeclaration(declaration: Declaration, sign: 1 | -1): void {
    const bytes = sign * declarationBytesOf(declaration);
    this.all.heapBytes += bytes;
    this.ofHost(hostOf(declaration.queue)).heapBytes += bytes;
    (isRetainedQueue(declaration.queue) ? this.streams : this.declarations).heapBytes += bytes;
  }
}
