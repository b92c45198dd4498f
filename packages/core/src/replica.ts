import { hasHostMark, hostOf, isDurableQueue, isNamedQueue } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { ApplyError } from './model/commands/apply-error.ts';
import { DamagedImports } from './model/commands/damaged-imports.ts';
import { DestinationNames } from './model/commands/destination-names.ts';
import { unusedOffsetAt } from './model/commands/streams.ts';
import type { Binding, Collector, Declaration, DurableClaim } from './model/declarations.ts';
import type { LiveRecords } from './model/live-records.ts';
import type { Succession } from './model/recovery.ts';
import type { SeriesId } from './links/series-id.ts';
import type { Transfer } from './links/transfer-history.ts';
import { hashChunks } from './snapshot/digest.ts';
import { StateSnapshotReader } from './snapshot/read.ts';
import { StateSnapshot } from './snapshot/write.ts';
import type { LinkRecovery } from './state/links/link-recovery.ts';
import { liveMessages } from './state/messages/live-messages.ts';
import type { LiveMessage } from './state/messages/live-messages.ts';
import { noteSuccession } from './state/recovery/recovery-history.ts';
import { scheduleKeyOf } from './state/messages/schedule-names.ts';
import { ReplicatedState } from './state/replicated-state.ts';
import type { SettingsRevision } from './state/settings-history.ts';
import { StateCommands } from './state/state-commands.ts';
import type { StreamOffsets } from './state/streams/stream-offsets.ts';
import type { SequenceListener } from './protocol/sequence-listener.ts';
import type { MessageTotals } from './model/status.ts';
import type { BranchReader, BranchView } from './model/branches.ts';
import { withoutRoute } from './model/destinations/topic-route.ts';

/** A message that is sent again whenever it is due. */
export interface StoredSchedule {
  /** Log position of its record, which contains the destination and the schedule. */
  readonly position: LogPosition;
  readonly size: number;
  /** Next due time in the broker's time; 0: the master has not calculated that time yet. */
  readonly nextMs: number;
}

export interface ReplicaRestore {
  write(chunk: Uint8Array): void;
  /** Replaces the state. */
  finish(): void;
}

/**
 * Applies the log and holds the state on which all nodes agree. It knows neither clients nor masters, so offline tools
 * use it alone. Within a node, `Broker.apply` and `Broker.restore` change it, so that the edge and the master learn of
 * each change.
 */
export class Replica {
  readonly #names: DestinationNames;
  #state = new ReplicatedState();
  #commands: StateCommands;

  constructor(names: DestinationNames = new DestinationNames()) {
    this.#names = names;
    this.#commands = new StateCommands(this.#state, names);
  }

  /** For the other classes of this package. `restore` replaces it. */
  get state(): ReplicatedState {
    return this.#state;
  }

  /**
   * Applies a committed command, in log order (positions may have gaps). The bytes are not kept: `records` learns which
   * records the state refers to. For the result see `StateCommands.apply`.
   * @throws ApplyError for a bug, or for a command that this version does not know, after which the replica can't continue.
   */
  apply(
    position: LogPosition,
    command: Uint8Array,
    records: LiveRecords,
    listener: SequenceListener | null = null,
  ): boolean {
    try {
      return this.#commands.apply(position, command, records, listener);
    } catch (error) {
      throw new ApplyError(position, command, error);
    }
  }

  /**
   * For the replay of a damaged log, when it reaches the lost entry at `lost`. Notes the loss, and drops the messages
   * of all open transactions, because the entry may have belonged to any of them. Returns the positions of the dropped
   * messages.
   */
  abandonParts(lost: LogPosition): readonly LogPosition[] {
    return this.#commands.abandonParts(lost);
  }

  /**
   * For a log that begins at `firstPosition` without a snapshot of the state before it: all entries before it are lost,
   * and the proposal sequences that the lost entries have opened continue.
   */
  loseBeginning(firstPosition: LogPosition): void {
    this.#commands.lostEntries.addBeginning(firstPosition);
    this.#commands.linkRecovery.lose(firstPosition - 1);
  }

  /**
   * Notes that a new cluster continues from this state, for example after a takeover. `missing`: the records that the
   * new cluster lacks. `live`: all records that the state refers to.
   */
  noteSuccession(ancestor: Omit<Succession, 'lacking'>, missing: readonly number[], live: Iterable<number>): void {
    noteSuccession(this.#state, ancestor, [...missing, ...this.#commands.lostEntries.positions], live);
  }

  /**
   * Call it for a log that has lost its last entries. A stream's reader that resumes at an offset of the lost entries
   * then learns of a gap.
   */
  loseEnd(): void {
    const { streams } = this.#state.messages;
    streams.isEndLost = streams.isEnabled;
  }

  /**
   * Call it when a restore or a repair makes the log skip ahead and continue at `position`. `mayBeCopy`: the data may
   * be a copy, such as a backup, that an earlier restore has already continued at the same position. Messages that
   * streams get from here on then need offsets that the broker of that earlier restore has not used.
   */
  skipTo(position: number, nowMs: number, mayBeCopy: boolean): void {
    const { hasOrigin, offsets } = this.#state.messages.streams;
    const hasBase = offsets.offsetOf(position) > position;
    // The snapshot of the restore lies at `position` itself, so the new offsets begin there, and not after it.
    if (hasOrigin && (mayBeCopy || hasBase)) offsets.skip(this.applied, position - 1, unusedOffsetAt(nowMs));
  }

  /** Call it for a log that has lost entries or its end: see the status `revived`. */
  reviveBranches(): void {
    this.#commands.branches.revive();
  }

  /** Removes the messages of branches whose `records` are lost. */
  dropBranchMessages(records: ReadonlySet<number>): void {
    this.#commands.branches.dropSends(records);
  }

  /** The branches that are undecided, or still have messages to send. Oldest first. */
  pendingBranches(): readonly BranchView[] {
    return this.#state.branches.listPending();
  }

  /** The messages that branches may still send. They are in no queue, so `messages` does not list them. */
  branchMessages(): readonly LiveMessage[] {
    const undelivered = { count: 0, deadLetter: null, notBeforeMs: 0 };
    return this.pendingBranches()
      .flatMap(({ sends }) => [...sends.values()])
      .map((send) => ({ ...send, ...undelivered, destination: withoutRoute(send.destination) }));
  }

  get branches(): BranchReader {
    return this.#state.branches;
  }

  /** Repairs the state of the links, after the replay of a log that has lost entries, records or its end. */
  get linkRecovery(): Pick<
    LinkRecovery,
    'broker' | 'isUnfinished' | 'unforwarded' | 'topicMessages' | 'finish' | 'markAllWaiting'
  > {
    return this.#commands.linkRecovery;
  }

  /**
   * For the replay of a damaged log: the queues from which later commands have removed the message of the lost entry at
   * that position.
   */
  removedLostFrom(position: LogPosition): ReadonlySet<string> {
    return this.#commands.lostEntries.removedFrom(position);
  }

  /**
   * True if the command ends a transaction or an import with missing parts, so that it must not be applied.
   *
   * If the log has no lost entries, only an interrupted repair leaves such a command, and only outside a proposal
   * sequence. Within a sequence, an end without parts is normal: a node sends its commands again, and the repeated end
   * of a transaction has no effect.
   */
  lacksParts(command: Uint8Array, hasLostEntries: boolean): boolean {
    return this.#commands.lacksParts(command, hasLostEntries);
  }

  /**
   * Returns the object that repairs the imports in a log with lost entries. That log must continue from the present
   * state.
   */
  damagedImports(): DamagedImports {
    const { lostEntries } = this.#commands;
    return new DamagedImports(this.#state.transactions.unsequenced.length, lostEntries.isBeginningLost);
  }

  /**
   * Number of messages that commands have added to queues or removed, and of interests that they have changed, as a
   * measure of the cost of applying them. The count starts anew when `restore` replaces the state.
   */
  get changeCount(): number {
    return this.#state.messages.counts.changes + this.#state.links.interestChangeCount;
  }

  /** Position of the last applied command, or of a snapshot that contains it; 0: none. */
  get applied(): number {
    return this.#state.applied;
  }

  /**
   * Returns a snapshot of the state, without bodies, in chunks of at most 64 KiB. The snapshot can be read once. The
   * call returns at once and each chunk is made on demand; later commands do not affect the snapshot. Until the
   * snapshot is read or dropped, it keeps the changed parts of the old state in memory.
   */
  snapshot(): Iterable<Uint8Array> {
    return new StateSnapshot(this.#state);
  }

  /**
   * Replaces the whole state, but changes nothing until `finish`. `refersTo` is called for each record that the new
   * state refers to, during the `write` that contains the reference.
   * @throws AssertionError for bytes that are not a complete snapshot.
   */
  restore(refersTo: (position: LogPosition) => void): ReplicaRestore {
    const reader = new StateSnapshotReader(this.#names, refersTo);
    return {
      write: (chunk) => reader.write(chunk),
      finish: () => {
        const state = reader.finish();
        state.links.continueHistory(this.#state.links, state.applied);
        this.#state = state;
        const { broker } = this.linkRecovery;
        this.#commands = new StateCommands(state, this.#names);
        this.linkRecovery.broker = broker;
      },
    };
  }

  /**
   * Returns a hash that is equal on all replicas at the same position. It reads the whole state: use it in tests and
   * for manual comparison.
   */
  digest(): string {
    return hashChunks(new StateSnapshot(this.#state));
  }

  /**
   * Lists every live message, by queue name and then in queue order. Valid until the state changes. For offline tools.
   */
  messages(): Iterable<LiveMessage> {
    return liveMessages(this.#state);
  }

  /** True if the queue holds messages or was used recently. */
  hasQueue(name: string): boolean {
    return this.#state.queues.has(name);
  }

  /** Queues that clients have bound to topics, in no particular order. */
  bindings(): readonly Binding[] {
    return [...this.#state.declarations.all()].filter((one) => one.kind === 'binding');
  }

  /** The queues that are declared as streams, in no particular order. */
  streams(): readonly Declaration<'stream'>[] {
    return Array.from(this.#state.messages.streams.declared, (queue) => this.#state.declarations.streamOf(queue)!);
  }

  /** True if linked brokers want the messages of the topic. */
  hasRemoteDemand(topic: string): boolean {
    return this.#state.links.hasRemoteDemand(topic);
  }

  /** True for a declared stream, and for the queue that retains the messages of a topic. */
  isStream(queue: string): boolean {
    return this.#state.messages.streams.isStream(queue);
  }

  get offsets(): Readonly<Pick<StreamOffsets, 'exportedOrigin' | 'offsetOf' | 'isOwn' | 'needsJump'>> {
    return this.#state.messages.streams.offsets;
  }

  /** The share of `storeBytes` and `indexBytes` that streams take. */
  get streamUsage(): { readonly storeBytes: number; readonly indexBytes: number } {
    return this.#state.costs.streams;
  }

  /** All queues that receive the messages of a topic. */
  boundQueues(): readonly string[] {
    return [...this.bindings().map(({ queue }) => queue), ...this.#state.declarations.collectors.keys()];
  }

  /** What a queue collects, or which queues collect a topic. */
  collectorsOf(destination: string): readonly Collector[] {
    const { declarations } = this.#state;
    const sources = [...(declarations.collectors.get(destination) ?? declarations.matching(destination))];
    return sources.flatMap(({ kind, queue, topic, selector }) =>
      kind === 'collector' ? [{ queue, topic, selector }] : [],
    );
  }

  /** Up to `countMax` of the durable subscriptions and queues that receive the topic's messages. */
  queuesOf(topic: string, countMax: number): readonly string[] {
    const queues = new Set<string>();
    for (const { queue } of this.#state.declarations.matching(topic)) {
      if (queues.size === countMax) break;
      if (isNamedQueue(queue) || isDurableQueue(queue)) queues.add(queue);
    }
    return [...queues];
  }

  /** The topics whose messages the queue receives, as one destination; null: none. */
  topicOf(queue: string): string | null {
    return this.#state.declarations.topicOf(queue);
  }

  /**
   * The login that owns the durable subscription of that queue; empty: clients without a login; null: the subscription
   * has no owner, because an earlier version made it.
   */
  durableOwnerOf(queue: string): string | null {
    return this.#state.declarations.ownersOf(queue)[0]?.login ?? null;
  }

  /** The queues of the separate durable subscriptions that users have in place of this one, the oldest first. */
  separateDurablesOf(queue: string): readonly string[] {
    return this.#state.declarations.separateFrom(queue).map((binding) => binding.queue);
  }

  /** The claims to the durable subscription of that queue, the owner's first. */
  durableClaimsOf(queue: string): readonly DurableClaim[] {
    return this.#state.declarations.ownersOf(queue).map(({ login, groups }) => ({ login, ...(groups && { groups }) }));
  }

  /**
   * The connection that owns an exclusive queue, as named in its temporary destinations; null: the queue is not
   * exclusive.
   */
  exclusiveOwnerOf(queue: string): string | null {
    return this.#state.declarations.exclusiveOf(queue)?.owner ?? null;
  }

  /** The latest revisions of the broker's settings, oldest first. */
  get settings(): readonly SettingsRevision[] {
    return this.#state.settings.revisions;
  }

  /** See `SettingsHistory.removingHosts`. */
  get removingHosts(): readonly string[] {
    return this.#state.settings.removingHosts;
  }

  /** The process of that node for which the log has last opened a sequence; null: none. */
  runOf(node: string): string | null {
    return this.#state.sequences.get(node)?.run ?? null;
  }

  /** Changes whenever a node starts. A copy of the broker has another one as soon as it serves clients. */
  get runs(): string {
    return Array.from(this.#state.sequences.values(), ({ run }) => run).join('.');
  }

  /** Nodes whose clients have temporary queues or parts of branches, or may hold messages. */
  get nodesWithClients(): readonly string[] {
    const withParts = this.#state.branches.parts.listEpochs();
    return [...this.#state.sequences.values()]
      .filter(({ epoch, registrations, owners }) => registrations.size + owners.size > 0 || withParts.has(epoch))
      .map(({ node }) => node);
  }

  /** Finds a named temporary destination by its full name, or by a name that the login has chosen. */
  findTemporary(destination: string, login: string): Declaration<'temporary'> | undefined {
    return this.#state.declarations.temporaries.find(destination, login);
  }

  /** See `ScheduleName.digest`; null: the destination has no schedule of that name. */
  scheduleDigestOf(destination: string, name: string): string | null {
    return this.#state.messages.scheduleNames.get(scheduleKeyOf(destination, name))?.digest ?? null;
  }

  /**
   * The schedules (`AMQ_SCHEDULED_…`) of one virtual host, or of all; with `only`, just the one at that position.
   * `QueueAdmin.removeSchedules` deletes them.
   */
  listSchedules(host?: string, only?: number): readonly StoredSchedule[] {
    const schedules: StoredSchedule[] = [];
    for (const { name, list } of this.#state.messages.directory.scheduleQueues) {
      if (host !== undefined && hostOf(name) !== host) continue;
      for (let from = only ?? 0; list.findFrom(from) && list.position <= (only ?? Infinity); from = list.position + 1)
        schedules.push({ position: list.position, size: list.size, nextMs: list.notBeforeMs });
    }
    return schedules;
  }

  /** Whether a virtual host other than the default one has messages, schedules or bindings. */
  get usesVirtualHosts(): boolean {
    return this.#state.costs.hasHostedMessages || this.bindings().some(({ queue }) => hasHostMark(queue));
  }

  /**
   * The messages and schedules that a virtual host stores. A message in several queues counts once for each. The bytes
   * include those that wait for other brokers.
   */
  usageOf(host: string): MessageTotals {
    const { messages, bytes } = this.#state.costs.ofHost(host);
    return { messages, bytes };
  }

  /**
   * Distinguishes a virtual host from removed hosts of the same name. Returns the log position at which a host of that
   * name was last removed, or 0.
   */
  generationOf(host: string): number {
    return this.#state.hostRemovals.get(host) ?? 0;
  }

  /** True if the broker has ever had links to other logical brokers. */
  get hasLinked(): boolean {
    return this.#state.links.hasLinked;
  }

  /** See `ReplicatedLinkState.hasForwardQueues`. */
  get hasForwardQueues(): boolean {
    return this.#state.links.hasForwardQueues;
  }

  /**
   * Links by which the message with that id was sent to other brokers, as far as this process knows
   * (`TransferHistory`).
   */
  transfersOf(id: number): { readonly links: readonly Transfer[]; readonly mayHaveForgotten: boolean } {
    const { sentHistory } = this.#state.links;
    return { links: sentHistory.ofPosition(id), mayHaveForgotten: this.hasLinked && sentHistory.mayHaveForgotten(id) };
  }

  /** The local id of a message that another broker has sent with that number; null: it is unknown or forgotten. */
  idOfTransfer(series: SeriesId, number: number): LogPosition | null {
    return this.#state.links.receivedHistory.positionOf(series, number);
  }

  /**
   * The number of messages, such as dead letters, that cannot enter their new queue under their old log position. Each
   * waits until the master has written a new record for it (`PendingCopies`).
   */
  get pendingCopies(): number {
    return this.#state.copies.size;
  }

  /** Messages with an expiry time. */
  get expiringMessages(): number {
    return this.#state.messages.counts.expiring;
  }

  /** Messages for temporary queues without an owner that this process has dropped. */
  get droppedReplies(): number {
    return this.#state.temporaryQueues.droppedMessages;
  }

  /** Size in bytes of the live messages in the log, as limited by `storeBytesMax`. */
  get storeBytes(): number {
    return this.#state.costs.all.storeBytes;
  }

  /** Memory in bytes that the live messages use, as limited by `indexBytesMax`. */
  get indexBytes(): number {
    return this.#state.costs.all.indexBytes;
  }
}
