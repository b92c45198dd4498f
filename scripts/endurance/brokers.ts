/** The brokers of the endurance run, with small files and caches so that their limits are reached soon. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { jobStatesStream, transferMastership } from '@lockstep/test/chaos';
import type { Place } from '@lockstep/test/chaos';
import { Network, nodeOptionsFor, patientSettings, smallCaches, smallTail, until } from '@lockstep/test/harness';
import type { Launch, ProcessCluster, ProcessNode, SourceEdit } from '@lockstep/test/harness';

import { parseMetrics } from './metrics.ts';
import type { Metrics } from './metrics.ts';
import type { MemoryInUse } from './memory-worker.ts';

const mebibyte = 1024 * 1024;
/** The most memory that each node may use. */
export const memoryBytesMax: number = 512 * mebibyte;
/** A sixty-fourth of the default, so that snapshots and compaction are 64 times as frequent. */
const segmentBytes = mebibyte;
/** With `isSmall`. */
export const smallSegmentBytes: number = mebibyte / 4;

/** The heap that Node.js and Lockstep derive from a machine or container with `memoryBytesMax`. */
const heapMegabytes = 256;
const limits = { ...patientSettings.limits, indexBytes: memoryBytesMax / 2, halfSentBytes: memoryBytesMax / 8 };
// A node that gets no CPU time for a while is not replaced, and its clients keep their messages.
const cluster = { ...patientSettings.cluster, electionMs: '10s', lease: '10m' };

export interface BrokerOptions {
  /** Files and caches reach their final size within seconds, so that what grows further is a leak. */
  readonly isSmall?: boolean;
  /** Applied to the sources as they are loaded. */
  readonly edits?: readonly SourceEdit[];
}

/** Dead letters would pile up, since nobody consumes them. */
const policy = { expired: 'discard', maxDeliveries: 0 };
/** The queues whose names begin like this have `deliveryLimits`, for which the master keeps a record of each queue. */
export const limitedPrefix = 'limited.';
const deliveryLimits = { rateLimit: 1000, rateLimitPeriod: '1d', maxUnacknowledged: 10, strictGroupOrder: true };

function settingsFor(isSmall: boolean): Readonly<Record<string, unknown>> {
  return {
    cluster,
    limits,
    journal: { segmentBytes: isSmall ? smallSegmentBytes : segmentBytes, cacheBytes: mebibyte },
    duplicates: { ids: isSmall ? 100 : 4000 },
    destinations: [
      { match: `/queue/${limitedPrefix}>`, ...policy, ...deliveryLimits },
      { match: '>', ...policy },
    ],
  };
}

const memoryWorker = new URL('memory-worker.ts', import.meta.url).href;
const linkCutMs = 2000;

export interface NamedNode {
  readonly name: string;
  readonly node: ProcessNode;
}

/** Three nodes, and a broker of one node behind a link. */
export class Brokers {
  readonly #network: Network;
  readonly #answers: string;

  private constructor(network: Network, answers: string) {
    [this.#network, this.#answers] = [network, answers];
  }

  static async start({ isSmall = false, edits = [] }: BrokerOptions = {}): Promise<Brokers> {
    const settings = settingsFor(isSmall);
    const nodeOptions = nodeOptionsFor([...edits, ...smallCaches, ...smallTail(isSmall ? 4096 : mebibyte / 4)]);
    const answers = await mkdtemp(join(tmpdir(), 'lockstep-endurance-'));
    const launchOf =
      (broker: string) =>
      (id: string): Launch => ({
        nodeOptions: [`--max-old-space-size=${heapMegabytes}`, '--expose-gc', '--import', memoryWorker, ...nodeOptions],
        // Users come and go, and the other clients have no login.
        variables: { ENDURANCE_MEMORY: join(answers, `${broker}-${id}`), LOCKSTEP_ANONYMOUS: 'true' },
      });
    const network = await Network.start([
      { name: 'far', settings, launch: launchOf('far') },
      { name: 'near', nodes: 3, links: ['far'], settings, launch: launchOf('near') },
    ]);
    return new Brokers(network, answers);
  }

  get nodes(): readonly NamedNode[] {
    return this.#network.names.flatMap((broker) =>
      this.#network.broker(broker).nodes.map((node) => ({ name: `${broker}-${node.id}`, node })),
    );
  }

  get directories(): readonly string[] {
    return this.#network.names.map((broker) => this.#network.broker(broker).directory);
  }

  places(broker: 'near' | 'far'): readonly Place[] {
    return this.#network.broker(broker).nodes.map(({ id, stompPort }) => ({ node: id, port: stompPort }));
  }

  /** The id of the master of the three nodes. */
  async master(): Promise<string> {
    return (await this.#network.broker('near').settled()).id;
  }

  async transferMastership(): Promise<void> {
    const near: ProcessCluster = this.#network.broker('near');
    await transferMastership(near);
    await near.settled();
  }

  /** Changes a user in the settings of the three nodes. */
  async changeUser(action: 'add' | 'remove', name: string, values: object): Promise<void> {
    const near = this.#network.broker('near');
    const body = { section: 'users', action, name, values };
    const response = await near.ask(near.nodes[0]!, '/api/v1/settings/entries', { method: 'POST', body });
    if (!response.ok) throw new Error(`the user ${name} was not changed: ${await response.text()}`);
    await response.arrayBuffer();
  }

  async interruptLink(): Promise<void> {
    const proxy = this.#network.linkProxies.get('near>far')!;
    proxy.cut();
    await pause(linkCutMs);
    proxy.heal();
    await this.#network.linked('near');
  }

  /** Resolves when the nodes have no messages outside the queue `except`, apart from the states of jobs. */
  async drained(except: string): Promise<void> {
    await until('the brokers to be empty', async () => {
      for (const { node } of this.nodes) {
        const metrics = await readMetrics(node).catch(() => null);
        if (metrics === null) return false;
        const depthOf = (queue: string): number => metrics.get(`lockstep_queue_messages{queue="${queue}"}`) ?? 0;
        if (metrics.get('lockstep_messages') !== depthOf(except) + depthOf(jobStatesStream)) return false;
      }
      return true;
    });
  }

  /** Resolves when no more clients than that are connected to all nodes together. */
  async left(count: number): Promise<void> {
    await until('the clients to leave', async () => {
      const all = await Promise.all(this.nodes.map(async ({ node }) => readMetrics(node).catch(() => null)));
      const connections = all.map((metrics) => metrics?.get('lockstep_connections') ?? Infinity);
      return connections.reduce((sum, ofNode) => sum + ofNode, 0) <= count;
    });
  }

  /** What a node still uses when it has collected its garbage. */
  async memoryInUse({ name, node }: NamedNode): Promise<MemoryInUse> {
    const file = join(this.#answers, name);
    await rm(file, { force: true });
    node.process!.kill('SIGUSR2');
    return until(`the memory of ${name}`, async () =>
      readFile(file, 'utf8').then(
        (text) => JSON.parse(text) as MemoryInUse,
        () => null,
      ),
    );
  }

  async stop(keep: boolean): Promise<void> {
    await this.#network.stop(keep);
    await rm(this.#answers, { recursive: true, force: true });
  }
}

export async function readMetrics({ adminPort }: ProcessNode): Promise<Metrics> {
  return parseMetrics(await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text());
}
