import type { Frame } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { drawScenario } from './scenario.ts';
import { bodyText, SimClient } from './sim-client.ts';
import { SimCluster } from './sim-cluster.ts';

const queue = '/queue/q';
const waitMs = 20_000;

type Headers = readonly (readonly [string, string])[];

/** A client of one node, which collects all frames that it receives. */
class TestClient {
  readonly #world: SimWorld;
  readonly #client: SimClient;
  readonly frames: Frame[] = [];
  #connected = false;
  #receipts = 0;

  constructor(world: SimWorld, name: string, node: string) {
    this.#world = world;
    const process = world.host(name).start();
    this.#client = new SimClient(name, process, [{ host: node, port: 61613 }], {
      connected: () => (this.#connected = true),
      frame: (_, frame) => this.frames.push(frame),
      disconnected: () => (this.#connected = false),
    });
  }

  /** Resolves when the frame has its receipt. */
  async request(
    command: 'SEND' | 'SUBSCRIBE' | 'UNSUBSCRIBE' | 'ACK' | 'NACK',
    headers: Headers,
    body?: string,
  ): Promise<void> {
    const { simulation } = this.#world;
    await simulation.runUntil(() => this.#connected, waitMs);
    const receipt = `r${++this.#receipts}`;
    this.#client.send(command, [...headers, ['receipt', receipt]], body);
    const isAnswered = (): boolean => this.frames.some((frame) => frame.header('receipt-id') === receipt);
    if (!(await simulation.runUntil(isAnswered, waitMs)))
      throw new Error(`${command} has no receipt: ${this.frames.map((frame) => frame.header('message')).join()}`);
  }

  async send(body: string, ...more: Headers): Promise<void> {
    await this.request('SEND', [['destination', queue], ...more], body);
  }

  /** Resolves with the messages received since the last call, as soon as there are `count`. */
  async messages(count: number): Promise<readonly Frame[]> {
    const all = (): Frame[] => this.frames.filter(({ command }) => command === 'MESSAGE');
    await this.#world.simulation.runUntil(() => all().length >= count, waitMs);
    const messages = all();
    this.frames.length = 0;
    return messages;
  }
}

const transient = ['persistent', 'false'] as const;

function texts(messages: readonly Frame[]): readonly string[] {
  return messages.map((frame) =>
    frame.header('redelivered') === 'true' ? `${bodyText(frame)} again` : bodyText(frame),
  );
}

for (const logStart of [0, 2 ** 33 - 10, 2 ** 52 - 2 ** 20]) {
  t.test(
    `a cluster whose log starts at ${logStart} serves messages with persistent:false like all others`,
    async (t) => {
      const world = new SimWorld(7);
      const { simulation } = world;
      const drawn = drawScenario(simulation.random.fork('scenario'), 3);
      const scenario = { ...drawn, spares: [], old: [], witnesses: [], logStart };
      const cluster = new SimCluster(world, scenario, {}, null);
      for (const node of cluster.nodes) cluster.start(node);
      // At least one of two nodes is a slave.
      const [sender, consumer] = [new TestClient(world, 'sender', 'n1'), new TestClient(world, 'taker', 'n2')];

      await sender.send('1');
      await sender.send('2', transient);
      await sender.send('3');
      await sender.send('4', transient);
      await sender.send('short', transient, ['ttl', '100']);
      await sender.send('urgent', transient, ['priority', '9']);
      t.ok(cluster.leader!.node!.applied > logStart);
      await simulation.runUntil(simulation.nowMs + 3000);
      await consumer.request('SUBSCRIBE', [
        ['id', 's'],
        ['destination', queue],
        ['ack', 'client-individual'],
      ]);
      const first = await consumer.messages(5);
      t.same(texts(first), ['urgent', '1', '2', '3', '4']);

      await consumer.request('NACK', [['id', first[2]!.header('ack')!]]);
      const [redelivered] = await consumer.messages(1);
      t.same(texts([redelivered!]), ['2 again']);
      for (const frame of [...first.filter((_, i) => i !== 2), redelivered!])
        await consumer.request('ACK', [['id', frame.header('ack')!]]);
      await consumer.request('UNSUBSCRIBE', [['id', 's']]);
      t.equal((await consumer.messages(0)).length, 0);

      await sender.send('5', transient);
      await sender.send('6');
      const purged = await simulation.run(() =>
        cluster.leader!.node!.services.queueAdmin.carryOut({ type: 'purge', queue }),
      );
      t.same(purged, { done: true, messages: 2 });
      t.equal(cluster.failure, null);
    },
  );
}
