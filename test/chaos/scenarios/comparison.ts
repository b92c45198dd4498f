import { until } from '../../harness/index.ts';
import type { Clients } from '../clients/clients.ts';
import type { Consumer } from '../clients/consumer.ts';
import type { Act, RunResult } from '../conductor.ts';
import { deadLetterChannel, sweepChannel } from '../../history/history.ts';
import { monotonicMs } from '../timed-history.ts';
import { linkActiveMq, shapes } from '../systems/activemq-network.ts';
import type { Shape } from '../systems/activemq-network.ts';
import { startNetwork } from '../systems/network.ts';
import type { Place, System } from '../systems/system.ts';

/** The results for all messages with a receipt. */
export interface Tally {
  readonly sent: number;
  /** Messages that did not arrive. For topics, each subscriber counts. */
  readonly lost: number;
  /** Messages that arrived again after their ACK. */
  readonly doubled: number;
  /** Messages of a queue that arrived only after each broker had a consumer. */
  readonly stuck: number;
  /** Messages in a dead letter queue that no consumer had rejected. */
  readonly deadLetters: number;
}

/** A scenario for three brokers of any product. The conductor adds a last message for each producer. */
export interface Trial {
  readonly name: string;
  /** A description of the scenario, in one line of Markdown. */
  readonly description: string;
  /** The reason for different results, from observation and ActiveMQ's documentation. */
  readonly note: string;
  readonly shape: Shape;
  readonly act: (system: System) => Act;
}

/** A product with its settings for the trials. */
export interface Product {
  readonly name: string;
  readonly link: (shape: Shape) => Promise<System>;
}

const names = ['a', 'b', 'c'] as const;

/** Starts brokers with one node each and `duplex` links. */
export async function linkLockstep(shape: Shape): Promise<System> {
  return startNetwork(names.map((name, i) => ({ name, links: shapes[shape][i]!.map((far) => names[far]!) })));
}

export const products: readonly Product[] = [
  { name: 'Lockstep', link: linkLockstep },
  { name: 'ActiveMQ', link: async (shape) => linkActiveMq(shape, false) },
  { name: 'ActiveMQ with replay', link: async (shape) => linkActiveMq(shape, true) },
];

/** The consumer moves to the next broker after this many messages, or after this time without a message. */
const visit = { messages: 50, ms: 2000 };
const rounds = 4;
const prefetch = 10;
const queue = { destination: '/queue/trial', channel: 'queue' };

/** Resolves with a subscriber at each broker when messages pass from each broker to every other one. */
async function subscribeEverywhere(clients: Clients, places: readonly Place[], destination: string): Promise<string[]> {
  const subscribers = places.map(({ node }) => `subscriber.${node}`);
  const consumers = places.map((place, i) =>
    clients.consume(
      { name: subscribers[i]!, destination, channel: 'copies', getsCopies: true, prefetch },
      clients.at(place),
    ),
  );
  await clients.probe(destination, consumers);
  return subscribers;
}

/** Adds a consumer of the queue at each broker, and one of the default dead letter queue of all these products. */
function sweep(clients: Clients, places: readonly Place[]): void {
  for (const place of places) {
    const at = clients.at(place);
    clients.consume({ name: `sweeper.${place.node}`, destination: queue.destination, channel: sweepChannel }, at);
    clients.consume({ name: `dead.${place.node}`, destination: '/queue/ActiveMQ.DLQ', channel: deadLetterChannel }, at);
  }
}

async function endVisit(consumer: Consumer): Promise<void> {
  await until('the subscription', () => consumer.isReady);
  let last = { deliveries: 0, atMs: monotonicMs() };
  await until('the end of a visit', () => {
    const { deliveries } = consumer;
    if (deliveries > last.deliveries) last = { deliveries, atMs: monotonicMs() };
    return deliveries >= visit.messages || monotonicMs() - last.atMs > visit.ms;
  });
  await consumer.disconnect();
}

const movingConsumer: Trial = {
  name: 'moving consumer',
  description:
    'Three brokers form a chain, and the first has a queue with 2,000 messages. The only consumer moves to the next broker after every 50 messages, and stays at the first one after four rounds',
  note: 'ActiveMQ does not return a message to a broker that has forwarded it, to avoid loops (*Stuck Messages* in its documentation). Messages that were forwarded to a broker therefore stay there when the consumer has left it. With replay, they return, but ActiveMQ sometimes treats one as a duplicate, and moves it to the dead letter queue. Lockstep returns messages automatically, with an increasing delay',
  shape: 'chain',
  act: ({ places }) => ({
    workload: async (clients) => {
      await subscribeEverywhere(clients, places, '/topic/links');
      for (const name of ['p1', 'p2', 'p3', 'p4'])
        clients.produce({ name, ...queue, paceMs: 0, isUnordered: true }, clients.at(places[0]!));
    },
    faults: async ({ clients }) => {
      clients.send(499);
      const consume = (place: Place, name: string): Consumer =>
        clients.consume({ name, ...queue, prefetch }, clients.at(place));
      for (let i = 0; i < rounds * places.length; i++)
        await endVisit(consume(places[i % places.length]!, `visit ${i}`));
      consume(places[0]!, 'last visit');
    },
    sweep: (clients) => sweep(clients, places),
  }),
};

const ringTopic: Trial = {
  name: 'topic in a ring',
  description:
    'Each of three brokers is linked with both others. Each has a subscriber to the same topic, and gets 500 persistent messages for it',
  note: 'All brokers deliver each message once. In ActiveMQ, `messageTTL` must fit the ring: with 100, as in the chain, subscribers received 2,913 duplicates. Lockstep needs no such setting, because each message is numbered, and addressed to the brokers with subscribers',
  shape: 'ring',
  act: ({ places }) => ({
    workload: async (clients) => {
      const destination = '/topic/ring';
      const subscribers = await subscribeEverywhere(clients, places, destination);
      const plan = { destination, channel: 'copies', subscribers, paceMs: 0, isUnordered: true };
      for (const place of places) clients.produce({ name: place.node, ...plan }, clients.at(place));
    },
    faults: async ({ clients }) => clients.send(499),
  }),
};

const killedBroker: Trial = {
  name: 'SIGKILL of the middle broker',
  description:
    'Three brokers form a chain. The first has a queue with 2,000 messages, and the last has the consumer. The middle broker gets SIGKILL, and restarts with its data',
  note: 'ActiveMQ also loses no message. The first broker sends unconfirmed messages again, and ActiveMQ detects duplicates by their ids. Replay requires `enableAudit="false"`, which disables this detection, so some messages may arrive twice. Lockstep continues after the last number that both brokers have stored',
  shape: 'chain',
  act: ({ places, nodes }) => {
    let consumer: Consumer;
    return {
      workload: async (clients) => {
        await subscribeEverywhere(clients, places, '/topic/links');
        consumer = clients.consume({ name: 'c', ...queue, prefetch }, clients.at(places[2]!));
        clients.produce({ name: 'p', ...queue, paceMs: 0 }, clients.at(places[0]!));
      },
      faults: async (run) => {
        run.clients.send(999);
        await until('a quarter of the messages', () => consumer.deliveries >= 500);
        await run.fault('kill', 'SIGKILL of the middle broker', async () => nodes[1]!.kill('SIGKILL'), 1000);
        await nodes[1]!.start();
      },
      sweep: (clients) => sweep(clients, places),
    };
  },
};

export const trials: readonly Trial[] = [movingConsumer, ringTopic, killedBroker];

export function tallyOf({ history, verdict }: RunResult): Tally {
  const confirmed = history.events.flatMap((event) => (event.type === 'confirmed' ? [event.id] : []));
  return {
    // The history has a copy of a topic message for each subscriber. These copies count as one message.
    sent: new Set(confirmed.map((id) => id.slice(id.indexOf('/') + 1))).size,
    lost: verdict.lost!.length,
    doubled: verdict.repeated!.length,
    stuck: verdict.stuck!.length,
    deadLetters: verdict.deadLetters!.length,
  };
}
