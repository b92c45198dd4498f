import { quoteForError } from '@lockstep/kernel';

import { readHeaders } from '../../headers/header-rule.ts';
import { nackHeaders } from '../../headers/settle-headers.ts';
import { toSettlementError } from './failed-delivery.ts';
import { FrameError } from '../frame-error.ts';
import { committing } from '../transactions/transaction.ts';
import type { Transaction } from '../transactions/transaction.ts';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';
import type { Subscription, UnacknowledgedMessage, WrittenMessages } from '../subscribe/subscription.ts';
import type { SettlementAction } from '../transactions/transaction.ts';

const ACK: SettlementAction = { outcome: 'ack' };
const AUTO_ACK: SettlementAction = { outcome: 'auto-ack' };
const FORGET: SettlementAction = { outcome: 'return', isRevoked: true };

/** Consecutive frames that do the same to messages of one subscription. */
interface SettlementRun {
  readonly subscription: Subscription;
  readonly tags: number[];
  readonly receipts: string[];
}

/** Handles ACK and NACK, and settles messages with `ack:auto` (STOMP 1.2, ACK, NACK, SUBSCRIBE ack Header). */
export class SettleHandler {
  readonly #context: SessionContext;
  /** The latest ACKs, while they have not been submitted. */
  #run: SettlementRun | null = null;

  constructor(context: SessionContext) {
    this.#context = context;
  }

  ack(frame: Frame): FrameError | null {
    return this.#settle(frame, ACK);
  }

  nack(frame: Frame): FrameError | null {
    const action = readNackAction(frame);
    if (action instanceof FrameError) return action;
    if (action === 'keep') return this.#keep(frame);
    if (action === FORGET) return this.#forget(frame);
    const text = frame.header('error');
    return this.#settle(frame, text === undefined ? action : { ...action, ...toSettlementError(text) });
  }

  /**
   * Whether the ACK or NACK may take effect before earlier frames that are waiting. It must not if it belongs to a
   * transaction, or if the end of an open transaction could change which messages it settles. A frame that is invalid
   * or settles nothing waits too, which costs the client nothing. `action:keep` depends on no transaction.
   */
  mayOvertake(frame: Frame): boolean {
    if ((frame.command !== 'ACK' && frame.command !== 'NACK') || frame.header('transaction') !== undefined)
      return false;
    const { deliveries } = this.#context;
    const held = deliveries.find(frame);
    if (typeof held === 'string' || held instanceof FrameError) return false;
    return (
      !deliveries.hasUnacknowledgedInTransaction || (frame.command === 'NACK' && frame.header('action') === 'keep')
    );
  }

  #settle(frame: Frame, action: SettlementAction): FrameError | null {
    const { command } = frame;
    const transactionId = frame.header('transaction');
    let transaction: Transaction | null = null;
    if (transactionId !== undefined) {
      const found = this.#context.transactions.addFrame(command, transactionId, 0);
      if (found instanceof FrameError) return found;
      transaction = found;
    }
    const held = this.#context.deliveries.find(frame);
    if (held === 'void') return this.#settleVoid(frame, action, transaction);
    if (held === 'settled') return this.#confirm(frame, transaction);
    if (held instanceof FrameError) return held;
    if (held.transaction === committing)
      return new FrameError({
        code: 'unavailable',
        message: `${command}: message ${held.messageId} waits for the answer to a COMMIT`,
        isTemporary: true,
      });
    if (held.transaction !== null) {
      // A client that has got the message more than once may settle each of its deliveries.
      const isRepeated = held.repeated || this.#context.deliveries.mayBeRepeated(frame);
      if (isRepeated && held.transaction !== transactionId) transaction?.addVoidSettlement();
      if (held.transaction === transactionId || isRepeated) return this.#context.writeReceipt(frame);
      const where = `transaction ${quoteForError(held.transaction)}`;
      return new FrameError({
        code: 'invalid-frame',
        message: `${command}: message ${held.messageId} is already settled in ${where}, which is open`,
      });
    }
    const isAlone = this.#context.deliveries.namesEarlierDelivery(frame, held);
    // `isAlone`: the message was delivered again, as after an acknowledgement timeout, and the frame names the earlier
    // delivery. The frame then settles only `held`, but with `ack:client` the client believes that it also settles the
    // messages before `held`. The transaction's SENDs may be the results of those messages, and would be sent again
    // after their redelivery.
    if (isAlone && transaction !== null && held.subscription.hasOpenBefore(held)) transaction.addVoidSettlement();
    return this.#settleUpTo(frame, action, transaction, held, isAlone);
  }

  /**
   * The client drops a delivery that the broker has taken back. The frame may have crossed a new delivery of the same
   * message, which stays open: if it returned to the queue, later messages of its group would overtake it.
   */
  #forget(frame: Frame): FrameError | null {
    const held = this.#context.deliveries.find(frame);
    if (held instanceof FrameError) return held;
    if (typeof held === 'string' || held.transaction !== null) return this.#confirm(frame, null);
    if (held.isRevoked) return this.#settleUpTo(frame, FORGET, null, held, true);
    this.submitAcks();
    // An empty settlement shows the master that the client has not stalled.
    this.#submit(frame.command, ACK, { subscription: held.subscription, tags: [], receipts: [] });
    return this.#confirm(frame, null);
  }

  /** The client will settle the delivery later, and wants further messages meanwhile. */
  #keep(frame: Frame): FrameError | null {
    const { deliveries, restricted, broker, id: session } = this.#context;
    const found = deliveries.find(frame);
    if (found instanceof FrameError) return found;
    const held = found === 'void' ? deliveries.findCoveredBy(frame) : found === 'settled' ? undefined : found;
    if (held === undefined || held.subscription.kept?.has(held) === true) return this.#context.writeReceipt(frame);
    const refusal = restricted?.refuseKeeping('NACK') ?? null;
    if (refusal !== null) return refusal;
    const { subscription } = held;
    broker.submit({ type: 'keep', session, subscription: subscription.number, tags: subscription.keepUpTo(held) });
    return this.#context.writeReceipt(frame);
  }

  /** Handles a frame that names a void delivery: see `Deliveries.find`. */
  #settleVoid(frame: Frame, action: SettlementAction, transaction: Transaction | null): null {
    const { deliveries } = this.#context;
    transaction?.addVoidSettlement();
    const covered = deliveries.findCoveredBy(frame);
    if (covered !== undefined) return this.#settleUpTo(frame, action, transaction, covered, false);
    this.submitAcks();
    // After a timeout or a reconnect, the client may first work through void deliveries in its buffer, while its open
    // messages wait behind them. An empty settlement reports this progress, so that the acknowledgement timeout does
    // not take the open messages too.
    const subscription = deliveries.findWaitingBehind(frame);
    if (subscription !== undefined) this.#submit(frame.command, ACK, { subscription, tags: [], receipts: [] });
    return this.#confirm(frame, transaction);
  }

  /** Answers a frame that settles nothing. */
  #confirm(frame: Frame, transaction: Transaction | null): null {
    if (transaction !== null) return this.#context.writeReceipt(frame);
    this.submitAcks();
    return this.#context.writeReceiptInOrder(frame);
  }

  /** See `Subscription.settleUpTo`. */
  #settleUpTo(
    frame: Frame,
    action: SettlementAction,
    transaction: Transaction | null,
    held: UnacknowledgedMessage,
    isAlone: boolean,
  ): null {
    const { subscription } = held;
    const settled = subscription.settleUpTo(held, transaction?.id ?? null, isAlone);
    if (transaction !== null) {
      transaction.addSettled(action, settled);
      return this.#context.writeReceipt(frame);
    }
    if (action !== ACK || subscription !== this.#run?.subscription) this.submitAcks();
    const run = this.#run ?? { subscription, tags: [], receipts: [] };
    for (const { tag } of settled) run.tags.push(tag);
    const receipt = frame.header('receipt');
    if (receipt !== undefined) run.receipts.push(receipt);
    if (action === ACK) this.#run = run;
    else this.#submit(frame.command, action, run);
    return null;
  }

  /**
   * Submits consecutive ACKs as one request, whose answer brings all their receipts. Must be called before any other
   * request of the session, and when no more frames follow.
   */
  submitAcks(): void {
    const run = this.#run;
    if (run === null) return;
    this.#run = null;
    this.#submit('ACK', ACK, run);
  }

  /** The operating system has accepted these messages with `ack:auto`, so they leave their queues. */
  settleSent(sent: readonly WrittenMessages[]): void {
    const { broker, id } = this.#context;
    let bySubscription: Map<Subscription, number[]> | null = null;
    for (const { subscription, tags } of sent) {
      subscription.unsentMessages -= tags.length;
      if (subscription.hasEnded) continue;
      if (subscription.source === 'copies' && broker.releaseCopies(id, subscription.number, tags)) continue;
      bySubscription ??= new Map();
      bySubscription.set(subscription, bySubscription.get(subscription)?.concat(tags) ?? tags);
    }
    if (bySubscription === null) return;
    for (const [subscription, tags] of bySubscription)
      this.#submit('SUBSCRIBE', AUTO_ACK, { subscription, tags, receipts: [] });
  }

  #submit(command: string, action: SettlementAction, { subscription, tags, receipts }: SettlementRun): void {
    const settlement = { subscription: subscription.number, ...action, tags };
    const token = this.#context.unanswered.addSettlements(command, subscription.destination, receipts);
    const canWait = receipts.length === 0;
    this.#context.broker.submit({ type: 'settle', session: this.#context.id, token, settlement, canWait });
  }
}

/** The action that a NACK requests: `action`, otherwise RabbitMQ's `requeue:false`, otherwise a return to the queue. */
function readNackAction(frame: Frame): SettlementAction | 'keep' | FrameError {
  const asked = readHeaders(frame, nackHeaders);
  if (asked instanceof FrameError) return asked;
  const { action, delayMs, isRequeued } = asked;
  const outcome = action ?? (isRequeued ? 'requeue' : 'dead-letter');
  if (outcome === 'release') return { outcome: 'return' };
  if (outcome === 'forget') return FORGET;
  if (outcome === 'keep') return outcome;
  if (outcome === 'dead-letter' || outcome === 'discard' || outcome === 'rollback') return { outcome };
  if (delayMs !== null) return { outcome: outcome === 'postpone' ? 'return' : 'delay', delayMs };
  if (outcome === 'requeue') return { outcome };
  const hint = 'delay is the time in milliseconds before the message can be delivered again.';
  return new FrameError({ code: 'invalid-frame', message: `NACK: action ${outcome} without a header delay`, hint });
}
