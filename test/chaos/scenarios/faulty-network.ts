import { lead, SimRandom, until } from '../../harness/index.ts';
import type { BrokerPlan, ProcessCluster, ProcessNode } from '../../harness/index.ts';
import type { Clients } from '../clients/clients.ts';
import { Connection } from '../clients/connection.ts';
import type { Consumer } from '../clients/consumer.ts';
import type { Scenario } from '../conductor.ts';
import type { Run } from '../run.ts';
import { startNetwork } from '../systems/network.ts';
import type { NetworkSystem } from '../systems/network.ts';
import type { Place } from '../systems/system.ts';

export const topologies = ['chain', 'star', 'ring', 'mesh', 'rings'] as const;
export type Topology = (typeof topologies)[number];

/**
 * The links of the brokers `a`, `b` and so on. For each broker, the letters of the earlier brokers to which it opens a
 * link.
 */
const links: Readonly<Record<Topology, readonly string[]>> = {
  chain: ['', 'a', 'b', 'a', 'd'],
  star: ['', 'a', 'a', 'a', 'a', 'a', 'a', 'a'],
  ring: ['', 'a', 'b', 'c', 'ad'],
  mesh: ['', 'a', 'ab', 'abc', 'abcd'],
  // Two rings that share the broker `a`.
  rings: ['', 'a', 'ab', 'a', 'ad'],
};

/** These two linked brokers have three nodes, and lose their masters. The last broker is killed as a whole. */
const replicated = ['a', 'b'];
const queue = { destination: '/queue/trial', channel: 'queue' };
const topic = { destination: '/topic/trial', channel: 'copies' };
const requests = { destination: '/queue/requests', channel: 'replies' };

export interface NetworkOptions {
  readonly topology: Topology;
  /** About this many messages go to a queue, and as many to a topic. */
  readonly messages: number;
  readonly kills: number;
  readonly cuts: number;
  /** How often the queue's only consumer moves to the next broker. 0: each broker has its own consumer. */
  readonly moves: number;
  readonly seed: number;
}

/** Clients of every broker send to a queue and a topic, and consume both. One sends requests to a distant broker. */
async function addClients(clients: Clients, { topology, moves }: NetworkOptions): Promise<void> {
  const { places } = clients.context;
  const subscribers = new Map<string, Consumer>();
  const contexts = places.map((place) => clients.at(place, place !== places.at(-1)));
  for (const [i, context] of contexts.entries()) {
    const { node } = places[i]!;
    if (moves === 0) clients.consume({ name: `${node}.consumer`, ...queue }, context);
    const subscribe = (name: string, kind: { isDurable: true } | { ack: 'auto' }): void =>
      void subscribers.set(name, clients.consume({ name, ...topic, ...kind, getsCopies: true }, context));
    subscribe(`${node}.durable`, { isDurable: true });
    // A plain subscriber of a broker that is killed misses messages.
    if (context.stays === true) subscribe(`${node}.plain`, { ack: 'auto' });
  }
  const steady = contexts.slice(replicated.length, -1);
  const responder: Connection = new Connection(steady[0]!, 'responder', 0, {
    begin: () => responder.say(`SUBSCRIBE\nid:0\ndestination:${requests.destination}\nack:client-individual\n\n\0`),
    hear: ({ headers, body }) =>
      responder.say(`SEND\ndestination:${headers['reply-to']}\n\n${body.toString()}\0ACK\nid:${headers['ack']}\n\n\0`),
  });
  clients.add(responder);
  clients.expect(requests);
  await clients.probe(topic.destination, [...subscribers.values()]);

  const plan = { paceMs: 0, isUnique: true };
  const hasSingleRoutes = links[topology].join('').length < places.length;
  const names = [...subscribers.keys()];
  for (const [i, context] of contexts.entries()) {
    const { node } = places[i]!;
    // A message that moves on from a broker whose consumer is busy or has left arrives after later ones.
    clients.produce({ name: `${node}.queue`, ...queue, ...plan, isUnordered: true }, context);
    // Messages on different routes overtake each other.
    const unorderedFor = hasSingleRoutes ? [] : names.filter((name) => !name.startsWith(`${node}.`));
    clients.produce({ name: `${node}.topic`, ...topic, ...plan, subscribers: names, unorderedFor }, context);
  }
  const asking = { ...requests, ...plan, isUnordered: !hasSingleRoutes, replyTo: '/temp-queue/replies' };
  clients.produce({ name: 'requester', ...asking }, steady.at(-1));
}

/** The faults of a network. At each fault, every producer sends `share` messages. */
class NetworkFaults {
  readonly #system: NetworkSystem;
  readonly #run: Run;
  readonly #random: SimRandom;
  readonly #share: number;
  #moving: Consumer | null = null;
  #moves = 0;

  constructor(system: NetworkSystem, run: Run, random: SimRandom, share: number) {
    [this.#system, this.#run, this.#random, this.#share] = [system, run, random, share];
  }

  /** Kills the master of one broker, the masters on both sides of a link, or a broker with a single node. */
  async kill(): Promise<void> {
    const { network } = this.#system;
    const names = this.#random.pick([replicated, ...[...replicated, network.names.at(-1)!].map((name) => [name])]);
    const clusters = names.map((name) => network.broker(name));
    const nodes = await Promise.all(clusters.map(async (cluster) => this.#chooseVictim(cluster)));
    const what = `SIGKILL of ${names.map((name, i) => `${name}/${nodes[i]!.id}`).join(' and ')}`;
    const strike = async (): Promise<unknown> => Promise.all(clusters.map(async (one, i) => one.kill(nodes[i]!)));
    await this.#run.fault('kill', what, strike, this.#share);
    for (const [i, cluster] of clusters.entries()) {
      if (cluster.nodes.length > 1) await cluster.settled();
      cluster.revive(nodes[i]!);
    }
    for (const cluster of clusters) await cluster.settled();
  }

  /** Drops the confirmations on a link until a message is in transfer, and then cuts it until it is down. */
  async cut(): Promise<void> {
    const { network, places } = this.#system;
    const [key, line] = this.#random.pick([...network.linkProxies]);
    const [from = '', to] = key.split('>');
    const view = async () => (await network.links(from)).find(({ name }) => name === to);
    const hasMessage = async (): Promise<boolean> => {
      line.mute('far');
      const link = await view();
      return link?.state === 'open' && link.bound > 0;
    };
    const strike = async (): Promise<void> => {
      const place = places.find(({ node }) => node === from)!;
      await this.#run.clients.probeUntil(place, topic.destination, hasMessage);
      line.cut();
      await until(`the link ${key} to be down`, async () => (await view())?.state !== 'open');
      line.heal();
    };
    await network.linked(from);
    await this.#run.fault('cut', `cut of the link ${key}`, strike, this.#share);
  }

  /** Moves the queue's consumer to the next broker, every second time without DISCONNECT, and waits for a message there. */
  async move(): Promise<void> {
    const strike = async (): Promise<void> => {
      if (this.#moves++ % 2 === 0) await this.#moving!.disconnect();
      else this.#moving!.quit();
    };
    await this.#run.fault('move', `the consumer leaves ${this.#place.node}`, strike, this.#share);
    const consumer = this.placeConsumer();
    this.#run.clients.send(1);
    await until('a message at the moving consumer', () => consumer.deliveries > 0);
  }

  placeConsumer(): Consumer {
    const { clients } = this.#run;
    this.#moving = clients.consume({ name: `moving.${this.#moves}`, ...queue, keeps: 5 }, clients.at(this.#place));
    return this.#moving;
  }

  get #place(): Place {
    return this.#system.places[this.#moves % this.#system.places.length]!;
  }

  /** Returns the master, after a transfer away from the node with the clients. */
  async #chooseVictim(cluster: ProcessCluster): Promise<ProcessNode> {
    const master = await cluster.settled();
    if (cluster.nodes.length === 1 || master !== cluster.nodes.at(-1)) return master;
    await lead(cluster, cluster.nodes[0]!);
    return cluster.nodes[0]!;
  }
}

/** A network under load, with kills, cuts and moves in the order of the seed. */
export function faultyNetwork(options: NetworkOptions): Scenario<NetworkSystem> {
  const { topology, messages, kills, cuts, moves, seed } = options;
  const plan = links[topology].map((far, i): BrokerPlan => {
    const name = String.fromCodePoint('a'.codePointAt(0)! + i);
    return { name, links: Array.from(far), nodes: replicated.includes(name) ? 3 : 1 };
  });
  const inject = async (system: NetworkSystem, run: Run): Promise<void> => {
    const random = new SimRandom(seed);
    const kinds = (Object.entries({ kill: kills, cut: cuts, move: moves }) as ['kill' | 'cut' | 'move', number][])
      .flatMap(([kind, count]) => Array.from({ length: count }, () => ({ kind, place: random.fraction() })))
      .sort((one, other) => one.place - other.place);
    const share = Math.max(2, Math.floor(messages / plan.length / (kinds.length + 1)));
    const faults = new NetworkFaults(system, run, random, share);
    if (moves > 0) faults.placeConsumer();
    for (const { kind } of kinds) await faults[kind]();
    run.clients.send(share);
  };
  return {
    name: `network: ${topology}`,
    start: async () => startNetwork(plan),
    acts: (system) => [
      { workload: async (clients) => addClients(clients, options), faults: async (run) => inject(system, run) },
    ],
  };
}
