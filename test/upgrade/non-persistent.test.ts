import t from 'tap';
import type { Test } from 'tap';

import { Network } from '../federation/network.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const bodies = Array.from({ length: 50 }, (_, i) => `${i}`);
let lastReceipt = 0;

async function request(client: RawClient, head: string, body = ''): Promise<void> {
  const id = `r${++lastReceipt}`;
  client.say(`${head}\nreceipt:${id}\n\n${body}\0`);
  await client.receipt(id);
}

async function connect(t: Test, port: number): Promise<RawClient> {
  const client = await RawClient.connected(port);
  t.teardown(() => client.drop());
  return client;
}

async function messages(client: RawClient, count: number): Promise<readonly RawFrame[]> {
  await until(`${count} messages`, () => client.count('MESSAGE') >= count);
  return client.frames.filter(({ command }) => command === 'MESSAGE');
}

/** Sends messages with `persistent:false`, returns one, and acknowledges all. Resolves with their MESSAGE frames. */
async function exchange(t: Test, from: number, to: number, queue: string): Promise<readonly RawFrame[]> {
  const [producer, consumer] = [await connect(t, from), await connect(t, to)];
  const subscribe = `SUBSCRIBE\ndestination:/queue/${queue}\nack:client-individual\nprefetch-count:100\nid:s`;
  const send = `SEND\ndestination:/queue/${queue}\npersistent:false`;
  await request(consumer, subscribe);
  for (const body of bodies) producer.say(`${send}\n\n${body}\0`);
  const first = await messages(consumer, bodies.length);
  await request(consumer, `NACK\nid:${first[0]!.headers['ack']}`);
  for (const { headers } of (await messages(consumer, bodies.length + 1)).slice(1))
    consumer.say(`ACK\nid:${headers['ack']}\n\n\0`);
  // Unacknowledged messages would come again before the last one.
  await request(consumer, 'UNSUBSCRIBE\nid:s');
  await request(consumer, subscribe);
  await request(producer, send, 'last');
  const all = await messages(consumer, bodies.length + 2);
  t.same(
    all.map(({ body, headers }) => `${body.toString()}${headers['redelivered'] === 'true' ? ' again' : ''}`),
    [...bodies, '0 again', 'last'],
    queue,
  );
  return all;
}

function checkNotPersistent(t: Test, frames: readonly RawFrame[]): void {
  t.notOk(
    frames.some(({ headers }) => headers['persistent'] === 'true'),
    'no MESSAGE has persistent:true',
  );
}

async function upgrade(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await cluster.kill(node, 'SIGTERM');
  node.launch = {};
  cluster.revive(node);
  await cluster.settled();
}

const launch = { build: await buildReleased(newestRelease) };

t.test(`non-persistent messages pass between nodes of ${newestRelease} and today’s, whichever is master`, async (t) => {
  const cluster = await ProcessCluster.start({ launch, config: JSON.stringify(patientSettings) });
  t.teardown(async () => cluster.stop(!t.passing()));
  const old = await cluster.settled();
  const today = cluster.nodes.find((node) => node !== old)!;
  await upgrade(cluster, today);
  for (const master of [old, today]) {
    await until(`${master.id} to be master`, async () => {
      const present = await cluster.settled();
      if (present !== master)
        await cluster.ask(present, '/api/v1/transfer', { method: 'POST', body: { to: master.id } });
      return present === master;
    });
    checkNotPersistent(t, await exchange(t, old.stompPort, today.stompPort, `to-today.${master.id}`));
    await exchange(t, today.stompPort, old.stompPort, `to-old.${master.id}`);
  }
});

t.test(`non-persistent messages pass a link between a broker of ${newestRelease} and today’s`, async (t) => {
  const network = await Network.start([
    { name: 'old', launch, settings: patientSettings },
    { name: 'today', links: ['old'], settings: patientSettings },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  checkNotPersistent(t, await exchange(t, network.port('old'), network.port('today'), 'to-today'));
  await exchange(t, network.port('today'), network.port('old'), 'to-old');
});
