import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';
import { patientSettings } from '@lockstep/test/harness';

import { withCluster } from '../harness/brokers.ts';
import { LoadClient, range } from '../harness/load-client.ts';
import { askProbe, probeOptions } from '../harness/probe.ts';
import { cpuDuring, cpuMsOf, idlePercents } from '../harness/processes.ts';
import { sum } from '../harness/statistics.ts';
import { repeat } from '../harness/turns.ts';
import { operatorLogin } from './things.ts';
import type { Thing } from './things.ts';

/** What a node costs with some number of a thing. Times are CPU times. */
export interface Costs {
  readonly count: number;
  /** For stored things, the memory is measured after a restart, which leaves out the newest entries of the journal. */
  readonly memoryBytes: number;
  /** The memory according to the node's own account. */
  readonly accountBytes: number;
  /** Percent of a core. */
  readonly idlePercent: number;
  /** 0 for things that a restart ends. */
  readonly restartMs: number;
  readonly reloadMs: number;
  /** 0 for settings, which change with a reload. */
  readonly oneMoreMs: number;
}

interface Reference {
  /**
   * The idle CPU time of a second node with the usual number, in the same intervals. The CPU time of the same work
   * varies with the load of the machine, so only times of the same intervals can be compared.
   */
  readonly referenceIdlePercent: number;
}

/** Without the thing, with its usual number, and with ten times as many. */
export type Growth = readonly [
  empty: Pick<Costs, 'memoryBytes' | 'accountBytes'>,
  usual: Costs,
  tenfold: Costs & Reference,
];

/** The longest interval of a node's periodic work: the alarms check the queues at their first tick after 10 s. */
const idleSeconds = 12;
/**
 * The numbers of idle intervals. The first ones include work that is left from creating the things. When messages have
 * waited for 30 s, the alarms begin to examine their queues, and V8 takes up to another minute to compile that code.
 */
const idleIntervals = { untilCalm: 3, untilCompiled: 8 };
const patienceMs = 600_000;

/** One real node, in which a thing is created again and again. */
class GrowingNode {
  readonly #thing: Thing;
  readonly #cluster: ProcessCluster;
  readonly #node: ProcessNode;
  readonly #clients: LoadClient[] = [];
  #count = 0;

  constructor(thing: Thing, cluster: ProcessCluster) {
    [this.#thing, this.#cluster, this.#node] = [thing, cluster, cluster.nodes[0]!];
  }

  async measureMemory(): Promise<Growth[0]> {
    const metrics = await (await this.#cluster.ask(this.#node, '/metrics', { waitMs: patienceMs })).text();
    const accountBytes = Number(/^lockstep_state_bytes (.*)$/m.exec(metrics)![1]);
    return { accountBytes, memoryBytes: await askProbe(this.#node, 'memory') };
  }

  /** Returns the costs of growing to `count` things. */
  async grow(count: number): Promise<Pick<Costs, 'count' | 'oneMoreMs' | 'reloadMs'>> {
    await this.#cluster.configure(configOf(this.#thing, count));
    const oneMoreMs = await this.#growTo(count);
    const reloadMs = await this.#timed(() => this.#cluster.reload(this.#node));
    return { count, oneMoreMs, reloadMs };
  }

  /** Restarts the node if the things are stored, and then measures its memory. */
  async measureAtRest(): Promise<Growth[0] & Pick<Costs, 'restartMs'>> {
    const restartMs = this.#thing.lasts === 'stored' ? await this.#restart() : 0;
    return { ...(await this.measureMemory()), restartMs };
  }

  /** Returns the idle CPU time of each node: the lowest of `count` intervals. */
  static async measureIdle(count: number, ...growing: readonly GrowingNode[]): Promise<readonly number[]> {
    const nodes = growing.map((one) => one.#node);
    const intervals = await repeat(count, () => idlePercents(nodes, idleSeconds, 'threads'));
    return nodes.map((_, i) => Math.min(...intervals.map((percents) => percents[i]!)));
  }

  dropClients(): void {
    for (const client of this.#clients) client.drop();
  }

  async #restart(): Promise<number> {
    await this.#cluster.kill(this.#node, 'SIGTERM');
    this.#cluster.revive(this.#node);
    await this.#cluster.settled();
    return cpuMsOf(this.#node, 'main');
  }

  /**
   * Creates things until there are `count`. Returns the cost of one more thing: the lowest of three batches, because a
   * collection or a snapshot may fall into a batch.
   */
  async #growTo(count: number): Promise<number> {
    const { usual, frames, beside, permanent } = this.#thing;
    if (frames === undefined) return 0;
    if (permanent !== undefined && this.#count === 0) await this.#connect(['client-id:permanent']).request(permanent);
    if (beside !== undefined) await this.#connect([]).request(range(this.#count, count, beside).join(''));
    const batch = Math.floor(usual / 5);
    await this.#create(count - 3 * batch - this.#count);
    const times = await repeat(3, () => this.#timed(() => this.#create(batch)));
    return Math.min(...times) / batch;
  }

  async #create(more: number): Promise<void> {
    const { frames, connect, perConnection = 500, lasts } = this.#thing;
    for (const end = this.#count + more; this.#count < end;) {
      const from = this.#count;
      this.#count = Math.min(end, from + perConnection);
      const client = this.#connect(connect?.(from) ?? []);
      await client.request(range(from, this.#count, frames!).join(''));
      if (lasts !== 'connected') await client.disconnect();
    }
  }

  #connect(headers: readonly string[]): LoadClient {
    const client = new LoadClient(this.#node.stompPort, headers);
    this.#clients.push(client);
    return client;
  }

  async #timed(work: () => Promise<void>): Promise<number> {
    return sum((await cpuDuring([this.#node], work, 'main')).cpuMs);
  }
}

function configOf({ settings }: Thing, count: number): string {
  return JSON.stringify({ limits: patientSettings.limits, ...settings?.(count) });
}

async function withGrowingNode<Result>(
  thing: Thing,
  build: string | undefined,
  use: (node: GrowingNode) => Promise<Result>,
): Promise<Result> {
  // V8 would otherwise collect at times of its own choice while the node is idle.
  const launch = { nodeOptions: [...probeOptions, '--no-memory-reducer'], ...(build !== undefined && { build }) };
  const config = configOf(thing, 0);
  const login = 'users' in (JSON.parse(config) as object) ? operatorLogin : '';
  return withCluster({ nodes: 1, config, launch, login }, async (cluster) => {
    const node = new GrowingNode(thing, cluster);
    try {
      return await use(node);
    } finally {
      node.dropClients();
    }
  });
}

/** Takes over two minutes, most of them idle. `build`: see `Launch`. */
export async function measureGrowth(thing: Thing, build?: string): Promise<Growth> {
  return withGrowingNode(thing, build, async (node) => {
    const empty = await node.measureMemory();
    const usualGrowth = await node.grow(thing.usual);
    const [usualIdle] = await GrowingNode.measureIdle(idleIntervals.untilCalm, node);
    const usual = { ...usualGrowth, idlePercent: usualIdle!, ...(await node.measureAtRest()) };

    const tenfoldGrowth = await node.grow(thing.usual * 10);
    const [tenfoldIdle, referenceIdle] = await withGrowingNode(thing, build, async (reference) => {
      await reference.grow(thing.usual);
      return GrowingNode.measureIdle(idleIntervals.untilCompiled, node, reference);
    });
    const idle = { idlePercent: tenfoldIdle!, referenceIdlePercent: referenceIdle! };
    return [empty, usual, { ...tenfoldGrowth, ...idle, ...(await node.measureAtRest()) }];
  });
}
