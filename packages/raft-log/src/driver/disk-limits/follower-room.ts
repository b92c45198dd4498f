import type { NodeId } from '@lockstep/kernel';
import type { Entry } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import type { DiskLimits } from './disk-limits.ts';

/** The time between two requests for a snapshot. */
const askAgainMs = 5000;
/** The follower resumes when this share of a segment fits besides the refused write, so that it does not flap. */
const resumeShare = 0.25;

interface Pause {
  /** The size of the write that did not fit. */
  readonly wantedBytes: number;
  /** The end of the log at that time. A snapshot beyond it may have made that write unnecessary. */
  readonly lastIndex: number;
}

/**
 * Pauses a follower while its disk still has room for a start and for compaction (ADR 0065). A paused follower drops
 * appends, as a network might, and keeps its log and its vote.
 *
 * The entries that free its space come after those that do not fit. So it asks the leader for snapshots, which tell it
 * the dead records.
 */
export class FollowerRoom {
  isPaused = false;
  readonly #context: DriverContext;
  readonly #askForSnapshot: (leader: NodeId) => void;
  /** The last measurement, and the size of the entries that it does not include. */
  #room: DiskLimits['room'] | null = null;
  #addedBytes = 0;
  #pause: Pause = { wantedBytes: 0, lastIndex: 0 };
  #askedAtMs = -Infinity;
  /** The leader's commit index in the last append that was dropped. */
  #missedIndex = 0;

  constructor(context: DriverContext, askForSnapshot: (leader: NodeId) => void) {
    this.#context = context;
    this.#askForSnapshot = askForSnapshot;
  }

  /** True while the follower is paused, and then until it has applied what it has missed. */
  get isBehind(): boolean {
    return this.isPaused || this.#context.appliedIndex < this.#missedIndex;
  }

  /** Whether the follower may take the append. If so, its entries count as written. */
  admit({ entries, commitIndex }: { readonly entries: readonly Entry[]; readonly commitIndex: number }): boolean {
    if (this.isPaused) this.#missedIndex = commitIndex;
    if (this.isPaused) return false;
    const { diskLimits, storage } = this.#context;
    const { room } = diskLimits;
    if (room.followBytes === Infinity || entries.length === 0) return true;
    if (room !== this.#room) {
      this.#room = room;
      this.#addedBytes = storage.unwrittenBytes;
    }
    let bytes = 0;
    for (const { record } of entries) bytes += record.length;
    if (this.#addedBytes + bytes > room.followBytes) {
      this.pause(bytes);
      return false;
    }
    this.#addedBytes += bytes;
    // A fast leader fills a small disk between two regular checks, while compaction may empty it just as fast.
    if (this.#addedBytes > room.followBytes / 4) void diskLimits.refreshRoom();
    return true;
  }

  /** Called when a write of this size does not fit. */
  pause(wantedBytes: number): void {
    const { log, storage } = this.#context;
    if (!this.isPaused)
      log.error('the disk is full: this node stores no further entries, and serves no clients, until the messages fit');
    this.isPaused = true;
    this.#pause = { wantedBytes, lastIndex: storage.lastIndex };
    this.#context.requestTurn();
  }

  /** Called periodically while the follower is paused. */
  tick(): void {
    const { diskLimits, settings, storage, clock, log } = this.#context;
    const { role, leader } = this.#context.raft!;
    const wantedBytes = storage.lastIndex > this.#pause.lastIndex ? 0 : this.#pause.wantedBytes;
    if (role === 'leader') {
      this.isPaused = false;
    } else if (diskLimits.room.followBytes >= wantedBytes + resumeShare * settings.segmentBytes) {
      this.isPaused = false;
      log.info('the disk has room again: this node follows the master');
    } else if (leader !== null && clock.monotonicMs() - this.#askedAtMs >= askAgainMs) {
      this.#askedAtMs = clock.monotonicMs();
      this.#askForSnapshot(leader);
    }
  }
}
