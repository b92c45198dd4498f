import type { BrokerNode } from '@lockstep/node';
import type { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from './invariants.ts';
import type { SimCluster } from './sim-cluster.ts';

/** Changes the broker's settings at random members, and watches the revisions that the nodes have in force. */
export class SettingsChanges {
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  /** The document of each revision that a node had in force or has confirmed. */
  readonly #documents = new Map<number, string>();
  readonly #inForce = new WeakMap<BrokerNode, number>();
  #changes = 0;
  #closed = false;

  constructor(cluster: SimCluster, random: SimRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#next();
  }

  close(): void {
    this.#closed = true;
  }

  /** Names a ready node that lacks the latest revision; null: there is none. */
  findLagging(): string | null {
    const latest = Math.max(0, ...this.#documents.keys());
    const lagging = this.#cluster.nodes.find(
      ({ node }) => node?.readiness().ready === true && node.appliedSettings.current.revision < latest,
    );
    return lagging === undefined ? null : `${lagging.name} lacks revision ${latest} of the settings`;
  }

  #next(): void {
    this.#cluster.world.simulation.schedule(this.#random.between(1, 1500), 'settings', null, () => {
      if (this.#closed) return;
      for (const { node } of this.#cluster.nodes) if (node !== null) this.#watch(node);
      const { node, process } = this.#random.pick(this.#cluster.nodes);
      if (node !== null && process?.state === 'running') void this.#change(node);
      this.#next();
    });
  }

  async #change({ services: { settings } }: BrokerNode): Promise<void> {
    // Some documents need several records of a snapshot.
    const document = JSON.stringify({ hosts: [`${++this.#changes}`.padEnd(this.#changes % 8 === 0 ? 9000 : 0, '.')] });
    const latest = await settings.readForChange();
    if ('why' in latest || this.#closed) return;
    const revision = latest.revision + 1;
    const outcome = await settings.add({ revision, atMs: 0, author: '', changes: '', document });
    this.#cluster.events.count(outcome.done ? 'settings changed' : 'settings not changed');
    if (outcome.done) this.#record(revision, document);
  }

  #watch(node: BrokerNode): void {
    const { revision, document } = node.appliedSettings.current;
    const before = this.#inForce.get(node) ?? 0;
    if (revision < before) this.#fail(`a node has returned from revision ${before} to ${revision}`);
    this.#inForce.set(node, revision);
    this.#record(revision, document);
  }

  #record(revision: number, document: string): void {
    if ((this.#documents.get(revision) ?? document) !== document) this.#fail(`revision ${revision} has two documents`);
    this.#documents.set(revision, document);
  }

  #fail(detail: string): void {
    this.#cluster.failure ??= new InvariantViolation('all nodes have one series of settings', detail);
  }
}
