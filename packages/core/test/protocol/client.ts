import type { SessionId } from '@lockstep/kernel';
import type { Broker, BrokerEffect, Request } from '../../src/index.ts';
import { require } from '../support/violation.ts';
import type { GuaranteeChecker, ClientSubscription } from './guarantee-checker.ts';

/** A placeholder for records that are not read, because only deliveries to browsers depend on their records. */
const noRecord = new Uint8Array();

type Pending =
  | { readonly type: 'send' | 'publish'; readonly body: string }
  | { readonly type: 'ack'; readonly subscription: ClientSubscription; readonly positions: readonly number[] }
  | {
      readonly type: 'commit';
      readonly bodies: readonly string[];
      readonly subscription: ClientSubscription | undefined;
      readonly positions: readonly number[];
    }
  | { readonly type: 'other' };

type Unsent<T> = T extends Request ? Omit<T, 'session' | 'token'> : never;

function numberOf(body: string): number {
  return Number(body.split(':')[1]);
}

const encoder = new TextEncoder();

/** A client’s connection. It makes requests, and has their results checked. */
export class Client {
  readonly id: string;
  readonly node: string;
  readonly subscriptions: Map<number, ClientSubscription> = new Map();
  /** Effects that wait for a record to be read, and the effects behind them. */
  readonly waiting: BrokerEffect[] = [];
  readonly pending: Map<number, Pending> = new Map();
  over = false;
  /** The number of the first message that was refused, according to the replies. */
  #refusedFrom = Infinity;
  #askedSince = 0;
  readonly #broker: Broker;
  readonly #checker: GuaranteeChecker;
  readonly #effects: BrokerEffect[];
  #token = 0;
  #number = 0;
  #lastSubscription = 0;

  constructor(id: string, node: string, broker: Broker, checker: GuaranteeChecker, effects: BrokerEffect[]) {
    this.id = id;
    this.node = node;
    this.#broker = broker;
    this.#checker = checker;
    this.#effects = effects;
  }

  get queues(): readonly ClientSubscription[] {
    return [...this.subscriptions.values()].filter(({ destination }) => destination.startsWith('/queue/'));
  }

  send(destination: string, filling: number): void {
    const { body, message } = this.#message(filling);
    const isTopic = destination.startsWith('/topic/');
    this.#ask({ type: 'send', destination, message }, { type: isTopic ? 'publish' : 'send', body });
  }

  subscribe(destination: string, prefetchMessages: number): void {
    const subscription = ++this.#lastSubscription;
    this.subscriptions.set(subscription, {
      number: subscription,
      destination,
      held: [],
      last: new Map(),
      confirmed: false,
    });
    this.#ask(
      {
        type: 'subscribe',
        subscription,
        destination,
        prefetchMessages,
        prefetchBytes: 1e9,
        attributes: null,
        options: null,
      },
      { type: 'other' },
    );
  }

  unsubscribe({ number: subscription, held }: ClientSubscription): void {
    this.subscriptions.delete(subscription);
    for (const position of held) this.#checker.returned(this, position);
    this.#ask({ type: 'unsubscribe', subscription }, { type: 'other' });
  }

  settle(subscription: ClientSubscription, positions: readonly number[], outcome: 'ack' | 'requeue'): void {
    subscription.held = subscription.held.filter((position) => !positions.includes(position));
    for (const position of positions) {
      if (outcome === 'ack') this.#checker.acknowledging(position);
      else this.#checker.returned(this, position);
    }
    const settlement = { subscription: subscription.number, outcome, tags: positions };
    this.#ask(
      { type: 'settle', settlement },
      outcome === 'ack' ? { type: 'ack', subscription, positions } : { type: 'other' },
    );
  }

  commit(destinations: readonly string[], subscription: ClientSubscription | undefined, count: number): void {
    const positions = subscription?.held.slice(0, count) ?? [];
    if (subscription !== undefined) subscription.held = subscription.held.slice(count);
    for (const position of positions) this.#checker.acknowledging(position);
    const sends = destinations.map((destination) => ({ destination, ...this.#message(0) }));
    const bodies = sends.map(({ body }) => body);
    this.#checker.transaction(bodies, true);
    const number = subscription?.number ?? 0;
    const settlements =
      positions.length === 0 ? [] : [{ subscription: number, outcome: 'ack' as const, tags: positions }];
    this.#ask({ type: 'commit', sends, settlements }, { type: 'commit', bodies, subscription, positions });
  }

  /** True if the client has made several requests after a refusal. It then disconnects. */
  get isDone(): boolean {
    return this.#refusedFrom < Infinity && ++this.#askedSince > 5;
  }

  end(how: 'clean' | 'lost'): void {
    this.disconnected(false);
    this.#broker.edge.handle({ type: 'endSession', session: this.id as SessionId, how }, this.#effects);
  }

  /**
   * The connection is closed. `wholly`: the client's node has crashed or has abandoned the session, so ACKs may be lost
   * as well.
   */
  disconnected(wholly: boolean): void {
    this.over = true;
    this.waiting.length = 0;
    for (const { held } of this.subscriptions.values())
      for (const position of held) this.#checker.returned(this, position);
    for (const pending of this.pending.values()) {
      // ACKs outside of transactions still take effect.
      if (pending.type === 'commit' || (wholly && pending.type === 'ack')) {
        for (const position of pending.positions) this.#checker.returned(this, position);
      }
    }
    this.pending.clear();
  }

  effect(effect: BrokerEffect): void {
    if (this.over) return;
    switch (effect.type) {
      case 'reply': {
        const pending = this.pending.get(effect.token);
        require(pending !== undefined, `${this.id} is answered twice for ${effect.token}`);
        this.pending.delete(effect.token);
        return this.#answered(pending, effect.refusal?.code ?? null);
      }
      case 'deliverStored': {
        const subscription = this.subscriptions.get(effect.subscription);
        if (!this.#broker.edge.confirmDelivery(effect, noRecord)) return;
        // UNSUBSCRIBE is in flight: the delivery is dropped, and the message returns to its queue as if it had been delivered.
        if (subscription === undefined) return this.#checker.dropped(effect.position);
        this.#checker.delivered(this, subscription, effect, this.#broker.replica.applied);
        subscription.held.push(effect.position);
        return;
      }
      case 'deliver': {
        const subscription = this.subscriptions.get(effect.subscription);
        if (subscription === undefined) return;
        const [producer, number] = new TextDecoder().decode(effect.message.body).split(' ')[0]!.split(':');
        const last = subscription.last.get(producer!) ?? 0;
        require(Number(number) > last, `${this.id} got topic message ${producer}:${number} after ${last}`);
        subscription.last.set(producer!, Number(number));
        this.#ask(
          { type: 'settle', settlement: { subscription: subscription.number, outcome: 'ack', tags: [effect.tag] } },
          { type: 'other' },
        );
        return;
      }
      // These clients claim no client-ids.
      case 'contested':
        return;
      case 'abandonSession':
        return this.disconnected(true);
      case 'browsed':
      case 'revoked':
      case 'slowSubscriber':
      case 'branchChanged':
      case 'caughtUp':
      case 'pulledNothing':
      case 'temporaryChanged':
        return;
      case 'closeSession':
        require(effect.code === 'missed-messages', `${this.id} was closed: ${effect.message}`);
        return this.disconnected(true);
    }
  }

  #answered(pending: Pending, refused: string | null): void {
    const checker = this.#checker;
    if (pending.type === 'commit') {
      const { bodies, subscription, positions } = pending;
      checker.transaction(bodies, false);
      if (refused === null) {
        for (const body of bodies) {
          this.#recordAccepted(body);
          checker.sent(body);
        }
        for (const position of positions) checker.acknowledged(subscription, position);
        return;
      }
      if (refused === 'no-such-message') checker.transactionRefused(this, subscription, positions);
      else checker.refusedByStore(refused);
      for (const body of bodies) this.#noteRefused(body);
      if (subscription !== undefined) subscription.held.push(...positions);
      // The client has unsubscribed meanwhile, so the messages return to their queue.
      if (!this.subscriptions.has(subscription?.number ?? 0)) for (const one of positions) checker.returned(this, one);
      return;
    }
    if (refused !== null) {
      require(pending.type === 'send' || pending.type === 'publish', `a ${pending.type} of ${this.id} was refused`);
      checker.refusedByStore(refused);
      return this.#noteRefused(pending.body);
    }
    if (pending.type === 'publish') this.#recordAccepted(pending.body);
    if (pending.type === 'send') {
      this.#recordAccepted(pending.body);
      checker.sent(pending.body);
    }
    if (pending.type === 'ack')
      for (const position of pending.positions) checker.acknowledged(pending.subscription, position);
  }

  #recordAccepted(body: string): void {
    const number = numberOf(body);
    require(number < this.#refusedFrom, `${body} was accepted after ${this.#refusedFrom}, which was refused`);
  }

  #noteRefused(body: string): void {
    this.#refusedFrom = Math.min(this.#refusedFrom, numberOf(body));
    this.#checker.refused(body);
  }

  #message(filling: number) {
    const body = `${this.id}:${++this.#number}`;
    const message = {
      envelope: 1,
      attributes: null,
      headerBlock: encoder.encode('h:1\n'),
      body: encoder.encode(`${body} ${'.'.repeat(filling)}`),
    };
    return { body, message };
  }

  #ask(request: Unsent<Request>, pending: Pending): void {
    const token = ++this.#token;
    this.pending.set(token, pending);
    this.#broker.edge.handle({ ...request, session: this.id as SessionId, token } as Request, this.#effects);
  }
}
