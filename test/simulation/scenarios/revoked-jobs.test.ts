/** Lockstep's client keeps the order of its groups when the broker takes its jobs back, and delivers them again. */
import type { Job } from '@lockstep/client';
import { JobClient } from '@lockstep/client/testing';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ScriptedCluster } from './scripted-cluster.ts';

t.setTimeout(600_000);

const destination = '/queue/jobs.a';
const [groups, jobs] = [4, 80];
/** The client learns from the version what a broker can do. */
const version = '0.10.0';

for (const subscribed of [destination, '/queue/jobs.*'])
  for (let seed = 1; seed <= (isShortRun ? 1 : 10); seed++)
    t.test(`the only worker of ${subscribed} keeps its order after a lease, seed ${seed}`, async (t) => {
      const sim = await ScriptedCluster.start((plain) => ({ ...plain, version }), seed);
      const [master, slave, other] = sim.nodes;
      const { network, clock, random } = sim.clients;
      let lastId = 0;
      const ids = { randomBelow: (bound: number) => random.below(bound), createId: () => `id${++lastId}` };
      const runtime = { network, clock, ...ids, wallMs: () => clock.wallMs(), close: async () => {} };
      const { host, port } = sim.cluster.addresses.find((address) => address.host === slave.name)!;
      const sent = Array.from({ length: jobs }, (_, i) => i);
      const finished = new Set<number>();
      const handler = async (job: Job): Promise<void> => {
        await new Promise<void>((resolve) => clock.setTimer(100 + random.below(100), resolve));
        finished.add(Number(job.text()));
      };
      // A job with a handle does not start while its node is cut off, so the notice finds a full buffer.
      const start = async (): Promise<void> => {
        const client = await new JobClient(`tcp://${host}:${port}`, {}, runtime).openFirst();
        for (const i of sent) await client.submit(destination, `${i}`, { headers: { JMSXGroupID: `g${i % groups}` } });
        await client.work(subscribed, handler, { concurrency: groups, prefetch: jobs / 2 });
      };
      void start();
      await sim.until('the first jobs', () => finished.size >= groups);
      for (const { name } of [master, other]) sim.world.wires.cut(slave.name, name);
      await sim.pass(3000);
      // The client's answers to the notice are on their way while the new deliveries begin.
      const line = sim.world.wires.link('clients', slave.name);
      line.latencyMinMs = line.latencyMaxMs = 200 / seed;
      sim.world.wires.healAll();
      await sim.until('all jobs', () => finished.size === jobs);
      const byGroup = (one: number, another: number): number => (one % groups) - (another % groups);
      t.same([...finished].toSorted(byGroup), sent.toSorted(byGroup));
    });

t.test('`forget` ends a revoked delivery, and leaves a later one open', async (t) => {
  const sim = await ScriptedCluster.start();
  const [master, slave] = sim.nodes;
  const worker = await sim.connect(slave);
  const headers = { id: '0', destination, ack: 'client-individual', 'lockstep-worker': 'true' };
  await sim.request(worker, 'SUBSCRIBE', headers);
  await sim.request(worker, 'SEND', { destination, JMSXGroupID: 'g' }, 'job');
  await sim.until('the job', () => worker.messages.length === 1);
  const id = worker.messages[0]!.header('ack')!;
  slave.process!.pause();
  await sim.pass(2000);
  slave.process!.resume();
  await sim.until('the notice and the copy', () => worker.messages.length === 3);
  await sim.request(worker, 'NACK', { id, action: 'forget' });
  await sim.pass(500);
  t.same(worker.bodies, ['job', id, 'job']);
  await sim.request(worker, 'ACK', { id });
  await sim.pass(100);
  t.equal(master.node!.broker.status.describeQueue(destination).depth, 0);
});
