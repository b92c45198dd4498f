import { copyMessage } from '../../model/copy-bytes.ts';
import { Fifo } from '../../model/fifo.ts';
import type { NewMessage, Refusal } from '../../model/requests.ts';
import type { MasterMessage, NodeMessage, Publication, SessionKey } from '../../protocol/messages.ts';
import { independentKeyBase } from '../../protocol/refused-sessions.ts';

/** A topic message of a node. Its bytes lie in memory that is soon reused, until `keep` has copied them. */
export class ReceivedPublication implements Publication {
  readonly type = 'publish';
  readonly epoch: number;
  readonly number: number;
  readonly stored: number;
  readonly destination: string;
  readonly timestampMs: number;
  readonly from: SessionKey;
  readonly sender: string;
  message: NewMessage;
  #isCopied = false;

  constructor(epoch: number, received: Extract<NodeMessage, { type: 'publish' }>) {
    this.epoch = epoch;
    this.number = received.number;
    this.stored = received.stored;
    this.destination = received.destination;
    this.timestampMs = received.timestampMs;
    this.from = received.from;
    this.sender = received.sender;
    this.message = received.message;
  }

  /** Returns the message with bytes that stay valid. A message that enters the log at once does not need them. */
  keep(): Publication {
    if (!this.#isCopied) this.message = copyMessage(this.message);
    this.#isCopied = true;
    const { type, epoch, number, stored, destination, timestampMs, message } = this;
    return { type, epoch, number, stored, destination, timestampMs, message };
  }
}

/** A message that is not complete, or waits behind another. */
export interface WaitingPublication {
  readonly number: number;
  /** Null: the message is decided, or the number has no topic message. */
  message: ReceivedPublication | null;
  /**
   * The publication is complete when the `TopicDistribution` has completed the message with this number. Infinity: the
   * master has not yet *decided* whether to store, forward or refuse the message.
   */
  completeWith: number;
  refusal: Refusal | null;
  /**
   * For a non-stored message that other brokers want: the flag that lets the links send it. Null for any other message.
   */
  unstored: { isComplete: boolean } | null;
}

/**
 * The most refused sessions that are remembered. Older ones can be forgotten, because a refused session ends soon.
 * Below feature level 3, this also limits the remembered refusals.
 */
const rememberedMax = 1000;

/** Tracks the topic messages of one epoch of a node. */
export class TopicPublisher {
  /** Numbers of the last received message and of the last one that is complete. */
  lastReceived = 0;
  #completed = 0;
  /** A client waits for the messages up to this number. */
  awaited = 0;
  /** The node has yet to be told the last complete number. */
  #hasNews = false;
  /** In order. */
  readonly waiting: Fifo<WaitingPublication> = new Fifo();
  /** The number of messages at the start of `waiting` that are decided. */
  decidedCount = 0;
  /** The sessions of the messages that are not decided. The set is emptied when all waiting messages are decided. */
  readonly undecidedSessions: Set<SessionKey> = new Set();
  /**
   * The refused sessions, each with the refusal of its first refused message; null: only the node knows that refusal.
   */
  readonly #refusedSessions = new Map<SessionKey, Refusal | null>();
  /** Refusals by number. The node must learn of each refusal before it learns the result of a later message. */
  readonly #refusals = new Map<number, Refusal>();
  #unreported: [number, Refusal][] = [];
  /** The number of the last refused message, until the node confirms that it knows of the refusal; else 0. */
  #unconfirmed = 0;
  /** The state of the `confirmRefusals` request. `sent`: the request was sent since the node last attached. */
  #request: 'none' | 'due' | 'sent' = 'none';

  /** Notes that all messages up to `number` are complete. */
  noteCompleted(number: number): void {
    this.#completed = number;
    this.#hasNews = true;
  }

  /** Repeats the last result: the node has sent a message again, so it does not know the result. */
  repeatResult(): void {
    this.#hasNews = true;
  }

  /**
   * Notes the decision to refuse a message. Later messages of its session are refused too, unless the session has
   * declared its requests independent of each other (`independentKeyBase`).
   */
  refuse(number: number, session: SessionKey, refusal: Refusal): void {
    this.#unconfirmed = number;
    this.#request = 'none';
    if (session < independentKeyBase) this.refuseSession(session, refusal);
  }

  /** Refuses the session's later messages, also those in the node's sequence. */
  refuseSession(session: SessionKey, cause: Refusal | null = null): void {
    if (!this.isRefused(session)) this.#refusedSessions.set(session, cause);
    dropOldest(this.#refusedSessions);
  }

  isRefused(session: SessionKey): boolean {
    return this.#refusedSessions.has(session);
  }

  /** Returns why the session's first topic message was refused; null: this master has refused none. */
  causeOf(session: SessionKey): Refusal | null {
    return this.#refusedSessions.get(session) ?? null;
  }

  isAnyRefused(sessions: readonly SessionKey[]): boolean {
    return this.#refusedSessions.size > 0 && sessions.some((session) => this.#refusedSessions.has(session));
  }

  get hasUnconfirmedRefusal(): boolean {
    return this.#unconfirmed !== 0;
  }

  /** Asks the node to confirm the refusals, as soon as the last one is reported. */
  requestConfirmation(): void {
    if (this.#request === 'none') this.#request = 'due';
  }

  /** The node knows the refusals up to `number`, so it never sends those messages again. */
  forgetRefusals(number: number): void {
    if (number !== this.#unconfirmed) return;
    this.#unconfirmed = 0;
    this.#request = 'none';
    this.#refusals.clear();
  }

  /** Notes that the message is complete without having been forwarded. `isConfirmed`: the node confirms refusals. */
  noteRefused(number: number, refusal: Refusal, isConfirmed: boolean): void {
    this.noteCompleted(number);
    this.#refusals.set(number, refusal);
    this.#unreported.push([number, refusal]);
    if (!isConfirmed) dropOldest(this.#refusals);
  }

  /** Appends the results that the node has yet to learn. */
  collectResults(messages: MasterMessage[]): void {
    for (const [number, refusal] of this.#unreported) messages.push({ type: 'published', number, refusal });
    if (this.#unreported.length > 0) this.#unreported = [];
    if (this.#hasNews) messages.push({ type: 'published', number: this.#completed, refusal: null });
    this.#hasNews = false;
    if (this.#request !== 'due' || this.#completed < this.#unconfirmed) return;
    messages.push({ type: 'confirmRefusals', number: this.#unconfirmed });
    this.#request = 'sent';
  }

  /** Handles a detached node, which may not have received the last results. */
  detach(): void {
    this.#hasNews = false;
    this.#unreported = [...this.#refusals];
    if (this.#request === 'sent') this.#request = 'due';
  }
}

function dropOldest(entries: Map<unknown, unknown>): void {
  if (entries.size <= rememberedMax) return;
  for (const oldest of entries.keys()) {
    entries.delete(oldest);
    return;
  }
}
