/** Follows docs/start/install.md and production-cluster.md word for word. Each machine is a host in its own namespaces. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { Guide } from '../harness/guide.ts';
import { PrivateHosts } from '../harness/private-hosts.ts';
import { Terminal } from '../harness/terminal.ts';
import { root, testedTarball } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const ids = ['a', 'b', 'c', 'd'] as const;
const password = 'correct horse';
const hostOf = (id: string): string => `broker-${id}.example`;

/** Types the password at both prompts of a command. */
async function enterPassword(terminal: Terminal): Promise<void> {
  for (const prompt of [/password: /, /again: /]) {
    await terminal.shows(prompt);
    terminal.type(`${password}\r`);
  }
}

/** Follows "Install on a server" in each terminal, whose directory gets the tarball. */
async function install(terminals: Iterable<Terminal>, directory: string): Promise<void> {
  const guide = new Guide('docs/start/install.md', 'Install on a server');
  const installation = guide.next('npm install --global');
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };
  copyFileSync(await testedTarball(join(directory, 'packed')), join(directory, `lockstep-${version}.tgz`));
  // A host has only one user id, so `lockstep` becomes another name for it.
  const alias = `echo 'lockstep:x:0:0::/:' >> /etc/passwd; echo 'lockstep:x:0:' >> /etc/group; mkdir -p /etc/systemd/system`;
  const preparation = guide.next('useradd --system').replace(/^useradd .*/, alias);
  for (const terminal of terminals) await terminal.run(`${installation}${preparation}`);
}

t.test('the production guide installs three nodes with TLS and users, and adds a fourth', async (t) => {
  const guide = new Guide('docs/start/production-cluster.md');
  const hosts = await PrivateHosts.make(ids.map(hostOf), t.testdir({}));
  t.teardown(() => hosts.remove());
  const open = async (id: string, directory: string, name: string): Promise<Terminal> => {
    const terminal = await Terminal.open(hosts, hostOf(id), directory, `${id}-${name}`);
    // Each host has its own /opt, but shares /usr with the machine.
    await terminal.run('export npm_config_prefix=/opt/npm npm_config_cache=/opt/cache PATH=/opt/npm/bin:$PATH');
    return terminal;
  };

  // 1. Install Lockstep.
  const terminals = new Map<string, Terminal>();
  for (const id of ids) terminals.set(id, await open(id, hosts.shared, 'shell'));
  await install(terminals.values(), hosts.shared);

  // 2. Create the certificates on one machine, and copy them.
  const authority = await open('a', hosts.shared, 'authority');
  await authority.run(guide.next('openssl req'));
  const copyCertificates = async (id: string): Promise<void> => {
    await terminals.get(id)!.run(`cp ${hosts.shared}/certs/${id}/* /etc/lockstep`);
  };
  for (const id of ['a', 'b', 'c']) await copyCertificates(id);
  const protect = guide.next('chown lockstep');
  for (const id of ['a', 'b', 'c']) await terminals.get(id)!.run(protect);

  // 3. Choose a password for the local administrator.
  authority.start(guide.next('lockstep passwd'));
  await enterPassword(authority);
  const [hash] = /scrypt\$\S+/.exec(await authority.shows(/scrypt\$\S+(?=\s)/))!;

  // 4. Write the configuration, and check it.
  const yaml = guide.next('broker: shop').replace('scrypt$…', () => hash);
  const configure = async (id: string, text: string): Promise<void> => {
    writeFileSync(join(hosts.shared, `${id}.yaml`), text);
    await terminals.get(id)!.run(`cp ${hosts.shared}/${id}.yaml /etc/lockstep/lockstep.yaml`);
  };
  const check = guide.next('check-config');
  // The hosts have no service manager.
  t.match(guide.next('systemctl enable'), 'lockstep@a');
  const start = guide.next('lockstep start');
  const nodes = new Map<string, Terminal>();
  for (const id of ['a', 'b', 'c']) {
    await configure(id, yaml);
    await terminals.get(id)!.run(check.replace('--node a', `--node ${id}`));
    // 5. Start the nodes.
    nodes.set(id, await open(id, '/', 'node'));
    nodes.get(id)!.start(start.replace('--node a', `--node ${id}`));
  }

  // 6. Create permissions and users.
  const client = await open('b', '/etc/lockstep', 'client');
  const withPassword = (commands: string): string => commands.replace('PASSCODE=…', `PASSCODE='${password}'`);
  await client.run(
    'for id in a b c; do until curl -sf --cacert ca.crt https://broker-$id.example:8161/readyz; do :; done; done',
  );
  await client.run(withPassword(guide.next('lockstep status')));
  const [permit = '', ...others] = guide.next('lockstep users add').split('\n');
  // A test types faster than a new cluster raises its feature level.
  await client.run(`until ${permit}; do :; done`);
  const created = client.run(others.join('\n'));
  await enterPassword(client);
  await enterPassword(client);
  await created;

  // 7. Send and receive a message.
  const trial = withPassword(guide.next('lockstep send'));
  t.match(await client.run(trial), /^hello$/m, 'a message arrives over TLS');
  nodes.get('a')!.type('\u0003');
  await client.run('while curl -s --cacert ca.crt https://broker-a.example:8161/healthz; do :; done');
  t.match(await client.run(trial), /^hello$/m, 'a message arrives while one machine is down');
  nodes.get('a')!.start(start);

  // Renew a certificate.
  await authority.run(guide.next('certificate a 365'));
  await copyCertificates('a');
  const served =
    'openssl s_client -connect broker-a.example:61612 </dev/null 2>/dev/null | openssl x509 -noout -serial';
  await terminals
    .get('a')!
    .run('until curl -sf --cacert /etc/lockstep/ca.crt https://broker-a.example:8161/readyz; do :; done');
  await terminals
    .get('a')!
    .run(`until [ "$(${served})" = "$(openssl x509 -noout -serial -in /etc/lockstep/node.crt)" ]; do :; done`);

  // Add a fourth node.
  await authority.run('certificate d 455 DNS:broker-d.example');
  await copyCertificates('d');
  await configure('d', yaml.replace(' c: broker-c.example:61619', '$&, d: broker-d.example:61619'));
  nodes.set('d', await open('d', '/', 'node'));
  nodes.get('d')!.start(start.replace('--node a', '--node d'));
  await client.run(guide.next('members add'));
  // The command does not wait for the new node, which knows the users only when it has caught up.
  await client.run('until curl -sf --cacert ca.crt https://broker-d.example:8161/readyz; do :; done');
  t.match(await client.run('lockstep members --admin https://broker-d.example:8161 --ca ca.crt'), /^d /m);
  t.same(guide.rest, [], 'every command was run');
});
