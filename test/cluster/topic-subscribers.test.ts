import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const paceMs = isShortRun ? 50 : 20;

/** A subscriber and a producer at one node. The producer asks for a receipt for every second message. */
class NodeClients {
  readonly node: ProcessNode;
  readonly #subscriber: RawClient;
  readonly #producer: RawClient;
  #timer: NodeJS.Timeout | undefined;
  sent = 0;

  constructor(node: ProcessNode, subscriber: RawClient, producer: RawClient) {
    [this.node, this.#subscriber, this.#producer] = [node, subscriber, producer];
  }

  static async open(node: ProcessNode): Promise<NodeClients> {
    const subscriber = await RawClient.connected(node.stompPort);
    subscriber.say('SUBSCRIBE\nid:0\ndestination:/topic/news.*\nreceipt:subscribed\n\n\0');
    await subscriber.receipt('subscribed');
    return new NodeClients(node, subscriber, await RawClient.connected(node.stompPort));
  }

  get receipts(): number {
    return this.#producer.count('RECEIPT');
  }

  start(): void {
    const send = (headers: string): void =>
      this.#producer.say(`SEND\ndestination:/topic/news.${this.node.id}\n${headers}\n${this.sent++}\0`);
    // oxlint-disable-next-line no-restricted-globals -- paces the load
    this.#timer = setInterval(() => {
      send('');
      send(`receipt:${this.sent}\n`);
    }, paceMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Resolves with the numbers that arrived from the producer at that node, when the last of `count` has. */
  async receivedFrom(node: ProcessNode, count: number): Promise<readonly number[]> {
    const isOfProducer = ({ headers }: RawClient['frames'][number]): boolean =>
      headers['destination'] === `/topic/news.${node.id}`;
    await this.#subscriber.frameWhere(`the last message of ${node.id}`, (frame) => {
      return isOfProducer(frame) && Number(frame.body.toString()) === count - 1;
    });
    return this.#subscriber.frames.filter(isOfProducer).map(({ body }) => Number(body.toString()));
  }

  close(): void {
    this.stop();
    this.#subscriber.drop();
    this.#producer.drop();
  }
}

t.test('plain subscribers get every message once and in order, whatever happens to other nodes', async (t) => {
  const cluster = await ProcessCluster.start({
    wired: true,
    config: 'cluster: { masterWait: 10m }\nlimits: { sendWait: 10m }',
  });
  let clients: readonly NodeClients[] = [];
  t.teardown(async () => {
    for (const client of clients) client.close();
    await cluster.stop(!t.passing());
  });
  await cluster.settled();
  clients = await Promise.all(cluster.nodes.map(async (node) => NodeClients.open(node)));
  for (const client of clients) client.start();
  const progress = async (except?: ProcessNode): Promise<void> => {
    const goals = clients.filter(({ node }) => node !== except).map((one) => [one, one.sent / 2 + 10] as const);
    await until('more receipts', () => goals.every(([{ receipts }, goal]) => receipts >= goal));
  };
  const slaveOf = (master: ProcessNode): ProcessNode => cluster.nodes.find((node) => node !== master)!;
  const isolate = async (victim: ProcessNode): Promise<void> => {
    for (const { id } of cluster.nodes.filter((node) => node !== victim)) {
      cluster.wires!.cut(victim.id, id);
      cluster.wires!.cut(id, victim.id);
    }
    await progress(victim);
    await until('the node to lose its master', async () => (await cluster.status(victim))?.role === 'candidate');
    cluster.wires!.healAll();
  };
  const suspend = async (victim: ProcessNode): Promise<void> => {
    cluster.signal(victim, 'SIGSTOP');
    await progress(victim).finally(() => cluster.signal(victim, 'SIGCONT'));
  };
  const faults: readonly ((master: ProcessNode) => Promise<unknown>)[] = [
    async (master) => isolate(slaveOf(master)),
    async (master) => suspend(slaveOf(master)),
    async (master) => lockstep('transfer', slaveOf(master).id, '--admin', `127.0.0.1:${master.adminPort}`),
    suspend,
    isolate,
  ];
  for (const fault of faults) {
    await fault(await cluster.settled());
    await progress();
  }
  const master = await cluster.settled();
  await cluster.kill(master);
  await progress(master);
  for (const client of clients) client.stop();
  const survivors = clients.filter(({ node }) => node !== master);
  for (const subscriber of survivors) {
    for (const producer of clients) {
      const confirmed = survivors.includes(producer) ? producer.sent : 2 * producer.receipts;
      const received = await subscriber.receivedFrom(producer.node, confirmed);
      const wrongAt = received.findIndex((number, i) => number !== i);
      t.equal(wrongAt, -1, `${subscriber.node.id} got all ${confirmed} messages of ${producer.node.id}`);
    }
  }
});
