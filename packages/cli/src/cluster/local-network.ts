import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LinkView } from '@lockstep/api';

import { LocalCluster } from './local-cluster.ts';
import type { LocalClusterOptions } from './local-cluster.ts';
import { brokerConfig } from './network-shapes.ts';
import type { BrokerLayout } from './network-shapes.ts';

/** The longest wait for the links, after which the addresses are shown anyway. */
const linksWaitMs = 30_000;
const linksCheckMs = 100;
const answerWaitMs = 2000;

export interface LocalNetworkOptions extends Omit<LocalClusterOptions, 'layout' | 'config'> {
  readonly brokers: readonly BrokerLayout[];
}

/** Runs linked brokers on this machine. It is ready when all links are up. */
export class LocalNetwork {
  readonly #options: LocalNetworkOptions;
  readonly #clusters = new Map<string, LocalCluster>();
  #readyCount = 0;
  #isStopping = false;

  constructor(options: LocalNetworkOptions) {
    this.#options = options;
    for (const broker of options.brokers) {
      const config = join(options.data, `${broker.id}.yaml`);
      writeFileSync(config, brokerConfig(broker, options.brokers));
      const onReady = (): void => void this.#handleReady();
      this.#clusters.set(broker.id, new LocalCluster({ ...options, layout: broker.nodes, config, onReady }));
    }
  }

  /** The broker on which the keys for a single cluster act. */
  get first(): LocalCluster {
    return this.#clusters.get(this.#options.brokers[0]!.id)!;
  }

  get summary(): string {
    return [...this.#clusters.values()].map(({ summary }) => summary).join(' · ');
  }

  has(id: string): boolean {
    return this.#clusters.has(id);
  }

  /** Kills all nodes of the broker, or revives them if all are down. */
  async toggle(id: string): Promise<void> {
    const cluster = this.#clusters.get(id)!;
    if (cluster.isDown) return cluster.revive();
    this.#options.say(`broker ${id} was stopped (SIGKILL); the key ${id} revives it`);
    return cluster.killAll();
  }

  async revive(): Promise<void> {
    const stopped = [...this.#clusters.values()].filter(({ needsRevival }) => needsRevival);
    if (stopped.length === 0) this.#options.say('all nodes are running');
    await Promise.all(stopped.map((cluster) => cluster.revive()));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all([...this.#clusters.values()].map((cluster) => cluster.stop()));
  }

  async #handleReady(): Promise<void> {
    const { brokers, onReady } = this.#options;
    if (++this.#readyCount < brokers.length) return;
    const untilMs = performance.now() + linksWaitMs;
    for (const broker of brokers)
      while (!this.#isStopping && performance.now() < untilMs && !(await isLinked(broker))) await sleep(linksCheckMs);
    if (!this.#isStopping) onReady();
  }
}

async function isLinked({ nodes, linksTo }: BrokerLayout): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(answerWaitMs);
    const links = (await (await fetch(`http://${nodes[0]!.admin}/api/v1/links`, { signal })).json()) as LinkView[];
    return linksTo.every((id) => links.some(({ name, state }) => name === id && state === 'open'));
  } catch {
    // The node has no master yet, or it has failed. The caller asks again, and `LocalCluster` reports a failed process.
    return false;
  }
}
