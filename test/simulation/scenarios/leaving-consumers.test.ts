/** A consumer with `ack:auto` that leaves and does not read keeps only its messages in transit. */
import { encodeText } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import { Recorder } from '@lockstep/testkit';
import t from 'tap';

import type { SimNode } from '../sim-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

type Headers = Readonly<Record<string, string>>;

interface Variant {
  readonly subscribe: Headers;
  readonly send: Headers;
  readonly goodbye?: string;
  /** The next consumer gets no messages until the leaving consumer has handed over its own. */
  readonly isOrdered?: boolean;
}

const padding = 'x'.repeat(100_000);
/**
 * `earlier`: the messages before the goodbye, which are more than the connection's buffers hold. `total`: all messages.
 */
const [earlier, total] = [10, 12];
const unsubscribe = 'UNSUBSCRIBE\nid:0\n\n\0';

const plain: Variant = { subscribe: { destination: '/queue/plain' }, send: { destination: '/queue/plain' } };
const exclusive: Variant = {
  subscribe: { destination: '/queue/exclusive', 'activemq.exclusive': 'true' },
  send: { destination: '/queue/exclusive' },
  isOrdered: true,
};
const group: Variant = {
  subscribe: { destination: '/queue/group' },
  send: { destination: '/queue/group', JMSXGroupID: 'g' },
  isOrdered: true,
};
const pattern: Variant = { subscribe: { destination: '/queue/p.>' }, send: { destination: '/queue/p.a' } };
const variants: Readonly<Record<string, Variant>> = {
  'DISCONNECT at the master': plain,
  UNSUBSCRIBE: { subscribe: { destination: '/queue/u' }, send: { destination: '/queue/u' }, goodbye: unsubscribe },
  'an exclusive consumer': exclusive,
  'a message group': group,
  'a pattern': pattern,
  'a list': {
    subscribe: { destination: '/queue/l,/queue/m' },
    send: { destination: '/queue/l' },
    goodbye: unsubscribe,
  },
  'a durable subscription': {
    subscribe: { destination: '/topic/d', durable: 'true', 'auto-delete': 'false' },
    send: { destination: '/topic/d' },
  },
};

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}

/** A consumer that has left with a full connection, and the consumer that follows it. */
class Departure {
  readonly #sim: ScriptedCluster;
  readonly #variant: Variant;
  readonly #recorder = new Recorder();
  readonly #producer: ScriptedClient;
  readonly #successor: ScriptedClient;
  readonly leaver: Connection;
  #sent = 0;

  private constructor(sim: ScriptedCluster, variant: Variant, clients: [Connection, ScriptedClient, ScriptedClient]) {
    this.#sim = sim;
    this.#variant = variant;
    [this.leaver, this.#producer, this.#successor] = clients;
  }

  /** The other clients use the last slave. */
  static async start(sim: ScriptedCluster, node: SimNode, variant: Variant): Promise<Departure> {
    const { world, cluster, nodes } = sim;
    const address = cluster.addresses.find(({ host }) => host === node.name)!;
    const process = world.host(`leaver${world.simulation.nowMs}`).start();
    const leaver = await world.simulation.run(() => process.network.connect(address, 1000));
    const departure = new Departure(sim, variant, [leaver, await sim.connect(nodes[2]), await sim.connect(nodes[2])]);
    leaver.start(departure.#recorder);
    leaver.pause();
    const lines = Object.entries(variant.subscribe).map(([name, value]) => `${name}:${value}\n`);
    leaver.write(encodeText(`CONNECT\naccept-version:1.2\nhost:h\n\n\0SUBSCRIBE\nid:0\n${lines.join('')}\n\0`));
    await sim.pass(200);
    await departure.send(earlier);
    await sim.pass(200);
    return departure;
  }

  /** The numbers of the messages that the successor has got, and of those with `redelivered:true`. */
  get followed(): { readonly all: number[]; readonly marked: number[] } {
    const { messages } = this.#successor;
    const marked = messages.filter((frame) => frame.header('redelivered') === 'true');
    const [all, some] = [messages, marked].map((frames) => frames.map((frame) => Number(frame.header('n'))));
    return { all: all!, marked: some! };
  }

  async send(upTo: number): Promise<void> {
    const body = upTo > earlier ? '' : padding;
    const next = (): Headers => ({ ...this.#variant.send, n: String(this.#sent++) });
    while (this.#sent < upTo - 1) this.#producer.send('SEND', next(), body);
    await this.#sim.request(this.#producer, 'SEND', next(), body);
  }

  async leave(): Promise<void> {
    this.leaver.write(encodeText(this.#variant.goodbye ?? 'DISCONNECT\n\n\0'));
    await this.#sim.pass(200);
    this.#successor.send('SUBSCRIBE', { id: '0', ack: 'client-individual', ...this.#variant.subscribe });
    await this.#sim.pass(200);
  }

  /** Lets the leaving consumer read, and returns the numbers of its messages. */
  async readRest(): Promise<number[]> {
    this.leaver.resume();
    await this.#sim.pass(300);
    const text = Buffer.from(this.#recorder.received).toString();
    return [...text.matchAll(/\nn:(\d+)\n/g)].map(([, n]) => Number(n));
  }
}

t.test('other consumers get all messages that are not in transit', async (t) => {
  const sim = await ScriptedCluster.start();
  for (const [name, variant] of Object.entries(variants)) {
    const departure = await Departure.start(sim, sim.nodes[variant === plain ? 0 : 1], variant);
    await departure.leave();
    await departure.send(total);
    await sim.pass(200);
    if (variant.isOrdered === true) {
      t.same(departure.followed.all, [], `${name}: the successor waits for a moment`);
      await sim.pass(5000);
    }
    const { followed } = departure;
    const read = await departure.readRest();
    t.ok(read.length > 0 && read.length < earlier, `${name}: some messages were in transit`);
    t.same([...read, ...followed.all], range(0, total), `${name}: the others came meanwhile`);
    t.same(departure.followed, { all: followed.all, marked: [] }, `${name}: nothing comes twice or marked`);
  }
});

t.test('messages in transit return marked, and before later ones if the client closes soon', async (t) => {
  const sim = await ScriptedCluster.start();
  for (const [variant, closesAfterMs] of [
    [exclusive, 1000],
    [group, 1000],
    [
      { ...group, subscribe: { destination: '/queue/late' }, send: { ...group.send, destination: '/queue/late' } },
      6000,
    ],
  ] as const) {
    const departure = await Departure.start(sim, sim.nodes[1], variant);
    await departure.leave();
    await sim.pass(closesAfterMs);
    departure.leaver.destroy();
    await sim.pass(1000);
    const { all, marked } = departure.followed;
    const unmarked = range(marked.at(-1)! + 1, earlier);
    t.ok(marked.length > 0 && unmarked.length > 0);
    t.same(marked, range(marked[0]!, unmarked[0]!));
    t.same(all, closesAfterMs < 5000 ? [...marked, ...unmarked] : [...unmarked, ...marked]);
  }
});

t.test('a new master gives nothing to a consumer that left before or during the fail-over', async (t) => {
  for (const leavesFirst of [true, false]) {
    const sim = await ScriptedCluster.start();
    const [master, slave] = sim.nodes;
    const departures: Departure[] = [];
    for (const variant of [plain, exclusive, group, pattern])
      departures.push(await Departure.start(sim, slave, variant));
    if (!leavesFirst) sim.cluster.kill(master);
    for (const departure of departures) await departure.leave();
    if (leavesFirst) sim.cluster.kill(master);
    for (const departure of departures) await departure.send(total);
    await sim.pass(6000);
    for (const [departure, { all }] of departures.map((one) => [one, one.followed] as const)) {
      t.same([...(await departure.readRest()), ...all], range(0, total));
      t.same(departure.followed.all, all);
    }
  }
});
