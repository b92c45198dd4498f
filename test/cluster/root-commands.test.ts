/** Root runs commands on the data directory of another user. Other users see that their own commands work. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

import t from 'tap';

import { Authority } from '../harness/certificates.ts';
import { mayMount, ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep, program, ProgramRun, spawnProgram } from '../harness/program-runs.ts';

const self = process.getuid!();
const owner = self === 0 ? 4711 : self;

const cluster = await ProcessCluster.start({ nodes: 1, age: null });
t.teardown(() => cluster.stop(!t.passing()));
const node = cluster.nodes[0]!;
chmodSync(cluster.directory, 0o755);

// Only the user of the test can read the sources.
const hidden = join(cluster.directory, 'hidden');
mkdirSync(hidden, { mode: 0o700 });
const [backup, plain] = [join(hidden, 'backup'), join(hidden, 'plain')];
await lockstep('send', cluster.uriOf(node), '/queue/q', 'kept');
await lockstep('backup', backup, '--admin', `127.0.0.1:${node.adminPort}`);
await cluster.kill(node, 'SIGTERM');
await lockstep('export', node.data, plain);

function makeOwned(name: string): string {
  const data = join(cluster.directory, name);
  mkdirSync(data, { mode: 0o700 });
  chownSync(data, owner, process.getgid!());
  return data;
}

function listOwners(data: string): readonly number[] {
  const names = readdirSync(data, { recursive: true, encoding: 'utf8' });
  return [...new Set(names.map((name) => statSync(join(data, name)).uid))];
}

t.test('restore and import read their sources, and write as the owner', async (t) => {
  const commands: readonly ((data: string) => readonly string[])[] = [
    (data) => ['restore', backup, '--data', data, '--yes'],
    (data) => ['restore', plain, '--data', data, '--node', 'a', '--yes'],
    (data) => ['restore', node.data, '--data', data, '--yes'],
    (data) => ['import', data, plain],
  ];
  for (const [i, argsOf] of commands.entries()) {
    const data = makeOwned(`target-${i}`);
    t.match(await lockstep(...argsOf(data)), { code: 0 }, argsOf(data).join(' '));
    t.same(listOwners(data), [owner]);
    t.match(await lockstep('export', data, '-'), { stdout: /"body":"kept"/ });
  }
});

t.test('a restore from standard input leaves no copy, and the node then runs as the owner', async (t) => {
  const data = makeOwned('piped');
  const args = [program, 'restore', '-', '--data', data, '--yes'];
  t.equal(spawnSync(process.execPath, args, { input: readFileSync(backup) }).status, 0);
  t.notMatch(readdirSync(data).join(), 'restore-input');
  const started = new ProgramRun(['start', '--data', data, '--broker', 'test', '--stomp', '127.0.0.1:0']);
  t.teardown(() => void started.child.kill('SIGKILL'));
  await started.line(/"role":"master"/);
  t.match(readFileSync(`/proc/${started.child.pid}/status`, 'utf8'), `Uid:\t${owner}\t${owner}\t${owner}`);
  // A running node renames files while they are listed.
  started.child.kill('SIGKILL');
  await once(started.child, 'exit');
  t.same(listOwners(data), [owner]);
});

t.test('no command writes through a link to a folder that the owner may not write to', async (t) => {
  const foreign = join(cluster.directory, 'foreign');
  mkdirSync(foreign, { mode: 0o555 });
  for (const command of ['import', 'start']) {
    const data = makeOwned(`linked-${command}`);
    symlinkSync(foreign, join(data, 'journal'));
    const args = command === 'import' ? [data, plain] : ['--data', data, '--stomp', '127.0.0.1:0'];
    t.match(await lockstep(command, ...args), { stderr: /no (?:write )?permission/ }, command);
    t.same(readdirSync(foreign), [], command);
  }
});

t.test('a node warns of the files that it cannot read again as the owner', async (t) => {
  const { cert, key } = await (await Authority.create('company')).certify(hidden, 'server');
  const config = join(hidden, 'lockstep.yaml');
  writeFileSync(config, JSON.stringify({ tls: { cert, key }, listeners: [{ stomps: '127.0.0.1:0' }] }));
  const started = new ProgramRun(['start', '--data', makeOwned('renewing'), '--config', config]);
  t.teardown(() => void started.child.kill('SIGKILL'));
  await started.line(/"msg":"ready"/);
  const named = /renewals of certificates will fail.* cannot read (.*?): /.exec(started.lines.join('\n'))?.[1];
  t.equal(named, owner === self ? undefined : [config, cert, key].join(', '));
});

t.test('a program that the owner cannot read restores, and names the remedy when it cannot start', async (t) => {
  const repository = join(dirname(program), '../../..');
  for (const part of ['package.json', 'packages/broker/package.json', 'packages/broker/bin', 'build/program'])
    cpSync(join(repository, part), join(hidden, part), { recursive: true });
  const data = makeOwned('hidden-program');
  const run = (...args: readonly string[]): object =>
    spawnSync(process.execPath, [join(hidden, 'packages/broker/bin/lockstep.js'), ...args], {
      encoding: 'utf8',
      // A node that starts stops again, because its input has ended.
      env: { LOCKSTEP_ENDS_WITH_STDIN: 'yes' },
    });
  t.match(run('restore', backup, '--data', data, '--yes'), { status: 0 });
  const refusal = { status: 2, stderr: /the owner of .* \(user 4711\) cannot read .*hidden.*chown -R/ };
  t.match(
    run('start', '--data', data, '--broker', 'test', '--stomp', '127.0.0.1:0'),
    owner === self ? { status: 0 } : refusal,
  );
});

if (mayMount()) {
  t.test("a node has the owner's groups, through which it may read keys", async (t) => {
    writeFileSync(join(hidden, 'passwd'), `broker:x:${owner}:${owner}::/:/bin/false\n`);
    writeFileSync(join(hidden, 'group'), 'keys:x:4712:broker\n');
    const mounts = 'mount --bind "$0/passwd" /etc/passwd && mount --bind "$0/group" /etc/group && exec "$@"';
    const wrapper = ['unshare', '--mount', 'sh', '-c', mounts, hidden];
    const child = spawnProgram(['start', '--data', makeOwned('grouped'), '--stomp', '127.0.0.1:0'], { wrapper });
    t.teardown(() => void child.kill('SIGKILL'));
    // The log begins when the user has changed.
    await once(child.stdout, 'readable');
    const status = readFileSync(`/proc/${child.pid}/status`, 'utf8');
    t.match(status, new RegExp(`^Groups:\\s+${owner} 4712 ?$`, 'm'));
    t.match(status, new RegExp(`^Gid:(?:\\s+${owner}){4}$`, 'm'), "not the directory's group");
  });
}
