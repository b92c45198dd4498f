/** Two nodes and a witness with a small disk, while the slave is down for long. */
import { execFileSync } from 'node:child_process';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { lockstep } from '../harness/commands.ts';
import { mayMount, ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const mebibyte = 1024 * 1024;
const body = 'x'.repeat(mebibyte / 4);
const refusal = 'the disk of a witness is nearly full; consuming frees no space';
const flagsOf = async (id: string): Promise<string[]> => (id === 'c' ? ['--witness'] : []);

function resize({ data }: ProcessNode, mebibytes: number): void {
  execFileSync('mount', ['-o', `remount,size=${mebibytes}m`, data]);
}

function members({ adminPort }: ProcessNode, ...args: readonly string[]): ReturnType<typeof lockstep> {
  return lockstep('members', ...args, '--admin', `http://127.0.0.1:${adminPort}`);
}

async function trySend({ stompPort }: ProcessNode, destination: string, text = 'small'): Promise<string> {
  const client = await ReceiptClient.accepted(stompPort);
  return client.send(destination, text).finally(() => client.raw.drop());
}

async function loseSlave(t: Test, hasSmallDisk: boolean) {
  const config = 'journal: { segmentBytes: 4MiB }';
  const cluster = await ProcessCluster.start({ flagsOf, config, ...(hasSmallDisk && { dataBytes: 512 * mebibyte }) });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.connected();
  const [slave, witness] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  await cluster.kill(slave);
  await trySend(master, '/queue/kept', 'kept');
  return { cluster, master, slave, witness };
}

type Outage = Awaited<ReturnType<typeof loseSlave>>;

async function checkRefusalsTakeNoSpace(t: Test, cluster: ProcessCluster, master: ProcessNode): Promise<void> {
  const lag = async (): Promise<number> => {
    const status = await until('the status', () => cluster.status(master));
    return Math.max(...status.members.map(({ lagEntries }) => lagEntries ?? 0));
  };
  const rounds = 30;
  const before = await lag();
  const answers: string[] = [];
  for (let i = 0; i < rounds; i++) {
    const client = await ReceiptClient.accepted(master.stompPort);
    await client.confirm('BEGIN', { transaction: 't' });
    await client.confirm('SEND', { destination: '/queue/kept', transaction: 't' }, 'small');
    answers.push(await client.ask('COMMIT', { transaction: 't' }), await trySend(master, '/queue/kept'));
    client.raw.drop();
  }
  t.same(
    answers.filter((answer) => !answer.includes(refusal)),
    [],
  );
  t.ok((await lag()) - before < rounds, 'refusals add no entries to those that the slave lacks');
}

/** Sends messages that nobody keeps, until they are refused. */
async function fillWitness(t: Test, { cluster, master, slave, witness }: Outage): Promise<void> {
  resize(witness, 64);
  const alarm = (wanted: string) =>
    until(
      wanted,
      async () => (await cluster.alarms(master)).find(({ code, about }) => code === wanted && about === 'c') ?? null,
    );
  const producer = await ReceiptClient.accepted(master.stompPort);
  for (let i = 0; i < 64; i++) await producer.confirm('SEND', { destination: '/topic/news' }, body);
  t.match((await alarm('disk-filling')).remedy, `lockstep members remove ${slave.id} c`);
  // The witness then has 41 MiB: more than it should keep, and less than its disk takes.
  for (let i = 0; i < 100; i++) if ((await producer.send('/topic/news', body)) !== 'RECEIPT') break;
  t.match((await alarm('disk-full')).reason, 'SENDs are refused');
  t.match(await trySend(master, '/queue/kept'), refusal);
  t.match(await trySend(master, '/topic/news'), refusal);
  await checkRefusalsTakeNoSpace(t, cluster, master);

  const worker = await ReceiptClient.accepted(master.stompPort);
  await worker.subscribe('/queue/kept', { ack: 'client-individual' });
  const { headers } = await worker.message('kept');
  t.equal(await worker.ask('ACK', { id: headers['ack']! }), 'RECEIPT', 'consumers go on');
  await worker.leave();
}

const remedies: Readonly<Record<string, (t: Test, outage: Outage) => Promise<void>>> = {
  async 'both are removed'(t, { cluster, master, slave, witness }) {
    t.match((await members(master, 'remove', slave.id)).stderr, `lockstep members remove ${slave.id} c`);
    t.match((await members(master, 'remove', slave.id, 'c')).stdout, 'only one copy of the messages remains');
    await until('the removal', async () => (await cluster.status(master))?.members.length === 1);
    await cluster.kill(witness);
    await cluster.kill(master, 'SIGTERM');
    cluster.revive(master);
  },
  async 'the slave returns'(_t, { cluster, slave }) {
    cluster.revive(slave);
  },
  async 'the slave is replaced'(t, { cluster, master, slave }) {
    const { peerPort } = await cluster.join('d');
    t.equal((await members(master, 'add', `d=127.0.0.1:${peerPort}`)).code, 0);
    await until('the removal', async () => (await members(master, 'remove', slave.id)).code === 0);
  },
  async 'the witness gets a larger disk'(_t, { cluster, witness }) {
    await cluster.kill(witness, 'SIGTERM');
    resize(witness, 512);
    cluster.revive(witness);
  },
};

// Without the permission to mount file systems, the remedies are tried with a witness that has space.
const hasSmallDisk = mayMount();
for (const [name, remedy] of Object.entries(remedies).slice(0, isShortRun || !hasSmallDisk ? 1 : undefined)) {
  t.test(`the broker survives a long outage of the slave, and takes SENDs when ${name}`, async (t) => {
    const outage = await loseSlave(t, hasSmallDisk);
    const { cluster } = outage;
    if (hasSmallDisk) await fillWitness(t, outage);
    await remedy(t, outage);
    const master = await cluster.master();
    await until('a RECEIPT', async () => (await trySend(master, '/queue/kept')) === 'RECEIPT');
    await until('the alarms to end', async () => (await cluster.alarms(master)).every(({ about }) => about !== 'c'));
  });
}

t.test('the alarms of a witness reach the other nodes and the advisories', async (t) => {
  const cluster = await ProcessCluster.start({ flagsOf });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.connected();
  const subscriber = await ReceiptClient.accepted(master.stompPort);
  await subscriber.subscribe('/topic/ActiveMQ.Advisory.Alarm');
  await cluster.configure('unknownKey: 1');
  await cluster.reload(cluster.nodes[2]!);
  const advisory = await subscriber.raw.frameWhere('the advisory', (frame) => frame.body.includes('reload-refused'));
  t.match(advisory.body.toString(), '"node":"c"');
  await until('the alarm', async () => (await cluster.alarms(master)).some(({ code }) => code === 'reload-refused'));
});
