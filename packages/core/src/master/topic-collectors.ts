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
 * collecting a topic.
 */
export class TopicCollectors {
  readonly #ports: MasterPorts;
  readonly #changes: DeclarationChanges;
  #isOutdated = true;
  /** The key of the last change. */
  #lastChanged = '';

  constructor(ports: MasterPorts, changes: DeclarationChanges) {
    this.#ports = ports;
    this.#changes = changes;
  }

  /** The policies have changed. */
  invalidate(): void {
    this.#isOutdated = true;
    this.#ports.turns.add(this);
  }

  get hasWork(): boolean {
    return this.#isOutdated;
  }

  flush(): void {
    this.update();
  }

  /** Continues the changes. False: the log lacks some of them, and topic messages must wait. */
  update(): boolean {
    if (!this.#isOutdated) return true;
    if (this.#changes.isInFlight(this.#lastChanged)) return false;
    const wanted = new Map<string, Declaration>();
    for (const { queue, topic, selector } of this.#ports.options.collectors()) {
      const collector: Declaration = { kind: 'collector', queue, topic, selector };
      wanted.set(declarationKey(collector), collector);
    }
    if (!hasFeature(this.#ports.options, 'collectorsAndExpiry')) {
      if (wanted.size > 0) this.#ports.timers.after(levelCheckMs, () => this.invalidate());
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
    return !this.#isOutdated;
  }
}
