/** From a position of the log on, offsets are higher than all that another history of the broker has handed out. */
export interface OffsetJump {
  /** The `origin` of that history; empty: it is unknown. */
  readonly from: string;
  readonly position: number;
  /** What later offsets add to their positions. */
  readonly base: number;
}

/** Where a reader continues. `isCertain` false: its offset may also belong to another history. */
export interface ResumePoint {
  readonly position: number;
  readonly isCertain: boolean;
}

/**
 * Translates between positions of the log and the offsets that readers see. They are equal until a backup of another
 * broker is restored. A message never changes its offset. Part of the replicated state.
 */
export class StreamOffsets {
  /** Tells this broker from others, and from one that is set up in its place. Empty below feature level 6. */
  origin = '';
  /** Ordered by position. There is one for each broker whose backups were imported. */
  readonly jumps: OffsetJump[] = [];

  offsetOf(position: number): number {
    if (this.jumps.length === 0) return position;
    return position + (this.jumps.findLast((jump) => jump.position < position)?.base ?? 0);
  }

  /** Null: the offset is not of this broker. `origin`: the one that the reader has seen with it. */
  resumeAt(offset: number, origin: string | undefined): ResumePoint | null {
    if (origin !== undefined && origin !== this.origin) return null;
    const index = this.jumps.findLastIndex(({ position, base }) => position + base < offset);
    const position = offset - (this.jumps[index]?.base ?? 0);
    const next = this.jumps[index + 1];
    if (next === undefined) return { position, isCertain: true };
    return position > next.position ? null : { position, isCertain: origin !== undefined };
  }

  /** True if offsets of that broker can still be taken for this one's. */
  needsJump(from: string): boolean {
    return !this.isOwn(from) && !this.jumps.some((jump) => jump.from === from);
  }

  isOwn(origin: string): boolean {
    return origin !== '' && origin === this.origin;
  }

  /** Later offsets are at least `lowest`. */
  jump(from: string, position: number, lowest: number): void {
    this.jumps.push({ from, position, base: Math.max(this.jumps.at(-1)?.base ?? 0, lowest - position) });
  }
}
