/**
 * When a node is lost, only the messages that its clients may hold must wait, and only they are marked as redelivered
 * (ADR 0058).
 */
import type { BrokerNodeOptions } from '@lockstep/node';
import { isShortRun, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import type { SimNode } from '../sim-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import { SteadyWorker } from './steady-worker.ts';

t.setTimeout(1_800_000);

const rangeMessages = 32;
const leaseMs = 10_000;
const jobs = 400;
/** From the election of the new master to its second check for silent nodes, and a job's time. */
const waitMsMax = 600;

const withLease = (options: BrokerNodeOptions): BrokerNodeOptions => ({
  ...options,
  rangeMessages,
  cluster: { ...options.cluster, leaseMs },
});

const faults = {
  'a suspended master': (sim: ScriptedCluster) => sim.nodes[0].process!.pause(),
  'a killed master': (sim: ScriptedCluster) => sim.cluster.kill(sim.nodes[0]),
  'a master without power': (sim: ScriptedCluster) => sim.cluster.crash(sim.nodes[0], true),
  'a master that is cut off from the others, but not from its workers': (sim: ScriptedCluster) => {
    const [master, ...slaves] = sim.nodes;
    for (const { name } of slaves) sim.world.wires.cut(master.name, name);
  },
};

async function play(seed: number, fault: (sim: ScriptedCluster) => void) {
  const random = new SimRandom(`lost/${seed}`);
  const isBacklog = random.chance(0.5);
  const isDurable = random.chance(0.3);
  const prefetch = random.pick([1, 3, 20]);
  const destination = isDurable ? '/topic/jobs' : '/queue/jobs';
  const headers = {
    destination,
    'prefetch-count': `${prefetch}`,
    ...(isDurable && { durable: 'true', 'auto-delete': 'false' }),
  };
  const sim = await ScriptedCluster.start(withLease, seed);
  const workerAt = ({ name }: SimNode): SteadyWorker => new SteadyWorker(sim.clients, sim.cluster, name, headers);
  const [lost, ...survivors] = sim.nodes.map(workerAt) as [SteadyWorker, ...SteadyWorker[]];
  await sim.until('the subscriptions', () => [lost, ...survivors].every(({ isSubscribed }) => isSubscribed));
  const producer = await sim.connect(sim.nodes[1]);
  for (let i = 0; i < jobs; i++)
    sim.clients.clock.setTimer(isBacklog ? 0 : 20 * i, () => producer.send('SEND', { destination }, `${i}`));
  await sim.pass(random.between(500, 1000));
  const survivorNodes = sim.nodes.slice(1);
  fault(sim);
  await sim.until('a new master', () => survivorNodes.some(({ node }) => node!.broker.isMaster));
  const electedMs = sim.clients.clock.monotonicMs();
  await sim.pass(1500);
  const times = survivors.flatMap(({ deliveries }) => deliveries.map(({ atMs }) => atMs)).toSorted((a, b) => a - b);
  const during = [electedMs, ...times.filter((atMs) => atMs > electedMs), electedMs + 1500];
  const pauseMs = Math.max(...during.slice(1).map((atMs, i) => atMs - during[i]!));
  await sim.pass(leaseMs);
  await sim.until('an empty queue', () => sim.nodes[0].node!.queues().every(({ depth }) => depth === 0));
  const all = [lost, ...survivors].flatMap(({ deliveries }) => deliveries);
  const unmarked = all.filter(({ isMarked }) => !isMarked).map(({ body }) => body);
  const marked = all.length - unmarked.length;
  return { pauseMs, prefetch, marked, unmarked, received: new Set(all.map(({ body }) => body)).size };
}

for (const [i, [name, fault]] of Object.entries(faults).entries()) {
  t.test(`the other workers go on after ${name}`, async (t) => {
    for (let round = 0; round < (isShortRun ? 2 : 50); round++) {
      const seed = 4 * round + i;
      const { pauseMs, prefetch, marked, unmarked, received } = await play(seed, fault);
      t.ok(pauseMs <= waitMsMax, `seed ${seed}: the workers wait ${Math.round(pauseMs)} ms after the election`);
      t.ok(marked <= 3 * prefetch + rangeMessages, `seed ${seed}: ${marked} messages are marked`);
      t.equal(new Set(unmarked).size, unmarked.length, 'no message comes twice without a mark');
      t.equal(received, jobs);
    }
  });
}

t.test('a master that answers just after its successor is elected causes no marks', async (t) => {
  const sim = await ScriptedCluster.start(withLease);
  const headers = { destination: '/queue/jobs', 'prefetch-count': '3' };
  const workers = sim.nodes.map(({ name }) => new SteadyWorker(sim.clients, sim.cluster, name, headers));
  const [master, slave] = sim.nodes;
  const producer = await sim.connect(slave);
  for (let i = 0; i < 100; i++) producer.send('SEND', { destination: '/queue/jobs' }, `${i}`);
  await sim.pass(300);
  master.process!.pause();
  await sim.until('a new master', () => sim.cluster.nodes.some((one) => one !== master && one.node!.broker.isMaster));
  master.process!.resume();
  await sim.until('all jobs', () => workers.flatMap(({ deliveries }) => deliveries).length >= 100);
  t.notOk(workers.some(({ deliveries }) => deliveries.some(({ isMarked }) => isMarked)));
});

t.test('a consumer that alone selects its messages gets them in order after a suspended master', async (t) => {
  const sim = await ScriptedCluster.start(withLease);
  const destination = '/queue/jobs';
  const [master, slave] = sim.nodes;
  const workerAt = ({ name }: SimNode): SteadyWorker =>
    new SteadyWorker(sim.clients, sim.cluster, name, {
      destination,
      'prefetch-count': '1',
      selector: `region = '${name}'`,
    });
  const lost = workerAt(master);
  const healthy = workerAt(slave);
  await sim.until('the subscriptions', () => lost.isSubscribed && healthy.isSubscribed);
  const producer = await sim.connect(slave);
  const bodies = Array.from({ length: 100 }, (_, i) => `${i}`);
  for (const body of bodies)
    for (const { name } of [master, slave]) producer.send('SEND', { destination, region: name }, body);
  await sim.until('the first jobs', () => lost.deliveries.length > 0 && healthy.deliveries.length > 0);
  master.process!.pause();
  await sim.pass(leaseMs);
  await sim.until('all jobs', () => healthy.deliveries.length >= bodies.length);
  t.same(
    healthy.deliveries.map(({ body }) => body),
    bodies,
  );
});
