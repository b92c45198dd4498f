import type { Consumer } from './clients.ts';
import type { Mail } from './commands.ts';
import type { Judge } from './judge.ts';
import type { Scenario } from './scenario.ts';
import type { SimBroker } from './sim-broker.ts';
import type { Network } from './sim-network.ts';

/** The clients of a run, which send and consume messages at random brokers. */
export class Workload {
  readonly #scenario: Scenario;
  readonly #network: Network<SimBroker>;
  readonly #judge: Judge;
  readonly #brokers: readonly SimBroker[];
  #left: number;
  #count = 0;
  /** By destination, the brokers that have had a consumer or subscriber. */
  readonly wantedAt: Map<string, Set<string>> = new Map();

  constructor(scenario: Scenario, network: Network<SimBroker>, judge: Judge) {
    this.#scenario = scenario;
    this.#network = network;
    this.#judge = judge;
    this.#brokers = [...network.brokers.values()];
    this.#left = scenario.messages;
    const { random } = network.world;
    for (let i = 0; i < 4; i++) {
      const broker = random.pick(this.#brokers);
      const topic = random.pick(scenario.topics);
      broker.subscribers.push({ name: `s${i}@${broker.name}`, topic, broker: broker.name, stays: true });
      this.#wanted(topic, broker);
    }
    for (const queue of scenario.queues) for (let i = 0; i < 2; i++) this.#consume(this.#someBrokerFor(queue), queue);
  }

  get isSending(): boolean {
    return this.#left > 0;
  }

  /** Describes a broker that does not know all subscribers yet; null if there is none. */
  unspread(): string | null {
    for (const { subscribers } of this.#brokers)
      for (const { topic, broker } of subscribers)
        for (const other of this.#brokers)
          if (other.name !== broker && other.state.interests.get(topic, broker) === undefined)
            return `${other.name} does not know that ${broker} wants ${topic}`;
    return null;
  }

  step(): void {
    const { random } = this.#network.world;
    for (let i = random.below(5); i > 0 && this.#left > 0; i--, this.#left--) this.#send();
    const moving = this.#brokers.flatMap((broker) =>
      broker.consumers.filter(({ gone }) => !gone).map((consumer) => ({ broker, consumer })),
    );
    if (random.chance(this.#scenario.moving)) this.#subscribeElsewhere();
    if (moving.length === 0 || !random.chance(this.#scenario.moving)) return;
    const { broker, consumer } = random.pick(moving);
    broker.leave(consumer);
    this.#judge.count('consumers moved');
    this.#consume(this.#someBrokerFor(consumer.queue), consumer.queue);
  }

  /** Replaces the temporary subscriber by one at another broker. */
  #subscribeElsewhere(): void {
    const { random } = this.#network.world;
    for (const broker of this.#brokers) {
      const leaving = broker.subscribers.filter(({ stays }) => !stays);
      if (leaving.length === 0) continue;
      broker.subscribers = broker.subscribers.filter(({ stays }) => stays);
      broker.turn();
    }
    const broker = random.pick(this.#brokers);
    const topic = random.pick(this.#scenario.topics);
    const name = `passing ${++this.#count}@${broker.name}`;
    broker.subscribers.push({ name, topic, broker: broker.name, stays: false });
    this.#wanted(topic, broker);
    this.#judge.count('subscribers moved');
    broker.turn();
  }

  /** Adds a consumer without a selector for each queue, so that every message can be consumed. */
  settle(): void {
    const { random } = this.#network.world;
    for (const queue of this.#scenario.queues) {
      for (const broker of this.#brokers)
        for (const consumer of broker.consumers)
          if (consumer.queue === queue && random.chance(0.5)) broker.leave(consumer);
      this.#consume(this.#someBrokerFor(queue), queue, true);
    }
  }

  #send(): void {
    const { random } = this.#network.world;
    const broker = random.pick(this.#brokers);
    const isTopic = random.chance(0.4);
    const destination = isTopic
      ? random.pick(['/topic/t.1', '/topic/t.2', '/topic/u'])
      : random.pick(this.#scenario.queues).replace('>', random.pick(['1', '2']));
    const id = `m${++this.#count}@${broker.name}`;
    const colour = random.pick(['red', 'blue'] as const);
    const mail: Mail = { id, destination, colour, path: [], hops: 0, origin: '', to: [] };
    if (isTopic && random.chance(0.3)) {
      // A non-persistent message, which is delivered at once or never.
      const to = broker.state.interests.brokersFor(destination).map((name): [string, number] => [name, 0]);
      broker.master?.dispatch.pass({ ...mail, to });
      return;
    }
    if (isTopic) {
      const all = this.#brokers.flatMap(({ subscribers }) => subscribers);
      const owed = all.filter(({ topic, stays }) => stays && this.#judge.covers(topic, destination));
      this.#judge.sentToTopic(
        mail,
        owed.map(({ name }) => name),
      );
    } else this.#judge.sent(mail);
    broker.propose({ type: isTopic ? 'publish' : 'enqueue', mail }, true);
  }

  #someBrokerFor(queue: string): SimBroker {
    return this.#brokers.find(({ replies }) => replies === queue) ?? this.#network.world.random.pick(this.#brokers);
  }

  #consume(broker: SimBroker, queue: string, everything: boolean = false): void {
    const { random } = this.#network.world;
    const selects = !everything && this.#scenario.selecting && random.chance(0.6);
    const consumer: Consumer = {
      queue,
      window: random.pick([1, 5, 20]),
      selector: selects ? random.pick(['red', 'blue']) : null,
      workMs: random.pick([1, 10, 50]),
      held: new Set(),
      done: new Set(),
      gone: false,
    };
    broker.consumers.push(consumer);
    this.#wanted(queue, broker);
    broker.turn();
  }

  #wanted(destination: string, { name }: SimBroker): void {
    this.wantedAt.set(destination, (this.wantedAt.get(destination) ?? new Set()).add(name));
  }
}
