import { everywhere } from '../support/test-bench.ts';
import { Broker, defaultBrokerOptions } from '../../src/index.ts';
import type { BrokerEffect, BrokerOptions, MasterMessage, NodeMessage } from '../../src/index.ts';
import type { Client } from './client.ts';

/** The connection between a node and a master. Each end can close before the other. */
export interface Channel {
  readonly node: Node;
  readonly master: Node;
  readonly up: NodeMessage[];
  readonly down: MasterMessage[];
  /** False: the node, or the master, has closed its end. */
  openAtNode: boolean;
  openAtMaster: boolean;
}

export interface Node {
  readonly name: string;
  alive: boolean;
  broker: Broker;
  run: number;
  clients: Client[];
  effects: BrokerEffect[];
  channel: Channel | null;
  /** On a master: the connection of each attached node. */
  readonly served: Map<string, Channel>;
  readonly heardMs: Map<string, number>;
  /** On a master: the messages that it has dispatched. */
  readonly dispatched: Set<number>;
  /** The node cannot reach a master before this time. */
  cutOffUntilMs: number;
  replacedAtMs: number;
  /** The position that a replaced master expects for its next proposal. */
  phantom: number;
}

/** A new process, which has applied nothing yet. */
export function newNode(
  name: string,
  run: number,
  world: Pick<BrokerOptions, 'wallMs' | 'sendsRefused' | 'servingNodes' | 'rangeMessages'>,
): Node {
  const options = {
    ...defaultBrokerOptions,
    ...world,
    node: name,
    run: `${name}${run}`,
    ...everywhere({ maxDeliveries: 1e4 }),
  };
  return {
    name,
    alive: true,
    broker: new Broker(options),
    run,
    clients: [],
    effects: [],
    channel: null,
    served: new Map(),
    heardMs: new Map(),
    dispatched: new Set(),
    cutOffUntilMs: 0,
    replacedAtMs: 0,
    phantom: 0,
  };
}
