import type { SentMessage } from '../history.ts';
import { Connection } from './connection.ts';
import type { ClientContext } from './connection.ts';
import { bodyOf } from './message-body.ts';

/** SENDs without their receipts. */
const windowMax = 20;

export interface ProducerPlan {
  readonly name: string;
  readonly destination: string;
  readonly channel: string;
  readonly first: number;
  /** The time between two messages; 0: it sends only when `stop` asks for more. */
  readonly paceMs: number;
  readonly groups?: number;
  readonly ttlMs?: number;
  readonly isUnique?: boolean;
  /** A consumer makes dead letters of its messages. */
  readonly isRejected?: boolean;
  /** It loses its connection so often, right after a SEND. */
  readonly renewMs?: number;
  /** It sends with `persistent:false`, or to a topic without durable subscribers. */
  readonly mayBeLost?: boolean;
  /** Messages that it sends at once. Default: 1. */
  readonly burst?: number;
  /** Default: as long as the message's id. */
  readonly bodyBytes?: number;
  /** Further headers of its messages, with a line end each. */
  readonly headers?: string;
}

/** Sends numbered messages, and sends again in order what has no receipt when it has lost its connection. */
export class Producer {
  readonly #context: ClientContext;
  readonly #plan: ProducerPlan;
  readonly #connection: Connection;
  readonly #timer: NodeJS.Timeout | undefined;
  #renewal: NodeJS.Timeout | undefined;
  readonly #open = new Set<number>();
  #next = 0;

  constructor(context: ClientContext, plan: ProducerPlan) {
    [this.#context, this.#plan] = [context, plan];
    this.#connection = new Connection(context, plan.name, plan.first, {
      begin: () => {
        for (const number of this.#open) this.#send(number);
      },
      hear: ({ command, headers }) => {
        const number = Number(headers['receipt-id']);
        if (command !== 'RECEIPT' || !this.#open.delete(number)) return;
        context.history.add({ type: 'confirmed', id: `${plan.name}-${number}` });
      },
    });
    if (plan.paceMs === 0) return;
    this.#timer = setInterval(() => {
      for (let i = 0; i < (plan.burst ?? 1); i++)
        if (this.#connection.isConnected && this.#open.size < windowMax) this.#sendNext();
    }, plan.paceMs);
    if (plan.renewMs === undefined) return;
    this.#renewal = setInterval(() => {
      this.#sendNext();
      this.#connection.drop();
    }, plan.renewMs);
  }

  /** Sends `more` messages, and then nothing new. It can be called again. */
  stop(more: number = 0): void {
    clearInterval(this.#timer);
    clearInterval(this.#renewal);
    for (let i = 0; i < more; i++) this.#sendNext();
  }

  /** Without repetitions. */
  get sentMessages(): number {
    return this.#next;
  }

  /** Everything that was sent has its receipt. */
  get isDone(): boolean {
    return this.#open.size === 0;
  }

  leave(): void {
    this.stop();
    this.#connection.leave();
  }

  #sendNext(): void {
    this.#open.add(this.#next);
    this.#send(this.#next++);
  }

  /** Without a connection it is sent when there is one. */
  #send(number: number): void {
    if (!this.#connection.isConnected) return;
    const { name, destination, channel, groups, ttlMs, isUnique, isRejected, mayBeLost, bodyBytes = 0 } = this.#plan;
    const id = `${name}-${number}`;
    const group = groups === undefined ? undefined : `${name}/${number % groups}`;
    const message: SentMessage = {
      id,
      channel,
      ...(group === undefined ? {} : { group }),
      ...(ttlMs === undefined ? {} : { ttlMs }),
      ...(isUnique === undefined ? {} : { isUnique }),
      ...(isRejected === undefined ? {} : { isRejected }),
      ...(mayBeLost === undefined ? {} : { mayBeLost }),
    };
    this.#context.history.add({ type: 'sent', ...message });
    const headers = [
      `destination:${destination}`,
      `receipt:${number}`,
      `persistent:${mayBeLost !== true}`,
      ...(group === undefined ? [] : [`JMSXGroupID:${group}`]),
      ...(ttlMs === undefined ? [] : [`ttl:${ttlMs}`]),
      ...(isUnique === true ? [`duplicate-id:${id}`] : []),
    ];
    const { queue } = this.#context.dialect;
    const settings = destination.startsWith('/queue/') ? queue : '';
    const planned = this.#plan.headers ?? '';
    this.#connection.say(`SEND\n${headers.join('\n')}\n${planned}${settings}\n${bodyOf(id, bodyBytes)}\0`);
  }
}
