import type { SimRandom } from '@lockstep/testkit';

import { History } from '../history/history.ts';
import { features } from './features/index.ts';
import type { Feature } from './features/feature.ts';
import type { FeatureName } from './features/names.ts';
import { SimClient } from './sim-client.ts';
import type { ClientScript } from './sim-client.ts';
import type { SimCluster } from './sim-cluster.ts';
import type { Load } from './scenario.ts';
import { SessionWorkload } from './sessions/session-workload.ts';
import { ConsumerScript, ProducerScript } from './sim-workload.ts';
import type { QueueObservation } from './account-check.ts';

const destination = '/queue/simulated';
const autoDestination = '/queue/automatic';

/** All clients of a run, and the record of their messages. */
export class Workload {
  readonly history: History = new History();
  /** The history of the queue whose consumer uses `ack:auto`. It may lose messages. */
  readonly automatic: History = new History({ mayBeLost: true });
  readonly producers: readonly ProducerScript[];
  readonly consumers: readonly ConsumerScript[];
  readonly #sessions: SessionWorkload | null;
  readonly #features: ReadonlyMap<string, Feature>;

  constructor(cluster: SimCluster, load: Load, random: SimRandom) {
    const clients = cluster.world.host('clients').start();
    const start = <S extends ClientScript>(name: string, script: S): S => {
      new SimClient(name, clients, cluster.addresses, script);
      return script;
    };
    const produce = (name: string, options: Partial<ConstructorParameters<typeof ProducerScript>[0]>): ProducerScript =>
      start(
        name,
        new ProducerScript({
          name,
          destination,
          history: this.history,
          random: random.fork(name),
          clock: clients.clock,
          window: random.fork(name).pick([1, 5, 20]),
          messages: load.messages,
          paceMs: load.paceMs,
          fills: load.fills,
          ...options,
        }),
      );
    const consume = (
      name: string,
      options: Partial<ConstructorParameters<typeof ConsumerScript>[0]>,
    ): ConsumerScript => {
      const forked = random.fork(name);
      const ackMode = forked.pick(['client', 'client-individual'] as const);
      const prefetch = forked.pick([1, 10, 100]);
      const { history } = this;
      return start(
        name,
        new ConsumerScript({ name, destination, history, random: forked, ackMode, prefetch, ...options }),
      );
    };
    const producers = ['p1', 'p2', 'p3'].slice(0, load.producers).map((name) => produce(name, {}));
    const consumers = ['c1', 'c2', 'c3'].slice(0, load.consumers).map((name) => consume(name, {}));
    if (load.automatic) {
      const apart = { destination: autoDestination, history: this.automatic };
      producers.push(produce('pa', { ...apart, window: 3, messages: 60, fills: [0] }));
      consumers.push(consume('ca', { ...apart, ackMode: 'auto', prefetch: 10 }));
    }
    const startSessions = (): SessionWorkload =>
      new SessionWorkload(clients, cluster.addresses, this.history, random.fork('sessions'));
    this.#sessions = load.sessions ? startSessions() : null;
    const { addresses } = cluster;
    const { sessions } = cluster;
    const monthsPassed = (): number => cluster.events.counts.get('months passed') ?? 0;
    const masters = {
      masterships: () => sessions.commands.masterships,
      timeJumps: () => (sessions.seen['cold starts of masters'] ?? 0) + monthsPassed(),
      monthsPassed,
      branchesAt: (name: string) => {
        const node = cluster.nodes.find((member) => member.name === name)?.node;
        return node?.readiness().ready === true ? node.broker.replica.branches : null;
      },
      levelAt: (name: string) => {
        const node = cluster.nodes.find((member) => member.name === name)?.node;
        return node?.readiness().ready === true ? node.log.level : 0;
      },
      timeLagMs: () => {
        const times = cluster.nodes.flatMap(({ node, witness }) => (witness ? [] : (node?.broker.time.now() ?? [])));
        return Math.max(0, (cluster.leader?.node?.broker.time.now() ?? 0) - Math.min(...times));
      },
    };
    const make = (name: FeatureName): Feature =>
      features[name]({ clients, addresses, random: random.fork(name), paceMs: load.paceMs, ...masters });
    this.#features = new Map(load.features.map((name) => [name, make(name)]));
    this.producers = producers;
    this.consumers = consumers;
  }

  /** Ends the load: producers send a few last messages, and consumers no longer disconnect or return messages. */
  close(): void {
    this.#sessions?.close();
    for (const feature of this.#features.values()) feature.close();
    for (const producer of this.producers) producer.close();
    for (const consumer of this.consumers) consumer.isDraining = true;
  }

  /** Describes what has not happened yet but must happen before the run ends. Null if nothing is missing. */
  get missing(): string | null {
    if (!this.producers.every(({ done }) => done)) return 'a producer still waits for receipts';
    if (this.#sessions?.done === false) return 'a slow producer still waits for the receipt of its transaction';
    if (!this.history.isComplete) return 'a confirmed message has not been delivered';
    for (const { missing } of this.#features.values()) if (missing !== null) return missing;
    return null;
  }

  /** Errors that clients have received without a cause. */
  get errors(): readonly string[] {
    const scripts = [...this.producers, ...this.consumers];
    return [...scripts.flatMap((script) => script.errors), ...(this.#sessions?.errors ?? [])];
  }

  /** The errors that each feature has found. */
  get faults(): readonly (readonly [feature: string, errors: readonly string[]])[] {
    return [...this.#features].map(([name, { errors }]) => [name, errors]);
  }

  get histories(): readonly History[] {
    return [this.history, this.automatic, ...[...this.#features.values()].flatMap(({ histories }) => histories)];
  }

  /** What the clients of the two plain queues have done and seen. */
  get observations(): readonly QueueObservation[] {
    return [destination, autoDestination].map((queue) => {
      const producers = this.producers.filter((producer) => producer.destination === queue);
      const all = this.consumers.flatMap(({ received }) => received).filter((one) => one.queue === queue);
      const idsOf = (isDead: boolean): Set<number> =>
        new Set(all.filter(({ isDeadLetter }) => isDeadLetter === isDead).map(({ id }) => id));
      return {
        queue,
        isAutoAck: queue === autoDestination,
        sends: producers.reduce((sum, { sends }) => sum + sends, 0),
        receipts: producers.reduce((sum, { sent }) => sum + sent, 0),
        received: idsOf(false),
        deadLetters: idsOf(true),
      };
    });
  }

  /** Messages that were delivered again after an ACK with a receipt. */
  get redeliveredAfterAck(): readonly string[] {
    return this.#sessions?.redeliveredAfterAck ?? [];
  }

  get seen(): Readonly<Record<string, number>> {
    return {
      redeliveries: this.consumers.reduce((sum, { redelivered }) => sum + redelivered, 0),
      'dead letters': this.consumers.reduce((sum, { deadLetters }) => sum + deadLetters, 0),
      'ACKs of sole consumers': this.#sessions?.soleConsumerAcks ?? 0,
      'transactions refused after an expired lease': this.#sessions?.refused ?? 0,
      'messages with ack:auto': this.automatic.deliveries,
      ...Object.assign({}, ...[...this.#features.values()].map(({ seen }) => seen)),
    };
  }
}
