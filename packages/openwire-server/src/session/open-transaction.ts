import { JmsRefusal } from '../jms-refusal.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { HeldDelivery } from './held-deliveries.ts';
import type { JmsConsumer } from './jms-consumer.ts';
import type { JmsContext } from './jms-context.ts';
import type { OnAnswer } from './stomp-requests.ts';

export const acksMayBeLost: JmsRefusal = new JmsRefusal(
  'rolled-back',
  'The transaction was open during a fail-over, in which its acknowledgements may have been lost. Repeat it.',
);
export const takenBack: JmsRefusal = new JmsRefusal(
  'rolled-back',
  'The broker has taken back messages that this connection had, as after a fail-over or an ackTimeout. The transaction that acknowledges them had no effect. Connect again.',
);

const noStep: StompHeaders = [];

/** A local transaction or an XA branch, and the STOMP transaction that carries it. */
export class OpenTransaction {
  /** The deliveries that it acknowledges. Their ACKs are written with the COMMIT, so a rollback need not undo them. */
  readonly acknowledged: Map<HeldDelivery, JmsConsumer> = new Map();
  /** It may have begun on an earlier connection. */
  readonly mayBeReplayed: boolean;
  /** The JMS session that has sent its messages. */
  sendingSession: number | null = null;
  /** Why it cannot be committed. */
  failure: JmsRefusal | null = null;
  readonly #context: JmsContext;
  readonly #name: string;
  /** BEGIN has been written. That happens with the first SEND, or with the COMMIT. */
  #hasBegun = false;
  /** COMMIT has been written. */
  #hasEnded = false;

  /** `name`: its name in STOMP, which no other transaction of the connection gets. */
  constructor(context: JmsContext, name: string) {
    this.#context = context;
    this.#name = name;
    this.mayBeReplayed = context.restoration.isReplaying;
  }

  get isEmpty(): boolean {
    return !this.#hasBegun && this.acknowledged.size === 0;
  }

  /** Returns the name of the STOMP transaction for a SEND. */
  join(sessionId: number | null): string {
    this.sendingSession = sessionId;
    this.#writeBegin();
    return this.#name;
  }

  acknowledge(consumer: JmsConsumer, deliveries: readonly HeldDelivery[]): void {
    for (const delivery of deliveries) this.acknowledged.set(delivery, consumer);
    // The STOMP session would refuse them too, but only sees them with the COMMIT.
    const { transactionFrames } = this.#context.limits;
    if (this.acknowledged.size <= transactionFrames) return;
    const text = `A transaction may send and receive ${transactionFrames} messages (limits.transactionFrames).`;
    this.failure ??= new JmsRefusal('too-large', text);
    this.acknowledged.clear();
  }

  /** Returns why a COMMIT must not be written; null: it may be. */
  findObstacle(): JmsRefusal | null {
    if (this.failure !== null) return this.failure;
    for (const [delivery, { held }] of this.acknowledged)
      if (delivery.isCommitting || !held.has(delivery)) return takenBack;
    return null;
  }

  abort(): void {
    if (this.#hasBegun && !this.#hasEnded) this.#context.stomp.write('ABORT', [['transaction', this.#name]], () => {});
    this.#hasBegun = false;
  }

  /** Commits in one step. A refusal is one of the class `rolled-back`, or `takenBack`. `step`: the headers of a branch. */
  commit(onAnswer: OnAnswer, step: StompHeaders = noStep): void {
    if (this.isEmpty && step.length === 0) return onAnswer(null);
    this.#writeCommit(step, true, (refusal) => {
      if (refusal === null) this.settle('all');
      onAnswer(refusal);
    });
  }

  /** Like `commit`, but the deliveries stay open until `settle` or `release`. `step`: the headers that prepare. */
  prepare(step: StompHeaders, onAnswer: OnAnswer): void {
    this.#writeCommit(step, false, onAnswer);
  }

  /**
   * The acknowledged messages are gone. `all`: the COMMIT had their ACKs. `prepared`: it lacked those of topic
   * messages, which the broker would not keep for a rollback.
   */
  settle(committed: 'all' | 'prepared'): void {
    for (const [delivery, consumer] of this.acknowledged) {
      delivery.owesAck ||= committed === 'prepared' && consumer.getsCopies;
      consumer.noteCommitted(delivery);
    }
    this.release();
  }

  /** The deliveries that are left can be settled again. */
  release(): void {
    for (const delivery of this.acknowledged.keys()) delivery.isCommitting = false;
    for (const consumer of new Set(this.acknowledged.values())) consumer.preventStall();
  }

  #writeCommit(more: StompHeaders, includesCopies: boolean, onAnswer: OnAnswer): void {
    const transaction: StompHeaders[number] = ['transaction', this.#name];
    this.#writeBegin();
    for (const [delivery, consumer] of this.acknowledged) {
      delivery.isCommitting = true;
      if (includesCopies || !consumer.getsCopies) consumer.writeSettlement('ACK', delivery, [transaction]);
    }
    this.#hasEnded = true;
    this.#context.stomp.write('COMMIT', [transaction, ...more], (refusal) => {
      if (refusal === null) return onAnswer(null);
      this.release();
      onAnswer(refusal.code === 'rolled-back' ? takenBack : asRollback(this.failure ?? refusal));
    });
  }

  /** If the BEGIN is refused, so is the COMMIT. Its receipt only keeps the connection open. */
  #writeBegin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#context.stomp.write('BEGIN', [['transaction', this.#name]], (refusal) => {
      this.failure ??= refusal;
    });
  }
}

export function asRollback(cause: JmsRefusal): JmsRefusal {
  if (cause.code === 'rolled-back') return cause;
  return new JmsRefusal('rolled-back', `The transaction has been rolled back. ${cause.message}`);
}
