import { inspectCommand, Replica, sourcesOf, toUncommitted } from '@lockstep/core';
import type { LiveRecords, LogExtent, Ranges } from '@lockstep/core';
import { isNamedTopic, retainedQueueName } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { SavedRecord } from '@lockstep/raft-log/offline';

import type { BrokerView } from './broker-view.ts';
import { entryIdAt, isMajority, lastSharedIndex, lastTermOf } from './compare-logs.ts';
import type { EntryId } from './compare-logs.ts';
import type { SavedEntry, SavedLog } from './saved-log.ts';

const noRecords: LiveRecords = { retain() {}, release() {} };

/** The last entry that a state includes. `uncommitted`: see `toUncommitted`. */
interface ReplayEnd {
  readonly index: number;
  readonly term: number;
  /** The last entry that is known to be committed. */
  readonly committedIndex: number;
  readonly uncommitted: Ranges | undefined;
}

/** The log of one node, and the state at its end. The logs of other nodes of its cluster fill its gaps. */
export class OldLog {
  readonly head: SavedLog;
  readonly replica: Replica = new Replica();
  /** Messages of transactions that lack an entry, and so have no effect. */
  readonly abandoned: number[] = [];
  /** The logs of the cluster, each with the last entry that it shares with `head`. */
  readonly #logs: readonly (readonly [SavedLog, through: number])[];
  readonly #base: SavedLog | null;
  readonly #holes: [number, number][] = [];

  /** The logs of the same cluster as `head` supply what `head` lacks. Call `loadBase`, and then `replay`. */
  constructor(head: SavedLog, logs: readonly SavedLog[]) {
    this.head = head;
    this.#logs = [head, ...logs.filter((log) => log !== head && log.clusterId === head.clusterId)].map((log) => [
      log,
      log === head ? head.lastIndex : Math.min(head.lastIndex, lastSharedIndex(head, log)),
    ]);
    const bases = this.#logs.flatMap(([log, through]) => (log.hasState && log.baseIndex <= through ? [log] : []));
    this.#base = bases.toSorted((one, other) => other.baseIndex - one.baseIndex)[0] ?? null;
  }

  /** The entry of the snapshot that `loadBase` loads; 0 if the log begins at entry 1. */
  get baseIndex(): number {
    return this.#base?.baseIndex ?? 0;
  }

  /** False if none of the logs has a snapshot from which the entries of `head` continue, as with a witness alone. */
  get hasBase(): boolean {
    return this.#base !== null;
  }

  get holes(): Ranges {
    return this.#holes;
  }

  /** How far the log goes, and for which terms it has every committed entry. See `LogExtent`. */
  get reach(): Pick<LogExtent, 'decidedTerm' | 'ends' | 'isCommitted'> {
    const { head } = this;
    const logs = this.#logs.map(([log]) => log);
    const isLatest = logs.every((log) => lastTermOf(log) <= lastTermOf(head));
    const decidedTerm =
      isLatest && isMajority(head, logs) ? lastTermOf(head) : entryIdAt(head, this.#committedIndex).termMin;
    const isCommitted = this.#committedIndex >= head.lastIndex;
    return { decidedTerm, ends: head.terms.map(([term, , last]) => [term, last]), isCommitted };
  }

  get #committedIndex(): number {
    return Math.max(...this.#logs.map(([log, through]) => Math.min(log.committedIndex, through)));
  }

  /** Returns null if none of the logs has the entry. */
  async read(position: number): Promise<SavedEntry | null> {
    for (const [log, through] of this.#logs) {
      const entry = position <= through ? await log.read(position) : null;
      if (entry !== null) return entry;
    }
    return null;
  }

  has(position: number): boolean {
    return this.#logs.some(([log, through]) => position <= through && log.has(position));
  }

  /** Yields the records at these ascending positions in batches, without those that none of the nodes has. */
  async *readRecords(positions: Float64Array): AsyncGenerator<readonly SavedRecord[], void> {
    for (let from = 0; from < positions.length;) {
      const first = positions[from]!;
      const [log, through] = this.#logs.find(([one, last]) => first <= last && one.has(first)) ?? this.#logs[0]!;
      const batch: SavedRecord[] = [];
      for (const found of await log.readSome(positions.subarray(from))) {
        const index = positions[from++]!;
        const { term = 0, command = null } = (index <= through ? found : null) ?? (await this.read(index)) ?? {};
        if (command !== null) batch.push({ index, term, command });
      }
      if (batch.length > 0) yield batch;
    }
  }

  /** Returns the entry of a message, and then those from which it was made, as far as they are known. */
  async lineageOf(position: number, entry: SavedEntry | null): Promise<readonly EntryId[]> {
    if (!entry?.command) return [entryIdAt(this.head, position)];
    const own = { position, termMin: entry.term, termMax: entry.term };
    const [source, schedulePosition] = sourcesOf(entry.command);
    if (source === undefined) return [own];
    const earlier = await this.lineageOf(source, await this.read(source));
    return [
      own,
      ...earlier,
      ...(schedulePosition === undefined || earlier.length > 1
        ? []
        : await this.lineageOf(schedulePosition, await this.read(schedulePosition))),
    ];
  }

  /** `records` learns which records the state refers to. */
  async loadBase(records: LiveRecords = noRecords): Promise<void> {
    if (this.baseIndex === 0) return;
    const restore = this.replica.restore((position) => records.retain(position));
    await this.#base!.readState((chunk) => restore.write(chunk));
    restore.finish();
  }

  /**
   * For a restore into an empty node, instead of `replay`: applies the entries after the base until one is missing.
   * Returns the last applied entry.
   */
  async replayUnbroken(records: LiveRecords): Promise<ReplayEnd> {
    let [index, term] = [this.baseIndex, entryIdAt(this.#base!, this.baseIndex).termMin];
    const committedIndex = Math.max(this.baseIndex, this.#committedIndex);
    let uncommitted: Ranges | undefined;
    for (let entry; (entry = await this.read(index + 1)) !== null; term = entry.term) {
      index++;
      if (entry.command === null) continue;
      if (index > committedIndex) uncommitted ??= toUncommitted(this.replica.state, index, this.head.lastIndex);
      this.replica.apply(index as LogPosition, entry.command, records);
    }
    return { index, term, committedIndex, uncommitted };
  }

  /**
   * Applies the entries after the base. It calls `onShared` when the state is at the entry `shared`, unless the base is
   * later or an entry before `shared` is missing.
   */
  async replay(broker: BrokerView, shared: number, onShared: () => void): Promise<void> {
    const { replica } = this;
    const imports = replica.damagedImports();
    const topics = new Set<string>();
    await this.#each(
      (first, last) => {
        this.#holes.push([first, last]);
        // A lost entry may have been a message of an import, and `imports` lets that import end without the message. A
        // hole of a million entries or more does not count as messages of an import.
        for (let index = first; index <= last && last - first < 1_000_000; index++) imports.addLost(index);
      },
      (index, command) => {
        imports.add(index, command);
        const topic = inspectCommand(command)?.queue ?? '';
        if (isNamedTopic(topic)) topics.add(topic);
      },
    );
    if (this.#base === null) await this.#borrowState(broker, shared, [...topics]);
    const isPartial = this.#base === null || this.#holes.length > 0;
    const retaining = isPartial ? await selectRetaining(broker, shared, [...topics]) : [];
    let isPastShared = this.baseIndex > shared || this.#holes.some(([first]) => first <= shared);
    let hasLost = false;
    await this.#each(
      (first, last) => {
        hasLost = true;
        this.#retain(retaining);
        if (imports.replacements.has(first)) return;
        replica.loseBeginning((last + 1) as LogPosition);
        this.abandoned.push(...replica.abandonParts(last as LogPosition));
      },
      (index, original) => {
        if (index > shared && !isPastShared) onShared();
        isPastShared ||= index > shared;
        const command = imports.replacements.get(index) ?? original;
        if (replica.lacksParts(command, hasLost)) this.abandoned.push(...replica.abandonParts(index as LogPosition));
        else replica.apply(index as LogPosition, command, noRecords);
      },
    );
    if (!isPastShared) onShared();
  }

  /**
   * A log without a snapshot, such as that of a witness, does not show which subscriptions existed before its first
   * entry. This method takes them from the running broker, so that the replay can put topic messages into their queues.
   */
  async #borrowState(broker: BrokerView, shared: number, topics: readonly string[]): Promise<void> {
    const { state } = this.replica;
    state.copies.isEnabled = true;
    state.duplicateIds.limit(broker.basis.duplicateLimits);
    for (const { declaration, position } of (await broker.ask(shared, 'topics', topics)).flat())
      if (position <= shared) state.declarations.set(declaration, position, 0);
  }

  /**
   * In a log with holes or without a snapshot, the entry that bound the stream of a retained topic may be missing.
   * `topics` are the topics that the running broker retains. The replay binds their streams itself, so that their
   * messages reach the streams.
   */
  #retain(topics: readonly string[]): void {
    const { declarations } = this.replica.state;
    for (const topic of topics) {
      const queue = retainedQueueName(topic);
      if (declarations.bindingOf(queue) === undefined)
        declarations.set({ kind: 'binding', queue, topic, selector: '', notFrom: '' }, 0, 0);
    }
  }

  async #each(
    onHole: (first: number, last: number) => void,
    onCommand: (index: number, command: Uint8Array) => void,
  ): Promise<void> {
    let next = this.baseIndex + 1;
    // Positions jump by a billion or more at a takeover, so only the positions within one of the logs are tried.
    const spans = this.#logs.map(([log, through]) => [log.baseIndex + 1, through] as const);
    for (const [first, last] of spans.toSorted(([one], [other]) => one - other)) {
      for (let index = Math.max(first, next); index <= last; index++) {
        const entry = await this.read(index);
        if (entry === null) continue;
        if (index > next) onHole(next, index - 1);
        next = index + 1;
        if (entry.command !== null) onCommand(index, entry.command);
      }
    }
    if (next <= this.head.lastIndex) onHole(next, this.head.lastIndex);
  }
}

async function selectRetaining(
  broker: BrokerView,
  shared: number,
  topics: readonly string[],
): Promise<readonly string[]> {
  const facts = await broker.ask(shared, 'queues', topics.map(retainedQueueName));
  return topics.filter((_, i) => facts[i]!.retains);
}
