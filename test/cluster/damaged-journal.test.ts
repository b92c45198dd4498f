/** What an operator sees of a damaged journal. The tests of `raft-log` and the simulation try all kinds of damage, on simulated disks. */
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const bodies = Array.from({ length: 20 }, (_, i) => `message ${i}`);

const cluster = await ProcessCluster.start({ nodes: 1 });
t.teardown(async () => cluster.stop(!t.passing()));
const [node] = cluster.nodes as [ProcessNode];

// One by one, so that the journal contains many writes.
const sender = await RawClient.connected(node.stompPort);
for (const body of bodies) {
  sender.say(`SEND\ndestination:/queue/kept\nreceipt:${body}\n\n${body}\0`);
  await sender.receipt(body);
}
await cluster.kill(node);
sender.drop();
const file = join(node.data, 'journal', readdirSync(join(node.data, 'journal')).toSorted()[0]!);
const intact = readFileSync(file);

async function logged(pattern: RegExp): Promise<RegExpExecArray> {
  return until(`${pattern} in the log`, () => pattern.exec(readFileSync(`${node.data}.log`, 'utf8')));
}

t.test('a single node with a damaged record logs its position, does not start, and changes nothing', async (t) => {
  const damaged = Buffer.from(intact);
  const at = damaged.indexOf('message 10');
  damaged[at]! ^= 1;
  writeFileSync(file, damaged);
  cluster.revive(node);
  t.same(await once(node.process!, 'exit'), [1, null], 'exit code 1');
  const [line, name, offset] = await logged(/([\w/-]+\.log) is damaged at byte (\d+): .*/);
  t.ok(file.endsWith(name!), 'the log names the file');
  t.ok(Number(offset) <= at && Number(offset) > at - 512, `the log names the offset: byte ${offset} for ${at}`);
  t.match(line, /"lockstep verify" lists what is lost.* If the broker has no other members, "lockstep repair" does so/);
  t.ok(readFileSync(file).equals(damaged), 'the file is unchanged');
});

t.test('a single node truncates a torn write, and loses no acknowledged message', async (t) => {
  // A crash during a write can leave a part of its header.
  const end = Math.ceil((intact.findLastIndex((byte) => byte !== 0) + 1) / 32) * 32;
  writeFileSync(file, Buffer.concat([intact.subarray(0, end), Buffer.alloc(64), Buffer.from('half a record')]));
  cluster.revive(node);
  await cluster.master();
  await logged(/truncating a write/);
  const consumer = await RawClient.connected(node.stompPort);
  t.teardown(() => consumer.drop());
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/kept\n\n\0');
  await until('all messages', () => consumer.count('MESSAGE') >= bodies.length);
  const received = consumer.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
  t.same(received, bodies);
});
