import { blockedTooLong } from '../session/frame-error.ts';
import type { SendObstacle } from '../session/frame-error.ts';
import { namesJobStates } from '../session/keys/send-key.ts';
import { frameMemoryBytes } from './buffered-frames.ts';
import type { BrokerPort, SessionEndpoint } from '@lockstep/core';
import { BudgetShare } from '@lockstep/kernel';
import type { Timer } from '@lockstep/kernel';
import type { Frame } from '../codec/index.ts';
import type { Session } from '../session/session.ts';
import type { StompConnectionOptions } from './stomp-connection-options.ts';

export interface DeferringParts extends Pick<StompConnectionOptions, 'clock' | 'limits' | 'budget' | 'producers'> {
  readonly session: Session;
  readonly port: BrokerPort;
  readonly endpoint: SessionEndpoint;
  /**
   * Called at intervals while the client is blocked. The connection then checks whether the client has gone, because
   * the end of its input may be hidden behind unread frames.
   */
  readonly onStillBlocked: () => void;
}

interface DeferredFrame {
  readonly frame: Frame;
  readonly destinations: readonly string[];
  readonly sinceMs: number;
  /** The full queue for which it waits, or for which an earlier frame waits. */
  blocked: SendObstacle;
}

/** The frames that wait for one destination, in order. */
interface Lane {
  readonly frames: DeferredFrame[];
  /** When the destination last took a frame. */
  movedAtMs: number;
}

/** Shorter waits are not reported. */
const reportedAfterMs = 100;
const checkEveryMs = 1000;

/**
 * The SENDs and COMMITs of a client with `on-refusal:continue` that wait for room in a queue, up to
 * `limits.parkedBytes`. Frames with a common destination keep their order, and all others pass them.
 *
 * A COMMIT does not hold up a stream of job states. Lockstep's client adds a job's record to the transaction of its
 * handler, and all other jobs of the worker need the same stream. The records of different jobs need no order.
 */
export class DeferredSends {
  /** Whether a full queue may have got room since `processNext` last found no frame to process. */
  mayHaveRoom = false;
  readonly #parts: DeferringParts;
  readonly #share: BudgetShare;
  /** In the order of their arrival. */
  readonly #frames = new Set<DeferredFrame>();
  readonly #lanes = new Map<string, Lane>();
  /** The ids of the transactions whose COMMIT waits. */
  readonly #committing = new Set<string | undefined>();
  #timer: Timer | null = null;
  #isReported = false;

  constructor(parts: DeferringParts) {
    this.#parts = parts;
    this.#share = new BudgetShare(parts.budget);
  }

  get bytes(): number {
    return this.#share.bytes;
  }

  get size(): number {
    return this.#frames.size;
  }

  /** The destinations of the waiting frames. */
  get destinations(): Iterable<string> {
    return this.#lanes.keys();
  }

  /** Returns why the frame may not pass the waiting ones; null: it may. */
  findObstacle(frame: Frame): SendObstacle | null {
    if (this.#frames.size === 0) return null;
    for (const destination of this.#parts.session.destinationsOf(frame)) {
      const lane = this.#lanes.get(destination);
      if (lane !== undefined) return lane.frames[0]!.blocked;
    }
    return this.#followsAll(frame) ? this.#frames.values().next().value!.blocked : null;
  }

  /**
   * Keeps a copy of a frame that has to wait. Returns false if no memory is left for the copy, or if the frame must
   * follow all deferred frames. The whole connection must then wait with the frame.
   */
  add(frame: Frame, blocked: SendObstacle): boolean {
    const { session, limits, producers, clock } = this.#parts;
    const bytes = frameMemoryBytes(frame);
    if (this.#followsAll(frame) || this.#share.bytes >= limits.parkedBytes) return false;
    if (!this.#share.resize(this.#share.bytes + bytes)) return false;
    producers.adjustWaitingBytes(bytes);
    const needsLane = (destination: string): boolean =>
      frame.command !== 'COMMIT' ||
      destination === blocked.destination ||
      this.#lanes.has(destination) ||
      !this.#isJobStates(destination);
    const destinations = [...new Set(session.destinationsOf(frame))].filter(needsLane);
    const deferred = { frame: frame.copy(), destinations, sinceMs: clock.monotonicMs(), blocked };
    this.#frames.add(deferred);
    if (frame.command === 'COMMIT') this.#committing.add(frame.header('transaction'));
    for (const destination of destinations) {
      if (this.#lanes.get(destination)?.frames.push(deferred) === undefined)
        this.#lanes.set(destination, { frames: [deferred], movedAtMs: 0 });
    }
    this.#timer ??= clock.setTimer(reportedAfterMs, () => this.#check());
    return true;
  }

  /** Passes a frame whose queues have room to the session. False: there is none. */
  processNext(): boolean {
    if (!this.mayHaveRoom) return false;
    const { session, clock } = this.#parts;
    for (const { frames } of this.#lanes.values()) {
      const first = frames[0]!;
      if (!this.#isFirst(first) || !this.#hasRoom(first)) continue;
      const nowMs = clock.monotonicMs();
      for (const destination of first.destinations) this.#lanes.get(destination)!.movedAtMs = nowMs;
      const { unanswered } = session.context;
      const { waitReason } = unanswered;
      if (nowMs - first.sinceMs >= reportedAfterMs) unanswered.waitReason = first.blocked.reason;
      session.handleFrame(this.#remove(first));
      unanswered.waitReason = waitReason;
      return true;
    }
    this.mayHaveRoom = false;
    return false;
  }

  /** Removes and returns the oldest frame, whether or not its queues have room. */
  shift(): Frame | null {
    const [oldest] = this.#frames;
    return oldest === undefined ? null : this.#remove(oldest);
  }

  clear(): void {
    for (const deferred of this.#frames) this.#remove(deferred);
  }

  /**
   * Whether the frame must wait until all deferred frames are done. A DISCONNECT always must. While a COMMIT is
   * deferred, so must an UNSUBSCRIBE that could void the COMMIT's ACKs, and a frame that reuses the id of that
   * transaction.
   */
  #followsAll(frame: Frame): boolean {
    if (frame.command === 'DISCONNECT') return true;
    if (this.#committing.size === 0) return false;
    if (frame.command !== 'UNSUBSCRIBE') return this.#committing.has(frame.header('transaction'));
    const subscription = this.#parts.session.context.deliveries.findById(frame.header('id') ?? '');
    if (subscription === undefined) return true;
    // After `drain`, the client can still settle its messages.
    return subscription.hasUnacknowledgedInTransaction && frame.header('drain') !== 'true';
  }

  #isJobStates(destination: string): boolean {
    return namesJobStates(destination) && this.#parts.port.isStream(destination);
  }

  #isFirst(deferred: DeferredFrame): boolean {
    return deferred.destinations.every((destination) => this.#lanes.get(destination)!.frames[0] === deferred);
  }

  /**
   * Whether all queues of the frame have room. If a queue is full, asks the broker to resume the connection when that
   * queue may have room again.
   */
  #hasRoom(deferred: DeferredFrame): boolean {
    const { port, endpoint } = this.#parts;
    for (const destination of deferred.destinations) {
      const status = port.sendStatusOf(destination);
      if (status?.isFull !== true) continue;
      deferred.blocked = { code: 'queue-full', destination, reason: status.reason };
      port.callWhenNotFull(endpoint, destination);
      return false;
    }
    return true;
  }

  /** The frame must be the first of its lanes. */
  #remove(deferred: DeferredFrame): Frame {
    const { frame, destinations } = deferred;
    const { producers } = this.#parts;
    this.#frames.delete(deferred);
    if (frame.command === 'COMMIT') this.#committing.delete(frame.header('transaction'));
    for (const destination of destinations) {
      const { frames } = this.#lanes.get(destination)!;
      frames.shift();
      if (frames.length === 0) this.#lanes.delete(destination);
    }
    this.#share.resize(this.#share.bytes - frameMemoryBytes(frame));
    producers.adjustWaitingBytes(-frameMemoryBytes(frame));
    if (this.#frames.size > 0) return frame;
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#isReported) producers.removeBlocked();
    this.#isReported = false;
    return frame;
  }

  /** Refuses the frames whose queues have taken nothing for `limits.sendWait`. */
  #check(): void {
    const { session, clock, limits, producers, endpoint } = this.#parts;
    if (session.isFinishing) return;
    const nowMs = clock.monotonicMs();
    let nextMs = checkEveryMs;
    for (const deferred of this.#frames) {
      if (!this.#isFirst(deferred)) continue;
      if (!this.#isReported) producers.addBlocked(deferred.blocked);
      this.#isReported = true;
      const moves = deferred.destinations.map((destination) => this.#lanes.get(destination)!.movedAtMs);
      const leftMs = Math.max(deferred.sinceMs, ...moves) + limits.sendWaitMs - nowMs;
      if (leftMs > 0) {
        nextMs = Math.min(nextMs, Math.max(leftMs, reportedAfterMs));
        continue;
      }
      const frame = this.#remove(deferred);
      producers.countRefusal('held-up');
      session.refuse(frame, blockedTooLong(frame, undefined, limits.sendWaitMs, deferred.blocked));
    }
    if (this.#frames.size > 0) {
      this.#timer = clock.setTimer(nextMs, () => this.#check());
      this.#parts.onStillBlocked();
    }
    endpoint.resume();
  }
}
