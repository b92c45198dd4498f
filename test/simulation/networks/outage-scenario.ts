import { defaultPolicy } from '@lockstep/core';
import type { DestinationPolicy } from '@lockstep/core';
import { isForwardQueue } from '@lockstep/kernel';
import type { BrokerNodeOptions } from '@lockstep/node';
import type { SimRandom } from '@lockstep/testkit';

import { featurePolicies } from '../features/policies.ts';
import { drawNetwork } from './network-scenario.ts';
import type { NetworkChoices, NetworkScenario, OutageChoices } from './network-scenario.ts';

export const newsTopic = '/topic/news';
/** One broker collects this topic in this queue, as in "Share a topic among workers" of the manual. */
export const jobsTopic = '/topic/jobs';
export const jobsQueue = '/queue/jobs';
/** With the limit `queues`, the branch's neighbour collects these topics in this queue. */
export const orderTopics: readonly string[] = ['/topic/order.created', '/topic/order.paid', '/topic/shipped'];
export const ordersQueue = '/queue/orders';
/** With the limit `queues`, this queue has strict groups at all brokers. */
export const strictQueue = '/queue/strict';

/** The `maxMessages` of each forward queue. The producer at the queue's own broker fills at most half of this limit. */
export const forwardLimit = 60;

/**
 * Consumed messages stay on the disk until a snapshot frees their segment, so segments and the distance between
 * snapshots must be small compared with the limit.
 */
const smallStore = { hardLimitBytes: 300_000, segmentBytes: 16_384, snapshotBytes: 16_384 };

const policies: Readonly<Record<string, Partial<DestinationPolicy>>> = {
  'drop-oldest': { whenFull: 'drop-oldest' },
  wait: { whenFull: 'wait' },
  'reject-publish': { whenFull: 'reject', rejectsTopics: true },
};

/** A network in which one broker is cut off for long. */
export interface OutageScenario extends NetworkScenario, Required<OutageChoices> {
  readonly branch: string;
  /** The broker that collects the jobs. */
  readonly hub: string;
  /** A broker that has a link with the branch. */
  readonly neighbour: string;
  readonly bodyBytes: number;
}

export function drawOutage(random: SimRandom, choices: NetworkChoices): OutageScenario {
  const { shape = random.pick(['pair', 'line', 'star', 'star', 'ring', 'mesh'] as const) } = choices;
  const network = drawNetwork(random.fork('network'), { shape, intervention: null });
  const ids = [...network.brokers.keys()];
  const {
    limit = random.pick(['index', 'store', 'store', 'drop-oldest', 'drop-oldest', 'wait', 'reject-publish'] as const),
    event = random.pick(['none', 'none', 'kill', 'break', 'empty', 'empty'] as const),
  } = choices.outage ?? {};
  const branch = shape === 'star' || event === 'empty' || random.chance(0.6) ? ids.at(-1)! : random.pick(ids);
  // In a ring or mesh, messages for others pass through the branch and would be lost with its disk, so it keeps the
  // disk.
  const startsEmpty = event === 'empty' && shape !== 'ring' && shape !== 'mesh' && limit !== 'queues';
  const brokers = new Map(network.brokers);
  const cluster = brokers.get(branch)!;
  if (startsEmpty) brokers.set(branch, { ...cluster, nodes: cluster.nodes.slice(0, 1) });
  const bytesPerSecondMax = random.pick([40_000, 100_000, Infinity]);
  const links = network.links.map((link) => ({
    ...link,
    exclude: [],
    inFlightMax: Math.max(10, link.inFlightMax),
    ...([link.from, link.to].includes(branch) && { bytesPerSecondMax }),
  }));
  const { from, to } = links.find((link) => [link.from, link.to].includes(branch))!;
  return {
    ...network,
    brokers,
    links,
    branch,
    hub: ids.find((id) => id !== branch)!,
    neighbour: from === branch ? to : from,
    limit,
    event: event === 'empty' && !startsEmpty ? 'none' : event,
    bodyBytes: limit === 'index' ? 200 : 3000,
  };
}

/** Gives a node the limits and policies of the scenario. */
export function withOutageLimits(
  { limit, hub, neighbour }: OutageScenario,
  options: BrokerNodeOptions,
): BrokerNodeOptions {
  const usual = featurePolicies([]);
  const policy = limit in policies ? { ...defaultPolicy, ...policies[limit], maxMessages: forwardLimit } : null;
  const limited: BrokerNodeOptions = {
    ...options,
    limits: { ...options.limits, ...(limit === 'index' && { indexBytes: 20_000 }) },
    journal: { ...options.journal, ...(limit === 'store' && smallStore) },
    destinations: {
      ...usual,
      retainedTopics: [],
      collectors: options.broker === hub ? [{ queue: jobsQueue, topic: jobsTopic, selector: '' }] : [],
      limitsQueues: policy !== null,
      policyOf: (name) => (policy !== null && isForwardQueue(name) ? policy : usual.policyOf(name)),
    },
  };
  return limit === 'queues' ? withOrderedQueues(limited, options.broker === neighbour) : limited;
}

function withOrderedQueues(options: BrokerNodeOptions, isReceiver: boolean): BrokerNodeOptions {
  const usual = options.destinations!;
  // A link's credit respects `maxMessages`, so only a limit of bytes makes the receiver refuse a queue's messages.
  const small = isReceiver && { ...policies['reject-publish'], maxBytes: 2500 };
  const byQueue = new Map([
    [ordersQueue, { ...defaultPolicy, ...small }],
    [strictQueue, { ...defaultPolicy, ...small, strictGroupOrder: true }],
  ]);
  const topics = isReceiver ? ['/topic/order.>', '/topic/shipped'] : [];
  const collectors = [...usual.collectors, ...topics.map((topic) => ({ queue: ordersQueue, topic, selector: '' }))];
  const policyOf = (name: string): DestinationPolicy => byQueue.get(name) ?? usual.policyOf(name);
  return { ...options, destinations: { ...usual, collectors, limitsQueues: true, policyOf } };
}
