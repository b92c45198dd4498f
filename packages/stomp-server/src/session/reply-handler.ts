import type { Effect, Refusal } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import { failedRequest, refusedByBroker } from './broker-refusals.ts';
import { findFailedDelivery } from './deliveries/failed-delivery.ts';
import { writeStartReceipt } from './deliveries/message-frame.ts';
import type { FrameError } from './frame-error.ts';
import type { SessionHandshake } from './session-handshake.ts';
import type { SessionRequestAnswer, SessionRequestFailure } from './monitoring/service-requests.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';
import type { SessionContext } from './session-context.ts';
import type { SessionLife } from './session-life.ts';
import { writeReceipts, writeRefusal } from './write-answers.ts';

/** Turns the replies to a session's requests into RECEIPTs and ERRORs. */
export class ReplyHandler {
  readonly #context: SessionContext;
  readonly #life: SessionLife;
  readonly #handshake: SessionHandshake;
  /** The token of the first request that the broker has refused; Infinity: it has refused none. */
  #refusedToken = Infinity;

  constructor(context: SessionContext, life: SessionLife, handshake: SessionHandshake) {
    this.#context = context;
    this.#life = life;
    this.#handshake = handshake;
  }

  handleReply(reply: Extract<Effect, { type: 'reply' }>): void {
    const request = this.#context.unanswered.takeAnswered(reply.token);
    if (request === undefined) return;
    if (this.#handshake.isPending) return this.#handshake.completeClaim(reply.refusal);
    if (reply.refusal !== null) return this.#handleRefusal(reply.token, request, reply.refusal);
    const { completions } = this.#context;
    if (completions !== null && completions.size > 0) this.#runCompletion(reply.token, true);
    if (reply.start !== undefined && request.receipts !== null)
      writeStartReceipt(this.#context.writer, request.receipts.shift()!, reply.start);
    if (request.receipts !== null) writeReceipts(this.#context, request, request.receipts, reply.key);
    if (this.#life.isFinishing && this.#context.unanswered.count === 0) this.#life.finishWhenDone();
  }

  /** Confirms a request for which a service of the node has a result. */
  handleAnswer(token: number, { headers }: SessionRequestAnswer): void {
    const { unanswered, writer, usedRequests } = this.#context;
    const request = unanswered.takeAnswered(token);
    if (request === undefined || this.#life.isOver) return;
    if (request.hasReceipt) {
      writer.begin('RECEIPT');
      writer.header('receipt-id', request.receipts!.shift()!);
      for (const [name, value] of Object.entries(headers)) writer.header(name, String(value));
      writer.end();
    }
    for (const receipt of request.receipts ?? []) writer.receipt(receipt);
    this.#life.finishWhenDone();
    usedRequests?.proceed();
  }

  /** Answers a request that a service of the node has failed, and not the broker. */
  handleFailure(token: number, refusal: SessionRequestFailure): void {
    const request = this.#context.unanswered.takeAnswered(token);
    if (request === undefined || this.#life.isOver) return;
    const frameError = failedRequest(request, refusal.code, refusal.reason);
    this.#context.usedRequests?.proceed();
    if (this.#continuesAfter(request, frameError)) return;
    this.#life.beginFinishing(
      this.#life.ending?.refusal
        ? this.#life.ending
        : { refusal: frameError, receipt: request.receipts?.[0], how: 'clean' },
    );
  }

  #handleRefusal(token: number, request: PendingBrokerRequest, refusal: Refusal): void {
    const context = this.#context;
    if (this.#refusedToken === Infinity) context.events.onRefused?.(refusal.code);
    const frameError = refusedByBroker(request, refusal, context.withoutHiddenNames(refusal.message, request));
    if (this.#continuesAfter(request, frameError, token)) return;
    // The session ends with an ERROR. Settlements that the client sent after the refused request may have succeeded,
    // and get their receipts before this ERROR. Messages that it sent after the refused request are refused as well,
    // and those refusals can arrive first. The ERROR reports the earliest refused request.
    if (token > this.#refusedToken) {
      assert(this.#life.ending !== null, 'the first refusal ends the session');
      return this.#life.beginFinishing(this.#life.ending);
    }
    this.#refusedToken = token;
    const failed = frameError.isTemporary ? null : findFailedDelivery(context, request.command, request.destination);
    this.#life.beginFinishing({ refusal: frameError, receipt: request.receipts?.[0], how: 'clean', failed });
  }

  /**
   * Answers a refused request if the session can go on. Later frames that have attached their receipts to the request
   * still get their RECEIPTs.
   */
  #continuesAfter(request: PendingBrokerRequest, refusal: FrameError, token = 0): boolean {
    if (!this.#context.continuesAfterRefusals || !request.hasReceipt) return false;
    // A COMMIT without a completion cannot be undone: see `TransactionHandler.settlesCumulatively`.
    if (request.command === 'COMMIT' && this.#context.completions?.has(token) !== true) return false;
    const [own, ...others] = request.receipts!;
    writeRefusal(this.#context, refusal, own, true);
    for (const receipt of others) this.#context.writer.receipt(receipt);
    this.#runCompletion(token, false);
    this.#life.finishWhenDone();
    return true;
  }

  #runCompletion(token: number, isAccepted: boolean): void {
    const { completions } = this.#context;
    completions?.get(token)?.(isAccepted);
    completions?.delete(token);
  }
}
