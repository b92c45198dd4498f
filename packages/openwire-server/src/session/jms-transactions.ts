import { transactionOperations } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import { XaBranches } from '../xa/xa-branches.ts';
import { acksMayBeLost, asRollback, OpenTransaction, takenBack } from './open-transaction.ts';
import type { AnyStructure, CommandHead, Structure } from '../codec/layouts.ts';
import type { HeldDelivery } from './held-deliveries.ts';
import type { JmsConsumer } from './jms-consumer.ts';
import type { JmsConsumers } from './jms-consumers.ts';
import type { JmsContext } from './jms-context.ts';
import type { StaleCopies } from './stale-copies.ts';

/**
 * The transactions of a connection. It handles the local ones, and passes the others on to `XaBranches`.
 *
 * A commit is answered with a rollback only if it has surely had no effect. If its outcome is unknown, the STOMP
 * session ends, and the client gets no answer.
 */
export class JmsTransactions {
  /** Null until the client uses XA. Only this class sets it. */
  usedBranches: XaBranches | null = null;
  readonly #context: JmsContext;
  readonly #consumers: JmsConsumers;
  readonly #staleCopies: StaleCopies;
  readonly #open = new Map<number, OpenTransaction>();
  #lastName = 0;

  constructor(context: JmsContext, consumers: JmsConsumers, staleCopies: StaleCopies) {
    this.#context = context;
    this.#consumers = consumers;
    this.#staleCopies = staleCopies;
  }

  get branches(): XaBranches {
    return (this.usedBranches ??= new XaBranches(this.#context, this.#consumers, this.#staleCopies, () =>
      this.#create(),
    ));
  }

  handle(command: Structure<'TransactionInfo'>): void {
    const { transactionId: id, operation } = command;
    if (id?.kind !== 'LocalTransactionId') return this.branches.handle(command);
    if (operation === transactionOperations.begin) return this.#begin(command, id.value);
    if (operation !== transactionOperations.commit && operation !== transactionOperations.rollback)
      return this.#context.refuse(
        command,
        new JmsRefusal('invalid-frame', 'A local transaction has no XA operations.'),
      );
    const transaction = this.#find(id);
    this.#open.delete(id.value);
    if (operation === transactionOperations.commit) return this.#commit(command, transaction);
    if (!(transaction instanceof JmsRefusal)) transaction.abort();
    this.#context.client.answer(command);
  }

  /** Returns the name of the STOMP transaction for a SEND, which has then begun. */
  join(id: AnyStructure, sessionId: number | null): string | JmsRefusal {
    const transaction = this.#find(id);
    return transaction instanceof JmsRefusal ? transaction : transaction.join(sessionId);
  }

  /** One of the transaction's messages has been refused, so its commit must fail. */
  fail(id: AnyStructure, refusal: JmsRefusal): void {
    const transaction = this.#find(id);
    if (!(transaction instanceof JmsRefusal)) transaction.failure ??= refusal;
  }

  addAck(ack: Structure<'MessageAck'>, consumer: JmsConsumer, deliveries: readonly HeldDelivery[]): void {
    const transaction = this.#find(ack.transactionId!);
    if (transaction instanceof JmsRefusal) return this.#context.refuse(ack, transaction);
    if (ack.transactionId!.kind === 'LocalTransactionId') transaction.acknowledge(consumer, deliveries);
    else this.branches.acknowledge(ack, consumer, deliveries);
    this.#context.client.answer(ack);
  }

  /** The application has not got this delivery after all, so no transaction acknowledges it. */
  withdraw(delivery: HeldDelivery): void {
    for (const { acknowledged } of this.#open.values()) acknowledged.delete(delivery);
    this.usedBranches?.open.withdraw(delivery);
  }

  /** Another consumer may get these messages, so the transaction's results must not be sent. */
  addUnheldAck(ack: Structure<'MessageAck'>): void {
    const id = ack.transactionId!;
    this.fail(id, id.kind === 'LocalTransactionId' ? takenBack : this.branches.failureOfUnheld(ack));
    this.#context.client.answer(ack);
  }

  /** The connection ends. */
  close(): void {
    this.usedBranches?.open.close();
  }

  #find(id: AnyStructure): OpenTransaction | JmsRefusal {
    const isLocal = id.kind === 'LocalTransactionId';
    const transaction = isLocal ? this.#open.get(id.value) : this.branches.findForWork(id);
    if (transaction !== undefined) return transaction;
    return new JmsRefusal('invalid-frame', `The ${isLocal ? `transaction ${id.value}` : 'XA branch'} is not open.`);
  }

  #create(): OpenTransaction {
    return new OpenTransaction(this.#context, String(++this.#lastName));
  }

  #begin(command: CommandHead, id: number): void {
    const { client, limits } = this.#context;
    if (this.#open.has(id)) return client.answer(command);
    if (this.#open.size >= limits.transactions) {
      const text = `A connection may have ${limits.transactions} open transactions (limits.transactions).`;
      return this.#context.refuse(command, new JmsRefusal('limit-reached', text));
    }
    this.#open.set(id, this.#create());
    client.answer(command);
  }

  #commit(command: CommandHead, transaction: OpenTransaction | JmsRefusal): void {
    if (transaction instanceof JmsRefusal) return this.#context.refuse(command, transaction);
    const obstacle = transaction.findObstacle() ?? (this.#mayLackAcks(transaction) ? acksMayBeLost : null);
    if (obstacle !== null) transaction.abort();
    if (obstacle === takenBack) return this.#staleCopies.endConnection(command);
    if (obstacle !== null) return this.#context.refuse(command, asRollback(obstacle));
    transaction.commit((refusal) =>
      refusal === takenBack ? this.#staleCopies.endConnection(command) : this.#context.client.answer(command, refusal),
    );
  }

  /**
   * The client replays the messages of a transaction, but not its acknowledgements. If the connection has broken
   * between those and the commit, the commit would send the results of messages that are delivered again.
   */
  #mayLackAcks({ acknowledged, mayBeReplayed, sendingSession }: OpenTransaction): boolean {
    const lacksAcks = mayBeReplayed && acknowledged.size === 0 && sendingSession !== null;
    return lacksAcks && this.#consumers.hasSession(sendingSession);
  }
}
