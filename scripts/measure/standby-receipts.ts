import { once } from 'node:events';
import { rm } from 'node:fs/promises';

import { RawClient, until } from '@lockstep/test/harness';
import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { median, quantile } from '../shared/statistics.ts';
import { Table } from '../shared/table.ts';

const { seconds, rounds } = measurement(
  'standby-receipts',
  'One producer at the master of three nodes waits for each receipt. A slow standby member is behind a proxy with a round trip of 100 ms and 100 kB/s. All processes share this machine, so the standby member takes CPU and disk time from the others. Prints the medians of the rounds.',
)
  .option('--seconds <n>', 'of each run', wholeNumber, 3)
  .option('--rounds <n>', 'how often each is done', wholeNumber, 4)
  .parse()
  .opts();

const states = ['none', 'up', 'slow', 'down'] as const;
const destinations = ['/queue/measured', '/topic/measured'] as const;
const body = 'x'.repeat(100);

async function measure({ stompPort }: ProcessNode, destination: string, ms: number): Promise<readonly number[]> {
  const client = await RawClient.connected(stompPort);
  const times: number[] = [];
  for (const endMs = performance.now() + ms; performance.now() < endMs;) {
    const startMs = performance.now();
    client.say(`SEND\ndestination:${destination}\nreceipt:r\n\n${body}\0`);
    await once(client.socket, 'data');
    times.push(performance.now() - startMs);
  }
  client.drop();
  return times;
}

/** The fourth founder leaves, and returns as the standby member behind its proxy. */
async function prepare(cluster: ProcessCluster, state: (typeof states)[number], address: string): Promise<void> {
  const [master, standby] = [await cluster.master(), cluster.nodes[3]!];
  const own = async (): Promise<{ readonly lagEntries: number | null } | undefined> =>
    (await cluster.status(master))?.members.find(({ id }) => id === standby.id);
  if (state === 'none') {
    await cluster.ask(master, `/api/v1/members/${standby.id}`, { method: 'DELETE' });
    await until('the removal', async () => (await own()) === undefined);
    await cluster.kill(standby);
    await rm(standby.data, { recursive: true });
  } else if (state === 'up') {
    cluster.revive(standby);
    await cluster.ask(master, '/api/v1/members', { method: 'POST', body: { id: standby.id, address, standby: true } });
    await until('the standby member to catch up', async () => (await own())?.lagEntries === 0);
  } else if (state === 'slow') {
    for (const { id } of cluster.nodes.slice(0, 3)) {
      cluster.wires!.slow(id, standby.id, 100_000, () => 50);
      cluster.wires!.slow(standby.id, id, 100_000, () => 50);
    }
  } else await cluster.kill(standby);
}

const results = new Map<string, (readonly number[])[]>();
for (let round = 0; round < rounds; round++) {
  await withCluster({ nodes: 4, wired: true, hasDefaultElection: false }, async (cluster) => {
    const first = await cluster.settled();
    const { address } = (await cluster.status(first))!.members[3]!;
    await cluster.ask(first, '/api/v1/transfer', { method: 'POST', body: { to: 'a' } });
    for (const destination of destinations) await measure(await cluster.settled(), destination, 1000);
    for (const state of states) {
      await prepare(cluster, state, address);
      for (const destination of destinations) {
        const key = `${destination} ${state}`;
        results.set(key, [
          ...(results.get(key) ?? []),
          await measure(await cluster.master(), destination, seconds * 1000),
        ]);
      }
    }
  });
}

const table = new Table(
  [
    ['destination', 15],
    ['standby', 7],
    ['receipts/s', 10],
    ['median ms', 9],
    ['99 % ms', 9],
  ],
  2,
);
print(table.head());
for (const destination of destinations) {
  for (const state of states) {
    const runs = results.get(`${destination} ${state}`)!;
    const of = (figure: (times: readonly number[]) => number, digits: number): string =>
      median(runs.map(figure)).toFixed(digits);
    print(
      table.row([
        destination,
        state,
        of((times) => times.length / seconds, 0),
        of(median, 2),
        of((times) => quantile(times, 0.99), 2),
      ]),
    );
  }
}
