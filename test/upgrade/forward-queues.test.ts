import type { QueueStatus } from '@lockstep/core';
import t from 'tap';

import { Network } from '../federation/network.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased, testedReleases } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const queue = '/forward/branch';
/** Each batch makes the nodes write snapshots. */
const [batchMessages, padding] = [10, ' '.repeat(20_000)];
const settings = { journal: { snapshotBytes: '64KiB' } };

// Before 0.6.0, the backlog for a linked broker was not a queue.
for (const version of testedReleases)
  t.test(`the backlog of a hub of ${version} reaches its branch after an upgrade`, async (t) => {
    const released = { build: await buildReleased(version) };
    const network = await Network.start([
      { name: 'hub', nodes: 3, launch: released, settings },
      { name: 'branch', links: ['hub'], launch: released },
    ]);
    t.teardown(async () => network.stop(!t.passing()));
    const [hub, branch] = [network.broker('hub'), network.broker('branch')];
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
    await send(['expired'], 'expiration:1\n');
    for (const broker of [hub, branch]) {
      await Promise.all(broker.nodes.map(async (node) => broker.kill(node)));
      for (const node of broker.nodes) node.launch = {};
    }
    for (const node of hub.nodes) hub.revive(node);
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
