import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { freeBasePort } from '../harness/free-ports.ts';
import { lockstep, ProgramRun } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';

const ids = ['a', 'b', 'c'];

interface LocalCluster {
  readonly run: ProgramRun;
  readonly uri: string;
  readonly data: string;
  /** Returns the process id of a node from the lock in its data directory. */
  pid(id: string): number;
}

/** Starts `lockstep cluster`, and resolves when it is ready. */
async function startLocalCluster(t: Test): Promise<LocalCluster> {
  const data = join(t.testdir({}), 'cluster');
  const base = await freeBasePort(ids.length);
  const run = new ProgramRun(['cluster', '--base-port', String(base), '--data', data]);
  t.teardown(() => run.child.kill('SIGKILL'));
  const uri = (await run.line(/^ready /)).slice('ready '.length);
  t.equal(uri, `failover:(${[0, 10, 20].map((more) => `tcp://127.0.0.1:${base + more}`).join(',')})`);
  return { run, uri, data, pid: (id) => Number(readFileSync(join(data, id, 'lock'), 'utf8').split('\n')[0]) };
}

/** Resolves when the process has ended. A zombie counts as ended. */
async function waitUntilEnded(pid: number): Promise<void> {
  await until(`process ${pid} to end`, async () => {
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => null);
    return stat === null || stat.slice(stat.lastIndexOf(')') + 2).startsWith('Z');
  });
}

t.test('a local cluster survives the loss of its master, and stops cleanly', async (t) => {
  const { run, uri, pid } = await startLocalCluster(t);
  await run.line(/is the master/);
  t.match((await lockstep('send', uri, '/queue/q', 'kept')).code, 0);
  // On a busy machine, the master may have changed since.
  const first = run.lines.findLast((line) => line.includes('is the master'))!.split(/ +/)[1]!;
  const pids = ids.filter((id) => id !== first).map(pid);
  // The slaves are suspended meanwhile. Otherwise a new master could report before the command has seen the old
  // master's end, from which it measures the fail-over.
  for (const other of pids) process.kill(other, 'SIGSTOP');
  try {
    process.kill(pid(first), 'SIGKILL');
    t.match(await run.line(/ was ended by SIGKILL$/), ` ${first} was ended by SIGKILL`);
  } finally {
    for (const other of pids) process.kill(other, 'SIGCONT');
  }
  t.match(await run.line(/is the master, \d+\.\d\d s after/), ` s after ${first} was ended by SIGKILL`);
  const received = await lockstep('receive', uri, '/queue/q');
  t.same([received.code, received.stdout], [0, 'kept\n']);
  run.child.kill('SIGTERM');
  t.equal((await run.ended).code, 0);
  await Promise.all(pids.map(waitUntilEnded));
});

t.test('`lockstep cluster` stops if a port is in use, and names the port and its flag', async (t) => {
  const base = await freeBasePort(ids.length);
  for (const [port, told] of [
    [base + 10, `port ${base + 10}, the STOMP port of node b (--stomp 127.0.0.1:${base + 10}), is in use`],
    [base + 26, `port ${base + 26}, the peer port of node c (--peer-listen 127.0.0.1:${base + 26}), is in use`],
    [base + 7, `port ${base + 7}, the admin port of node a (--admin 127.0.0.1:${base + 7}), is in use`],
  ] as const) {
    const other = createServer().listen(port, '127.0.0.1');
    await once(other, 'listening');
    t.equal((other.address() as AddressInfo).port, port);
    const { code, stderr } = await lockstep('cluster', '--base-port', String(base), '--data', t.testdir({}));
    t.equal(code, 1);
    t.match(stderr, `lockstep: ${told} by another program; select other ports with --base-port\n`);
    other.close();
  }
});

t.test('the nodes of a local cluster end with its process, even after SIGKILL', async (t) => {
  const { run, pid } = await startLocalCluster(t);
  const pids = ids.map(pid);
  run.child.kill('SIGKILL');
  await Promise.all(pids.map(waitUntilEnded));
  t.equal(new Set(pids).size, 3);
});

t.test('a local cluster keeps its data, which one process can use at a time', async (t) => {
  const first = await startLocalCluster(t);
  t.equal((await lockstep('send', first.uri, '/queue/q', 'kept')).code, 0);
  const base = String(await freeBasePort(ids.length));
  const second = await lockstep('cluster', '--base-port', base, '--data', first.data);
  t.equal(second.code, 2);
  t.match(second.stderr, `${first.data} is in use by process ${first.run.child.pid}, which runs a cluster there`);
  first.run.child.kill('SIGINT');
  t.equal((await first.run.ended).code, 0);
  const again = new ProgramRun(['cluster', '--base-port', base, '--data', first.data]);
  t.teardown(() => again.child.kill('SIGKILL'));
  const uri = (await again.line(/^ready /)).slice('ready '.length);
  t.equal(
    (await lockstep('receive', uri, '/queue/q')).stdout,
    'kept\n',
    'the message is kept, although the ports have changed',
  );
});
