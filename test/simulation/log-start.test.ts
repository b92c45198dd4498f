import type { ClientCommand, Frame } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { drawScenario } from './scenario.ts';
import { ScriptedClient } from './scenarios/scripted-cluster.ts';
import { bodyText } from './sim-client.ts';
import { SimCluster } from './sim-cluster.ts';

const queue = '/queue/q';
const waitMs = 20_000;

type Headers = Readonly<Record<string, string>>;

let receipts = 0;

/** Resolves when the frame has its receipt. */
async function request(
  { simulation }: SimWorld,
  client: ScriptedClient,
  command: ClientCommand,
  headers: Headers,
  body?: string,
): Promise<void> {
  await simulation.runUntil(() => client.connections > 0, waitMs);
  const receipt = `r${++receipts}`;
  client.send(command, { ...headers, receipt }, body);
  if (!(await simulation.runUntil(() => client.hasReceipt(receipt), waitMs)))
    throw new Error(`${command} has no receipt: ${client.error ?? 'there is no ERROR'}`);
}

/** Resolves with the messages received since the last call, as soon as there are `count`. */
async function takeMessages(
  { simulation }: SimWorld,
  client: ScriptedClient,
  count: number,
): Promise<readonly Frame[]> {
  await simulation.runUntil(() => client.messages.length >= count, waitMs);
  const { messages } = client;
  client.frames.length = 0;
  return messages;
}

const transient = { persistent: 'false' };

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
      const sender = new ScriptedClient(world.host('sender').start(), cluster, cluster.nodes[0]!);
      const consumer = new ScriptedClient(world.host('taker').start(), cluster, cluster.nodes[1]!);
      const send = (body: string, headers: Headers = {}): Promise<void> =>
        request(world, sender, 'SEND', { destination: queue, ...headers }, body);

      await send('1');
      await send('2', transient);
      await send('3');
      await send('4', transient);
      await send('short', { ...transient, ttl: '100' });
      await send('urgent', { ...transient, priority: '9' });
      t.ok(cluster.leader!.node!.applied > logStart);
      await simulation.runUntil(simulation.nowMs + 3000);
      await request(world, consumer, 'SUBSCRIBE', { id: 's', destination: queue, ack: 'client-individual' });
      const first = await takeMessages(world, consumer, 5);
      t.same(texts(first), ['urgent', '1', '2', '3', '4']);

      await request(world, consumer, 'NACK', { id: first[2]!.header('ack')! });
      const [redelivered] = await takeMessages(world, consumer, 1);
      t.same(texts([redelivered!]), ['2 again']);
      for (const frame of [...first.filter((_, i) => i !== 2), redelivered!])
        await request(world, consumer, 'ACK', { id: frame.header('ack')! });
      await request(world, consumer, 'UNSUBSCRIBE', { id: 's' });
      t.equal((await takeMessages(world, consumer, 0)).length, 0);

      await send('5', transient);
      await send('6');
      const purged = await simulation.run(() =>
        cluster.leader!.node!.services.queueAdmin.carryOut({ type: 'purge', queue }),
      );
      t.same(purged, { done: true, messages: 2 });
      t.equal(cluster.failure, null);
    },
  );
}
