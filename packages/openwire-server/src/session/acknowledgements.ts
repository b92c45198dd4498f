import { ackTypes } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import type { Structure } from '../codec/layouts.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { HeldDelivery } from './held-deliveries.ts';
import type { JmsConsumer } from './jms-consumer.ts';
import type { JmsContext } from './jms-context.ts';
import type { JmsTransactions } from './jms-transactions.ts';

type Ack = Structure<'MessageAck'>;

/** A dead letter keeps 256 bytes of its `error`. */
const causeLengthMax = 256;
/** The client describes its redelivery policy before the application's exception, which would then be cut off. */
const policyDescription = /:RedeliveryPolicy \{[^}]*\}/;
/** The cause with which a client rejects a message whose id it has had before. */
const duplicateCause = /^Suppressing duplicate delivery|^Duplicate (?:dispatch|non transacted)/;
/** By this much the broker's time may lag behind this node's clock. */
const expiryMarginMs = 100;

const release: StompHeaders = [['action', 'release']];

const unmatched = new JmsRefusal(
  'invalid-frame',
  'An acknowledgement does not match the order in which the messages were delivered. Those between its first and its last message stay unacknowledged, and return when the consumer is closed.',
);

/**
 * Translates the seven kinds of acknowledgement.
 *
 *   kind          the client says                                    STOMP
 *   standard      a range is done                                    an ACK for each; in a transaction, with its COMMIT
 *   individual    one message is done                                the same
 *   delivered     the application has all up to this one             NACK with `action:keep`; for a topic, an ACK
 *   redelivered   it has rolled a range back, and repeats it itself  nothing
 *   poison        its redelivery policy has given a range up         NACK with `action:dead-letter`
 *   expired       a message has expired in its buffer                the message returns, and expires by its policy
 *   unmatched     a range is of no use to it                         an ACK for each
 *
 * Outside a transaction, the acknowledgement of a delivery from an earlier connection is ignored. The message has
 * returned to its queue, and is delivered again.
 */
export class Acknowledgements {
  readonly #context: JmsContext;
  readonly #transactions: JmsTransactions;

  constructor(context: JmsContext, transactions: JmsTransactions) {
    this.#context = context;
    this.#transactions = transactions;
  }

  /** `consumer`: undefined if it has been closed. */
  handle(ack: Ack, consumer: JmsConsumer | undefined): void {
    const { ackType, transactionId } = ack;
    const last = consumer === undefined ? null : this.#find(consumer, ack.lastMessageId);
    const isDone = ackType === ackTypes.standard || ackType === ackTypes.individual;
    if (isDone && transactionId !== null && consumer?.isBrowser !== true) this.#addToTransaction(ack, consumer, last);
    else if (consumer === undefined || last === null) this.#context.client.answer(ack);
    else if (ackType === ackTypes.delivered || ackType === ackTypes.redelivered)
      this.#noteReceived(ack, consumer, last);
    else this.#settle(ack, consumer, last);
    if (consumer === undefined) return;
    if (last !== null && (ackType === ackTypes.redelivered || ackType === ackTypes.poison))
      this.#transactions.usedBranches?.open.noteRepeated(last);
    consumer.isInRedeliveryDelay = ackType === ackTypes.redelivered;
    if (transactionId === null && (isDone || ackType === ackTypes.redelivered || ackType === ackTypes.poison))
      consumer.mayRollBackItself = false;
    consumer.preventStall();
  }

  #isOfThisConnection(id: Structure<'MessageId'> | null): boolean {
    return id !== null && this.#context.ids.sequenceOf(id) !== null;
  }

  #find(consumer: JmsConsumer, id: Structure<'MessageId'> | null): HeldDelivery | null {
    const sequence = id === null ? null : this.#context.ids.sequenceOf(id);
    return sequence === null ? null : consumer.held.get(sequence);
  }

  /**
   * The deliveries that the acknowledgement covers. Null: more lie between its ends than it counts, so it would settle
   * messages that the application has not seen. That happens if the client sorts its buffer by priority.
   */
  #rangeOf(ack: Ack, consumer: JmsConsumer, last: HeldDelivery): HeldDelivery[] | null {
    if (ack.ackType === ackTypes.individual || ack.messageCount <= 1) return [last];
    const { held } = consumer;
    // If the first delivery is not held, it is older than all that are: it is settled, or of an earlier connection.
    const first = this.#find(consumer, ack.firstMessageId) ?? held.first!;
    return held.range(first, last, ack.messageCount);
  }

  #addToTransaction(ack: Ack, consumer: JmsConsumer | undefined, last: HeldDelivery | null): void {
    const range = consumer === undefined || last === null ? null : this.#rangeOf(ack, consumer, last);
    // In XA, the range can begin with deliveries that an earlier branch has committed.
    const mayBeShort =
      ack.ackType === ackTypes.individual ||
      (ack.transactionId!.kind === 'XaTransactionId' && this.#isOfThisConnection(ack.firstMessageId));
    const isWhole = range !== null && (mayBeShort || range.length >= ack.messageCount);
    if (consumer === undefined || !isWhole) return this.#transactions.addUnheldAck(ack);
    // A standard acknowledgement comes right before the end of its transaction. An individual one replaces "delivered".
    if (ack.ackType === ackTypes.individual) consumer.markReceived(last!);
    else consumer.markSeen(last!);
    this.#transactions.addAck(ack, consumer, range);
  }

  #noteReceived(ack: Ack, consumer: JmsConsumer, last: HeldDelivery): void {
    consumer.markSeen(last);
    if (ack.ackType === ackTypes.delivered)
      for (let at: HeldDelivery | null = last; at !== null && !at.isReported; at = at.previous)
        consumer.markReceived(at);
    this.#context.client.answer(ack);
  }

  #settle(ack: Ack, consumer: JmsConsumer, last: HeldDelivery): void {
    const { client } = this.#context;
    if (ack.ackType === ackTypes.expired) consumer.markExpired(last);
    else consumer.markSeen(last);
    // With `nonBlockingRedelivery`, the client acknowledges a message in its transaction before it checks the expiry.
    if (ack.ackType === ackTypes.expired && !last.isCommitting) this.#transactions.withdraw(last);
    const range = this.#rangeOf(ack, consumer, last);
    const covered = range ?? new Set([this.#find(consumer, ack.firstMessageId) ?? last, last]);
    const deliveries = [...covered].filter(({ isCommitting }) => !isCommitting);
    const needsReceipt = ack.responseRequired && range !== null && deliveries.length > 0;
    const isRejected =
      ack.ackType === ackTypes.poison &&
      duplicateCause.test(ack.poisonCause?.message ?? '') &&
      this.#context.ids.noteRejected(last.messageId);
    for (const delivery of deliveries) {
      const nack = consumer.getsCopies ? null : isRejected ? release : this.#nackHeaders(ack, consumer, delivery);
      const isAnswered = needsReceipt && delivery === deliveries.at(-1);
      const onAnswer = isAnswered ? (refusal: JmsRefusal | null): void => client.answer(ack, refusal) : undefined;
      consumer.writeSettlement(nack === null ? 'ACK' : 'NACK', delivery, nack ?? [], onAnswer);
      consumer.held.remove(delivery);
    }
    if (isRejected) consumer.repeatPull();
    if (range === null) this.#context.refuse(ack, unmatched);
    else if (!needsReceipt) client.answer(ack);
  }

  /** Null: the delivery gets an ACK. */
  #nackHeaders(
    { ackType, poisonCause }: Ack,
    consumer: JmsConsumer,
    { expiresAtMs }: HeldDelivery,
  ): StompHeaders | null {
    if (ackType === ackTypes.poison) {
      // If the application has really failed the message, it will do so once more.
      if (consumer.mayRollBackItself) return release;
      const cause = poisonCause?.message?.replace(policyDescription, '') ?? 'The JMS client has rejected the message.';
      return [
        ['action', 'dead-letter'],
        ['error', cause.slice(0, causeLengthMax)],
      ];
    }
    if (ackType !== ackTypes.expired) return null;
    // If the client's clock is ahead, the message must not come back before the broker finds it expired too.
    const delayMs = Math.max(0, Math.ceil(expiresAtMs - this.#context.clock.wallMs())) + expiryMarginMs;
    return [
      ['action', 'postpone'],
      ['delay', String(delayMs)],
    ];
  }
}
