import type { NodeId } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import type { SnapshotMessage, SnapshotWant } from '../peers/messages.ts';
import type { SnapshotFileReader } from '../storage/snapshot-files.ts';

/** Called at the end of a transfer. */
type OnSent = (peer: NodeId, index: number, delivered: boolean) => void;

interface Transfer {
  readonly term: number;
  /** Index of the newest snapshot when the transfer began. */
  readonly startIndex: number;
  /** Null until the snapshot's file is open. The file stays readable when a newer snapshot replaces it. */
  reader: SnapshotFileReader | null;
  /** Time of the receiver's last request, or of the last offer. */
  movedAtMs: number;
  offers: number;
}

/** Size limit of one piece. */
const pieceBytesMax = 1024 * 1024;
/**
 * The snapshot is offered again after the receiver has been silent for this long; the receiver knows where to resume.
 */
const offerAgainMs = 2000;
const offersMax = 5;

/**
 * Sends snapshots to followers that are too far behind for the log. The receiver requests piece after piece, and then
 * live records, so it sets the pace. During the transfer the log above the snapshot must stay (`heldIndex`), because
 * the receiver needs it next. Newer snapshots may be taken meanwhile.
 */
export class SnapshotSender {
  readonly #context: DriverContext;
  readonly #onSent: OnSent;
  readonly #transfers: Map<NodeId, Transfer> = new Map();

  constructor(context: DriverContext, onSent: OnSent) {
    this.#context = context;
    this.#onSent = onSent;
  }

  /** Entries above this index are still needed; null without a transfer. */
  get heldIndex(): number | null {
    let held: number | null = null;
    for (const { reader, startIndex } of this.#transfers.values()) {
      held = Math.min(held ?? Infinity, reader?.info.index ?? startIndex);
    }
    return held;
  }

  isSendingTo(peer: NodeId): boolean {
    return this.#transfers.has(peer);
  }

  /** Called when the peer is reachable again: messages in flight may be lost. */
  onReconnect(peer: NodeId): void {
    const transfer = this.#transfers.get(peer);
    if (transfer !== undefined) this.#offer(peer, transfer);
  }

  receive(message: SnapshotMessage, from: NodeId): void {
    const transfer = this.#transfers.get(from);
    if (transfer === undefined || transfer.reader?.info.index !== message.index) return;
    this.noteProgress(from);
    if (message.type === 'snapshotWant') void this.#answer(from, transfer, transfer.reader, message);
    else if (message.type === 'snapshotDone') this.#finish(from, transfer, message.installed);
  }

  /** Called when the peer requests anything: the transfer is making progress. */
  noteProgress(peer: NodeId): void {
    const transfer = this.#transfers.get(peer);
    if (transfer === undefined) return;
    transfer.movedAtMs = this.#context.clock.monotonicMs();
    transfer.offers = 0;
  }

  tick(): void {
    const now = this.#context.clock.monotonicMs();
    for (const [peer, transfer] of this.#transfers) {
      if (transfer.reader === null || now - transfer.movedAtMs < offerAgainMs) continue;
      if (transfer.offers >= offersMax) this.#finish(peer, transfer, false);
      else this.#offer(peer, transfer);
    }
  }

  /** Called when this node's leadership of a term ends. */
  stop(): void {
    for (const { reader } of this.#transfers.values()) this.#close(reader);
    this.#transfers.clear();
  }

  /**
   * Offers the newest snapshot; `term` is the leader's. A peer has one transfer at a time: a new one replaces the old
   * one.
   */
  async begin(peer: NodeId, term: number): Promise<void> {
    const { clock, storage } = this.#context;
    const startIndex = storage.snapshot?.index ?? 0;
    const transfer: Transfer = { term, startIndex, reader: null, movedAtMs: clock.monotonicMs(), offers: 0 };
    this.#close(this.#transfers.get(peer)?.reader ?? null);
    this.#transfers.set(peer, transfer);
    try {
      const reader = await storage.snapshots.openReader();
      if (this.#transfers.get(peer) !== transfer) {
        this.#close(reader);
      } else if (reader === null) {
        this.#transfers.delete(peer);
        this.#onSent(peer, 0, false);
      } else {
        transfer.reader = reader;
        this.#offer(peer, transfer);
      }
    } catch (error) {
      this.#context.fail(error);
    }
  }

  #offer(peer: NodeId, transfer: Transfer): void {
    if (transfer.reader === null) return;
    const { index, term: snapshotTerm, bytes } = transfer.reader.info;
    transfer.offers += 1;
    transfer.movedAtMs = this.#context.clock.monotonicMs();
    this.#context.send(peer, { type: 'snapshotOffer', term: transfer.term, index, snapshotTerm, bytes });
  }

  async #answer(peer: NodeId, transfer: Transfer, reader: SnapshotFileReader, want: SnapshotWant): Promise<void> {
    try {
      const bytes = await reader.read(want.offset, pieceBytesMax);
      if (this.#transfers.get(peer) !== transfer) return;
      this.#context.send(peer, { type: 'snapshotPiece', index: want.index, offset: want.offset, bytes });
    } catch (error) {
      this.#context.fail(error);
    }
  }

  #finish(peer: NodeId, transfer: Transfer, delivered: boolean): void {
    this.#transfers.delete(peer);
    this.#close(transfer.reader);
    this.#onSent(peer, transfer.reader?.info.index ?? 0, delivered);
  }

  #close(reader: SnapshotFileReader | null): void {
    // The file was only read, so an error on closing is harmless.
    reader?.close().catch(() => {});
  }
}
