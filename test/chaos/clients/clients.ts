import { until } from '../../harness/index.ts';
import type { QueueRole } from '../../history/history.ts';
import type { Place } from '../systems/system.ts';
import { Connection } from './connection.ts';
import type { ClientContext } from './connection.ts';
import { Consumer } from './consumer.ts';
import type { ConsumerPlan } from './consumer.ts';
import { probePrefix } from './message-body.ts';
import { Producer } from './producer.ts';
import type { ProducerPlan } from './producer.ts';

/** Any client of a workload. */
interface Client {
  readonly isReady?: boolean;
  /** Everything that it has sent has its receipt. */
  readonly isDone?: boolean;
  /** Ends the client's sending. A client that can do so first sends `more` further messages. */
  stop?(more: number): void;
  leave(): void;
}

/** The clients of a workload. By default, they spread over the nodes, and go to the next one when theirs fails. */
export class Clients {
  readonly context: ClientContext;
  readonly #all: Client[] = [];
  readonly #producers: Producer[] = [];
  readonly #consumers: Consumer[] = [];
  /** By broker and destination. */
  readonly #queues = new Map<string, QueueRole>();

  constructor(context: ClientContext) {
    this.context = context;
  }

  /** Returns the context of a client that knows only one node. `stays`: the client's connection must stay open. */
  at(place: Place, stays: boolean = false): ClientContext {
    return { ...this.context, places: [place], stays };
  }

  /** The node at which the next client begins, by number. */
  get first(): number {
    return this.#all.length;
  }

  add<C extends Client>(client: C): C {
    this.#all.push(client);
    return client;
  }

  produce(plan: Omit<ProducerPlan, 'first'>, context: ClientContext = this.context): void {
    this.#producers.push(this.add(new Producer(context, { first: this.#producers.length, ...plan })));
  }

  consume(plan: Omit<ConsumerPlan, 'first'>, context: ClientContext = this.context, isBeyondLink = false): Consumer {
    const consumer = this.add(new Consumer(context, { first: this.#consumers.length, ...plan }));
    this.#consumers.push(consumer);
    this.expect({ destination: plan.destination, channel: plan.channel, isBeyondLink });
    return consumer;
  }

  /**
   * Names a queue that must be empty at the end, and whose counts are checked. `consume` calls this method for the
   * queue that it consumes.
   */
  expect(role: QueueRole): void {
    this.#queues.set(`${role.isBeyondLink === true ? 'far' : 'near'} ${role.destination}`, role);
  }

  /** The queues and durable subscriptions that the clients have used. */
  get queues(): readonly QueueRole[] {
    return [...this.#queues.values()];
  }

  /** Resolves when all subscriptions are confirmed. */
  async ready(): Promise<void> {
    await until('the clients to be ready', () => this.#all.every(({ isReady }) => isReady !== false));
  }

  /**
   * Publishes at each place until all these subscribers have got a message from that place, because their demand takes
   * time to spread.
   */
  async probe(destination: string, subscribers: readonly Consumer[]): Promise<void> {
    await Promise.all(
      this.context.places.map(async (place) => {
        const body = `${probePrefix}${place.node}`;
        await this.probeUntil(place, destination, () => subscribers.every(({ probes }) => probes.has(body)));
      }),
    );
  }

  /** Publishes messages that are not recorded, one at a time, until `isOver`. */
  async probeUntil(place: Place, destination: string, isOver: () => Promise<boolean> | boolean): Promise<void> {
    let maySend = false;
    const allow = (): void => void (maySend = true);
    const connection = new Connection(this.at(place), `prober.${place.node}`, 0, { begin: allow, hear: allow });
    try {
      await until(`the effect of probes from ${place.node}`, async () => {
        if (maySend) connection.say(`SEND\ndestination:${destination}\nreceipt:r\n\n${probePrefix}${place.node}\0`);
        maySend = false;
        return isOver();
      });
    } finally {
      connection.leave();
    }
  }

  /** Each producer sends `more` messages beyond its pace. */
  send(more: number): void {
    for (const producer of this.#producers) producer.send(more);
  }

  /** Each producer sends `more` further messages, and then nothing new. Consumers stop holding messages. */
  stop(more: number = 0): void {
    for (const client of this.#all) client.stop?.(more);
    for (const consumer of this.#consumers) consumer.consumeQuickly();
  }

  get isConfirmed(): boolean {
    return this.#all.every(({ isDone }) => isDone !== false);
  }

  leave(): void {
    for (const client of this.#all) client.leave();
  }
}
