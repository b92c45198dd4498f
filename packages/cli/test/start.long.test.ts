import { once } from 'node:events';
import { createConnection } from 'node:net';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from './lockstep.ts';
import { lockstepProgram, Program } from './program.ts';

interface Started {
  readonly program: Program;
  readonly ready: Readonly<Record<string, unknown>>;
}

/** Starts a node with free ports, and waits until it is ready. The node ends with the test. */
async function started(
  t: Test,
  more: readonly string[] = [],
  environment: Record<string, string> = {},
): Promise<Started> {
  const program = new Program(['start', '--data', t.testdirName, '--stomp', '0', '--admin', '0', ...more], environment);
  t.teardown(() => program.child.kill('SIGKILL'));
  return { program, ready: await program.line('ready') };
}

t.test('the log line `ready` names all open ports, and SIGTERM ends the node with exit code 0', async (t) => {
  t.testdir({});
  const { program, ready } = await started(t, [
    '--stomp',
    '0',
    '--node',
    'b',
    '--members',
    'b=127.0.0.1:9,c=127.0.0.1:8',
  ]);
  t.match(ready, { level: 'info', broker: 'lockstep', node: 'b', role: 'master', peers: '127.0.0.1:9' });
  const addresses = [...String(ready['stomp']).split(','), String(ready['admin'])];
  t.equal(addresses.length, 3);
  for (const address of addresses) {
    const socket = createConnection({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
    await once(socket, 'connect');
    socket.destroy();
  }
  const health = await fetch(`http://${String(ready['admin'])}/healthz`);
  t.equal(health.status, 200);
  program.child.kill('SIGTERM');
  const { code, stdout } = await program.ended;
  t.equal(code, 0);
  t.match(stdout, /"why":"SIGTERM","msg":"stopping"/);
  t.match(stdout, /"msg":"stopped"/);
});

t.test('a second signal ends a stopping node at once', async (t) => {
  t.testdir({});
  const { program } = await started(t, [], { FAKE: 'stuck' });
  program.child.kill('SIGINT');
  await program.line('stopping');
  // oxlint-disable-next-line no-restricted-globals -- repeats the signal until the node counts it as a second one
  const again = setInterval(() => program.child.kill('SIGINT'), 100);
  const { code, stdout } = await program.ended;
  clearInterval(again);
  t.equal(code, 1);
  t.match(stdout, /received a second request to stop/);
});

t.test('two signals at the same time, as from a terminal and from pnpm, count as one', async (t) => {
  t.testdir({});
  const { program, ready } = await started(t, [], { FAKE: 'stuck' });
  // The paused program gets both signals when it continues, however slowly this process sends them.
  for (const signal of ['SIGSTOP', 'SIGINT', 'SIGTERM', 'SIGCONT'] as const) program.child.kill(signal);
  await program.line('stopping');
  const health = await fetch(`http://${String(ready['admin'])}/healthz`);
  t.equal(health.status, 200, 'the node is still stopping cleanly');
});

t.test('with LOCKSTEP_ENDS_WITH_STDIN, a node ends when its standard input closes', async (t) => {
  t.testdir({});
  const { program } = await started(t, [], { LOCKSTEP_ENDS_WITH_STDIN: '1' });
  program.child.stdin.end();
  t.equal((await program.ended).code, 0);
});

t.test('without LOCKSTEP_ENDS_WITH_STDIN, a node ignores the end of its standard input', async (t) => {
  t.testdir({});
  const { program, ready } = await started(t);
  program.child.stdin.end();
  const health = await fetch(`http://${String(ready['admin'])}/healthz`);
  t.equal(health.status, 200);
  program.child.kill('SIGTERM');
  t.match((await program.ended).stdout, /"why":"SIGTERM"/);
});

t.test('a failed disk or a broken invariant ends the node, and the log gives advice', async (t) => {
  t.testdir({});
  for (const [fake, expected, advice] of [
    ['disk', 'this node stops: sync journal/1.seg: EIO', 'check the disk'],
    ['assertion', 'this node stops: two and two are five', 'this is a bug in Lockstep: report it'],
  ] as const) {
    const args = ['start', '--data', t.testdirName, '--stomp', '0'];
    const { code, stdout } = await new Program(args, { FAKE: fake }).ended;
    t.equal(code, 1, fake);
    const fatal = stdout.split('\n').filter((line) => line.includes('"level":"fatal"'));
    t.equal(fatal.length, 1);
    const line = JSON.parse(fatal[0] as string) as { msg: string; advice: string };
    t.equal(line.msg, expected);
    t.match(line.advice, advice);
  }
});

t.test('a data directory can be used by one process at a time, and only by its own node', async (t) => {
  t.testdir({});
  const { program } = await started(t);
  const args = ['start', '--data', t.testdirName, '--stomp', '0'];
  const second = await lockstep(args);
  t.equal(second.code, 2);
  t.match(
    second.stderr,
    `lockstep: data: ${t.testdirName} is in use by process ${program.child.pid}: stop that process first`,
  );
  t.match(second.stderr, /if this is a copy of its data, repeat the copy while it is stopped$/m);
  program.child.kill('SIGKILL');
  await program.ended;
  const other = await lockstep([...args, '--node', 'b']);
  t.equal(other.code, 2);
  t.match(other.stderr, "belongs to node 'a' of broker 'lockstep', but this is node 'b' of broker 'lockstep'");
  const elsewhere = await lockstep([...args, '--broker', 'lyon']);
  t.equal(elsewhere.code, 2);
  const again = await started(t);
  again.program.child.kill('SIGTERM');
  t.equal((await again.program.ended).code, 0, 'the same node can start again, even after SIGKILL');
});

t.test('a port that is in use causes exit code 1, and the error names its flag', async (t) => {
  t.testdir({});
  const { ready } = await started(t);
  const base = ['start', '--data', `${t.testdirName}-2`];
  const stomp = await lockstepProgram([...base, '--stomp', String(ready['stomp'])]);
  t.equal(stomp.code, 1);
  t.match(stomp.stderr, `lockstep: --stomp ${String(ready['stomp'])}: the port is in use by another program`);
  const admin = await lockstepProgram([...base, '--stomp', '0', '--admin', String(ready['admin'])]);
  t.equal(admin.code, 1);
  t.match(admin.stderr, `lockstep: --admin ${String(ready['admin'])}: the port is in use by another program`);
});

t.test('an address of another machine causes exit code 1', async (t) => {
  const address = '203.0.113.5:61613';
  const args = ['start', '--data', t.testdir({}), '--stomp', address, '--anonymous'];
  const { code, stderr } = await new Program(args, {}).ended;
  t.equal(code, 1);
  t.match(stderr, `lockstep: --stomp ${address}: this machine does not have that address`);
});

t.test('an unusable or damaged data directory is refused with an explanation', async (t) => {
  const directory = t.testdir({ file: '', damaged: { 'owner.json': '{' } });
  for (const [data, exitCode, expected] of [
    ['file', 2, 'cannot be used: it is a file: name another directory with --data'],
    ['file/below', 2, 'cannot be used: a parent of it is a file'],
    ['damaged', 1, 'is damaged: it must name the broker and node of this data'],
  ] as const) {
    const args = ['start', '--data', join(directory, data), '--stomp', '0'];
    const { code, stderr } = await lockstep(args);
    t.equal(code, exitCode, data);
    t.match(stderr, expected);
  }
});

t.test('--pretty writes the log as readable text', async (t) => {
  t.testdir({});
  const program = new Program(['start', '--data', t.testdirName, '--stomp', '0', '--pretty'], { FAKE: 'disk' });
  const { stdout } = await program.ended;
  t.match(stdout, /^\[\d\d:\d\d:\d\d\.\d{3}\] INFO: ready \{"role":"master",/m);
  t.match(stdout, /FATAL: this node stops/);
});
