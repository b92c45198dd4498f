import type { Clock, LogPosition, Logger, NodeId } from '@lockstep/kernel';
import type { ChangeRefusal, Configuration, MembershipChange } from '../../node/index.ts';
import type { RaftMessage } from '../../node/messages.ts';
import type { Entry, ProposeRefusal, RaftInput, RaftStatus } from '../../node/types.ts';
import type { RaftNode } from '../../node/raft-node.ts';
import { ProposalDelay } from './proposal-delay.ts';
import { Applier } from './applier.ts';
import { BatchExecutor } from './batch-executor.ts';
import type { DurableSnapshot } from '../compaction/compaction.ts';
import type { ElectionLogger } from './election-logger.ts';
import { LeadershipReport } from './leadership-report.ts';
import type { LivePositions, LiveSet } from '../live-set.ts';
import { LogDamageError } from './log-damage.ts';
import type { LevelLogger } from '../membership/level-logger.ts';
import type { RepairOutcome } from '../records/payload-reader.ts';
import type { PeerMessage, RecordsMessage, SnapshotMessage } from '../peers/messages.ts';
import { PeerReads } from './peer-reads.ts';
import { PendingReads } from './pending-reads.ts';
import { RaftClock } from './raft-clock.ts';
import type { ReplicationTimes } from './replication-times.ts';
import { SnapshotDriver } from '../snapshots/snapshot-driver.ts';
import type { SnapshotDriverOptions } from '../snapshots/snapshot-driver.ts';
import { CorruptionError } from '../storage-types.ts';
import type { RecordDamage, Storage } from '../storage-types.ts';
import type { StateMachine } from '../types.ts';

export interface RaftLoopPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: RaftNode;
  readonly storage: Storage;
  readonly machine: StateMachine;
  readonly electionLogger: ElectionLogger;
  readonly replication: ReplicationTimes;
  readonly entryPayload: (entry: Entry) => Uint8Array;
  /** The other members that store records. */
  readonly others: () => readonly NodeId[];
  /** The other members without a state machine. */
  readonly witnesses: () => readonly NodeId[];
  readonly isReachable: (peer: NodeId) => boolean;
  /** Called when the first `count` of these entries have been applied. */
  readonly committed: (entries: readonly Entry[], count: number) => void;
  /** Called when another configuration takes effect. */
  readonly configured: (configuration: Configuration) => void;
  readonly levelLogger: LevelLogger;
  /** This node has no state, and keeps the log only as long as Raft requires. */
  readonly isWitness: boolean;
  /** Reports live records that another member requested and that can't be read here. */
  readonly onMissing: (positions: readonly number[]) => void;
  /** The disk is nearly full: snapshots are due more often. */
  readonly isDiskNearlyFull: () => boolean;
  /** A disk limit is exceeded. */
  readonly isDiskLimitExceeded: () => boolean;
  /** Called when a newer snapshot is on disk. */
  readonly durableSnapshotChanged: () => void;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly flush: () => void;
  /** Called at the end of each turn in which this member is not in contact with the others: ticks must be frequent. */
  readonly needsTicks: () => void;
  /** Called at most once; the loop does nothing afterwards. */
  readonly failed: (error: unknown) => void;
}

export interface RaftLoopOptions extends SnapshotDriverOptions {
  readonly tickMs: number;
}

/**
 * Executes the Raft node's decisions. Inputs are collected during one turn of the event loop; at its end batches are
 * taken: messages are sent (one write per peer), writes are queued, and committed entries are applied. The loop reads
 * the node's role only to report it.
 */
export class RaftLoop {
  readonly #ports: RaftLoopPorts;
  readonly #node: RaftNode;
  readonly #applier: Applier;
  readonly #snapshots: SnapshotDriver;
  readonly #pendingReads = new PendingReads();
  readonly #leadership: LeadershipReport;
  readonly #proposalDelay: ProposalDelay;
  readonly #raftClock: RaftClock;
  readonly #batchExecutor: BatchExecutor;
  /** The last entry of the log that was found at the start. */
  readonly #foundIndex: number;
  #isSendingMore = false;
  #isScheduled = false;
  #isStopped = false;

  /**
   * `appliedIndex`: the last entry that the state machine has already applied; `live`: the records that it refers to.
   */
  constructor(options: RaftLoopOptions, ports: RaftLoopPorts, appliedIndex: number, live: LiveSet) {
    this.#ports = ports;
    this.#node = ports.node;
    this.#foundIndex = ports.node.lastIndex;
    this.#raftClock = new RaftClock(options.tickMs, ports);
    this.#applier = new Applier(appliedIndex, live, {
      ...ports,
      tail: (from, to) => this.#node.tail(from, to),
      applied: (index, entries, count) => {
        ports.committed(entries, count);
        this.#node.applied(index);
      },
      released: (position) => this.#snapshots.recordReleased(position),
      again: () => this.#schedule(),
      failed: (error) => this.#fail(error),
    });
    this.#proposalDelay = new ProposalDelay({
      ...ports,
      hasFollowers: () => ports.others().length > 0,
      sendDelayed: () => this.input({ type: 'hurry' }),
    });
    this.#leadership = new LeadershipReport({ ...ports, ended: () => this.#snapshots.stopLeading() });
    const input = (given: RaftInput): void => this.input(given);
    const failed = (error: unknown): void => this.#fail(error);
    const found = { index: appliedIndex, live: live.freeze() };
    const stopped = (): boolean => this.#isStopped;
    const send = (to: NodeId, message: PeerMessage): void => {
      ports.send(to, message);
      this.#schedule();
    };
    const applier = this.#applier;
    this.#snapshots = new SnapshotDriver(options, { ...ports, applier, send, input, stopped, failed }, found);
    this.#batchExecutor = new BatchExecutor(appliedIndex, {
      ...ports,
      snapshots: this.#snapshots,
      peerReads: new PeerReads({ ...ports, input, failed }),
      pendingReads: this.#pendingReads,
      written: () => this.#onWritten(),
      failed,
    });
    this.#schedule();
  }

  get appliedIndex(): number {
    return this.#applier.appliedIndex;
  }

  /** The records that the state machine currently refers to. */
  get live(): LivePositions {
    return this.#applier.live;
  }

  /** The newest snapshot on disk, with the records that its state refers to. */
  get durableSnapshot(): DurableSnapshot {
    return this.#snapshots.durableSnapshot;
  }

  /** See `RaftNode.isInContact`. */
  get isInContact(): boolean {
    return this.#node.isInContact;
  }

  /** See `RaftNode.isServing`. Elapsed time is counted first. */
  get isServing(): boolean {
    this.#elapse();
    return this.#node.isServing;
  }

  get status(): RaftStatus {
    return this.#node.status;
  }

  /**
   * Whether this member leads, has recently heard from a majority, and has applied all entries committed before its
   * term. Elapsed time is counted first: right after a stall the answer is false.
   */
  get leading(): boolean {
    this.#elapse();
    return !this.#isStopped && this.#leadership.leading && this.#node.isServing && this.#node.role === 'leader';
  }

  /**
   * Returns the position of the first payload; the others follow consecutively. Payloads are copied before this
   * returns. `canWait`: no client waits for them (see `ProposalDelay`).
   */
  propose(payloads: readonly Uint8Array[], canWait: boolean): LogPosition | ProposeRefusal {
    if (this.#isStopped) return { reason: 'not-leader', leader: null };
    this.#elapse();
    let clientBytes = 0;
    if (!canWait) for (const payload of payloads) clientBytes += payload.length;
    const clientCount = canWait ? 0 : payloads.length;
    const isDelayed = canWait || this.#proposalDelay.joinsNextBatch(clientCount, clientBytes);
    const answer = this.#node.propose(payloads, isDelayed);
    if (!isDelayed) this.#schedule();
    if (typeof answer !== 'number') return answer;
    this.#proposalDelay.add(clientCount, clientBytes, isDelayed);
    return answer as LogPosition;
  }

  /** Returns the index of the change's first entry, or the reason for a refusal. */
  changeMembership(change: MembershipChange): number | ChangeRefusal {
    if (this.#isStopped) return { reason: 'not-leader', leader: null };
    this.#elapse();
    const answer = this.#node.changeMembership(change);
    this.#schedule();
    return answer;
  }

  /** True: this member leads, and its state includes everything acknowledged before the call. */
  confirmRead(): Promise<boolean> {
    if (this.#isStopped) return Promise.resolve(false);
    return this.#pendingReads.ask((context) => this.input({ type: 'readIndex', context }));
  }

  input(input: RaftInput): void {
    if (this.#isStopped) return;
    this.#failOnError(() => {
      this.#elapse();
      this.#node.step(input);
    });
    this.#schedule();
  }

  receive(message: RaftMessage): void {
    this.#ports.electionLogger.observe(message);
    this.#ports.replication.recordReply(message);
    this.input({ type: 'receive', message });
  }

  receiveTransfer(message: SnapshotMessage | RecordsMessage, from: NodeId): void {
    if (!this.#isStopped) this.#snapshots.receive(message, from);
  }

  /** See `RecordRepair.repair`. */
  repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    return this.#snapshots.repair(damages);
  }

  /** Messages reach the peer from now on. */
  onReconnect(peer: NodeId): void {
    this.input({ type: 'peerUp', peer });
    this.#snapshots.onReconnect(peer);
  }

  /** Called periodically. */
  tick(): void {
    if (this.#isStopped) return;
    this.#failOnError(() => this.#elapse());
    this.#snapshots.tick();
    this.#schedule();
  }

  get leader(): NodeId | null {
    return this.#node.leader;
  }

  /** True: the leader has committed an entry of its term, which it does as soon as it can, so it accepts proposals. */
  get leaderServes(): boolean {
    const { leader, commitIndex, term } = this.#node;
    return leader !== null && this.#node.termAt(commitIndex) === term;
  }

  /** Ends all sending, writing and applying. */
  stop(): void {
    this.#isStopped = true;
    this.#proposalDelay.stop();
    this.#pendingReads.stop();
    this.#snapshots.stop();
  }

  /**
   * Counts elapsed time before anything else, so that after a stall no message is handled, and no leadership trusted,
   * by an old clock.
   */
  #elapse(): void {
    if (!this.#isStopped) this.#raftClock.elapse();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#ports.clock.atTurnEnd(() => {
      this.#isScheduled = false;
      if (!this.#isStopped) this.#failOnError(() => this.#runTurn());
    });
  }

  #runTurn(): void {
    this.#elapse();
    this.#takeBatches();
    this.#snapshots.discardUnwanted();
    // Before any entry of the next leader is applied: the state machine must not mistake it for its own.
    this.#leadership.update(this.appliedIndex);
    this.#applier.step(this.#batchExecutor.commitIndex);
    this.#pendingReads.applied(this.appliedIndex);
    // After applying, this node may be ready to serve as the leader, and may have more messages to send.
    this.#takeBatches();
    this.#leadership.update(this.appliedIndex);
    this.#ports.flush();
    if (this.#node.hasMoreToSend) this.#sendMoreNextTurn();
    if (!this.#node.isInContact) this.#ports.needsTicks();
    if (this.#hasReplayed) this.#snapshots.takeDueSnapshot();
  }

  /**
   * Whether the state machine has applied the log that was found at the start, as far as it is committed. A snapshot
   * before that would soon be replaced. It would also separate the lost entries of a repaired log from later ones that
   * refer to them.
   */
  get #hasReplayed(): boolean {
    return this.appliedIndex >= Math.min(this.#foundIndex, this.#batchExecutor.commitIndex);
  }

  #sendMoreNextTurn(): void {
    if (this.#isSendingMore) return;
    this.#isSendingMore = true;
    this.#ports.clock.atNextTurn(() => {
      this.#isSendingMore = false;
      this.#schedule();
    });
  }

  #takeBatches(): void {
    this.#proposalDelay.recordCommits();
    if (this.#proposalDelay.isBatchDue) this.#node.step({ type: 'hurry' });
    this.#batchExecutor.executeAll();
    if (!this.#node.isWaiting) this.#proposalDelay.clear();
  }

  #onWritten(): void {
    if (this.#isStopped) return;
    this.#failOnError(() => {
      this.#elapse();
      this.#batchExecutor.releaseDurable();
    });
    this.#schedule();
  }

  #failOnError(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    const alone = this.#ports.others().length === 0;
    this.#ports.failed(error instanceof CorruptionError ? new LogDamageError(error, alone) : error);
  }
}
