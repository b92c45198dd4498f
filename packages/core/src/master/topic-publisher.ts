import { Fifo } from '../model/fifo.ts';
import type { Refusal } from '../model/requests.ts';
import type { MasterMessage, NodeMessage, SessionKey } from '../stream/messages.ts';

type Publish = Extract<NodeMessage, { type: 'publish' }>;

/** A message that is not complete, or waits behind another. Its bytes belong to the mastership. */
export interface WaitingPublication {
  readonly number: number;
  /** Null: nothing remains to do when it is complete. */
  message: Publish | null;
  /** Log position of its record; 0: no queue receives it. */
  position: number;
  /** It is complete when this message of the `TopicDistribution` is. Infinity: not decided yet. */
  completeWith: number;
  refusal: Refusal | null;
}

/** Maximum number of refusals, and of refused sessions, that are remembered. Refused sessions end soon. */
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
  /** The number of leading messages that are decided. */
  decidedCount = 0;
  readonly #refusedSessions = new Set<SessionKey>();
  /** Refusals by number. The node must learn of them before it learns of later results. */
  readonly #refusals = new Map<number, Refusal>();
  #unreported: number[] = [];

  /** Records that all messages up to `number` are complete. */
  recordCompleted(number: number): void {
    this.#completed = number;
    this.#hasNews = true;
  }

  /** Repeats the last result: the node has sent a message again, so it does not know the result. */
  repeatResult(): void {
    this.#hasNews = true;
  }

  /** Refuses later messages of the session, from the time of its first refusal. */
  refuseSession(session: SessionKey): void {
    this.#refusedSessions.add(session);
    dropOldest(this.#refusedSessions);
  }

  isRefused(session: SessionKey): boolean {
    return this.#refusedSessions.has(session);
  }

  /** Records that the message is complete without having been forwarded. */
  recordRefused(number: number, refusal: Refusal): void {
    this.recordCompleted(number);
    this.#refusals.set(number, refusal);
    this.#unreported.push(number);
    dropOldest(this.#refusals);
  }

  /** Appends the results that the node has yet to learn. */
  collectResults(messages: MasterMessage[]): void {
    for (const number of this.#unreported) {
      messages.push({ type: 'published', number, refusal: this.#refusals.get(number) ?? null });
    }
    if (this.#unreported.length > 0) this.#unreported = [];
    if (this.#hasNews) messages.push({ type: 'published', number: this.#completed, refusal: null });
    this.#hasNews = false;
  }

  /** Handles a detached node, which may not have received the last results. */
  detach(): void {
    this.#hasNews = false;
    this.#unreported = [...this.#refusals.keys()];
  }
}

function dropOldest(entries: Set<unknown> | Map<unknown, unknown>): void {
  if (entries.size <= rememberedMax) return;
  for (const oldest of entries.keys()) {
    entries.delete(oldest);
    return;
  }
}
