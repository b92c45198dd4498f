import { isPreparing, notUnacknowledged, splitComposite } from '@lockstep/core';
import type { BranchAction, BranchOrder } from '@lockstep/core';
import { isScheduleCommandTopic, quoteForError } from '@lockstep/kernel';
import { FrameError, missingHeader } from '../frame-error.ts';
import { Transaction } from './transaction.ts';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';
import { BranchHandler, branchHeaders } from './branch-handler.ts';
import type { BranchStep } from './branch-handler.ts';

/** Handles BEGIN, COMMIT and ABORT (STOMP 1.2, BEGIN, COMMIT, ABORT). */
export class TransactionHandler {
  /** The ERROR for a refused COMMIT, which the session still owes its client: see `#refuseRepetition`. */
  owedError: FrameError | null = null;
  readonly #context: SessionContext;
  /** Null until the client uses two-phase commit. */
  #branches: BranchHandler | null = null;

  constructor(context: SessionContext) {
    this.#context = context;
  }

  get branches(): BranchHandler {
    return (this.#branches ??= new BranchHandler(this.#context));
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
    const { servesBranches = false } = this.#context.limits;
    const step = servesBranches ? (frame.header(branchHeaders.step) as BranchStep | undefined) : undefined;
    const prepares = step !== undefined && step !== 'catchUp' && step !== 'read' && isPreparing({ action: step });
    if (step !== undefined && step !== 'commitAlone' && !prepares) return this.branches.handle(frame, step);
    const transaction = this.#findNamed(frame);
    if (transaction instanceof FrameError) return transaction;
    const refusal = this.#findRefusal(transaction);
    if (refusal !== null) return refusal;
    if (prepares) return this.#prepare(frame, transaction, step);
    if (transaction.wouldRepeatSends) return this.#refuseRepetition(frame, transaction);
    const denied = this.#findForbidden(transaction);
    if (denied !== null) return denied;
    if (step === 'commitAlone') return this.#submit(frame, transaction, this.branches.orderOf(frame, step));
    if (!transaction.isEmpty) return this.#submit(frame, transaction);
    this.#context.transactions.end(transaction);
    return this.#context.writeReceiptInOrder(frame);
  }

  /** A void ACK refuses a branch even without SENDs, because other resources have the results of its message. */
  #prepare(frame: Frame, transaction: Transaction, action: BranchAction): FrameError | null {
    if (transaction.hasVoidSettlement) return repetitionRefused();
    if (transaction.sends.some(({ destination }) => splitComposite(destination).some(isScheduleCommandTopic)))
      return new FrameError({
        code: 'unsupported',
        message: 'Send commands for the scheduler outside XA transactions',
      });
    const refusal = this.branches.refusePreparing() ?? this.#findForbidden(transaction);
    return refusal ?? this.#submit(frame, transaction, this.branches.orderOf(frame, action));
  }

  /** Returns what has happened before the COMMIT that makes it fail. */
  #findRefusal(transaction: Transaction): FrameError | null {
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
    return null;
  }

  #submit(frame: Frame, transaction: Transaction, branch?: BranchOrder): null {
    const { sends, declarations } = transaction;
    const settlements = transaction.settlements();
    const where = `transaction ${transaction.id}`;
    const receipt = frame.header('receipt');
    const token = this.#context.unanswered.add('COMMIT', where, receipt, transaction.bytes, receipt === undefined);
    const { completions } = this.#context;
    if (completions === null || transaction.settlesCumulatively) transaction.endSettlements(true);
    else if (branch === undefined || !isPreparing(branch)) completions.set(token, transaction.awaitOutcome());
    else completions.set(token, this.branches.awaitPrepared(branch, transaction.awaitOutcome()));
    const request = { type: 'commit', session: this.#context.id, token, sends, settlements } as const;
    this.#context.broker.submit({ ...request, ...(declarations && { declarations }), ...(branch && { branch }) });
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
    const refusal = repetitionRefused();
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

function repetitionRefused(): FrameError {
  return new FrameError({ code: 'rolled-back', message: `COMMIT: ${notUnacknowledged().message}`, isTemporary: true });
}
