/** Removals beside released nodes, and restores of their backups, with TLS and a witness. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { outliveRemovedNode, SecuredBroker, summarize } from '../cluster/secured-broker.ts';
import { lockstep } from '../harness/commands.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const build = await buildReleased(newestRelease);

for (const released of ['d', 'e'])
  t.test(
    `no member is told that it is out if the ${released === 'd' ? 'stale' : 'removed'} node runs ${newestRelease}`,
    async (t) => {
      const broker = await SecuredBroker.start(t, { nodes: 5, launch: (id) => (id === released ? { build } : {}) });
      await outliveRemovedNode(t, broker);
    },
  );

for (const released of ['d', 'abc'])
  t.test(`a node that was down learns of its removal, with ${newestRelease} on ${released}`, async (t) => {
    const broker = await SecuredBroker.start(t, { nodes: 4, launch: (id) => (released.includes(id) ? { build } : {}) });
    const d = broker.node('d');
    await broker.stop([d]);
    await until('the removal', async () => (await broker.at(broker.node('a'), 'members', 'remove', 'd')).code === 0);
    broker.revive([d]);
    t.match((await broker.alarm(d, 'removed')).remedy, 'the members have all of its messages');
  });

t.test('a broker of 0.5.0 is restored, and then meets damaged and foreign backups', async (t) => {
  const broker = await SecuredBroker.start(t, { launch: { build: await buildReleased('0.5.0') } });
  const { cluster } = broker;
  const a = broker.node('a');
  const b = broker.node('b');
  const backup = async (name: string): Promise<string> => {
    const file = join(cluster.directory, name);
    t.match(await broker.at(await broker.whole(), 'backup', file), { code: 0 });
    return file;
  };
  const restoreAll = async (file: string, id: string, ...flags: readonly string[]): Promise<void> => {
    await broker.stop();
    broker.empty();
    t.match(await lockstep('restore', file, '--data', a.data, '--node', 'a', '--broker', id, '--yes', ...flags), {
      code: 0,
    });
    broker.revive(cluster.nodes, ['--broker', id]);
    await broker.whole();
  };

  await broker.send(a, '/queue/q', 'old');
  const old = await backup('old');
  const before = await broker.drain(a, '/queue/q');
  for (const node of cluster.nodes) node.launch = {};
  await restoreAll(old, 'test');
  const after = await broker.drain(b, '/queue/q');
  t.equal(summarize(after), 'old* end', 'a consumed message is marked');
  t.equal(new Set([...before, ...after].map(({ headers }) => headers['message-id'])).size, 4, 'no id is used twice');

  await broker.at(a, 'policies', 'set', '/queue/s', 'stream=true', 'retain=9');
  await broker.send(a, '/queue/s', 'event');
  const cut = await backup('cut');
  writeFileSync(cut, readFileSync(cut).subarray(0, -200));
  await restoreAll(cut, 'test', '--partial');
  for (const reader of [a, b])
    t.match(summarize(await broker.drain(reader, '/queue/s', { 'x-stream-offset': 'first' })), /^event/);

  const seed = join(cluster.directory, 'seed');
  const waiting = { queue: '/topic/a', forLinks: ['lyon'], timestamp: 1, envelope: 6, headers: '', body: 'x' };
  writeFileSync(seed, `${JSON.stringify(waiting)}\n`);
  await broker.at(a, 'import', seed, '--partial');
  const production = await backup('production');
  await broker.at(b, 'purge', '/forward/lyon');
  for (const stdout of [/^1 message imported/, /^0 messages imported/])
    t.match(await broker.at(b, 'restore', production, '--only', '/forward/lyon', '--yes'), { stdout });

  await restoreAll(production, 'staging');
  await broker.send(b, '/queue/q', 'test order');
  const staging = await backup('staging');
  await restoreAll(production, 'test');
  t.match(await broker.at(b, 'restore', staging, '--yes'), { code: 1, stderr: /broker staging, and this is test/ });
  t.equal(summarize(await broker.drain(b, '/queue/q')), 'end');
});
