/** Follows the manual's answers to the questions of a first month: the prefetch, a new password, and a full disk. */
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { printed } from '../harness/manual.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const login = 'root:secret';
const asRoot = { login: 'root', passcode: 'secret' };

async function startNode(t: Test, config = ''): Promise<[ProcessCluster, ProcessNode]> {
  const launch = { variables: { LOCKSTEP_USERS: `${login}:lockstep-admins` } };
  const cluster = await ProcessCluster.start({ nodes: 1, age: null, launch, login, config });
  t.teardown(() => cluster.stop(!t.passing()));
  return [cluster, await cluster.settled()];
}

/** Runs a line that begins with `lockstep`, and returns its output. */
async function run({ adminPort }: ProcessNode, command: string): Promise<string> {
  const admin = `http://${login}@127.0.0.1:${adminPort}`;
  const { stdout, stderr } = await lockstep(...command.split(' ').slice(1), '--admin', admin);
  return stdout + stderr;
}

t.test('a prefetch of 1 leaves the further messages to other workers, and the default does not', async (t) => {
  const [, node] = await startNode(t);
  const producer = await ReceiptClient.accepted(node.stompPort, asRoot);
  for (const job of ['1', '2', '3']) await producer.confirm('SEND', { destination: '/queue/orders' }, job);
  for (const [headers, held] of [
    [{}, 3],
    [{ 'prefetch-count': 1 }, 1],
  ] as const) {
    const worker = await ReceiptClient.accepted(node.stompPort, asRoot);
    await worker.subscribe('/queue/orders', { ack: 'client-individual', ...headers });
    await worker.raw.frame('MESSAGE');
    t.match(
      await run(node, printed('clients/queues', 'lockstep queues orders')),
      new RegExp(`^/queue/orders .* ${held} +1$`, 'm'),
    );
    await worker.leave();
  }
});

t.test('a second user takes over from the first, with its durable subscription', async (t) => {
  const [, node] = await startNode(t);
  await run(node, 'lockstep permissions set > read=shop write=shop admin=lockstep-admins');
  await run(node, 'lockstep users add shop --group shop --password old');
  const durable = { ack: 'client-individual', 'activemq.subscriptionName': 'billing' };
  const old = { login: 'shop', passcode: 'old' };
  const producer = await ReceiptClient.accepted(node.stompPort, old);
  const oldSubscriber = await ReceiptClient.accepted(node.stompPort, { ...old, 'client-id': 'desk' });
  await oldSubscriber.subscribe('/topic/orders', durable);

  await run(node, `${printed('operate/security', 'lockstep users add shop2')} --password new`);
  await oldSubscriber.leave();
  t.equal(await producer.ask('SEND', { destination: '/topic/orders' }, 'during the restart'), 'RECEIPT');
  const subscriber = await ReceiptClient.accepted(node.stompPort, {
    login: 'shop2',
    passcode: 'new',
    'client-id': 'desk',
  });
  await subscriber.subscribe('/topic/orders', durable);
  t.equal((await subscriber.raw.frame('MESSAGE')).body.toString(), 'during the restart');

  const connections = printed('operate/security', 'lockstep connections');
  t.match(await run(node, connections), /\bshop\b/);
  await producer.leave();
  await until('the old user to leave', async () => !/\bshop\b/.test(await run(node, connections)));
  await run(node, printed('operate/security', 'lockstep users remove shop'));
  t.equal(await subscriber.ask('SEND', { destination: '/topic/orders' }, 'afterwards'), 'RECEIPT');
  await subscriber.raw.frameWhere('the next message', ({ body }) => body.toString() === 'afterwards');

  await run(node, `${printed('operate/security', 'lockstep users passwd shop')}2 --password leaked`);
  t.match(await subscriber.raw.frame('ERROR'), { command: 'ERROR' }, 'a changed password disconnects');
});

t.test('a backup and a purge free a full disk', async (t) => {
  const [cluster, node] = await startNode(t, 'journal: { segmentBytes: 2MiB, hardLimitBytes: 24MiB }');
  const send = async (): Promise<string> => {
    const producer = await ReceiptClient.accepted(node.stompPort, asRoot);
    const answer = await producer.ask('SEND', { destination: '/queue/orders' }, Buffer.alloc(512 * 1024, 'x'));
    producer.raw.drop();
    return answer;
  };
  const alarms = printed('operate/troubleshooting', 'lockstep alarms');
  await until('a refusal', async () => (await send()) !== 'RECEIPT');
  await until('the alarm', async () => /(?:disk|store)-full/.test(await run(node, alarms)));
  t.match(await run(node, printed('operate/troubleshooting', 'lockstep queues')), /orders .*\d MiB/);
  const backup = printed('operate/troubleshooting', 'lockstep backup').replace('/mnt', cluster.directory);
  t.match(await run(node, backup), join(cluster.directory, 'before-purge.jsonl'));
  t.match(await run(node, printed('operate/troubleshooting', 'lockstep purge')), /\d\d messages/);
  await until('the alarm to end', async () => !/(?:disk|store)-full/.test(await run(node, alarms)));
  t.equal(await send(), 'RECEIPT');
  t.match(await run(node, printed('operate/troubleshooting', 'lockstep policies set')), 'maxBytes');
});
