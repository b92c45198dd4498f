import type { ProcessCluster, ProcessNode } from '../process-cluster.ts';
import { until } from '../until.ts';
import { isPlainProducer, ConnectedClientChecker } from './connected-client-checker.ts';
import type { ConnectedClientReport } from './connected-client-checker.ts';
import { ProgramClients } from './program-clients.ts';
import type { ProgramLibrary } from './program-clients.ts';
import { modes, queueOf } from './node-clients.ts';
import type { NodeClients } from './node-clients.ts';
import { StompitClients } from './stompit-clients.ts';

export const libraries = ['stompit', 'stomp.py', 'ruby'] as const;
export type Library = (typeof libraries)[number];

export interface SurvivingOptions {
  readonly library: Library;
  readonly paceMs: number;
}

/** `left`: messages that were acknowledged and are still in their queues. */
export type SurvivingClientsReport = ConnectedClientReport & { readonly left: readonly string[] };

let counter = 0;

/** Clients that stay connected to some nodes of a cluster while others are disrupted. */
export class SurvivingClients {
  readonly checker: ConnectedClientChecker = new ConnectedClientChecker();
  readonly nodes: readonly string[];
  readonly #cluster: ProcessCluster;
  readonly #clients: readonly NodeClients[];
  readonly #queues: readonly string[];

  private constructor(cluster: ProcessCluster, at: readonly ProcessNode[], options: SurvivingOptions) {
    const { library, paceMs } = options;
    const name = `staying-${++counter}`;
    this.#cluster = cluster;
    this.nodes = at.map(({ id }) => id);
    this.#queues = modes.map((mode) => queueOf(name, mode));
    this.#clients = at.map(({ id, stompPort }) => {
      const place = { node: id, port: stompPort, ca: cluster.ca, name, paceMs };
      return library === 'stompit'
        ? new StompitClients(place, this.checker)
        : new ProgramClients(library satisfies ProgramLibrary, place, this.checker);
    });
  }

  /** Resolves when all producers have receipts. */
  static async begin(
    cluster: ProcessCluster,
    at: readonly ProcessNode[],
    options: SurvivingOptions,
  ): Promise<SurvivingClients> {
    const staying = new SurvivingClients(cluster, at, options);
    try {
      await Promise.all(staying.#clients.map(async (clients) => clients.ready));
      await staying.progress(5);
    } catch (error) {
      staying.drop();
      throw error;
    }
    return staying;
  }

  /** Resolves when each node has an open transaction, which is committed after `release`. */
  async hold(): Promise<void> {
    await Promise.all(this.#clients.map(async (clients) => clients.hold()));
  }

  release(): void {
    for (const clients of this.#clients) clients.release();
  }

  /** Resolves when every producer but transactors has this many further receipts. */
  async progress(more: number): Promise<void> {
    const { nodes } = this;
    const counts = (): [string, number][] => [...this.checker.counts()].filter(([name]) => isPlainProducer(name));
    const before = new Map(counts());
    await until(`${more} more receipts for each producer on ${nodes.join(', ')}`, () => {
      if (this.checker.disconnects.length > 0) throw new Error(`disconnected: ${this.checker.disconnects.join('; ')}`);
      const now = counts();
      return now.length === 3 * nodes.length && now.every(([name, count]) => count >= (before.get(name) ?? 0) + more);
    });
  }

  /** Resolves after this many further commits. */
  async commits(more: number): Promise<void> {
    const goal = this.checker.transactions + more;
    await until(`${more} more transactions`, () => this.checker.transactions >= goal);
  }

  /** Ends all clients cleanly, and returns what they have seen. */
  async end(): Promise<SurvivingClientsReport> {
    await Promise.all(this.#clients.map(async (clients) => clients.stop()));
    await until('all confirmed messages to be delivered', () => this.checker.complete, 20_000).catch(() => undefined);
    await Promise.all(this.#clients.map(async (clients) => clients.finish()));
    let left: readonly string[] = [];
    await until(
      'acknowledged messages to leave their queues',
      async () => (left = await this.#left()).length === 0,
      10_000,
    ).catch(() => undefined);
    return { ...this.report(), left };
  }

  /** What the clients have seen so far. */
  report(): ConnectedClientReport {
    return this.checker.report();
  }

  /** Ends all connections at once. */
  drop(): void {
    for (const clients of this.#clients) clients.drop();
  }

  async #left(): Promise<readonly string[]> {
    const running = this.#cluster.nodes.filter((node) => node.process !== null);
    const left: string[] = [];
    for (const node of running) {
      const answer = await this.#cluster.ask(node, '/api/v1/queues');
      for (const { name, depth } of (await answer.json()) as readonly { name: string; depth: number }[])
        if (depth > 0 && this.#queues.includes(name)) left.push(`${depth} in ${name} at ${node.id}`);
    }
    return left;
  }
}
