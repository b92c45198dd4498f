import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess, SimRandom } from '@lockstep/testkit';

import type { EventCounter } from '../event-counter.ts';
import { duplicateIdHeader, numberOf, startClient } from '../features/feature.ts';
import type { FeatureContext } from '../features/feature.ts';
import type { FeatureConsumerOptions } from '../features/feature-consumer.ts';
import { RequestReply } from '../features/request-reply.ts';
import { ProducerScript } from '../sim-workload.ts';
import { channelOf } from './network-history.ts';
import type { NetworkHistory, Reader } from './network-history.ts';
import { findPrivateReach, privateTopic } from './network-scenario.ts';
import type { NetworkScenario } from './network-scenario.ts';
import { Consumer, coverageOf, spreadMs, Subscriber, TopicSubscription } from './receivers.ts';
import type { Receiver } from './receivers.ts';
import type { SimBroker } from './sim-broker.ts';

/** The queues whose consumers move, and the names by which they subscribe. */
const sharedQueues = ['/queue/a', '/queue/b.1', '/queue/b.2'];
const consumedNames = ['/queue/a', '/queue/b.1', '/queue/b.>'];
/** A queue with one consumer, which stays at its broker. */
const orderedQueue = '/queue/ordered';
export const queues: readonly string[] = [...sharedQueues, orderedQueue];

const topics = ['/topic/t.1', '/topic/t.2', '/topic/u'];
/** The messages of this topic expire sooner than most faults end. */
const briefTopic = '/topic/t.brief';
const lifetimesMs = ['100', '1000'];
/** Longer than any run, and shorter than the differences between the brokers' clocks. */
const longLifetimeMs = '3600000';
const specialTopics = [privateTopic, briefTopic];
const subscribedNames = ['/topic/t.1', '/topic/t.>', '/topic/u', '/topic/>'];
const colours = ['red', 'blue'];

const tickMs = 50;

/** What the clients of a network work with. */
export interface WorkloadContext {
  readonly scenario: NetworkScenario;
  readonly brokers: readonly SimBroker[];
  readonly history: NetworkHistory;
  readonly events: EventCounter;
  readonly random: SimRandom;
  /** Whether a fault is in effect. */
  readonly isFaulty: () => boolean;
}

interface Durable {
  readonly client: Consumer;
  readonly clientId: string;
  readonly subscription: TopicSubscription;
  /** A repair has lost the subscription, and its client has not subscribed again yet. */
  isLost: boolean;
}

/** The clients of a network. Consumers and subscribers begin at once, and producers with `begin`. */
export class NetworkWorkload {
  /** All consumers and subscribers, including those that have left. */
  readonly receivers: Receiver[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SimRandom;
  readonly #clients: SimProcess;
  readonly #producers: ProducerScript[] = [];
  readonly #movingConsumers: Consumer[];
  readonly #durables: readonly Durable[];
  #movingSubscriber: Subscriber;
  #requests: RequestReply | null = null;
  #calmMs = 0;
  #isClosed = false;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = context.random;
    this.#clients = context.brokers[0]!.cluster.world.host('clients').start();
    const { scenario } = context;
    this.#movingConsumers = consumedNames.map((name) => this.#consumeShared(name, scenario.hasSelectors));
    this.#consume(orderedQueue, {});
    this.#durables = [1, 2].map(() => this.#subscribeDurably());
    this.#subscribe();
    this.#movingSubscriber = this.#subscribe();
    this.#tick();
  }

  /** Describes why messages that are sent now might miss a subscriber; null if they would not. */
  get unready(): string | null {
    const unlinked = this.#context.brokers.find(({ isLinked }) => !isLinked);
    if (unlinked !== undefined) return `a link of ${unlinked.id} is down`;
    if (!this.#durables.every(({ client }) => client.script.subscribed)) this.#calmMs = 0;
    return this.#calmMs < spreadMs ? 'the subscriptions are not known everywhere' : null;
  }

  begin(): void {
    const { scenario, brokers } = this.#context;
    for (const { subscription } of this.#durables) subscription.begin();
    for (const name of ['p1', 'p2']) this.#produce(name, sharedQueues);
    this.#produce('p3', [orderedQueue]);
    for (const name of ['t1', 't2']) this.#produce(name, topics);
    this.#produce('t3', specialTopics);
    // The checks of requests and replies allow no lost or repeated request, so they run only without an intervention.
    if (scenario.intervention === null && this.#random.chance(0.5))
      this.#requests = new RequestReply(this.#featureContext(brokers));
    if (scenario.movesMs !== null) this.#move(scenario.movesMs);
  }

  /** Ends the load. Some consumers leave, and each queue gets one that takes all messages. */
  close(): void {
    this.#isClosed = true;
    for (const producer of this.#producers) producer.close();
    this.#requests?.close();
    for (const consumer of this.#movingConsumers) if (this.#random.chance(0.5)) consumer.leave();
    for (const name of ['/queue/a', '/queue/b.>']) this.#consumeShared(name, false);
    for (const receiver of this.receivers) if (receiver instanceof Consumer) receiver.script.isDraining = true;
  }

  /** Describes a producer or requester that still waits; null if there is none. */
  get waiting(): string | null {
    const producer = this.#producers.find(({ done }) => !done);
    return producer === undefined ? (this.#requests?.missing ?? null) : `a producer of ${producer.destination} waits`;
  }

  get errors(): readonly string[] {
    return [...this.#producers, ...this.receivers].flatMap(({ errors }) => errors).concat(this.#requests?.errors ?? []);
  }

  get seen(): Readonly<Record<string, number>> {
    return this.#requests?.seen ?? {};
  }

  /** The brokers may have forgotten the subscriptions that are not durable. */
  forgetSubscriptions(): void {
    for (const receiver of this.receivers) if (receiver instanceof Subscriber) receiver.spreadAgain();
  }

  /** A repair has lost the entry that created the durable subscription with this queue, and with it the later messages. */
  loseDurable(queue: string): void {
    for (const durable of this.#durables.filter(({ clientId }) => queue.includes(clientId))) {
      durable.subscription.forget(true);
      durable.isLost = true;
    }
  }

  #featureContext(brokers: readonly SimBroker[]): FeatureContext {
    return {
      clients: this.#clients,
      addresses: brokers.flatMap(({ cluster }) => cluster.addresses),
      random: this.#random,
      paceMs: this.#context.scenario.paceMs,
      masterships: () => brokers.reduce((sum, { cluster }) => sum + cluster.sessions.commands.masterships, 0),
      timeJumps: () => 0,
      monthsPassed: () => 0,
      timeLagMs: () => 0,
    };
  }

  #produce(name: string, destinations: readonly string[]): void {
    const { brokers, history, scenario } = this.#context;
    const random = this.#random.fork(name);
    const broker =
      destinations === specialTopics ? brokers.find(({ id }) => id === scenario.publisher)! : random.pick(brokers);
    const isTopic = destinations === topics || destinations === specialTopics;
    const usesDuplicateIds = !isTopic || random.chance(0.5);
    const nonPersistentShare = isTopic ? random.pick([0, 0.3]) : 0;
    const describe = (id: string): { destination: string; isPersistent: boolean; hasDuplicateId: boolean } => {
      const own = random.fork(id);
      const isPersistent = !own.chance(nonPersistentShare);
      return { destination: own.pick(destinations), isPersistent, hasDuplicateId: usesDuplicateIds && isPersistent };
    };
    const window = random.pick([1, 4, 10]);
    const producer = new ProducerScript({
      name,
      destination: destinations.join(),
      destinationOf: (id) => describe(id).destination,
      headersOf: (id) => [
        ['colour', colours[numberOf(id) % colours.length]!],
        ...(describe(id).hasDuplicateId ? [duplicateIdHeader(id)] : []),
        ...(describe(id).destination === briefTopic ? [['expiration', lifetimesMs[numberOf(id) % 2]!] as const] : []),
        ...(numberOf(id) % 5 === 0 ? [['ttl', longLifetimeMs] as const] : []),
        ...(describe(id).isPersistent ? [] : [['persistent', 'false'] as const]),
      ],
      history: {
        sent: (id) => {
          const { destination, isPersistent, hasDuplicateId } = describe(id);
          // Messages that move on when their consumers leave arrive after later ones.
          const isUnordered = destinations === sharedQueues;
          const mayBeLost = !isPersistent || destination === briefTopic;
          const traits = { destination, isUnordered, isUnique: hasDuplicateId, mayBeLost };
          history.sent(id, { channel: channelOf(destination), broker: broker.id, ...traits });
        },
        confirmed: (id) => history.confirmed(id),
      },
      random,
      clock: this.#clients.clock,
      window,
      messages: 200,
      paceMs: scenario.paceMs * Math.sqrt(window) * (scenario.faultsMs / 6000),
      fills: random.pick([[0], [0, 0, 200, 3000]]),
    });
    this.#producers.push(startClient(this.#featureContext([broker]), name, producer));
  }

  #consumeShared(destination: string, maySelect: boolean): Consumer {
    const random = this.#random;
    const selects = maySelect && random.chance(0.6);
    const selector = selects ? [['selector', `colour = '${random.pick(colours)}'`] as const] : [];
    const headers = [['prefetch-count', random.pick(['1', '5', '20'])] as const, ...selector];
    return this.#consume(destination, { headers });
  }

  #subscribeDurably(): Durable {
    const { history } = this.#context;
    const destination = this.#random.pick(subscribedNames);
    const clientId = `durable${this.receivers.length}`;
    const client = this.#consume(destination, {
      headers: [['activemq.subscriptionName', 'kept']],
      connectHeaders: [['client-id', clientId]],
      isOnlyConsumer: true,
      mayReturn: (id) => history.isExcused(id),
      onReceipt: (_client, frame) => {
        if (!durable.isLost || frame.header('receipt-id') !== 'subscribed') return;
        durable.isLost = false;
        durable.subscription.confirm();
      },
    });
    const subscription = new TopicSubscription(history, client.reader);
    const durable: Durable = { client, clientId, subscription, isLost: false };
    return durable;
  }

  #consume(destination: string, more: Partial<FeatureConsumerOptions>): Consumer {
    const broker = this.#random.pick(this.#context.brokers);
    const context = this.#featureContext([broker]);
    const reader = { ...this.#readerOf(`consumer${this.receivers.length}`, broker, destination), mayReturn: true };
    const check = (frame: Frame): null => {
      this.#context.history.received(reader, frame);
      return null;
    };
    const options = { destination, history: null, check, transactions: true, holdMs: [0, 0, 10, 50, 300], ...more };
    const consumer = new Consumer(context, reader, options).start(context, reader.consumer);
    this.receivers.push(consumer);
    return consumer;
  }

  #subscribe(): Subscriber {
    const { brokers, history } = this.#context;
    const broker = this.#random.pick(brokers);
    const name = `subscriber${this.receivers.length}`;
    const destination = this.#random.pick(subscribedNames);
    const subscriber = new Subscriber(destination, this.#readerOf(name, broker, destination), history);
    this.receivers.push(subscriber.start(this.#featureContext([broker]), name));
    return subscriber;
  }

  #move(everyMs: number): void {
    this.#clients.clock.setTimer(this.#random.between(0, everyMs), () => {
      if (this.#isClosed) return;
      if (this.#random.chance(0.5)) {
        const i = this.#random.below(this.#movingConsumers.length);
        const { destination } = this.#movingConsumers[i]!;
        this.#movingConsumers[i]!.leave();
        this.#movingConsumers[i] = this.#consumeShared(destination, this.#context.scenario.hasSelectors);
        this.#context.events.count('consumers moved');
      } else {
        this.#movingSubscriber.leave();
        this.#movingSubscriber = this.#subscribe();
        this.#context.events.count('subscribers moved');
      }
      this.#move(everyMs);
    });
  }

  /** From the time at which all brokers must know a subscription, it must get all messages. */
  #tick(): void {
    const { brokers, isFaulty } = this.#context;
    const isCalm = !isFaulty() && brokers.every(({ isLinked }) => isLinked);
    this.#calmMs = isCalm ? this.#calmMs + tickMs : 0;
    for (const { subscription } of [...this.#durables, ...this.receivers.filter((one) => one instanceof Subscriber)])
      subscription?.pass(tickMs, isCalm);
    if (!this.#isClosed) this.#clients.clock.setTimer(tickMs, () => this.#tick());
  }

  #readerOf(consumer: string, { id }: SimBroker, name: string): Reader {
    const special = findPrivateReach(this.#context.scenario).has(id) ? specialTopics : [briefTopic];
    return { consumer, broker: id, wanted: [...queues, ...topics, ...special].filter(coverageOf(name)) };
  }
}
