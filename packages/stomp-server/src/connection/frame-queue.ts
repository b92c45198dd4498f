import { StompError } from '../codec/index.ts';
import { FrameError, blockedTooLong } from '../session/frame-error.ts';
import type { SendObstacle } from '../session/frame-error.ts';
import { namesSchedule } from '../session/schedules/named-schedule.ts';
import { asksOrRemoves } from '../session/keys/send-key.ts';
import { BlockedTimer } from './blocked-timer.ts';
import { BufferedFrames } from './buffered-frames.ts';
import { DeferredSends } from './deferred-sends.ts';
import type { InputScheduler, TurnQueue } from '@lockstep/kernel';
import type { Frame, FrameParser } from '../codec/index.ts';
import type { FrameReservation } from '../frame-reservation.ts';
import type { PendingBrokerRequests } from '../session/pending-broker-request.ts';
import type { DeferringParts } from './deferred-sends.ts';
import type { StompConnectionOptions } from './stomp-connection-options.ts';

interface FrameQueueParts extends DeferringParts, Pick<StompConnectionOptions, 'flow' | 'isOperator'> {
  readonly parser: FrameParser;
  /** The reservation that the parser uses. */
  readonly reservation: FrameReservation;
  readonly turns: InputScheduler;
  readonly isWebSocket: boolean;
  /** A new client must wait, because the broker does not accept requests. */
  readonly onConnectBlocked: () => void;
  /** The client has no pending frame, so it may be read although the broker does not accept requests. */
  readonly onIdle: () => void;
}

/** The result of a step: continue; more input is needed; or the next frame has to wait. */
const runProcessed = 0;
const runExhausted = 1;
const runBlocked = 2;
/** A consumer is read for its end only until this many bytes wait. One that has sent more is a producer too. */
const watchedBytesMax = 16 * 1024;

const budgetReason = 'other large frames and open transactions fill limits.halfSentBytes';

/**
 * Passes a client's frames to its session in order, while the broker accepts requests.
 *
 * While the broker accepts none, a client without unacknowledged messages is not read. Other clients are still read:
 * their ACKs and NACKs overtake the waiting frames, up to `limits.parkedBytes`, so that a blocked worker does not block
 * others. A WebSocket that consumes with `ack:auto` is read up to the same limit, so that its Close frame ends the
 * deliveries. With `on-refusal:continue`, a frame that waits for a full queue holds up no others (`DeferredSends`).
 */
export class FrameQueue {
  readonly #parts: FrameQueueParts;
  readonly #unanswered: PendingBrokerRequests;
  readonly #waitingFrames: BufferedFrames;
  readonly #blockedTimer: BlockedTimer;
  /** Null until a frame is deferred. */
  #deferred: DeferredSends | null = null;
  #isProcessing = false;
  /** The last result of `BrokerPort.checkMemory`. */
  #memoryWait: string | null = null;
  /** The remaining frames are processed in a later turn of the event loop. */
  #awaitsTurn = false;

  constructor(parts: FrameQueueParts) {
    this.#parts = parts;
    this.#unanswered = parts.session.context.unanswered;
    this.#waitingFrames = new BufferedFrames(parts.limits.parkedBytes, parts.budget, parts.producers);
    this.#blockedTimer = new BlockedTimer(parts.clock, () => this.#checkWait());
  }

  /** Whether frames that have been read are waiting. */
  get hasWaitingFrames(): boolean {
    return this.#waitingFrames.size > 0 || (this.#deferred?.size ?? 0) > 0;
  }

  get waitingBytes(): number {
    return this.#waitingFrames.bytes + (this.#deferred?.bytes ?? 0);
  }

  /** Whether an ACK or NACK is among the waiting frames. */
  get hasWaitingSettlements(): boolean {
    return this.#waitingFrames.hasSettlements;
  }

  /**
   * Passes as many frames to the session as possible. Returns true if all received input has been processed and more
   * can be read. Must not be called while `isProcessing`.
   */
  processFrames(): boolean {
    const { session, clock, flow, turns } = this.#parts;
    if (this.#awaitsTurn) return false;
    const clients = session.isConnected ? turns.senders : turns.connections;
    if (clients.isSpent) {
      this.#awaitTurn(clients);
      return false;
    }
    clients.spend();
    this.#isProcessing = true;
    this.#memoryWait = this.#parts.port.checkMemory();
    if (this.#deferred !== null) this.#deferred.mayHaveRoom = true;
    const sliceEndMs = clock.monotonicMs() + flow.sliceMs;
    let step = runProcessed;
    while (step === runProcessed && !session.isFinishing) {
      step = this.#processNext();
      if (step !== runProcessed) break;
      turns.frames.spend();
      if (!turns.frames.isSpent && clock.monotonicMs() <= sliceEndMs) continue;
      this.#awaitTurn(turns.frames);
      break;
    }
    this.#isProcessing = false;
    session.settlements.submitAcks();
    // While the reservation holds bytes, a large frame is still arriving. If that frame has had to wait for its
    // reservation, its RECEIPT must report the wait, so `waitReason` is kept.
    const isDone = step === runExhausted && this.#waitingFrames.size === 0 && this.#parts.reservation.bytes === 0;
    if (isDone) this.#unanswered.waitReason = null;
    return step === runExhausted;
  }

  get isProcessing(): boolean {
    return this.#isProcessing;
  }

  /**
   * Processes the remaining frames after the connection has closed: frames sent before a disconnect still take effect
   * (STOMP 1.2, RECEIPT). Waiting frames are processed even if the broker does not accept requests, because ACKs may
   * have overtaken them. For example, a blocked worker sends the result of a job and then its ACK. The ACK takes effect
   * while the SEND waits, so dropping the SEND would lose the result.
   */
  processRemaining(): void {
    const { session, port } = this.#parts;
    while (session.isConnected && ((port.isAccepting && !session.isWaiting) || this.hasWaitingFrames)) {
      const frame = this.#deferred?.shift() ?? this.#waitingFrames.shift() ?? this.#parseNext();
      if (frame === null) break;
      session.handleFrame(frame);
    }
    session.settlements.submitAcks();
  }

  /** See `ReservationOwner.onWaitEnded`. */
  resumeArrivingFrame(): void {
    this.#endWait();
    this.#parts.endpoint.resume();
  }

  /** Stops processing and discards the waiting frames. */
  close(): void {
    this.#endWait();
    this.#blockedTimer.close();
    this.#waitingFrames.clear();
    this.#deferred?.clear();
  }

  #awaitTurn(queue: TurnQueue): void {
    this.#awaitsTurn = true;
    queue.runLater(() => {
      this.#awaitsTurn = false;
      this.#parts.endpoint.resume();
    });
  }

  #processNext(): number {
    const { session, port } = this.#parts;
    if (session.isWaiting) return runBlocked;
    if (this.#isAccepted()) {
      if (this.#deferred?.processNext() === true) {
        this.#endWait();
        return runProcessed;
      }
      const { first } = this.#waitingFrames;
      const frame = first ?? this.#parseNext();
      if (frame === null) return this.#awaitInput();
      const blocked = port.hasQueueLimits || this.#deferred !== null ? this.#findObstacle(frame) : null;
      if (session.mustWait(frame)) session.context.expedite();
      else if (this.#waitsForMemory(frame)) port.callWhenMemoryFree(this.#parts.endpoint);
      else if (blocked === null || this.#defer(frame, blocked)) {
        if (first !== null) this.#waitingFrames.shift();
        if (this.#blockedTimer.isActive) this.#endWait();
        if (blocked === null) session.handleFrame(frame);
        return runProcessed;
      }
      this.#blockedTimer.start();
      if (first === null) return this.#addWaiting(frame);
    }
    if (!this.#canReadOn()) return runBlocked;
    const frame = this.#parseNext();
    if (frame === null) return this.#awaitInput();
    if (this.#waitingFrames.hasSettlements || !session.settlements.mayOvertake(frame)) return this.#addWaiting(frame);
    session.handleFrame(frame);
    return runProcessed;
  }

  /** The parser has no complete frame. */
  #awaitInput(): typeof runExhausted | typeof runBlocked {
    if (!this.#parts.reservation.isWaiting) return runExhausted;
    this.#blockedTimer.start();
    return runBlocked;
  }

  /**
   * Whether the frame must wait because the node is short of memory. A transaction waits only at its BEGIN, because its
   * COMMIT frees memory. A worker that holds messages never waits, because it must be able to send their results.
   */
  #waitsForMemory(frame: Frame): boolean {
    if (this.#memoryWait === null || this.#parts.isOperator === true) return false;
    const adds = frame.command === 'BEGIN' || (frame.command === 'SEND' && frame.header('transaction') === undefined);
    return adds && this.#parts.session.isConnected && !this.#parts.session.context.deliveries.holdsQueueMessages;
  }

  #parseNext(): Frame | null {
    try {
      return this.#parts.parser.next();
    } catch (error) {
      if (!(error instanceof StompError)) throw error;
      this.#parts.session.handleInvalidInput(error);
      return null;
    }
  }

  /** Whether the broker accepts this client's next request. */
  #isAccepted(): boolean {
    const { session, port, endpoint, flow } = this.#parts;
    if (!port.isAccepting) {
      port.callWhenAccepting(endpoint);
      if (session.isConnected) this.#blockedTimer.start();
      else this.#parts.onConnectBlocked();
      return false;
    }
    if (session.isAdmitting) return false;
    if (this.#hasTooManyInFlight) {
      this.#blockedTimer.start();
      return false;
    }
    return endpoint.unsentBytes <= flow.outputPauseBytes;
  }

  get #hasTooManyInFlight(): boolean {
    const { flow } = this.#parts;
    return this.#unanswered.count >= flow.unansweredRequests || this.#unanswered.bytes >= flow.unansweredBytes;
  }

  /**
   * Whether to read on although no request is accepted: the client has unacknowledged messages and may want to
   * acknowledge them, or it may be about to leave.
   */
  #canReadOn(): boolean {
    const { session, endpoint, flow } = this.#parts;
    if (!session.isConnected || this.#waitingFrames.isFull || endpoint.unsentBytes > flow.outputPauseBytes)
      return false;
    if (this.#unanswered.count >= 2 * flow.unansweredRequests) return false;
    if (session.context.deliveries.hasUnacknowledged || this.#watchesForClose) return true;
    return this.#watchesForEnd && this.#waitingFrames.bytes < watchedBytesMax;
  }

  /**
   * Whether a consumer is still read for a while, although this node accepts nothing. A paused connection hides its end,
   * even behind a heart-beat, and the next master would give messages to a consumer that has long left.
   */
  get #watchesForEnd(): boolean {
    return !this.#parts.port.isAccepting && this.#parts.session.context.deliveries.count > 0;
  }

  /**
   * Whether a blocked WebSocket is still read, so that its Close frame is noticed. A browser discards the messages that
   * arrive after its Close frame, and with `ack:auto` no queue keeps those messages.
   */
  get #watchesForClose(): boolean {
    return this.#parts.isWebSocket && this.#parts.session.context.deliveries.consumesWithAutoAck;
  }

  /** Lets the frame wait apart from the others, if its client allows that. */
  #defer(frame: Frame, blocked: SendObstacle): boolean {
    const { session, port, endpoint } = this.#parts;
    port.callWhenNotFull(endpoint, blocked.destination);
    if (!session.context.continuesAfterRefusals) return false;
    return (this.#deferred ??= new DeferredSends(this.#parts)).add(frame, blocked);
  }

  /** The full queue for which the frame must wait; null: there is none. */
  #findObstacle(frame: Frame): SendObstacle | null {
    const { session, port } = this.#parts;
    const earlier = this.#deferred?.findObstacle(frame) ?? null;
    if (earlier !== null || !port.hasQueueLimits) return earlier;
    for (const destination of session.destinationsOf(frame)) {
      const status = port.sendStatusOf(destination);
      if (status?.isFull === true && !namesSchedule(frame) && !asksOrRemoves(frame))
        return { code: 'queue-full', destination, reason: status.reason };
    }
    return null;
  }

  #addWaiting(frame: Frame): typeof runProcessed {
    const { session } = this.#parts;
    if (!this.#waitingFrames.add(frame)) {
      session.finish(
        new FrameError({ code: 'broker-full', message: `${frame.command}: ${this.#waitingFrames.refusal}` }),
        frame.header('receipt'),
      );
    }
    return runProcessed;
  }

  /** See `SessionEndpoint.waitsFor`. The short waits of a busy broker do not count. */
  get waitsFor(): readonly string[] {
    const first = this.#blockedTimer.reason === null ? null : this.#waitingFrames.first;
    const ofFirst = first === null ? [] : this.#parts.session.destinationsOf(first);
    return this.#deferred === null ? ofFirst : [...new Set([...this.#deferred.destinations, ...ofFirst])];
  }

  /** Ends the wait of the next frame. */
  #endWait(): void {
    const { reason } = this.#blockedTimer;
    if (reason !== null) {
      this.#parts.producers.removeBlocked();
      this.#unanswered.waitReason = reason;
    }
    this.#blockedTimer.stop();
  }

  /** Called at intervals while the client is blocked. */
  #checkWait(): void {
    const { session, parser, endpoint } = this.#parts;
    if (session.isFinishing) return;
    if (session.isWaiting) return this.#endWait();
    if (this.#waitingFrames.size === 0) {
      const next = this.#parseNext();
      if (next !== null) this.#addWaiting(next);
    }
    const { first } = this.#waitingFrames;
    const blocked = this.#findReason(first);
    if (first === null && !parser.isMidFrame && this.#unanswered.count === 0) {
      // Only heart-beats have arrived, which need no broker.
      this.#endWait();
      this.#parts.onIdle();
    } else if (blocked === null) endpoint.resume();
    else this.#continueWait(first, blocked);
  }

  #findReason(first: Frame | null): SendObstacle | null {
    const { session, port } = this.#parts;
    const destination = first === null ? '' : (session.destinationsOf(first)[0] ?? '');
    if (!port.isAccepting) return { code: 'unavailable', destination, reason: port.blockedReason };
    if (this.#hasTooManyInFlight || (first !== null && session.mustWait(first)))
      return { code: 'unavailable', destination, reason: "what it sent before waits for the members' disks" };
    this.#memoryWait = port.checkMemory();
    if (first !== null && this.#waitsForMemory(first))
      return { code: 'broker-full', destination, reason: this.#memoryWait! };
    if (first !== null) return this.#findObstacle(first);
    return this.#parts.reservation.isWaiting ? { code: 'broker-full', destination, reason: budgetReason } : null;
  }

  #continueWait(first: Frame | null, blocked: SendObstacle): void {
    const { session, port, producers, limits, flow } = this.#parts;
    if (session.isFinishing) return;
    if (this.#blockedTimer.reason === null) producers.addBlocked(blocked);
    const { reason } = blocked;
    // When `limits.parkedBytes` is reached, further ACKs cannot be read, so a shorter time limit applies
    // (`parkedFullMs`). A client that is only read for its end has nothing to acknowledge, so it may wait as
    // long as any producer.
    const mayWait = (this.#watchesForClose || this.#watchesForEnd) && !session.context.deliveries.hasUnacknowledged;
    const isFull = this.#waitingFrames.isFull && !mayWait;
    // If the frame waits behind deferred frames, no time limit applies here. `DeferredSends` limits the wait of each
    // deferred frame, and each one that leaves makes room for this frame.
    const followsDeferred = (this.#deferred?.size ?? 0) > 0 && port.isAccepting && !this.#hasTooManyInFlight;
    // No time limit applies to a frame that waits for its reservation either, because `FrameReservation` limits that
    // wait.
    const waitMs = followsDeferred || this.#parts.reservation.isWaiting ? Infinity : limits.sendWaitMs;
    const end = this.#blockedTimer.extend(reason, isFull && !followsDeferred, waitMs, flow.parkedFullMs);
    if (end === null) return this.#parts.onStillBlocked();
    producers.countRefusal(end);
    const parked = `more than ${limits.parkedBytes} bytes wait (limits.parkedBytes): ${reason}`;
    // The client always learns which of its frames was not processed.
    const { oldest } = this.#unanswered;
    const receipt = first === null ? oldest?.receipts?.[0] : first.header('receipt');
    const obstacle = end === 'held-up' ? blocked : { ...blocked, reason: parked };
    session.finish(blockedTooLong(first, oldest, limits.sendWaitMs, obstacle), receipt);
  }
}
