/** An hour of the frameworks' traffic leaves nothing behind. An argument sets another number of minutes. */
// oxlint-disable-next-line import/no-nodejs-modules -- the pace of the load
import { setTimeout as pause } from 'node:timers/promises';

import t from 'tap';
import type { Test } from 'tap';

import { censusOfAll, findLeftovers, startCountedCluster } from './leftovers.ts';
import { startFrameworks, Traffic } from './traffic.ts';
import type { Census } from './census-worker.ts';

const durationMs = Number(process.argv[2] ?? 60) * 60_000;
const periods = 6;
const roundMs = 300;
const roundsBetweenResults = 20;

/** What a node may gain after the first period, in which its caches fill. An hour has up to 50,000 connections. */
const growthMax = { objects: 4000, entries: 4000, heapBytes: 2_000_000, bufferBytes: 2_000_000 } as const;
type Usage = Readonly<Record<keyof typeof growthMax, number>>;

function usageOf({ instances, entries, heapBytes, bufferBytes }: Census): Usage {
  return { objects: Object.values(instances).reduce((sum, count) => sum + count), entries, heapBytes, bufferBytes };
}

/** Resolves with the number of batches whose results were wrong. */
async function playUntil(traffic: Traffic, endMs: number): Promise<number> {
  let wrong = 0;
  while (performance.now() < endMs) {
    for (let i = 0; i < roundsBetweenResults; i++) await Promise.all([traffic.playRound(), pause(roundMs)]);
    const { jobs, results } = await traffic.takeResults();
    if (String(jobs) !== String(results)) wrong++;
  }
  return wrong;
}

t.setTimeout(0);
const java = startFrameworks(t);
const cluster = await startCountedCluster();
t.teardown(async () => cluster.stop(!t.passing()));

async function measure(t: Test, when: string): Promise<readonly Usage[]> {
  const usages = (await censusOfAll(cluster)).map(usageOf);
  for (const [i, usage] of usages.entries())
    t.comment(`${when}, node ${cluster.nodes[i]!.id}: ${JSON.stringify(usage)}`);
  return usages;
}

t.test('the nodes do not grow, and forget the clients of a JVM that dies', async (t) => {
  await measure(t, 'at the start');
  const all = await Traffic.startAll(java, cluster);
  const startMs = performance.now();
  // The applications stay connected, so that what a connection or a queue gathers counts too.
  const samples: (readonly Usage[])[] = [];
  for (let period = 1; period <= periods; period++) {
    const wrong = await Promise.all(all.map(async (one) => playUntil(one, startMs + (durationMs * period) / periods)));
    t.equal(Math.max(...wrong), 0, 'each job has one result');
    const seconds = Math.round((performance.now() - startMs) / 1000);
    samples.push(await measure(t, `after ${seconds} s and ${all.map(({ rounds }) => rounds).join(' + ')} rounds`));
  }
  for (const { name, unanswered } of all) t.strictSame(unanswered, [], `${name}: each request has its reply`);
  for (const [i, { id }] of cluster.nodes.entries()) {
    for (const kind of Object.keys(growthMax) as (keyof Usage)[]) {
      // The mastership and the clients can move, so each node is compared with the largest one.
      const growth = samples.at(-1)![i]![kind] - Math.max(...samples[0]!.map((usage) => usage[kind]));
      t.ok(growth <= growthMax[kind], `node ${id} has gained ${growth} ${kind}`);
    }
  }

  // No connection says goodbye, and some have open transactions and temporary queues.
  await java.kill();
  t.strictSame(await findLeftovers(cluster), {}, 'nothing is left after the death of the JVM');
  await measure(t, 'at the end');
});
