// Two linked brokers lose their state in every order, on machines whose clocks go back each time.
import { silentLogger } from '@lockstep/kernel';
import type { BrokerId } from '@lockstep/kernel';
import { createRecoveryMachine } from '@lockstep/node';
import type { BrokerNode, BrokerNodeOptions } from '@lockstep/node';
import { skipLostEntries, takeOver } from '@lockstep/raft-log/offline';
import { isShortRun, SimWorld } from '@lockstep/testkit';
import type { SimDevice, SimHost, SimProcess } from '@lockstep/testkit';
import t from 'tap';

import { linkPort, settingsOf } from '../networks/sim-broker.ts';
import { SimCluster } from '../sim-cluster.ts';
import { ScriptedClient, scenario } from './scripted-cluster.ts';

type Side = 'a' | 'b';
type Loss = 'restore' | 'repair' | 'fresh start';

const sides = ['a', 'b'] as const;
const brokers = new Map(sides.map((side) => [side, { ...scenario, nodes: [side] }]));
/**
 * The clocks go back by this much, so that the second restore of a backup chooses a lower incarnation than the first.
 */
const clockStepMs = -1_100_000;

/** Two single-node brokers. `a` has a link to `b`. */
class Pair {
  readonly #world = new SimWorld('restored links');
  readonly #link: ReturnType<typeof settingsOf>;
  readonly #clusters = new Map<Side, SimCluster>();
  readonly #backups = new Map<Side, SimDevice>();
  #rounds = 0;

  private constructor(duplex: boolean) {
    const plan = { name: 'l', from: 'a', to: 'b', duplex, include: [], inFlightMax: 10, preferLocal: true };
    this.#link = settingsOf(plan, { brokers });
  }

  /** Both brokers have a backup, and have exchanged messages before and after it. */
  static async start(duplex: boolean): Promise<Pair> {
    const pair = new Pair(duplex);
    for (const side of sides) pair.#start(side);
    await pair.exchange();
    for (const side of sides) pair.#backups.set(side, pair.#host(side).device.crashClone(1));
    await pair.exchange();
    return pair;
  }

  node(side: Side): BrokerNode | null {
    return this.#clusters.get(side)!.nodes[0]!.node;
  }

  async lose(side: Side, loss: Loss): Promise<void> {
    const host = this.#stop(side);
    host.clock.jump(clockStepMs);
    if (loss === 'fresh start') host.replaceDisk();
    else if (loss === 'repair') {
      const losses = { isEndLost: true, records: new Set<number>() };
      await this.#runOffline(host, ({ disk, clock }) =>
        skipLostEntries({ disk, clock, log: silentLogger }, createRecoveryMachine(clock, losses)),
      );
    } else {
      host.replaceDisk(this.#backups.get(side)!.crashClone(1));
      await this.#recover(host);
    }
    this.#start(side);
  }

  startOldCopy(side: Side): void {
    this.#stop(side).replaceDisk(this.#backups.get(side)!.crashClone(1));
    this.#start(side);
  }

  async recover(side: Side): Promise<void> {
    await this.#recover(this.#stop(side));
    this.#start(side);
  }

  changeNetworkTtl(networkTtl: number): void {
    this.node('a')!.services.nodeLinks.reload([{ ...this.#link, networkTtl }]);
  }

  /**
   * In each direction of the link, a subscription begins, gets a message of a topic and one of a queue, and ends.
   * @throws Error if the other broker misses one of these steps
   */
  async exchange(): Promise<void> {
    await this.#exchange('a', 'b');
    if (this.#link.duplex) await this.#exchange('b', 'a');
  }

  /**
   * Restores `a` to a state in which it keeps a topic message for `b`. `b` has already had that message, and is
   * restored too.
   */
  async repeatTopicMessage(): Promise<string | undefined> {
    const clients = this.#world.host('clients');
    let process = clients.start();
    const { links, queues } = this.node('a')!.broker.replica.state;
    const subscribe = async (): Promise<ScriptedClient> => {
      clients.kill(process);
      const consumer = await this.#connect((process = clients.start()), 'b');
      consumer.send('SUBSCRIBE', { id: '1', destination: '/queue/Consumer.x.VirtualTopic.t', ack: 'client' });
      return consumer;
    };
    await subscribe();
    await this.until('the subscription', () => links.interests.get('/topic/VirtualTopic.t', 'b') !== undefined);
    this.#backups.set('b', this.#host('b').device.crashClone(1));
    this.#stop('b');
    const producer = await this.#connect(process, 'a');
    producer.send('SEND', { destination: '/topic/VirtualTopic.t', persistent: 'true' }, 'kept');
    await this.until('the stored message', () => (queues.get('/forward/b')?.list.length ?? 0) > 0);
    this.#backups.set('a', this.#host('a').device.crashClone(1));
    this.#start('b');
    const first = await subscribe();
    await this.until('the first delivery', () => first.bodies.includes('kept'));
    for (const side of sides) this.#stop(side);
    for (const side of sides) {
      this.#host(side).replaceDisk(this.#backups.get(side)!.crashClone(1));
      await this.#recover(this.#host(side));
    }
    this.#start('b');
    const second = await subscribe();
    this.#start('a');
    await this.until('the second delivery', () => second.bodies.includes('kept'));
    return second.messages.at(-1)!.header('redelivered');
  }

  async until(what: string, isReached: () => boolean): Promise<void> {
    const failure = (): Error | undefined =>
      [...this.#clusters.values()].find((one) => one.failure)?.failure ?? undefined;
    const hasEnded = await this.#world.simulation.runUntil(() => failure() !== undefined || isReached(), 60_000);
    if (!hasEnded || failure() !== undefined) throw failure() ?? new Error(`waiting in vain for ${what}`);
  }

  async #exchange(from: Side, to: Side): Promise<void> {
    const body = `round ${++this.#rounds}`;
    const destinations = ['/topic/t', '/queue/q'];
    const process = this.#world.host('clients').start();
    const [producer, consumer] = [await this.#connect(process, from), await this.#connect(process, to)];
    const interest = () => this.node(from)!.broker.replica.state.links.interests.get('/topic/t', to);
    for (const destination of destinations) consumer.send('SUBSCRIBE', { id: destination, destination });
    await this.until(`the subscription of ${body}`, () => {
      const { incarnation } = this.node(to)!.broker.replica.state.links.self;
      return interest()?.since[0] === incarnation;
    });
    for (const destination of destinations) producer.send('SEND', { destination }, body);
    const received = () => consumer.bodies.filter((one) => one === body).length;
    await this.until(`the messages of ${body}`, () => received() === destinations.length);
    for (const id of destinations) consumer.send('UNSUBSCRIBE', { id });
    await this.until(`the end of the subscription of ${body}`, () => interest() === undefined);
    if (received() > destinations.length) throw new Error(`a message of ${body} has come twice`);
    process.host.kill(process);
  }

  async #connect(process: SimProcess, side: Side): Promise<ScriptedClient> {
    const cluster = this.#clusters.get(side)!;
    const client = new ScriptedClient(process, cluster, cluster.nodes[0]!);
    await this.until('CONNECTED', () => client.connections > 0);
    return client;
  }

  #host(side: Side): SimHost {
    return this.#world.host(side);
  }

  #start(side: Side): void {
    const options = (plain: BrokerNodeOptions): BrokerNodeOptions => ({
      ...plain,
      broker: side as BrokerId,
      listeners: [...plain.listeners, { kind: 'stomp', listen: { host: side, port: linkPort }, advertise: null }],
      links: { settings: side === 'a' ? [this.#link] : [] },
    });
    const cluster = new SimCluster(this.#world, brokers.get(side)!, { options }, null);
    this.#clusters.set(side, cluster);
    cluster.start(cluster.nodes[0]!);
  }

  #stop(side: Side): SimHost {
    const cluster = this.#clusters.get(side)!;
    cluster.kill(cluster.nodes[0]!);
    return this.#host(side);
  }

  #recover(host: SimHost): Promise<void> {
    return this.#runOffline(host, ({ disk, clock, random }) =>
      takeOver({ disk, clock, random, log: silentLogger }, createRecoveryMachine(clock)),
    );
  }

  async #runOffline(host: SimHost, command: (process: SimProcess) => Promise<unknown>): Promise<void> {
    const process = host.start();
    await this.#world.simulation.run(() => command(process));
    host.kill(process);
  }
}

const losses = sides.flatMap((side) => (['restore', 'repair', 'fresh start'] as const).map((loss) => ({ side, loss })));

for (const duplex of [true, false]) {
  t.test(`a ${duplex ? 'duplex' : 'one-way'} link works after each loss of state`, async (t) => {
    for (const first of losses) {
      for (const second of losses) {
        if (isShortRun && (first.side !== second.side || first.loss !== 'restore' || second.loss === 'repair'))
          continue;
        const run = async (): Promise<void> => {
          const pair = await Pair.start(duplex);
          for (const { side, loss } of [first, second]) {
            await pair.lose(side, loss);
            await pair.exchange();
          }
        };
        await t.resolves(run(), `${first.loss} of ${first.side}, then ${second.loss} of ${second.side}`);
      }
    }
  });
}

t.test('a link refuses a broker on an old copy of its data, until it is recovered', async (t) => {
  for (const side of sides) {
    const pair = await Pair.start(false);
    pair.startOldCopy(side);
    const reason = (): string => pair.node('a')?.services.links.details[0]?.lastError?.reason ?? '';
    await pair.until('the refusal', () => reason().includes('run `lockstep restore DATA`'));
    await pair.recover(side);
    await t.resolves(pair.exchange(), side);
  }
});

t.test("a topic's message that comes again after a restore of both brokers is marked", async (t) => {
  t.equal(await (await Pair.start(false)).repeatTopicMessage(), 'true');
});

t.test('links work after a change of `networkTtl` has restarted them', async (t) => {
  const pair = await Pair.start(true);
  for (const networkTtl of [3, 4]) {
    pair.changeNetworkTtl(networkTtl);
    await t.resolves(pair.exchange());
  }
});
