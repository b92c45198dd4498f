/** Root runs commands on the data directory of another user. Other users see that their own commands work. */
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep, program, ProgramRun } from '../harness/program-runs.ts';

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
