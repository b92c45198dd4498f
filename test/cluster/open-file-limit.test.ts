import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import t from 'tap';

import { program } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const openFilesMax = 256;

type Line = Readonly<Record<string, unknown>>;

/** Starts a node with a low limit of open files, and collects its log. */
async function startNode(directory: string): Promise<{ readonly pid: number; readonly lines: Line[]; stop(): void }> {
  const config = join(directory, 'lockstep.yaml');
  await writeFile(config, 'data: data\njournal: { segmentBytes: 64KiB, snapshotBytes: 64KiB }\n');
  const command = `ulimit -n ${openFilesMax}; exec env -u NODE_OPTIONS "$0" "$@"`;
  const args = ['start', '--config', config, '--stomp', '127.0.0.1:0', '--ws', '127.0.0.1:0', '--admin', '127.0.0.1:0'];
  const child = spawn('sh', ['-c', command, process.execPath, program, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const lines: Line[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(JSON.parse(line) as Line));
  await until('the node to be ready', () => lines.some(({ msg }) => msg === 'ready'));
  return { pid: child.pid!, lines, stop: () => child.kill('SIGKILL') };
}

const portOf = (address: unknown): number => Number(String(address).split(':').at(-1));

/** Opens `count` idle connections. */
async function openConnections(port: number, count: number): Promise<readonly Socket[]> {
  const sockets = Array.from({ length: count }, () => connect({ host: '127.0.0.1', port }));
  await Promise.all(
    sockets.map(async (socket) => {
      socket.on('error', () => {});
      // Otherwise the end of the connection is not reported.
      socket.resume();
      await once(socket, 'connect');
    }),
  );
  return sockets;
}

void t.test('clients and browsers cannot use up the files that the journal needs', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-files-'));
  t.teardown(async () => rm(directory, { recursive: true, force: true }));
  const node = await startNode(directory);
  t.teardown(() => node.stop());
  const ready = node.lines.find(({ msg }) => msg === 'ready')!;
  const [stomp, ws, admin] = [portOf(ready['stomp']), portOf(ready['ws']), portOf(ready['admin'])];
  t.ok(
    node.lines.some(({ msg }) => /limits\.connections.*LimitNOFILE/.test(String(msg))),
    'the node warns at its start',
  );

  const producer = await RawClient.connected(stomp);
  const clients = [...(await openConnections(stomp, 300)), ...(await openConnections(ws, 300))];
  const admins = await openConnections(admin, 300);
  // Enough data for many journal files and snapshots.
  const body = 'x'.repeat(30_000);
  for (let i = 0; i < 50; i++) {
    producer.say(`SEND\ndestination:/queue/q\nreceipt:${i}\n\n${body}\0`);
    await producer.receipt(String(i));
  }
  await until('an alarm in the log', () => node.lines.some(({ alarm }) => alarm === 'open-files'));
  t.match(node.lines.find(({ alarm }) => alarm === 'open-files')!['msg'], /ulimit -n.*LimitNOFILE/);

  await until('the admin port to close idle connections', () => admins.every(({ destroyed }) => destroyed));
  for (const socket of clients) socket.destroy();
  const next = await until('a client to be accepted again', async () => RawClient.connected(stomp).catch(() => null));
  next.say('SUBSCRIBE\nid:0\ndestination:/queue/q\n\n\0');
  await until('all messages', () => next.count('MESSAGE') === 50);
  const answer = await until('the admin port', async () =>
    fetch(`http://127.0.0.1:${admin}/metrics`).then(
      async (response) => response.text(),
      () => null,
    ),
  );
  t.match(answer, /lockstep_connections_refused_total\{reason="open-files"\} [1-9]/);
  t.match(answer, /lockstep_connections_refused_total\{reason="admin"\} [1-9]/);
  next.drop();
  producer.drop();
});
