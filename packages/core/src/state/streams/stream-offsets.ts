import { fromCopy, fromRepair } from '../../model/commands/streams.ts';

/** From a position of the log on, offsets are higher than all that another history of the broker has handed out. */
export interface OffsetJump {
  /** The `origin` of that history, `fromCopy` or `fromRepair`; empty: it is unknown. */
  readonly from: string;
  readonly position: number;
  /** What later offsets add to their positions. */
  readonly base: number;
}

/**
 * A part of the log that begins when a newly started process becomes master. That process may have started from an
 * older copy of the disk, so readers may have seen other messages at the same positions.
 */
export interface OffsetHistory {
  /** Random. */
  readonly origin: string;
  readonly position: number;
  /**
   * True if a node has run both before and after `position`. Nothing was undone then, and the offsets of that node's
   * readers, which still have an earlier origin, stay valid.
   */
  readonly isJoined: boolean;
}

/** The number of histories that the state keeps. It is part of the format: all replicas must agree. */
const historiesMax = 1000;

/** Where a reader continues. `isCertain` false: its offset may also belong to another history. */
export interface ResumePoint {
  readonly position: number;
  readonly isCertain: boolean;
}

/**
 * Translates between positions of the log and the offsets that readers see. They are equal until the broker is restored
 * from a backup or a copy of its data. A message never changes its offset. Part of the replicated state.
 */
export class StreamOffsets {
  /** Tells this broker from others, and from one that is set up in its place. Empty below feature level 6. */
  origin = '';
  /** Ordered by position. Only an operator adds one. */
  readonly jumps: OffsetJump[] = [];

  /**
   * The histories after the first one, which `origin` names, ordered by position. Immutable, so snapshots can share it.
   */
  histories: readonly OffsetHistory[] = [];

  /** The origin that readers get with their offsets. */
  get currentOrigin(): string {
    return this.histories.at(-1)?.origin ?? this.origin;
  }

  /**
   * The origin that an export names. A data directory that an offline import has filled has no origin until a master
   * starts on it. It holds only imported messages, so its export names the broker from which they came.
   */
  get exportedOrigin(): string {
    return this.origin || (this.jumps.findLast(({ from }) => from !== fromRepair)?.from ?? '');
  }

  offsetOf(position: number): number {
    if (this.jumps.length === 0) return position;
    return position + (this.jumps.findLast((jump) => jump.position < position)?.base ?? 0);
  }

  /** Null: the offset is not of this broker. `origin`: the one that the reader has seen with it. */
  resumeAt(offset: number, origin: string | undefined): ResumePoint | null {
    const end = origin === undefined ? Infinity : this.#endOf(origin);
    const point = end === null ? null : this.#locate(offset, origin !== undefined);
    // The reader has had messages that this broker lacks, and whose positions it has used again.
    return point !== null && point.position > end! ? { position: end!, isCertain: false } : point;
  }

  beginHistory(origin: string, position: number): void {
    this.histories = [...this.histories, { origin, position, isJoined: false }].slice(-historiesMax);
  }

  /** Joins the histories that begin after `position`, because a node has run without a break since then. */
  joinHistoriesAfter(position: number): void {
    this.histories = this.histories.map((one) => (one.position > position ? { ...one, isJoined: true } : one));
  }

  /** Returns the position that no reader with this origin can have passed; null: the origin is unknown. */
  #endOf(origin: string): number | null {
    const { histories } = this;
    const index = histories.findLastIndex((one) => one.origin === origin);
    if (index === -1 && (origin !== this.origin || histories.length === historiesMax)) return null;
    return histories.find(({ isJoined }, i) => i > index && !isJoined)?.position ?? Infinity;
  }

  #locate(offset: number, hasOrigin: boolean): ResumePoint | null {
    const index = this.jumps.findLastIndex(({ position, base }) => position + base < offset);
    const position = offset - (this.jumps[index]?.base ?? 0);
    const later = this.jumps.slice(index + 1);
    // Whether an offset from before this jump is known to be of this broker's history. If the broker was restored from
    // a copy of its own data, it has the same history up to the jump, and a hole behind it.
    const isSameHistory = ({ from }: OffsetJump): boolean => from === fromCopy || (from !== fromRepair && hasOrigin);
    const isCertain = later.every(isSameHistory);
    if (position <= (later[0]?.position ?? Infinity)) return { position, isCertain };
    return later[0]!.from === fromCopy ? { position: later[0]!.position + 1, isCertain } : null;
  }

  /** True if offsets of the broker with the origin `from` could still be mistaken for offsets of this broker. */
  needsJump(from: string): boolean {
    return !this.isOwn(from) && !this.jumps.some((jump) => jump.from === from);
  }

  isOwn(origin: string): boolean {
    return origin !== '' && origin === this.origin;
  }

  /** The offsets after that position exceed `unused`. */
  jump(from: string, position: number, unused: number): void {
    this.jumps.push({ from, position, base: Math.max(this.jumps.at(-1)?.base ?? 0, unused - position) });
  }

  /**
   * The log skips the positions from `last` to `position`. The base falls by as much as `unused` allows: otherwise the
   * offsets would run ahead of the clock, and those of a later restore would be lower.
   */
  skip(last: number, position: number, unused: number): void {
    if (unused <= this.offsetOf(last)) this.jump(fromCopy, position, unused);
    else this.jumps.push({ from: fromCopy, position, base: Math.max(0, unused - position) });
  }
}
