/** A hub's master falls silent, and its link begins before the lease of that node has ended (ADR 0058). */
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';
import t from 'tap';

import { EventCounter } from '../event-counter.ts';
import { LinkWatch } from '../networks/link-watch.ts';
import { drawNetwork } from '../networks/network-scenario.ts';
import { SimBroker } from '../networks/sim-broker.ts';
import { stepper } from '../run-seed.ts';
import type { SimNode } from '../sim-cluster.ts';
import { makeSteady } from '../steady/steady-scenario.ts';
import { scenario as scripted, ScriptedClient } from './scripted-cluster.ts';
import { SteadyWorker } from './steady-worker.ts';

t.setTimeout(600_000);

type Headers = Readonly<Record<string, string>>;

/** The lease is longer than the time for which a broker waits for a link that is down. */
const leaseMs = 14_000;
const queue = { destination: '/queue/jobs' };

/** A hub of three nodes, and a branch whose link reaches it through a slave. The branch has the producer. */
class HubAndBranch {
  readonly #world = new SimWorld('lost node');
  readonly #clients: SimProcess = this.#world.host('clients').start();
  readonly #links = [
    { name: 'l', from: 'branch', to: 'hub', duplex: true, include: [], inFlightMax: 100, preferLocal: true },
  ];
  readonly #watch = new LinkWatch(this.#links, new EventCounter(), null);
  readonly #hub = this.#startBroker('hub', ['h1', 'h2', 'h3']);
  #branch!: SimBroker;
  #producer!: ScriptedClient;
  master!: SimNode;
  slave!: SimNode;

  static async start(): Promise<HubAndBranch> {
    const network = new HubAndBranch();
    await network.#link();
    return network;
  }

  async #link(): Promise<void> {
    makeSteady(this.#world, ['h1', 'h2', 'h3', 'b1', 'clients']);
    await stepper(this.#hub)(() => (this.#hub.master === null ? 'the hub has no master' : null), 20_000);
    this.master = this.#hub.cluster.leader!;
    this.slave = this.#hub.cluster.nodes.find((node) => node !== this.master)!;
    this.#branch = this.#startBroker('branch', [this.slave.name]);
    this.#producer = new ScriptedClient(this.#clients, this.#branch.cluster, this.#branch.cluster.nodes[0]!);
    await this.pass(3000);
  }

  #startBroker(id: string, nodesOfHub: readonly string[]): SimBroker {
    const patience = { leaseMs, masterWaitMs: 60_000 };
    const brokers = new Map([
      ['hub', { ...scripted, nodes: nodesOfHub, patience }],
      ['branch', { ...scripted, nodes: ['b1'], patience }],
    ]);
    const scenario = { ...drawNetwork(this.#world.simulation.random, { shape: 'pair' }), brokers, links: this.#links };
    const broker = new SimBroker(id, { world: this.#world, scenario, watch: this.#watch, log: null });
    for (const node of broker.cluster.nodes)
      this.#world.simulation.schedule(0, 'start', null, () => broker.cluster.start(node));
    return broker;
  }

  async pass(ms: number): Promise<void> {
    let hasPassed = false;
    this.#world.simulation.schedule(ms, 'pass', null, () => (hasPassed = true));
    await stepper(this.#hub, this.#branch)(() => (hasPassed ? null : 'the time has not passed'), Infinity);
  }

  /** `node` null: at the branch. */
  async addWorker(node: SimNode | null, headers: Headers): Promise<SteadyWorker> {
    const { cluster } = node === null ? this.#branch : this.#hub;
    const worker = new SteadyWorker(this.#clients, cluster, node?.name ?? 'b1', headers);
    await this.pass(600);
    return worker;
  }

  send(headers: Headers, body: string): void {
    this.#producer.send('SEND', headers, body);
  }

  /** Cuts the hub's master off from the other members. Its clients stay connected. */
  cutMaster(): void {
    for (const { name } of this.#hub.cluster.nodes)
      if (name !== this.master.name) this.#world.wires.cut(this.master.name, name);
  }

  heal(): void {
    this.#world.wires.healAll();
  }
}

t.test('queues and topics cross the link within three seconds', async (t) => {
  const network = await HubAndBranch.start();
  await network.addWorker(network.master, queue);
  const worker = await network.addWorker(network.slave, queue);
  const subscriber = await network.addWorker(network.slave, { destination: '/topic/news' });
  network.master.process!.pause();
  network.send(queue, 'job');
  network.send({ destination: '/topic/news' }, 'news');
  await network.pass(3000);
  t.same([worker.bodies, subscriber.bodies], [['job'], ['news']]);
});

for (const [name, ofSlave] of [
  ['no other consumer', null],
  ['a consumer of other messages', { ...queue, selector: "kind = 'other'" }],
  ['a pattern for other messages', { destination: '/queue/>', selector: "kind = 'other'" }],
  ['a consumer like it', queue],
] as const) {
  t.test(`a group stays with the lost node's consumer, beside ${name} at the hub`, async (t) => {
    const network = await HubAndBranch.start();
    const grouped = { ...queue, JMSXGroupID: 'g' };
    const owner = await network.addWorker(network.master, queue);
    network.send(grouped, '1');
    await network.pass(500);
    const others = [await network.addWorker(null, queue)];
    if (ofSlave !== null) others.push(await network.addWorker(network.slave, ofSlave));
    network.cutMaster();
    await network.pass(3000);
    network.send(grouped, '2');
    await network.pass(leaseMs - 4000);
    t.same([owner.bodies, others.flatMap(({ bodies }) => bodies)], [['1'], []]);
    await network.pass(5000);
    t.same(
      others.flatMap(({ bodies }) => bodies),
      ['2'],
      'another consumer gets the group after the lease',
    );
  });
}

t.test("the lost node's exclusive consumer keeps its queue and its rank", async (t) => {
  const network = await HubAndBranch.start();
  const exclusive = { ...queue, 'activemq.exclusive': 'true' };
  const owner = await network.addWorker(network.master, exclusive);
  const others = [await network.addWorker(null, exclusive), await network.addWorker(network.slave, queue)];
  network.cutMaster();
  await network.pass(3000);
  network.send(queue, '1');
  await network.pass(leaseMs - 5000);
  network.heal();
  await network.pass(3000);
  network.send(queue, '2');
  await network.pass(1000);
  t.same([owner.bodies, others.flatMap(({ bodies }) => bodies)], [['1', '2'], []]);
});

t.test("a healthy node's exclusive consumer keeps its queue through the lease", async (t) => {
  const network = await HubAndBranch.start();
  const owner = await network.addWorker(network.slave, { ...queue, 'activemq.exclusive': 'true' });
  const others = [await network.addWorker(null, queue), await network.addWorker(network.master, queue)];
  network.cutMaster();
  await network.pass(3000);
  network.send(queue, '1');
  await network.pass(leaseMs);
  t.same([owner.bodies, others.flatMap(({ bodies }) => bodies)], [['1'], []]);
});

t.test("the lost node's subscription does not end with the last other one", async (t) => {
  const network = await HubAndBranch.start();
  const topic = { destination: '/topic/news' };
  const staying = await network.addWorker(network.master, topic);
  const leaving = await network.addWorker(network.slave, topic);
  network.cutMaster();
  await network.pass(3000);
  leaving.client.stop();
  await network.pass(1000);
  network.send(topic, 'meanwhile');
  await network.pass(1000);
  network.heal();
  await network.pass(4000);
  t.same(staying.bodies, ['meanwhile']);
});
