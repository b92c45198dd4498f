import { RawClient } from '@lockstep/test/harness';
import type { ProcessCluster } from '@lockstep/test/harness';

import { cpuSeconds } from '../bench/processes.ts';
import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';
import { Table } from '../shared/table.ts';

const { hosts, rounds, runs } = measurement(
  'virtual-hosts',
  'One node. Each connection sends to 10 queues of its own, and consumes them. The connections are all in the default host, all in one virtual host, or each in its own.',
)
  .option('--hosts <n>', 'connections, and virtual hosts in the last row', wholeNumber, 1000)
  .option('--rounds <n>', 'messages to each queue in a run', wholeNumber, 10)
  .option('--runs <n>', 'runs, of which the median counts', wholeNumber, 3)
  .parse()
  .opts();

const queuesEach = 10;
const body = 'x'.repeat(256);
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

interface Connection {
  readonly client: RawClient;
  /** One SEND for each of its queues. */
  readonly sends: string;
}

async function open(cluster: ProcessCluster, host: string, number: number): Promise<Connection> {
  const client = await RawClient.open(cluster.nodes[0]!.stompPort);
  const queues = numbers(queuesEach).map((i) => `/queue/q${number}.${i}`);
  client.say(`CONNECT\naccept-version:1.2\nhost:${host}\n\n\0`);
  client.say(queues.map((queue, i) => `SUBSCRIBE\nid:${i}\ndestination:${queue}\nreceipt:${i}\n\n\0`).join(''));
  await client.receipt(String(queuesEach - 1));
  return { client, sends: queues.map((queue) => `SEND\ndestination:${queue}\n\n${body}\0`).join('') };
}

async function exchange({ client, sends }: Connection): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    client.frames.length = 0;
    client.say(sends);
    await client.frame('MESSAGE', queuesEach - 1);
  }
}

/** Returns the node's CPU time for a message, in microseconds. */
function measure(hostOf: (connection: number) => string): Promise<number> {
  const names = [...new Set(numbers(hosts).map(hostOf))].filter((name) => name !== '/');
  const config =
    names.length === 0 ? '' : `virtualHosts: ${JSON.stringify(names.map((name) => ({ name, maxBytes: '1GiB' })))}\n`;
  return withCluster({ nodes: 1, config }, async (cluster) => {
    await cluster.settled();
    const connections: Connection[] = [];
    for (let from = 0; from < hosts; from += 100) {
      const batch = numbers(Math.min(100, hosts - from)).map((i) => open(cluster, hostOf(from + i), from + i));
      connections.push(...(await Promise.all(batch)));
    }
    const micros: number[] = [];
    for (let run = 0; run <= runs; run++) {
      const before = await cpuSeconds(cluster);
      await Promise.all(connections.map(exchange));
      micros.push((1e6 * ((await cpuSeconds(cluster)) - before)) / (hosts * queuesEach * rounds));
    }
    for (const { client } of connections) client.drop();
    // The first run warms the node up.
    return median(micros.slice(1));
  });
}

const table = new Table(
  [
    ['queues', 34],
    ['CPU µs/msg', 0],
  ],
  1,
);
print(table.head());
for (const [name, hostOf] of [
  [`${hosts * queuesEach} in the default host`, () => '/'],
  [`${hosts * queuesEach} in one virtual host`, () => 'one'],
  [`${queuesEach} in each of ${hosts} virtual hosts`, (i: number) => `host-${i}`],
] as const)
  print(table.row([name, (await measure(hostOf)).toFixed(1)]));
