import { assert, defaultHost, withPlainNames } from '@lockstep/kernel';

import { writeError } from '../codec/index.ts';
import { readConnect, refuseLink, writeConnected } from './connect.ts';
import { findFailedDelivery, toSettlementError } from './deliveries/failed-delivery.ts';
import { closedByBroker, failedRequest, refusedByBroker } from './broker-refusals.ts';
import { FrameError, hintInHost, invalidFrame } from './frame-error.ts';
import { writeStartReceipt } from './deliveries/message-frame.ts';
import { mayPassWithMaster, retryWithMaster } from './master-lookup.ts';
import { SendHandler } from './send/send-handler.ts';
import { dependsOnRouting } from './send/send-target.ts';
import { SessionContext } from './session-context.ts';
import { SettleHandler } from './deliveries/settle-handler.ts';
import { SubscribeHandler } from './subscribe/subscribe-handler.ts';
import { findSessionRefusal } from './subscribe/subscribe-plan.ts';
import { TransactionHandler } from './transactions/transaction-handler.ts';

import type { Access, Admission, Effect, KeyResult, Refusal } from '@lockstep/core';

import type { Frame, FrameWriter, StompError } from '../codec/index.ts';
import type { ConnectRequest } from './connect.ts';
import type { FailedDelivery } from './deliveries/failed-delivery.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';
import type { SessionRequestFailure } from './monitoring/service-requests.ts';
import type { SessionEvents, SessionOptions } from './session-context.ts';
import type { WrittenMessages } from './subscribe/subscription.ts';
import type { SessionBroker } from './names/host-broker.ts';
import { writeKeyReceipt } from './keys/send-key.ts';

/*
 * The life of a session:
 *
 *                CONNECT              login and client-id accepted
 *   CONNECTING ----------> ADMITTING ------------------------------> OPEN
 *       |                      |                                      |
 *       +----------------------+-------------------+------------------+
 *       | finish()                                 | finishNow()      | drop()
 *       v                                          |                  |
 *   FINISHING -- nothing is pending, --------------+                  |
 *       |        or finishNow()                    | writes the       | writes
 *       |                                          | last frame       | nothing
 *       |                                          v                  |
 *       +------- drop() ------------------------> OVER <--------------+
 *
 * Each of the three upper phases can end in each of three ways. They differ in what the client still gets:
 *
 *   way        earlier requests    last frame              used for
 *   finish     are answered first  ERROR, RECEIPT or none  DISCONNECT, a refusal, the end of the input, the node's stop
 *   finishNow  get no answer       ERROR, RECEIPT or none  a silent client, `closeSession`, a `finish` that takes too long
 *   drop       get no answer       none                    a closed connection, a client that should try another node
 *
 * An example of `finish`. A client sends SEND 1, an invalid SEND 2 and SEND 3, each with a receipt. SEND 1 is on its way
 * to the disks when the session refuses SEND 2. The session is now FINISHING: it ignores SEND 3, and holds the ERROR
 * back. When the broker has answered SEND 1, the session writes RECEIPT 1, then the ERROR, and is OVER. The client thus
 * knows that message 1 is stored. With the ERROR first, it could not know, and would send the message again.
 *
 * On reaching OVER, the session submits `endSession` if the broker knows it. The broker then returns the client's
 * unacknowledged messages to their queues.
 *
 * A link from another broker never becomes OPEN. It goes from ADMITTING to OVER with CONNECTED as its last frame, and
 * the links take over the connection.
 */

/** The first frame has not arrived yet. */
const stateConnecting = 0;
/** The login or the client-id check has not finished yet. */
const stateAdmitting = 1;
const stateOpen = 2;
/** No more frames are accepted; the replies to earlier requests, or messages with `ack:auto`, are pending. */
const stateFinishing = 3;
/** The session writes and requests nothing more. Its connection sends what is written, and closes. */
const stateOver = 4;

/**
 * What `endSession` tells the broker. `lost`: the client may have died of a message, so the oldest message of each
 * subscription counts as a failed delivery. `clean`: the end is not a sign of that.
 */
type Departure = 'clean' | 'lost';

/** What a finishing session does when it is over. */
interface Ending {
  /** The last frame is this ERROR. Null: it is the RECEIPT, if there is a `receipt`. */
  readonly refusal: FrameError | null;
  /** The receipt of the frame that has ended the session. */
  readonly receipt: string | undefined;
  readonly how: Departure;
  /** The delivery that counts as failed, because its message would cause the same ERROR again. */
  readonly failed?: FailedDelivery;
}

/** Why a session ends without a last frame. */
type DropCause =
  /** The connection has closed, or its client does not answer. */
  | 'lost'
  /** The node cannot serve the client now. Some clients never return to a server that has sent them an ERROR. */
  | 'turned-away'
  /** The broker no longer serves the session, so it needs no `endSession`. */
  | 'abandoned';

/**
 * The protocol state of one client connection. It consumes frames and effects, and produces frames (in the writer) and
 * requests (to the broker). It has no socket, timer or clock, never throws because of a client's input, and uses bounded
 * memory: open transactions are charged to the node's budget.
 *
 * Every frame that requests a receipt is answered by that RECEIPT or by an ERROR. An ERROR ends the session, unless
 * CONNECT had `on-refusal:continue` and the refused frame has a receipt.
 */
export class Session {
  readonly context: SessionContext;
  readonly settlements: SettleHandler;
  readonly subscribing: SubscribeHandler;
  readonly transacting: TransactionHandler;
  readonly #options: SessionOptions;
  readonly #sending: SendHandler;
  #phase = stateConnecting;
  /** The CONNECT, until the client is accepted. */
  #connecting: ConnectRequest | null = null;
  /** The broker knows the session, and must be told of its end. */
  #isAttached = false;
  #ending: Ending | null = null;
  /** The token of the first request that the broker has refused; Infinity: it has refused none. */
  #refusedToken = Infinity;
  /** The generation of the permissions with which its subscriptions were last checked. */
  #checkedGeneration = 0;
  #asksMaster = false;

  constructor(options: SessionOptions, writer: FrameWriter, broker: SessionBroker, events: SessionEvents) {
    const context = new SessionContext(options, writer, broker, events);
    this.context = context;
    this.settlements = new SettleHandler(context);
    this.#options = options;
    this.subscribing = new SubscribeHandler(context);
    this.#sending = new SendHandler(context, this.subscribing);
    this.transacting = new TransactionHandler(context);
  }

  get isConnected(): boolean {
    return this.#phase === stateOpen;
  }

  /** Whether the login or the client-id is being checked. No frames are accepted until then. */
  get isAdmitting(): boolean {
    return this.#phase === stateAdmitting;
  }

  /** Whether the next frame must wait for `SessionEvents.onWaitEnded`. */
  get isWaiting(): boolean {
    return this.#asksMaster || this.context.catchUp.waiting !== null || this.context.restricted?.isWaiting === true;
  }

  /** Whether the session has stopped accepting frames. */
  get isFinishing(): boolean {
    return this.#phase >= stateFinishing;
  }

  /** Whether the session has ended: it writes and requests nothing more. */
  get isOver(): boolean {
    return this.#phase === stateOver;
  }

  /** The message of the ERROR with which the session ends; null if there is none. */
  get refusal(): string | null {
    return this.#ending?.refusal?.message ?? null;
  }

  /** The canonical destinations of the messages that the frame sends; empty if the frame is invalid. */
  destinationsOf(frame: Frame): readonly string[] {
    const handler = frame.command === 'SEND' ? this.#sending : frame.command === 'COMMIT' ? this.transacting : null;
    return handler?.destinationsOf(frame).map(this.context.broker.toCanonical) ?? [];
  }

  /** Whether the frame's destinations depend on an earlier request, whose result this node does not know yet. */
  mustWait(frame: Frame): boolean {
    return this.context.unanswered.isRerouting && dependsOnRouting(frame);
  }

  /**
   * Processes the client's next frame. Ignored once the session is finishing. The caller holds frames back while
   * `isAdmitting` or `isWaiting`, or they would be lost. It calls `settlements.submitAcks` when no more frames follow.
   */
  handleFrame(frame: Frame): void {
    if (this.isFinishing || this.isAdmitting || this.#asksMaster || this.context.catchUp.waiting !== null) return;
    if (frame.command !== 'ACK') this.settlements.submitAcks();
    if (
      this.transacting.owedError !== null &&
      (frame.command === 'DISCONNECT' || frame.header('receipt') !== undefined)
    )
      return this.finish(this.transacting.owedError, frame.header('receipt'));
    const refusal =
      this.#phase === stateConnecting
        ? this.#connect(frame)
        : (this.context.restricted?.admit(frame) ?? this.#handleConnected(frame));
    const { owedError } = this.transacting;
    if (refusal === null && owedError !== null && !this.context.deliveries.holdsQueueMessages) this.finish(owedError);
    if (refusal !== null) this.#refuseOrRetry(frame, refusal);
  }

  /** Refuses the frame, unless the cause may be that this node knows less than the master. */
  #refuseOrRetry(frame: Frame, refusal: FrameError): void {
    const { context } = this;
    if (refusal.needsCatchUp) return context.catchUp.begin(frame, context.id, context.broker);
    const { master } = this.#options;
    if (master === undefined || !mayPassWithMaster(refusal)) return this.refuse(frame, refusal);
    this.#asksMaster = true;
    const handle = (again: Frame): FrameError | null => (this.isFinishing ? null : this.#handleConnected(again));
    const onDone = (again: Frame, remaining: FrameError | null): void => {
      this.#asksMaster = false;
      context.catchUp.endFrame();
      if (remaining?.needsCatchUp === true) this.#refuseOrRetry(again, remaining);
      else if (remaining !== null) this.refuse(again, remaining);
    };
    void retryWithMaster(frame.copy(), refusal, { context, master, handle, onDone });
  }

  #handleCaughtUp(): void {
    const { catchUp, events } = this.context;
    const frame = catchUp.takeFrame();
    if (frame === null) return;
    const refusal = this.isFinishing ? null : this.#handleConnected(frame);
    if (refusal !== null) this.#refuseOrRetry(frame, refusal);
    if (this.#asksMaster) return;
    catchUp.endFrame();
    events.onWaitEnded?.();
  }

  /** Answers a frame that has had no effect. The session ends, unless the client learns of the refusal otherwise. */
  refuse(frame: Frame, refusal: FrameError): void {
    if (this.isFinishing) return;
    const { context } = this;
    const receipt = frame.header('receipt');
    if (context.continuesAfterRefusals && !this.transacting.settlesCumulatively(frame)) {
      const failsCommit = this.transacting.noteRefusal(frame, refusal);
      if (receipt !== undefined) return this.#writeError(refusal, receipt, true);
      if (failsCommit) return;
    }
    const destination = frame.header('destination');
    const failed = refusal.isTemporary ? null : findFailedDelivery(context, frame.command, destination, frame);
    this.#beginFinishing({ refusal, receipt, how: 'clean', failed });
  }

  /** Receives the result of `SessionEvents.checkLogin`. The client is accepted now, or when it has its client-id. */
  completeLogin(admission: Admission, address: string = ''): void {
    if (this.#phase !== stateAdmitting) return;
    const request = this.#connecting;
    assert(request !== null, 'a session keeps its CONNECT until the client is accepted');
    if (admission.outcome === 'overloaded') return this.drop('turned-away');
    if (admission.outcome === 'refused')
      return this.finish(new FrameError({ code: 'login-refused', ...admission }), request.receipt);
    const { context } = this;
    context.access = admission.access;
    context.broker.host = admission.access.host ?? defaultHost;
    if (request.link !== null) return this.#acceptLink(request, request.link);
    const refusal = context.restrict(this.#options.restrictedUsers, address);
    if (refusal !== null) return this.finish(refusal, request.receipt);
    this.#isAttached = true;
    context.events.onAttached?.();
    if (request.continuesAfterRefusals) {
      context.completions = new Map();
      context.broker.submit({ type: 'beginIndependent', session: context.id });
    }
    if (request.clientId === null || context.restricted) return this.#accept({ ...request, clientId: null });
    const token = context.unanswered.add('CONNECT', '', request.receipt, 0);
    const { user, owner } = admission.access;
    const who = { ...(user === null ? {} : { login: user }), ...(owner === '' ? { isGuest: true } : {}) };
    context.broker.submit({ type: 'claim', session: context.id, token, clientId: request.clientId, ...who });
  }

  /** See `SessionEvents.onCompleted`. */
  complete(token: number, refusal: SessionRequestFailure | null): void {
    if (refusal === null) return this.handleEffect({ type: 'reply', session: this.context.id, token, refusal });
    const request = this.context.unanswered.takeAnswered(token);
    if (request === undefined || this.#phase === stateOver) return;
    const frameError = failedRequest(request, refusal.code, refusal.reason);
    this.context.usedRequests?.proceed();
    if (this.#continuesAfter(request, frameError)) return;
    this.#beginFinishing(
      this.#ending?.refusal ? this.#ending : { refusal: frameError, receipt: request.receipts?.[0], how: 'clean' },
    );
  }

  /**
   * Called after the user's permissions have changed. Ends the session with an ERROR if the user may no longer connect
   * or read a subscribed destination.
   */
  recheckAccess(): void {
    this.#checkedGeneration = this.context.access.generation;
    const refusal = this.findAccessRefusal(this.context.access);
    if (refusal !== null) this.finish(refusal);
  }

  /**
   * Rechecks the permissions if they have changed. Call it before a delivery: the node tells its sessions of new
   * permissions over several turns, so a message can arrive first.
   */
  followAccess(): void {
    if (this.context.access.generation !== this.#checkedGeneration) this.recheckAccess();
  }

  /** Returns why the session cannot go on with these permissions; null: it can. */
  findAccessRefusal(access: Access): FrameError | null {
    return this.#phase === stateOpen ? findSessionRefusal(this.context, access) : null;
  }

  /** The stream can't be parsed any further. */
  handleInvalidInput(error: StompError): void {
    if (this.isFinishing) return;
    const failed = error.code !== 'input-budget' && this.context.deliveries.hasUnacknowledged ? 'oldest' : null;
    this.#beginFinishing({ refusal: invalidFrame(error), receipt: error.receipt, how: 'clean', failed });
  }

  /** The client has closed its side of the connection. */
  handleInputEnd(insideFrame: boolean): void {
    if (this.isFinishing) return;
    const refusal = insideFrame
      ? new FrameError({ code: 'invalid-frame', message: 'The stream ended inside a frame: no NUL' })
      : null;
    this.#beginFinishing({ refusal, receipt: undefined, how: 'lost' });
  }

  /** The operating system has accepted these messages. */
  handleSent(sent: readonly WrittenMessages[]): void {
    if (this.#phase === stateOver) return;
    this.settlements.settleSent(sent);
    this.subscribing.submitUnsubscribes('sent');
    if (this.#phase === stateFinishing) this.#finishWhenDone();
  }

  /** No more messages will be sent. */
  handleOutputClosed(): void {
    if (this.#phase === stateOver) return;
    for (const subscription of this.context.deliveries.all()) subscription.unsentMessages = 0;
    this.subscribing.submitUnsubscribes('all');
    if (this.#phase === stateFinishing) this.#finishWhenDone();
  }

  /** Handles an effect of the broker for this session. */
  handleEffect(effect: Effect): void {
    if (this.#phase === stateOver) return;
    switch (effect.type) {
      case 'deliver':
        if (this.#phase === stateOpen) this.context.deliveries.deliver(effect);
        return;
      case 'reply':
        this.#handleReply(effect);
        return this.context.usedRequests?.proceed();
      // Handled by the connection.
      case 'contested':
        return;
      case 'revoked':
        return this.#phase === stateOpen ? this.context.deliveries.reportRevoked(effect) : undefined;
      case 'pulledNothing':
        return this.#phase === stateOpen ? this.context.deliveries.reportEmpty(effect) : undefined;
      case 'browsed':
        if (this.#phase === stateOpen) this.context.deliveries.endBrowse(effect.subscription);
        return;
      case 'caughtUp':
        return this.#handleCaughtUp();
      case 'temporaryChanged':
        return this.#phase === stateOpen ? this.subscribing.temporaryList?.write(effect) : undefined;
      case 'closeSession':
        this.#isAttached = false;
        this.#ending = { refusal: closedByBroker(effect), receipt: undefined, how: 'clean' };
        return this.finishNow();
    }
  }

  /**
   * Ends the session in order: after the answers to its earlier requests, and with an ERROR if there is a `refusal`. A
   * session that is already finishing keeps its first ending.
   */
  finish(refusal: FrameError | null, receipt?: string): void {
    if (!this.isFinishing) this.#beginFinishing({ refusal, receipt, how: 'clean' });
  }

  /**
   * Writes the last frame without waiting any longer. If the session is not finishing yet, the call has no effect
   * without `silence`, which is the ERROR for a client that may be dead. The connection then counts as lost.
   */
  finishNow(silence?: FrameError): void {
    if (silence !== undefined) this.#ending ??= { refusal: silence, receipt: undefined, how: 'lost' };
    const ending = this.#ending;
    if (ending === null || this.#phase === stateOver) return;
    this.#close(stateOver);
    if (ending.refusal !== null) this.#writeError(ending.refusal, ending.receipt, false);
    // The RECEIPT of a DISCONNECT confirms all earlier frames, so an unanswered request rules it out.
    else if (ending.receipt !== undefined && this.context.unanswered.count === 0)
      this.context.writer.receipt(ending.receipt);
    this.#submitEnd(ending.how);
  }

  /** Ends the session at once, and writes nothing more. */
  drop(cause: DropCause): void {
    if (this.#phase === stateOver) return;
    this.#close(stateOver);
    switch (cause) {
      case 'lost':
        // A client that closes its socket right after its DISCONNECT has still left cleanly.
        return this.#submitEnd(this.#ending?.how ?? 'lost');
      case 'turned-away':
        return this.#submitEnd('clean');
      case 'abandoned':
        return;
    }
  }

  /** Enters FINISHING. A finishing session calls it again when the broker refuses an earlier request. */
  #beginFinishing(ending: Ending): void {
    const { isAdmitting } = this;
    this.settlements.submitAcks();
    this.#close(stateFinishing);
    this.subscribing.drainAll();
    this.#ending = ending;
    // A client that is being admitted can only have requested its client-id, which it no longer needs.
    if (isAdmitting) this.finishNow();
    else this.#finishWhenDone();
  }

  /** Goes from FINISHING to OVER if no reply and no message with `ack:auto` is pending. */
  #finishWhenDone(): void {
    if (this.context.unanswered.count > 0) this.context.expedite();
    else if (!this.subscribing.awaitsOutput) this.finishNow();
  }

  /** Stops accepting frames. Open transactions never take effect. */
  #close(phase: typeof stateFinishing | typeof stateOver): void {
    this.#phase = phase;
    if (phase === stateOver) this.context.usedRequests?.stop();
    if (phase === stateOver) this.context.restricted?.leave();
    this.context.transactions.endAll();
    this.context.events.onEnding?.();
  }

  /** Tells the broker of the end. A message that has caused the ERROR goes back first, as with a NACK. */
  #submitEnd(how: Departure): void {
    if (!this.#isAttached) return;
    const { broker, id: session, unanswered } = this.context;
    const { failed = null, refusal } = this.#ending ?? {};
    if (failed !== null && failed !== 'oldest') {
      const error = toSettlementError(this.#toClientText(refusal!.message));
      const { subscription, tag } = failed;
      const settlement = { subscription: subscription.number, outcome: 'requeue', tags: [tag], ...error } as const;
      broker.submit({ type: 'settle', session, token: unanswered.add('NACK', '', undefined, 0), settlement });
    }
    broker.submit({ type: 'endSession', session, how: failed === 'oldest' ? 'lost' : how });
  }

  /** `continues`: the connection stays open, which the header `refused` tells the client. */
  #writeError(refusal: FrameError, receiptId: string | undefined, continues: boolean): void {
    const { code, hint, headers: own, isTemporary } = refusal;
    const message = this.#toClientText(refusal.message);
    const body = hint === undefined ? message : `${message}\n${hintInHost(this.context.broker.host, hint)}`;
    const headers = continues ? [...own, ['refused', isTemporary ? 'temporary' : 'permanent'] as const] : own;
    writeError(this.context.writer, { code, message, body, receiptId, headers });
    if (continues) this.context.events.onContinued?.(message);
  }

  #toClientText(text: string): string {
    const { temporary, exchanges, deliveries, broker } = this.context;
    const subscribed = [...deliveries.all()].flatMap((subscription) => subscription.exchanges ?? []);
    return exchanges.toClientText(temporary.toClientText(withPlainNames(broker.host, text)), subscribed);
  }

  #handleReply(reply: Extract<Effect, { type: 'reply' }>): void {
    const request = this.context.unanswered.takeAnswered(reply.token);
    if (request === undefined) return;
    if (this.#connecting !== null) return this.#completeClaim(this.#connecting, reply.refusal);
    if (reply.refusal !== null) return this.#handleRefusal(reply.token, request, reply.refusal);
    const { completions } = this.context;
    if (completions !== null && completions.size > 0) this.#runCompletion(reply.token, true);
    if (reply.start !== undefined && request.receipts !== null)
      writeStartReceipt(this.context.writer, request.receipts.shift()!, reply.start);
    if (request.receipts !== null) this.#writeReceipts(request, request.receipts, reply.key);
    if (this.#phase === stateFinishing && this.context.unanswered.count === 0) this.#finishWhenDone();
  }

  #handleRefusal(token: number, request: PendingBrokerRequest, refusal: Refusal): void {
    const { context } = this;
    if (this.#refusedToken === Infinity) context.events.onRefused?.(refusal.code);
    const frameError = refusedByBroker(request, refusal, context.withoutHiddenNames(refusal.message, request));
    if (this.#continuesAfter(request, frameError, token)) return;
    // The session ends with an ERROR. Settlements that the client sent after the refused request may have succeeded,
    // and get their receipts before this ERROR. Messages that it sent after the refused request are refused as well,
    // and those refusals can arrive first. The ERROR reports the earliest refused request.
    if (token > this.#refusedToken) {
      assert(this.#ending !== null, 'the first refusal ends the session');
      return this.#beginFinishing(this.#ending);
    }
    this.#refusedToken = token;
    const failed = frameError.isTemporary ? null : findFailedDelivery(context, request.command, request.destination);
    this.#beginFinishing({ refusal: frameError, receipt: request.receipts?.[0], how: 'clean', failed });
  }

  /**
   * Answers a refused request if the session can go on. Later frames that have attached their receipts to the request
   * still get their RECEIPTs.
   */
  #continuesAfter(request: PendingBrokerRequest, refusal: FrameError, token = 0): boolean {
    if (!this.context.continuesAfterRefusals || !request.hasReceipt) return false;
    // A COMMIT without a completion cannot be undone: see `TransactionHandler.settlesCumulatively`.
    if (request.command === 'COMMIT' && this.context.completions?.has(token) !== true) return false;
    const [own, ...others] = request.receipts!;
    this.#writeError(refusal, own, true);
    for (const receipt of others) this.context.writer.receipt(receipt);
    this.#runCompletion(token, false);
    if (this.#phase === stateFinishing) this.#finishWhenDone();
    return true;
  }

  #runCompletion(token: number, isAccepted: boolean): void {
    const { completions } = this.context;
    completions?.get(token)?.(isAccepted);
    completions?.delete(token);
  }

  /** The RECEIPT of a request that sends messages says why its sender was or is blocked. */
  #writeReceipts(
    { command, destination, waitReason, hasReceipt }: PendingBrokerRequest,
    receipts: string[],
    key?: KeyResult,
  ): void {
    const { broker, temporary, writer } = this.context;
    const sends = command === 'SEND' || command === 'COMMIT';
    const reason = sends ? (waitReason ?? broker.sendStatusOf(destination)?.reason) : undefined;
    const throttled = reason === undefined ? null : `${temporary.toClientName(destination)} ${reason}`;
    if (key !== undefined && hasReceipt && command === 'SEND')
      writeKeyReceipt(writer, receipts.shift()!, key, throttled);
    for (const receipt of receipts) writer.receipt(receipt, throttled);
  }

  #connect(frame: Frame): FrameError | null {
    const request = readConnect(frame);
    if (request instanceof FrameError) return request;
    this.#phase = stateAdmitting;
    this.#connecting = request;
    this.context.events.checkLogin(request.claim);
    return null;
  }

  #completeClaim(request: ConnectRequest, refusal: Refusal | null): void {
    if (refusal === null) this.#accept(request);
    else if (refusal.code === 'client-id-in-use')
      this.finish(
        new FrameError({ code: 'client-id-in-use', message: `CONNECT: ${refusal.message}` }),
        request.receipt,
      );
    else this.drop('turned-away');
  }

  #accept(request: ConnectRequest): void {
    assert(this.#phase === stateAdmitting, 'a client is accepted once, and before its session ends');
    const { context } = this;
    // The permissions may have changed while the session waited for its client-id, and `recheckAccess` skips such a
    // session.
    const refusal = findSessionRefusal(context, context.access);
    if (refusal !== null) return this.finish(refusal, request.receipt);
    this.#phase = stateOpen;
    this.#checkedGeneration = context.access.generation;
    this.#connecting = null;
    context.clientId = request.clientId;
    const limits = context.continuesAfterRefusals ? context.limits : null;
    const mayUseKeys = context.restricted === null;
    writeConnected(context.writer, request, context.id, this.#options.self, limits, mayUseKeys);
    context.events.onConnected?.(request.heartBeat);
  }

  /** Writes CONNECTED and ends the session. The broker is never informed of it. */
  #acceptLink(request: ConnectRequest, link: string): void {
    const { id, access, events, writer } = this.context;
    const refusal = refuseLink(request, access, events.onLink !== undefined);
    if (refusal !== null) return this.finish(refusal, request.receipt);
    writeConnected(writer, request, id, this.#options.self);
    this.#close(stateOver);
    events.onLink?.(link);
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
        return this.subscribing.subscribe(frame);
      case 'UNSUBSCRIBE':
        return this.subscribing.unsubscribe(frame);
      case 'BEGIN':
        return this.transacting.begin(frame);
      case 'COMMIT':
        return this.transacting.commit(frame);
      case 'ABORT':
        return this.transacting.abort(frame);
      case 'DISCONNECT':
        this.context.deleteNamed();
        this.#beginFinishing({ refusal: null, receipt: frame.header('receipt'), how: 'clean' });
        return null;
      case 'CONNECT':
      case 'STOMP':
        return new FrameError({ code: 'invalid-frame', message: `${frame.command}: already connected` });
      case 'CONNECTED':
      case 'MESSAGE':
      case 'RECEIPT':
      case 'ERROR':
        return new FrameError({
          code: 'invalid-frame',
          message: `${frame.command}: only the broker sends such a frame`,
        });
    }
  }
}
