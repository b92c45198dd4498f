import type { ClusterMemberStatus, JournalUsage, NodeStatus } from '@lockstep/api';
import type { MessageTotals } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

import type { TrafficCounts } from './traffic.ts';

/** Counters of a node's own clients. */
export interface NodeFigures extends TrafficCounts {
  readonly node: NodeId;
  /** Current client connections. */
  readonly connections: number;
  /** Null before the first check. */
  readonly disk: JournalUsage | null;
}

/** All nodes of the broker at one time. */
export interface BrokerFigures extends MessageTotals {
  readonly nodes: readonly NodeFigures[];
  /** Members that serve clients and have not answered. */
  readonly missing: readonly NodeId[];
}

/** A node's reply to the request `figures`. */
export interface NodeFiguresReply extends NodeFigures, MessageTotals {
  readonly isMaster: boolean;
  /** The node's program. */
  readonly version: string;
}

export interface Rates {
  readonly receivedPerSecond: number;
  readonly deliveredPerSecond: number;
}

/** Event `figures`: the whole broker, once per second. */
export interface FiguresEvent extends Omit<BrokerFigures, 'nodes'>, Omit<NodeFigures, 'node' | 'disk'>, Rates {
  /** Milliseconds since the epoch, by the clock of the node that was asked. */
  readonly atMs: number;
  readonly nodes: readonly (NodeFigures & Rates)[];
}

/** Event `nodes`: sent when a role or the reachability of a member has changed. */
export interface NodesEvent extends Pick<NodeStatus, 'node' | 'role' | 'master' | 'term'> {
  readonly members: readonly Pick<ClusterMemberStatus, 'id' | 'role' | 'alive'>[];
}

export function nodesEvent({ node, role, master, term, members }: NodeStatus): NodesEvent {
  return { node, role, master, term, members: members.map(({ id, role, alive }) => ({ id, role, alive })) };
}

export function figuresEvent(figures: BrokerFigures, rates: ReadonlyMap<NodeId, Rates>, atMs: number): FiguresEvent {
  const nodes = figures.nodes.map((one) => ({ ...one, ...rates.get(one.node)! }));
  const sum = (valueOf: (one: NodeFigures & Rates) => number): number =>
    nodes.reduce((total, one) => total + valueOf(one), 0);
  return {
    atMs,
    messages: figures.messages,
    bytes: figures.bytes,
    connections: sum(({ connections }) => connections),
    received: sum(({ received }) => received),
    delivered: sum(({ delivered }) => delivered),
    receivedPerSecond: sum(({ receivedPerSecond }) => receivedPerSecond),
    deliveredPerSecond: sum(({ deliveredPerSecond }) => deliveredPerSecond),
    nodes,
    missing: figures.missing,
  };
}
