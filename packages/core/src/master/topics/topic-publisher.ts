import { Fifo } from '../../model/fifo.ts';
import type { Refusal } from '../../model/requests.ts';
import type { MasterMessage, SessionKey } from '../../protocol/messages.ts';
import { independentKeyBase } from '../../protocol/refused-sessions.ts';
import type { ReceivedPublication } from './received-publication.ts';

/** A topic message whose result the node cannot be told yet. */
export interface WaitingPublication {
  readonly number: number;
  /** Null: the message is decided. */
  message: ReceivedPublication | null;
  /** The message is complete when `TopicDistribution.completed` reaches this number. Infinity: it is not decided. */
  completeWith: number;
  /** Null: the message is accepted, or not decided. */
  refusal: Refusal | null;
  /**
   * For a non-stored message that other brokers want: the flag that lets the links send it. Null for any other message.
   */
  unstored: { isComplete: boolean } | null;
}

/** The most refused sessions that are remembered. Older ones can be forgotten, because a refused session ends soon. */
const rememberedMax = 1000;

/**
 * Tracks the topic messages of one process of a node, and reports their results to that node in order.
 *
 * The node numbers its topic messages, apart from its proposal sequence, and repeats each until it knows the result. A
 * message is first *decided*: the master chooses to store, forward or refuse it. It is *complete* when it and all
 * earlier ones have reached the nodes, or are refused.
 *
 * A refusal is not in the log. If the node missed it, the node would repeat the message, and a later stored number
 * would make that look like a repetition of a stored message. So no later message is decided
 * until the node has confirmed the refusal. For example, message 7 is refused while 6 is incomplete:
 *
 *   call                  what happens
 *   refuse(7)             The decision. `hasUnconfirmedRefusal` becomes true.
 *   requestConfirmation   Message 8 has arrived, and must wait. This can also come after the next two steps.
 *   completeThrough       6 is complete, and so is 7.
 *   collectResults        The node gets the refusal, and then the request `confirmRefusals`.
 *   forgetRefusals(7)     The node has confirmed. Message 8 can be decided.
 */
export class TopicPublisher {
  /** The number of the last received message. A message up to this number is a repetition. */
  lastReceived = 0;
  /** A client waits for the messages up to this number. */
  awaited = 0;
  /** The sessions of the messages that are not decided. The set is emptied when all waiting messages are decided. */
  readonly undecidedSessions: Set<SessionKey> = new Set();
  /** The messages that are not complete, by number. Invariant: exactly the first `#decidedCount` are decided. */
  readonly #waiting = new Fifo<WaitingPublication>();
  #decidedCount = 0;
  /** The number of the last complete message. */
  #completed = 0;
  /** The node has yet to be told `#completed`. */
  #hasNews = false;
  /**
   * The sessions whose later messages are refused, each with the cause. Null: this master does not know the cause,
   * because the node has reported the session when it attached.
   */
  readonly #refusedSessions = new Map<SessionKey, Refusal | null>();
  /** The refusals of complete messages that the node has not confirmed, by number. `detach` has them sent again. */
  readonly #refusals = new Map<number, Refusal>();
  /** Those of `#refusals` that are yet to be sent. They precede the result of any later message. */
  #unreported: [number, Refusal][] = [];
  /** The number of the last refused message, until the node confirms that it knows of the refusal; else 0. */
  #unconfirmed = 0;
  /** The state of the `confirmRefusals` request. `sent`: the request was sent since the node last attached. */
  #request: 'none' | 'due' | 'sent' = 'none';

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** The message to decide next; undefined: all are decided. */
  get firstUndecided(): WaitingPublication | undefined {
    return this.#decidedCount < this.#waiting.size ? this.#waiting.at(this.#decidedCount) : undefined;
  }

  /** Adds the node's next message. */
  add(message: ReceivedPublication): void {
    const { number } = message;
    this.lastReceived = number;
    this.#waiting.push({ number, message, completeWith: Infinity, refusal: null, unstored: null });
  }

  /** Adds the node's next message, which is proposed already. All earlier messages must be decided. */
  addStored(number: number, completeWith: number): void {
    this.lastReceived = number;
    this.#waiting.push({ number, message: null, completeWith, refusal: null, unstored: null });
    this.#decidedCount++;
  }

  /** `publication` must be `firstUndecided`. */
  noteDecided(publication: WaitingPublication, completeWith: number): void {
    publication.completeWith = completeWith;
    publication.message = null;
    this.#decidedCount++;
  }

  /** Completes the messages that have waited for the `TopicDistribution` to reach `distributed`. */
  completeThrough(distributed: number): void {
    while ((this.#waiting.peek()?.completeWith ?? Infinity) <= distributed) {
      const { number, refusal, unstored } = this.#waiting.shift()!;
      this.#decidedCount--;
      this.#completed = number;
      this.#hasNews = true;
      if (unstored !== null) unstored.isComplete = true;
      if (refusal === null) continue;
      this.#refusals.set(number, refusal);
      this.#unreported.push([number, refusal]);
    }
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

  /**
   * Refuses the session's later messages, which would overtake a refused one. That includes its SENDs to queues, for
   * which `SequenceProposals` asks `isRefused`.
   */
  refuseSession(session: SessionKey, cause: Refusal | null = null): void {
    if (!this.isRefused(session)) this.#refusedSessions.set(session, cause);
    dropOldest(this.#refusedSessions);
  }

  isRefused(session: SessionKey): boolean {
    return this.#refusedSessions.has(session);
  }

  /** Returns why the session's first topic message was refused; null: none was, or this master does not know why. */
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
