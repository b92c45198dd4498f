import t from 'tap';

import { findRunningNodes } from '../../src/cluster/cluster-file.ts';
import { claimClusterDirectory, clusterLayout } from '../../src/cluster/cluster-layout.ts';
import { brokerLayouts, parseNetworkPlan } from '../../src/cluster/network-shapes.ts';

t.test('each shape has its links', async (t) => {
  const linksOf = (brokers: number, shape: 'ring' | 'chain' | 'hub'): string =>
    brokerLayouts(clusterLayout(1, undefined, brokers), shape)
      .flatMap(({ id, linksTo }) => linksTo.map((to) => id + to))
      .join(' ');
  t.same(
    [linksOf(4, 'ring'), linksOf(2, 'ring'), linksOf(4, 'chain'), linksOf(4, 'hub')],
    ['ab ad bc cd', 'ab', 'ab bc cd', 'ab ac ad'],
  );
});

t.test('wrong flags are refused with the allowed values', async (t) => {
  t.same(
    [parseNetworkPlan(undefined, undefined), parseNetworkPlan('3', undefined)],
    [null, { brokers: 3, shape: 'ring' }],
  );
  t.throws(() => parseNetworkPlan('1', undefined), /from 2 to 9/);
  t.throws(() => parseNetworkPlan('3', 'star'), /ring, chain or hub/);
  t.throws(() => parseNetworkPlan(undefined, 'hub'), /needs --brokers/);
});

t.test('a directory belongs to one network, and only the nodes of one broker stand in for each other', async (t) => {
  const directory = t.testdir({});
  const layout = clusterLayout(2, undefined, 2);
  await (await claimClusterDirectory(directory, layout, false, 'ring')).release();
  t.same(findRunningNodes(directory, '127.0.0.1:8161'), [
    { id: 'a1', admin: '127.0.0.1:8161' },
    { id: 'a2', admin: '127.0.0.1:8162' },
  ]);
  const refusal = { message: /holds the data of a ring with the nodes a1, a2, b1, b2: .*--fresh/ };
  await t.rejects(claimClusterDirectory(directory, layout, false, 'hub'), refusal);
  await t.rejects(claimClusterDirectory(directory, clusterLayout(3), false), refusal);
  await (await claimClusterDirectory(directory, layout, true, 'hub')).release();
});
