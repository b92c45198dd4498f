import type { QueueStatus } from '@lockstep/core';
import t from 'tap';

import { Network } from '../federation/network.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import type { Launch } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased, isBefore, testedReleases } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const queue = '/forward/branch';
/** Each batch makes the nodes write snapshots. */
const [batchMessages, padding] = [10, ' '.repeat(20_000)];
const settings = { journal: { snapshotBytes: '64KiB' } };

/** From this release on, the backlog for a linked broker is a queue that an operator can change. */
const firstWithQueues = '0.6.0';

for (const version of new Set(['0.5.0', ...testedReleases] as const))
  t.test(`the backlog of a hub of ${version} reaches its old branch, through an upgrade and a rollback`, async (t) => {
    const released = { build: await buildReleased(version) };
    const network = await Network.start([
      { name: 'hub', nodes: 3, launch: released, settings },
      { name: 'branch', links: ['hub'], launch: released },
    ]);
    t.teardown(async () => network.stop(!t.passing()));
    const [hub, branch] = [network.broker('hub'), network.broker('branch')];
    const [a, b, c] = hub.nodes as [ProcessNode, ProcessNode, ProcessNode];
    const [sent, received]: [string[], string[]] = [[], []];
    const send = async (bodies: readonly string[], lines = ''): Promise<void> => {
      const producer = await RawClient.connected((await hub.settled()).stompPort);
      for (const body of bodies)
        producer.say(`SEND\ndestination:/topic/t\nreceipt:${body}\n${lines}\n${body}${padding}\0`);
      await producer.receipt(bodies.at(-1)!);
      producer.drop();
    };
    const sendBatch = async (): Promise<void> =>
      send(Array.from({ length: batchMessages }, () => `${sent.push(`${sent.length + 1}`)}`));
    const replace = async (node: ProcessNode, launch: Launch): Promise<void> => {
      await hub.kill(node, 'SIGTERM');
      node.launch = launch;
      hub.revive(node);
      await hub.connected();
    };
    const lead = async (node: ProcessNode): Promise<unknown> =>
      until(`${node.id} to be the master`, async () => {
        await lockstep('transfer', node.id, '--admin', `127.0.0.1:${node.adminPort}`);
        return (await hub.settled()) === node;
      });
    /** Reads until the hub has no message left, and stops the branch. */
    const visit = async (): Promise<void> => {
      if (!branch.isRunning(branch.nodes[0]!)) branch.revive(branch.nodes[0]!);
      const client = await RawClient.accepted(
        network.port('branch'),
        'CONNECT\naccept-version:1.2\nhost:h\nclient-id:c\n\n\0',
      );
      client.say('SUBSCRIBE\nid:1\ndestination:/topic/t\nactivemq.subscriptionName:s\n\n\0');
      const bodies = (): string[] =>
        client.frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [String(body).trim()] : []));
      const probe = `probe-${sent.length}`;
      await until('a new message', async () => {
        await send([probe]);
        return bodies().includes(probe);
      });
      client.say('DISCONNECT\nreceipt:d\n\n\0');
      await client.receipt('d');
      received.push(...bodies().filter((body) => !body.startsWith('probe')));
      await branch.kill(branch.nodes[0]!, 'SIGTERM');
    };

    await visit();
    await sendBatch();
    await replace(a, {});
    await lead(a);
    await sendBatch();
    t.ok((await network.depth('hub', queue)) >= sent.length, 'the new master shows the queue');
    if (isBefore(version, firstWithQueues)) {
      const { stderr } = await lockstep('purge', queue, '--admin', `127.0.0.1:${a.adminPort}`);
      t.match(stderr, 'finish the upgrade');
    }
    await visit();
    await sendBatch();
    // The old version opens the snapshot of the new one.
    await replace(a, released);
    await lead(a);
    await visit();
    await sendBatch();
    await send(['expired'], 'expiration:1\n');
    for (const node of [a, b, c]) await replace(node, {});
    await until('the message to expire', async () => {
      const queues = (await network.ask('hub', '/api/v1/queues')) as readonly QueueStatus[] | null;
      return queues?.find(({ name }) => name === queue)?.account?.left.expired === 1;
    });
    await sendBatch();
    await Promise.all(hub.nodes.map(async (node) => hub.kill(node)));
    for (const node of hub.nodes) hub.revive(node);
    await visit();
    t.same(received, sent);
  });
