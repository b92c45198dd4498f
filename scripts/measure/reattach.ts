import { RawClient, until } from '@lockstep/test/harness';
import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber, wholeNumbers } from '../shared/command-line.ts';

const { sessions, rounds, probes } = measurement(
  'reattach',
  'Clients on the two slaves of three nodes each have a queue of their own and an unacknowledged message. The master gets SIGKILL, and some of the queues get another message. A queue is served again when the new master knows the session that consumes it. Prints the milliseconds from the kill to the first RECEIPT and to the last message at its consumer, connections that ended, and messages that came twice.',
)
  .option('--sessions <counts>', 'numbers of clients, with commas between them', wholeNumbers, [10_000, 100])
  .option('--rounds <n>', 'how often each is done', wholeNumber, 3)
  .option('--probes <n>', 'queues that get a message', wholeNumber, 50)
  .parse()
  .opts();
/** Connections that are opened at the same time. */
const batch = 200;

interface Idle {
  readonly client: RawClient;
  readonly queue: string;
}

async function open(node: ProcessNode, number: number): Promise<Idle> {
  const client = await RawClient.connected(node.stompPort);
  const queue = `/queue/own-${number}`;
  client.say(`SUBSCRIBE\nid:0\ndestination:${queue}\nack:client-individual\nreceipt:there\n\n\0`);
  await client.receipt('there');
  client.say(`SEND\ndestination:${queue}\nreceipt:sent\n\nheld\0`);
  await client.receipt('sent');
  await until('the message of the client', () => client.count('MESSAGE') === 1);
  return { client, queue };
}

async function openAll(nodes: readonly ProcessNode[], count: number): Promise<Idle[]> {
  const idle: Idle[] = [];
  while (idle.length < count) {
    const from = idle.length;
    const more = Array.from({ length: Math.min(batch, count - from) }, (_, i) => from + i);
    idle.push(...(await Promise.all(more.map((i) => open(nodes[i % nodes.length]!, i)))));
  }
  return idle;
}

async function round(cluster: ProcessCluster, count: number): Promise<void> {
  const master = await cluster.settled();
  const slaves = cluster.nodes.filter((node) => node !== master);
  const idle = await openAll(slaves, count);
  const senders = await Promise.all(slaves.map(async ({ stompPort }) => RawClient.connected(stompPort)));
  const probed = idle.filter((_, i) => i % Math.ceil(count / probes) === 0);
  const startMs = performance.now();
  void cluster.kill(master);
  for (const [i, { queue }] of probed.entries())
    senders[i % senders.length]!.say(`SEND\ndestination:${queue}\nreceipt:${i}\n\nprobe\0`);
  await Promise.race(senders.map(async (sender) => sender.frame('RECEIPT')));
  const receiptMs = performance.now() - startMs;
  await until('the probes at their consumers', () => probed.every(({ client }) => client.count('MESSAGE') >= 2));
  const lastMs = performance.now() - startMs;
  const ended = idle.filter(({ client }) => client.ended).length;
  const twice = idle.filter(({ client }) => client.count('MESSAGE') > 2).length;
  const figures = { sessions: count, receiptMs: Math.round(receiptMs), lastMs: Math.round(lastMs), ended, twice };
  print(JSON.stringify(figures));
  for (const client of [...idle.map((one) => one.client), ...senders]) client.drop();
}

const config = 'limits: { connections: 12000 }';
for (let i = 0; i < rounds; i++)
  for (const count of sessions) await withCluster({ config }, async (cluster) => round(cluster, count));
