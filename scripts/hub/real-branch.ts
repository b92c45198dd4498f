import { ProcessCluster } from '@lockstep/test/harness';
import type { Launch, ProcessNode } from '@lockstep/test/harness';

import { frame, LoadClient, range } from '../harness/load-client.ts';
import { broadcastTopic, patternOfUser } from './branch.ts';
import type { Branch, BranchOptions } from './branch.ts';

const usersPerConnection = 500;

/** A broker of one node as a real process. Its users share a few connections, so that many branches fit on one machine. */
export class RealBranch implements Branch {
  readonly name: string;
  readonly node: ProcessNode;
  readonly #options: BranchOptions;
  readonly #cluster: ProcessCluster;
  readonly #clients: LoadClient[] = [];

  private constructor(options: BranchOptions, cluster: ProcessCluster) {
    this.name = options.name;
    this.node = cluster.nodes[0]!;
    this.#options = options;
    this.#cluster = cluster;
  }

  static async start(options: BranchOptions, launch: Launch): Promise<RealBranch> {
    const uri = `failover:(${options.hubPorts.map((port) => `tcp://127.0.0.1:${port}`).join(',')})`;
    const config = JSON.stringify({ links: [{ name: 'hub', uri, duplex: true, networkTTL: 1 }] });
    const flags = ['--broker', options.name];
    return new RealBranch(options, await ProcessCluster.start({ nodes: 1, config, flags, launch }));
  }

  async subscribe(): Promise<void> {
    const { users } = this.#options;
    await this.#connect().request(frame('SUBSCRIBE', 'id:0', `destination:${broadcastTopic}`));
    const subscribe = (user: number): string =>
      frame('SUBSCRIBE', `id:${user}`, `destination:${patternOfUser(this.name, user)}`);
    for (let from = 0; from < users; from += usersPerConnection)
      await this.#connect().request(range(from, Math.min(users, from + usersPerConnection), subscribe).join(''));
  }

  async reconnect(): Promise<void> {
    for (const command of ['pause', 'resume']) {
      const response = await this.#cluster.ask(this.node, `/api/v1/links/hub/${command}`, { method: 'POST' });
      const answer = await response.text();
      if (!response.ok) throw new Error(`${this.name} refuses to ${command} its link: ${answer}`);
    }
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.drop();
    await this.#cluster.stop();
  }

  #connect(): LoadClient {
    const client = new LoadClient(this.node.stompPort);
    client.onMessage = this.#options.onMessage;
    this.#clients.push(client);
    return client;
  }
}
