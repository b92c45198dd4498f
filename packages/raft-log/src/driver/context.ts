import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { ChangeRefusal, MembershipChange, RaftInput, RaftNode } from '../node/index.ts';
import type { DataDirectory } from './data-directory.ts';
import { DiskLimits } from './disk-limits/disk-limits.ts';
import { capLevels } from './levels.ts';
import type { FeatureLevelRange } from './levels.ts';
import type { LiveSet } from './live-set.ts';
import { isWitness } from './membership/founding-configuration.ts';
import { MemberDirectory } from './membership/member-directory.ts';
import type { PeerMessage } from './peers/messages.ts';
import type { PeerTransport } from './peers/peer-transport.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings } from './replicated-log-options.ts';
import type { Storage } from './storage/storage.ts';
import type { HistoryFile } from './storage/history-file.ts';
import type { StateMachine } from './types.ts';

/**
 * The state that `RaftLoop`, `Snapshots` and `Cluster` share, and the way in which they give inputs to the Raft node.
 * Where a field changes, its comment names the writer.
 */
export class DriverContext {
  readonly options: ReplicatedLogOptions;
  readonly settings: ReplicatedLogSettings;
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: Storage;
  readonly history: HistoryFile;
  readonly diskLimits: DiskLimits;
  readonly members: MemberDirectory;
  /** The feature levels that this node supports. */
  readonly levels: FeatureLevelRange;
  /** Null until the listener is open (`Cluster`). */
  transport: PeerTransport | null = null;
  /** Null until this node is a member (`start`). */
  raft: RaftNode | null = null;
  /** On a witness, a machine without state (`start`). */
  machine: StateMachine;
  /** The last entry that the state machine has applied (`Applier`, and `Snapshots` when it installs one). */
  appliedIndex: number;
  /** The records that the state at `appliedIndex` refers to. */
  live: LiveSet;
  /** The state machine has been told that this member leads (`RaftLoop`). */
  isLeadershipReported = false;
  /** A takeover has replaced this node's cluster, or the node is still finding out whether that is so (`SiteWatch`). */
  isSiteFenced = false;
  /**
   * This node was restored, and may not serve: it still asks whether another node was restored too, or has found one
   * (`RestoreGate`).
   */
  isGated = false;
  /** The log has failed or is closing, and nothing may be changed any more. */
  isStopped = false;
  readonly #onFailure: (error: unknown) => void;
  #runTurn: () => void = () => {};
  #isTurnRequested = false;
  #tickedAtMs = 0;
  /** All data that had arrived from the peers by this time has been read. */
  #readToMs = 0;
  #isAwaitingRead = false;

  /** `onFailure` is called at most once, and not after `isStopped` was set. */
  constructor(
    options: ReplicatedLogOptions,
    settings: ReplicatedLogSettings,
    { disk, storage, history, live }: DataDirectory,
    onFailure: (error: unknown) => void,
  ) {
    const { node, members: configured, listen, clock, log } = options;
    this.options = options;
    this.settings = settings;
    this.clock = clock;
    this.log = log;
    this.storage = storage;
    this.history = history;
    this.levels = capLevels(options.levelMax ?? null);
    this.machine = options.machine;
    this.appliedIndex = storage.recovered.snapshotIndex;
    this.live = live;
    this.#onFailure = onFailure;
    this.diskLimits = new DiskLimits(settings, {
      clock,
      log,
      disk,
      ownBytes: () => storage.diskBytes,
      snapshotBytes: () => storage.snapshot?.bytes ?? 0,
      isWitness: isWitness(options, storage),
      failed: this.fail,
    });
    this.members = new MemberDirectory(
      { node, configured, listens: listen !== null },
      { clock, log, setPeers: (peers) => this.transport?.setPeers(peers) },
    );
    storage.onFailure(this.fail);
    history.onFailure = this.fail;
  }

  /** Called when this node is a member. `runTurn` is called at the end of each turn that `requestTurn` asks for. */
  start(raft: RaftNode, machine: StateMachine, runTurn: () => void): void {
    this.raft = raft;
    this.machine = machine;
    this.#runTurn = runTurn;
    this.#tickedAtMs = this.#readToMs = this.clock.monotonicMs();
    this.requestTurn();
  }

  /** The wall clock, as other members are told it. */
  get wholeWallMs(): number {
    return Math.max(0, Math.floor(this.clock.wallMs()));
  }

  /** This node may not serve. */
  get isFenced(): boolean {
    return this.isSiteFenced || this.isGated;
  }

  /** The feature level in use is too low for this node to serve. A leader raises it (`MembershipDriver.raiseLevel`). */
  get isBelowFloor(): boolean {
    return this.members.level < this.levels.min;
  }

  /** See `ReplicatedLog.leading`. */
  get leading(): boolean {
    if (!this.isLeadershipReported || this.isStopped || this.isFenced) return false;
    this.elapse();
    // `isServing` is true only on the leader, so the role needs no check.
    return this.raft!.isServing;
  }

  /** The Raft node handles the input at once, and the loop executes its effects at the end of the turn. */
  input(input: RaftInput): void {
    if (this.raft === null || this.isStopped) return;
    try {
      this.elapse();
      this.raft.step(input);
    } catch (error) {
      this.fail(error);
    }
    this.requestTurn();
  }

  /** Returns the index of the change's first entry, or the reason for a refusal. */
  changeMembership(change: MembershipChange): number | ChangeRefusal {
    if (this.raft === null || this.isStopped || this.isFenced) return { reason: 'not-leader', leader: null };
    this.elapse();
    this.requestTurn();
    return this.raft.changeMembership(change);
  }

  /**
   * Tells the Raft node how many ticks have passed. This precedes every other input. Otherwise, after a stall of this
   * process, the Raft node would handle messages and trust its leadership as if no time had passed.
   */
  elapse(): void {
    const { raft, clock } = this;
    const { tickMs } = this.settings;
    const nowMs = clock.monotonicMs();
    const ticks = Math.floor((nowMs - this.#tickedAtMs) / tickMs);
    if (ticks < 1 || raft === null || this.isStopped) return;
    this.#tickedAtMs += ticks * tickMs;
    // `unread`: the ticks since the last read from the peers. One tick passes between two reads even without a stall.
    const unread = Math.max(0, Math.floor((nowMs - this.#readToMs) / tickMs) - 1);
    raft.step({ type: 'tick', ticks, unread });
    // This process may be too busy to read from its peers, so their silence counts only up to the last read. The time
    // of that read matters only when the peers seem silent, so it is noted from the first tick without contact on.
    if (!this.#isAwaitingRead && !raft.isInContact) this.#noteReadTime(nowMs);
  }

  requestTurn(): void {
    if (this.#isTurnRequested || this.isStopped) return;
    this.#isTurnRequested = true;
    this.clock.atTurnEnd(this.#endTurn);
  }

  isReachable(peer: NodeId): boolean {
    return this.transport?.isUp(peer) === true;
  }

  /** Sends a message at the end of the turn, in one write with all others. See `PeerTransport.send`. */
  send(to: NodeId, message: PeerMessage): void {
    this.transport?.send(to, message);
    this.requestTurn();
  }

  /** Sends a message at once. Unlike `send`, this also works before the node is a member and has a `RaftLoop`. */
  sendNow(to: NodeId, message: PeerMessage): void {
    this.transport?.send(to, message);
    this.transport?.flush();
  }

  /** Stops the log: the disk has failed, or an invariant is violated. */
  readonly fail = (error: unknown): void => {
    if (this.isStopped) return;
    this.isStopped = true;
    this.#onFailure(error);
  };

  readonly #endTurn = (): void => {
    this.#isTurnRequested = false;
    if (this.isStopped) return;
    try {
      this.elapse();
      this.#runTurn();
    } catch (error) {
      this.fail(error);
    }
  };

  #noteReadTime(nowMs: number): void {
    this.#isAwaitingRead = true;
    this.clock.atNextTurn(() => {
      this.#isAwaitingRead = false;
      this.#readToMs = nowMs;
    });
  }
}
