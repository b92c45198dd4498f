import { splitComposite } from '@lockstep/core';
import { BudgetShare, frameObjectBytes, isKeepable, plainName, quoteForError } from '@lockstep/kernel';
import type { InputBudget } from '@lockstep/kernel';
import { EMPTY } from '../../codec/bytes.ts';
import { FrameError } from '../frame-error.ts';
import type { DeclarationsOutcome, MessageTotals, NewMessage, SendPlan, Settlement } from '@lockstep/core';
import type { StompLimits } from '../limits.ts';
import type { UnacknowledgedMessage, Subscription } from '../subscribe/subscription.ts';

/** How an ACK or a NACK settles messages. */
export type SettlementAction = Pick<Settlement, 'outcome' | 'delayMs' | 'error' | 'isRevoked'>;

type SettlementGroup = SettlementAction & { readonly subscription: number; readonly tags: number[] };

/** Stands for the id of a transaction whose COMMIT has no answer yet. No header can contain it. */
export const committing = '\0';

const blockBytesMax = 64 * 1024;
/** Longer bytes get memory of their own, so that little of a block stays unused. */
const sharedBytesMax = blockBytesMax / 8;

/** An open transaction: the messages that COMMIT sends, and the acknowledgements that ABORT reverts. */
export class Transaction {
  readonly id: string;
  readonly sends: { readonly destination: string; readonly message: NewMessage }[] = [];
  /** The plans of its SENDs. Consecutive SENDs to one destination share theirs. */
  readonly plans: SendPlan[] = [];
  /** The number of consecutive idle checks without a new frame. */
  idleChecks = 0;
  /** The number of frames in the transaction. */
  frameCount = 0;
  /** The size of the messages' header blocks and bodies. */
  bytes = 0;
  /** The generation of the permissions with which its SENDs have been checked. */
  readonly generation: number;
  /** The transaction's charge to the node's budget, bytes. */
  chargedBytes = 0;
  /**
   * The ended subscription whose messages were acknowledged here and have returned to their queue. COMMIT then fails.
   */
  invalidatedBy: string | null = null;
  /** With `on-refusal:continue`: the first refusal of one of the transaction's frames. COMMIT then fails. */
  refusal: FrameError | null = null;
  /**
   * Carries a refusal of the streams that the transaction's SENDs declare to its COMMIT. Null if they declare none, or
   * if the client lacks `on-refusal:continue`, so that any refusal ends its session.
   */
  declarations: DeclarationsOutcome | null = null;
  /** The memory that takes the next copies, and how much of it is used. */
  #block: Uint8Array = EMPTY;
  #blockUsed = 0;
  #hasVoidSettlement = false;
  readonly #settled: { readonly action: SettlementAction; readonly held: readonly UnacknowledgedMessage[] }[] = [];

  constructor(id: string, generation: number) {
    this.id = id;
    this.generation = generation;
  }

  /** Copies the bytes of the message that would keep a received chunk alive. */
  addSend(plan: SendPlan, message: NewMessage): void {
    const { destination } = plan;
    if (this.plans[this.plans.length - 1] !== plan) this.plans.push(plan);
    const { envelope, headerBlock, body, attributes } = message;
    const copy = {
      envelope,
      headerBlock: this.#copy(headerBlock),
      body: isKeepable(body) ? body : this.#copy(body),
      attributes,
    };
    this.sends.push({ destination, message: copy });
    this.bytes += headerBlock.length + body.length;
  }

  /**
   * Memory of its own for each message would cost more than the copy. The blocks grow with the transaction, so the
   * unused memory is small beside what is charged.
   */
  #copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > sharedBytesMax) return new Uint8Array(bytes);
    if (this.#blockUsed + bytes.length > this.#block.length) {
      this.#block = Buffer.allocUnsafeSlow(Math.max(bytes.length, Math.min(this.bytes >> 1, blockBytesMax)));
      this.#blockUsed = 0;
    }
    this.#block.set(bytes, this.#blockUsed);
    return this.#block.subarray(this.#blockUsed, (this.#blockUsed += bytes.length));
  }

  addSettled(action: SettlementAction, held: readonly UnacknowledgedMessage[]): void {
    this.#settled.push({ action, held });
  }

  /** Adds an ACK or NACK of a delivery that the broker has taken back, or whose message is settled already. */
  addVoidSettlement(): void {
    this.#hasVoidSettlement = true;
  }

  /**
   * True if the transaction has SENDs and a void ACK. The acknowledged message may be delivered again, and its consumer
   * would then repeat the SENDs.
   */
  get wouldRepeatSends(): boolean {
    return this.#hasVoidSettlement && this.sends.length > 0;
  }

  get hasVoidSettlement(): boolean {
    return this.#hasVoidSettlement;
  }

  get settlesCumulatively(): boolean {
    return this.#settled.some(({ held }) => held[0]?.subscription.isCumulative === true);
  }

  get settlesNothing(): boolean {
    return this.#settled.length === 0;
  }

  get isEmpty(): boolean {
    return this.sends.length === 0 && this.settlesNothing;
  }

  /** Tells the subscriptions the outcome for the messages that were acknowledged in the transaction. */
  endSettlements(isCommitted: boolean): void {
    endSettlements(this.#settled, isCommitted);
  }

  /**
   * Keeps the transaction's acknowledgements open until the returned function gets the outcome of the COMMIT. Meanwhile
   * they are marked `committing`, so that they are not confused with those of a later transaction with the same id.
   */
  awaitOutcome(): (isCommitted: boolean) => void {
    for (const { held } of this.#settled) for (const one of held) one.transaction = committing;
    // A prepared branch can wait for long, so the function must not keep this transaction with its bodies.
    return endSettlements.bind(null, this.#settled);
  }

  /** By destination: the messages and bytes that the transaction sends, minus those that it acknowledges. */
  growthByDestination(): ReadonlyMap<string, MessageTotals> {
    const growth = new Map<string, MessageTotals>();
    const add = (destination: string, count: number, size: number): void => {
      const { messages = 0, bytes = 0 } = growth.get(destination) ?? {};
      growth.set(destination, { messages: messages + count, bytes: bytes + size });
    };
    for (const { destination, message } of this.sends)
      for (const part of splitComposite(destination)) add(part, 1, message.headerBlock.length + message.body.length);
    for (const { action, held } of this.#settled)
      for (const { queue, size } of action.outcome === 'ack' ? held : []) add(plainName(queue), -1, -size);
    return growth;
  }

  /** One settlement for each combination of subscription and action. */
  settlements(): Settlement[] {
    const groups = new Map<string, SettlementGroup>();
    // A worker acknowledges many jobs of one subscription in a row, and these need only one look-up.
    let lastAction: SettlementAction | null = null;
    let group: SettlementGroup | undefined;
    for (const { action, held } of this.#settled) {
      for (const { subscription, tag } of held) {
        if (action !== lastAction || subscription.number !== group?.subscription) {
          const key = `${subscription.number} ${action.outcome} ${action.delayMs} ${action.error}`;
          group = groups.get(key) ?? { subscription: subscription.number, ...action, tags: [] };
          groups.set(key, group);
          lastAction = action;
        }
        group.tags.push(tag);
      }
    }
    return [...groups.values()];
  }
}

function endSettlements(
  settled: readonly { readonly held: readonly UnacknowledgedMessage[] }[],
  isCommitted: boolean,
): void {
  for (const { held } of settled) for (const one of held) one.subscription.endTransaction(one, isCommitted);
}

/**
 * `frameObjectBytes` includes a destination of this length. A list of destinations can be hundreds of times as long, so
 * the rest is charged separately.
 */
const usualNameLength = 64;

/** The open transactions of a session, within its limits and the node's budget. */
export class OpenTransactions {
  readonly #limits: StompLimits;
  readonly #byId = new Map<string, Transaction>();
  readonly #share: BudgetShare;
  #bytes = 0;

  constructor(limits: StompLimits, budget: InputBudget) {
    this.#limits = limits;
    this.#share = new BudgetShare(budget);
  }

  /** `generation`: of the client's permissions. */
  begin(id: string, generation: number): FrameError | null {
    if (this.#byId.has(id))
      return new FrameError({
        code: 'invalid-frame',
        message: `BEGIN: transaction ${quoteForError(id)} is already open`,
      });
    if (this.#byId.size >= this.#limits.transactions) {
      const message = `BEGIN: more than ${this.#limits.transactions} open transactions on one connection`;
      return new FrameError({ code: 'limit-reached', message, hint: hintOf('transactions') });
    }
    const transaction = new Transaction(id, generation);
    this.#byId.set(id, transaction);
    // A string takes up to two bytes per character.
    return this.#reserve('BEGIN', transaction, frameObjectBytes + 2 * id.length);
  }

  /** Their part of the node's `InputBudget`. */
  get chargedBytes(): number {
    return this.#share.bytes;
  }

  get size(): number {
    return this.#byId.size;
  }

  /**
   * Must be called at regular intervals. Returns a transaction without a new frame since at least `looksMax` calls;
   * otherwise null.
   */
  findIdle(looksMax: number): Transaction | null {
    for (const transaction of this.#byId.values()) if (transaction.idleChecks++ >= looksMax) return transaction;
    return null;
  }

  find(command: string, id: string): Transaction | FrameError {
    return this.#byId.get(id) ?? unknownTransaction(command, id);
  }

  /** Finds the open transaction and adds a frame of `bytes` bytes to its count. `plan`: that of a SEND. */
  addFrame(command: string, id: string, bytes: number, plan?: SendPlan): Transaction | FrameError {
    const transaction = this.find(command, id);
    if (transaction instanceof FrameError) return transaction;
    const { transactionFrames, transactionBytes, hasIndependentTransactions = false } = this.#limits;
    if (transaction.frameCount >= transactionFrames) {
      const message = `${command}: more than ${transactionFrames} frames in transaction ${quoteForError(id)}`;
      return new FrameError({ code: 'too-large', message, hint: hintOf('transactionFrames') });
    }
    if ((hasIndependentTransactions ? transaction.bytes : this.#bytes) + bytes > transactionBytes) {
      const where = hasIndependentTransactions ? 'transaction' : 'open transactions, with';
      const message = `${command}: more than ${transactionBytes} bytes in ${where} ${quoteForError(id)}`;
      return new FrameError({ code: 'too-large', message, hint: hintOf('transactionBytes') });
    }
    const isNewPlan = plan !== undefined && plan !== transaction.plans.at(-1);
    const nameBytes = isNewPlan ? 2 * Math.max(0, plan.destination.length - usualNameLength) : 0;
    const refused = this.#reserve(command, transaction, frameObjectBytes + nameBytes + bytes);
    if (refused !== null) return refused;
    transaction.frameCount++;
    transaction.idleChecks = 0;
    this.#bytes += bytes;
    return transaction;
  }

  /** Closes the transaction. Does nothing if it is not open. */
  end(transaction: Transaction): void {
    if (this.#byId.get(transaction.id) !== transaction) return;
    this.#byId.delete(transaction.id);
    this.#bytes -= transaction.bytes;
    this.#share.resize(this.#share.bytes - transaction.chargedBytes);
  }

  /** Closes all transactions when the session ends. */
  endAll(): void {
    this.#byId.clear();
    this.#bytes = 0;
    this.#share.release();
  }

  #reserve(command: string, transaction: Transaction, bytes: number): FrameError | null {
    if (!this.#share.resize(this.#share.bytes + bytes))
      return new FrameError({ code: 'broker-full', message: `${command}: ${this.#share.refusal}`, isTemporary: true });
    transaction.chargedBytes += bytes;
    return null;
  }

  /**
   * When a subscription ends, its unacknowledged messages return to the queue. Transactions that acknowledged some of
   * them can no longer be committed.
   */
  invalidateBy(subscription: Subscription): void {
    for (const held of subscription.all()) {
      const transaction = held.transaction === null ? undefined : this.#byId.get(held.transaction);
      if (transaction !== undefined) transaction.invalidatedBy = subscription.id;
    }
  }
}

function unknownTransaction(command: string, id: string): FrameError {
  return new FrameError({
    code: 'invalid-frame',
    message: `${command}: unknown transaction ${quoteForError(id)}`,
    hint: 'A transaction is opened by BEGIN.',
  });
}

function hintOf(limit: keyof StompLimits): string {
  return `The limit is limits.${limit} in the configuration of this node.`;
}
