/** Draws the parameters of a simulated run from its seed: nodes, sizes, timeouts and load. */
import type { SimRandom } from '@lockstep/testkit';

import { featureNames, jmsCounterparts } from './features/names.ts';
import type { FeatureName } from './features/names.ts';

/** Sizes of files, messages and caches. Small sizes cause states that are rare in production. */
export interface Sizes {
  readonly segmentBytes: number;
  readonly snapshotBytes: number;
  readonly appendBytesMax: number;
  readonly inflightAppendsMax: number;
  readonly tailBytesMax: number;
  /** The pause between two runs of the scrubber. */
  readonly scrubPauseMs: number;
  /** The size of the queues' dispatch ranges. Default: that of the product. */
  readonly rangeMessages?: number;
}

/** Timeouts for unreachable nodes. */
export interface Timeouts {
  readonly leaseMs: number;
  readonly masterWaitMs: number;
}

/** The clients of a run and their load. */
export interface Load {
  readonly producers: number;
  readonly consumers: number;
  /** The number of messages of each producer, unless the faults end earlier. */
  readonly messages: number;
  /** The average pause of a producer between messages; 0 for the maximum load. */
  readonly paceMs: number;
  /** Numbers of bytes that are added to bodies; one is selected for each body. */
  readonly fills: readonly number[];
  /** Whether there is a queue whose consumer uses `ack:auto`. */
  readonly automatic: boolean;
  /** Whether there are clients that prefer one node, hold messages and keep transactions open. */
  readonly sessions: boolean;
  /** Optional features of the broker (`features/`). */
  readonly features: readonly FeatureName[];
}

/** The parameters of a run that its seed selects, except for the faults. */
export interface Scenario {
  /** The founders of the cluster. */
  readonly nodes: readonly string[];
  /** Machines that can become members later. */
  readonly spares: readonly string[];
  /** Nodes that start with an older program, which knows only the lowest feature level. */
  readonly old: readonly string[];
  /** Nodes that are witnesses whenever they are members. */
  readonly witnesses: readonly string[];
  /** The average interval between linearizable reads; null for none. */
  readonly readsMs: number | null;
  readonly sizes: Sizes;
  readonly patience: Timeouts;
  readonly load: Load;
  /** The duration of the faults. */
  readonly faultsMs: number;
  /** The position at which the founders' log starts. Default: 0, as in a new cluster. */
  readonly logStart?: number;
}

export const nodeCounts = [1, 3, 5, 7] as const;
/** Most clusters have three nodes, and they are the cheapest to simulate. */
const drawnCounts = [1, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 7] as const;

function drawSizes(random: SimRandom, isScrubbing: boolean): Sizes {
  return {
    segmentBytes: random.pick([4, 16, 64]) * 1024,
    snapshotBytes: random.pick([6, 24, 96]) * 1024,
    appendBytesMax: random.pick([300, 4000, 1024 * 1024]),
    inflightAppendsMax: random.pick([1, 4, 64]),
    tailBytesMax: random.pick([0, 8 * 1024, 1024 * 1024]),
    scrubPauseMs: isScrubbing ? 500 : 600_000,
    rangeMessages: random.pick([4, 32, 4096]),
  };
}

function drawTimeouts(random: SimRandom): Timeouts {
  return { leaseMs: random.pick([1000, 3000, 10_000]), masterWaitMs: random.pick([3000, 20_000, 20_000]) };
}

/** Some runs have no features, so that other parts are also tested with fewer clients. */
function drawFeatures(random: SimRandom): readonly FeatureName[] {
  const count = random.pick([0, 1, 2, 2, 3]);
  const drawn = [...new Set(Array.from({ length: count }, () => random.pick(featureNames)))];
  const counterparts: Partial<Record<FeatureName, FeatureName>> = jmsCounterparts;
  return [...drawn, ...drawn.flatMap((name) => counterparts[name] ?? [])];
}

function drawLoad(random: SimRandom, nodes: number): Load {
  const fills = random.pick([[0], [0, 0, 200, 3000], [0, 0, 0, 0, 0, 0, 0, 0, 0, 100_000]]);
  const large = fills.includes(100_000);
  const paceMs = random.pick(nodes > 3 ? [60, 150, 400] : [0, 40, 40, 100, 100, 250]);
  return {
    producers: 1 + random.below(3),
    consumers: 1 + random.below(3),
    messages: 50 + random.below(large ? 100 : 400),
    paceMs,
    fills,
    automatic: random.chance(0.4),
    sessions: random.fork('sessions').chance(0.6),
    features: [
      ...drawFeatures(random.fork('features')),
      ...(random.chance(0.5) ? ['plain subscribers' as const] : []),
      ...(random.fork('streams').chance(0.5) ? ['streams' as const] : []),
    ],
  };
}

/** Numbers of founders of which one can be a witness. */
const countsWithWitness: readonly number[] = [3, 5];
const witnessChance = 0.2;

function drawWitnesses(random: SimRandom, founders: readonly string[]): readonly string[] {
  return countsWithWitness.includes(founders.length) && random.chance(witnessChance) ? [random.pick(founders)] : [];
}

export function drawScenario(random: SimRandom, nodes: number | undefined): Scenario {
  const count = nodes ?? random.pick(drawnCounts);
  const spares = count > 3 ? 0 : random.fork('spares').pick([0, 0, 1, 2]);
  const machines = Array.from({ length: count + spares }, (_, i) => `n${i + 1}`);
  const versions = random.fork('versions');
  const share = versions.pick([0, 0, 0, 0.4, 1]);
  const founders = machines.slice(0, count);
  const witnesses = drawWitnesses(random.fork('founding witness'), founders);
  return {
    nodes: founders,
    spares: machines.slice(count),
    old: machines.filter(() => versions.chance(share)),
    witnesses,
    readsMs: random.fork('readers').pick([50, 400, null, null, null]),
    sizes: drawSizes(random.fork('sizes'), random.fork('scrubber').chance(0.25)),
    patience: drawTimeouts(random.fork('patience')),
    load: drawLoad(random.fork('load'), count),
    faultsMs: random.between(4000, 16_000),
  };
}
