import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import t from 'tap';

import { Authority } from '../harness/certificates.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';

function linesOf(node: ProcessNode): readonly string[] {
  return readFileSync(`${node.data}.log`, 'utf8').split('\n');
}

t.test('SIGHUP reloads the certificates of members without closing their connections', async (t) => {
  const [former, next] = [await Authority.create('former'), await Authority.create('next')];
  const trustBoth = (directory: string, id: string): Promise<void> =>
    writeFile(join(directory, `${id}.ca`), `${former.cert}\n${next.cert}`);
  const cluster = await ProcessCluster.start({
    flagsOf: async (id, directory) => {
      const config = await former.configure(directory, id);
      await trustBoth(directory, id);
      return ['--config', config];
    },
  });
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const master = await cluster.connected();
  await cluster.logged(master, /all members support feature level/);
  // A log is in order, so the lines about the start come before those of this reload, which changes nothing.
  for (const node of cluster.nodes) await cluster.reload(node);
  const before = cluster.nodes.map((node) => linesOf(node).length - 1);
  for (const node of cluster.nodes) {
    await next.configure(cluster.directory, node.id);
    await trustBoth(cluster.directory, node.id);
    await cluster.reload(node);
  }
  t.equal(await cluster.settled(), master);
  for (const [i, node] of cluster.nodes.entries()) {
    const since = linesOf(node).slice(before[i], -1);
    const told = since.filter((line) => !line.includes('"alarm"') && !line.includes('"msg":"audit"'));
    t.equal(told.length, 1, `the node logs only that it has read its certificates: ${told.join('\n')}`);
    t.match(told[0], 'certificates');
  }

  // Restarts one node that trusts only the new authority.
  const other = cluster.nodes.find((node) => node !== master)!;
  await cluster.kill(other);
  await writeFile(join(cluster.directory, `${other.id}.ca`), next.cert);
  cluster.revive(other);
  await cluster.settled();
  t.notOk(linesOf(other).some((line) => line.includes('authority')));
});
