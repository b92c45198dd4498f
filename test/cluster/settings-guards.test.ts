/** Changes of the settings that would open the broker, break logins, or not have the effect that they seem to have. */
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import type { SettingsView } from '@lockstep/api';
import { connect } from '@lockstep/client';
import t from 'tap';

import type { SeenAlarm } from '../harness/alarm-watch.ts';
import { Authority } from '../harness/certificates.ts';
import { lockstep } from '../harness/commands.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Ended } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const password = (await lockstep('passwd', 'root', '--password', 'secret')).stdout.trim();
const rescue = { name: 'rescue', password, groups: ['ops'] };
const shop = { name: 'shop', password, groups: ['apps'] };
const permissions = [{ match: '>', read: ['apps', 'ops'], write: ['apps', 'ops'], admin: ['ops'] }];
const destinations = [{ match: '/queue/old', maxMessages: 1 }];

const fileOf = (directory: string, id: string, name = 'lockstep.yaml'): string => join(directory, `etc-${id}`, name);
const configOf = (more: object): string => JSON.stringify({ ...patientSettings, users: [rescue], ...more });

const cluster = await ProcessCluster.start({
  login: 'rescue:secret',
  async flagsOf(id, directory) {
    await mkdir(fileOf(directory, id, ''));
    await writeFile(fileOf(directory, id), configOf({}));
    return ['--config', fileOf(directory, id)];
  },
});
t.teardown(() => cluster.stop(!t.passing()));
await cluster.connected();
const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];

function run(...args: string[]): Promise<Ended> {
  return lockstep(...args, '--admin', `http://rescue:secret@127.0.0.1:${a.adminPort}`);
}

async function save(document: object | null): Promise<string> {
  const file = join(cluster.directory, 'broker.yaml');
  await writeFile(file, document === null ? '' : JSON.stringify(document));
  return file;
}

const apply = async (document: object | null, ...flags: string[]): Promise<Ended> =>
  run('settings', 'apply', await save(document), '--yes', ...flags);

/** Resolves with the body of the answer. */
async function post(path: string, body: object): Promise<string> {
  return (await cluster.ask(b, `/api/v1/${path}`, { method: 'POST', body })).text();
}

const done = '"done":true';

async function configure(node: ProcessNode, more: object): Promise<Response> {
  await writeFile(fileOf(cluster.directory, node.id), configOf(more));
  return cluster.ask(node, '/api/v1/reload', { method: 'POST' });
}

async function revision(): Promise<number> {
  return ((await (await cluster.ask(a, '/api/v1/settings')).json()) as SettingsView).revision;
}

async function alarmsOf(code: string): Promise<string> {
  const alarms = (await (await cluster.ask(c, '/api/v1/alarms')).json()) as (SeenAlarm & { node: string })[];
  return alarms.flatMap((alarm) => (alarm.code === code ? [`${alarm.node}: ${alarm.reason}`] : [])).join('\n');
}

t.test('no way removes all permissions or all settings without --allow-open', async (t) => {
  t.match(await post('settings', { document: { users: [shop], destinations } }), done);
  t.match(await post('settings', { document: { users: [shop] } }), done, 'a broker without permissions needs no flag');
  const backup = join(cluster.directory, 'open.backup');
  t.equal((await run('backup', backup)).code, 0);
  t.match(await apply(null), { code: 1, stderr: /deletes all settings.*--allow-open/ });
  t.match(await post('settings', { document: { users: [], destinations: [] } }), 'deletes all settings');
  t.match(await post('settings', { document: { users: [shop], permissions } }), done);

  const refused = { code: 1, stderr: /removes all permissions.*--allow-open/ };
  t.match(await apply({ users: [shop] }), refused);
  for (const path of ['settings', 'settings/adopt'])
    t.notMatch(await post(path, { document: { users: [shop], permissions: null } }), done);
  t.match(await run('settings', 'apply', '--revision', '2', '--yes'), refused);
  t.match(await run('permissions', 'remove', '>'), refused);
  t.match(await run('import', backup, '--settings'), refused);
  t.match(await post('settings', { document: { users: [shop] } }), refused.stderr);
  t.match(await run('settings', 'diff', await save({ users: [shop] })), {
    code: 0,
    stderr: /warning: the change removes all/,
  });
  t.equal(await revision(), 3);

  const [single, closed] = [join(cluster.directory, 'single'), join(cluster.directory, 'closed.backup')];
  t.equal((await run('backup', closed)).code, 0);
  t.equal((await lockstep('import', single, closed, '--settings')).code, 0);
  t.match(await lockstep('import', single, backup, '--settings'), refused, 'into a data directory');
  t.equal((await lockstep('import', single, backup, '--settings', '--allow-open')).code, 0);

  t.equal((await run('permissions', 'remove', '>', '--allow-open')).code, 0);
  t.match(await post('settings', { document: { users: [shop], permissions } }), done);
  t.equal((await run('import', backup, '--settings', '--allow-open')).code, 0);
});

t.test('the last user stays while one node has no local user', async (t) => {
  t.equal((await configure(c, { users: [] })).status, 200);
  t.match(await run('users', 'remove', 'shop'), { code: 1, stderr: /leaves node c without users/ });
  await writeFile(fileOf(cluster.directory, 'c'), configOf({}));
  cluster.signal(c, 'SIGHUP');
  await until('node c to have its user again', async () => (await cluster.status(c)) !== null);
  t.match(await post('settings/entries', { section: 'users', name: 'shop', action: 'remove' }), done);
});

t.test('the same password changes nothing', async (t) => {
  t.match(await post('settings', { document: { users: [shop] } }), done);
  const before = await revision();
  await using client = await connect(cluster.uriOf(c), {
    login: 'shop',
    passcode: 'secret',
    connectTimeoutMs: Infinity,
  });
  t.match((await run('users', 'passwd', 'shop', '--password', 'secret')).stdout, 'no differences');
  const body = { section: 'users', name: 'shop', action: 'change', password: 'secret' };
  t.match(await (await cluster.ask(b, '/api/v1/settings/entries', { method: 'POST', body })).json(), {
    changed: false,
  });
  t.equal(await revision(), before);
  await t.resolves(client.send('/queue/orders', ''));
  t.match((await run('users', 'passwd', 'shop', '--password', 'other')).stdout, '1 connected client loses access');
});

t.test('a missing file of `ldap` or `oidc` is refused', async (t) => {
  const ldap = { servers: ['ldaps://127.0.0.1:1'], userBase: 'dc=example', ca: 'company.pem' };
  const oidc = { issuer: 'https://127.0.0.1:1', audience: 'lockstep', ca: 'company.pem' };
  const { ca } = await (await Authority.create('company')).certify(cluster.directory, 'server');
  const caOf = ({ id }: ProcessNode): string => fileOf(cluster.directory, id, 'company.pem');
  await copyFile(ca, caOf(a));
  await writeFile(caOf(b), 'no certificate');
  for (const [key, section] of Object.entries({ ldap, oidc })) {
    const answer = await post('settings', { document: { users: [shop], [key]: section } });
    t.match(answer, new RegExp(`node b: ${key}.ca: .* contains no certificate.*node c: ${key}.ca: cannot read`));
    t.match(await (await configure(c, { [key]: section })).text(), `${key}.ca: cannot read`, 'a reload');
  }
  t.match((await lockstep('check-config', fileOf(cluster.directory, 'c'))).stderr, 'oidc.ca: cannot read');
  t.equal((await configure(c, {})).status, 200);
});

t.test('a file that overrides a change is named, and has an alarm until it is tidied', async (t) => {
  t.equal((await apply(null, '--allow-open')).code, 0);
  t.equal((await configure(c, { users: [rescue, shop], destinations })).status, 200);
  t.match(await run('settings', 'adopt', await save({ users: [shop], destinations }), '--yes'), {
    stdout: /in force on all nodes/,
    stderr: /^$/,
  });
  const stdout = /is in force, but the file of node c overrides the change/;
  t.match(await run('users', 'set', 'shop', '--group', 'none'), { code: 0, stdout });
  t.match(await run('users', 'remove', 'shop'), { code: 0, stdout, stderr: /node c overrides .* the user shop/ });
  t.match(await run('policies', 'remove', '/queue/old'), { code: 0, stdout, stderr: /node c .* `destinations`/ });
  const isRaised = async (): Promise<boolean> =>
    /^c: .* the user shop and `destinations`$/.test(await alarmsOf('settings-overridden'));
  await until('the alarm', isRaised);

  await cluster.kill(c, 'SIGTERM');
  t.match(await readFile(join(c.data, 'overrides.json'), 'utf8'), 'shop');
  cluster.revive(c);
  await cluster.settled();
  await until('the alarm after a restart', isRaised);
  t.equal((await configure(c, {})).status, 200);
  await until('the alarm to end', async () => (await alarmsOf('settings-overridden')) === '');
});

t.test('a witness that lists a removed user is named, and applies the permissions of the broker', async (t) => {
  t.match(await post('settings', { document: { users: [shop] } }), done);
  const file = join(cluster.directory, 'witness.yaml');
  await writeFile(file, configOf({ users: [rescue, shop] }));
  const w = await cluster.join('w', ['--witness', '--config', file]);
  t.match(await post('members', { id: 'w', address: `127.0.0.1:${w.peerPort}`, witness: true }), done);
  const removal = { section: 'users', name: 'shop', action: 'remove', dryRun: true };
  const named = '"overrides":[{"node":"w","users":["shop"],"keys":[]}]';
  await until('the witness to be named', async () => (await post('settings/entries', removal)).includes(named));

  const statusAtWitness = async (user: string, path: string): Promise<number> => {
    const headers = { authorization: `Basic ${btoa(`${user}:secret`)}` };
    return (await fetch(`http://127.0.0.1:${w.adminPort}/api/v1/${path}`, { headers })).status;
  };
  await until('the witness to serve', async () => (await statusAtWitness('shop', 'settings')) === 200);
  t.match(await post('settings', { document: { users: [shop], permissions } }), done);
  for (const path of ['settings', 'queues/orders/messages'])
    t.same([await statusAtWitness('shop', path), await statusAtWitness('rescue', path)], [403, 200], path);
  const backup = await fetch(`http://127.0.0.1:${w.adminPort}/api/v1/backup`, {
    headers: { authorization: `Basic ${btoa('rescue:secret')}` },
  });
  t.not(backup.headers.get('lockstep-from'), 'w', 'another node makes the backup for a witness');
  t.match(await backup.text(), /^\{"lockstep":"export".*\n\{"lockstep":"end".*\n$/s);
});
