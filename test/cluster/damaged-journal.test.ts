import { once } from 'node:events';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

import { ControlClients } from '../harness/control-clients.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const messages = 200;

/** Prevents elections on a busy machine, which would disconnect the control clients. */
const patient = 'cluster: { electionMs: 5s }';

/** Sends messages one by one, so that the journal contains many writes. */
async function fill(node: ProcessNode, queue: string): Promise<void> {
  const client = await RawClient.connected(node.stompPort);
  for (let i = 0; i < messages; i++) {
    client.say(`SEND\ndestination:${queue}\nreceipt:${i}\n\nmessage ${i}\0`);
    await client.receipt(String(i));
  }
  client.drop();
}

/** Consumes all messages of the queue, and returns their bodies. */
async function drain(node: ProcessNode, queue: string): Promise<string[]> {
  const client = await RawClient.connected(node.stompPort);
  client.say(`SUBSCRIBE\nid:0\ndestination:${queue}\nack:client\n\n\0`);
  await until('all messages', () => client.count('MESSAGE') >= messages);
  const got = client.frames.filter(({ command }) => command === 'MESSAGE');
  client.say(`ACK\nid:${got.at(-1)?.headers['ack'] ?? ''}\nreceipt:all\n\n\0`);
  await client.receipt('all');
  client.drop();
  return got.map(({ body }) => body.toString());
}

function journalFile(node: ProcessNode): string {
  const directory = join(node.data, 'journal');
  const [name] = readdirSync(directory).sort();
  return join(directory, name ?? 'no segment');
}

function logOf(node: ProcessNode): string {
  return readFileSync(`${node.data}.log`, 'utf8');
}

async function findSlave(cluster: ProcessCluster): Promise<ProcessNode> {
  const master = await cluster.settled();
  return cluster.nodes.find((node) => node !== master)!;
}

/** Resolves when the node has caught up and can vote again. */
async function waitUntilRejoined(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await until(`${node.id} to vote and to hold all entries`, async () => {
    const master = await cluster.master();
    const status = await cluster.status(master);
    const own = await cluster.status(node);
    const member = status?.members.find(({ id }) => id === node.id);
    return own?.role === 'slave' && member?.alive === true && member.matchIndex === status?.lastIndex;
  });
}

/** Flips a bit of one of the messages. */
function damageMessage(node: ProcessNode): { readonly file: string; readonly bytes: Buffer; readonly at: number } {
  const file = journalFile(node);
  const bytes = readFileSync(file);
  const at = bytes.indexOf('message 100');
  if (at < 0) throw new Error('the message is not in the journal');
  bytes[at] = bytes[at]! ^ 1;
  writeFileSync(file, bytes);
  return { file, bytes, at };
}

t.test('a node logs the position of a damaged record, and fetches it from the other nodes', async (t) => {
  const cluster = await ProcessCluster.start({ config: patient });
  t.teardown(async () => cluster.stop(!t.passing()));
  const victim = await findSlave(cluster);
  await fill(victim, '/queue/kept');
  await waitUntilRejoined(cluster, victim);
  await cluster.kill(victim);
  const { file, at } = damageMessage(victim);

  const others = cluster.nodes.filter((node) => node !== victim);
  const controlClients = await ControlClients.start(others[0]!.stompPort, others[1]!.stompPort, '/queue/beside');
  await controlClients.progress(100);

  cluster.revive(victim);
  const logEntry = await until('the log entry about the damage', () =>
    logOf(victim).match(/([\w/-]+\.log) is damaged at byte (\d+): .*/),
  );
  t.ok(file.endsWith(logEntry[1] ?? '?'), 'the log names the file');
  const offset = Number(logEntry[2]);
  t.ok(offset <= at && offset > at - 512, `the log names the offset: byte ${offset} for ${at}`);
  t.match(
    logEntry[0],
    /from the other members and has no vote until it has everything again/,
    'the log explains the consequence',
  );
  await waitUntilRejoined(cluster, victim);
  await controlClients.progress(100);
  await controlClients.stop();
  t.same(controlClients.problems, [], 'the other two nodes continue without interruption');

  // With another node down, this one is needed for the majority, and must have all messages.
  const master = await cluster.settled();
  await cluster.kill(others.find((node) => node !== master) ?? master);
  const expected = Array.from({ length: messages }, (_, i) => `message ${i}`);
  t.same(await drain(victim, '/queue/kept'), expected, 'no message is lost');
});

t.test('a single node with a damaged record logs its position, does not start, and changes nothing', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 1 });
  t.teardown(async () => cluster.stop(!t.passing()));
  const [node] = cluster.nodes as [ProcessNode];
  await fill(node, '/queue/kept');
  await cluster.kill(node);
  const { file, bytes, at } = damageMessage(node);
  cluster.revive(node);
  const [code] = (await once(node.process!, 'exit')) as [number | null];
  t.equal(code, 1, 'exit code 1');
  const logEntry = await until('the log entry about the damage', () =>
    logOf(node).match(/([\w/-]+\.log) is damaged at byte (\d+): .*/),
  );
  t.ok(file.endsWith(logEntry[1] ?? '?'), 'the log names the file');
  t.ok(
    Number(logEntry[2]) <= at && Number(logEntry[2]) > at - 512,
    `the log names the offset: byte ${logEntry[2]} for ${at}`,
  );
  t.match(logEntry[0], /If it has none, "lockstep verify" lists what is lost, and "lockstep repair" keeps the rest/);
  t.ok(readFileSync(file).equals(bytes), 'the file is unchanged');
});

t.test('a node removes a torn write at the end of the journal, and starts', async (t) => {
  const cluster = await ProcessCluster.start({ config: patient });
  t.teardown(async () => cluster.stop(!t.passing()));
  const victim = await findSlave(cluster);
  await fill(victim, '/queue/kept');
  await waitUntilRejoined(cluster, victim);
  await cluster.kill(victim);
  const file = journalFile(victim);
  const bytes = readFileSync(file);
  // Truncates the record of the last message, as a crash during the write does.
  truncateSync(file, bytes.indexOf(`message ${messages - 1}`) + 3);
  cluster.revive(victim);
  await waitUntilRejoined(cluster, victim);
  t.match(logOf(victim), /truncating a write/, 'the log reports the truncation');
  const others = cluster.nodes.filter((node) => node !== victim);
  const master = await cluster.settled();
  await cluster.kill(others.find((node) => node !== master) ?? master);
  t.equal((await drain(victim, '/queue/kept')).length, messages, 'no message is lost');
});

t.test('a single node with a torn write loses no acknowledged message', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 1 });
  t.teardown(async () => cluster.stop(!t.passing()));
  const [node] = cluster.nodes as [ProcessNode];
  await fill(node, '/queue/kept');
  await cluster.kill(node);
  const file = journalFile(node);
  const bytes = readFileSync(file);
  // A crash during a write can leave a part of its header.
  const used = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const end = Math.ceil(used / 32) * 32;
  writeFileSync(file, Buffer.concat([bytes.subarray(0, end), Buffer.alloc(64), Buffer.from('half a record')]));
  cluster.revive(node);
  await cluster.master();
  t.match(logOf(node), /truncating a write/, 'the log reports the truncation');
  const expected = Array.from({ length: messages }, (_, i) => `message ${i}`);
  t.same(await drain(node, '/queue/kept'), expected, 'no message with a receipt is lost');
});
