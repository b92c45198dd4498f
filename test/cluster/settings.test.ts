import { readFile, writeFile } from 'node:fs/promises';
import type { SettingsView } from '@lockstep/api';

import t from 'tap';

import type { FaultScript } from '../chaos/scenarios/fail-over.ts';
import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Ended } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { underModestLoad } from './modest-load.ts';

const hash = (await lockstep('passwd', 'root', '--password', 'secret')).stdout.trim();

function run({ adminPort }: ProcessNode, ...args: string[]): Promise<Ended> {
  return lockstep(...args, '--admin', `http://root:secret@127.0.0.1:${adminPort}`);
}

async function statusOf({ adminPort }: ProcessNode, login: string, path = 'users'): Promise<number | null> {
  const headers = login === '' ? {} : { authorization: `Basic ${btoa(login)}` };
  return (await fetch(`http://127.0.0.1:${adminPort}/api/v1/${path}`, { headers }).catch(() => null))?.status ?? null;
}

/** Returns an empty text if the node has stored no settings yet. */
async function storedSettings({ data }: ProcessNode): Promise<string> {
  return readFile(`${data}/settings.json`, 'utf8').catch(() => '');
}

t.test('users and policies change under load and through a fail-over, and all nodes end the same', async (t) => {
  const faults: FaultScript = async ({ cluster, progress, run }) => {
    const master = await cluster.settled();
    const slave = cluster.nodes.find((node) => node !== master)!;
    const edit = async (section: string, name: string, values: object): Promise<number> => {
      const body = { section, name, action: 'set', values };
      return (await cluster.ask(slave, '/api/v1/settings/entries', { method: 'POST', body })).status;
    };
    t.equal(await edit('users', 'root', { password: hash }), 200);
    await run.fault('kill', `SIGKILL of ${master.id} during changes`, async () => {
      const changes = [1, 2, 3].map((i) => edit('destinations', `/queue/q${i}`, { maxMessages: i }));
      await cluster.kill(master);
      t.same(await Promise.all([...changes, edit('users', 'bob', { password: hash })]), [200, 200, 200, 200]);
    });
    await progress(200);
    cluster.revive(master);
    await cluster.settled();
    await until('the old master to store the settings', async () => {
      const stored = await storedSettings(master);
      return stored !== '' && stored === (await storedSettings(slave));
    });
    const view = (await (await cluster.ask(master, '/api/v1/settings')).json()) as SettingsView;
    t.equal(view.revision, 5, 'each change is one revision');
    for (const node of cluster.nodes) t.match(await (await cluster.ask(node, '/api/v1/users')).text(), 'bob');
    t.match(await readFile(`${slave.data}/formats.json`, 'utf8'), '"settings": 2');
  };
  await underModestLoad(t, faults, { secured: true });
});

t.test('a file is adopted, and no node is open after a restart, as a new member or after an import', async (t) => {
  const link = "links: [{ name: lyon, uri: 'tcp://127.0.0.1:PORT', login: l, passcode: hidden-word }]";
  const cluster = await ProcessCluster.prepare({ config: '', login: 'root:secret' });
  t.teardown(async () => cluster.stop(!t.passing()));
  const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  const [config, file, backup] = ['lockstep.yaml', 'broker.yaml', 'backup'].map(
    (name) => `${cluster.directory}/${name}`,
  );
  const policy = 'destinations: [{ match: /queue/a, maxMessages: 1 }]';
  await cluster.configure(`${policy}\n${link.replace('PORT', String(a.stompPort))}`);
  for (const node of cluster.nodes) cluster.revive(node);
  await cluster.connected();

  t.match(
    (await run(a, 'policies', 'set', '/queue/b', 'maxMessages=2')).stderr,
    /node b: its file still sets `destinations`/,
  );
  t.match(
    (await run(a, 'settings', 'adopt', '--yes')).stdout,
    /secrets: \{ lyon: … \}.*delete `destinations` and `links`/s,
  );
  t.notMatch((await run(b, 'settings', 'show')).stdout, 'hidden-word');
  await cluster.configure('secrets: { lyon: hidden-word }');
  for (const node of cluster.nodes)
    t.equal((await cluster.ask(node, '/api/v1/reload', { method: 'POST' })).status, 200);

  const users = `users: [{ name: root, password: '${hash}', groups: [ops] }, { name: bob, password: '${hash}', groups: [ops] }]`;
  await writeFile(file!, `${users}\npermissions: [{ match: '>', read: [ops] }]`);
  t.match((await run(a, 'settings', 'apply', file!, '--yes')).stderr, /nobody could administer/);
  await writeFile(file!, `${users}\npermissions: [{ match: '>', admin: [ops] }, { match: /queue/x, read: [ops] }]`);
  t.match(await run(a, 'settings', 'apply', file!), { code: 1, stderr: /never applies.*add --yes/s });
  t.match((await run(a, 'settings', 'apply', file!, '--yes')).stdout, 'revision 2 is in force on all nodes');
  t.match((await run(c, 'settings', 'apply', file!, '--yes')).stdout, 'no differences');
  t.equal((await run(a, 'backup', backup!)).code, 0);
  t.equal((await run(b, 'users', 'remove', 'bob')).code, 0);
  t.match(
    (await run(b, 'policies', 'set', '>', 'retain=1', '--base-revision', '2')).stderr,
    /latest is 3.*- users bob/s,
  );
  t.match(await run(a, 'import', backup!, '--json'), {
    code: 0,
    stderr: /other settings, which stay out: `lockstep settings apply /,
  });
  t.equal(await statusOf(c, 'bob:secret'), 401, 'an import alone brings back no user');

  const d = await cluster.join('d');
  await until('node d to refuse requests', async () => (await statusOf(d, '')) === 503);
  const body = { id: 'd', address: `127.0.0.1:${d.peerPort}` };
  t.equal((await cluster.ask(a, '/api/v1/members', { method: 'POST', body })).status, 200);
  await until('node d to know the users', async () => (await statusOf(d, 'root:secret')) === 200);
  t.equal(await statusOf(d, ''), 401);

  await Promise.all(cluster.nodes.map((node) => cluster.kill(node)));
  cluster.revive(a);
  await until('node a to know the users without a majority', async () => (await statusOf(a, 'root:secret')) === 200);
  t.same([await statusOf(a, ''), await statusOf(a, 'bob:secret')], [401, 401]);
  for (const node of [b, c, d]) cluster.revive(node);
  await cluster.connected();
  t.match((await run(a, 'import', backup!, '--settings')).stdout, /\+ users bob.*revision 4 is in force/s);

  const single = `${cluster.directory}/single`;
  await writeFile(config!, `data: ${single}\nlisteners: [{ stomp: '0.0.0.0:0' }]`);
  t.match((await lockstep('check-config', config!)).stderr, 'is beyond loopback');
  const { code, stderr } = await lockstep('import', single, backup!, '--settings');
  t.same([code, stderr.includes('settings apply')], [0, false]);
  t.equal((await lockstep('check-config', config!)).code, 0, "the broker's users count");
  await writeFile(`${single}/settings.json`, '{');
  t.equal((await lockstep('check-config', config!)).code, 0, 'also if only its log has them');
});

t.test('a node reads its stored settings in both formats, and ignores them when a bit has changed', async (t) => {
  const cluster = await ProcessCluster.start({ config: '', login: 'root:secret' });
  t.teardown(async () => cluster.stop(!t.passing()));
  const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  const file = `${c.data}/settings.json`;
  for (const name of ['root', 'bob']) {
    const body = { section: 'users', name, action: 'set', values: { password: hash } };
    t.equal((await cluster.ask(a, '/api/v1/settings/entries', { method: 'POST', body })).status, 200);
  }
  await until('node c to store the users', async () => (await storedSettings(c)).includes('bob'));
  await Promise.all(cluster.nodes.map((node) => cluster.kill(node)));
  const text = await readFile(file, 'utf8');

  await writeFile(file, JSON.stringify((JSON.parse(text) as { settings: object }).settings));
  cluster.revive(c);
  await until('node c to know the users of format 1', async () => (await statusOf(c, 'bob:secret')) === 200);
  await cluster.kill(c);

  await writeFile(file, text.replace('"revision": 2', '"revision": 6'));
  for (const node of [a, b, c]) cluster.revive(node);
  await cluster.connected();
  t.equal((await run(a, 'users', 'remove', 'bob')).code, 0);
  await until('node c to refuse the removed user', async () => (await statusOf(c, 'bob:secret')) === 401);
  await until('node c to replace the file', async () => (await readFile(file, 'utf8')).includes('"revision": 3'));
  t.match(await readFile(`${c.data}.log`, 'utf8'), 'settings.json is damaged');
});

t.test(
  'a node that missed the removal of a user passes no change to the master, and neither does a witness',
  async (t) => {
    const cluster = await ProcessCluster.start({ config: '', login: 'root:secret' });
    t.teardown(async () => cluster.stop(!t.passing()));
    const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
    const edit = async ({ adminPort }: ProcessNode, login: string, name: string, action = 'set'): Promise<number> => {
      const headers = { 'content-type': 'application/json', authorization: `Basic ${btoa(login)}` };
      const body = JSON.stringify({ section: 'users', name, action, values: { password: hash } });
      return (await fetch(`http://127.0.0.1:${adminPort}/api/v1/settings/entries`, { method: 'POST', headers, body }))
        .status;
    };
    t.same([await edit(a, 'root:secret', 'root'), await edit(c, 'root:secret', 'bob')], [200, 200]);
    // The answer waits only briefly for the disk of node c.
    await until('node c to store the users', async () => (await storedSettings(c)).includes('bob'));
    await cluster.kill(c);
    t.equal(await edit(a, 'root:secret', 'bob', 'remove'), 200);
    for (const node of [a, b]) cluster.signal(node, 'SIGSTOP');
    cluster.revive(c);
    await until('node c to accept the removed user', async () => (await statusOf(c, 'bob:secret', 'status')) === 200);
    const ofRemoved = edit(c, 'bob:secret', 'eve');
    await statusOf(c, 'bob:secret');
    for (const node of [a, b]) cluster.signal(node, 'SIGCONT');
    t.ok([401, 503].includes(await ofRemoved));

    await cluster.settled();
    const w = await cluster.join('w', ['--witness']);
    await until('the witness to start', async () => (await statusOf(w, '', 'status')) === 200);
    const ofNobody = edit(w, ':', 'eve');
    const body = { id: 'w', address: `127.0.0.1:${w.peerPort}`, witness: true };
    t.equal((await cluster.ask(a, '/api/v1/members', { method: 'POST', body })).status, 200);
    t.ok([403, 503].includes(await ofNobody));
    t.notMatch(await (await cluster.ask(a, '/api/v1/users')).text(), '"eve"');
  },
);
