import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { AckingWorker } from '../harness/acking-worker.ts';
import { failOverElection } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const backlog = isShortRun ? 5000 : 20_000;

const cases = [
  ['a queue', '/queue/jobs', ''],
  ['a shared durable subscription', '/topic/jobs', 'durable:true\nauto-delete:false\n'],
] as const;

for (const [name, destination, headers] of cases) {
  t.test(`the workers of ${name} go on during the lease of a silent master`, async (t) => {
    // The lease outlasts the test, so only the master's death ends it.
    const cluster = await ProcessCluster.start({
      config: `cluster: { electionMs: ${failOverElection}, lease: 1h, masterWait: 10m }\nlimits: { sendWait: 10m }`,
    });
    t.teardown(() => cluster.stop(!t.passing()));
    const master = await cluster.settled();
    const slaves = cluster.nodes.filter((node) => node !== master);
    const subscribe = `destination:${destination}\nprefetch-count:10\n${headers}`;
    const lost = await AckingWorker.start(master.stompPort, subscribe);
    const survivors = await Promise.all(slaves.map(async ({ stompPort }) => AckingWorker.start(stompPort, subscribe)));
    const producer = await RawClient.connected(slaves[0]!.stompPort);
    t.teardown(() => [lost, ...survivors, producer].map((client) => client.drop()));
    for (let i = 1; i <= backlog; i++)
      producer.say(`SEND\ndestination:${destination}\n${i === backlog ? 'receipt:sent\n' : ''}\n${i}\0`);
    await producer.receipt('sent');
    await until('full windows', () => [lost, ...survivors].every(({ deliveries }) => deliveries.length === 10));
    const received = (): number => survivors.reduce((count, { deliveries }) => count + deliveries.length, 0);

    cluster.signal(master, 'SIGSTOP');
    for (const worker of survivors) worker.allow(Infinity);
    await until('the messages beyond the bound', () => received() >= backlog - 4096);
    const held = lost.deliveries.map(({ body }) => body);
    const early = survivors.flatMap(({ deliveries }) => deliveries);
    t.notOk(early.some(({ body, isMarked }) => isMarked || held.includes(body)));

    await cluster.kill(master);
    await until('all messages', () => received() >= backlog);
    const all = survivors.flatMap(({ deliveries }) => deliveries);
    const marked = all.filter(({ isMarked }) => isMarked).map(({ body }) => body);
    t.equal(new Set(all.map(({ body }) => body)).size, backlog);
    t.ok(held.every((body) => marked.includes(body)));
    t.ok(marked.length <= 4096, `${marked.length} messages are marked`);
  });
}
