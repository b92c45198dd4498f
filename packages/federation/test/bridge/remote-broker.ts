import { DestinationPattern } from '@lockstep/core';

import type { ConnectionAction, ConnectionFault, RemoteEvent } from '../../src/bridge/bridge-types.ts';
import type { Mail } from '../link/bench-store.ts';

/** Returns the size of a message, which its id states after a colon. */
export function sizeOf({ id }: Mail): number {
  return Number(id.split(':')[1] ?? 10);
}

function covers(pattern: string, name: string): boolean {
  return pattern === name || DestinationPattern.parse(pattern)?.covers(name) === true;
}

interface Stored {
  readonly number: number;
  readonly mail: Mail;
  returns: number;
}

interface Subscription {
  readonly connection: number;
  readonly destination: string;
  readonly prefetch: number;
  readonly selector: string | null;
  readonly acknowledges: boolean;
  /** By the id for their ACK, in the order of delivery. */
  readonly held: Map<string, Stored>;
  /** The message ids for which the broker accepts an ACK. */
  readonly expected: Set<string>;
}

type Action = ConnectionAction<Mail>;

/** A small broker that speaks only STOMP. Its queues outlive the connections. */
export class RemoteBroker {
  readonly #queues = new Map<string, Stored[]>();
  /** Events on their way to the client. */
  outbox: RemoteEvent<Mail>[] = [];
  /**
   * Like RabbitMQ: a message for which this is true ends the connection, and the receipts that are on their way are
   * lost.
   */
  isDeadly: (mail: Mail) => boolean = () => false;
  /** Like ActiveMQ: a destination without permission, which is reported only if a receipt was requested. */
  forbidden: string | null = null;
  /** A connection that sends a message for which this is true is not read until `unblock`. */
  blocks: (mail: Mail) => boolean = () => false;
  /** Like a quorum queue: the broker drops a message that returns more often than this, and reports delivery counts. */
  deliveryLimit: number = Infinity;
  /** Like ActiveMQ at its memory limit: a transaction with more messages blocks its connection for ever. */
  transactionMax: number = Infinity;
  transactions: number = 0;
  /** The number of connections that the broker has ended. */
  failures: number = 0;
  readonly connections: Set<number> = new Set();
  readonly unread: Set<number> = new Set();
  readonly #closed = new Set<number>();
  readonly #blocked = new Map<number, Action[]>();
  readonly #open = new Map<string, Mail[]>();
  readonly #subscriptions = new Map<string, Subscription>();
  #count = 0;

  /** The messages of the queue, including unacknowledged ones. */
  stored(queue: string): readonly string[] {
    const held = [...this.#subscriptions.values()].flatMap((one) => [...one.held.values()]);
    const all = [...held.filter(({ mail }) => mail.destination === queue), ...this.#queue(queue)];
    return all.map(({ mail }) => mail.id);
  }

  get subscribed(): readonly string[] {
    return [...this.#subscriptions.values()].map(({ destination, prefetch, selector }) =>
      [destination, prefetch, ...(selector === null ? [] : [selector])].join(' '),
    );
  }

  /** Stores copies of one message. They all get the same id, as with a composite destination in ActiveMQ. */
  put(...copies: readonly Mail[]): void {
    const number = ++this.#count;
    for (const mail of copies) {
      const stored = { number, mail, returns: 0 };
      if (!mail.destination.startsWith('/topic/')) this.#queue(mail.destination).push(stored);
      else
        for (const [id, one] of this.#subscriptions)
          if (covers(one.destination, mail.destination)) this.#give(id, stored);
    }
    this.#dispatch();
  }

  take(action: Action): void {
    const { connection } = action;
    if (this.#closed.has(connection)) return;
    if (action.type === 'destroy') return this.close(connection, 'closed');
    this.connections.add(connection);
    const isOverLimit =
      action.type === 'send' && (this.#open.get(action.transaction ?? '')?.length ?? 0) >= this.transactionMax;
    if (action.type === 'send' && (isOverLimit || this.blocks(action.message)) && !this.#blocked.has(connection))
      this.#blocked.set(connection, []);
    if (this.#blocked.get(connection)?.push(action) !== undefined) return;
    switch (action.type) {
      case 'send':
        this.#send(action);
        break;
      case 'begin':
        this.#open.set(action.transaction, []);
        break;
      case 'commit':
        for (const mail of this.#open.get(action.transaction)!) this.put(mail);
        this.transactions++;
        this.outbox.push({ type: 'receipt', connection, id: action.transaction });
        break;
      case 'subscribe': {
        const { id, ...subscription } = action.subscription;
        if (subscription.destination === this.forbidden) this.close(connection, 'forbidden', 'destination');
        else this.#subscriptions.set(id, { ...subscription, connection, held: new Map(), expected: new Set() });
        break;
      }
      case 'unsubscribe':
        this.#giveBack(action.subscription);
        break;
      case 'acknowledge':
        this.#acknowledge(action);
        break;
      case 'read':
        if (action.isReading) this.unread.delete(connection);
        else this.unread.add(connection);
        break;
      case 'close':
        this.close(connection, 'closed');
        break;
    }
    this.#dispatch();
  }

  unblock(): void {
    this.blocks = () => false;
    const actions = [...this.#blocked.values()].flat();
    this.#blocked.clear();
    for (const action of actions) this.take(action);
  }

  close(connection: number, reason: string, fault: ConnectionFault = 'unknown'): void {
    this.#closed.add(connection);
    this.connections.delete(connection);
    this.unread.delete(connection);
    if (reason !== 'closed') this.failures++;
    this.outbox = this.outbox.filter((event) => event.type !== 'receipt' || event.connection !== connection);
    this.outbox.push({ type: 'closed', connection, reason, fault });
    for (const [id, one] of this.#subscriptions) if (one.connection === connection) this.#giveBack(id);
  }

  /** Like RabbitMQ's consumer timeout: ends the connections that hold messages. */
  closeHolders(): void {
    for (const { connection, held } of [...this.#subscriptions.values()])
      if (held.size > 0) this.close(connection, 'timeout');
  }

  /** The link is down, and the next bridge counts its connections anew. */
  cut(): void {
    for (const id of [...this.#subscriptions.keys()]) this.#giveBack(id);
    this.outbox = [];
    for (const kept of [this.#closed, this.connections, this.unread, this.#blocked]) kept.clear();
  }

  #send({ connection, message, receipt, transaction }: Extract<Action, { type: 'send' }>): void {
    if (this.isDeadly(message)) return this.close(connection, 'deadly');
    if (message.destination === this.forbidden) {
      if (receipt !== null) this.close(connection, 'forbidden');
      return;
    }
    if (transaction === null) this.put(message);
    else this.#open.get(transaction)!.push(message);
    if (receipt !== null) this.outbox.push({ type: 'receipt', connection, id: receipt });
  }

  /** Like ActiveMQ: an ACK deletes the first copy with its id, and a second ACK needs another delivery before it. */
  #acknowledge({ connection, delivery }: Extract<Action, { type: 'acknowledge' }>): void {
    const { held, expected } = this.#subscriptions.get(delivery.subscription)!;
    if (!expected.delete(delivery.id)) return this.close(connection, 'Unexpected ACK');
    const first = [...held].find(([, { number }]) => `ID:${number}` === delivery.id);
    if (first !== undefined) held.delete(first[0]);
  }

  #giveBack(id: string): void {
    for (const stored of this.#subscriptions.get(id)?.held.values() ?? []) {
      const queue = this.#queue(stored.mail.destination);
      if (++stored.returns <= this.deliveryLimit) queue.push(stored);
      queue.sort((left, right) => left.number - right.number);
    }
    this.#subscriptions.delete(id);
  }

  #dispatch(): void {
    for (const [id, { connection, destination, prefetch, selector, held }] of this.#subscriptions) {
      for (const [name, queue] of this.#queues) {
        if (!covers(destination, name) || selector?.includes(`<> 'queue://${name.slice('/queue/'.length)}'`) === true)
          continue;
        while (held.size < prefetch && queue.length > 0 && !this.unread.has(connection)) {
          const stored = queue.shift()!;
          held.set(`${name} ${stored.number}`, stored);
          this.#give(id, stored);
        }
      }
    }
  }

  #give(subscription: string, { number, mail: message, returns }: Stored): void {
    const id = `ID:${number}`;
    const { acknowledges, expected } = this.#subscriptions.get(subscription)!;
    if (acknowledges) expected.add(id);
    const isCounted = returns > 0 && this.deliveryLimit < Infinity;
    const delivery = {
      subscription,
      ack: id,
      id,
      contentDigest: '',
      digest: '',
      isCounted,
      message,
      bytes: sizeOf(message),
    };
    this.outbox.push({ type: 'message', delivery });
  }

  #queue(name: string): Stored[] {
    return this.#queues.getOrInsert(name, []);
  }
}
