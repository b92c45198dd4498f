import { idOfCopy } from '../../history/history.ts';
import type { SentMessage } from '../../history/history.ts';
import { Connection } from './connection.ts';
import type { ClientContext } from './connection.ts';
import { bodyOf, idOf } from './message-body.ts';

/** The most SENDs that may wait for their receipts. */
const windowMax = 20;

export interface ProducerPlan {
  readonly name: string;
  readonly destination: string;
  readonly channel: string;
  readonly first: number;
  /** The time between two messages. 0: the producer sends only when `send` or `stop` asks for more. */
  readonly paceMs: number;
  readonly groups?: number;
  readonly ttlMs?: number;
  readonly isUnique?: boolean;
  readonly isUnordered?: boolean;
  /** The consumers of its topic, each of which must get every message. */
  readonly subscribers?: readonly string[];
  /** The subscribers to which its messages have several routes. */
  readonly unorderedFor?: readonly string[];
  /** A temporary queue. A message counts as delivered when its reply arrives there. */
  readonly replyTo?: string;
  /** The interval at which the producer drops its connection, right after a SEND. */
  readonly renewMs?: number;
  /** It sends with `persistent:false`, or to a topic without durable subscribers. */
  readonly isTransient?: boolean;
  /** Messages that it sends at once. Default: 1. */
  readonly burst?: number;
  /** Default: as long as the message's id. */
  readonly bodyBytes?: number;
  /** Further headers of its messages, with a line end each. */
  readonly headers?: string;
}

/** Sends numbered messages. After a lost connection, it sends the messages without a receipt again, in order. */
export class Producer {
  readonly #context: ClientContext;
  readonly #plan: ProducerPlan;
  readonly #connection: Connection;
  readonly #timer: NodeJS.Timeout | undefined;
  #renewal: NodeJS.Timeout | undefined;
  readonly #open = new Set<number>();
  #next = 0;
  /** Messages that wait for room in the window. */
  #due = 0;

  constructor(context: ClientContext, plan: ProducerPlan) {
    [this.#context, this.#plan] = [context, plan];
    this.#connection = new Connection(context, plan.name, plan.first, {
      begin: () => {
        if (plan.replyTo !== undefined) this.#connection.say(`SUBSCRIBE\nid:0\ndestination:${plan.replyTo}\n\n\0`);
        for (const number of this.#open) this.#send(number);
      },
      hear: ({ command, headers, body }, consumer) => {
        if (command === 'MESSAGE')
          context.history.add({ type: 'delivered', id: idOf(body), channel: plan.channel, consumer, isMarked: false });
        const number = Number(headers['receipt-id']);
        if (command !== 'RECEIPT' || !this.#open.delete(number)) return;
        for (const id of this.#idsOf(number)) context.history.add({ type: 'confirmed', id });
        this.send(0);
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

  /** Sends `more` messages beyond its pace, as fast as their receipts come. */
  send(more: number): void {
    for (this.#due += more; this.#due > 0 && this.#open.size < windowMax; this.#due--) this.#sendNext();
  }

  /** Sends `more` messages at once, and then nothing new. It can be called again. */
  stop(more: number = 0): void {
    clearInterval(this.#timer);
    clearInterval(this.#renewal);
    for (let i = 0; i < more; i++) this.#sendNext();
  }

  /** The number of messages so far, without repetitions. */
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

  /** The ids of a message in the history. */
  #idsOf(number: number): readonly string[] {
    const id = `${this.#plan.name}-${number}`;
    return this.#plan.subscribers?.map((subscriber) => idOfCopy(subscriber, id)) ?? [id];
  }

  #sendNext(): void {
    this.#open.add(this.#next);
    this.#send(this.#next++);
  }

  /** Without a connection, the message is sent after the next connect. */
  #send(number: number): void {
    if (!this.#connection.isConnected) return;
    const {
      name,
      destination,
      channel,
      groups,
      ttlMs,
      isUnique,
      isUnordered,
      isTransient,
      replyTo,
      bodyBytes = 0,
    } = this.#plan;
    const id = `${name}-${number}`;
    const group = groups === undefined ? undefined : `${name}/${number % groups}`;
    const message: SentMessage = {
      id,
      channel,
      ...(group === undefined ? {} : { group }),
      ...(ttlMs === undefined ? {} : { ttlMs }),
      ...(isUnique === undefined ? {} : { isUnique }),
      ...(isUnordered === undefined ? {} : { isUnordered }),
      ...(isTransient === undefined ? {} : { isTransient }),
    };
    const unordered = new Set(this.#plan.unorderedFor?.map((subscriber) => idOfCopy(subscriber, id)));
    for (const copy of this.#idsOf(number))
      this.#context.history.add({
        type: 'sent',
        ...message,
        id: copy,
        ...(unordered.has(copy) && { isUnordered: true }),
      });
    const headers = [
      `destination:${destination}`,
      `receipt:${number}`,
      `persistent:${isTransient !== true}`,
      ...(group === undefined ? [] : [`JMSXGroupID:${group}`]),
      ...(ttlMs === undefined ? [] : [`ttl:${ttlMs}`]),
      ...(replyTo === undefined ? [] : [`reply-to:${replyTo}`]),
      ...(isUnique === true ? [`duplicate-id:${id}`] : []),
    ];
    const { queue } = this.#context.dialect;
    const settings = destination.startsWith('/queue/') ? queue : '';
    const planned = this.#plan.headers ?? '';
    this.#connection.say(`SEND\n${headers.join('\n')}\n${planned}${settings}\n${bodyOf(id, bodyBytes)}\0`);
  }
}
