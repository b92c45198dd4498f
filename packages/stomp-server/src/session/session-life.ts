import type { SettleHandler } from './deliveries/settle-handler.ts';
import { toSettlementError } from './deliveries/failed-delivery.ts';
import type { FailedDelivery } from './deliveries/failed-delivery.ts';
import type { FrameError } from './frame-error.ts';
import type { SessionContext } from './session-context.ts';
import type { SubscribeHandler } from './subscribe/subscribe-handler.ts';
import { toClientText, writeRefusal } from './write-answers.ts';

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
export type DropCause =
  /** The connection has closed, or its client does not answer. */
  | 'lost'
  /** The node cannot serve the client now. Some clients never return to a server that has sent them an ERROR. */
  | 'turned-away'
  /** The broker no longer serves the session, so it needs no `endSession`. */
  | 'abandoned';

/** The phase of a session, and its end. The phase only moves forward, in the order of the constants above. */
export class SessionLife {
  /** The broker knows the session, and must be told of its end. */
  isAttached = false;
  readonly #context: SessionContext;
  readonly #settlements: SettleHandler;
  readonly #subscribing: SubscribeHandler;
  #phase = stateConnecting;
  /** Never null while the session is FINISHING. */
  #ending: Ending | null = null;

  constructor(context: SessionContext, settlements: SettleHandler, subscribing: SubscribeHandler) {
    this.#context = context;
    this.#settlements = settlements;
    this.#subscribing = subscribing;
  }

  get isConnecting(): boolean {
    return this.#phase === stateConnecting;
  }

  get isAdmitting(): boolean {
    return this.#phase === stateAdmitting;
  }

  get isOpen(): boolean {
    return this.#phase === stateOpen;
  }

  /** True in FINISHING and in OVER. */
  get isFinishing(): boolean {
    return this.#phase >= stateFinishing;
  }

  get isOver(): boolean {
    return this.#phase === stateOver;
  }

  get ending(): Ending | null {
    return this.#ending;
  }

  beginAdmitting(): void {
    this.#phase = stateAdmitting;
  }

  open(): void {
    this.#phase = stateOpen;
  }

  /** Ends the session of a link, which has written its CONNECTED. The broker is never informed of it. */
  leaveToLink(): void {
    this.#close(stateOver);
  }

  /** The broker has closed the session, so it needs no `endSession`. Writes the ERROR at once. */
  finishForBroker(refusal: FrameError): void {
    this.isAttached = false;
    this.#ending = { refusal, receipt: undefined, how: 'clean' };
    this.finishNow();
  }

  /**
   * Ends the session in order: after the answers to its earlier requests, and with an ERROR if there is a `refusal`. A
   * session that is already finishing keeps its first ending.
   */
  finish(refusal: FrameError | null, receipt?: string): void {
    if (!this.isFinishing) this.beginFinishing({ refusal, receipt, how: 'clean' });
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
    if (ending.refusal !== null) writeRefusal(this.#context, ending.refusal, ending.receipt, false);
    // The RECEIPT of a DISCONNECT confirms all earlier frames, so an unanswered request rules it out.
    else if (ending.receipt !== undefined && this.#context.unanswered.count === 0)
      this.#context.writer.receipt(ending.receipt);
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
  beginFinishing(ending: Ending): void {
    const { isAdmitting } = this;
    this.#settlements.submitAcks();
    this.#close(stateFinishing);
    this.#subscribing.drainAll();
    this.#ending = ending;
    // A client that is being admitted can only have requested its client-id, which it no longer needs.
    if (isAdmitting) this.finishNow();
    else this.#finishUnlessPending();
  }

  /** Goes from FINISHING to OVER if no reply and no message with `ack:auto` is pending. Other phases stay. */
  finishWhenDone(): void {
    if (this.#phase === stateFinishing) this.#finishUnlessPending();
  }

  #finishUnlessPending(): void {
    if (this.#context.unanswered.count > 0) this.#context.expedite();
    else if (!this.#subscribing.awaitsOutput) this.finishNow();
  }

  /** Stops accepting frames. Open transactions never take effect. */
  #close(phase: typeof stateFinishing | typeof stateOver): void {
    this.#phase = phase;
    if (phase === stateOver) this.#context.usedRequests?.stop();
    if (phase === stateOver) this.#context.restricted?.leave();
    this.#context.transactions.endAll();
    this.#context.events.onEnding?.();
  }

  /** Tells the broker of the end. A message that has caused the ERROR goes back first, as with a NACK. */
  #submitEnd(how: Departure): void {
    if (!this.isAttached) return;
    const { broker, id: session, unanswered } = this.#context;
    const { failed = null, refusal } = this.#ending ?? {};
    if (failed !== null && failed !== 'oldest') {
      const error = toSettlementError(toClientText(this.#context, refusal!.message));
      const { subscription, tag } = failed;
      const settlement = { subscription: subscription.number, outcome: 'requeue', tags: [tag], ...error } as const;
      broker.submit({ type: 'settle', session, token: unanswered.add('NACK', '', undefined, 0), settlement });
    }
    broker.submit({ type: 'endSession', session, how: failed === 'oldest' ? 'lost' : how });
  }
}
