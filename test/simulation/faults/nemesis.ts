import type { SimRandom } from '@lockstep/testkit';

import { isExchanging } from '../sim-cluster.ts';
import type { SimCluster, SimNode } from '../sim-cluster.ts';
import { DamageBudget } from './damage-budget.ts';
import { diskFaults, storedFaults } from './disk-faults.ts';
import { running } from './fault.ts';
import type { Faults } from './fault.ts';
import { FigureEight } from './figure-eight.ts';
import { LoneWitness } from './lone-witness.ts';
import { membershipFaults } from './membership-faults.ts';
import { networkFaults, protocolFaults, timedFaults } from './network-faults.ts';
import { processFaults } from './process-faults.ts';

const commonFaults: Faults = { ...processFaults, ...networkFaults, ...diskFaults, ...membershipFaults };
/** These faults are selected separately from the common ones, so that known seeds keep their mix of faults. */
const rareFaults: Faults = { ...protocolFaults, ...storedFaults, ...timedFaults };
const faults: Faults = { ...commonFaults, ...rareFaults };
/** The chance that a run has rare faults, and then the chance of each of them. */
const rareFaultChances: readonly [number, number] = [0.3, 0.7];
/**
 * The chance of `FigureEight`. That sequence has several phases and needs a fixed time, so it is selected separately
 * from the mix.
 */
const figureEightChance = 0.2;
const figureEightMs = 6000;
/** For clusters with a witness. */
const loneWitnessChance = 0.6;
const loneWitnessMs = 5000;
const changeOfMembersChance = 0.4;
const crashesWhileJointChance = 0.5;
/**
 * Maximum delays before a crash during a joint configuration, which lasts until two entries have been replicated one
 * after the other.
 */
const jointMs = [1, 4, 12] as const;

function drawRareFaults(random: SimRandom): readonly string[] {
  const [any, each] = rareFaultChances;
  return random.chance(any) ? Object.keys(rareFaults).filter(() => random.chance(each)) : [];
}

/** Injects the faults of one run. Each seed has its own mix, frequency and duration of faults. */
export class Nemesis {
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  readonly #mix: readonly string[];
  readonly #paceMs: number;
  readonly #budget: DamageBudget;
  readonly #ends = new Set<() => void>();
  readonly faultCounts: Map<string, number> = new Map();
  #isStopped = false;

  constructor(cluster: SimCluster, random: SimRandom, only: readonly string[] | undefined) {
    this.#cluster = cluster;
    this.#random = random;
    this.#budget = new DamageBudget(cluster);
    const share = random.pick([0.15, 0.35, 0.6]);
    const drawn = Object.keys(commonFaults).filter(() => random.chance(share));
    this.#mix = only ?? [...drawn, ...drawRareFaults(random.fork('drawn apart'))];
    this.#paceMs = random.pick([200, 500, 1200]);
    if (random.chance(0.5)) cluster.onSnapshotOffered = (member) => this.#killWhileInstalling(member);
    const hasFigureEight = only?.includes('figureEight') ?? random.fork('figure eight').chance(figureEightChance);
    if (hasFigureEight) this.#figureEight();
    if (only === undefined) this.#startSequences();
    this.#next();
  }

  #startSequences(): void {
    const [cluster, random] = [this.#cluster, this.#random];
    if (random.fork('crashes while joint').chance(crashesWhileJointChance)) {
      cluster.onJoint = (member) => {
        // Each node reports a joint configuration, the leader first. Reacting only to the leader causes one crash for
        // each joint configuration.
        if (member === cluster.leader) this.#crashWhileJoint();
      };
    }
    if (random.fork('change of members').chance(changeOfMembersChance)) this.#changeMembers();
    const hasWitness = cluster.nodes.some(({ witness }) => witness);
    if (hasWitness && random.fork('lone witness').chance(loneWitnessChance)) this.#loneWitness();
  }

  /** Starts no more faults and ends all current ones. */
  stop(): void {
    this.#isStopped = true;
    for (const endOnce of [...this.#ends]) endOnce();
    this.#cluster.world.wires.healAll();
  }

  #next(): void {
    const { simulation } = this.#cluster.world;
    simulation.schedule(this.#random.between(10, 2 * this.#paceMs), 'fault', null, () => {
      if (this.#isStopped) return;
      this.#budget.update();
      if (this.#mix.length > 0) this.#inject(this.#random.pick(this.#mix));
      this.#next();
    });
  }

  #killWhileInstalling(member: SimNode): void {
    const { simulation } = this.#cluster.world;
    const { process } = member;
    simulation.schedule(this.#random.between(0, 40), 'fault', null, () => {
      if (this.#isStopped || process === null || member.process !== process) return;
      this.#started('killInstalling', () => this.#cluster.start(member));
      if (this.#random.chance(0.5)) this.#cluster.kill(member);
      else this.#cluster.crash(member, false);
    });
  }

  #figureEight(): void {
    const { simulation } = this.#cluster.world;
    simulation.schedule(this.#random.fork('figure eight').between(200, 1500), 'fault', null, () => {
      const endOnce = this.#isStopped ? null : FigureEight.begin(this.#cluster);
      if (endOnce !== null) this.#started('figureEight', endOnce, figureEightMs);
    });
  }

  /** Stops a member that still uses the joint configuration, in which each decision needs two majorities. */
  #crashWhileJoint(): void {
    const [cluster, random] = [this.#cluster, this.#random];
    cluster.world.simulation.schedule(random.between(0, random.pick(jointMs)), 'fault', null, () => {
      const candidates = this.#isStopped ? [] : running(cluster).filter(isExchanging);
      if (candidates.length === 0) return;
      const { leader } = cluster;
      const member =
        leader !== undefined && candidates.includes(leader) && random.chance(0.6) ? leader : random.pick(candidates);
      this.#started('crashWhileJoint', () => cluster.start(member));
      if (random.chance(0.5)) cluster.kill(member);
      else cluster.crash(member, random.chance(0.5));
    });
  }

  /** Changes the membership like the common fault, but repeats the attempt until a change begins. */
  #changeMembers(): void {
    const random = this.#random.fork('change of members');
    const attempt = (): void => {
      this.#cluster.world.simulation.schedule(random.between(200, 2000), 'fault', null, () => {
        const stage = { cluster: this.#cluster, random, budget: this.#budget };
        const endOnce = this.#isStopped ? null : (membershipFaults['changeMembers']?.(stage) ?? null);
        if (endOnce !== null) this.#started('changeMembers', endOnce);
        else if (!this.#isStopped) attempt();
      });
    };
    attempt();
  }

  #loneWitness(): void {
    const random = this.#random.fork('lone witness');
    const attempt = (): void => {
      this.#cluster.world.simulation.schedule(random.between(200, 2500), 'fault', null, () => {
        const endOnce = this.#isStopped
          ? null
          : LoneWitness.begin({ cluster: this.#cluster, random, budget: this.#budget });
        if (endOnce !== null) this.#started('loneWitness', endOnce, loneWitnessMs);
        else if (!this.#isStopped) attempt();
      });
    };
    attempt();
  }

  #inject(name: string): void {
    const [cluster, random, budget] = [this.#cluster, this.#random, this.#budget];
    const end = faults[name]?.({ cluster, random, budget }) ?? null;
    if (end !== null) this.#started(name, end);
  }

  #started(name: string, end: () => void, forMs: number | null = null): void {
    this.faultCounts.set(name, (this.faultCounts.get(name) ?? 0) + 1);
    const endOnce = (): void => {
      if (this.#ends.delete(endOnce)) end();
    };
    this.#ends.add(endOnce);
    const drawnMs = this.#random.pick([20, 200, 800, 2500, 4500]) * this.#random.between(0.5, 1.5);
    this.#cluster.world.simulation.schedule(forMs ?? drawnMs, 'end of fault', null, endOnce);
  }
}
