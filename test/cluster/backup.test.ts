import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import t from 'tap';

import { freePorts } from '../harness/free-ports.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep, ProgramRun } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const messages = 3000;

// The first test and the last one share this cluster. They use different queues.
const cluster = await ProcessCluster.start();
t.teardown(() => cluster.stop(!t.passing()));

/** The body of the `i`th message. Some exceed the size of one chunk, and some contain characters that JSON escapes. */
function bodyOf(i: number): string {
  if (i % 1000 === 0) return `${i} `.padEnd(1_500_000, 'x');
  return i % 7 === 0 ? `${i} \u2028"\r\n` : `${i} text`;
}

t.test('a backup of a running broker, taken from a slave, restores every message', async (t) => {
  const master = await cluster.settled();
  const producer = await RawClient.connected(master.stompPort);
  for (let i = 0; i < messages; i++) {
    const receipt = i === messages - 1 ? 'receipt:last\n' : '';
    producer.say(`SEND\ndestination:/queue/q${i % 3}\nnumber:${i}\n${receipt}\n${bodyOf(i)}\0`);
  }
  await producer.receipt('last');

  const file = join(t.testdir(), 'backup.jsonl');
  const made = await lockstep('backup', file, '--json', '--admin', `127.0.0.1:${master.adminPort}`);
  t.same([made.code, made.stderr], [0, '']);
  const { messages: told, from } = JSON.parse(made.stdout) as { readonly messages: number; readonly from: string };
  t.equal(told, messages);
  t.ok(
    cluster.nodes.some(({ id }) => id === from && id !== master.id),
    'a slave made the backup',
  );
  const again = await lockstep('backup', file, '--admin', `127.0.0.1:${master.adminPort}`);
  t.match([again.code, again.stderr], [2, /already exists/]);
  producer.drop();

  const data = join(t.testdirName, 'restored');
  t.match(await lockstep('import', data, file), { code: 0 });
  const port = (await freePorts(1))[0]!;
  const restored = new ProgramRun(['start', '--data', data, '--stomp', `127.0.0.1:${port}`]);
  t.teardown(async () => {
    restored.child.kill('SIGKILL');
    await restored.ended;
  });
  await restored.line(/"role":"master"/);
  const consumer = await RawClient.connected(port);
  t.teardown(() => consumer.drop());
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/>\n\n\0');
  await until('all messages', () => consumer.count('MESSAGE') >= messages);
  const got = consumer.frames.filter(({ command }) => command === 'MESSAGE');
  const byNumber = new Map(got.map((frame) => [Number(frame.headers['number']), frame]));
  const differing = Array.from({ length: messages }, (_, i) => i).filter((i) => {
    const frame = byNumber.get(i);
    return frame?.body.toString() !== bodyOf(i) || frame.headers['destination'] !== `/queue/q${i % 3}`;
  });
  t.same([got.length, differing], [messages, []], 'each message arrives once and unchanged');
});

t.test('a backup that fails leaves no file', async (t) => {
  const file = join(t.testdir(), 'backup.jsonl');
  const { code, stderr } = await lockstep('backup', file, '--admin', `127.0.0.1:${(await freePorts(1))[0]}`);
  t.match([code, stderr], [3, /cannot connect/]);
  t.same(readdirSync(dirname(file)), []);
  t.throws(() => readFileSync(file));
});

t.test('a backup can be restored into a broker with three nodes', async (t) => {
  const directory = t.testdir();
  const file = join(directory, 'backup.jsonl');
  const [port, admin] = (await freePorts(2)) as [number, number];
  const former = new ProgramRun([
    'start',
    '--data',
    join(directory, 'former'),
    '--stomp',
    `127.0.0.1:${port}`,
    '--admin',
    `127.0.0.1:${admin}`,
  ]);
  await former.line(/"role":"master"/);
  t.match(await lockstep('send', `tcp://127.0.0.1:${port}`, '/queue/orders', 'one', 'two', 'three'), { code: 0 });
  t.match(await lockstep('backup', file, '--admin', `127.0.0.1:${admin}`), { code: 0 });
  former.child.kill('SIGKILL');
  await former.ended;

  const restored = await ProcessCluster.prepare({
    // Called before the first start of the nodes.
    flagsOf: async (id, place) => {
      if (id === 'a') await lockstep('import', join(place, id), file, '--broker', 'test', '--node', id);
      return [];
    },
  });
  t.teardown(() => restored.stop(!t.passing()));
  // Only the first node serves at once. The other nodes follow it when they have been added.
  for (const node of restored.nodes) restored.revive(node);
  await restored.master();
  const [a, ...others] = restored.nodes as [ProcessNode, ...ProcessNode[]];
  for (const { id, peerPort } of others) {
    const added = await lockstep(
      'members',
      'add',
      `${id}=127.0.0.1:${peerPort}`,
      '--admin',
      `127.0.0.1:${a.adminPort}`,
    );
    t.equal(added.code, 0, added.stderr);
    // The role shows at the first step of the change. Until the last one is committed, a majority needs the master.
    await until(`the vote of node ${id} to be committed`, async () => {
      const status = await restored.status(a);
      const isVoter = status?.members.some((member) => member.id === id && member.role === 'slave') === true;
      return (
        isVoter &&
        status.members.every(({ matchIndex }) => matchIndex === status.lastIndex) &&
        status.commitIndex === status.lastIndex
      );
    });
  }
  const seen = (await restored.status(others[0]!))?.members.find(({ id }) => id === 'a');
  t.equal(seen?.address, `127.0.0.1:${a.peerPort}`, 'the member has its current address');

  await restored.kill(a);
  await restored.settled();
  const received = await lockstep('receive', restored.failoverUri, '/queue/orders', '--count', '3');
  t.match(received, { code: 0, stdout: 'one\ntwo\nthree\n' });
});

/** Returns an export as `lockstep backup` writes it. */
function exportOf(bodies: readonly string[]): string {
  const entries = bodies.map((body) => ({ queue: '/queue/orders', timestamp: 1, envelope: 2, headers: '', body }));
  const lines = [{ lockstep: 'export', version: 1, broker: 'paris' }, ...entries];
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  const sha256 = createHash('sha256').update(text).digest('hex');
  return `${text}${JSON.stringify({ lockstep: 'end', messages: bodies.length, sha256 })}\n`;
}

t.test('a running broker imports an export through any node, completely or not at all', async (t) => {
  await cluster.settled();
  const [first] = cluster.nodes as [ProcessNode];
  const bodies = Array.from({ length: 5000 }, (_, i) => `${i} ${'x'.repeat(i % 1000)}`);
  const whole = exportOf(bodies);
  const depth = async (node: ProcessNode): Promise<number> => {
    const response = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/queues/orders`);
    return response.ok ? ((await response.json()) as { depth: number }).depth : 0;
  };
  const send = async (by: ProcessNode, id: string, number: number, text: string, last = false): Promise<number> => {
    const response = await fetch(`http://127.0.0.1:${by.adminPort}/api/v1/import`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ id, number, text, last }),
    });
    await response.text();
    return response.status;
  };

  const half = whole.slice(0, whole.indexOf('\n', whole.length / 2) + 1);
  let tries = 0;
  const id = await until('half of the export to be accepted', async () => {
    // On a busy machine the master may change, and the import has to start again.
    const name = `by the test, ${++tries}`;
    for (const [number, text] of ['', half, half].entries()) {
      // The last part is sent again, as it would be after a lost answer.
      if ((await send(first, name, Math.min(number, 1), text)) !== 200) return null;
    }
    return name;
  });
  t.equal(await depth(first), 0);
  const master = await cluster.master();
  await cluster.kill(master);
  await cluster.master();
  const [slave, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  t.not(await send(slave, id, 2, whole.slice(half.length), true), 200);
  t.equal(await depth(slave), 0);

  const file = join(t.testdir(), 'backup.jsonl');
  writeFileSync(file, whole);
  const imported = await lockstep('import', file, '--admin', `127.0.0.1:${slave.adminPort}`);
  t.match(imported, { code: 0, stdout: '5,000 messages imported into the broker\n' });
  cluster.revive(master);
  await cluster.settled();
  for (const node of [slave, other]) t.equal(await depth(node), bodies.length);
  const received = await lockstep('receive', cluster.failoverUri, '/queue/orders', '--count', '5000');
  t.equal(received.stdout, bodies.map((body) => `${body}\n`).join(''), 'all messages arrive in order');
});
