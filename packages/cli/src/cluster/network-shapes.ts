import { clusterUri } from './cluster-layout.ts';
import type { NodeLayout } from './cluster-layout.ts';

const brokersMax = 9;
const shapes = ['ring', 'chain', 'hub'] as const;

export interface NetworkPlan {
  readonly brokers: number;
  readonly shape: (typeof shapes)[number];
}

/** A logical broker of a local network. */
export interface BrokerLayout {
  readonly id: string;
  readonly nodes: readonly NodeLayout[];
  /** The brokers to which it opens a duplex link. */
  readonly linksTo: readonly string[];
}

/**
 * Reads `--brokers` and `--shape`. Null: there is one broker.
 * @throws RangeError that names the allowed values
 */
export function parseNetworkPlan(brokers: string | undefined, shape: string | undefined): NetworkPlan | null {
  if (brokers === undefined) {
    if (shape === undefined) return null;
    throw new RangeError('--shape: needs --brokers, such as --brokers 3');
  }
  const count = Number(brokers);
  if (!Number.isInteger(count) || count < 2 || count > brokersMax)
    throw new RangeError(`--brokers: '${brokers}': must be a whole number from 2 to ${brokersMax}`);
  const found = shapes.find((one) => one === (shape ?? 'ring'));
  if (found === undefined) throw new RangeError(`--shape: '${shape}': must be ring, chain or hub`);
  return { brokers: count, shape: found };
}

/**
 * Assigns the nodes and links to the brokers. The first broker opens all of its links itself, because only the side
 * that opens a link can turn off `preferLocal`. Messages that are sent to the first broker are thus shared with the
 * consumers at the other brokers.
 */
export function brokerLayouts(layout: readonly NodeLayout[], shape: NetworkPlan['shape']): readonly BrokerLayout[] {
  const ids = [...new Set(layout.map(({ broker }) => broker!))];
  const targetsOf = (index: number): readonly string[] => {
    if (shape === 'hub') return index === 0 ? ids.slice(1) : [];
    const next = ids.slice(index + 1, index + 2);
    return shape === 'ring' && index === 0 && ids.length > 2 ? [...next, ids.at(-1)!] : next;
  };
  return ids.map((id, index) => ({
    id,
    nodes: layout.filter(({ broker }) => broker === id),
    linksTo: targetsOf(index),
  }));
}

/** Returns the configuration file of a broker's nodes, as YAML. */
export function brokerConfig({ id, linksTo }: BrokerLayout, all: readonly BrokerLayout[]): string {
  const links = all
    .filter((other) => linksTo.includes(other.id))
    .flatMap((other) => [
      `  - name: ${other.id}`,
      `    uri: ${clusterUri(other.nodes)}`,
      '    duplex: true',
      '    preferLocal: false # consumers there get their share, even while those here are idle',
    ]);
  const head = ['# `lockstep cluster` writes this file at each start.', `broker: ${id}`];
  return [...head, ...(links.length === 0 ? [] : ['links:', ...links]), ''].join('\n');
}
