import { StompClientError } from './connection/client-error.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';

type Report = (error: unknown, message: IncomingMessage) => void;

/** Sends a NACK for the message, and resolves to whether the broker has confirmed it. */
export type SendNack = (headers: HeaderList) => Promise<boolean>;

/** The default of the policy `redeliveryDelayMax`, which the client cannot read. */
const backoffMsMax = 3_600_000;
/** Beyond so many delayed messages or bytes, further ones keep their places in the prefetch window. */
const keptMessagesMax = 1000;
const keptBytesMax = 16 * 1024 * 1024;
const KEEP: HeaderList = [['action', 'keep']];

/**
 * Keeps the delays of a worker on a plain topic. There the broker delivers a returned message again at once, so the NACK
 * itself waits. The broker drops what a queue would keep, and the worker reports that.
 */
export class TopicRetries {
  readonly #clock: ClientClock;
  readonly #subscribeHeaders: HeaderList;
  readonly #report: Report;
  readonly #delayed = new Map<IncomingMessage, ClientTimer>();
  #delayedBytes = 0;

  constructor(clock: ClientClock, subscribeHeaders: HeaderList, report: Report) {
    this.#clock = clock;
    this.#subscribeHeaders = subscribeHeaders;
    this.#report = report;
  }

  /** Handles a NACK with these headers. A delayed one resolves at once, so that the job's place is free meanwhile. */
  async reject(message: IncomingMessage, headers: HeaderList, isStopping: boolean, send: SendNack): Promise<boolean> {
    const action = valueOf(headers, 'action') ?? (valueOf(headers, 'requeue') === 'false' ? 'discard' : 'requeue');
    const isFailure = action === 'requeue' || action === 'delay';
    const isDropped = action === 'discard' || action === 'dead-letter' || (isFailure && this.#isLast(message));
    if (isDropped) this.#giveUp(message, `attempt ${message.attempt} was its last`);
    if (isDropped || !(isFailure || action === 'postpone')) return send(headers);
    if (isStopping || message.isStale) {
      this.#giveUp(message, 'its subscription has ended');
      return send([['action', 'discard']]);
    }
    const delayMs = Number(valueOf(headers, 'delay') ?? this.#backoffMs(message));
    if (!(delayMs > 0)) return send(headers);
    const timer = this.#clock.setTimer(delayMs, () => {
      this.#delayed.delete(message);
      this.#delayedBytes -= message.size;
      send(headers).catch((error: unknown) => this.#report(error, message));
    });
    this.#delayed.set(message, timer);
    this.#delayedBytes += message.size;
    // Other messages overtake this one, as in a queue. If the broker refuses that, as it may for a restricted user, they
    // wait for the delay too.
    const hasRoom = this.#delayed.size <= keptMessagesMax && this.#delayedBytes <= keptBytesMax;
    if (hasRoom && message.header('JMSXGroupID') === undefined) send(KEEP).catch(() => {});
    return true;
  }

  /** The connection or the subscription has ended, and the broker has dropped the delayed messages. */
  clear(): void {
    const delayed = [...this.#delayed];
    this.#delayed.clear();
    this.#delayedBytes = 0;
    for (const [message, timer] of delayed) {
      timer.cancel();
      this.#giveUp(message, 'its subscription has ended');
    }
  }

  /** Lockstep 0.11 does not mark the last delivery of a topic's message. */
  #isLast(message: IncomingMessage): boolean {
    const attemptsMax = Number(valueOf(this.#subscribeHeaders, 'max-deliveries')) || Infinity;
    return message.attempt >= attemptsMax || message.header('lockstep-last-delivery') === 'true';
  }

  #backoffMs({ attempt }: IncomingMessage): number {
    const firstMs = Number(valueOf(this.#subscribeHeaders, 'redelivery-delay') ?? 0);
    const factor = Number(valueOf(this.#subscribeHeaders, 'redelivery-backoff') ?? 1);
    return Math.min(firstMs * factor ** (attempt - 1), Math.max(firstMs, backoffMsMax));
  }

  #giveUp(message: IncomingMessage, reason: string): void {
    const text = `message ${message.id} of ${message.destination} is dropped: ${reason}`;
    this.#report(new StompClientError('dropped', text), message);
  }
}

function valueOf(headers: HeaderList, wanted: string): string | undefined {
  return headers.find(([name]) => name === wanted)?.[1];
}
