/** In version 0.4.0, the limits of a topic do not apply to the streams that `x-queue-name` makes of it. */
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const released = await buildReleased('0.4.0');
const config = 'destinations: [{ match: /topic/news, maxMessages: 2 }]';
const cluster = await ProcessCluster.start({ nodes: 1, config, launch: { build: released } });
t.teardown(async () => cluster.stop(!t.passing()));
const node = await cluster.settled();
await cluster.logged(node, /all members support feature level/);

async function restart(): Promise<void> {
  await cluster.kill(node);
  node.launch = {};
  cluster.revive(node);
  await cluster.settled();
}

async function send(...bodies: readonly string[]): Promise<void> {
  const client = await RawClient.connected(node.stompPort);
  for (const body of bodies) {
    client.say(`SEND\ndestination:/topic/news\nreceipt:${body}\n\n${body}\0`);
    await client.receipt(body);
  }
  client.drop();
}

/** Declares the stream, and returns its bodies up to `last`. */
async function read(name: string, last?: string): Promise<string> {
  const client = await RawClient.connected(node.stompPort);
  const stream = `x-queue-type:stream\nx-queue-name:${name}\nx-stream-offset:first`;
  client.say(`SUBSCRIBE\nid:1\ndestination:/topic/news\n${stream}\nreceipt:r\n\n\0`);
  await client.receipt('r');
  if (last !== undefined) await client.frameWhere(last, ({ body }) => body.toString() === last);
  client.drop();
  return client.frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [body.toString()] : [])).join(' ');
}

t.test("only a new stream gets its topic's limits", async (t) => {
  await read('old');
  await send('1', '2', '3');
  await restart();
  await read('new');
  await send('4', '5', '6');
  await until('the new stream to have two messages', async () => (await read('new', '6')) === '5 6');
  t.equal(await read('old', '6'), '1 2 3 4 5 6');

  await restart();
  await send('7');
  await until('the new stream to keep its limit', async () => (await read('new', '7')) === '6 7');
  t.equal(await read('old', '7'), '1 2 3 4 5 6 7');
});
