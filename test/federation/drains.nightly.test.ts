/** Tests draining the queues of RabbitMQ 4 during failures of the local nodes. */
import t from 'tap';
import type { Test } from 'tap';

import { startRabbitMq } from '../compatibility/index.ts';
import { LinkProxy } from '../harness/link-proxy.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { Collector, linkOf } from './bridged-broker.ts';
import { client, count, findMissing, localClient, sendAll } from './links-with.ts';

const queues = ['/queue/plain', '/queue/brief', '/queue/killed', '/queue/transferred', '/queue/restarted'];
const remote = await startRabbitMq(null, { version: 4 });
t.teardown(remote.stop);
const { port, login, passcode } = remote;
const line = await LinkProxy.open([port]);
t.teardown(async () => line.close());
const prefetch = 100;

/** Starts a Lockstep broker that drains the queues of RabbitMQ. */
async function startLocal(t: Test, nodes: number): Promise<ProcessCluster> {
  const uri = `tcp://127.0.0.1:${line.ports[0]}`;
  const link = { name: 'rabbit', peer: 'stomp', uri, login, passcode, prefetch, drain: queues };
  const config = JSON.stringify({ ...patientSettings, links: [link] });
  const local = await ProcessCluster.start({ nodes, config, flags: ['--broker', 'local'] });
  t.teardown(async () => local.stop(!t.passing()));
  await until('the link to be up', async () => (await linkOf(local))?.state === 'open');
  return local;
}

async function countDrained(local: ProcessCluster, queue: string): Promise<number> {
  return (await linkOf(local))?.drained?.find((one) => one.queue === queue)?.messages ?? 0;
}

/** Calls `disrupt` while messages are in transfer, and checks that all of them arrive. */
async function testMove(t: Test, local: ProcessCluster, queue: string, disrupt: () => Promise<void>): Promise<void> {
  const sender = await client(t, remote);
  sender.say(`SEND\ndestination:${queue}\n\nfirst\0`);
  await until('the link to subscribe', async () => (await countDrained(local, queue)) > 0);
  // No ACK reaches RabbitMQ, so the transfer cannot end before the disruption.
  line.mute('near');
  line.refuse();
  await sendAll(sender, queue);
  await until('further messages', async () => (await countDrained(local, queue)) > 1);
  const drained = await countDrained(local, queue);
  t.ok(drained <= 1 + prefetch, `the disruption comes after ${drained} of ${1 + count} messages`);
  await disrupt();
  line.heal();
  await local.settled();
  const here = await Collector.of(await localClient(local), queue);
  await until('all messages', () => findMissing([here]).length === 0);
}

t.test('a queue with its own arguments is drained without being changed', async (t) => {
  const declaring = await client(t, remote);
  declaring.say('SUBSCRIBE\nid:1\ndestination:/queue/brief\nx-message-ttl:600000\nreceipt:made\n\n\0');
  await declaring.receipt('made');
  declaring.say('UNSUBSCRIBE\nid:1\nreceipt:left\n\n\0');
  await declaring.receipt('left');
  declaring.say('SEND\ndestination:/amq/queue/brief\nreceipt:sent\n\n1\0');
  await declaring.receipt('sent');
  const local = await startLocal(t, 1);
  const here = await Collector.of(await localClient(local), '/queue/brief');
  await until('the message', () => here.bodies.includes('1'));
});

t.test(
  'a backlog is drained without a consumer, once and in order, and `lockstep links` shows the progress',
  async (t) => {
    const local = await startLocal(t, 1);
    await sendAll(await client(t, remote), '/queue/plain');
    await until('all messages to be drained', async () => (await countDrained(local, '/queue/plain')) === count);
    const { stdout } = await lockstep('links', '--admin', `127.0.0.1:${local.nodes[0]!.adminPort}`);
    t.match(stdout, new RegExp(`link rabbit drains /queue/plain: ${count} messages so far, the last one .* ago`));
    t.match(stdout, 'link rabbit drains /queue/killed: 0 messages so far');
    const here = await Collector.of(await localClient(local), '/queue/plain');
    await until('all messages', () => here.messages.length >= count);
    t.same(
      here.bodies,
      Array.from({ length: count }, (_, i) => String(i)),
    );
  },
);

t.test('failures and transfers of the local master during draining lose no message', async (t) => {
  const local = await startLocal(t, 3);

  t.test('SIGKILL of the master during draining loses no message', async (t) => {
    const killed = await local.settled();
    await testMove(t, local, '/queue/killed', async () => {
      await local.kill(killed);
      local.revive(killed);
    });
  });

  t.test('a transfer of mastership during draining loses no message', async (t) => {
    await local.settled();
    await testMove(t, local, '/queue/transferred', async () => {
      const { adminPort } = await local.master();
      const { code, stderr } = await lockstep('transfer', '--admin', `127.0.0.1:${adminPort}`);
      t.equal(code, 0, stderr);
    });
  });

  t.test('SIGKILL of all nodes during draining loses no message', async (t) => {
    await local.settled();
    await testMove(t, local, '/queue/restarted', async () => {
      for (const node of local.nodes) await local.kill(node);
      for (const node of local.nodes) local.revive(node);
    });
  });
});
