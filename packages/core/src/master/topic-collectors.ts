import { hasHostMark, virtualTopicOf } from '@lockstep/kernel';
import { hasInnerMultiLevelWildcard } from '../model/destinations/destination-pattern.ts';
import type { Queue } from '../state/queue.ts';
import type { Declaration } from '../model/declarations.ts';
import { declarationKey } from '../model/declaration-encoding.ts';
import type { DeclarationChanges } from './declaration-changes.ts';
import type { MasterPorts } from './master-ports.ts';
import { hasFeature } from '../model/features.ts';

/** Collectors that are changed before the master waits for the log. */
const changedAtOnceMax = 1000;
const levelCheckMs = 1000;

/**
 * Makes the collectors in the log equal to the `topics` of the policies. A queue keeps its messages when it stops
 * collecting a topic. Also binds the queues of virtual topics that have messages and `collectsVirtualTopic`.
 */
export class TopicCollectors {
  readonly #ports: MasterPorts;
  readonly #changes: DeclarationChanges;
  #isOutdated = true;
  /** Collectors wait for the feature level. A new broker reaches it just after its start. */
  #waitsForLevel = false;
  #needed: 'collectorsAndExpiry' | 'virtualHosts' = 'collectorsAndExpiry';
  /** The key of the last change. */
  #lastChanged = '';
  /** Queues of virtual topics that wait for their binding. */
  readonly #unbound = new Set<string>();

  constructor(ports: MasterPorts, changes: DeclarationChanges) {
    this.#ports = ports;
    this.#changes = changes;
    ports.state.messages.onVirtualQueueFilled = (queue) => this.#noteFilled(queue);
  }

  close(): void {
    this.#ports.state.messages.onVirtualQueueFilled = null;
  }

  /** The policies have changed. */
  invalidate(): void {
    this.#isOutdated = true;
    this.#ports.turns.add(this);
  }

  get hasWork(): boolean {
    return this.#isOutdated || this.#unbound.size > 0;
  }

  flush(): void {
    this.update();
  }

  /** Continues the changes. False: the log lacks some of them, and topic messages must wait. */
  update(): boolean {
    if (this.#waitsForLevel && hasFeature(this.#ports.options, this.#needed)) this.invalidate();
    return (!this.#isOutdated || this.#updateCollectors()) && (this.#unbound.size === 0 || this.#bindVirtualQueues());
  }

  #noteFilled({ name }: Queue): void {
    const { state, options, turns } = this.#ports;
    if (state.declarations.keeps(name) || !options.policyOf(name).collectsVirtualTopic) return;
    this.#unbound.add(name);
    turns.add(this);
  }

  /** Makes the binding that the first consumer would request. */
  #bindVirtualQueues(): boolean {
    if (this.#changes.isInFlight(this.#lastChanged)) return false;
    let count = 0;
    for (const queue of this.#unbound) {
      const topic = virtualTopicOf(queue)!;
      const isBound = this.#ports.state.declarations.keeps(queue) || this.#changes.isInFlight(queue);
      if (!isBound && !hasInnerMultiLevelWildcard(topic)) {
        const binding: Declaration = { kind: 'binding', queue, topic, selector: '', notFrom: '' };
        if (++count > changedAtOnceMax || !this.#changes.declare(binding)) return false;
        this.#lastChanged = queue;
      }
      this.#unbound.delete(queue);
    }
    return true;
  }

  #updateCollectors(): boolean {
    if (this.#changes.isInFlight(this.#lastChanged)) return false;
    const wanted = new Map<string, Declaration>();
    for (const { queue, topic, selector } of this.#ports.options.collectors()) {
      const collector: Declaration = { kind: 'collector', queue, topic, selector };
      wanted.set(declarationKey(collector), collector);
    }
    const isHosted = [...wanted.values()].some(({ queue }) => hasHostMark(queue));
    this.#needed = isHosted ? 'virtualHosts' : 'collectorsAndExpiry';
    const hasLevel = hasFeature(this.#ports.options, this.#needed);
    this.#waitsForLevel = !hasLevel && wanted.size > 0;
    if (!hasLevel) {
      if (this.#waitsForLevel) this.#ports.timers.after(levelCheckMs, () => this.invalidate());
      this.#isOutdated = false;
      return true;
    }
    const { declarations } = this.#ports.state;
    const changes: (readonly [key: string, propose: () => boolean])[] = [];
    for (const [key, collector] of wanted)
      if (declarations.get(key) === undefined) changes.push([key, () => this.#changes.declare(collector)]);
    for (const stored of [...declarations.collectors.values()].flatMap((ofQueue) => [...ofQueue]))
      if (!wanted.has(stored.key)) changes.push([stored.key, () => this.#changes.remove(stored)]);
    for (const [key, propose] of changes.slice(0, changedAtOnceMax)) {
      if (!propose()) break;
      this.#lastChanged = key;
    }
    this.#isOutdated = changes.length > 0;
    if (this.#isOutdated) return false;
    for (const queue of this.#ports.state.queues.values())
      if (queue.isOfVirtualTopic && queue.list.length > 0) this.#noteFilled(queue);
    return true;
  }
}
