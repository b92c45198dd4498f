/** Lockstep's client with the default times, while its node is cut off or its handlers block the event loop. */
import { readFile } from 'node:fs/promises';
// oxlint-disable-next-line import/no-nodejs-modules -- imitates the length of jobs and of a fault
import { setTimeout as pause } from 'node:timers/promises';

import { connect } from '@lockstep/client';
import type { Job, StompClientError } from '@lockstep/client';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

// oxlint-disable-next-line no-restricted-properties -- imitates a handler that computes
const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

t.test("the groups of a queue's only worker keep their order after its slave was cut off", async (t) => {
  const cluster = await ProcessCluster.start({ wired: true });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.connected();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const client = await connect(cluster.uriOf(slave));
  const sent = Array.from({ length: 240 }, (_, i) => i);
  for (const i of sent) await client.submit('/queue/jobs', String(i), { headers: { JMSXGroupID: `g${i % 8}` } });
  const finished = new Set<number>();
  const handler = async (job: Job): Promise<void> => {
    await pause(1000);
    finished.add(Number(job.text()));
  };
  await client.work('/queue/jobs', handler, { concurrency: 8, prefetch: 200 });
  await until('the first jobs', () => finished.size >= 16);
  for (const other of cluster.nodes.filter((node) => node !== slave)) {
    cluster.wires!.cut(slave.id, other.id);
    cluster.wires!.cut(other.id, slave.id);
  }
  await pause(13_000);
  cluster.wires!.healAll();
  await until('all jobs', () => finished.size === sent.length);
  await client.close();
  const byGroup = (one: number, other: number): number => (one % 8) - (other % 8);
  t.same([...finished].toSorted(byGroup), sent.toSorted(byGroup));
});

t.test('handlers that compute keep a healthy broker, and the error names a block that was too long', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 1 });
  t.teardown(() => cluster.stop(!t.passing()));
  await cluster.master();
  const losses: StompClientError[] = [];
  const client = await connect(cluster.failoverUri, { onDisconnected: (error) => losses.push(error) });
  let finished = 0;
  const handler = async (): Promise<void> => {
    await readFile(new URL(import.meta.url));
    block(2300);
    finished++;
  };
  await client.sendAll('/queue/jobs', Array.from({ length: 10 }, String));
  await client.work('/queue/jobs', handler, { concurrency: 10 });
  await until('the jobs', () => finished >= 10);
  await client.send('/queue/later', '');
  t.same(losses.map(String), []);

  block(25_000);
  await client.send('/queue/later', '');
  await client.close();
  t.match(losses, {
    length: 1,
    0: { message: /event loop was blocked for at least \d{5} ms/, advice: /worker threads/ },
  });
});
