import { assert } from '@lockstep/kernel';
import type { Timer } from '@lockstep/kernel';
import { Lock } from '@rocicorp/lock';
import type { DurableWrite, Entry, HardState } from '../../node/index.ts';
import type { StorageOptions } from '../storage-types.ts';
import type { HardStateFile } from './hard-state-file.ts';
import type { Journal } from './journal.ts';
import type { UnwrittenEntries } from './unwritten-entries.ts';

const syncIntervalMs = 1000;

type GroupWriterOptions = Pick<StorageOptions, 'fsync' | 'clock' | 'checksInvariants'>;

interface WriteGroup {
  /** The newest one of its writes. */
  hardState: HardState | null;
  readonly entries: Entry[];
  readonly callbacks: (() => void)[];
}

/**
 * Group commit: writes that arrive while a group is being written form the next group, which takes the lock once and is
 * synced as the option `fsync` says. Tasks run between groups, in the order in which they were queued. After the first
 * failure nothing runs any more.
 */
export class GroupWriter {
  readonly #options: GroupWriterOptions;
  readonly #hardState: HardStateFile;
  readonly #journal: Journal;
  readonly #unwritten: UnwrittenEntries;
  readonly #lock = new Lock();
  /** The last group in the queue, while it accepts writes. */
  #openGroup: WriteGroup | null = null;
  #syncTimer: Timer | null = null;
  #failure: Error | null = null;
  #failureListener: (error: Error) => void = () => {};

  constructor(options: GroupWriterOptions, hardState: HardStateFile, journal: Journal, unwritten: UnwrittenEntries) {
    this.#options = options;
    this.#hardState = hardState;
    this.#journal = journal;
    this.#unwritten = unwritten;
  }

  add({ hardState, entries }: DurableWrite, done: () => void): void {
    const open = this.#openGroup;
    if (open === null) {
      this.#openGroup = { hardState, entries: entries.slice(), callbacks: [done] };
      void this.#write(this.#openGroup);
      return;
    }
    open.hardState = hardState ?? open.hardState;
    for (const entry of entries) open.entries.push(entry);
    open.callbacks.push(done);
  }

  async #write(group: WriteGroup): Promise<void> {
    const release = await this.#lock.lock();
    if (this.#openGroup === group) this.#openGroup = null;
    const { hardState, entries, callbacks } = group;
    try {
      if (this.#failure !== null) return;
      if (this.#options.checksInvariants === true) checkHardState(this.#hardState.state, hardState);
      // Write the term first: after a crash the log must not hold an entry of a term that the hard state does not know.
      if (hardState !== null) await this.#hardState.write(hardState);
      if (entries.length > 0) {
        const isSynced = this.#options.fsync === 'always';
        await this.#journal.append(entries, isSynced);
        if (isSynced) await this.#journal.sync();
        else if (this.#options.fsync === 'interval') this.#syncLater();
        const { active, lastIndex } = this.#journal.index;
        assert(lastIndex === entries.at(-1)!.index, 'the journal ends with the last entry written');
        assert(!isSynced || active.syncedTo === active.end, 'entries are on disk before they are reported');
        this.#unwritten.markWritten(entries);
        if (this.#options.checksInvariants === true) this.#journal.index.checkInvariants();
      }
      for (const done of callbacks) done();
    } catch (error) {
      this.fail(error);
    } finally {
      release();
    }
  }

  /** Rejects with the task's error, after which all other calls reject. */
  runTask(task: () => Promise<void>): Promise<void> {
    this.#openGroup = null;
    return this.#lock.withLock(async () => {
      if (this.#failure !== null) throw new Error('the storage has already failed');
      try {
        await task();
      } catch (error) {
        this.fail(error);
        throw error;
      }
    });
  }

  /** Cancels the sync that `fsync: interval` has scheduled. */
  stop(): void {
    this.#syncTimer?.cancel();
  }

  #syncLater(): void {
    this.#syncTimer ??= this.#options.clock.setTimer(syncIntervalMs, () => {
      this.#syncTimer = null;
      // `runTask` has reported the error.
      this.runTask(() => this.#journal.sync()).catch(() => {});
    });
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** The listener is called once, with the first failure. */
  onFailure(listener: (error: Error) => void): void {
    this.#failureListener = listener;
    if (this.#failure !== null) listener(this.#failure);
  }

  fail(error: unknown): void {
    if (this.#failure !== null) return;
    this.#failure = error instanceof Error ? error : new Error('the storage failed', { cause: error });
    this.stop();
    this.#failureListener(this.#failure);
  }
}

/** `next` null: it does not change. */
function checkHardState(stored: HardState, next: HardState | null): void {
  if (next === null) return;
  assert(next.term >= stored.term, 'the term on disk never falls');
  assert(next.term > stored.term || (stored.votedFor ?? next.votedFor) === next.votedFor, 'one vote per term on disk');
}
