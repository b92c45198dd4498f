/** A bug throws while a committed entry is applied. No input is known to do that, so the test inserts one. */
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { spawnProgram } from '../harness/program-runs.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { nodeOptionsFor } from '../harness/source-edits.ts';
import { until } from '../harness/until.ts';

// The bug throws when the state is half changed: the queue's account has the message, and the queue does not.
const bug = {
  file: 'state/queues/queue-accounts.ts',
  from: 'account.entered += messages;',
  to: "account.entered += messages; if (queue === '/queue/fatal') throw new TypeError('the inserted bug');",
};
// On a busy machine, the time slice could end after the first of three frames, and the node would die before the others.
const endlessSlice = { file: 'connection/frame-queue.ts', from: 'clock.monotonicMs() <= sliceEndMs', to: 'true' };
const launch = { nodeOptions: nodeOptionsFor([bug, endlessSlice]) };
const failure = /entry \d+ of the log \(enqueue for \/queue\/fatal\) cannot be applied: the inserted bug/;

/** Runs a command of the program with the bug. */
async function lockstep(...args: readonly string[]): Promise<{ code: number | null; output: string }> {
  const child = spawnProgram(args, launch);
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  const [stdout, stderr, code] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  return { code, output: stdout + stderr };
}

t.test('`restore --partial` brings a broker back from an entry that ends every node', async (t) => {
  const cluster = await ProcessCluster.start({ launch });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  const producer = await ReceiptClient.accepted(master.stompPort);
  for (const body of ['1', '2']) await producer.confirm('SEND', { destination: '/queue/kept' }, body);
  const frames = ['fatal', 'kept', 'fatal'].map((queue) => `SEND\ndestination:/queue/${queue}\n\n3\0`);
  producer.raw.say(frames.join(''));
  await cluster.logged(master, failure);
  t.match(await cluster.logged(master, /"advice":"[^"]*"/), [`run \`lockstep restore ${master.data} --partial\``]);
  for (const node of cluster.nodes) await cluster.kill(node);
  producer.raw.drop();

  const verified = await lockstep('verify', master.data);
  t.match(verified, { code: 1, output: failure });
  t.match(verified.output, /2 damaged places\nthe other members have the same entry: .*restore DATA --partial/);
  t.match(await lockstep('restore', master.data, '--yes'), { code: 1, output: /was not changed: .*`--partial`/ });

  const copy = join(cluster.directory, 'copy');
  await cp(master.data, copy, { recursive: true });
  const elsewhere = await lockstep('restore', copy, '--data', join(cluster.directory, 'other'), '--node', 'a');
  t.match(elsewhere, { code: 0, output: /kept: 2 messages.*lacking: entry \d+/s }, 'as a source for another node');

  t.match(await lockstep('restore', master.data, '--partial', '--yes'), { code: 0, output: /at most 2 messages lost/ });
  for (const node of cluster.nodes) if (node !== master) await rm(node.data, { recursive: true });
  for (const node of cluster.nodes) cluster.revive(node);
  await cluster.settled();
  const consumer = await ReceiptClient.accepted(cluster.nodes.find((node) => node !== master)!.stompPort);
  await consumer.subscribe('/queue/kept');
  await consumer.confirm('SEND', { destination: '/queue/kept' }, '4');
  await until('the new message', () => consumer.bodies.includes('4'));
  t.same(consumer.bodies, ['1', '2', '3', '4'], 'the same program serves all other messages');
  await consumer.leave();
});
