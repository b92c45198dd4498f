import type { NodeId } from '@lockstep/kernel';

import type { RaftStatus } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { readStandbyFile, writeStandbyFile } from './standby-files.ts';
import type { CommitMark } from './standby-files.ts';

const markEveryMs = 250;
const storeEveryMs = 5000;
const marksMax = 512;

/** A mark, and when this node made or received it, by its monotonic clock. */
interface SeenMark extends CommitMark {
  readonly seenAtMs: number;
}

/** The marks that a standby member has not reached, oldest first. */
class OpenMarks {
  #marks: SeenMark[] = [];

  get oldest(): SeenMark | undefined {
    return this.#marks[0];
  }

  add(mark: SeenMark): void {
    // While a member is away, every second mark is dropped, so that the list stays short.
    if (this.#marks.length === marksMax) this.#marks = this.#marks.filter((_, at) => at % 2 === 0);
    this.#marks.push(mark);
  }

  /** Removes the marks up to that entry, and returns the last of them. */
  reach(index: number): SeenMark | undefined {
    const count = this.#marks.findLastIndex((mark) => mark.index <= index) + 1;
    return this.#marks.splice(0, count).at(-1);
  }
}

/**
 * Measures in time how far standby members are behind. Entries carry no time, so the leader notes its commit index
 * periodically, and sends these marks to them. A member reaches a mark when the marked entry is on its disk. A snapshot
 * that it is still receiving does not count.
 *
 * Example: the leader marks entry 100 at 12:00:00, and entry 180 at 12:00:01. A member with 150 entries has reached the
 * first mark, so a takeover would keep all that was confirmed until 12:00:00. At 12:00:04, the leader reports it as 3 s
 * behind: that is the age of the oldest mark that it has not reached.
 */
export class StandbyLag {
  /** On a standby member: it has everything that was committed until this mark; null: unknown. */
  reached: CommitMark | null = null;
  /** On a standby member: it has applied everything that was committed before its process started. */
  hasCaughtUp = false;
  readonly #context: DriverContext;
  readonly #send: (to: NodeId, mark: CommitMark) => void;
  readonly #ofMembers = new Map<NodeId, OpenMarks>();
  readonly #own = new OpenMarks();
  #firstIndex = Infinity;
  #markedAtMs = -Infinity;
  #reachedAtMs: number;
  #stored: CommitMark | null = null;
  #storedAtMs = -Infinity;
  #storing: Promise<void> = Promise.resolve();

  constructor(context: DriverContext, send: (to: NodeId, mark: CommitMark) => void) {
    this.#context = context;
    this.#send = send;
    this.#reachedAtMs = context.clock.monotonicMs();
  }

  async load(): Promise<void> {
    const { options, storage, clock } = this.#context;
    const stored = await readStandbyFile(options.disk, 'standby');
    if (stored === null || stored.index > storage.recovered.lastIndex) return;
    this.reached = this.#stored = stored;
    // The monotonic clock begins anew with each process, so the age of the stored mark is taken from the wall clock.
    this.#reachedAtMs = clock.monotonicMs() - Math.max(0, clock.wallMs() - stored.atMs);
  }

  /** See `MemberStatus.lagMs`; null: this node does not lead. */
  of(member: NodeId): number | null {
    const marks = this.#ofMembers.get(member);
    if (marks === undefined) return null;
    return marks.oldest === undefined ? 0 : Math.round(this.#context.clock.monotonicMs() - marks.oldest.seenAtMs);
  }

  /** On a standby member: the time since it last had all committed entries, or since it became a standby member. */
  get ownMs(): number {
    return Math.round(this.#context.clock.monotonicMs() - this.#reachedAtMs);
  }

  receive({ index, atMs }: CommitMark): void {
    if (this.#firstIndex === Infinity) this.#firstIndex = index;
    this.#own.add({ index, atMs, seenAtMs: this.#context.clock.monotonicMs() });
  }

  tick(status: RaftStatus, isStandby: boolean): void {
    const { members, clock } = this.#context;
    if (status.role !== 'leader' || members.standby.length === 0) this.#ofMembers.clear();
    else this.#lead(status);
    if (isStandby) this.#follow(status);
    else this.#reachedAtMs = clock.monotonicMs();
  }

  /** Resolves when the file is written. */
  async close(): Promise<void> {
    await this.#storing;
  }

  #lead({ peers, commitIndex }: RaftStatus): void {
    const { clock, members } = this.#context;
    const seenAtMs = clock.monotonicMs();
    // A mark says that no entry above its index is committed. Only a leader that hears a majority knows that.
    const isDue = seenAtMs - this.#markedAtMs >= markEveryMs && this.#context.leading;
    if (isDue) this.#markedAtMs = seenAtMs;
    for (const id of this.#ofMembers.keys()) if (!members.standby.includes(id)) this.#ofMembers.delete(id);
    for (const { id, matchIndex, alive } of peers) {
      if (!members.standby.includes(id)) continue;
      const marks = this.#ofMembers.get(id) ?? new OpenMarks();
      this.#ofMembers.set(id, marks);
      marks.reach(matchIndex);
      if (!isDue) continue;
      const mark = { index: commitIndex, atMs: Math.floor(clock.wallMs()) };
      if (commitIndex > matchIndex) marks.add({ ...mark, seenAtMs });
      if (alive) this.#send(id, mark);
    }
  }

  #follow({ persistedIndex, commitIndex, standing }: RaftStatus): void {
    const { clock, options, log, appliedIndex, storage } = this.#context;
    const { lastIndex, hardState } = storage.recovered;
    const isAdmittedSinceStart = standing === 'voter' && (lastIndex === 0 || hardState.standing !== 'voter');
    // This member counts as caught up once it has applied the entry `#firstIndex`, which usually comes with the first
    // mark from the leader. A member that has started with an empty or damaged disk may never get a mark: the leader
    // ends its abstention, and the first site is lost before the next mark is due. The member would then never count as
    // caught up, and so would not know the users who may order a takeover. The leader ends an abstention only when the
    // member has caught up, so the commit index at that moment serves instead of the mark.
    if (isAdmittedSinceStart) this.#firstIndex = Math.min(this.#firstIndex, commitIndex);
    this.hasCaughtUp ||= appliedIndex >= this.#firstIndex;
    const mark = this.#own.reach(Math.min(persistedIndex, commitIndex));
    if (mark !== undefined) {
      this.reached = { index: mark.index, atMs: mark.atMs };
      this.#reachedAtMs = mark.seenAtMs;
    }
    const { reached } = this;
    if (reached === null || reached === this.#stored || clock.monotonicMs() - this.#storedAtMs < storeEveryMs) return;
    this.#stored = reached;
    this.#storedAtMs = clock.monotonicMs();
    this.#storing = this.#storing
      .then(() => writeStandbyFile(options.disk, 'standby', reached))
      .catch((error: Error) => log.warn('standby.json was not written', { why: error.message }));
  }
}
