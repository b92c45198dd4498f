import type { MessageTotals } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';
import type { BrokerFigures, NodeFigures, NodeFiguresReply } from './events.ts';

export interface BrokerOverviewPorts {
  readonly requests: NodeRequests;
  readonly version: string;
  readonly own: () => NodeFigures;
  readonly amounts: () => MessageTotals;
  /** Whether this node is the master. */
  readonly isMaster: () => boolean;
}

/** Collects figures of all nodes, on whichever node is asked. */
export class BrokerOverview {
  readonly #ports: BrokerOverviewPorts;

  constructor(ports: BrokerOverviewPorts) {
    this.#ports = ports;
    ports.requests.figures.serve(() => [this.#own()]);
  }

  async figures(): Promise<BrokerFigures> {
    const { items: answers, missing } = await this.#ports.requests.figures.collect();
    // Only the master knows all messages.
    const { messages, bytes } = answers.find(({ isMaster }) => isMaster) ?? answers[0]!;
    const nodes = answers.map(({ node, connections, received, delivered, disk }) => {
      return { node, connections, received, delivered, disk };
    });
    return { messages, bytes, nodes, missing };
  }

  /** The versions of the programs that the nodes run. */
  async versions(): Promise<ReadonlyMap<NodeId, string>> {
    const { items } = await this.#ports.requests.figures.collect();
    return new Map(items.map(({ node, version }) => [node, version]));
  }

  #own(): NodeFiguresReply {
    const { own, amounts, isMaster, version } = this.#ports;
    return { ...own(), ...amounts(), isMaster: isMaster(), version };
  }
}
