import { Fifo } from '../../model/fifo.ts';
import type { Message } from '../../model/effects.ts';
import { memoryBytesOf } from '../../state/limits/costs.ts';
import type { PublishedMessage, SessionKey } from '../../protocol/messages.ts';
import { toTopicDelivery } from '../../protocol/to-topic-delivery.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession, PendingTopicSend } from '../sessions/edge-session.ts';

/** The request from which a topic message comes. */
export interface PublishRequest {
  readonly session: EdgeSession;
  /** Answered when the message is complete; null: a later message answers the request. */
  readonly token: number | null;
  /** The request is a transaction that has taken effect in the log. */
  readonly isCommitted: boolean;
}

/** A topic message in flight to the master. */
export interface PendingPublication extends PublishedMessage {
  readonly message: Message;
  readonly from: SessionKey;
  readonly sender: string;
  readonly request: PublishRequest;
  /** Last number of the node's proposal sequence when the message was published. */
  readonly after: number;
}

/** This node's topic messages that are not complete yet, ordered by number. */
export class PendingPublications {
  readonly #context: EdgeContext;
  #waiting = new Fifo<PendingPublication>();
  #lastNumber = 0;
  #bytes = 0;
  /** `#awaited` is the highest number that a client waits for. `#reported` is its value at the last `flush`. */
  #awaited = 0;
  #reported = 0;

  constructor(context: EdgeContext) {
    this.#context = context;
  }

  get size(): number {
    return this.#waiting.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The last assigned number. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  /** `epoch`: epoch of the node's sequence; `after`: its last number. */
  add(epoch: number, after: number, send: PendingTopicSend, request: PublishRequest): PendingPublication {
    const number = ++this.#lastNumber;
    const { destination, timestampMs, from, sender, stored } = send;
    const message = toTopicDelivery(epoch, number, send);
    const publication = { number, stored, destination, timestampMs, message, from, sender, request, after };
    this.#waiting.push(publication);
    request.session.lastPublished = number;
    this.#bytes += memoryBytesOf(message);
    return publication;
  }

  /** The session's client waits for a reply, which can only follow the replies to the session's topic messages. */
  markAwaited({ lastPublished }: EdgeSession): void {
    if (lastPublished <= this.#awaited) return;
    this.#awaited = lastPublished;
    this.#context.turns.add(this);
  }

  get hasWork(): boolean {
    return this.#awaited > this.#reported;
  }

  /** Tells the master if a client has begun to wait for a message that is not complete. */
  flush(): void {
    const isNew = this.#awaited > Math.max(this.#reported, this.#lastNumber - this.#waiting.size);
    this.#reported = this.#awaited;
    if (isNew) this.#context.outbox.send({ type: 'expedite' });
  }

  /** Returns all waiting publications for a master that knows nothing of them. */
  takeForResend(): readonly PendingPublication[] {
    this.#reported = 0;
    this.#context.turns.add(this);
    return Array.from({ length: this.#waiting.size }, (_, i) => this.#waiting.at(i)!);
  }

  /** Removes and returns the oldest publication up to that number. */
  take(number: number): PendingPublication | null {
    const first = this.#waiting.peek();
    if (first === undefined || first.number > number) return null;
    this.#waiting.shift();
    this.#bytes -= memoryBytesOf(first.message);
    return first;
  }

  /** Returns the waiting publication with that number. */
  find(number: number): PendingPublication | undefined {
    return this.#waiting.at(number - (this.#lastNumber - this.#waiting.size) - 1);
  }

  /** Starts a new epoch. */
  clear(): void {
    this.#waiting = new Fifo();
    this.#lastNumber = this.#awaited = this.#reported = 0;
    this.#bytes = 0;
  }
}
