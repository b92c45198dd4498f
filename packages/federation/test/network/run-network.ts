import { Judge, Violation } from './judge.ts';
import { checkDemand, checkUnwanted } from './demand-checks.ts';
import type { NetworkMutant } from './mutants.ts';
import { drawScenario } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import { SimBroker } from './sim-broker.ts';
import type { Bugs } from './model-broker.ts';
import { Network } from './sim-network.ts';
import { World } from './world.ts';
import { Workload } from './workload.ts';

/** The result of a run. */
export interface NetworkReport {
  readonly seed: number;
  readonly shape: string;
  readonly brokers: number;
  readonly violation: { readonly invariant: string; readonly detail: string } | null;
  readonly simulatedMs: number;
  readonly events: number;
  readonly seen: Readonly<Record<string, number>>;
}

const stepMs = 20;
/** The time within which all messages must be delivered after the last fault. */
const settleMs = 120_000;

/** Runs a network of logical brokers, all drawn from one seed, with links that break, masters that change and consumers that move. */
export function runNetwork(seed: number, mutant: Pick<NetworkMutant, 'bugs' | 'patch'> = {}): NetworkReport {
  const heal = mutant.patch?.();
  try {
    return run(seed, mutant.bugs ?? {});
  } finally {
    heal?.();
  }
}

function run(seed: number, bugs: Bugs): NetworkReport {
  const world = new World(seed);
  const scenario = drawScenario(world.random);
  const judge = new Judge();
  const network: Network<SimBroker> = new Network(
    world,
    scenario.plans,
    { ...scenario, networkTtl: 100 },
    (mail, from, to) => {
      judge.passed(mail, from.name, to.name);
      network.brokers.get(to.name)!.cameTo.add(mail.destination);
    },
  );
  for (const name of scenario.brokers) network.brokers.set(name, new SimBroker(name, network, judge, bugs));
  let violation: NetworkReport['violation'] = null;
  try {
    live(world, scenario, network, judge);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const invariant = error instanceof Violation ? error.invariant : error.name;
    violation = { invariant, detail: error instanceof Violation ? error.message : (error.stack ?? error.message) };
  }
  const { shape, brokers } = scenario;
  const { nowMs, events } = world;
  return { seed, shape, brokers: brokers.length, violation, simulatedMs: Math.round(nowMs), events, seen: judge.seen };
}

function live(world: World, scenario: Scenario, network: Network<SimBroker>, judge: Judge): void {
  const workload = new Workload(scenario, network, judge);
  for (const broker of network.brokers.values()) world.after(world.random.between(0, 100), () => broker.start());
  until(world, settleMs, () => workload.unspread());
  network.isFaulty = true;
  while (workload.isSending) {
    workload.step();
    happen(world, scenario, network, judge);
    world.run(world.nowMs + stepMs);
  }
  network.isFaulty = false;
  workload.settle();
  until(world, settleMs, () => judge.missing);
  // Without new messages, all activity in the network must end.
  world.run(world.nowMs + settleMs);
  if (!world.isSilent) throw new Violation('all activity ends', `there are still events after ${settleMs} ms`);
  checkDemand(network);
  checkUnwanted(network, judge, workload.wantedAt);
}

function until(world: World, withinMs: number, missing: () => string | null): void {
  const endMs = world.nowMs + withinMs;
  let what = missing();
  while (what !== null) {
    if (world.nowMs >= endMs) throw new Violation('every message arrives in time', what);
    world.run(world.nowMs + stepMs);
    what = missing();
  }
}

function happen(world: World, { faults, plans, brokers }: Scenario, network: Network<SimBroker>, judge: Judge): void {
  const { random } = world;
  if (random.chance(faults.cut)) {
    judge.count('links cut');
    network.cut(random.pick(plans).name, random.pick([50, 500, 5000]) * random.fraction());
  }
  if (random.chance(faults.crash)) {
    judge.count('masters lost');
    network.brokers.get(random.pick(brokers))!.crash();
  }
  if (random.chance(faults.cut / 4)) {
    judge.count('links paused');
    network.pause(random.pick(plans).name, random.between(10, 3000));
  }
  if (faults.releases && random.chance(0.05)) {
    judge.count('links released');
    const { name, from } = random.pick(plans);
    network.brokers.get(from)!.release(name);
  }
  if (!faults.restores) return;
  const unlucky = network.brokers.get(brokers[0]!)!;
  if (random.chance(0.1)) unlucky.backUp();
  if (random.chance(0.04) && unlucky.restore()) {
    judge.count('brokers restored');
    judge.excuseAll();
  }
}
