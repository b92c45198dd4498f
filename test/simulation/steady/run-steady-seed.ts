import type { Logger } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';

import { History } from '../../history/history.ts';
import { Invariants, InvariantViolation } from '../invariants.ts';
import { checkDeliveries, stepper, findDifference, violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { SimClient } from '../sim-client.ts';
import { SimCluster } from '../sim-cluster.ts';
import { StarvationWatch } from './starvation-watch.ts';
import { SteadyConsumer, SteadyProducer } from './steady-clients.ts';
import { drawSteadyScenario, applyCondition, makeSteady } from './steady-scenario.ts';

/** The simulated time within which the cluster must start, and must converge after the load. */
const settleMs = 10_000;
/** The simulated time until the load has stabilised. */
const warmUpMs = 1000;

/**
 * Runs a logical broker under constant load, without faults and variations. One machine is constantly different in one
 * respect. Faults and jitter give every task a quiet moment at some time. Here, a task that waits for one never runs,
 * and the checks detect it.
 */
export async function runSteadySeed({ seed, mutation = {}, log }: SeedOptions): Promise<SeedReport> {
  const world = new SimWorld(`steady ${seed}`);
  const { simulation } = world;
  const scenario = drawSteadyScenario(seed, simulation.random.fork('scenario'));
  const nodeLog = log === undefined ? null : (name: string): Logger => log(name, () => simulation.nowMs);
  const cluster = new SimCluster(world, scenario.cluster, mutation, nodeLog);
  const names = cluster.nodes.map(({ name }) => name);
  const clients = world.host('clients').start();
  makeSteady(world, [...names, 'clients']);
  for (const node of cluster.nodes) cluster.start(node);
  const invariants = new Invariants();
  const history = new History();
  const producer = new SteadyProducer(history, clients.clock, scenario.load);
  const consumer = new SteadyConsumer(history);
  const watch = new StarvationWatch(cluster, scenario, producer);
  let violation: SeedReport['violation'] = null;
  try {
    const step = stepper({ cluster, invariants });
    await step(() => (cluster.leader?.node?.log.raft?.isServing === true ? null : 'there is no leader'), settleMs);
    new SimClient('consumer', clients, cluster.addresses, consumer);
    new SimClient('producer', clients, cluster.addresses, producer);
    await step(() => (history.receipts > 5 ? null : 'no receipts'), settleMs);
    const { leader } = cluster;
    const slowMember = cluster.nodes.find((member) => (member === leader) === scenario.onLeader) ?? cluster.nodes[0]!;
    applyCondition(
      scenario.condition,
      world,
      slowMember.name,
      names.filter((name) => name !== slowMember.name),
    );
    const startMs = simulation.nowMs;
    const passed = (ms: number): string | null => (simulation.nowMs >= startMs + ms ? null : 'the time has not passed');
    await step(() => passed(warmUpMs), Infinity);
    watch.begin();
    await step(() => passed(scenario.loadMs), Infinity);
    watch.end(invariants.seen['snapshots taken']);
    producer.close();
    cluster.underLoad = false;
    await step(
      () =>
        producer.isDone && history.isComplete ? findDifference(cluster) : 'clients still wait for receipts or messages',
      settleMs,
    );
    invariants.checkDeeply(cluster.views);
    checkDeliveries(history);
    const errors = [...producer.errors, ...consumer.errors];
    if (errors.length > 0) throw new InvariantViolation('no ERROR without a cause', errors.join('; '));
  } catch (error) {
    violation = violationOf(error);
  }
  const { kind } = scenario.condition;
  return {
    seed,
    nodes: names.length,
    violation,
    trace: simulation.traceHash,
    simulatedMs: Math.round(simulation.nowMs),
    events: simulation.eventCount,
    receipts: history.receipts,
    deliveries: history.deliveries,
    faults: { [kind === 'nothing' ? 'identical machines' : `constant difference: ${kind}`]: 1 },
    seen: { ...invariants.seen, ...Object.fromEntries(cluster.events.counts) },
  };
}
