import type { Logger } from '@lockstep/kernel';
import { isJoint } from '@lockstep/raft-log';
import { SimWorld } from '@lockstep/testkit';

import type { History } from '../history/history.ts';
import { judge } from '../history/verdict.ts';
import type { Verdict } from '../history/verdict.ts';
import { drawAge, letAgePass } from './age.ts';
import type { FeatureName } from './features/names.ts';
import { Nemesis } from './faults/nemesis.ts';
import { Invariants, InvariantViolation } from './invariants.ts';
import { drawLogStart } from './log-start.ts';
import { Reader } from './reader.ts';
import { drawScenario } from './scenario.ts';
import type { nodeCounts } from './scenario.ts';
import { SettingsChanges } from './settings-changes.ts';
import { SimCluster } from './sim-cluster.ts';
import type { ClusterMutation } from './sim-cluster.ts';
import { watchWitnesses } from './witness-watch.ts';
import { knownSeeds } from './known-seeds.ts';
import { Workload } from './workload.ts';
import { checkAccounts } from './account-check.ts';

export interface SeedOptions {
  readonly seed: number;
  readonly mutation?: ClusterMutation;
  /** Default: selected by the seed. */
  readonly nodes?: (typeof nodeCounts)[number];
  /** Default: selected by the seed. */
  readonly features?: readonly FeatureName[];
  /** Creates the log of a node. Default: no logs. */
  readonly log?: (node: string, nowMs: () => number) => Logger;
}

/** The result of a run. `violation` is null if every invariant held. */
export interface SeedReport {
  readonly seed: number;
  readonly nodes: number;
  readonly violation: { readonly invariant: string; readonly detail: string } | null;
  /** A hash that is equal for equal runs. */
  readonly trace: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly receipts: number;
  readonly deliveries: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly seen: Readonly<Record<string, number>>;
}

/** The simulated time after the last fault within which the cluster must converge. */
const convergeMs = 60_000;
/** The chances of the features that runs with pinned seeds lack, so that those runs stay the same. */
const laterFeatures = [
  ['pulls', 0.25],
  ['branches', 0.2],
] as const;
const deepCheckEvery = 1000;
/** The interval in simulated time at which the end condition is checked. */
const checkIntervalMs = 10;

/** Runs a logical broker with clients and faults, all selected by one seed, and checks it after every step. */
export async function runSeed({
  seed,
  mutation = {},
  nodes,
  features = mutation.features,
  log,
}: SeedOptions): Promise<SeedReport> {
  const isMutated = Object.keys(mutation).length > 0;
  const world = new SimWorld(seed);
  const { simulation } = world;
  const random = simulation.random.fork('scenario');
  // With a mutant, the log starts at 0: a pinned seed detects its mutant only if the rest of the run stays the same.
  const logStart = isMutated ? 0 : drawLogStart(random.fork('log'), seed);
  const drawn = { ...drawScenario(random, nodes), logStart };
  const isPinned = isMutated || knownSeeds.some((known) => known.seed === seed);
  const later = isPinned
    ? []
    : laterFeatures.flatMap(([name, chance]) => (random.fork(name).chance(chance) ? [name] : []));
  const scenario = { ...drawn, load: { ...drawn.load, features: features ?? [...drawn.load.features, ...later] } };
  const nodeLog = log === undefined ? null : (name: string): Logger => log(name, () => simulation.nowMs);
  const cluster = new SimCluster(world, scenario, mutation, nodeLog);
  const invariants = new Invariants();
  for (const node of cluster.nodes.slice(0, scenario.nodes.length))
    simulation.schedule(random.between(0, 300), 'start', null, () => cluster.start(node));
  const workload = new Workload(cluster, scenario.load, random);
  const { history } = workload;
  if (scenario.witnesses.length > 0) watchWitnesses(cluster);
  const reader = scenario.readsMs === null ? null : new Reader(cluster, random.fork('reader'), scenario.readsMs);
  const settings = isMutated ? null : new SettingsChanges(cluster, random.fork('settings'));
  let nemesis: Nemesis | null = null;
  let violation: SeedReport['violation'] = null;
  try {
    const step = stepper({ cluster, invariants });
    await step(() => (history.receipts > 5 ? null : 'no receipts'), convergeMs);
    nemesis = new Nemesis(cluster, random.fork('faults'), mutation.faults);
    const end = simulation.nowMs + scenario.faultsMs;
    const age = isMutated ? null : drawAge(random.fork('age'), seed, scenario.load.features);
    if (age !== null) simulation.schedule(age * scenario.faultsMs, 'age', null, () => letAgePass(cluster));
    await step(() => (simulation.nowMs >= end ? null : 'the faults continue'), Infinity);
    nemesis.stop();
    // An older program may be unable to catch up, because it lacks newer formats.
    cluster.upgradeAll();
    workload.close();
    reader?.close();
    settings?.close();
    cluster.underLoad = false;
    await step(() => workload.missing ?? findDifference(cluster) ?? settings?.findLagging() ?? null, convergeMs);
    invariants.checkDeeply(cluster.views);
    checkWorkload(workload, nemesis.faultCounts.has('fullDisk'));
    for (const { name, node, witness } of cluster.nodes) {
      if (node !== null && !witness && cluster.members.some((id) => id === name))
        checkAccounts(node.broker.status, workload.observations, cluster.sessions.commands);
    }
  } catch (error) {
    violation = violationOf(error);
  }
  return {
    seed,
    nodes: scenario.nodes.length,
    violation,
    trace: simulation.traceHash,
    simulatedMs: Math.round(simulation.nowMs),
    events: simulation.eventCount,
    receipts: history.receipts,
    deliveries: history.deliveries,
    faults: Object.fromEntries(nemesis?.faultCounts ?? []),
    seen: {
      ...invariants.seen,
      ...Object.fromEntries(cluster.events.counts),
      ...cluster.sessions.counts,
      ...workload.seen,
    },
  };
}

export function violationOf(error: unknown): SeedReport['violation'] {
  if (error instanceof InvariantViolation) return { invariant: error.invariant, detail: error.message };
  if (error instanceof Error && error.name === 'CorruptionError')
    return { invariant: 'a crash causes no corruption', detail: error.message };
  // The message of an assertion states the invariant.
  if (error instanceof Error && error.name === 'AssertionError')
    return { invariant: error.message, detail: error.stack ?? error.message };
  if (error instanceof Error) return { invariant: error.name, detail: error.stack ?? error.message };
  throw error;
}

/** A cluster and the history of its checks. Both are read anew at each step. */
interface CheckedCluster {
  readonly cluster: SimCluster;
  readonly invariants: Invariants;
}

/** Runs the simulation until nothing is missing, and checks every invariant after every step. */
export function stepper(
  ...checked: readonly [CheckedCluster, ...CheckedCluster[]]
): (missing: () => string | null, withinMs: number) => Promise<void> {
  const { simulation } = checked[0].cluster.world;
  let steps = 0;
  let nextCheckMs = 0;
  return async (missing, withinMs) => {
    const end = simulation.nowMs + withinMs;
    const done = (): boolean => {
      if (simulation.nowMs < nextCheckMs) return false;
      nextCheckMs = simulation.nowMs + checkIntervalMs;
      const missingNow = missing();
      if (missingNow === null) return true;
      if (simulation.nowMs > end) throw new InvariantViolation('liveness', `after ${withinMs} ms: ${missingNow}`);
      return false;
    };
    if (done()) return;
    // Actions between the steps may have changed any node.
    let mustCheckAll = true;
    const stepped = (): boolean => {
      const { stepOwner } = simulation;
      steps++;
      for (const { cluster, invariants } of checked) {
        if (cluster.failure !== null) throw cluster.failure;
        if (mustCheckAll || stepOwner === null || !invariants.isUnchanged(cluster.viewOf(stepOwner)))
          invariants.check(cluster.views, simulation.nowMs);
        // After the check, because a watcher may crash a node whose last write the invariants must know.
        if (cluster.watchers.size > 0) for (const watcher of cluster.watchers) watcher();
        if (steps % deepCheckEvery === 0) invariants.checkDeeply(cluster.views);
      }
      mustCheckAll = false;
      return done();
    };
    if (!(await simulation.runSteps(stepped)))
      throw new InvariantViolation('liveness', `there are no more events; missing: ${missing() ?? 'nothing'}`);
  };
}

/**
 * Describes why the members do not all run with empty queues and equal states, or returns null. Removed members do not
 * count; added members must run.
 */
export function findDifference(cluster: SimCluster): string | null {
  const { configuration, members } = cluster;
  if (configuration === null) return 'there is no leader';
  if (isJoint(configuration) || configuration.votersNext.length > 0) return 'a membership change is not complete';
  const positions = new Set<number>();
  for (const member of cluster.nodes) {
    const { name, node, witness } = member;
    if (!members.some((id) => id === name)) continue;
    cluster.start(member);
    if (node === null) return `node ${name} does not run`;
    const [queue] = node.queues().filter(({ stream, depth }) => depth > 0 && stream === undefined);
    if (queue !== undefined) return `node ${name} still has ${queue.depth} messages in ${queue.name}`;
    if (!witness) positions.add(node.applied);
    else if (member.view?.raft.commitIndex !== cluster.committed)
      return `witness ${name} does not know the last commit index`;
  }
  return positions.size === 1 ? null : `the nodes are at positions ${[...positions].join(', ')}`;
}

/**
 * The errors that producers get while the disk of the master or of a needed voter is full, or while the master's disk
 * is so small that streams or backlogs exceed their share.
 */
export const fullDiskError: RegExp =
  /: (the disk is (full|full on a slave that the majority needs|more than 90 % full)|the disk of a witness is nearly full; consuming frees no space|streams take 50% of the disk|backlogs of links take their share of the disk); try again later$/;

function checkWorkload({ histories, errors, faults, redeliveredAfterAck }: Workload, diskWasFull: boolean): void {
  for (const one of histories) checkDeliveries(one);
  if (redeliveredAfterAck.length > 0)
    throw new InvariantViolation('an ACK with a receipt is effective', redeliveredAfterAck.join('; '));
  for (const [name, found] of [['no ERROR without a cause', errors] as const, ...faults]) {
    const uncaused = found.filter((error) => !diskWasFull || !fullDiskError.test(error));
    if (uncaused.length > 0) throw new InvariantViolation(name, uncaused.join('; '));
  }
}

/** The invariant for each rule that the histories of simulated clients can break, in the order of their reports. */
const invariantsOfRules: Partial<Record<keyof Verdict, string>> = {
  lost: 'no confirmed message is lost',
  missed: 'no confirmed message is lost',
  phantoms: 'no message is delivered that was not sent',
  unmarkedRepeats: 'repeated deliveries are marked',
  storedTwice: 'each message is stored once',
  reordered: 'the order of each producer is kept',
};

/** @throws InvariantViolation for the first rule that the history breaks. */
export function checkDeliveries({ events }: History): void {
  const verdict = judge(events);
  for (const rule of Object.keys({ ...invariantsOfRules, ...verdict }) as (keyof Verdict)[])
    if (verdict[rule].length > 0)
      throw new InvariantViolation(invariantsOfRules[rule] ?? `the rule \`${rule}\``, verdict[rule].join('; '));
}
