import type { SimRandom } from '@lockstep/testkit';

import { drawScenario } from '../scenario.ts';
import type { Scenario } from '../scenario.ts';
import { brokerCounts, pairsOf } from './topologies.ts';
import type { Shape } from './topologies.ts';

/** The links of one broker, or any others, may exclude this topic. Subscribers know it only by patterns. */
export const privateTopic = '/topic/t.private';

/** A link in the configuration of the broker `from`. */
export interface LinkPlan {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly duplex: boolean;
  readonly include: readonly string[];
  readonly exclude?: readonly string[];
  readonly inFlightMax: number;
  readonly preferLocal: boolean;
  /** Absent: no limit. */
  readonly bytesPerSecondMax?: number;
  /** The virtual host at both ends. Absent: the default one. */
  readonly host?: string;
}

/** Actions of operators that may lose or repeat messages. A run has at most one kind. */
export type Intervention = 'release' | 'repair' | 'restore';

/** The same as `NetworkChoices`, for a long outage of one broker. */
export interface OutageChoices {
  /**
   * A small index or store, or the `whenFull` of a small limit for each forward queue. `queues`: small queues at a
   * neighbour of the broker that is cut off.
   */
  readonly limit?: 'index' | 'store' | 'drop-oldest' | 'wait' | 'reject-publish' | 'queues';
  /** While the backlogs drain, a master is killed or the line breaks. Or the broker first returns with an empty disk. */
  readonly event?: 'none' | 'kill' | 'break' | 'empty';
}

/** The choices that a test or a deliberate bug can make instead of the seed. */
export interface NetworkChoices {
  readonly shape?: Shape;
  /** Names from `network-nemesis.ts`. */
  readonly faults?: readonly string[];
  readonly intervention?: Intervention | null;
  /** The most routes in one part of an announcement. No seed has enough demand to exceed the product's limit. */
  readonly announcedRoutesMax?: number;
  readonly outage?: OutageChoices;
}

/** The parameters of a network that its seed selects, except for the faults and the behaviour of single clients. */
export interface NetworkScenario extends Pick<NetworkChoices, 'announcedRoutesMax'> {
  readonly shape: Shape;
  /** The cluster of each logical broker, by its id. */
  readonly brokers: ReadonlyMap<string, Scenario>;
  readonly links: readonly LinkPlan[];
  /** Each message has only one route between two brokers. */
  readonly hasSingleRoutes: boolean;
  readonly intervention: Intervention | null;
  /** The average pause of a producer between messages. */
  readonly paceMs: number;
  /** The average time after which a consumer or subscriber moves to another broker; null: none moves. */
  readonly movesMs: number | null;
  readonly hasSelectors: boolean;
  /** The broker that sends to `privateTopic`, and messages with short lifetimes. */
  readonly publisher: string;
  /** The duration of the load and the faults. */
  readonly faultsMs: number;
}

/** Small networks are the cheapest to simulate. */
const drawnShapes: readonly Shape[] = [
  'pair',
  'pair',
  'line',
  'line',
  'line',
  'star',
  'ring',
  'ring',
  'ring',
  'mesh',
  'twins',
  'twins',
  'tree',
  'web',
];
const interventions = [null, null, null, null, 'release', 'repair', 'repair', 'restore'] as const;

export function drawNetwork(random: SimRandom, choices: NetworkChoices): NetworkScenario {
  const { shape = random.pick(drawnShapes), intervention = random.pick(interventions) } = choices;
  const ids = Array.from({ length: random.pick(brokerCounts[shape]) }, (_, i) => String.fromCodePoint(0x61 + i));
  // Only a broker without other nodes needs a repair or a backup.
  const alone = intervention === 'repair' || intervention === 'restore' ? random.pick(ids) : null;
  const drawNodes = (id: string): 1 | 3 => (id !== alone && random.chance(1.2 / ids.length) ? 3 : 1);
  const brokers = new Map(ids.map((id) => [id, drawCluster(random.fork(id), id, drawNodes(id))]));
  const isSplit = shape === 'twins' && random.chance(0.5);
  const pairs = pairsOf(shape, ids.length, random).map(([one, other]) => [ids[one]!, ids[other]!] as const);
  const filters = random.fork('filters');
  const closed = filters.pick([null, ...ids]);
  const publisher = filters.pick(ids);
  const share = filters.pick([0, 0, 0.4]);
  const filtered = new Set(pairs.flatMap((_, i) => (filters.chance(share) ? [`l${i}`, `l${i}-back`] : [])));
  const withFilter = (link: LinkPlan): LinkPlan =>
    (share > 0 ? filtered.has(link.name) : [link.from, link.to].includes(closed!))
      ? { ...link, exclude: [privateTopic] }
      : link;
  return {
    shape,
    brokers,
    links: drawLinks(random.fork('links'), pairs, isSplit).map(withFilter),
    publisher,
    hasSingleRoutes: isSplit || pairs.length < ids.length,
    intervention,
    paceMs: random.pick([100, 200, 400]),
    movesMs: random.pick([null, 300, 1500]),
    hasSelectors: random.chance(0.3),
    faultsMs: random.pick([3000, 6000, 6000, 16_000]),
    ...(choices.announcedRoutesMax !== undefined && { announcedRoutesMax: choices.announcedRoutesMax }),
  };
}

/** The brokers that the filters let `privateTopic` reach. */
export function findPrivateReach({ links, publisher }: NetworkScenario): ReadonlySet<string> {
  const reached = new Set([publisher]);
  for (const broker of reached)
    for (const { from, to, include, exclude } of links)
      if (exclude === undefined && include[0] !== '/queue/>' && (from === broker || to === broker))
        reached.add(from).add(to);
  return reached;
}

function drawCluster(random: SimRandom, broker: string, count: 1 | 3): Scenario {
  const drawn = drawScenario(random, count);
  const nodes = Array.from({ length: count }, (_, i) => `${broker}${i + 1}`);
  return { ...drawn, nodes, spares: [], old: [], witnesses: [], load: { ...drawn.load, features: [] } };
}

/** `isSplit`: the first half of the links is for queues, and the second half for everything else. */
function drawLinks(random: SimRandom, pairs: readonly (readonly [string, string])[], isSplit: boolean): LinkPlan[] {
  const inFlightMax = random.pick([2, 10, 1000]);
  const preferLocal = random.chance(0.8);
  const duplex = random.chance(0.8);
  return pairs.flatMap(([one, other], i) => {
    const [from, to] = random.chance(0.5) ? [one, other] : [other, one];
    const half = i < pairs.length / 2 ? ['/queue/>'] : ['/topic/>', '/remote-temp-queue/>'];
    const link = { name: `l${i}`, from, to, duplex, include: isSplit ? half : [], inFlightMax, preferLocal };
    return duplex ? [link] : [link, { ...link, name: `l${i}-back`, from: to, to: from }];
  });
}
