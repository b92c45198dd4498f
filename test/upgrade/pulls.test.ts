/** Pulls, kept messages and unseen messages need feature level 10, which a member of 0.9.0 holds back. */
import { connect } from '@lockstep/client';
import t from 'tap';

import { ProcessCluster, ReceiptClient } from '../harness/index.ts';
import type { FrameHeaders } from '../harness/index.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

t.test('a mixed cluster refuses them clearly, and the upgraded one has them', async (t) => {
  const cluster = await ProcessCluster.start({ launch: { build: await buildReleased('0.9.0') }, age: null });
  t.teardown(() => cluster.stop(!t.passing()));
  const upgrade = async (index: number): Promise<void> => {
    const node = cluster.nodes[index]!;
    await cluster.kill(node, 'SIGTERM');
    node.launch = {};
    cluster.revive(node);
    await cluster.connected();
  };
  await upgrade(0);
  const [first, second] = cluster.nodes;
  const destination = '/queue/q';
  const frames: readonly (readonly [command: string, headers: FrameHeaders, named: string])[] = [
    ['SUBSCRIBE', { id: '1', destination, 'lockstep-pull': 0 }, 'lockstep-pull'],
    ['NACK', { id: '1', action: 'keep' }, 'action keep'],
    ['UNSUBSCRIBE', { id: '1', 'lockstep-last-seen': 'none' }, 'lockstep-last-seen'],
  ];
  for (const [command, headers, named] of frames) {
    const client = await ReceiptClient.accepted(first!.stompPort);
    t.equal(await client.ask(command, headers), `${command}: ${named} needs feature level 10`);
  }
  const [atNew, atOld] = [await connect(`failover:(${cluster.uriOf(first!)})`), await connect(cluster.uriOf(second!))];
  t.teardown(() => Promise.all([atNew.close(), atOld.close()]));
  await atNew.send(destination, 'm');
  await t.rejects(atNew.pull(destination), { code: 'refused', message: /needs feature level 10/ });
  await t.rejects(atOld.pull(destination), { code: 'refused', message: /0\.9\.0 cannot answer a pull/ });
  for (const index of [1, 2]) await upgrade(index);
  await until('feature level 10', async () => ((await cluster.status(first!))?.featureLevel?.inUse ?? 0) >= 10);
  t.equal((await atNew.pull(destination))?.text(), 'm');
});
