/** Runs the examples of docs/clients/embedded.md in a project with the package. */
import { spawn } from 'node:child_process';
import type { ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

import { connect } from '@lockstep/client';
import t from 'tap';
import type { Test } from 'tap';

import { freePorts } from '../harness/free-ports.ts';
import { freshEnvironment, root, runCommand } from '../package/run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const examples = join(root, 'docs/examples');
const folder = mkdtempSync(join(tmpdir(), 'lockstep-examples-'));
t.teardown(() => rmSync(folder, { recursive: true, force: true }));

class Example {
  readonly #child: ChildProcessByStdio<null, Readable, null>;
  readonly #lines: AsyncIterator<string>;
  readonly #ended: Promise<unknown>;

  constructor(t: Test, args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
    const env = { ...freshEnvironment(), ...environment };
    const command = ['-u', 'NODE_OPTIONS', process.execPath, ...args];
    this.#child = spawn('env', command, { cwd: folder, env, stdio: ['ignore', 'pipe', 'inherit'] });
    this.#ended = once(this.#child, 'close');
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    t.teardown(() => this.#child.kill('SIGKILL'));
  }

  async nextLine(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (done === true) throw new Error('the example ended');
    return value;
  }

  /** Returns the exit code. */
  async stop(): Promise<unknown> {
    this.#child.kill('SIGTERM');
    return ((await this.#ended) as unknown[])[0];
  }
}

t.before(async () => {
  // The suite's runner has built the package, and other files are using it.
  if (process.env['TEST_TARBALL'] === undefined)
    await runCommand(['npx', '--yes', 'pnpm@12', 'run', 'prepack'], { cwd: root });
  cpSync(examples, folder, { recursive: true });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules/lockstep'));
  symlinkSync(join(root, 'node_modules/fastify'), join(folder, 'node_modules/fastify'));
});

t.test('docs/clients/embedded.md links to the example for Jest, and quotes the others in full', async (t) => {
  const page = readFileSync(join(root, 'docs/clients/embedded.md'), 'utf8');
  const forJest = 'reminder.test.cjs';
  t.match(page, `](../examples/${forJest})`);
  const files = readdirSync(examples).filter((name) => /\.c?js$/.test(name) && name !== forJest);
  t.ok(files.length >= 3);
  for (const name of files) t.ok(page.includes(`\`\`\`js\n${readFileSync(join(examples, name), 'utf8')}\`\`\``), name);
});

t.test('orders.test.js passes, and its process ends by itself', async (t) => {
  const command = [process.execPath, '--test', '--test-reporter=tap', 'orders.test.js'];
  const output = await runCommand(command, { cwd: folder });
  t.match(output, /^# pass 1$/m);
  t.match(output, /^# fail 0$/m);
});

t.test('fastify.js serves the queues of its broker, and stops cleanly', async (t) => {
  const [port, stompPort] = (await freePorts(2)).map(String) as [string, string];
  const example = new Example(t, ['fastify.js'], { PORT: port, STOMP_PORT: stompPort });
  const [, page = '', broker] = /^(\S+) shows the queues of (\S+)$/.exec(await example.nextLine()) ?? [];
  t.equal(broker, `tcp://127.0.0.1:${stompPort}`);
  t.same(await (await fetch(page)).json(), []);
  t.equal(await example.stop(), 0);
});

t.test('three processes of member.js form a cluster, at addresses that outlast a restart', async (t) => {
  const ports = (await freePorts(6)).map(String);
  const [peerPorts, stompPorts] = [ports.slice(0, 3), ports.slice(3)];
  const nodes = ['a', 'b', 'c'];
  const members = nodes.map(
    (node, i) => new Example(t, ['member.js', node, ...peerPorts], { STOMP_PORT: stompPorts[i]! }),
  );
  for (const [i, member] of members.entries()) {
    t.equal(await member.nextLine(), `${nodes[i]} waits for a master`);
    t.equal(await member.nextLine(), `${nodes[i]} serves clients at tcp://127.0.0.1:${stompPorts[i]}`);
  }
  t.same(await Promise.all(members.map((member) => member.stop())), [0, 0, 0]);
});

t.test('member.js stops cleanly while it waits for a master', async (t) => {
  const [stompPort, ...peerPorts] = (await freePorts(4)).map(String);
  rmSync(join(folder, 'data'), { recursive: true, force: true });
  const member = new Example(t, ['member.js', 'a', ...peerPorts], { STOMP_PORT: stompPort! });
  t.equal(await member.nextLine(), 'a waits for a master');
  t.equal(await member.stop(), 0);
});

t.test('workers.js makes a dead letter of a job that crashes its worker, and runs the others', async (t) => {
  const source = readFileSync(join(examples, 'workers.js'), 'utf8');
  const crash = "if (job.text() === 'fatal') process.kill(process.pid, 'SIGKILL');\n}, { attempts: 2 });";
  writeFileSync(join(folder, 'crashing.js'), source.replace(/\/\/ the work\s*\}\);/, crash));
  const [port] = await freePorts(1);
  const example = new Example(t, ['crashing.js'], { STOMP_PORT: String(port) });
  const url = await example.nextLine();
  t.equal(url, `tcp://127.0.0.1:${port}`, 'producers find the broker at the same address after a restart');
  const client = await connect(url, { connectTimeoutMs: Infinity });
  await client.sendAll('/queue/orders', ['fatal', 'sound']);
  const lines = [await example.nextLine(), await example.nextLine(), await example.nextLine()];
  t.same(lines.sort(), ['fatal, attempt 1', 'fatal, attempt 2', 'sound, attempt 1']);
  t.equal((await (await client.subscribe('/queue/ActiveMQ.DLQ')).next()).value!.text(), 'fatal');
  await client.close();
  t.equal(await example.stop(), 0);
});

t.test('workers.js finishes its running job if both processes get SIGTERM', async (t) => {
  const source = readFileSync(join(examples, 'workers.js'), 'utf8');
  // The job gets the parent's signal, and then one more, as from systemd. It has no listener of its own at that moment.
  const job = `
    await once(process, 'SIGTERM');
    process.kill(process.pid, 'SIGTERM');
    await once(process, 'SIGTERM');
    console.log('finished');`;
  writeFileSync(join(folder, 'stopped.js'), source.replace('(job) =>', 'async $&').replace('// the work', job));
  const [port] = await freePorts(1);
  const example = new Example(t, ['stopped.js'], { STOMP_PORT: String(port) });
  const client = await connect(await example.nextLine(), { connectTimeoutMs: Infinity });
  await client.send('/queue/orders', 'long');
  await client.close();
  t.equal(await example.nextLine(), 'long, attempt 1');
  t.same(await Promise.all([example.stop(), example.nextLine()]), [0, 'finished']);
});
