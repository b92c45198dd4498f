// Tries what depends on the operating system: processes, locks, syncs, renames and paths. It needs only Node.js and the
// installed package, and writes below the working directory. The jobs for macOS and Windows run it, and so does Wine.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
// oxlint-disable-next-line import/no-nodejs-modules -- polls
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

import { createBroker } from 'lockstep';
import { connect } from 'lockstep/client';

const program = resolve('node_modules/lockstep/packages/broker/bin/lockstep.js');
const folder = resolve(mkdtempSync('données de Lockstep '));
/** They fill several journal files, so that the nodes write snapshots and move files. */
const bodies = Array.from({ length: 600 }, (_, i) => `${i}`.padEnd(1000, '.'));
const children = [];
process.on('exit', () => children.forEach((child) => child.kill('SIGKILL')));

function lockstep(...args) {
  return promisify(execFile)(process.execPath, [program, ...args], { cwd: folder });
}

function start(...args) {
  const child = spawn(process.execPath, [program, ...args], { cwd: folder });
  children.push(child);
  const lines = [];
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', (line) => lines.push(line));
  const ended = once(child, 'close');
  return {
    findLast(pattern) {
      assert.equal(child.exitCode, null, lines.join('\n'));
      return lines.findLast((line) => pattern.test(line));
    },
    async kill() {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

/** The caller of this program limits its time. */
async function until(ask) {
  for (;;) {
    const answer = await ask();
    if (answer) return answer;
    await pause(50);
  }
}

async function send(uri, some) {
  const client = await connect(uri);
  await Promise.all(some.map((body) => client.send('/queue/orders', body)));
  await client.close();
}

/** Checks that the queue has exactly `bodies`, and that a new message passes. */
async function drain(uri) {
  await send(uri, ['last']);
  const client = await connect(uri);
  const received = [];
  for await (const message of await client.subscribe('/queue/orders')) {
    await message.ack();
    if (message.text() === 'last') break;
    received.push(message.text());
  }
  await client.close();
  assert.deepEqual(received, bodies);
}

async function tryLibrary() {
  const options = { data: join(folder, 'embedded'), listeners: [{ stomp: '127.0.0.1:0' }, { ws: '127.0.0.1:0' }] };
  const first = await createBroker(options);
  await send(first.urls[1], bodies);
  await assert.rejects(lockstep('start', '--data', 'embedded', '--stomp', '0'), /in use/);
  await first.close();

  const broker = await createBroker(options);
  await drain(broker.url);
  const client = await connect(broker.url);
  await client.respond('/queue/prices', (request) => ({ euros: 3 * request.json().count }));
  assert.deepEqual((await client.request('/queue/prices', { count: 2 })).json(), { euros: 6 });
  await client.close();
  await broker.close();
}

async function tryFailOver() {
  writeFileSync(join(folder, 'small.yaml'), 'journal:\r\n  segmentBytes: 64KiB\r\n');
  const ids = ['a', 'b', 'c'];
  const members = ids.map((id, i) => `${id}=127.0.0.1:2162${i}`).join();
  const uri = `failover:(${ids.map((_, i) => `tcp://127.0.0.1:2160${i}`).join()})`;
  const startNode = (id, i) => {
    const ports = ['--stomp', `127.0.0.1:2160${i}`, '--admin', `127.0.0.1:2161${i}`];
    return start('start', '--config', 'small.yaml', '--node', id, '--data', id, '--members', members, ...ports);
  };
  const nodes = ids.map(startNode);
  await until(() => nodes.every((node) => node.findLast(/"role":"(master|slave)"/)));
  for (const half of [bodies.slice(0, 300), bodies.slice(300)]) {
    await send(uri, half);
    const master = await until(() => nodes.find((node) => node.findLast(/"role":/)?.includes('"role":"master"')));
    await master.kill();
    const i = nodes.indexOf(master);
    await until(() => nodes.some((node) => node !== master && node.findLast(/"role":/).includes('"role":"master"')));
    nodes[i] = startNode(ids[i], i);
    await until(() => nodes[i].findLast(/"role":"(master|slave)"/));
  }
  await lockstep('backup', 'backup.jsonl', '--admin', 'http://127.0.0.1:21610');
  await drain(uri);
  for (const node of nodes) await node.kill();
}

async function tryRestore() {
  await lockstep('restore', 'backup.jsonl', '--data', 'restored', '--node', 'a', '--yes');
  const node = start('start', '--data', 'restored', '--stomp', '127.0.0.1:21630');
  await until(() => node.findLast(/"msg":"ready"/));
  await drain('tcp://127.0.0.1:21630');
  await node.kill();
}

async function tryCluster() {
  for (const use of [(uri) => send(uri, bodies), drain]) {
    const cluster = start('cluster', '--base-port', '21700', '--data', 'cluster');
    const line = await until(() => cluster.findLast(/^ready /));
    await use(line.slice('ready '.length));
    await cluster.kill();
    // The nodes end with the command, and release their directories.
    for (const id of ['a', 'b', 'c']) await until(() => !existsSync(join(folder, 'cluster', id, 'lock')));
  }
}

const trials = { library: tryLibrary, 'fail-over and backup': tryFailOver, restore: tryRestore, cluster: tryCluster };
for (const [name, trial] of Object.entries(trials)) {
  await trial();
  console.log(`${process.platform}: ${name} works`);
}
