import { fromCopy, fromRepair } from '../../model/commands/streams.ts';

/**
 * A jump of the offsets after a restore, a repair or an import. Behind `position`, offsets are higher than all those
 * that readers may have got from the broker whose data this one continues.
 */
export interface OffsetJump {
  /** The `origin` of that earlier broker, `fromCopy` or `fromRepair`; empty: it is unknown. */
  readonly from: string;
  readonly position: number;
  /** The offset of a message behind `position` is the message's position plus this number. */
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
  /** Ordered by position. Only an operator's action, such as a restore, adds a jump. */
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

  /**
   * Returns where a reader continues that asks for `offset`; null: the offset is not of this broker. `origin`: the
   * origin that the reader has got together with the offset.
   */
  resumeAt(offset: number, origin: string | undefined): ResumePoint | null {
    const end = origin === undefined ? Infinity : this.#endOf(origin);
    const point = end === null ? null : this.#locate(offset, origin !== undefined);
    // The offset lies beyond the end of the reader's history, as after a start from an older copy of the disk. The
    // reader has then had messages that this broker lacks, and the broker has used their positions again.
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

  /** Makes the offsets behind `position` exceed `unused`, an offset that no broker has handed out yet. */
  jump(from: string, position: number, unused: number): void {
    this.jumps.push({ from, position, base: Math.max(this.jumps.at(-1)?.base ?? 0, unused - position) });
  }

  /**
   * A restore or a repair makes the log skip from `last` to `position`. The offsets behind `position` must exceed
   * `unused`, which is derived from the present date (`unusedOffsetAt`).
   *
   * If the base stayed as it is, the skip would raise the offsets too, perhaps far beyond `unused`. A later restore
   * would then continue at lower offsets than readers have seen. So the base falls, unless the offsets have reached
   * `unused` already. For example, the base is 1,000, the log skips from 50 to 900, and `unused` is 1,200. The base
   * becomes 300, so position 901 gets the offset 1,201 and not 1,901.
   */
  skip(last: number, position: number, unused: number): void {
    if (unused <= this.offsetOf(last)) this.jump(fromCopy, position, unused);
    else this.jumps.push({ from: fromCopy, position, base: Math.max(0, unused - position) });
  }
}
