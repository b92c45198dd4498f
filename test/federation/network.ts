import type { LinkView } from '@lockstep/node';

import type { Age } from '../harness/age/past.ts';
import { LinkProxy } from '../harness/link-proxy.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { linkLogin } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';

/** A link with the settings of docs/reference/configuration.md. By default, it is duplex, and has the name of the remote broker. */
export interface LinkPlan {
  readonly to: string;
  readonly [setting: string]: unknown;
}

export interface BrokerPlan {
  readonly name: string;
  /** Links to earlier brokers of the plan. */
  readonly links?: readonly (string | LinkPlan)[];
  /** The number of nodes. Default: 1. */
  readonly nodes?: number;
  /** The id of the node that is a witness. */
  readonly witness?: string | undefined;
  /** Additional settings in its configuration. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** Adds proxies that can cut the connections between its nodes. */
  readonly wired?: boolean;
  /** The broker uses the secured set-up. The brokers that link to it must use that too. */
  readonly secured?: boolean;
  /** Its nodes also listen for OpenWire. */
  readonly hasOpenWire?: boolean;
  /** See `ProcessClusterOptions.age`. */
  readonly age?: Age | null;
  /** How its nodes are first started. */
  readonly launch?: Launch | ((id: string) => Launch);
}

/** Logical brokers as real processes, with links between them. */
export class Network {
  readonly #brokers = new Map<string, ProcessCluster>();
  readonly #plans = new Map<string, BrokerPlan>();
  readonly #lines = new Map<string, LinkProxy>();

  /** Resolves when all links are up. */
  static async start(plan: readonly BrokerPlan[]): Promise<Network> {
    const network = new Network();
    try {
      for (const broker of plan) await network.#add(broker);
      for (const { name } of plan) await network.linked(name);
    } catch (error) {
      // The logs may contain the reason.
      await network.stop(true);
      throw error;
    }
    return network;
  }

  get names(): readonly string[] {
    return [...this.#brokers.keys()];
  }

  broker(name: string): ProcessCluster {
    const broker = this.#brokers.get(name);
    if (broker === undefined) throw new Error(`there is no broker ${name}`);
    return broker;
  }

  /** The proxies of the links by `from>to`, where `from` opens the link. */
  get linkProxies(): ReadonlyMap<string, LinkProxy> {
    return this.#lines;
  }

  /** Returns the STOMP port of the broker's first node. */
  port(name: string): number {
    return this.broker(name).nodes[0]!.stompPort;
  }

  /** Resolves when all links that the broker makes are up. */
  async linked(name: string): Promise<void> {
    const { links = [] } = this.#plans.get(name)!;
    await until(`the links of ${name}`, async () => {
      const views = await this.links(name);
      return views.filter(({ state, configured }) => state === 'open' && configured === 'here').length === links.length;
    });
  }

  async links(name: string): Promise<readonly LinkView[]> {
    return ((await this.ask(name, '/api/v1/links')) as readonly LinkView[] | null) ?? [];
  }

  /** Changes the links of a running broker by SIGHUP, and resolves when its nodes have reloaded them. */
  async relink(name: string, links: readonly (string | LinkPlan)[]): Promise<void> {
    const plan = { ...this.#plans.get(name)!, links };
    this.#plans.set(name, plan);
    const broker = this.broker(name);
    await broker.configure(await this.#configOf(plan));
    for (const node of broker.nodes) await broker.reload(node);
  }

  /** The number of messages in a queue. */
  async depth(name: string, queue: string): Promise<number> {
    const queues = (await this.ask(name, '/api/v1/queues')) as readonly { name: string; depth: number }[];
    return queues.find((one) => one.name === queue)?.depth ?? 0;
  }

  /** Resolves with the answer of the first node that succeeds, or null. */
  async ask(name: string, path: string): Promise<unknown> {
    const broker = this.broker(name);
    for (const node of broker.nodes) {
      if (!broker.isRunning(node)) continue;
      const answer: unknown = await broker
        .ask(node, path)
        .then(async (response) => (response.ok ? response.json() : null))
        .catch(() => null);
      if (answer !== null) return answer;
    }
    return null;
  }

  async stop(keep = false): Promise<void> {
    await Promise.all([...this.#brokers.values()].map(async (broker) => broker.stop(keep)));
    await Promise.all([...this.#lines.values()].map(async (line) => line.close()));
  }

  async #add(plan: BrokerPlan): Promise<void> {
    const { name, nodes = 1, wired = false, secured = false, hasOpenWire = false, launch = {}, age } = plan;
    this.#plans.set(name, plan);
    const config = await this.#configOf(plan);
    const flags = ['--broker', name];
    const flagsOf = async (id: string): Promise<readonly string[]> => (id === plan.witness ? ['--witness'] : []);
    this.#brokers.set(
      name,
      await ProcessCluster.start({ nodes, config, flags, flagsOf, wired, secured, hasOpenWire, launch, age }),
    );
  }

  async #configOf({ name, links = [], settings = {} }: BrokerPlan): Promise<string> {
    const made = [];
    // Links to the same broker share a proxy, which the first one opens.
    for (const link of links) {
      const { to, ...given } = typeof link === 'string' ? { to: link } : link;
      const ca = this.#brokers.get(to)?.secured?.caFile;
      const trust = ca === undefined ? {} : { ...linkLogin, tls: { ca } };
      made.push({ name: to, uri: given['uri'] ?? (await this.#uriTo(name, to)), duplex: true, ...trust, ...given });
    }
    return JSON.stringify({ ...settings, links: made });
  }

  async #uriTo(from: string, to: string): Promise<string> {
    const key = `${from}>${to}`;
    const line =
      this.#lines.get(key) ?? (await LinkProxy.open(this.broker(to).nodes.map(({ stompPort }) => stompPort)));
    this.#lines.set(key, line);
    const far = this.broker(to);
    return `failover:(${line.ports.map((stompPort, i) => far.uriOf({ ...far.nodes[i]!, stompPort })).join(',')})`;
  }
}
