import { notUnacknowledged } from '@lockstep/core';
import { quoteForError } from '@lockstep/kernel';
import { FrameError, missingHeader } from '../frame-error.ts';
import { Transaction } from './transaction.ts';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';

/** Handles BEGIN, COMMIT and ABORT (STOMP 1.2, BEGIN, COMMIT, ABORT). */
export class TransactionHandler {
  /** The ERROR for a refused COMMIT, which the session still owes its client: see `#refuseRepetition`. */
  owedError: FrameError | null = null;
  readonly #context: SessionContext;

  constructor(context: SessionContext) {
    this.#context = context;
  }

  begin(frame: Frame): FrameError | null {
    const id = frame.header('transaction');
    if (id === undefined) return missingHeader('BEGIN', 'transaction', frame.version);
    const refusal = this.#context.transactions.begin(id, this.#context.access.generation);
    if (refusal !== null) return refusal;
    this.#context.events.onTransactionBegun?.();
    return this.#context.writeReceipt(frame);
  }

  /**
   * The destinations that a COMMIT makes grow, and for whose room it may have to wait. A queue to which the transaction
   * sends no more than it acknowledges is left out, so that a worker that writes back to its own full queue does not
   * wait.
   */
  destinationsOf(frame: Frame): readonly string[] {
    const transaction = this.#context.transactions.find('COMMIT', frame.header('transaction') ?? '');
    if (transaction instanceof FrameError) return [];
    const { broker } = this.#context;
    return Array.from(transaction.growthByDestination()).flatMap(([destination, { messages, bytes }]) =>
      messages > 0 || (bytes > 0 && broker.policyOf(destination).maxBytes !== Infinity) ? [destination] : [],
    );
  }

  commit(frame: Frame): FrameError | null {
    const transaction = this.#findNamed(frame);
    if (transaction instanceof FrameError) return transaction;
    const { refusal } = transaction;
    if (refusal !== null) return refusal.with({ message: `COMMIT: ${refusal.message}` });
    if (transaction.invalidatedBy !== null) {
      const where = `subscription ${quoteForError(transaction.invalidatedBy)}`;
      const message = `COMMIT: messages acknowledged in ${quoteForError(transaction.id)} went back when ${where} ended`;
      return new FrameError({
        code: 'rolled-back',
        message,
        hint: 'The transaction had no effect.',
        isTemporary: true,
      });
    }
    if (transaction.wouldRepeatSends) return this.#refuseRepetition(frame, transaction);
    const denied = this.#findForbidden(transaction);
    if (denied !== null) return denied;
    if (transaction.isEmpty) {
      this.#context.transactions.end(transaction);
      return this.#context.writeReceiptInOrder(frame);
    }
    const { sends, declarations } = transaction;
    const settlements = transaction.settlements();
    const where = `transaction ${transaction.id}`;
    const receipt = frame.header('receipt');
    const token = this.#context.unanswered.add('COMMIT', where, receipt, transaction.bytes, receipt === undefined);
    const { completions } = this.#context;
    if (completions === null || transaction.settlesCumulatively) transaction.endSettlements(true);
    else completions.set(token, transaction.awaitOutcome());
    const request = { type: 'commit', session: this.#context.id, token, sends, settlements } as const;
    this.#context.broker.submit(declarations === null ? request : { ...request, declarations });
    this.#context.transactions.end(transaction);
    return null;
  }

  /**
   * Refuses a transaction that has SENDs, and an ACK for a job that the broker has taken back. The job will be delivered
   * again, so its result would be sent twice.
   *
   * The ERROR ends the connection. But a worker that waits for no receipt has already begun its next job. It would get
   * that job again, be refused again, and so on for ever. So the ERROR is kept in `owedError` until the worker holds no
   * message, or asks for a receipt.
   */
  #refuseRepetition(frame: Frame, transaction: Transaction): FrameError | null {
    const refusal = new FrameError({
      code: 'rolled-back',
      message: `COMMIT: ${notUnacknowledged().message}`,
      isTemporary: true,
    });
    // If the transaction also has valid ACKs, the ERROR cannot wait. The client believes these messages settled, and
    // only the end of the session returns them.
    if (frame.header('receipt') !== undefined || !transaction.settlesNothing) return refusal;
    this.#context.transactions.end(transaction);
    this.owedError = refusal;
    return null;
  }

  abort(frame: Frame): FrameError | null {
    const transaction = this.#findNamed(frame);
    if (transaction instanceof FrameError) return transaction;
    this.#context.transactions.end(transaction);
    transaction.endSettlements(false);
    return this.#context.writeReceipt(frame);
  }

  /**
   * Whether the frame settles messages with `ack:client`. The refusal of such a frame must end the session, because the
   * client's next ACK would also acknowledge these messages.
   */
  settlesCumulatively(frame: Frame): boolean {
    const { transactions, deliveries } = this.#context;
    if (frame.command === 'COMMIT') {
      const transaction = transactions.find('COMMIT', frame.header('transaction') ?? '');
      return transaction instanceof Transaction && transaction.settlesCumulatively;
    }
    const held = frame.command === 'ACK' || frame.command === 'NACK' ? deliveries.find(frame) : null;
    if (held === 'void') return deliveries.findCoveredBy(frame) !== undefined;
    return held !== null && typeof held === 'object' && !(held instanceof FrameError) && held.subscription.isCumulative;
  }

  /**
   * Records the refusal of a frame in a session that goes on. A refused COMMIT aborts its transaction. Any other
   * refused frame of a transaction makes the later COMMIT fail, and only then is the result true.
   */
  noteRefusal(frame: Frame, refusal: FrameError): boolean {
    const { transactions } = this.#context;
    const id = frame.header('transaction');
    const transaction = id === undefined ? null : transactions.find(frame.command, id);
    if (transaction === null || transaction instanceof FrameError || frame.command.endsWith('SUBSCRIBE')) return false;
    transaction.refusal ??= refusal;
    if (frame.command !== 'COMMIT') return true;
    transactions.end(transaction);
    transaction.endSettlements(false);
    return false;
  }

  /** Checks the transaction's plans again, as far as permissions or bindings may have changed since the SENDs. */
  #findForbidden({ generation, plans }: Transaction): FrameError | null {
    const isCurrent = generation === this.#context.access.generation;
    const refusal = this.#context.check(
      'COMMIT: SEND',
      plans.flatMap(({ checks, dependsOnBinding }) => (isCurrent && !dependsOnBinding ? [] : checks)),
    );
    return refusal && refusal.with({ hint: 'The transaction had no effect.' });
  }

  /** The transaction named by a COMMIT or ABORT. */
  #findNamed(frame: Frame): Transaction | FrameError {
    const { command } = frame;
    const id = frame.header('transaction');
    if (id === undefined) return missingHeader(command, 'transaction', frame.version);
    return this.#context.transactions.find(command, id);
  }
}
