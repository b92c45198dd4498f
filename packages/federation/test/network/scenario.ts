import type { SimRandom } from '@lockstep/testkit';

import type { LinkPlan } from './sim-network.ts';
import { pairsOf, shapes } from './topologies.ts';
import type { Shape } from './topologies.ts';

/** The random choices that a seed makes before a run. */
export interface Scenario {
  readonly shape: Shape;
  readonly brokers: readonly string[];
  readonly plans: readonly LinkPlan[];
  /** The queues and patterns that have consumers. Temporary queues have consumers only at their own broker. */
  readonly queues: readonly string[];
  readonly topics: readonly string[];
  /** Probabilities per step of the run. */
  readonly faults: {
    readonly cut: number;
    readonly crash: number;
    /** Operators release links. */
    readonly releases: boolean;
    readonly restores: boolean;
  };
  readonly messages: number;
  /** The probability per step that a consumer moves to another broker. */
  readonly moving: number;
  readonly selecting: boolean;
  readonly preferLocal: boolean;
}

const all = { include: [], exclude: [] };

export function drawScenario(random: SimRandom): Scenario {
  const isLarge = random.chance(0.03);
  const shape = random.pick(isLarge ? (['star', 'tree', 'web'] as const) : shapes);
  const most = shape === 'mesh' ? 6 : isLarge ? 100 : 9;
  const count = isLarge ? 20 + random.below(81) : 3 + random.below(most - 2);
  const brokers = Array.from({ length: count }, (_, i) => `b${i}`);
  const inFlightMax = random.pick([2, 10, 100]);
  const rerouteAfterMs = random.pick([50, 1500]);
  const isOneWay = random.chance(0.2);
  const plans = pairsOf(shape, count, random).flatMap(([one, other], i): readonly LinkPlan[] => {
    const [from, to] = random.chance(0.5) ? [brokers[one]!, brokers[other]!] : [brokers[other]!, brokers[one]!];
    // Two links between the same brokers can be for queues and for topics.
    const half = i < count - 1 ? '/queue/>' : '/topic/>';
    const filter = shape === 'twins' && count % 2 === 0 ? { include: [half], exclude: [] } : all;
    if (!isOneWay) return [{ name: `l${i}`, from, to, duplex: true, filter, inFlightMax, rerouteAfterMs }];
    return [
      { name: `l${i}a`, from, to, duplex: false, filter, inFlightMax, rerouteAfterMs },
      { name: `l${i}b`, from: to, to: from, duplex: false, filter, inFlightMax, rerouteAfterMs },
    ];
  });
  const isQuiet = random.chance(0.15);
  return {
    shape,
    brokers,
    plans,
    queues: random.pick([
      ['/queue/a', '/queue/b.1'],
      ['/queue/a', '/remote-temp-queue/b0.>'],
      ['/queue/b.1', '/queue/b.>'],
    ]),
    topics: ['/topic/t.1', '/topic/t.>', '/topic/u'],
    faults: {
      cut: isQuiet ? 0 : random.pick([0.01, 0.05, 0.15]),
      crash: isQuiet ? 0 : random.pick([0, 0.02, 0.06]),
      releases: !isQuiet && random.chance(0.1),
      restores: !isQuiet && random.chance(0.15),
    },
    messages: random.pick([30, 100, 300]),
    moving: random.pick([0, 0.05, 0.3]),
    selecting: random.chance(0.3),
    preferLocal: random.chance(0.8),
  };
}
