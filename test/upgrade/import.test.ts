/** Imports of a virtual host that the broker lacks, also with the command of the newest release. */
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import t from 'tap';

import { ask, connectToHost, get, startWithHosts } from '../cluster/virtual-host-support.ts';
import { lockstep } from '../harness/commands.ts';
import { spawnProgram } from '../harness/program-runs.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';

const build = await buildReleased(newestRelease);
const cluster = await startWithHosts(1);
t.teardown(async () => cluster.stop(!t.passing()));
const node = await cluster.settled();
const admin = ['--admin', `http://root:guest@127.0.0.1:${node.adminPort}`];
const file = join(cluster.directory, 'backup');

const removeShop = (): Promise<unknown> => lockstep('hosts', 'remove', 'shop', '--force', ...admin);
const queuesOfShop = (): Promise<unknown> => get(node, 'root', '/api/v1/queues?host=shop');

await (await connectToHost(node, 'ann', 'shop')).send('/queue/orders', 'x');
await lockstep('backup', file, ...admin);

t.test('the released command restores a host that the broker lacks', async (t) => {
  await removeShop();
  const { stdout, stderr } = spawnProgram(['import', file, '--settings', ...admin], { build });
  t.match((await Promise.all([text(stdout), text(stderr)])).join(''), /^1 message imported/);
  t.match(await queuesOfShop(), [{ name: '/queue/orders', depth: 1 }]);
});

t.test('a dry run admits no import after another revision', async (t) => {
  await removeShop();
  const { document } = await get<{ document: object }>(node, 'root', '/api/v1/settings?revision=1');
  await ask(node, 'root', 'POST', '/api/v1/settings', { document, dryRun: true });
  await lockstep('hosts', 'aliases', 'add', 'shop', ...admin);
  t.match((await lockstep('import', file, ...admin)).stderr, /virtual host shop, which the broker does not have/);
});

t.test('the current command restores a host whose name is an alias meanwhile', async (t) => {
  const { stdout } = await lockstep('import', file, '--settings', '--json', ...admin);
  t.match(JSON.parse(stdout), { messages: 1, hosts: { changed: true }, settings: { changed: true } });
  t.match(await queuesOfShop(), [{ name: '/queue/orders', depth: 1 }]);
});
