import { DiskError, isOutOfSpace } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { StoreMaintenance } from '../compaction/store-maintenance.ts';
import type { DriverContext } from '../context.ts';
import type { FollowerRoom } from '../disk-limits/follower-room.ts';
import { LiveSet } from '../live-set.ts';
import type { SnapshotMessage, SnapshotOffer, SnapshotPiece } from '../peers/messages.ts';
import type { RecordFetcher } from '../records/record-fetcher.ts';
import { findMissingRecords } from '../records/record-requests.ts';
import type { DownloadResult } from '../records/record-requests.ts';
import type { SnapshotReceiver } from '../storage/snapshot-files.ts';
import type { SnapshotRestore, StateMachine } from '../types.ts';

/** A complete and verified snapshot, with the live records that its state refers to. */
export interface DownloadedSnapshot extends DownloadResult {
  readonly receiver: SnapshotReceiver;
  readonly from: NodeId;
  /** Term of the leader that offered it. */
  readonly term: number;
  /** Contains the complete state; only `finish` remains to be called. */
  readonly restore: SnapshotRestore;
  readonly live: LiveSet;
}

/** A snapshot that is being received. */
interface Incoming {
  from: NodeId;
  offer: SnapshotOffer;
  readonly receiver: SnapshotReceiver;
  /** The file is complete, and the live records are being fetched. */
  hasFile: boolean;
  /** The records that the snapshot no longer lists are deleted, or are being deleted. */
  hasMadeRoom: boolean;
}

/** After a snapshot did not fit, offers get no reply for this long. The leader repeats them for ten seconds. */
const fullDiskPauseMs = 5000;

/**
 * Receives a snapshot: first its file, piece by piece, then the live records that this node lacks. Until both are
 * complete, this node's own state is unchanged, so it keeps its vote. An interrupted transfer resumes when the same
 * member offers the same snapshot again; when another snapshot replaces it, the records received so far are still used.
 * If the disk has no room for the new records, the old ones that the snapshot no longer lists are deleted first.
 */
export class SnapshotDownload {
  readonly #context: DriverContext;
  readonly #fetcher: RecordFetcher;
  readonly #maintenance: Pick<StoreMaintenance, 'makeRoomFor'>;
  readonly #room: Pick<FollowerRoom, 'pause'>;
  readonly #onArrived: (snapshot: DownloadedSnapshot) => void;
  #incoming: Incoming | null = null;
  /** A write or an installation is in progress: messages that arrive meanwhile are repetitions, or will be repeated. */
  #isBusy = false;
  /** The last snapshot that only a newer program can read; further offers of it are ignored. */
  #unreadable: Pick<Incoming, 'from' | 'offer'> | null = null;
  #ignoresOffersUntilMs = -Infinity;

  /** `onArrived` gets each complete snapshot. It then owns the receiver, and must call `concluded` at the end. */
  constructor(
    context: DriverContext,
    fetcher: RecordFetcher,
    maintenance: Pick<StoreMaintenance, 'makeRoomFor'>,
    room: Pick<FollowerRoom, 'pause'>,
    onArrived: (snapshot: DownloadedSnapshot) => void,
  ) {
    this.#context = context;
    this.#fetcher = fetcher;
    this.#maintenance = maintenance;
    this.#room = room;
    this.#onArrived = onArrived;
  }

  receive(message: SnapshotMessage, from: NodeId): void {
    if (message.type === 'snapshotOffer') this.#handleOffer(message, from);
    else if (message.type === 'snapshotPiece' && !this.#isBusy)
      void this.#runExclusively(() => this.#receivePiece(message, from));
  }

  tick(): void {
    const incoming = this.#incoming;
    // The download is abandoned if this node has applied the snapshot's entries meanwhile, for example because another
    // leader has sent them.
    if (incoming === null || this.#isBusy || incoming.receiver.index > this.#context.appliedIndex) return;
    void this.#runExclusively(() => this.#abandon());
  }

  /** Called when the snapshot is installed, or was not needed. */
  concluded(snapshot: DownloadedSnapshot): void {
    this.#isBusy = false;
    this.#incoming = null;
    this.#context.send(snapshot.from, { type: 'snapshotDone', index: snapshot.receiver.index, installed: true });
  }

  #handleOffer(offer: SnapshotOffer, from: NodeId): void {
    // An offer of the unreadable snapshot gets no reply. After a refusal the leader would soon offer the snapshot
    // again, whereas without a reply it waits for `offerAgainMs`.
    if (this.#unreadable !== null && isSame(this.#unreadable, offer, from)) return;
    if (this.#context.clock.monotonicMs() < this.#ignoresOffersUntilMs) return;
    const current = this.#incoming;
    const same = current !== null && isSame(current, offer, from);
    if (this.#isBusy) {
      // Without this reply, the leader would abort the transfer.
      if (same) this.#context.send(from, { type: 'snapshotWorking', index: offer.index });
    } else if (offer.index <= this.#context.appliedIndex) {
      // The snapshot is installed already, or its content has arrived as entries.
      this.#context.send(from, { type: 'snapshotDone', index: offer.index, installed: true });
    } else if (!same) {
      void this.#runExclusively(() => this.#begin(offer, from));
    } else {
      current.offer = offer;
      if (current.hasFile) this.#context.send(from, { type: 'snapshotWorking', index: offer.index });
      else this.#context.send(from, { type: 'snapshotWant', index: offer.index, offset: current.receiver.offset });
    }
  }

  async #runExclusively(work: () => Promise<void>): Promise<void> {
    if (this.#context.isStopped) return;
    this.#isBusy = true;
    try {
      await work();
      this.#isBusy = false;
    } catch (error) {
      if (isOutOfSpace(error)) await this.#handleFullDisk();
      else this.#context.fail(error);
    }
  }

  async #begin(offer: SnapshotOffer, from: NodeId): Promise<void> {
    const current = this.#incoming;
    if (current !== null && current.offer.term > offer.term) return;
    await this.#abandon();
    const receiver = await this.#context.storage.snapshots.receive(offer.index, offer.snapshotTerm, offer.bytes);
    const there = receiver.offset > 0 ? `, of which ${receiver.offset} have already arrived` : '';
    this.#context.log.info(
      `too far behind for the log: receiving a snapshot of ${offer.bytes} bytes (up to entry ${offer.index}) from node ${from}${there}`,
    );
    this.#incoming = { from, offer, receiver, hasFile: false, hasMadeRoom: false };
    if (await this.#refuseUnreadable(this.#incoming)) return;
    this.#context.send(from, { type: 'snapshotWant', index: offer.index, offset: receiver.offset });
  }

  /** True: only a newer program can read the snapshot, and its received part has been deleted. */
  async #refuseUnreadable({ from, offer, receiver }: Incoming): Promise<boolean> {
    const unknown = await receiver.unknownFormat(this.#context.machine.formats ?? null);
    if (unknown === null) return false;
    this.#context.log.error(
      `the snapshot from node ${from} holds ${unknown}: this node needs a newer program, and has stored nothing`,
    );
    this.#unreadable = { from, offer };
    await this.#abandon();
    this.#context.send(from, { type: 'snapshotDone', index: offer.index, installed: false });
    return true;
  }

  async #abandon(): Promise<void> {
    const current = this.#incoming;
    this.#incoming = null;
    this.#fetcher.abandonDownload();
    await current?.receiver.discard();
  }

  async #receivePiece(piece: SnapshotPiece, from: NodeId): Promise<void> {
    const incoming = this.#incoming;
    if (incoming === null || incoming.from !== from || incoming.offer.index !== piece.index) return;
    const { receiver } = incoming;
    if (piece.offset !== receiver.offset || incoming.hasFile) return;
    if (piece.bytes.length > 0) {
      await receiver.write(piece.bytes);
      if (piece.offset === 0 && (await this.#refuseUnreadable(incoming))) return;
      this.#context.send(from, { type: 'snapshotWant', index: piece.index, offset: receiver.offset });
      return;
    }
    const state = await readDownloadedSnapshot(receiver, this.#context.machine);
    if (typeof state === 'string') {
      this.#context.log.warn(`the snapshot from node ${from} is damaged; requesting it again: ${state}`);
      await this.#abandon();
      this.#context.send(from, { type: 'snapshotDone', index: piece.index, installed: false });
      return;
    }
    incoming.hasFile = true;
    this.#context.send(from, { type: 'snapshotWorking', index: piece.index });
    this.#fetchRecords(incoming, state).catch((error: unknown) => this.#runExclusively(() => Promise.reject(error)));
  }

  /** Fetches the records that the snapshot's state refers to and this node lacks. */
  async #fetchRecords(incoming: Incoming, { restore, live }: DownloadedState): Promise<void> {
    const context = this.#context;
    const { log, clock } = context;
    const { receiver, from } = incoming;
    const missing = await findMissingRecords(context, live);
    if (this.#incoming !== incoming) return;
    if (missing.size > 0) {
      log.info(`received the snapshot's state; fetching ${missing.size} of its ${live.size} live records`);
    }
    const startedMs = clock.monotonicMs();
    const result = await this.#downloadRecords(incoming, missing, live);
    if (context.isStopped || this.#incoming !== incoming) return;
    const { records, bytes, lacking } = result;
    if (records > 0) {
      const seconds = Math.max(0.001, (clock.monotonicMs() - startedMs) / 1000);
      log.info(`fetched ${records} live records: ${bytes} bytes, ${(bytes / seconds / 1e6).toFixed(1)} MB/s`);
    }
    if (lacking.length > 0) {
      log.error(
        `${lacking.length} live records are damaged on all reachable members; the first is entry ${lacking[0]!}`,
      );
    }
    // The download stays busy until the snapshot's new owner calls `concluded`.
    this.#isBusy = true;
    this.#onArrived({ receiver, from, term: incoming.offer.term, restore, live, ...result });
  }

  async #downloadRecords(incoming: Incoming, missing: LiveSet, live: LiveSet): Promise<DownloadResult> {
    const { storage, settings } = this.#context;
    const makeRoom = (bytes: number): Promise<void> => this.#makeRoom(incoming, live, bytes, 0);
    try {
      const result = await this.#fetcher.download(missing, live, incoming.from, makeRoom);
      // The installation copies these records, and then deletes the log. So it may borrow the room for compaction.
      const keptBytes = storage.countKeptBytes({ committedIndex: this.#context.appliedIndex, live });
      if (keptBytes > 0) await this.#makeRoom(incoming, live, keptBytes, settings.segmentBytes);
      return result;
    } catch (error) {
      // A quota, or a disk of unknown size, shows only now that it is full. The next attempt finds more room.
      if (isOutOfSpace(error) && !incoming.hasMadeRoom) void this.#deleteUnlisted(incoming, live);
      throw error;
    }
  }

  /** @throws DiskError if the write would take more than `borrowedBytes` of the room that a follower keeps */
  async #makeRoom(incoming: Incoming, live: LiveSet, bytes: number, borrowedBytes: number): Promise<void> {
    const { diskLimits } = this.#context;
    if (await diskLimits.hasRoomFor(bytes)) return;
    if (!incoming.hasMadeRoom) await this.#deleteUnlisted(incoming, live);
    await diskLimits.refreshRoom();
    if (bytes - borrowedBytes <= diskLimits.room.followBytes) return;
    this.#room.pause(bytes);
    throw new DiskError('ENOSPC', 'write', 'records');
  }

  async #deleteUnlisted(incoming: Incoming, live: LiveSet): Promise<void> {
    const { raft, appliedIndex, storage, log } = this.#context;
    const { index, term } = incoming.receiver;
    incoming.hasMadeRoom = true;
    // Terms never fall within a log, so such a snapshot contradicts this node's history. Its installation says so.
    if (term < (raft?.termAt(appliedIndex) ?? 0) || storage.records.files.length === 0) return;
    log.info(`disk space is short: deleting the records that the snapshot of entry ${index} no longer lists`);
    await this.#maintenance.makeRoomFor({ index, live: live.freeze() });
  }

  /** The disk is full; the leader tries again later. */
  async #handleFullDisk(): Promise<void> {
    const current = this.#incoming;
    this.#context.log.warn('not enough disk space for the snapshot from the leader');
    this.#ignoresOffersUntilMs = this.#context.clock.monotonicMs() + fullDiskPauseMs;
    try {
      await this.#abandon();
      this.#isBusy = false;
      if (current === null) return;
      this.#context.send(current.from, { type: 'snapshotDone', index: current.offer.index, installed: false });
    } catch (error) {
      this.#context.fail(error);
    }
  }
}

function isSame({ from, offer }: Pick<Incoming, 'from' | 'offer'>, other: SnapshotOffer, otherFrom: NodeId): boolean {
  return (
    from === otherFrom &&
    offer.index === other.index &&
    offer.snapshotTerm === other.snapshotTerm &&
    offer.bytes === other.bytes
  );
}

type DownloadedState = Pick<DownloadedSnapshot, 'restore' | 'live'>;

/**
 * Verifies a received snapshot file and passes its state to a restore that is not finished yet. Resolves with the
 * problem when the file is damaged.
 */
async function readDownloadedSnapshot(
  receiver: SnapshotReceiver,
  machine: StateMachine,
): Promise<DownloadedState | string> {
  const live = new LiveSet();
  let last = 0;
  const restore = machine.restore((position) => {
    live.retain(position);
    last = Math.max(last, position);
  });
  const damage = await receiver.finish((chunk) => restore.write(chunk));
  if (damage !== null) return damage;
  return last <= receiver.index ? { restore, live } : `it refers to entry ${last}, which is not in it`;
}
