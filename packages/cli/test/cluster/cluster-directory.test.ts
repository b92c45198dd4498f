import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { claimClusterDirectory, clusterLayout } from '../../src/cluster/cluster-layout.ts';

t.test('--fresh removes only the data of the nodes', async (t) => {
  const directory = join(t.testdir({}), 'cluster');
  const first = await claimClusterDirectory(directory, clusterLayout(3), false);
  await first.release();
  for (const id of ['a', 'b', 'c', 'mine']) mkdirSync(join(directory, id));
  writeFileSync(join(directory, 'note.txt'), 'mine');
  const again = await claimClusterDirectory(directory, clusterLayout(3), false);
  await again.release();
  t.ok(existsSync(join(directory, 'a')), 'the data is kept between runs');
  const fresh = await claimClusterDirectory(directory, clusterLayout(1), true);
  await fresh.release();
  for (const id of ['a', 'b', 'c']) t.notOk(existsSync(join(directory, id)), id);
  t.ok(existsSync(join(directory, 'mine')));
  t.ok(existsSync(join(directory, 'note.txt')));
});

t.test('--fresh removes nothing from a directory that has no data of a cluster', async (t) => {
  const directory = t.testdir({ a: { precious: 'x' } });
  const lock = await claimClusterDirectory(directory, clusterLayout(3), true);
  await lock.release();
  t.ok(existsSync(join(directory, 'a', 'precious')));
});

t.test('another number of nodes or a second running cluster is refused', async (t) => {
  const directory = t.testdir({});
  const lock = await claimClusterDirectory(directory, clusterLayout(3), false);
  await t.rejects(claimClusterDirectory(directory, clusterLayout(3), true), { name: 'DataLockedError' });
  await lock.release();
  await t.rejects(claimClusterDirectory(directory, clusterLayout(5), false), {
    message:
      /^--nodes: '5': .* holds the data of 3 nodes: use the same number, another --data, or --fresh to delete that data$/,
  });
  const free = await claimClusterDirectory(directory, clusterLayout(3), false);
  await free.release();
});
