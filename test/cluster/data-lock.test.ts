import { spawn } from 'node:child_process';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { program } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

/** `lockstep ARGS` as process 1 of a process namespace of its own, with its own host name. */
class Container {
  output = '';
  readonly ended: Promise<number | null>;
  readonly #unshare: number;

  /** `setUp`: shell commands that run in the container first. */
  constructor(host: string, args: readonly string[], setUp = 'true') {
    const namespaces = ['--map-root-user', '--pid', '--uts', '--mount-proc', '--kill-child'];
    const script = `echo ${host} > /proc/sys/kernel/hostname || hostname ${host}; ${setUp} && exec env -u NODE_OPTIONS "$@"`;
    const command = ['sh', '-c', script, 'sh', 'LOCKSTEP_ENDS_WITH_STDIN=yes', process.execPath, program, ...args];
    const child = spawn('unshare', [...namespaces, ...command]);
    this.#unshare = child.pid!;
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: Buffer) => (this.output += text));
    this.ended = new Promise((resolve) => child.on('close', resolve));
    t.teardown(() => void child.kill('SIGKILL'));
  }

  /** Resolves with the STOMP port when the node is the master. Before that, it lets a CONNECT wait only briefly. */
  async ready(): Promise<number> {
    await until('the node to be the master', () => this.output.includes('"role":"master"'));
    return Number(await until('the node to be ready', () => /"stomp":"[^"]*:(\d+)"/.exec(this.output)?.[1] ?? null));
  }

  signal(signal: NodeJS.Signals): void {
    const pid = this.#unshare;
    process.kill(Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')), signal);
  }
}

function start(data: string): readonly string[] {
  return ['start', '--data', data, '--stomp', '127.0.0.1:0', '--ws', '127.0.0.1:0', '--admin', '127.0.0.1:0'];
}

async function send(port: number, body: string): Promise<void> {
  const client = await RawClient.connected(port);
  client.say(`SEND\ndestination:/queue/q\nreceipt:r\n\n${body}\0`);
  await client.receipt('r');
  client.drop();
}

t.test('only one of two containers uses a directory, and a successor starts at once', async (t) => {
  const data = t.testdir();
  const first = new Container('one', start(data));
  await send(await first.ready(), 'kept');
  // A paused container renews nothing, and still holds its lock.
  first.signal('SIGSTOP');
  for (const args of [start(data), ['verify', data], ['recover', data, '--sole-member', '--yes']]) {
    const second = new Container('two', args);
    t.equal(await second.ended, 2, args.join(' '));
    t.match(second.output, `${data} is in use by process 1 in another container of this machine (host name one)`);
  }
  first.signal('SIGKILL');
  await first.ended;
  const successor = new Container('two', start(data));
  await successor.ready();
  t.notMatch(successor.output, 'waiting up to');
  successor.signal('SIGTERM');
  t.equal(await successor.ended, 0);
});

t.test('another machine is refused while the holder runs, and takes over from a silent one', async (t) => {
  const directory = t.testdir({ boot: '00000000-0000-4000-8000-000000000000\n' });
  const data = join(directory, 'data');
  const otherMachine = `mount --bind ${directory}/boot /proc/sys/kernel/random/boot_id`;
  const first = new Container('one', start(data));
  await send(await first.ready(), 'from the first');
  const refused = new Container('two', start(data), otherMachine);
  t.equal(await refused.ended, 2);
  t.match(refused.output, `${data} is in use by process 1 on the machine one`);

  first.signal('SIGSTOP');
  const successor = new Container('two', start(data), otherMachine);
  await send(await successor.ready(), 'from the second');
  t.match(successor.output, 'belongs to process 1 on the machine one: waiting up to 10 s');
  first.signal('SIGCONT');
  t.equal(await first.ended, 1);
  t.match(first.output, `this node stops: another process has taken over ${data}`);
  successor.signal('SIGTERM');
  t.equal(await successor.ended, 0);
  const exported = new Container('two', ['export', data, '-'], otherMachine);
  t.equal(await exported.ended, 0);
  t.match(exported.output, /from the first[^]*from the second/);
});

t.test('a lock that this user may not read ends a command with its name and owner', async (t) => {
  const data = t.testdir();
  writeFileSync(join(data, 'lock'), '1\n2\n\nx\n');
  chmodSync(join(data, 'lock'), 0);
  // A user namespace without root has no right to ignore the permissions of files.
  for (const args of [start(data), ['verify', data]]) {
    const user = ['--map-user=4711', 'env', '-u', 'NODE_OPTIONS'];
    const child = spawn('unshare', [...user, process.execPath, program, ...args]);
    t.teardown(() => void child.kill('SIGKILL'));
    let output = '';
    child.stderr.on('data', (text: Buffer) => (output += text));
    t.equal(await new Promise((resolve) => child.on('close', resolve)), 2);
    t.match(output, `this user may not read ${data}/lock, which belongs to the user with uid 4711: if no node runs`);
  }
});
