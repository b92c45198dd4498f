import { until } from '../../harness/index.ts';
import type { RawFrame } from '../../harness/index.ts';
import { idOfCopy } from '../../history/history.ts';
import { Connection, registrationsOf } from './connection.ts';
import type { ClientContext } from './connection.ts';
import { idOf, probePrefix } from './message-body.ts';

const prefetchMax = 50;
/** A consumer that holds messages acknowledges the oldest one at this interval. */
const holdMs = 200;

export interface Source {
  readonly destination: string;
  readonly channel: string;
}

export interface ConsumerPlan extends Source {
  readonly name: string;
  readonly first: number;
  /** Whether the consumer acknowledges messages late. Otherwise it acknowledges each at once. */
  readonly isSlow?: boolean;
  readonly prefetch?: number;
  /** Whether it is a durable subscriber. */
  readonly isDurable?: boolean;
  /** The interval between reconnects. */
  readonly renewMs?: number;
  readonly selector?: string;
  /** Default: `client-individual`. With `auto`, the consumer's connection must stay open. */
  readonly ack?: 'client-individual' | 'client' | 'auto';
  /**
   * The consumer acknowledges only when it holds more messages than this, so that every fault meets unacknowledged
   * messages.
   */
  readonly keeps?: number;
  /** It is one of a producer's `subscribers`. */
  readonly getsCopies?: boolean;
}

/** Takes messages, and acknowledges them with receipts. */
export class Consumer {
  /** The bodies of the probes that have arrived. */
  readonly probes: Set<string> = new Set();
  readonly #context: ClientContext;
  readonly #plan: ConsumerPlan;
  readonly #connection: Connection;
  readonly #timers: NodeJS.Timeout[] = [];
  /** By the id of their subscriptions. */
  readonly #sources: Source[];
  /** The name of the present connection. */
  #consumer = '';
  #held: { readonly id: string; readonly ack: string }[] = [];
  /** The messages of each ACK that has no receipt yet. */
  #unconfirmed = new Map<string, readonly string[]>();
  #acks = 0;
  #deliveries = 0;
  #state: 'subscribing' | 'ready' | 'disconnecting' | 'gone' = 'subscribing';
  #keeps: number;
  #prefetch: number;

  constructor(context: ClientContext, plan: ConsumerPlan) {
    const { name, destination, channel, isSlow = false, keeps = 0, prefetch = prefetchMax } = plan;
    [this.#context, this.#plan, this.#keeps, this.#prefetch] = [context, plan, isSlow ? Infinity : keeps, prefetch];
    this.#sources = [{ destination, channel }];
    this.#connection = new Connection(context, name, plan.first, {
      headers: plan.isDurable === true ? `client-id:${name}\n` : '',
      begin: (consumer) => {
        [this.#consumer, this.#held, this.#unconfirmed] = [consumer, [], new Map()];
        for (const id of this.#sources.keys()) this.#subscribe(id);
      },
      hear: (frame) => (frame.command === 'RECEIPT' ? this.#confirm(frame.headers['receipt-id']!) : this.#take(frame)),
      end: () => {
        if (this.#state === 'disconnecting') this.quit();
      },
    });
    if (isSlow) this.#timers.push(setInterval(() => this.#acknowledge(), holdMs));
    if (plan.renewMs !== undefined) this.#timers.push(setInterval(() => this.#connection.drop(), plan.renewMs));
  }

  /** Whether the subscription was confirmed. */
  get isReady(): boolean {
    return this.#state !== 'subscribing';
  }

  get deliveries(): number {
    return this.#deliveries;
  }

  /** Consumes a further queue over the same connection. */
  add(source: Source): void {
    const id = this.#sources.push(source) - 1;
    if (this.#connection.isConnected) this.#subscribe(id);
  }

  /** From now on, acknowledges messages at once, and uses the normal prefetch window. */
  consumeQuickly(): void {
    for (const timer of this.#timers) clearInterval(timer);
    this.#keeps = 0;
    if (this.#prefetch < prefetchMax && this.#plan.isSlow === true) {
      this.#prefetch = prefetchMax;
      this.#connection.drop();
    } else while (this.#connection.isConnected && this.#held.length > 0) this.#acknowledge();
  }

  /** Ends with DISCONNECT, and ignores the messages that still arrive. */
  async disconnect(): Promise<void> {
    if (!this.#connection.isConnected) return this.quit();
    this.#state = 'disconnecting';
    this.#connection.say('DISCONNECT\nreceipt:gone\n\n\0');
    await until(`the end of ${this.#consumer}`, () => this.#state === 'gone');
  }

  /** Ends during a run, without DISCONNECT. */
  quit(): void {
    this.#state = 'gone';
    this.#connection.quit();
  }

  leave(): void {
    for (const timer of this.#timers) clearInterval(timer);
    this.#connection.leave();
  }

  #subscribe(id: number): void {
    const { history, dialect } = this.#context;
    const { name, selector, isDurable = false, ack = 'client-individual' } = this.#plan;
    const { destination, channel } = this.#sources[id]!;
    history.add({ type: 'subscribed', consumer: this.#consumer, channel });
    const headers = [
      `id:${id}\ndestination:${destination}\nack:${ack}\nreceipt:subscribed\n`,
      dialect.prefetch(this.#prefetch),
      selector === undefined ? '' : `selector:${selector}\n`,
      isDurable ? `activemq.subscriptionName:${name}\n` : dialect.queue,
    ];
    this.#connection.say(`SUBSCRIBE\n${headers.join('')}\n\0`);
  }

  #confirm(receipt: string): void {
    if (receipt === 'gone') this.quit();
    else if (receipt === 'subscribed' && this.#state === 'subscribing') this.#state = 'ready';
    for (const id of this.#unconfirmed.get(receipt) ?? [])
      this.#context.history.add({ type: 'settled', id, consumer: this.#consumer });
    this.#unconfirmed.delete(receipt);
  }

  #take(frame: RawFrame): void {
    if (this.#state === 'disconnecting') return;
    const { history, dialect } = this.#context;
    const { name, ack, getsCopies = false } = this.#plan;
    const { headers } = frame;
    const body = idOf(frame.body);
    if (body.startsWith(probePrefix)) {
      this.probes.add(body);
      if (ack !== 'auto') this.#connection.say(`ACK\nid:${headers['ack']}\n\n\0`);
      return;
    }
    const [id, consumer] = [getsCopies ? idOfCopy(name, body) : body, this.#consumer];
    const { channel } = this.#sources[Number(headers['subscription'])]!;
    history.add({ type: 'delivered', id, channel, consumer, ...registrationsOf(frame, dialect) });
    this.#deliveries++;
    if (ack === 'auto') for (const type of ['acknowledged', 'settled'] as const) history.add({ type, id, consumer });
    else if (this.#held.push({ id, ack: headers['ack']! }) > this.#keeps) this.#acknowledge();
  }

  /** Acknowledges the oldest message, or all with `ack:client`. */
  #acknowledge(): void {
    if (!this.#connection.isConnected || this.#held.length === 0) return;
    const messages = this.#held.splice(0, this.#plan.ack === 'client' ? Infinity : 1);
    const ids = messages.map(({ id }) => id);
    for (const id of ids) this.#context.history.add({ type: 'acknowledged', id, consumer: this.#consumer });
    this.#unconfirmed.set(String(++this.#acks), ids);
    this.#connection.say(`ACK\nid:${messages.at(-1)!.ack}\nreceipt:${this.#acks}\n\n\0`);
  }
}
