import { assert, encodeText } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { entryKind, RaftNode } from '../../node/index.ts';
import type { Installation, RaftBatch, Standing } from '../../node/index.ts';
import type { Cluster, LoopMessage } from '../cluster/cluster.ts';
import type { DriverContext } from '../context.ts';
import { FollowerRoom } from '../disk-limits/follower-room.ts';
import { chooseStateMachine, foundingConfiguration, isWitness } from '../membership/founding-configuration.ts';
import { isTransferMessage } from '../peers/messages.ts';
import { Snapshots } from '../snapshots/snapshots.ts';
import { makeConfigurationEntry, makeEntry } from '../storage/index.ts';
import { trimTail } from '../trim-tail.ts';
import type { LeadershipState } from '../types.ts';
import { Applier } from './applier.ts';
import { PeerReads } from './peer-reads.ts';
import { ProposalDelay } from './proposal-delay.ts';
import { ReplicationTimes } from './replication-times.ts';
import type { TickTimer } from './tick-timer.ts';

/** A batch whose write, or that of an earlier batch, is not on disk yet. */
interface UnfinishedBatch {
  readonly batch: RaftBatch;
  isDurable: boolean;
}

/** The loop checks whether a snapshot is due at each tick, and this often while it applies `snapshotBytes`. */
const snapshotChecks = 64;

/**
 * Executes the Raft node's decisions. Inputs are collected during one turn of the event loop. At its end, the loop takes
 * the batches, sends their messages with one write per peer, queues their writes, and applies committed entries. It
 * reads the node's role only to report it. docs/internals/raft-driver.md lists these duties.
 */
export class RaftLoop {
  readonly raft: RaftNode;
  readonly snapshots: Snapshots;
  readonly proposalDelay: ProposalDelay;
  readonly room: FollowerRoom;
  readonly #context: DriverContext;
  readonly #cluster: Cluster;
  readonly #ticks: TickTimer;
  readonly #applier: Applier;
  readonly #peerReads: PeerReads;
  readonly #replicationTimes: ReplicationTimes;
  readonly #unfinished: UnfinishedBatch[] = [];
  /** Everything up to this index may be applied. */
  #commitIndex: number;
  #leadership: LeadershipState = { leading: false, role: 'follower', leader: null, term: 0 };
  /** The loop checks whether a snapshot is due when it has applied this many more bytes. */
  #bytesUntilSnapshotCheck = 0;
  #isSendingMore = false;

  /** `standing`: the initial standing of a node that has just become a member; null: its disk holds the standing. */
  constructor(context: DriverContext, cluster: Cluster, ticks: TickTimer, standing: Standing | null) {
    const { options, storage, clock } = context;
    const raft = createRaftNode(context, standing, cluster.run);
    options.observeRaft?.(raft);
    context.start(raft, chooseStateMachine(options, storage), () => this.#runTurn());
    context.members.use(raft.configuration);
    this.raft = raft;
    this.#context = context;
    this.#cluster = cluster;
    this.#ticks = ticks;
    this.#commitIndex = context.appliedIndex;
    this.room = new FollowerRoom(context, (leader) => {
      if (!this.snapshots.isWitness) cluster.requests.askForSnapshot(leader);
    });
    cluster.membership.isOwnLogBehind = () => this.room.isBehind;
    this.snapshots = new Snapshots(context, raft, this.room);
    cluster.requests.onSnapshotWanted = (peer, lastIndex) => void this.snapshots.sendFresh(peer, lastIndex);
    this.proposalDelay = new ProposalDelay(context, raft);
    this.#applier = new Applier(context, raft, (position) => this.snapshots.taker.noteReleased(position));
    this.#peerReads = new PeerReads(context, this.snapshots);
    this.#replicationTimes = new ReplicationTimes(clock, options.onReplicated ?? (() => {}));
  }

  receive(message: LoopMessage, from: NodeId): void {
    if (this.#context.isStopped) return;
    if (isTransferMessage(message)) {
      this.snapshots.receive(message, from);
      return;
    }
    if (message.type === 'appendReply') this.#replicationTimes.noteReply(message);
    else if (message.type !== 'append') this.#cluster.electionLogger.observe(message);
    else if (!this.room.admit(message)) return;
    this.#context.input({ type: 'receive', message });
  }

  /** Messages reach the peer from now on; earlier ones may be lost. */
  onReconnect(peer: NodeId): void {
    this.#context.input({ type: 'peerUp', peer });
    this.snapshots.onReconnect(peer);
  }

  /** Called periodically. */
  tick(): void {
    const context = this.#context;
    try {
      context.elapse();
    } catch (error) {
      context.fail(error);
    }
    if (context.isStopped) return;
    this.snapshots.tick();
    if (this.room.isPaused) this.room.tick();
    this.#bytesUntilSnapshotCheck = 0;
    context.requestTurn();
  }

  /** Resolves when the background work on the disk has ended. */
  stop(): Promise<void> {
    this.proposalDelay.stop();
    return this.snapshots.stop();
  }

  #runTurn(): void {
    const { raft, snapshots } = this;
    const context = this.#context;
    const { reads } = this.#cluster;
    this.#executeBatches();
    if (snapshots.received !== null) snapshots.discardReceived();
    // A lost leadership is reported before any entry of the next leader is applied. Otherwise the state machine could
    // mistake such an entry for one that it has proposed itself.
    this.#reportLeadership();
    const applies = this.#commitIndex > context.appliedIndex;
    if (applies) this.#apply();
    if (reads.count > 0) reads.applied(context.appliedIndex);
    // After applying, this node may be ready to serve as the leader, and may have more messages to send.
    if (applies || raft.hasMoreToSend) {
      this.#executeBatches();
      this.#reportLeadership();
    }
    context.transport!.flush();
    if (raft.hasMoreToSend) this.#sendMoreNextTurn();
    if (!raft.isInContact) this.#ticks.hasten();
    if (this.#bytesUntilSnapshotCheck <= 0) {
      trimTail(raft, context.live);
      this.#takeDueSnapshot();
    }
    if (context.options.checksInvariants === true) this.#checkInvariants();
  }

  /** Compares the Raft node's view of the log with that of the storage and the state machine. */
  #checkInvariants(): void {
    const { raft, snapshots } = this;
    const { storage, appliedIndex, live } = this.#context;
    const { persistedIndex } = raft;
    assert(storage.hasWritten(persistedIndex, raft.termAt(persistedIndex)), 'persisted entries are in the journal');
    assert(live.next(appliedIndex + 1) === null, 'the state refers only to applied entries');
    assert(snapshots.taker.durableSnapshot.index <= appliedIndex, 'a snapshot covers only applied entries');
    // While a shape is being installed, no batch is executed, so the storage lags behind the Raft node.
    if (snapshots.isInstallingShape) return;
    assert(appliedIndex <= storage.lastIndex, 'an entry is given to the storage before it is applied');
    assert(storage.lastIndex <= raft.lastIndex, 'the storage holds no entry that the node has removed');
  }

  #executeBatches(): void {
    const { raft, proposalDelay, snapshots } = this;
    const isDelaying = proposalDelay.isActive;
    if (isDelaying) {
      proposalDelay.measureCommits();
      if (proposalDelay.isBatchDue) raft.step({ type: 'expedite' });
    }
    while (!snapshots.isInstallingShape) {
      const batch = raft.takeBatch();
      if (batch === null) break;
      this.#execute(batch);
    }
    if (isDelaying && !raft.isWaiting) proposalDelay.clear();
  }

  /** Follows the order of the fields of `RaftBatch`. */
  #execute(batch: RaftBatch): void {
    const { storage, transport, members } = this.#context;
    const { configuration, install, persist } = batch;
    if (configuration !== null) this.#cluster.useConfiguration(configuration);
    if (members.peers.size > 0) this.#replicationTimes.noteBatch(batch, this.raft.role === 'leader');
    for (const message of batch.sendNow) transport!.send(message.to, message);
    const unfinished: UnfinishedBatch = { batch, isDurable: install === null && persist === null };
    this.#unfinished.push(unfinished);
    if (install !== null) void this.#install(install, unfinished);
    else if (persist !== null) storage.write(persist, () => this.#onWritten(unfinished));
    else this.#finishDurableBatches();
    for (const read of batch.reads) void this.#peerReads.read(read);
    for (const peer of batch.sendSnapshots) this.snapshots.send(peer);
    for (const read of batch.readsConfirmed) this.#cluster.reads.confirmed(read);
    assert(batch.commitIndex >= this.#commitIndex, 'the commit index never falls');
    this.#commitIndex = batch.commitIndex;
    if (batch.release !== null) this.snapshots.taker.releaseUpTo(batch.release);
  }

  async #install(installation: Installation, unfinished: UnfinishedBatch): Promise<void> {
    try {
      this.#applier.pause();
      await this.snapshots.install(installation, unfinished.batch.persist?.hardState ?? null);
      this.#applier.resume();
      this.#onWritten(unfinished);
    } catch (error) {
      this.#context.fail(error);
    }
  }

  #onWritten(unfinished: UnfinishedBatch): void {
    const context = this.#context;
    if (context.isStopped) return;
    assert(!unfinished.isDurable, 'each write is reported once');
    unfinished.isDurable = true;
    try {
      context.elapse();
      this.#finishDurableBatches();
    } catch (error) {
      context.fail(error);
    }
    context.requestTurn();
  }

  /** Sends the messages that waited for finished writes, and reports these to the Raft node, in order. */
  #finishDurableBatches(): void {
    while (this.#unfinished[0]?.isDurable === true) {
      const { batch } = this.#unfinished.shift()!;
      for (const message of batch.sendAfterPersist) this.#context.transport!.send(message.to, message);
      this.raft.step({ type: 'persisted', batch: batch.id });
    }
  }

  #apply(): void {
    const context = this.#context;
    const entries = this.#applier.step(this.#commitIndex);
    if (entries.length === 0) return;
    for (const { record } of entries) this.#bytesUntilSnapshotCheck -= record.length;
    if (context.history.add(entries, this.raft)) this.#cluster.announceHistory();
    this.raft.applied(context.appliedIndex);
  }

  /** Reports changes of this member's role to the state machine. */
  #reportLeadership(): void {
    const { raft } = this;
    const context = this.#context;
    const { role, term } = raft;
    const before = this.#leadership;
    const isSameLeadership = before.role === 'leader' && role === 'leader' && before.term === term;
    const { isFenced } = context;
    if (isSameLeadership && before.leading && !isFenced) return;
    // A leader's first entry follows all entries that were committed before its term. So once an entry of this term is
    // applied, all of those are applied too (Raft §8).
    const isReady = !isFenced && role === 'leader' && raft.isServing && raft.termAt(context.appliedIndex) === term;
    // A new cluster begins at feature level 1, and an upgraded one can have any level. It rises before the state machine
    // learns that it leads, so no proposal can be committed without the new level.
    if (isReady && this.#cluster.membership.raiseLevel(raft.status)) this.#executeBatches();
    const leading = isReady && !context.isBelowFloor;
    // The state of a paused follower stands still, so the node behaves like one that is cut off. So does a follower
    // until its log has a feature level at which it can serve.
    const isCutOff = isFenced || (role !== 'leader' && (this.room.isBehind || context.isBelowFloor));
    const leader = isCutOff ? null : raft.leader;
    if (before.leading === leading && before.role === role && before.leader === leader && before.term === term) return;
    this.#leadership = { leading, role, leader, term };
    context.isLeadershipReported = leading;
    if (!isCutOff) this.#cluster.electionLogger.logChange(this.#leadership);
    if (before.role === 'leader' && !isSameLeadership) this.snapshots.stopLeading();
    context.machine.leadershipChanged(this.#leadership);
  }

  /**
   * Takes a snapshot if one is due. After a start, it takes none until the state machine has applied the recovered log,
   * as far as that log is committed. An earlier snapshot would soon be replaced. In a repaired log, it could also fall
   * between a lost entry and the later entries that refer to the lost one.
   */
  #takeDueSnapshot(): void {
    const { appliedIndex, storage, settings } = this.#context;
    if (appliedIndex < Math.min(storage.recovered.lastIndex, this.#commitIndex)) return;
    this.#bytesUntilSnapshotCheck = settings.snapshotBytes / snapshotChecks;
    this.snapshots.taker.takeIfDue();
  }

  #sendMoreNextTurn(): void {
    if (this.#isSendingMore) return;
    this.#isSendingMore = true;
    this.#context.clock.atNextTurn(() => {
      this.#isSendingMore = false;
      this.#context.requestTurn();
    });
  }
}

/** Creates the Raft node from the recovered log. `run` identifies this process. */
function createRaftNode(context: DriverContext, standing: Standing | null, run: string): RaftNode {
  const { options, settings, storage, history } = context;
  const { recovered, identity } = storage;
  const hardState = standing === null ? recovered.hardState : { term: 0, votedFor: null, standing };
  const ticks = (ms: number, least: number): number => Math.max(least, Math.round(ms / settings.tickMs));
  const electionTicks = ticks(settings.electionMs, 2);
  // The first entry of a term names the leader's process: see `TermStart`.
  const mark = encodeText(run.slice(0, 16));
  return new RaftNode({
    ...settings,
    id: options.node,
    random: options.random,
    founding: foundingConfiguration(identity, options.members),
    recovered: { ...recovered, hardState },
    committedIndex: history.recoveredCommitIndex,
    checksInvariants: options.checksInvariants ?? false,
    witness: isWitness(options, storage),
    // Only founding members begin as voters.
    isNewCluster: standing === 'voter',
    electionTicks,
    ledTicks: electionTicks,
    heartbeatTicks: ticks(settings.heartbeatMs, 1),
    makeEntry: (index, term, kind, payload) => makeEntry(index, term, kind, kind === entryKind.noop ? mark : payload),
    makeConfigurationEntry,
  });
}
