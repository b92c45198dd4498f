import { assert } from '@lockstep/kernel';
import type { Address, Connection, LogPosition, NodeId } from '@lockstep/kernel';
import { DivergenceError } from '../node/index.ts';
import type { ProposeRefusal, RaftNode, Standing } from '../node/index.ts';
import { Cluster } from './cluster/cluster.ts';
import type { ChannelHandler } from './cluster/cluster.ts';
import type { LeaderHistory } from './cluster/election-logger.ts';
import type { VoterClocks } from './cluster/voter-clocks.ts';
import { DriverContext } from './context.ts';
import type { History, RemovedEntries } from './history.ts';
import type { DiskLimits } from './disk-limits/disk-limits.ts';
import { SlowDiskMonitor } from './disk-limits/slow-disk-monitor.ts';
import { LogDamageError } from './loop/peer-reads.ts';
import { RaftLoop } from './loop/raft-loop.ts';
import { TickTimer } from './loop/tick-timer.ts';
import type { MemberControl } from './membership/operator-requests.ts';
import type { ChannelKind } from './peers/peer-hello.ts';
import { payloadInMemory } from './records/payload-reader.ts';
import type { PayloadRead } from './records/payload-reader.ts';
import { defaultSettings } from './replicated-log-options.ts';
import type { ReplicatedLogOptions, ReplicatedLogStatus } from './replicated-log-options.ts';
import { openFinishedDirectory } from './standby/open-finished.ts';
import { orderSetAside } from './standby/set-aside.ts';
import { replay, takeOver } from './standby/take-over.ts';
import type { TakeoverOrder } from './standby/take-over.ts';
import type { TakeoverRequest, TakeoverResult } from './standby/takeover-plan.ts';
import { CorruptionError } from './storage-types.ts';
import { keptTailBytes } from './trim-tail.ts';
import { writeStoredFormats } from './storage/formats-file.ts';
import type { StateMachine } from './types.ts';

/** State of the disk, for the users of the log. */
export interface DiskReport extends Readonly<
  Pick<DiskLimits, 'state' | 'usage' | 'room' | 'drainBytes' | 'onChange' | 'measure'>
> {
  /** Sets the handler that replaces `transferLeadership(to)` when this member leads and its disk is too slow. */
  onSlow(handler: (to: NodeId) => void): void;
}

export interface DeadMembers {
  has(member: NodeId): boolean;
  /** The listener is called once for each member that dies. */
  onDeath(listener: (member: NodeId) => void): void;
}

/**
 * One member's replicated log. The leader's proposals are applied to the state machine of every member, in one order,
 * once a majority has them on disk.
 */
export class ReplicatedLog {
  /**
   * Usage and speed of this member's disk. The log refuses nothing because of them: callers decide before they propose.
   */
  readonly disk: DiskReport;
  /**
   * Changes membership and leadership, and shows the members. Works on any member, since requests are forwarded to the
   * leader.
   */
  readonly members: MemberControl;
  /** Members whose processes have ended; empty with `refusedMeansDead: false`. */
  readonly dead: DeadMembers;
  /** `#open` sets this and the other parts, and sets them again after a takeover. */
  #context!: DriverContext;
  #cluster!: Cluster;
  /** Null until this node is a member. */
  #loop: RaftLoop | null = null;
  #ticks!: TickTimer;
  #tickedAtMs = 0;
  readonly #slowDisk: SlowDiskMonitor;
  readonly #failureListeners: ((error: Error) => void)[] = [];
  #failure: Error | null = null;
  #formats = { level: 1, written: Promise.resolve() };
  readonly #registrations: (() => unknown)[] = [];
  #reopening: Promise<void> | null = null;
  #lostEnd: string | undefined;
  #isOpen = false;
  #closed = false;

  private constructor(options: ReplicatedLogOptions) {
    const { settings = {}, log } = options;
    const { slowDiskMs = null, electionMs = defaultSettings.electionMs } = settings;
    let onSlow = (to: NodeId): void => void this.transferLeadership(to);
    this.#slowDisk = new SlowDiskMonitor(slowDiskMs ?? electionMs / 2, { log, transferLeadership: (to) => onSlow(to) });
    const diskLimits = (): DiskLimits => this.#context.diskLimits;
    this.disk = {
      get state() {
        return diskLimits().state;
      },
      get usage() {
        return diskLimits().usage;
      },
      get room() {
        return diskLimits().room;
      },
      get drainBytes() {
        return diskLimits().drainBytes;
      },
      measure: () => diskLimits().measure(),
      onChange: (listener) => this.#register(() => diskLimits().onChange(listener)),
      onSlow: (handler) => void (onSlow = handler),
    };
    const requests = (): MemberControl => this.#cluster.requests;
    this.members = {
      change: (change) => requests().change(change),
      transfer: (to) => requests().transfer(to),
      view: () => requests().view(),
      questions: {
        onQuestion: (answer) => this.#register(() => requests().questions.onQuestion(answer)),
        askLeader: (question) => requests().questions.askLeader(question),
        ask: (member, question, timeoutMs) => requests().questions.ask(member, question, timeoutMs),
      },
    };
    this.dead = {
      has: (member) => this.#cluster.dead.has(member),
      onDeath: (listener) => this.#register(() => this.#cluster.deathListeners.push(listener)),
    };
  }

  /**
   * Resolves when the log is recovered, the state machine has loaded the newest snapshot, and the peer listener is
   * open; a leader may still be unknown.
   * @throws CorruptionError, NetworkError, DiskError, or an Error that names the mismatch between data directory and
   * options.
   */
  static async open(options: ReplicatedLogOptions): Promise<ReplicatedLog> {
    const replicated = new ReplicatedLog(options);
    await replicated.#open(options);
    return replicated;
  }

  get voterClocks(): Pick<VoterClocks, 'current' | 'refresh'> {
    return this.#cluster.voterClocks;
  }

  get leaders(): LeaderHistory {
    return this.#cluster.leaders;
  }

  /**
   * Returns the position of the first payload; the others follow consecutively. Payloads without headroom are copied
   * before this returns. An accepted proposal may still be lost: only the state machine's `apply` confirms it. `waitMs`:
   * how long it may be delayed to share its write with later proposals.
   */
  propose(payloads: readonly Uint8Array[], waitMs = 0): LogPosition | ProposeRefusal {
    const context = this.#context;
    let bytes = 0;
    for (const { length } of payloads) {
      if (length > context.settings.payloadBytesMax) assert(false, `a proposal of ${length} bytes is too large`);
      bytes += length;
    }
    if (this.#loop === null || context.isStopped || context.isFenced) return { reason: 'not-leader', leader: null };
    context.elapse();
    return this.#loop.proposalDelay.propose(payloads, bytes, waitMs) as LogPosition | ProposeRefusal;
  }

  /** Frees the records that are in memory only to save a read from the disk. */
  releaseCaches(): void {
    this.#context.storage.cache.clear();
    this.raft?.forget(Infinity, keptTailBytes);
  }

  /** The command applied at `position`, if it is in memory: a view of immutable bytes. */
  payload(position: LogPosition): Uint8Array | null {
    return payloadInMemory(this.#context, position);
  }

  /**
   * Reads the commands applied at these positions, in this order, from memory, disk or other members. `gone`: the state
   * machine has released it, perhaps during this call. `lost`: it is damaged on this disk and no other member has it
   * either; this is logged. Slow when other members must be asked. Never rejects; when the disk fails it never
   * resolves, because the process ends.
   */
  readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> {
    // A node that is not a member yet has no state.
    return this.#loop?.snapshots.readPayloads(positions) ?? Promise.resolve(positions.map(() => 'gone'));
  }

  /**
   * Keeps the records that are live now readable until the returned function is called. The records may go all the same
   * if the disk reaches its hard limit, or if this node installs a snapshot from the leader.
   */
  pinRecords(): () => void {
    return this.#loop?.snapshots.taker.pinRecords() ?? (() => {});
  }

  /**
   * Whether this member leads, has recently heard from a majority, and has applied all entries committed before its
   * term. Elapsed time is counted first: after a stall of this process the answer is false until a majority has replied
   * again.
   */
  get leading(): boolean {
    return this.#context.leading;
  }

  /** See `MemberStatus.isBehind`. */
  get isBehind(): boolean {
    return this.#loop?.room.isBehind === true;
  }

  /** See `ReplicatedLogStatus.isPaused`. */
  get isPaused(): boolean {
    return this.#loop?.room.isPaused === true;
  }

  /** Whether this member has no state machine. The cluster decides that, whatever `options.witness` says. */
  get isWitness(): boolean {
    return this.#loop?.snapshots.isWitness === true;
  }

  /**
   * `isPending`: entries wait to be written or applied. `steps` changes whenever this member gets further with the log.
   * Data that arrives counts only while the disk has nothing to write, because a leader also sends to a hanging disk.
   */
  get progress(): { readonly isPending: boolean; readonly steps: number } {
    const { raft, appliedIndex, transport } = this.#context;
    if (raft === null) return { isPending: false, steps: 0 };
    const isWriting = raft.persistedIndex < raft.lastIndex;
    const steps = raft.persistedIndex + appliedIndex + (isWriting ? 0 : transport!.transferSteps);
    return { isPending: isWriting || appliedIndex < raft.commitIndex, steps };
  }

  /** Address of the peer listener; null without one. */
  get peerAddress(): Address | null {
    return this.#context.transport?.address ?? null;
  }

  /** The feature level in use. */
  get level(): number {
    return this.#context.members.level;
  }

  get status(): ReplicatedLogStatus {
    const raft = this.raft?.status ?? null;
    const site = this.#cluster.site.status(raft);
    const { holder } = this.#cluster.bootstrap;
    const { awaited } = this.#cluster.restoredMembers;
    const { closedBy = null } = this.#context.storage.identity ?? {};
    const { membership } = this.#cluster;
    return {
      node: this.#context.options.node,
      clusterId: this.#cluster.bootstrap.clusterId,
      state: this.#cluster.bootstrap.state,
      waitingFor: this.#loop === null ? this.#cluster.bootstrap.missingMembers : [],
      ...(holder === null || raft !== null ? {} : { holder }),
      ...(awaited.length === 0 ? {} : { awaited }),
      ...(this.#context.isGated ? { gate: { closedBy } } : {}),
      raft,
      leading: this.leading,
      appliedIndex: this.#context.appliedIndex,
      level: this.level,
      ...(membership.holding.size === 0 ? {} : { levelHolders: membership.levelHolders }),
      removed: this.#cluster.membership.removed,
      members: this.#cluster.membership.statuses,
      ...(site === null ? {} : { site }),
      ...(this.isPaused ? { isPaused: true } : {}),
      ...(this.#lostEnd === undefined ? {} : { lostEnd: this.#lostEnd }),
    };
  }

  /**
   * This member's history, up to the last entry that the state machine has applied. Null while a snapshot is being
   * installed.
   */
  get appliedHistory(): History | null {
    const { appliedIndex: index, raft, history } = this.#context;
    const term = raft?.termAt(index) ?? null;
    return term === null ? null : { last: { index, term }, starts: history.starts.filter((one) => one.index <= index) };
  }

  /** The text that this member last sent about itself (`ReplicatedLogOptions.about`); null until it has connected. */
  aboutMember(member: NodeId): string | null {
    return this.#cluster.membership.about(member);
  }

  /** The Raft node, for the simulation's invariants; null until this node is a member of a cluster. */
  get raft(): RaftNode | null {
    return this.#context.raft;
  }

  /**
   * Transfers leadership to that member, or to the most up-to-date one. True: another member leads now. False: the
   * transfer failed, or this member does not lead a cluster of several.
   */
  transferLeadership(to: NodeId | null = null): Promise<boolean> {
    return this.#cluster.transferLeadership(to);
  }

  /**
   * Sets the handler for channels that other members open to this one while it leads. The handler starts the
   * connection.
   */
  onChannel(handler: ChannelHandler): void {
    this.#register(() => (this.#cluster.onChannel = handler));
  }

  /**
   * Opens a channel to the leader; the caller owns all of its bytes. Rejects when that member does not lead or cannot
   * be reached.
   */
  dialChannel(to: NodeId, kind?: ChannelKind): Promise<Connection> {
    return this.#context.transport!.dialChannel(to, kind);
  }

  /**
   * While this member leads, it notifies these members of each commit immediately instead of with the next entries or
   * at the next tick, because clients of these members wait for the commits.
   */
  notifyCommits(members: ReadonlySet<NodeId>): void {
    this.#context.input({ type: 'notifyCommits', peers: members });
  }

  /** Whether the remaining members have this node's committed entries; null: it was not removed. */
  get removedEntries(): RemovedEntries | null {
    return this.#cluster.membership.removedEntries;
  }

  /** The listener is called when this node is removed from the cluster, or added again: `status.removed`. */
  onRemoved(listener: (removed: boolean) => void): void {
    this.#register(() => this.#cluster.membership.onRemoved(listener));
  }

  /** The listener is called when `status.site` has changed. A change of the lag alone does not count. */
  onSiteChange(listener: () => void): void {
    this.#register(() => (this.#cluster.site.onChange = listener));
  }

  /** Makes the standby members the voters. Works on any of them, and never rejects. */
  takeOver(request: TakeoverRequest): Promise<TakeoverResult> {
    return this.#cluster.takeovers.run(request);
  }

  /**
   * Applies the whole log of this standby member to the empty `machine`. That is safe, because a standby member holds
   * only committed entries. The node's own state machine gets them only when a leader reports them as committed. False:
   * this node is not a standby member, has not caught up, or the log has changed meanwhile.
   */
  async replayStandbyLog(machine: StateMachine): Promise<boolean> {
    const { members, storage } = this.#context;
    if (storage.recovered.hardState.standing !== 'voter' || !members.isStandby(true)) return false;
    return (await replay(storage, machine).catch(() => null)) !== null;
  }

  isMember(node: NodeId): boolean {
    return this.#context.members.members.some(({ id }) => id === node);
  }

  /** The other members, except witnesses and standby members. */
  get otherStateHolders(): readonly NodeId[] {
    return this.#context.members.stateHolders;
  }

  /** True: this node leads, and has not heard from `member` for an election timeout. */
  isSilent(member: NodeId): boolean {
    return this.raft?.isSilent(member) === true;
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
    if (this.#failure === null && this.#reopening === null) this.#storeFormats();
    this.#closed = true;
    if (this.#reopening !== null) await this.#reopening;
    await this.#close(false);
  }

  async #close(isReopening: boolean): Promise<void> {
    const context = this.#context;
    context.isStopped = true;
    const diskWork = this.#stopDiskWork();
    await this.#cluster.close(isReopening);
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await context.history.close();
    await this.#formats.written;
    if (this.#failure !== null) return;
    await diskWork;
    await context.storage.close();
  }

  async #open(options: ReplicatedLogOptions): Promise<void> {
    const settings = { ...defaultSettings, ...options.settings };
    const directory = await openFinishedDirectory(options, settings, this.#reopening !== null);
    this.#lostEnd = directory.lostEnd;
    try {
      const context = new DriverContext(options, settings, directory, (error) => this.#fail(error));
      const startLoop = (standing: Standing | null): RaftLoop =>
        (this.#loop = new RaftLoop(context, this.#cluster, this.#ticks, standing));
      this.#context = context;
      this.#loop = null;
      this.#cluster = new Cluster(context, startLoop, {
        lead: (order) => void (this.#reopening ??= this.#lead(order).finally(() => (this.#reopening = null))),
        current: () => (this.#closed || this.#failure !== null ? null : this.#context),
      });
      this.#ticks = new TickTimer(options.clock, settings, () => this.#tick());
      this.#tickedAtMs = options.clock.monotonicMs();
      for (const register of this.#registrations) register();
      await this.#cluster.open();
      this.#tick();
      this.#cluster.bootstrap.takeNextStep();
      context.diskLimits.start();
      this.#isOpen = true;
    } catch (error) {
      await directory.history.close();
      await directory.storage.close();
      throw error;
    }
  }

  /** The state machine sees a takeover as the installation of a snapshot. */
  async #lead(order: TakeoverOrder): Promise<void> {
    const { options, log } = this.#context;
    const listen = this.peerAddress;
    log.warn('this node takes over from the first site');
    try {
      await this.#close(true);
      await takeOver(options, options.recoveryMachine!(), order);
      if (!this.#closed) await this.#open({ ...options, listen });
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Sets a listener now, and again when a takeover has opened the log anew. */
  #register(register: () => unknown): void {
    this.#registrations.push(register);
    register();
  }

  /**
   * Adds the formats of a new feature level to `formats.json`. Until that file is written, the feature level in the log
   * keeps older programs from opening the data.
   */
  #storeFormats(): void {
    const { disk, program = null, machine } = this.#context.options;
    const { level } = this;
    if (program === null || this.#closed || level <= this.#formats.level) return;
    const written = this.#formats.written
      .then(() => writeStoredFormats(disk, program, machine.formats ?? null, level))
      .catch((error: Error) => this.#context.log.warn('formats.json was not updated', { why: error.message }));
    this.#formats = { level, written };
  }

  #tick(): void {
    const { clock, settings, transport, members } = this.#context;
    const now = clock.monotonicMs();
    // After a stall of this process, data that the peers sent meanwhile has not been read yet. So at most one tick of
    // the stall counts as their silence.
    transport!.tick(Math.min(now - this.#tickedAtMs, this.#ticks.delayMs + settings.tickMs));
    this.#tickedAtMs = now;
    this.#loop?.tick();
    const raft = this.#loop?.raft;
    const status = raft?.status ?? null;
    if (status !== null) this.#slowDisk.tick(status, now);
    this.#cluster.tick(status);
    this.#storeFormats();
    const leads = raft?.role === 'leader';
    if (leads && members.peers.size === 0 && raft.persistedIndex === raft.lastIndex) this.#ticks.schedule('idle');
    else if (raft?.isInContact === true) this.#ticks.schedule(leads ? 'leading' : 'following');
    else this.#ticks.schedule('alert');
  }

  /** Resolves when the background work on the disk has ended. */
  #stopDiskWork(): Promise<unknown> {
    this.#ticks.stop();
    return Promise.all([this.#loop?.stop(), this.#context.diskLimits.stop()]);
  }

  #fail(error: unknown): void {
    const { members, history, log } = this.#context;
    if (error instanceof CorruptionError) this.#failure = new LogDamageError(error, members.stateHolders.length === 0);
    else this.#failure = error instanceof Error ? error : new Error(String(error));
    void this.#stopDiskWork();
    history.stop();
    log.error(`this node can't continue: ${this.#failure.message}`);
    void this.#cluster.close();
    const failure = this.#failure;
    const tell = (): void => this.#failureListeners.forEach((listener) => listener(failure));
    if (error instanceof DivergenceError && error.isOutvoted) orderSetAside(this.#context).then(tell, tell);
    else tell();
  }
}
