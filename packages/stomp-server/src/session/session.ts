import { writeError } from '../codec/index.ts';
import { readConnect } from './connect.ts';
import { ConnectHandler } from './connect-handler.ts';
import { ReplySubscriptions } from './reply-subscriptions.ts';
import { SendHandler } from './send-handler.ts';
import { SettleHandler } from './settle-handler.ts';
import { SubscribeHandler } from './subscribe-handler.ts';
import { TransactionHandler } from './transaction-handler.ts';
import { blockedTooLong, idleTransaction, invalidFrame, refusedByBroker } from './request-errors.ts';
import { findForbidden } from './permission.ts';
import { SessionContext } from './session-context.ts';
import type { Effect } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import type { Access, Admission } from '../access.ts';
import type { InputBudget } from '../input-budget.ts';
import type { Frame, FrameWriter, StompError, StompVersion } from '../codec/index.ts';
import type { BrokerIdentity } from './connected-frame.ts';
import type { FrameError } from './frame-error.ts';
import type { StompLimits } from './limits.ts';
import type { HeartBeat } from './negotiation.ts';
import type { SessionSink } from './session-context.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';

const CONNECTING = 0;
/** The login or the client-id check has not finished yet. */
const ADMITTING = 1;
const OPEN = 2;
/** No more frames are accepted; the replies to earlier requests are pending. */
const FINISHING = 3;
const OVER = 4;

/** How a session ends once all earlier requests have been answered. */
interface Ending {
  readonly fault: FrameError | null;
  readonly receipt: string | undefined;
  readonly how: 'clean' | 'lost';
}

/**
 * The protocol state of one client connection. It consumes frames and effects, and produces frames (in the writer) and
 * requests (to the sink). It has no socket, timer or clock, never throws because of a client's input, and uses bounded
 * memory: open transactions are charged to the node's budget.
 *
 * Every frame that requests a receipt is answered by that RECEIPT or by an ERROR. After an ERROR, a DISCONNECT or the
 * end of the input the session accepts no more frames. It is over (`isOver`) when the earlier requests have been
 * answered; the connection must then be closed after the writer's bytes have been sent.
 */
export class Session {
  readonly id: SessionId;
  readonly settlements: SettleHandler;
  readonly #writer: FrameWriter;
  readonly #sink: SessionSink;
  readonly #context: SessionContext;
  readonly #connecting: ConnectHandler;
  readonly #sending: SendHandler;
  readonly #subscribing: SubscribeHandler;
  readonly #transacting: TransactionHandler;
  #phase = CONNECTING;
  #isAttached = false;
  #ending: Ending | null = null;
  /** The session ends because the broker refused a request. */
  #isRefusedByBroker = false;

  constructor(
    id: SessionId,
    self: BrokerIdentity,
    limits: StompLimits,
    budget: InputBudget,
    writer: FrameWriter,
    sink: SessionSink,
  ) {
    this.id = id;
    this.#writer = writer;
    this.#sink = sink;
    const context = new SessionContext(id, self.broker, limits, budget, writer, sink);
    this.#context = context;
    this.#connecting = new ConnectHandler(context, self, {
      onAttached: () => (this.#isAttached = true),
      onAccepted: () => {
        this.#phase = OPEN;
        this.#isAttached = true;
      },
      onLinked: () => this.#close(OVER),
      onRefused: (fault, receipt) => this.#finish({ fault, receipt, how: 'clean' }),
      onUnavailable: () => this.leave(),
    });
    this.#subscribing = new SubscribeHandler(context);
    this.#sending = new SendHandler(context, new ReplySubscriptions(context, this.#subscribing));
    this.settlements = new SettleHandler(context);
    this.#transacting = new TransactionHandler(context);
  }

  /** The version for parsing the next frames. */
  get version(): StompVersion {
    return this.#writer.version;
  }

  /** Milliseconds; negotiated by CONNECT. */
  get heartBeat(): HeartBeat {
    return this.#connecting.heartBeat;
  }

  get isConnected(): boolean {
    return this.#phase === OPEN;
  }

  /** The client's permissions, once it is connected. */
  get access(): Access {
    return this.#context.access;
  }

  /** The client's login, once it is connected; null for an anonymous client. */
  get user(): string | null {
    return this.#context.access.user;
  }

  /** Whether the login is being checked. No frames are accepted until then. */
  get isAdmitting(): boolean {
    return this.#phase === ADMITTING;
  }

  /** Whether the session has stopped accepting frames. */
  get isFinishing(): boolean {
    return this.#phase >= FINISHING;
  }

  /** Whether the session has ended: it writes and requests nothing more. */
  get isOver(): boolean {
    return this.#phase === OVER;
  }

  /** The message of the ERROR with which the session ends; null if there is none. */
  get refusal(): string | null {
    return this.#ending?.fault?.message ?? null;
  }

  get unansweredCount(): number {
    return this.#context.unanswered.count;
  }

  /** Message bytes in requests that the broker has not answered. */
  get unansweredBytes(): number {
    return this.#context.unanswered.bytes;
  }

  /** Whether the client has unacknowledged messages. */
  get hasUnacknowledged(): boolean {
    return this.#context.deliveries.hasUnacknowledged;
  }

  /** Why the current frames had to wait, which their RECEIPTs report. Null: they did not. */
  set waitReason(reason: string | null) {
    this.#context.waitReason = reason;
  }

  get hasTransactions(): boolean {
    return this.#context.transactions.size > 0;
  }

  /**
   * Ends the session with an ERROR if a transaction is idle, and returns whether it did. See
   * `OpenTransactions.findIdle`.
   */
  endIdleTransaction(looksMax: number, ageMs: number): boolean {
    if (this.#phase !== OPEN) return false;
    const idle = this.#context.transactions.findIdle(looksMax);
    if (idle === null) return false;
    this.fail(idleTransaction(idle.id, ageMs));
    return true;
  }

  /** The destinations of the messages that the frame sends; empty if the frame is invalid. */
  destinationsOf(frame: Frame): readonly string[] {
    if (frame.command === 'SEND') return this.#sending.destinationsOf(frame);
    return frame.command === 'COMMIT' ? this.#transacting.destinationsOf(frame) : [];
  }

  /**
   * Processes the client's next frame. Ignored once the session is finishing; must not be called while `isAdmitting`.
   * The caller calls `settlements.submitAcks` when no more frames follow.
   */
  handleFrame(frame: Frame): void {
    if (this.isFinishing || this.isAdmitting) return;
    if (frame.command !== 'ACK') this.settlements.submitAcks();
    const fault = this.#phase === CONNECTING ? this.#connect(frame) : this.#handleConnected(frame);
    if (fault !== null) this.#finish({ fault, receipt: frame.header('receipt'), how: 'clean' });
  }

  /** Receives the result of the credentials check. */
  completeLogin(admission: Admission): void {
    if (this.#phase === ADMITTING) this.#connecting.completeLogin(admission);
  }

  /** See `SessionSink.onRenewalChecked`. */
  completeRenewal(token: number, refusal: string | null): void {
    if (refusal === null) return this.handleEffect({ type: 'reply', session: this.id, token, refusal });
    const request = this.#context.unanswered.takeAnswered(token);
    if (request === undefined || this.#phase === OVER) return;
    const fault = refusedByBroker(request, refusal);
    this.#finish(this.#ending?.fault ? this.#ending : { fault, receipt: request.receipts?.[0], how: 'clean' });
  }

  /**
   * Called after the user's permissions have changed. Ends the session with an ERROR if the user may no longer connect
   * or read a subscribed destination.
   */
  recheckAccess(): void {
    if (this.#phase !== OPEN) return;
    const { access, deliveries } = this.#context;
    if (access.revoked !== null) return this.fail({ message: access.revoked });
    for (const { destination } of deliveries.all()) {
      const fault = findForbidden(this.#context, 'SUBSCRIBE', 'read', destination);
      if (fault !== null) return this.fail(fault);
    }
  }

  /** The stream can't be parsed any further. */
  failParsing(error: StompError): void {
    this.fail(invalidFrame(error), error.receipt);
  }

  /** Ends the session with an ERROR. */
  fail(fault: FrameError, receipt?: string): void {
    if (!this.isFinishing) this.#finish({ fault, receipt, how: 'clean' });
  }

  /**
   * Ends the session with an ERROR because the broker has not accepted requests for too long. `frame`: the waiting
   * frame, or null if none is complete. The client thus always learns that its frame was not processed.
   */
  failBlocked(frame: Frame | null, reason: string): void {
    const { oldest } = this.#context.unanswered;
    const receipt = frame === null ? oldest?.receipts?.[0] : frame.header('receipt');
    this.fail(blockedTooLong(frame, oldest, this.#context.limits.sendWaitMs, reason), receipt);
  }

  /** The client has closed its side of the connection. */
  handleInputEnd(insideFrame: boolean): void {
    if (this.isFinishing) return;
    const fault = insideFrame ? { message: 'The stream ended inside a frame: no NUL' } : null;
    this.#finish({ fault, receipt: undefined, how: 'lost' });
  }

  /** Handles an effect of the broker for this session. */
  handleEffect(effect: Effect): void {
    if (this.#phase === OVER) return;
    switch (effect.type) {
      case 'deliver':
        if (this.#phase === OPEN) this.#context.deliveries.deliver(effect);
        return;
      case 'reply':
        return this.#handleReply(effect);
      // Handled by the connection.
      case 'contested':
        return;
      case 'browsed':
        if (this.#phase === OPEN) this.#context.deliveries.endBrowse(effect.subscription);
        return;
      case 'closeSession':
        this.#isAttached = false;
        this.#ending = { fault: { message: effect.message }, receipt: undefined, how: 'clean' };
        return this.finishNow();
    }
  }

  /** Ends a finishing session without waiting for the remaining replies. */
  finishNow(): void {
    const ending = this.#ending;
    if (ending === null || this.#phase === OVER) return;
    this.#close(OVER);
    if (ending.fault !== null) {
      const { hint, headers } = ending.fault;
      const message = this.#context.temporary.toClientText(ending.fault.message);
      const body = hint === undefined ? message : `${message}\n${hint}`;
      writeError(this.#writer, { message, body, receiptId: ending.receipt, headers: headers ?? [] });
    } else if (ending.receipt !== undefined && this.#context.unanswered.count === 0)
      this.#writer.receipt(ending.receipt);
    this.#submitEnd(ending.how);
  }

  /** The connection has closed. */
  lost(): void {
    this.leave(this.#ending?.how ?? 'lost');
  }

  /** Ends the session without an ERROR, because the obstacle is temporary. */
  leave(how: Ending['how'] = 'clean'): void {
    if (this.#phase === OVER) return;
    this.#close(OVER);
    this.#submitEnd(how);
  }

  /** Ends the session without `endSession`, because the broker no longer serves it. */
  abandon(): void {
    this.#close(OVER);
  }

  /** Stops accepting frames. Open transactions never take effect. */
  #close(phase: typeof FINISHING | typeof OVER): void {
    this.#phase = phase;
    this.#context.transactions.endAll();
    if (phase === OVER) this.#context.deliveries.withWritten.clear();
  }

  #submitEnd(how: 'clean' | 'lost'): void {
    if (this.#isAttached) this.#sink.submit({ type: 'endSession', session: this.id, how });
  }

  #finish(ending: Ending): void {
    const { isAdmitting } = this;
    this.settlements.submitAcks();
    this.#close(FINISHING);
    this.#ending = ending;
    // A client that is being admitted can only have requested its client-id, which it no longer needs.
    if (isAdmitting || this.#context.unanswered.count === 0) this.finishNow();
    else this.#context.hurry();
  }

  #handleReply(reply: Extract<Effect, { type: 'reply' }>): void {
    if (this.#connecting.awaitsClientId) return this.#connecting.handleClientIdReply(reply);
    const request = this.#context.unanswered.takeAnswered(reply.token);
    if (request === undefined) return;
    if (reply.refusal !== null) {
      if (!this.#isRefusedByBroker) this.#sink.onRefused?.(reply.refusal.code);
      const fault = refusedByBroker(request, reply.refusal.message);
      // Later settlements may have succeeded and get their receipts before this ERROR. Later messages are refused as
      // well; the ERROR reports the first refusal.
      const ending = this.#isRefusedByBroker
        ? this.#ending!
        : { fault, receipt: request.receipts?.[0], how: 'clean' as const };
      this.#isRefusedByBroker = true;
      return this.#finish(ending);
    }
    if (request.receipts !== null) this.#writeReceipts(request, request.receipts, reply.token);
    if (this.#phase === FINISHING && this.#context.unanswered.count === 0) this.finishNow();
  }

  #writeReceipts({ command, destination }: PendingBrokerRequest, receipts: readonly string[], token: number): void {
    const sends = command === 'SEND' || command === 'COMMIT';
    const throttled = sends ? this.#context.takeThrottledHeader(token, destination) : null;
    for (const receipt of receipts) this.#writer.receipt(receipt, throttled);
  }

  #connect(frame: Frame): FrameError | null {
    const request = readConnect(frame);
    if ('message' in request) return request;
    this.#phase = ADMITTING;
    this.#connecting.begin(request, frame.header('receipt'));
    return null;
  }

  #handleConnected(frame: Frame): FrameError | null {
    switch (frame.command) {
      case 'SEND':
        return this.#sending.send(frame);
      case 'ACK':
        return this.settlements.ack(frame);
      case 'NACK':
        return this.settlements.nack(frame);
      case 'SUBSCRIBE':
        return this.#subscribing.subscribe(frame);
      case 'UNSUBSCRIBE':
        return this.#subscribing.unsubscribe(frame);
      case 'BEGIN':
        return this.#transacting.begin(frame);
      case 'COMMIT':
        return this.#transacting.commit(frame);
      case 'ABORT':
        return this.#transacting.abort(frame);
      case 'DISCONNECT':
        this.#finish({ fault: null, receipt: frame.header('receipt'), how: 'clean' });
        return null;
      case 'CONNECT':
      case 'STOMP':
        return { message: `${frame.command}: already connected` };
      case 'CONNECTED':
      case 'MESSAGE':
      case 'RECEIPT':
      case 'ERROR':
        return { message: `${frame.command}: only the broker sends such a frame` };
    }
  }
}
