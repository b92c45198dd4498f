import type { TurnList } from '@lockstep/kernel';
import { collectorRecord, queueRecordsLevel } from '../model/destinations/records.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { Timers } from '../time/timers.ts';
import type { BindingChanges } from './binding-changes.ts';

/** Bindings that are changed before the master waits for the log. */
const changedAtOnceMax = 1000;
const levelCheckMs = 1000;

/**
 * Makes the bindings in the log equal to the `topics` of the policies. A queue keeps its messages when it stops
 * collecting a topic.
 */
export class TopicCollectors {
  readonly #state: ReplicatedState;
  readonly #changes: BindingChanges;
  readonly #options: Pick<BrokerOptions, 'collectors' | 'featureLevel'>;
  readonly #timers: Timers;
  readonly #turns: TurnList<boolean>;
  #isOutdated = true;
  /** The record of the last change. */
  #lastChanged = '';

  constructor(
    state: ReplicatedState,
    changes: BindingChanges,
    options: BrokerOptions,
    timers: Timers,
    turns: TurnList<boolean>,
  ) {
    this.#turns = turns;
    this.#state = state;
    this.#changes = changes;
    this.#options = options;
    this.#timers = timers;
  }

  /** The policies have changed. */
  invalidate(): void {
    this.#isOutdated = true;
    this.#turns.add(this);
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
    const wanted = new Map(this.#options.collectors().map((one) => [collectorRecord(one), one]));
    if (this.#options.featureLevel() < queueRecordsLevel) {
      if (wanted.size > 0) this.#timers.after(levelCheckMs, () => this.invalidate());
      this.#isOutdated = false;
      return true;
    }
    const { bindings } = this.#state;
    const changes: (readonly [record: string, propose: () => boolean])[] = [];
    for (const [record, { topic, selector }] of wanted) {
      const bind = (): boolean => this.#changes.bind(record, { topic, selector, notFrom: '' });
      if (bindings.get(record) === undefined) changes.push([record, bind]);
    }
    for (const stored of [...bindings.collectors.values()].flatMap((records) => [...records]))
      if (!wanted.has(stored.queue)) changes.push([stored.queue, () => this.#changes.unbind(stored)]);
    for (const [record, propose] of changes.slice(0, changedAtOnceMax)) {
      if (!propose()) break;
      this.#lastChanged = record;
    }
    this.#isOutdated = changes.length > 0;
    return !this.#isOutdated;
  }
}
