import { assert } from '@lockstep/kernel';
import type { LogPosition, NodeId } from '@lockstep/kernel';
import type { HardState, Installation, RaftNode } from '../../node/index.ts';
import { StoreMaintenance } from '../compaction/store-maintenance.ts';
import type { DriverContext } from '../context.ts';
import type { FollowerRoom } from '../disk-limits/follower-room.ts';
import { LiveSet } from '../live-set.ts';
import { isWitness } from '../membership/founding-configuration.ts';
import type { RecordsMessage, SnapshotMessage } from '../peers/messages.ts';
import { readPayloads } from '../records/payload-reader.ts';
import type { PayloadRead } from '../records/payload-reader.ts';
import { RecordFetcher } from '../records/record-fetcher.ts';
import { RecordServer } from '../records/record-server.ts';
import { LogRetention } from './log-retention.ts';
import { SnapshotDownload } from './snapshot-download.ts';
import type { DownloadedSnapshot } from './snapshot-download.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import { SnapshotTaker } from './snapshot-taker.ts';

/**
 * Owns everything below the log: it takes, sends, receives and installs snapshots, and has the live records exchanged
 * with other members, compacted and scrubbed.
 */
export class Snapshots {
  readonly taker: SnapshotTaker;
  readonly isWitness: boolean;
  /** A complete snapshot from a leader. The Raft node decides in this turn whether to install it. */
  received: DownloadedSnapshot | null = null;
  /**
   * A witness is installing a shape, and the loop must take no batch from the Raft node meanwhile. The entries of the
   * next batch continue after the shape, which the storage does not know until the shape's file is written. And the
   * next batch might ask for another installation.
   */
  isInstallingShape = false;
  readonly #context: DriverContext;
  readonly #raft: RaftNode;
  readonly #fetcher: RecordFetcher;
  readonly #server: RecordServer;
  readonly #sender: SnapshotSender;
  readonly #retention: LogRetention;
  readonly #download: SnapshotDownload;
  readonly #maintenance: StoreMaintenance;
  /** This node has begun to send a snapshot, and may still keep old segments of the log for the receiver. */
  #hasSent = false;
  #wasLogHeld = false;
  /** The search for missing records begins when this entry is applied; Infinity: it has begun. */
  #recoveryIndex: number;

  constructor(context: DriverContext, raft: RaftNode, room: Pick<FollowerRoom, 'pause'>) {
    const { options, clock, storage, members } = context;
    const repair = (positions: readonly number[]): Promise<unknown> => this.readPayloads(positions);
    this.#context = context;
    this.#raft = raft;
    this.isWitness = isWitness(options, storage);
    this.#fetcher = new RecordFetcher(context);
    this.#server = new RecordServer(context, this.isWitness, (positions) => void repair(positions));
    this.#sender = new SnapshotSender(context, (peer, index, delivered) => this.#onSent(peer, index, delivered));
    this.#retention = new LogRetention({
      clock,
      matchIndex: (peer) => raft.status.peers.find(({ id }) => id === peer)?.matchIndex ?? null,
      snapshotIndex: () => storage.snapshot?.index ?? 0,
    });
    this.taker = new SnapshotTaker(context, raft, this.isWitness, () => {
      this.#maintenance.wake();
      this.#reportSnapshot();
    });
    this.#maintenance = new StoreMaintenance(context, () => this.taker.kept, repair);
    this.#download = new SnapshotDownload(context, this.#fetcher, this.#maintenance, room, (one) =>
      this.#onArrived(one),
    );
    storage.setLogRetention(() => this.#heldIndex);
    this.#maintenance.start();
    // A node without other members applies its whole log before it searches for missing records. After a repair, the
    // last entries remove the messages whose records the node lacks, and these records must not be reported as missing.
    this.#recoveryIndex = members.peers.size === 0 ? storage.recovered.lastIndex : 0;
    this.#recoverIfDue();
  }

  /** See `ReplicatedLog.readPayloads`. Reading a damaged record repairs it. */
  readPayloads(positions: readonly number[]): Promise<readonly PayloadRead[]> {
    return readPayloads(this.#context, this.#fetcher, positions);
  }

  /** Sends the newest snapshot to a follower. */
  send(peer: NodeId): void {
    this.#hasSent = true;
    void this.#sender.begin(peer, this.#raft.term);
  }

  /** Sends a recent snapshot to a follower that has no room for the log, if the snapshot is beyond `lastIndex`. */
  async sendFresh(peer: NodeId, lastIndex: number): Promise<void> {
    const context = this.#context;
    if (this.isWitness || !context.leading || !context.members.peers.has(peer)) return;
    await this.taker.takeIfUseful();
    const isAhead = (context.storage.snapshot?.index ?? 0) > lastIndex;
    if (context.leading && isAhead && !this.#sender.isSendingTo(peer)) this.send(peer);
  }

  receive(message: SnapshotMessage | RecordsMessage, from: NodeId): void {
    switch (message.type) {
      case 'snapshotOffer':
      case 'snapshotPiece':
        this.#download.receive(message, from);
        break;
      case 'records':
        this.#fetcher.receive(message, from);
        break;
      case 'recordsWant':
        this.#sender.noteProgress(from);
        this.#server.receive(message, from);
        break;
      case 'snapshotWant':
      case 'snapshotWorking':
      case 'snapshotDone':
        this.#sender.receive(message, from);
    }
  }

  /** See `RaftBatch.install`. No entry may be applied until this resolves. */
  async install({ index, term, configuration }: Installation, hardState: HardState | null): Promise<void> {
    const context = this.#context;
    const { storage } = context;
    const { received } = this;
    this.received = null;
    const hasArrived = received === null ? this.isWitness : received.receiver.index === index;
    assert(hasArrived, `no snapshot of entry ${index} has arrived to be installed`);
    assert(index > context.appliedIndex, 'an installed snapshot is ahead of the state');
    // A witness installs only a snapshot's shape: index, term and configuration.
    this.isInstallingShape = received === null;
    const receiver = received?.receiver ?? (await storage.snapshots.create(index, term, configuration));
    if (context.isStopped) return;
    const live = received?.live ?? new LiveSet();
    const committedIndex = received === null ? 0 : context.appliedIndex;
    await storage.installSnapshot(receiver, hardState, { committedIndex, live });
    if (context.isStopped) return;
    received?.restore.finish(index as LogPosition);
    context.appliedIndex = index;
    context.live = live;
    this.isInstallingShape = false;
    if (received === null) return;
    this.taker.installed();
    this.#maintenance.wake();
    context.log.info(`installed the snapshot from node ${received.from}: the state is that of entry ${index}`);
    this.#download.concluded(received);
    this.#server.completeAt = received.completeAt;
    // The download could not get these records. A member that was unreachable then may have them, so a repair begins.
    if (received.lacking.length > 0) void this.readPayloads(received.lacking);
  }

  /** Called when the Raft node has not taken the `received` snapshot. */
  discardReceived(): void {
    const received = this.received!;
    this.received = null;
    received.receiver.discard().then(() => this.#download.concluded(received), this.#context.fail);
  }

  /** Messages reach the peer from now on; earlier ones may be lost. */
  onReconnect(peer: NodeId): void {
    this.#sender.onReconnect(peer);
    this.#server.dropRequests(peer);
    this.#fetcher.onReconnect(peer);
  }

  /** Called periodically. */
  tick(): void {
    if (this.#hasSent) this.#tickSending();
    this.#download.tick();
    this.#fetcher.tick();
    this.#recoverIfDue();
  }

  /** Ends the transfers that this node makes as a leader, when its leadership of a term ends. */
  stopLeading(): void {
    this.#sender.stop();
    this.#retention.stop();
  }

  /** Resolves when the background work on the disk has ended. */
  stop(): Promise<void> {
    this.stopLeading();
    this.#server.stop();
    return this.#maintenance.stop();
  }

  #recoverIfDue(): void {
    if (this.#context.appliedIndex < this.#recoveryIndex) return;
    this.#recoveryIndex = Infinity;
    void this.#fetcher.recover();
  }

  #onArrived(snapshot: DownloadedSnapshot): void {
    this.received = snapshot;
    const { receiver, from, term } = snapshot;
    const { index, term: snapshotTerm, configuration } = receiver;
    this.#context.input({ type: 'snapshotReceived', from, term, index, snapshotTerm, configuration });
  }

  #onSent(peer: NodeId, index: number, delivered: boolean): void {
    if (delivered) this.#retention.begin(peer, index);
    else this.taker.checkNewest();
    this.#context.input({ type: 'snapshotSent', peer, index, delivered });
  }

  /**
   * Followers that are receiving, or have just received, a snapshot still need the log entries above this index; null:
   * none does. On a nearly full disk the log is not kept for them: they can get another snapshot.
   */
  get #heldIndex(): number | null {
    const index = Math.min(this.#sender.heldIndex ?? Infinity, this.#retention.index ?? Infinity);
    const { pressure } = this.#context.diskLimits.state;
    // At the disk's soft limit, producers are slowed. That must not happen for the sake of a standby member. So in a
    // cluster with standby members, the log is no longer kept for followers from the soft limit on.
    const isShort = pressure === 'hard' || (pressure !== 'none' && this.#context.members.standby.length > 0);
    return index === Infinity || isShort ? null : index;
  }

  #tickSending(): void {
    this.#sender.tick();
    this.#retention.tick();
    this.#reportSnapshot();
    if (this.#heldIndex !== null) this.#wasLogHeld = true;
    if (this.#heldIndex !== null || this.taker.isTaking) return;
    this.#hasSent = this.#sender.heldIndex !== null || this.#retention.index !== null;
    if (!this.#wasLogHeld) return;
    this.#wasLogHeld = false;
    // The next snapshot would remove the kept segments too, but may be a long time away.
    const { index, live } = this.taker.kept;
    this.#context.storage.retireSegments(index, live).then(() => this.#maintenance.wake(), this.#context.fail);
  }

  /**
   * Reports the newest snapshot to the Raft node, which then forgets all entries that the previous snapshot covers. The
   * report waits while a follower is receiving the previous snapshot or an older one, because that follower continues
   * with the entry right after its snapshot.
   */
  #reportSnapshot(): void {
    const index = this.#context.storage.snapshot?.index ?? 0;
    const reported = this.#raft.snapshotIndex;
    if (this.taker.isTaking || index <= reported || reported >= (this.#heldIndex ?? Infinity)) return;
    this.#context.input({ type: 'snapshotTaken', index });
  }
}
