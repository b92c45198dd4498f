import type { SimRandom } from '@lockstep/testkit';

import { diskFaults } from '../faults/disk-faults.ts';
import type { Fault } from '../faults/fault.ts';
import { networkFaults } from '../faults/network-faults.ts';
import { processFaults } from '../faults/process-faults.ts';
import { interventions } from './interventions.ts';
import type { NetworkFault, NetworkStage } from './network-fault.ts';
import type { LinkPlan, NetworkScenario } from './network-scenario.ts';

/** Applies a fault of single clusters to one of the brokers. */
function atBroker(fault: Fault): NetworkFault {
  return ({ brokers, random }) => {
    const broker = random.pick(brokers);
    const end = broker.isOffline ? null : fault({ cluster: broker.cluster, random, budget: broker.budget });
    if (end === null) return null;
    broker.faults++;
    return () => {
      end();
      broker.faults--;
    };
  };
}

/** All pairs of a node at one end of the link and a node at the other end. */
function hostPairs({ from, to }: LinkPlan, { brokers }: NetworkScenario): (readonly [string, string])[] {
  return brokers.get(from)!.nodes.flatMap((one) => brokers.get(to)!.nodes.map((other) => [one, other] as const));
}

const linkFaults: Readonly<Record<string, NetworkFault>> = {
  /** Two brokers cannot reach each other. They notice it at once, or when they miss the heart-beats. */
  cutLink({ world: { wires }, scenario, brokers, random }) {
    const pairs = hostPairs(random.pick(scenario.links), scenario);
    let heals = -1;
    // The end of a fault within a cluster heals all cuts.
    const cut = (): void => {
      if (heals !== wires.heals) for (const pair of pairs) wires.cut(...pair);
      heals = wires.heals;
    };
    cut();
    if (random.chance(0.6)) for (const pair of pairs) wires.breakConnections(...pair);
    const { watchers } = brokers[0]!;
    watchers.add(cut);
    return () => {
      watchers.delete(cut);
      for (const pair of pairs) wires.heal(...pair);
    };
  },
  breakLink({ world, scenario, random }) {
    for (const pair of hostPairs(random.pick(scenario.links), scenario)) world.wires.breakConnections(...pair);
    return () => {};
  },
  /** Many messages are in transfer, and some connections break. */
  slowLink({ world: { wires }, scenario, random }) {
    const pairs = hostPairs(random.pick(scenario.links), scenario);
    const lines = pairs.flatMap(([one, other]) => [wires.link(one, other), wires.link(other, one)]);
    const slow = { latencyMaxMs: random.pick([20, 100, 400]), breakChance: random.pick([0, 0.02]) };
    for (const line of lines) Object.assign(line, slow);
    return () => {
      for (const line of lines) Object.assign(line, { latencyMaxMs: 0.6, breakChance: 0 });
    };
  },
  pauseLink({ scenario, brokers, random }) {
    const { name, from } = random.pick(scenario.links);
    const broker = brokers.find(({ id }) => id === from)!;
    broker.setLinkPaused(name, true);
    return () => broker.setLinkPaused(name, false);
  },
};

const { wipe, diskFault, fullDisk, slowDisk, hangingDisk } = diskFaults;
const clusterFaults = { ...processFaults, ...networkFaults, wipe, diskFault, fullDisk, slowDisk, hangingDisk };
const faults: Readonly<Record<string, NetworkFault>> = {
  ...Object.fromEntries(Object.entries(clusterFaults).map(([name, fault]) => [name, atBroker(fault!)])),
  ...linkFaults,
};

const quietChance = 0.12;
/** After 10 s, topic messages take another route, and a silent link counts as lost. */
const longOutageMs = 13_000;

function drawMix(random: SimRandom): readonly string[] {
  if (random.chance(quietChance)) return [];
  const ofClusters = Object.keys(clusterFaults).filter(() => random.chance(0.2));
  const ofLinks = Object.keys(linkFaults).filter(() => random.chance(0.6));
  return [...ofClusters, ...ofLinks, ...ofLinks, random.pick(['kill', 'crash'])];
}

/** Injects the faults of one network. Each seed has its own mix, frequency and duration of faults. */
export class NetworkNemesis {
  readonly faultCounts: Map<string, number> = new Map();
  readonly #stage: NetworkStage;
  readonly #ends = new Set<() => void>();
  #isStopped = false;

  constructor(stage: NetworkStage) {
    this.#stage = stage;
  }

  get isFaulty(): boolean {
    return this.#ends.size > 0 || this.#stage.brokers.some(({ isOffline }) => isOffline);
  }

  /** `only`: the names of the faults. Default: selected by the seed. */
  start(only: readonly string[] | undefined): void {
    const { random, scenario } = this.#stage;
    const mix = only ?? drawMix(random);
    if (mix.length > 0) this.#repeat(random.pick([200, 500, 1200]), () => random.pick(mix), faults);
    const { intervention } = scenario;
    if (intervention !== null)
      this.#repeat(intervention === 'release' ? 200 : 1500, () => intervention, interventions(this.#stage));
  }

  /** Starts no more faults and ends all current ones. */
  stop(): void {
    this.#isStopped = true;
    for (const endOnce of [...this.#ends]) endOnce();
    this.#stage.world.wires.healAll();
  }

  #repeat(paceMs: number, next: () => string, table: Readonly<Record<string, NetworkFault>>): void {
    const { world, random, brokers } = this.#stage;
    world.simulation.schedule(random.between(10, 2 * paceMs), 'fault', null, () => {
      if (this.#isStopped) return;
      for (const { budget } of brokers) budget.update();
      const name = next();
      const end = table[name]!(this.#stage);
      if (end !== null) this.#started(name, end);
      this.#repeat(paceMs, next, table);
    });
  }

  #started(name: string, end: () => void): void {
    const { world, random } = this.#stage;
    this.faultCounts.set(name, (this.faultCounts.get(name) ?? 0) + 1);
    this.#stage.log?.('fault', name);
    const endOnce = (): void => {
      if (this.#ends.delete(endOnce)) end();
    };
    this.#ends.add(endOnce);
    const isLong = name in linkFaults && random.chance(0.15);
    const forMs = isLong ? longOutageMs : random.pick([20, 200, 800, 2500]) * random.between(0.5, 1.5);
    world.simulation.schedule(forMs, 'end of fault', null, endOnce);
  }
}
