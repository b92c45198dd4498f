import { quoteForError } from './frame-error.ts';
import { readNackAction } from './nack-action.ts';
import type { SettlementAction } from './nack-action.ts';
import { Transaction } from './transaction.ts';
import type { Settlement } from '@lockstep/core';
import type { Frame } from '../codec/index.ts';
import type { FrameError } from './frame-error.ts';
import type { SessionContext } from './session-context.ts';
import type { UnacknowledgedMessage, Subscription } from './subscription.ts';

/** Consecutive ACKs of one subscription without receipts that have not been submitted yet. */
interface PendingAcks {
  readonly subscription: Subscription;
  readonly tags: number[];
}

/** Handles ACK and NACK, and settles messages with `ack:auto` (STOMP 1.2, ACK, NACK, SUBSCRIBE ack Header). */
export class SettleHandler {
  readonly #context: SessionContext;
  #pendingAcks: PendingAcks | null = null;

  constructor(context: SessionContext) {
    this.#context = context;
  }

  ack(frame: Frame): FrameError | null {
    return this.#settle(frame, { outcome: 'ack' });
  }

  nack(frame: Frame): FrameError | null {
    const action = readNackAction(frame);
    return 'message' in action ? action : this.#settle(frame, action);
  }

  /**
   * Whether the ACK or NACK may take effect before earlier frames that are waiting. It must not if it belongs to a
   * transaction, or if the end of an open transaction could change which messages it settles. Frames that are faulty or
   * settle nothing wait, too, which costs the client nothing.
   */
  mayOvertake(frame: Frame): boolean {
    if ((frame.command !== 'ACK' && frame.command !== 'NACK') || frame.header('transaction') !== undefined)
      return false;
    const { deliveries } = this.#context;
    const held = deliveries.find(frame);
    return held !== 'settled' && !('message' in held) && !deliveries.hasUnacknowledgedInTransaction;
  }

  #settle(frame: Frame, action: SettlementAction): FrameError | null {
    const { command } = frame;
    const transactionId = frame.header('transaction');
    let transaction: Transaction | null = null;
    if (transactionId !== undefined) {
      const found = this.#context.transactions.addFrame(command, transactionId, 0);
      if (!(found instanceof Transaction)) return found;
      transaction = found;
    }
    const held = this.#context.deliveries.find(frame);
    if (held === 'settled') {
      if (transaction !== null) return this.#context.writeReceipt(frame);
      this.submitPendingAcks();
      return this.#context.writeReceiptInOrder(frame);
    }
    if ('message' in held) return held;
    if (held.transaction !== null) {
      if (held.transaction === transactionId || held.repeated) return this.#context.writeReceipt(frame);
      const where = `transaction ${quoteForError(held.transaction)}`;
      return { message: `${command}: message ${held.messageId} is already settled in ${where}, which is open` };
    }
    const { subscription } = held;
    const settled = subscription.settleUpTo(held, transactionId ?? null);
    if (transaction !== null) {
      transaction.addSettled(action, settled);
      return this.#context.writeReceipt(frame);
    }
    const receipt = frame.header('receipt');
    if (action.outcome === 'ack' && receipt === undefined) return this.#addPendingAcks(subscription, settled);
    this.submitPendingAcks();
    const settlement = { subscription: subscription.number, ...action, tags: settled.map((one) => one.tag) };
    this.#submitSettle(command, subscription.destination, receipt, settlement);
    return null;
  }

  #addPendingAcks(subscription: Subscription, settled: readonly UnacknowledgedMessage[]): null {
    if (this.#pendingAcks?.subscription !== subscription) {
      this.submitPendingAcks();
      this.#pendingAcks = { subscription, tags: [] };
    }
    for (const { tag } of settled) this.#pendingAcks!.tags.push(tag);
    return null;
  }

  /**
   * Submits consecutive ACKs as one request (bench `one-to-one`). Must be called before any other request of the
   * session, and when no more frames follow.
   */
  submitPendingAcks(): void {
    const pendingAcks = this.#pendingAcks;
    if (pendingAcks === null) return;
    this.#pendingAcks = null;
    const { subscription, tags } = pendingAcks;
    const settlement = { subscription: subscription.number, outcome: 'ack' as const, tags };
    this.#submitSettle('ACK', subscription.destination, undefined, settlement);
  }

  #submitSettle(command: string, destination: string, receipt: string | undefined, settlement: Settlement): void {
    const canWait = receipt === undefined;
    const token = this.#context.unanswered.add(command, destination, receipt, 0, canWait);
    this.#context.sink.submit({ type: 'settle', session: this.#context.id, token, settlement, canWait });
  }

  /** Settles the written messages of `ack:auto` subscriptions, after the network has accepted them. */
  settleWritten(): void {
    const { withWritten } = this.#context.deliveries;
    for (const subscription of withWritten) {
      const settlement: Settlement = {
        subscription: subscription.number,
        outcome: 'ack',
        tags: subscription.writtenTags,
      };
      subscription.writtenTags = [];
      withWritten.delete(subscription);
      this.#submitSettle('SUBSCRIBE', subscription.destination, undefined, settlement);
    }
  }
}
