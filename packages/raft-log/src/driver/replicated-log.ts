import { assert } from '@lockstep/kernel';
import type { Address, Connection, LogPosition, Logger, NodeId } from '@lockstep/kernel';
import type { ProposeRefusal, Standing } from '../node/index.ts';
import type { RaftNode } from '../node/raft-node.ts';
import { chooseStateMachine, createRaftNode, isStateless, logMemberStart } from './loop/begin-member.ts';
import { ClusterDriver } from './cluster/cluster-driver.ts';
import type { ChannelHandler } from './cluster/cluster-driver.ts';
import { openDataDirectory } from './data-directory.ts';
import type { DataDirectory } from './data-directory.ts';
import type { DeadMembers } from './cluster/dead-members.ts';
import { DiskMaintenance } from './disk-limits/disk-maintenance.ts';
import type { DiskReport } from './disk-limits/disk-maintenance.ts';
import { ElectionLogger } from './loop/election-logger.ts';
import { LeaderHistory } from './loop/leader-history.ts';
import { LeadershipTransferWait } from './loop/leadership-transfer-wait.ts';
import type { LiveSet } from './live-set.ts';
import type { MemberControl } from './membership/operator-requests.ts';
import type { PayloadRead } from './records/payload-reader.ts';
import type { ChannelKind } from './peers/peer-hello.ts';
import { RaftLoop } from './loop/raft-loop.ts';
import { defaultSettings } from './replicated-log-options.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings, ReplicatedLogStatus } from './replicated-log-options.ts';
import { ReplicationTimes } from './loop/replication-times.ts';
import { RetainedRecords } from './records/retained-records.ts';
import type { Storage } from './storage-types.ts';
import type { HistoryFile } from './storage/history-file.ts';
import { entryPayload } from './storage/index.ts';
import { writeStoredFormats } from './storage/formats-file.ts';
import { TickTimer } from './loop/tick-timer.ts';

/**
 * One member's replicated log. The leader's proposals are applied to the state machine of every member, in one order,
 * once a majority has them on disk.
 */
export class ReplicatedLog {
  readonly #options: ReplicatedLogOptions;
  readonly #settings: ReplicatedLogSettings;
  readonly #log: Logger;
  readonly #storage: Storage;
  readonly #history: HistoryFile;
  /** The records that the recovered state refers to. */
  readonly #recoveredLive: LiveSet;
  readonly #cluster: ClusterDriver;
  readonly #retainedRecords: RetainedRecords;
  readonly #electionLogger: ElectionLogger;
  readonly leaders: LeaderHistory;
  readonly #diskMaintenance: DiskMaintenance;
  readonly #failureListeners: ((error: Error) => void)[] = [];
  #loop: RaftLoop | null = null;
  readonly #transferWait: LeadershipTransferWait;
  #raft: RaftNode | null = null;
  readonly #ticks: TickTimer;
  #tickedAtMs: number;
  /** Missing records are fetched when this entry is applied; null: that has begun. */
  #fetchesAfter: number | null = null;
  #failure: Error | null = null;
  #formats = { level: 1, written: Promise.resolve() };
  #closed = false;

  private constructor(options: ReplicatedLogOptions, settings: ReplicatedLogSettings, directory: DataDirectory) {
    const { disk, storage, live, history } = directory;
    this.#options = options;
    this.#recoveredLive = live;
    this.#settings = settings;
    this.#log = options.log;
    this.#storage = storage;
    this.#history = history;
    this.#tickedAtMs = options.clock.monotonicMs();
    this.#ticks = new TickTimer(options.clock, settings, () => this.#tick());
    this.#transferWait = new LeadershipTransferWait(options.node, options.clock, settings.electionMs);
    this.leaders = new LeaderHistory(options.clock);
    const voterCount = (): number => this.#cluster.members.membership.voterCount;
    this.#electionLogger = new ElectionLogger(options.log, options.node, voterCount, this.leaders);
    this.#cluster = new ClusterDriver(options, settings, {
      storage,
      history,
      electionLogger: this.#electionLogger,
      loop: () => this.#loop,
      leading: () => this.leading,
      transferLeadership: (to) => this.transferLeadership(to),
      founded: (standing) => this.#start(standing),
      failed: (error) => this.#fail(error),
    });
    this.#retainedRecords = this.#makeRecords();
    this.#diskMaintenance = new DiskMaintenance(settings, {
      clock: options.clock,
      log: options.log,
      disk,
      storage,
      readPayloads: (positions) => this.readPayloads(positions),
      transferLeadership: (to) => void this.transferLeadership(to),
      failed: (error) => this.#fail(error),
    });
    storage.onFailure((error) => this.#fail(error));
    history.onFailure = (error) => this.#fail(error);
  }

  /**
   * Resolves when the log is recovered, the state machine has loaded the newest snapshot, and the peer listener is
   * open; a leader may still be unknown.
   * @throws CorruptionError, NetworkError, DiskError, or an Error that names the mismatch between data directory and
   * options.
   */
  static async open(options: ReplicatedLogOptions): Promise<ReplicatedLog> {
    const settings = { ...defaultSettings, ...options.settings };
    const directory = await openDataDirectory(options, settings);
    try {
      const replicated = new ReplicatedLog(options, settings, directory);
      await replicated.#open();
      return replicated;
    } catch (error) {
      await directory.history.close();
      await directory.storage.close();
      throw error;
    }
  }

  /**
   * Returns the position of the first payload; the others follow consecutively. Payloads are copied before this
   * returns. An accepted proposal may still be lost: only the state machine's `apply` confirms it. `canWait`: no client
   * waits for it, so it may be delayed by a few milliseconds to share its write with others.
   */
  propose(payloads: readonly Uint8Array[], canWait = false): LogPosition | ProposeRefusal {
    for (const payload of payloads) {
      assert(payload.length <= this.#settings.payloadBytesMax, `a proposal of ${payload.length} bytes is too large`);
    }
    return this.#loop?.propose(payloads, canWait) ?? { reason: 'not-leader', leader: null };
  }

  /** The command applied at `position`, if it is in memory: a view of immutable bytes. */
  payload(position: LogPosition): Uint8Array | null {
    return this.#retainedRecords.payload(position);
  }

  /**
   * Reads the commands applied at these positions, in this order, from memory, disk or other members. `gone`: the state
   * machine has released it, perhaps during this call. `lost`: it is damaged on this disk and no other member has it
   * either; this is logged. Slow when other members must be asked. Never rejects; when the disk fails it never
   * resolves, because the process ends.
   */
  readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> {
    return this.#retainedRecords.readPayloads(positions);
  }

  /**
   * Whether this member leads, has recently heard from a majority, and has applied all entries committed before its
   * term. Elapsed time is counted first: after a stall of this process the answer is false until a majority has replied
   * again.
   */
  get leading(): boolean {
    return this.#loop?.leading ?? false;
  }

  /**
   * Usage and speed of this member's disk. The log refuses nothing because of them: callers decide before they propose.
   */
  get disk(): DiskReport {
    return this.#diskMaintenance;
  }

  /** Address of the peer listener; null without one. */
  get peerAddress(): Address | null {
    return this.#cluster.address;
  }

  /** The feature level in use. */
  get level(): number {
    return this.#cluster.members.membership.level;
  }

  get status(): ReplicatedLogStatus {
    const raft = this.#loop?.status ?? null;
    return {
      node: this.#options.node,
      clusterId: this.#cluster.bootstrap.clusterId,
      state: this.#cluster.bootstrap.state,
      waitingFor: this.#loop === null ? this.#cluster.bootstrap.missingMembers : [],
      raft,
      leading: this.leading,
      appliedIndex: this.#loop?.appliedIndex ?? this.#storage.recovered.snapshotIndex,
      level: this.level,
      removed: this.#cluster.members.removed,
      members: this.#cluster.members.statuses,
    };
  }

  /** The text that this member last sent about itself (`ReplicatedLogOptions.about`); null until it has connected. */
  aboutMember(member: NodeId): string | null {
    return this.#cluster.members.about(member);
  }

  /** The Raft node, for the simulation's invariants; null until this node is a member of a cluster. */
  get raft(): RaftNode | null {
    return this.#raft;
  }

  /**
   * Transfers leadership to that member, or to the most up-to-date one. True: another member leads now. False: the
   * transfer failed, or this member does not lead a cluster of several.
   */
  transferLeadership(to: NodeId | null = null): Promise<boolean> {
    const loop = this.#loop;
    if (loop === null || loop.status.role !== 'leader' || this.#cluster.members.membership.peers.size === 0) {
      return Promise.resolve(false);
    }
    return this.#transferWait.start(() => loop.input({ type: 'transfer', to }));
  }

  /**
   * Changes membership and leadership, and shows the members. Works on any member, since requests are forwarded to the
   * leader.
   */
  get members(): MemberControl {
    return this.#cluster.members.changes;
  }

  /**
   * Sets the handler for channels that other members open to this one while it leads. The handler starts the
   * connection.
   */
  onChannel(handler: ChannelHandler): void {
    this.#cluster.onChannel(handler);
  }

  /**
   * Opens a channel to the leader; the caller owns all of its bytes. Rejects when that member does not lead or cannot
   * be reached.
   */
  dialChannel(to: NodeId, kind?: ChannelKind): Promise<Connection> {
    return this.#cluster.dialChannel(to, kind);
  }

  /**
   * While this member leads, it notifies these members of each commit immediately instead of with the next entries or
   * at the next tick: clients there wait for it.
   */
  notifyCommits(members: ReadonlySet<NodeId>): void {
    this.#loop?.input({ type: 'notifyCommits', peers: members });
  }

  /** The listener is called when this node is removed from the cluster, or added again: `status.removed`. */
  onRemoved(listener: (removed: boolean) => void): void {
    this.#cluster.members.onRemoved(listener);
  }

  /** Members whose processes have ended; empty with `refusedMeansDead: false`. */
  get dead(): Pick<DeadMembers, 'has' | 'onDeath'> {
    return this.#cluster.dead;
  }

  isMember(node: NodeId): boolean {
    return this.#cluster.members.membership.members.some(({ id }) => id === node);
  }

  /** The other members, except witnesses. */
  get otherStateHolders(): readonly NodeId[] {
    return this.#cluster.members.membership.holders;
  }

  /** True: this member leads, and has not heard from that one for an election timeout. */
  isSilent(member: NodeId): boolean {
    return this.#loop?.status.peers.some(({ id, alive }) => id === member && !alive) === true;
  }

  /**
   * The listener is called once when the disk fails or an invariant is violated, immediately if that has already
   * happened: the process must end.
   */
  onFailure(listener: (error: Error) => void): void {
    this.#failureListeners.push(listener);
    if (this.#failure !== null) listener(this.#failure);
  }

  /** Stops, flushes queued writes and closes the files. To avoid an election, a leader transfers leadership first. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#ticks.stop();
    this.#loop?.stop();
    this.#retainedRecords.stop();
    this.#transferWait.abort();
    this.#cluster.members.changes.stop();
    await this.#cluster.close();
    await this.#history.close();
    await this.#formats.written;
    if (this.#failure !== null) return;
    await this.#diskMaintenance.stop();
    await this.#storage.close();
  }

  async #open(): Promise<void> {
    await this.#cluster.open();
    this.#tick();
    this.#cluster.bootstrap.takeNextStep();
    this.#diskMaintenance.limits.start();
    this.#recordFormats();
  }

  /** Adds the formats of a new feature level to `formats.json`. Until then, the level in the log keeps older programs out. */
  #recordFormats(): void {
    const { disk, program = null, machine } = this.#options;
    const { level } = this;
    if (program === null || this.#closed || level <= this.#formats.level) return;
    const written = this.#formats.written
      .then(() => writeStoredFormats(disk, program, machine.formats ?? null, level))
      .catch((error: Error) => this.#log.warn('formats.json was not updated', { why: error.message }));
    this.#formats = { level, written };
  }

  #makeRecords(): RetainedRecords {
    const { clock } = this.#options;
    return new RetainedRecords({
      clock,
      log: this.#log,
      storage: this.#storage,
      live: () => this.#loop?.live ?? this.#recoveredLive,
      appliedIndex: () => this.#loop?.appliedIndex ?? 0,
      inMemory: (position) => this.#raft?.entryInMemory(position) ?? null,
      repair: (damages) => this.#loop?.repair(damages) ?? null,
      failed: (error) => this.#fail(error),
    });
  }

  /**
   * `standing`: the initial standing of a node that has just become a member; null: it already was one, and its disk
   * holds the standing.
   */
  #start(standing: Standing | null): void {
    if (this.#closed || this.#failure !== null) return;
    const { node: id, clock, log } = this.#options;
    const found = this.#storage.recovered;
    const stored = { storage: this.#storage, committedIndex: this.#history.recoveredCommitIndex };
    const node = createRaftNode(this.#options, this.#settings, stored, standing, this.#cluster.run);
    this.#raft = node;
    this.#cluster.members.membership.use(node.configuration);
    logMemberStart(log, id, this.#cluster.bootstrap.clusterId ?? '', found.lastIndex, standing);
    const loop = new RaftLoop(
      this.#settings,
      {
        clock,
        log,
        node,
        storage: this.#storage,
        entryPayload,
        machine: chooseStateMachine(this.#options, this.#storage),
        electionLogger: this.#electionLogger,
        replication: new ReplicationTimes(clock, this.#options.onReplicated ?? (() => {})),
        others: () => this.#cluster.members.membership.holders,
        witnesses: () => this.#cluster.members.membership.witnesses,
        committed: (entries, count) => {
          if (this.#history.record(entries, count, node)) this.#cluster.announceHistory();
        },
        configured: (configuration) => {
          this.#cluster.applyConfiguration(configuration);
          this.#recordFormats();
        },
        isWitness: isStateless(this.#options, this.#storage),
        levelLogger: this.#cluster.members.levelLogger,
        isReachable: (peer) => this.#cluster.isUp(peer),
        onMissing: (positions) => void this.#retainedRecords.readPayloads(positions as readonly LogPosition[]),
        isDiskNearlyFull: () => this.#diskMaintenance.isDiskNearlyFull,
        isDiskLimitExceeded: () => this.#diskMaintenance.state.pressure !== 'none',
        durableSnapshotChanged: () => this.#diskMaintenance.wakeMaintenance(),
        send: (to, message) => this.#cluster.send(to, message),
        flush: () => this.#cluster.flush(),
        needsTicks: () => this.#ticks.hasten(),
        failed: (error) => this.#fail(error),
      },
      found.snapshotIndex,
      this.#recoveredLive,
    );
    this.#loop = loop;
    this.#diskMaintenance.startMaintenance(() => loop.durableSnapshot);
    // After a repair, the log of a single node ends with the removal of the messages that the node lacks.
    this.#fetchesAfter = this.#cluster.members.membership.peers.size === 0 ? found.lastIndex : 0;
    this.#fetchMissingRecords();
    this.#cluster.reportPeerStates(loop);
  }

  #tick(): void {
    const { clock } = this.#options;
    const now = clock.monotonicMs();
    // After a stall of this process, data that the peers sent meanwhile has not been read yet: only one tick of it
    // counts as their silence.
    this.#cluster.tick(Math.min(now - this.#tickedAtMs, this.#ticks.delayMs + this.#settings.tickMs));
    this.#tickedAtMs = now;
    this.#loop?.tick();
    const raft = this.#loop?.status ?? null;
    this.#diskMaintenance.tick(raft);
    this.#checkTransfer();
    this.#fetchMissingRecords();
    this.#cluster.members.tick();
    const isAlone = this.#cluster.members.membership.peers.size === 0;
    const isIdle = isAlone && raft?.role === 'leader' && raft.persistedIndex === raft.lastIndex;
    const contactPace = raft?.role === 'leader' ? 'leading' : 'following';
    this.#ticks.schedule(isIdle ? 'idle' : this.#loop?.isInContact === true ? contactPace : 'alert');
  }

  #fetchMissingRecords(): void {
    if (this.#loop === null || this.#fetchesAfter === null || this.#loop.appliedIndex < this.#fetchesAfter) return;
    this.#fetchesAfter = null;
    this.#retainedRecords.fetchMissing();
  }

  #checkTransfer(): void {
    if (this.#loop === null || !this.#transferWait.isPending) return;
    // When a whole cluster is stopped, its leader does not wait for members that have already ended.
    this.#transferWait.check(this.#loop.leader, this.#loop.leaderServes, this.#cluster.areOthersDead);
  }

  #fail(error: unknown): void {
    if (this.#failure !== null || this.#closed) return;
    this.#failure = error instanceof Error ? error : new Error(String(error));
    this.#ticks.stop();
    this.#loop?.stop();
    this.#transferWait.abort();
    this.#cluster.members.changes.stop();
    this.#history.stop();
    this.#log.error(`this node can't continue: ${this.#failure.message}`);
    void this.#diskMaintenance.stop();
    void this.#cluster.close();
    for (const listener of this.#failureListeners) listener(this.#failure);
  }
}
