/** Tests `@lockstep/client` during fail-overs, in the secured set-up. */
import t from 'tap';

import { connect } from '@lockstep/client';
import type { ReceivedMessage, StompClient } from '@lockstep/client';
import { isShortRun } from '@lockstep/testkit';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { clientLogin } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';

const count = 10_000;
const transactions = isShortRun ? 200 : 1000;
const last = 'last';

const cluster = await ProcessCluster.start({ secured: true });
t.teardown(async () => cluster.stop(!t.passing()));

/** Connects to `node`, and to the others when it is down. */
async function connectTo(node: ProcessNode, onDisconnected: () => void = () => {}): Promise<StompClient> {
  const nodes = [node, ...cluster.nodes.filter((other) => other !== node)];
  const addresses = nodes.map((one) => cluster.uriOf(one));
  return connect(`failover:(${addresses.join(',')})?randomize=false`, {
    ...clientLogin,
    tls: { ca: cluster.ca! },
    onDisconnected,
  });
}

/**
 * Yields 1 to `count`, and kills the node in between. The moment of the kill depends on an answer of another node. If
 * it were in step with the sends, the node would never die between storing a message and confirming it.
 */
async function* countWhileKilling(node: ProcessNode): AsyncGenerator<string> {
  const other = cluster.nodes.find((one) => one !== node)!;
  let killed: Promise<void> | undefined;
  for (let i = 1; i <= count; i++) {
    if (i === count / 2) killed = cluster.status(other).then(async () => cluster.kill(node));
    if (i === (count * 3) / 4) await killed;
    yield String(i);
  }
}

/** Reads a queue up to the message `last`. */
async function readAll(client: StompClient, queue: string): Promise<string[]> {
  const received: string[] = [];
  for await (const message of await client.subscribe(queue, { ack: 'client', prefetch: 1000 })) {
    received.push(message.text());
    const isLast = message.text() === last;
    if (isLast || received.length % 500 === 0) await message.ack();
    if (isLast) break;
  }
  return received;
}

const numbered = (length: number): string[] => Array.from({ length }, (_, i) => String(i + 1));

t.test('SIGKILL of the master during 10,000 sends loses, duplicates and reorders no message', async (t) => {
  const master = await cluster.settled();
  let losses = 0;
  const client = await connectTo(master, () => losses++);
  t.equal(await client.sendAll('/queue/numbers', countWhileKilling(master)), count);
  t.ok(losses > 0, 'the client has lost its connection');
  await client.send('/queue/numbers', last);
  t.same(await readAll(client, '/queue/numbers'), [...numbered(count), last]);
  await client.close();
  cluster.revive(master);
});

t.test('SIGKILL of the master during transactions loses and duplicates no reply', async (t) => {
  const master = await cluster.settled();
  const client = await connectTo(master);
  await client.sendAll('/queue/orders', [...numbered(transactions), last]);
  let lost = 0;
  for await (const order of await client.subscribe('/queue/orders', { prefetch: 10 })) {
    const transaction = client.begin();
    transaction.ack(order);
    transaction.send('/queue/invoices', order.text());
    if (order.text() === String(transactions / 2) && !order.redelivered) master.process!.kill('SIGKILL');
    try {
      await transaction.commit();
    } catch (error) {
      // If the transaction has not taken effect, the broker delivers the order again.
      t.match(error, { code: 'lost' });
      lost++;
    }
    if (order.text() === last) break;
  }
  t.ok(lost > 0, 'a transaction was interrupted');
  t.same(await readAll(client, '/queue/invoices'), [...numbered(transactions), last]);
  await client.close();
  cluster.revive(master);
});

for (const ack of ['client-individual', 'client'] as const)
  t.test(`a batch that lasts through a fail-over comes again whole and in order, with ack:${ack}`, async (t) => {
    const [queue, size] = [`/queue/batches.${ack}`, 10];
    const master = await cluster.settled();
    const slave = cluster.nodes.find((node) => node !== master)!;
    let isLost = false;
    const client = await connectTo(slave, () => (isLost = true));
    const ofGroup = (body: string) => ({ body, headers: { JMSXGroupID: 'g' } });
    await client.sendAll(queue, numbered(6 * size).map(ofGroup));
    const [committed, failures]: [string[], unknown[]] = [[], []];
    let batch: ReceivedMessage[] = [];
    // The window is larger than a batch, so that messages wait in the client's buffer.
    for await (const message of await client.subscribe(queue, { ack, prefetch: 4 * size })) {
      batch.push(message);
      if (!isLost && batch.length === size / 2) {
        await cluster.kill(slave);
        await until('the client to lose its connection', () => isLost);
      }
      if (batch.length < size) continue;
      const transaction = client.begin();
      for (const one of batch) transaction.ack(one);
      await transaction.commit().then(
        () => committed.push(...batch.map((one) => one.text())),
        (error: unknown) => failures.push(error),
      );
      batch = [];
      if (committed.length === 6 * size) break;
    }
    t.match(failures, { length: 1, 0: { code: 'lost' } });
    t.same(committed, numbered(6 * size));
    await client.close();
    cluster.revive(slave);
  });
