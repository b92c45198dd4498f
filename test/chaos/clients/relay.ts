import { Connection, registrationsOf } from './connection.ts';
import type { ClientContext } from './connection.ts';
import { idOf } from './message-body.ts';

export interface RelayPlan {
  readonly name: string;
  readonly first: number;
  readonly from: string;
  /** For each message that the relay receives, it sends one message to each of these channels. */
  readonly to: readonly { readonly destination: string; readonly channel: string }[];
}

/** One in this many transactions is aborted first, and then repeated. */
const abortEvery = 7;

/**
 * Processes messages in transactions. Each transaction has the ACK of a received message, and a SEND to each
 * destination.
 */
export class Relay {
  readonly #context: ClientContext;
  readonly #plan: RelayPlan;
  readonly #connection: Connection;
  #transactions = 0;
  #connections = 0;
  #mustHold = false;
  /** Commits the transaction that is held open. */
  #commit: (() => void) | null = null;

  constructor(context: ClientContext, plan: RelayPlan) {
    [this.#context, this.#plan] = [context, plan];
    const { history, dialect } = context;
    this.#connection = new Connection(context, plan.name, plan.first, {
      begin: () => {
        this.#connections++;
        this.#commit = null;
        const headers = `id:0\ndestination:${plan.from}\nack:client-individual\n`;
        this.#connection.say(`SUBSCRIBE\n${headers}${dialect.prefetch(1)}${dialect.queue}\n\0`);
      },
      hear: (frame, consumer) => {
        const { command, headers, body } = frame;
        if (command === 'RECEIPT') {
          history.add({ type: 'committed', transaction: headers['receipt-id']! });
          return;
        }
        const id = idOf(body);
        history.add({ type: 'delivered', id, channel: 'relay', consumer, ...registrationsOf(frame, dialect) });
        const message = { id, ack: headers['ack']!, consumer };
        if (this.#transactions % abortEvery === 0) this.#process(message, 'ABORT');
        this.#process(message, 'COMMIT');
      },
    });
  }

  /** Keeps the next transaction open until `release`. */
  hold(): void {
    this.#mustHold = true;
  }

  get isHolding(): boolean {
    return this.#commit !== null;
  }

  release(): void {
    this.#commit?.();
    [this.#mustHold, this.#commit] = [false, null];
  }

  leave(): void {
    this.#connection.leave();
  }

  #process({ id, ack, consumer }: { id: string; ack: string; consumer: string }, end: 'ABORT' | 'COMMIT'): void {
    const { history, dialect } = this.#context;
    const transaction = `${this.#plan.name}.${++this.#transactions}`;
    const frames = [`BEGIN\ntransaction:${transaction}\n\n\0`];
    for (const [i, { destination, channel }] of this.#plan.to.entries()) {
      // Only the transactions of one connection keep their order.
      const output = `${this.#plan.name}.${this.#connections}.${i}-${this.#transactions}`;
      history.add({ type: 'sent', id: output, channel, transaction });
      const headers = `destination:${destination}\ntransaction:${transaction}\npersistent:true\n${dialect.queue}`;
      frames.push(`SEND\n${headers}\n${output}\0`);
    }
    history.add({ type: 'acknowledged', id, consumer, transaction });
    frames.push(`ACK\nid:${ack}\ntransaction:${transaction}\n\n\0`);
    const receipt = end === 'COMMIT' ? `receipt:${transaction}\n` : '';
    const finish = (): void => {
      history.add({ type: end === 'COMMIT' ? 'committing' : 'aborted', transaction });
      this.#connection.say(`${frames.join('')}${end}\ntransaction:${transaction}\n${receipt}\n\0`);
    };
    if (end === 'ABORT' || !this.#mustHold) return finish();
    this.#connection.say(frames.splice(0).join(''));
    this.#commit = finish;
  }
}
