/** One part of a slave fails, while its process runs on. */
import t from 'tap';
import type { Test } from 'tap';

import { connect } from '@lockstep/client';
import { isShortRun } from '@lockstep/testkit';

import { enterOwnNetwork, PacketFilter } from '../harness/packet-filter.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

if (!isShortRun) enterOwnNetwork();
// The suite's runner limits the time of this file.
t.setTimeout(0);

const one = { ack: 'client-individual', 'prefetch-count': 1 };
const exclusive = { ...one, 'activemq.exclusive': true };
const launch = { nodeOptions: ['--import', new URL('../harness/hanging-disk.ts', import.meta.url).href] };

async function start(t: Test, masterWait: string, lease = '2s') {
  const config = `cluster: { lease: ${lease}, masterWait: ${masterWait} }`;
  const cluster = await ProcessCluster.start({ config, launch, wired: true });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.connected();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const channel = { from: slave.id, to: master.id, kind: 'channel' } as const;
  const producer = await ReceiptClient.accepted(master.stompPort);
  return { cluster, wires: cluster.wires!, master, slave, channel, producer };
}

async function subscribe(node: ProcessNode, destination: string, headers = {}): Promise<ReceiptClient> {
  const client = await ReceiptClient.accepted(node.stompPort);
  await client.confirm('SUBSCRIBE', { id: 0, destination, ...headers });
  return client;
}

t.test('a slave replaces each dead connection, and keeps its clients', async (t) => {
  const { cluster, wires, master, slave, channel, producer } = await start(t, '10m', '10m');
  const consumer = await subscribe(slave, '/queue/q', exclusive);
  const toMaster = { ...channel, kind: 'log' } as const;
  for (const connection of [channel, toMaster, { ...toMaster, from: master.id, to: slave.id }]) {
    const job = `the ${connection.kind} from ${connection.from}`;
    wires.forget(connection);
    await producer.send('/queue/q', job);
    const { headers } = await consumer.message(job);
    t.equal(await consumer.ask('ACK', { id: headers['ack']! }), 'RECEIPT', job);
    await until(
      'the slave to catch up',
      async () => (await cluster.status(master))?.members.every(({ lagEntries }) => lagEntries === 0) ?? null,
    );
  }
});

for (const fault of isShortRun ? ['without a channel'] : ['without a channel', 'frozen', 'cut off']) {
  t.test(`the consumers of a slave that is ${fault} learn that they have lost their turn`, async (t) => {
    const { cluster, wires, master, slave, channel, producer } = await start(t, '10m', '5s');
    const sole = await subscribe(slave, '/queue/sole', exclusive);
    const plain = await subscribe(slave, '/queue/plain', one);
    const client = await connect(cluster.uriOf(slave));
    t.teardown(() => client.close({ timeoutMs: 1 }));
    const signals: AbortSignal[] = [];
    await client.work('/queue/groups', async ({ signal }) => {
      signals.push(signal);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    });
    await producer.send('/queue/sole', 'job');
    await producer.send('/queue/plain', 'job');
    await producer.send('/queue/groups', 'job', { JMSXGroupID: 'g' });
    await sole.message('job');
    const { headers } = await plain.message('job');
    const signal = await until('the job to run', () => signals[0] ?? null);
    const successors = [await subscribe(master, '/queue/sole', exclusive), await subscribe(master, '/queue/groups')];

    if (fault === 'frozen') cluster.signal(slave, 'SIGSTOP');
    else if (fault === 'cut off') {
      wires.cut(slave.id, master.id);
      wires.cut(master.id, slave.id);
    } else wires.block(channel);
    for (const successor of successors) await successor.message('job');
    if (fault === 'frozen') cluster.signal(slave, 'SIGCONT');
    else if (fault === 'cut off') wires.healAll();

    t.match((await sole.raw.frame('ERROR')).headers['message'], 'has lost its exclusive place');
    await until('the job to abort', () => signal.aborted);
    t.match(signal.reason, { code: 'lost', message: 'the lease of the node has expired' });
    wires.healAll();
    t.equal(await plain.ask('ACK', { id: headers['ack']! }), 'RECEIPT', 'an ordinary consumer keeps its connection');
    await client.close({ timeoutMs: 1 });
  });
}

for (const part of isShortRun ? ['disk'] : ['disk', 'channel', 'log to the master', 'log from the master']) {
  t.test(`a slave without its ${part} is not ready, raises an alarm, and sends all clients away`, async (t) => {
    const { cluster, wires, master, slave, channel, producer } = await start(t, '8s');
    const clients = [
      await ReceiptClient.accepted(slave.stompPort),
      await subscribe(slave, '/queue/events', { ...one, 'x-queue-type': 'stream', 'x-stream-offset': 'first' }),
      await subscribe(slave, '/topic/news'),
      await subscribe(slave, '/queue/sole', exclusive),
    ];
    const successor = await subscribe(master, '/queue/sole', exclusive);
    if (part === 'disk') {
      slave.process!.kill('SIGUSR2');
      await cluster.logged(slave, /the disk hangs/);
    } else if (part === 'channel') wires.block(channel);
    else if (part === 'log to the master') wires.block({ ...channel, kind: 'log' });
    else wires.block({ from: master.id, to: slave.id, kind: 'log' });

    await until('the slave to close its connections', async () => {
      await producer.confirm('SEND', { destination: '/queue/events' }, 'x'.repeat(20_000));
      return clients.every(({ raw }) => raw.ended);
    });
    t.equal((await cluster.ask(slave, '/readyz')).status, 503);
    const wanted = part === 'log from the master' ? 'no-majority' : 'clients-wait';
    await until(wanted, async () => (await cluster.alarms(slave)).some(({ code }) => code === wanted));
    await producer.send('/queue/sole', 'job');
    await successor.message('job');

    if (part === 'disk') slave.process!.kill('SIGUSR2');
    wires.healAll();
    await cluster.settled();
    await until('the alarm to end', async () => (await cluster.alarms(slave)).every(({ code }) => code !== wanted));
    const returned = await ReceiptClient.accepted(slave.stompPort);
    t.equal(await returned.send('/queue/other', 'again'), 'RECEIPT');
  });
}

if (!isShortRun) {
  t.test('a slave replaces a channel that loses only its packets to the master', async (t) => {
    const { cluster, wires, master, slave, channel, producer } = await start(t, '10m', '10m');
    const consumer = await subscribe(slave, '/queue/q', exclusive);
    for (const state of ['idle', 'busy']) {
      await producer.send('/queue/q', state);
      const { headers } = await consumer.message(state);
      const port = wires.sourcePortOf(channel);
      const filter = PacketFilter.mute(port, wires.ports.get(master.id)!);
      t.teardown(() => filter.remove());
      if (state === 'idle') await cluster.logged(slave, /the channel to node \w+ is silent/);
      t.equal(await consumer.ask('ACK', { id: headers['ack']! }), 'RECEIPT', state);
      t.not(wires.sourcePortOf(channel), port);
    }
  });

  t.test('slaves that lose a connection to each other serve on, replace it, and can elect a master', async (t) => {
    const { cluster, wires, master, slave } = await start(t, '10m', '10m');
    const other = cluster.nodes.find((node) => node !== master && node !== slave)!;
    const connection = { from: slave.id, to: other.id, kind: 'log' } as const;
    const consumer = await subscribe(slave, '/queue/q');
    const producer = await ReceiptClient.accepted(other.stompPort);
    const port = wires.sourcePortOf(connection);
    wires.forget(connection);
    t.equal(await producer.send('/queue/q', 'first'), 'RECEIPT');
    await consumer.message('first');
    await until('a new connection', () => wires.sourcePortOf(connection) !== port);
    await cluster.connected();

    wires.forget(connection);
    await cluster.kill(master);
    t.equal(await producer.send('/queue/q', 'second'), 'RECEIPT');
    await consumer.message('second');
  });
}

for (const role of isShortRun ? [] : (['slave', 'master'] as const)) {
  t.test(`if a write blocks the ${role}, the others raise an alarm and free its messages`, async (t) => {
    const { cluster, [role]: blocked, master, slave } = await start(t, '10m', '5s');
    const other = cluster.nodes.find((node) => node !== master && node !== slave)!;
    const producer = await ReceiptClient.accepted(other.stompPort);
    const holder = await subscribe(blocked, '/queue/sole', exclusive);
    await producer.send('/queue/sole', 'job');
    await holder.message('job');
    const successor = await subscribe(other, '/queue/sole', exclusive);

    blocked.process!.kill('SIGURG');
    await until('a small write', async () => {
      await producer.send('/queue/other', 'small');
      return cluster.log(blocked).includes('a write blocks the process');
    });
    const { headers } = await successor.message('job');
    t.equal(await successor.ask('ACK', { id: headers['ack']! }), 'RECEIPT');
    await until('the alarm', async () =>
      (await cluster.alarms(other)).some(({ code, about }) => code === 'member-down' && about === blocked.id),
    );
    await cluster.kill(blocked);
  });
}
