import type { Timer } from '@lockstep/kernel';

import { transactionOperations } from '../codec/layouts.ts';
import { JmsRefusal, unsupportedJmsFeature } from '../jms-refusal.ts';
import type { AnyStructure, CommandHead, Structure } from '../codec/layouts.ts';
import type { HeldDelivery } from './held-deliveries.ts';
import type { JmsConsumer } from './jms-consumer.ts';
import type { JmsConsumers } from './jms-consumers.ts';
import type { JmsContext } from './jms-context.ts';

interface OpenTransaction {
  /** Its name in STOMP, which no other transaction of the connection gets. */
  readonly name: string;
  /** The deliveries that it acknowledges. Their ACKs are written with the COMMIT, so a rollback need not undo them. */
  readonly acknowledged: Map<HeldDelivery, JmsConsumer>;
  /** It may have begun on an earlier connection. */
  readonly isReplayed: boolean;
  /** BEGIN has been written. That happens with the first SEND, or with the COMMIT. */
  hasBegun: boolean;
  /** The JMS session that has sent its messages. */
  sendingSession: number | null;
  /** Why it cannot be committed. */
  failure: JmsRefusal | null;
}

const acksMayBeLost = new JmsRefusal(
  'rolled-back',
  'The transaction was open during a fail-over, in which its acknowledgements may have been lost. Repeat it.',
);
const takenBack = new JmsRefusal(
  'rolled-back',
  'The broker has taken back messages that this connection had, as after a fail-over or an ackTimeout. The transaction that acknowledges them had no effect. Connect again.',
);

/**
 * The local transactions of a connection.
 *
 * A commit is answered with a rollback only if it has surely had no effect. If its outcome is unknown, the STOMP
 * session ends, and the client gets no answer.
 */
export class JmsTransactions {
  readonly #context: JmsContext;
  readonly #consumers: JmsConsumers;
  readonly #open = new Map<number, OpenTransaction>();
  #lastName = 0;
  /** Set while the connection waits for its end: see `#endStaleConnection`. */
  #endTimer: Timer | null = null;
  #isClosed = false;

  constructor(context: JmsContext, consumers: JmsConsumers) {
    this.#context = context;
    this.#consumers = consumers;
  }

  handle(command: Structure<'TransactionInfo'>): void {
    const { transactionId: id, operation } = command;
    if (id?.kind !== 'LocalTransactionId') return this.#context.refuse(command, unsupportedJmsFeature('xa'));
    if (operation === transactionOperations.begin) return this.#begin(command, id.value);
    if (operation !== transactionOperations.commit && operation !== transactionOperations.rollback)
      return this.#context.refuse(command, unsupportedJmsFeature('xa'));
    const transaction = this.#find(id);
    this.#open.delete(id.value);
    if (operation === transactionOperations.commit) return this.#commit(command, transaction);
    if (!(transaction instanceof JmsRefusal)) this.#abort(transaction);
    this.#context.client.answer(command);
  }

  /** Returns the name of the STOMP transaction for a SEND, which has then begun. */
  join(id: AnyStructure, sessionId: number | null): string | JmsRefusal {
    const transaction = this.#find(id);
    if (transaction instanceof JmsRefusal) return transaction;
    transaction.sendingSession = sessionId;
    this.#writeBegin(transaction);
    return transaction.name;
  }

  /** One of the transaction's messages has been refused, so its commit must fail. */
  fail(id: AnyStructure, refusal: JmsRefusal): void {
    const transaction = this.#find(id);
    if (!(transaction instanceof JmsRefusal)) transaction.failure ??= refusal;
  }

  addAck(ack: Structure<'MessageAck'>, consumer: JmsConsumer, deliveries: readonly HeldDelivery[]): void {
    const transaction = this.#find(ack.transactionId!);
    if (transaction instanceof JmsRefusal) return this.#context.refuse(ack, transaction);
    for (const delivery of deliveries) transaction.acknowledged.set(delivery, consumer);
    // The STOMP session would refuse them too, but only sees them with the COMMIT.
    const { transactionFrames } = this.#context.limits;
    if (transaction.acknowledged.size > transactionFrames) {
      const text = `A transaction may send and receive ${transactionFrames} messages (limits.transactionFrames).`;
      transaction.failure ??= new JmsRefusal('too-large', text);
      transaction.acknowledged.clear();
    }
    this.#context.client.answer(ack);
  }

  /** Another consumer may get these messages, so the transaction's results must not be sent. */
  addUnheldAck(ack: Structure<'MessageAck'>): void {
    this.fail(ack.transactionId!, takenBack);
    this.#context.client.answer(ack);
  }

  #find(id: AnyStructure): OpenTransaction | JmsRefusal {
    if (id.kind !== 'LocalTransactionId') return unsupportedJmsFeature('xa');
    return this.#open.get(id.value) ?? new JmsRefusal('invalid-frame', `The transaction ${id.value} is not open.`);
  }

  #begin(command: CommandHead, id: number): void {
    const { client, limits, restoration } = this.#context;
    if (this.#open.has(id)) return client.answer(command);
    if (this.#open.size >= limits.transactions) {
      const text = `A connection may have ${limits.transactions} open transactions (limits.transactions).`;
      return this.#context.refuse(command, new JmsRefusal('limit-reached', text));
    }
    this.#open.set(id, {
      name: String(++this.#lastName),
      acknowledged: new Map(),
      isReplayed: restoration.isReplaying,
      hasBegun: false,
      sendingSession: null,
      failure: null,
    });
    client.answer(command);
  }

  /** If the BEGIN is refused, so is the COMMIT. Its receipt only keeps the connection open. */
  #writeBegin(transaction: OpenTransaction): void {
    if (transaction.hasBegun) return;
    transaction.hasBegun = true;
    this.#context.stomp.write('BEGIN', [['transaction', transaction.name]], (refusal) => {
      transaction.failure ??= refusal;
    });
  }

  #abort({ hasBegun, name }: OpenTransaction): void {
    if (hasBegun) this.#context.stomp.write('ABORT', [['transaction', name]], () => {});
  }

  #commit(command: CommandHead, transaction: OpenTransaction | JmsRefusal): void {
    const { stomp, client } = this.#context;
    if (transaction instanceof JmsRefusal) return this.#context.refuse(command, transaction);
    const obstacle = transaction.failure ?? this.#findObstacle(transaction);
    if (obstacle !== null) {
      this.#abort(transaction);
      return obstacle === takenBack
        ? this.#endStaleConnection(command)
        : this.#context.refuse(command, asRollback(obstacle));
    }
    const { name, acknowledged } = transaction;
    if (!transaction.hasBegun && acknowledged.size === 0) return client.answer(command);
    this.#writeBegin(transaction);
    for (const [delivery, consumer] of acknowledged) {
      delivery.isCommitting = true;
      consumer.writeSettlement('ACK', delivery, [['transaction', name]]);
    }
    stomp.write('COMMIT', [['transaction', name]], (refusal) => {
      for (const [delivery, consumer] of acknowledged) {
        delivery.isCommitting = false;
        if (refusal === null) consumer.noteCommitted(delivery);
      }
      if (refusal?.code === 'rolled-back') return this.#endStaleConnection(command);
      for (const consumer of new Set(acknowledged.values())) consumer.preventStall();
      client.answer(command, refusal && asRollback(transaction.failure ?? refusal));
    });
  }

  /**
   * The client has copies of messages that the broker has taken back, perhaps a whole prefetch of them. After a rollback it
   * would repeat each until its redelivery policy gives up, and make dead letters of the other messages in the transaction.
   * It drops them only with its connection. With `failover:`, the connection must end before the commit does.
   */
  #endStaleConnection(commit: CommandHead): void {
    const { client, clock, limits, isFaultTolerant } = this.#context;
    if (!isFaultTolerant) {
      client.answer(commit, takenBack);
      return this.#context.end(takenBack);
    }
    if (this.#isClosed) return;
    this.#endTimer ??= clock.setTimer(limits.sendWaitMs, () => this.#context.interrupt(takenBack));
    this.endIfDue();
  }

  /**
   * Must be called after each acknowledgement, and when a consumer has closed. A connection that is to end waits for
   * the redelivery delays of its other consumers. Their copies would outlast it, and each would end the next connection.
   */
  endIfDue(): void {
    if (this.#endTimer !== null && !this.#consumers.isAnyInRedeliveryDelay) this.#context.interrupt(takenBack);
  }

  close(): void {
    this.#isClosed = true;
    this.#endTimer?.cancel();
  }

  #findObstacle({ acknowledged, isReplayed, sendingSession }: OpenTransaction): JmsRefusal | null {
    for (const [delivery, { held }] of acknowledged) if (delivery.isCommitting || !held.has(delivery)) return takenBack;
    // The client replays the messages of a transaction, but not its acknowledgements. If the connection has broken
    // between those and the commit, the commit would send the results of messages that are delivered again.
    const lacksAcks = isReplayed && acknowledged.size === 0 && sendingSession !== null;
    return lacksAcks && this.#consumers.hasSession(sendingSession) ? acksMayBeLost : null;
  }
}

function asRollback(cause: JmsRefusal): JmsRefusal {
  if (cause.code === 'rolled-back') return cause;
  return new JmsRefusal('rolled-back', `The transaction has been rolled back. ${cause.message}`);
}
