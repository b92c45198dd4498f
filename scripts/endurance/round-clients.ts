import { Consumer, Producer, Relay } from '@lockstep/test/chaos';
import type { ClientContext, ConsumerPlan, ProducerPlan } from '@lockstep/test/chaos';

type ProducerOptions = Omit<ProducerPlan, 'first' | 'name' | 'paceMs'> & { readonly paceMs?: number };

/** Messages of a producer come in bursts, which cost less CPU time than as many single ones. */
const burst = 20;

/**
 * Clients for every feature, which connect for one round. One of their queues has a new name in each round, and the
 * others keep their names.
 */
export class RoundClients {
  readonly #near: ClientContext;
  readonly #producers: Producer[] = [];
  readonly #consumers: Consumer[] = [];
  readonly #relay: Relay;
  readonly #round: number;
  readonly #paceMs: number;
  #clients: number;

  /** `far`: at the broker behind the link. `paceMs`: from one burst of a producer to the next. */
  constructor(near: ClientContext, far: ClientContext, round: number, paceMs: number) {
    [this.#near, this.#round, this.#clients, this.#paceMs] = [near, round, round, paceMs];
    for (const name of ['plain1', 'plain2']) this.#consume({ name, ...this.#plain });
    this.#consume({ name: 'renewed', ...queue('renewed'), renewMs: 3000 });
    for (const name of ['group1', 'group2']) this.#consume({ name, ...queue('groups'), isSlow: true });
    this.#consume({ name: 'red', ...queue('colours'), selector: "colour = 'red'" });
    this.#consume({ name: 'others', ...queue('colours'), selector: "colour <> 'red'" });
    this.#consume({ name: 'large', ...queue('large') });
    this.#consume({ name: 'memory', ...queue('memory') });
    this.#consume({ name: 'prices', destination: '/topic/endurance.>', channel: 'prices' });
    this.#consume({ name: 'durable', destination: '/topic/endurance-news', channel: 'durable', isDurable: true });
    this.#consume({ name: 'out1', ...queue('out1') });
    this.#consume({ name: 'out2', ...queue('out2') });
    this.#relay = new Relay(near, {
      name: 'relay',
      first: this.#clients++,
      from: queue('in').destination,
      to: [queue('out1'), queue('out2')],
    });
    this.#consume({ name: 'there', ...queue('there') }, far);
    this.#consume({ name: 'back', ...queue('back') });
  }

  /** A queue that exists in this round only. */
  get #plain(): { readonly destination: string; readonly channel: string } {
    return { destination: `/queue/endurance-plain-${this.#round}`, channel: 'plain' };
  }

  /** All subscriptions are confirmed. */
  get isReady(): boolean {
    return this.#consumers.every((consumer) => consumer.isReady);
  }

  /**
   * Starts the publishers. Call it when `isReady` is true, because a topic's messages reach only those who have
   * subscribed before.
   */
  publish(far: ClientContext): void {
    this.#produce({ ...this.#plain, bodyBytes: 200 });
    this.#produce({ ...this.#plain, bodyBytes: 2000 });
    this.#produce({ ...queue('renewed') });
    this.#produce({ ...queue('groups'), groups: 50, isUnique: true, burst: 15 });
    this.#produce({ ...queue('colours'), headers: 'colour:red\n' });
    this.#produce({ ...queue('colours'), headers: 'colour:blue\n' });
    this.#produce({ ...queue('large'), bodyBytes: 100_000, burst: 1 });
    this.#produce({ ...queue('memory'), isTransient: true });
    this.#produce({ destination: '/topic/endurance.prices', channel: 'prices', isTransient: true });
    this.#produce({ destination: '/topic/endurance-news', channel: 'durable' });
    this.#produce({ ...queue('in'), channel: 'relay', isUnique: true, burst: 10 });
    // Nobody consumes these messages, so they expire.
    this.#produce({ ...queue('expiring'), ttlMs: 1500 });
    this.#produce({ ...queue('there'), isUnique: true });
    this.#produce({ ...queue('back'), isUnique: true }, far);
  }

  get sentMessages(): number {
    return this.#producers.reduce((sum, { sentMessages }) => sum + sentMessages, 0);
  }

  /** Sends nothing new, and acknowledges everything at once. */
  stop(): void {
    for (const producer of this.#producers) producer.stop();
    for (const consumer of this.#consumers) consumer.consumeQuickly();
  }

  get isConfirmed(): boolean {
    return this.#producers.every((producer) => producer.isDone);
  }

  leave(): void {
    for (const client of [...this.#producers, ...this.#consumers, this.#relay]) client.leave();
  }

  #consume(plan: Omit<ConsumerPlan, 'first'>, context: ClientContext = this.#near): void {
    this.#consumers.push(new Consumer(context, { ...plan, first: this.#clients++ }));
  }

  /** A producer's name is new in each round, because its duplicate ids derive from the name. */
  #produce(options: ProducerOptions, context: ClientContext = this.#near): void {
    const number = this.#producers.length;
    const name = `${options.channel}.${number}.${this.#round}`;
    // Different paces spread the bursts.
    const plan = { burst, paceMs: this.#paceMs * (1 + number / 100), ...options, name, first: this.#clients++ };
    this.#producers.push(new Producer(context, plan));
  }
}

function queue(name: string): { readonly destination: string; readonly channel: string } {
  return { destination: `/queue/endurance-${name}`, channel: name };
}
