import { findFailedDelivery } from './deliveries/failed-delivery.ts';
import { closedByBroker } from './broker-refusals.ts';
import { FrameError, invalidFrame } from './frame-error.ts';
import { SessionHandshake } from './session-handshake.ts';
import { mayPassLater, ParkedFrame } from './parked-frame.ts';
import { ReplyHandler } from './reply-handler.ts';
import { SendHandler } from './send/send-handler.ts';
import { dependsOnRouting } from './send/send-target.ts';
import { SessionContext } from './session-context.ts';
import { SessionLife } from './session-life.ts';
import { SettleHandler } from './deliveries/settle-handler.ts';
import { SubscribeHandler } from './subscribe/subscribe-handler.ts';
import { findSessionRefusal } from './subscribe/subscribe-plan.ts';
import { TransactionHandler } from './transactions/transaction-handler.ts';
import { writeRefusal } from './write-answers.ts';

import type { Access, Admission, Effect } from '@lockstep/core';

import type { Frame, FrameWriter, StompError } from '../codec/index.ts';
import type { SessionRequestOutcome } from './monitoring/service-requests.ts';
import type { SessionEvents, SessionOptions } from './session-context.ts';
import type { DropCause } from './session-life.ts';
import type { WrittenMessages } from './subscribe/subscription.ts';
import type { SessionBroker } from './names/host-broker.ts';

/**
 * The protocol state of one client connection. It consumes frames and effects, and produces frames (in the writer) and
 * requests (to the broker). It has no socket, timer or clock, never throws because of a client's input, and uses bounded
 * memory: open transactions are charged to the node's budget.
 *
 * Every frame that requests a receipt is answered by that RECEIPT or by an ERROR. An ERROR ends the session, unless
 * CONNECT had `on-refusal:continue` and the refused frame has a receipt.
 *
 * This class passes each frame and effect to the part that handles it. `SessionHandshake` admits the client, the
 * handlers of the commands make requests, and `ReplyHandler` answers them. `SessionLife` has the phases.
 */
export class Session {
  readonly context: SessionContext;
  readonly settlements: SettleHandler;
  readonly subscribing: SubscribeHandler;
  readonly transacting: TransactionHandler;
  readonly #sending: SendHandler;
  readonly #life: SessionLife;
  readonly #handshake: SessionHandshake;
  readonly #replies: ReplyHandler;

  constructor(options: SessionOptions, writer: FrameWriter, broker: SessionBroker, events: SessionEvents) {
    const context = new SessionContext(options, writer, broker, events);
    this.context = context;
    this.settlements = new SettleHandler(context);
    this.subscribing = new SubscribeHandler(context);
    this.#sending = new SendHandler(context, this.subscribing);
    this.transacting = new TransactionHandler(context);
    this.#life = new SessionLife(context, this.settlements, this.subscribing);
    this.#handshake = new SessionHandshake(context, options, this.#life);
    this.#replies = new ReplyHandler(context, this.#life, this.#handshake);
  }

  get isConnected(): boolean {
    return this.#life.isOpen;
  }

  /** Whether the login or the client-id is being checked. No frames are accepted until then. */
  get isAdmitting(): boolean {
    return this.#life.isAdmitting;
  }

  /** Whether the next frame must wait for `SessionEvents.onWaitEnded`. */
  get isWaiting(): boolean {
    return this.context.parked !== null || this.context.restricted?.isWaiting === true;
  }

  /** Whether the session has stopped accepting frames. */
  get isFinishing(): boolean {
    return this.#life.isFinishing;
  }

  /** Whether the session has ended: it writes and requests nothing more. */
  get isOver(): boolean {
    return this.#life.isOver;
  }

  /** The message of the ERROR with which the session ends; null if there is none. */
  get refusal(): string | null {
    return this.#life.ending?.refusal?.message ?? null;
  }

  /** The canonical destinations of the messages that the frame sends; empty if the frame is invalid. */
  destinationsOf(frame: Frame): readonly string[] {
    const handler = frame.command === 'SEND' ? this.#sending : frame.command === 'COMMIT' ? this.transacting : null;
    return handler?.destinationsOf(frame).map(this.context.broker.toCanonical) ?? [];
  }

  /**
   * Whether the frame must wait for an earlier request: its destinations depend on the result, or the request could
   * delete its messages.
   */
  mustWait(frame: Frame): boolean {
    const { unanswered, usedRequests } = this.context;
    if (usedRequests?.holdsSends === true) return frame.command === 'SEND' || frame.command === 'COMMIT';
    return unanswered.isRerouting && dependsOnRouting(frame);
  }

  /**
   * Processes the client's next frame. Ignored once the session is finishing. The caller holds frames back while
   * `isAdmitting` or `isWaiting`, or they would be lost. It calls `settlements.submitAcks` when no more frames follow.
   */
  handleFrame(frame: Frame): void {
    if (this.isFinishing || this.isAdmitting || this.context.parked !== null) return;
    if (frame.command !== 'ACK') this.settlements.submitAcks();
    if (
      this.transacting.owedError !== null &&
      (frame.command === 'DISCONNECT' || frame.header('receipt') !== undefined)
    )
      return this.#life.finish(this.transacting.owedError, frame.header('receipt'));
    const refusal = this.#life.isConnecting
      ? this.#handshake.connect(frame)
      : (this.context.restricted?.admit(frame) ?? this.#handleConnected(frame));
    const { owedError } = this.transacting;
    if (refusal === null && owedError !== null && !this.context.deliveries.holdsQueueMessages)
      this.#life.finish(owedError);
    if (refusal !== null) this.#refuseOrPark(frame, refusal);
  }

  /** Refuses the frame, unless the cause may be that this node knows less than the master. */
  #refuseOrPark(frame: Frame, refusal: FrameError): void {
    const { context } = this;
    if (!mayPassLater(refusal, context)) return this.refuse(frame, refusal);
    context.parked = new ParkedFrame(frame, context, {
      retry: (copy) => (this.isFinishing ? null : this.#handleConnected(copy)),
      onDecided: (copy, remaining) => {
        context.parked = null;
        if (remaining !== null) this.refuse(copy, remaining);
        context.events.onWaitEnded?.();
      },
    });
    context.parked.wait(refusal);
  }

  /** Answers a frame that has had no effect. The session ends, unless the client learns of the refusal otherwise. */
  refuse(frame: Frame, refusal: FrameError): void {
    if (this.isFinishing) return;
    const { context } = this;
    const receipt = frame.header('receipt');
    if (context.continuesAfterRefusals && !this.transacting.settlesCumulatively(frame)) {
      const failsCommit = this.transacting.noteRefusal(frame, refusal);
      if (receipt !== undefined) return writeRefusal(this.context, refusal, receipt, true);
      if (failsCommit) return;
    }
    const destination = frame.header('destination');
    const failed = refusal.isTemporary ? null : findFailedDelivery(context, frame.command, destination, frame);
    this.#life.beginFinishing({ refusal, receipt, how: 'clean', failed });
  }

  /** Receives the result of `SessionEvents.checkLogin`. The client is accepted now, or when it has its client-id. */
  completeLogin(admission: Admission, address: string = ''): void {
    this.#handshake.completeLogin(admission, address);
  }

  /** See `SessionEvents.onCompleted`. */
  complete(token: number, outcome: SessionRequestOutcome): void {
    if (outcome === null) this.handleEffect({ type: 'reply', session: this.context.id, token, refusal: null });
    else if ('headers' in outcome) this.#replies.handleAnswer(token, outcome);
    else this.#replies.handleFailure(token, outcome);
  }

  /**
   * Called after the user's permissions have changed. Ends the session with an ERROR if the user may no longer connect
   * or read a subscribed destination.
   */
  recheckAccess(): void {
    this.#handshake.checkedGeneration = this.context.access.generation;
    const refusal = this.findAccessRefusal(this.context.access);
    if (refusal !== null) this.#life.finish(refusal);
  }

  /**
   * Rechecks the permissions if they have changed. Call it before a delivery: the node tells its sessions of new
   * permissions over several turns, so a message can arrive first.
   */
  followAccess(): void {
    if (this.context.access.generation !== this.#handshake.checkedGeneration) this.recheckAccess();
  }

  /** Returns why the session cannot go on with these permissions; null: it can. */
  findAccessRefusal(access: Access): FrameError | null {
    return this.#life.isOpen ? findSessionRefusal(this.context, access) : null;
  }

  /** The stream can't be parsed any further. */
  handleInvalidInput(error: StompError): void {
    if (this.isFinishing) return;
    const failed = error.code !== 'input-budget' && this.context.deliveries.hasUnacknowledged ? 'oldest' : null;
    this.#life.beginFinishing({ refusal: invalidFrame(error), receipt: error.receipt, how: 'clean', failed });
  }

  /** The client has closed its side of the connection. */
  handleInputEnd(insideFrame: boolean): void {
    if (this.isFinishing) return;
    const refusal = insideFrame
      ? new FrameError({ code: 'invalid-frame', message: 'The stream ended inside a frame: no NUL' })
      : null;
    this.#life.beginFinishing({ refusal, receipt: undefined, how: 'lost' });
    if (!this.#life.isOver) this.subscribing.drainAbandoned();
  }

  /** The operating system has accepted these messages. */
  handleSent(sent: readonly WrittenMessages[]): void {
    if (this.#life.isOver) return;
    this.settlements.settleSent(sent);
    this.subscribing.submitUnsubscribes('sent');
    this.#life.finishWhenDone();
  }

  /** No more messages will be sent. */
  handleOutputClosed(): void {
    if (this.#life.isOver) return;
    for (const subscription of this.context.deliveries.all()) subscription.unsentMessages = 0;
    this.subscribing.submitUnsubscribes('all');
    this.#life.finishWhenDone();
  }

  /** Handles an effect of the broker for this session. */
  handleEffect(effect: Effect): void {
    if (this.#life.isOver) return;
    switch (effect.type) {
      case 'deliver':
        if (this.#life.isOpen) this.context.deliveries.deliver(effect);
        return;
      case 'reply':
        this.#replies.handleReply(effect);
        return this.context.usedRequests?.proceed();
      // Handled by the connection.
      case 'contested':
        return;
      case 'revoked':
        return this.#life.isOpen ? this.context.deliveries.reportRevoked(effect) : undefined;
      case 'pulledNothing':
        return this.#life.isOpen ? this.context.deliveries.reportEmpty(effect) : undefined;
      case 'browsed':
        if (this.#life.isOpen) this.context.deliveries.endBrowse(effect.subscription);
        return;
      case 'caughtUp':
        return this.context.parked?.handleCaughtUp();
      case 'branchChanged':
        return this.#life.isOpen ? this.transacting.branches.reportChange(effect.xid) : undefined;
      case 'temporaryChanged':
        return this.#life.isOpen ? this.subscribing.temporaryList?.write(effect) : undefined;
      case 'closeSession':
        return this.#life.finishForBroker(closedByBroker(effect));
    }
  }

  /** Ends the session after the answers to its earlier requests. `session-life.ts` compares the three ways to end. */
  finish(refusal: FrameError | null, receipt?: string): void {
    this.#life.finish(refusal, receipt);
  }

  /** Writes the last frame without waiting any longer. See `SessionLife.finishNow`. */
  finishNow(silence?: FrameError): void {
    this.#life.finishNow(silence);
  }

  /** Ends the session at once, and writes nothing more. */
  drop(cause: DropCause): void {
    this.#life.drop(cause);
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
        this.#life.beginFinishing({ refusal: null, receipt: frame.header('receipt'), how: 'clean' });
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
