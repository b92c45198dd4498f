import type { SimRandom, SimWorld } from '@lockstep/testkit';

import type { Scenario } from '../scenario.ts';
import type { SteadyLoad } from './steady-clients.ts';

/** The constant difference of one member during the load. */
export type SteadyCondition =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'disk'; readonly syncMs: number }
  | { readonly kind: 'clock'; readonly rate: number }
  | { readonly kind: 'links'; readonly latencyMs: number };

export interface SteadyScenario {
  readonly cluster: Scenario;
  readonly condition: SteadyCondition;
  /** Whether the different member is the first leader or a follower. */
  readonly onLeader: boolean;
  readonly load: SteadyLoad;
  readonly loadMs: number;
}

/** The duration of a sync, the latency of a link and the delay of a timer on usual machines. */
const usualSyncMs = 1;
const usualLatencyMs = 0.2;
const usualLateMs = 0.1;

const kinds = ['disk', 'clock', 'links', 'nothing'] as const;

function drawCondition(kind: SteadyCondition['kind'], random: SimRandom): SteadyCondition {
  if (kind === 'disk') return { kind, syncMs: random.pick([4, 9, 15]) };
  // A broken clock deviates a hundred times more than a usual one.
  if (kind === 'clock') return { kind, rate: random.pick([0.99, 0.999, 1.001, 1.01]) };
  if (kind === 'links') return { kind, latencyMs: random.pick([2, 5, 20]) };
  return { kind };
}

/** Eight consecutive seeds cover every condition on a leader and on a follower. */
export function drawSteadyScenario(seed: number, random: SimRandom): SteadyScenario {
  const kind = kinds[seed % kinds.length]!;
  const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'].slice(0, random.pick(kind === 'nothing' ? [1, 3, 5] : [3, 3, 3, 5]));
  // For slow links, segments must be smaller than the data in transit, of which no snapshot can be taken yet. A slow
  // disk could not keep up with so many files.
  const segmentBytes = (kind === 'links' ? 16 : 64) * 1024;
  return {
    cluster: {
      nodes,
      spares: [],
      old: [],
      witnesses: [],
      readsMs: null,
      faultsMs: 0,
      logStart: 0,
      sizes: {
        segmentBytes,
        snapshotBytes: segmentBytes,
        appendBytesMax: 1024 * 1024,
        inflightAppendsMax: 64,
        tailBytesMax: random.pick([16, 1024]) * 1024,
        scrubPauseMs: 600_000,
      },
      patience: { leaseMs: 10_000, masterWaitMs: 20_000 },
      load: {
        producers: 0,
        consumers: 0,
        messages: 0,
        paceMs: 0,
        fills: [],
        automatic: false,
        sessions: false,
        features: [],
      },
    },
    condition: drawCondition(kind, random.fork('condition')),
    onLeader: Math.floor(seed / kinds.length) % 2 === 0,
    // Usually shorter than a write of the slow disk.
    load: { intervalMs: random.pick([2, 4]), bodyBytes: random.pick([500, 1000]) },
    loadMs: 4000,
  };
}

/** Removes all variations from these machines: each operation takes a constant time. */
export function makeSteady(world: SimWorld, names: readonly string[]): void {
  for (const name of names) {
    const { clock, device } = world.host(name);
    clock.timerDelayMs = usualLateMs;
    device.syncMs = usualSyncMs;
    for (const other of names) setLatency(world, name, other, usualLatencyMs);
  }
}

function setLatency(world: SimWorld, from: string, to: string, latencyMs: number): void {
  const link = world.wires.link(from, to);
  link.latencyMinMs = latencyMs;
  link.latencyMaxMs = latencyMs;
  link.retransmissionChance = 0;
}

export function applyCondition(
  condition: SteadyCondition,
  world: SimWorld,
  name: string,
  others: readonly string[],
): void {
  const { clock, device } = world.host(name);
  if (condition.kind === 'disk') device.syncMs = condition.syncMs;
  else if (condition.kind === 'clock') clock.drift(condition.rate);
  else if (condition.kind === 'links') {
    for (const other of others) {
      setLatency(world, name, other, condition.latencyMs);
      setLatency(world, other, name, condition.latencyMs);
    }
  }
}
