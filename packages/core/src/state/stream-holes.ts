/** Part of the format: all replicas must agree. */
const holesMax = 1000;

/** The name of a hole that may be in any stream, because the log has lost an entry or its end. */
export const anyStream = '';

export interface StreamHole {
  readonly queue: string;
  readonly position: number;
}

/** The places at which streams lack a message although they have older ones. Part of the replicated state. */
export class StreamHoles {
  /** Ordered by position. */
  #holes: StreamHole[] = [];

  get all(): readonly StreamHole[] {
    return this.#holes;
  }

  /** Returns a hole for which there is no room any more, if possible one of a single stream. */
  add(queue: string, position: number): StreamHole | null {
    const holes = this.#holes;
    holes.splice(this.#indexFrom(position + 1), 0, { queue, position });
    if (holes.length <= holesMax) return null;
    const oldest = holes.findIndex((hole) => hole.queue !== anyStream);
    return holes.splice(Math.max(0, oldest), 1)[0]!;
  }

  /** Adds a hole in all streams. It replaces one at `end`, since no message lies between the two. */
  addLoss(position: number, end: number): StreamHole | null {
    const last = this.#holes.at(-1);
    if (last?.queue === anyStream && last.position === end) this.#holes.pop();
    return this.add(anyStream, position);
  }

  /** True if a hole from `from` up to but not including `to` concerns the reader. */
  hasBetween(from: number, to: number, reader: { reads(queue: string): boolean }): boolean {
    const holes = this.#holes;
    for (let i = this.#indexFrom(from); i < holes.length && holes[i]!.position < to; i++)
      if (holes[i]!.queue === anyStream || reader.reads(holes[i]!.queue)) return true;
    return false;
  }

  /** Removes the holes of a stream. Returns the position of its last one; 0: it had none. */
  take(queue: string): number {
    const last = this.#holes.findLast((hole) => hole.queue === queue);
    if (last !== undefined) this.#holes = this.#holes.filter((hole) => hole.queue !== queue);
    return last?.position ?? 0;
  }

  #indexFrom(position: number): number {
    let low = 0;
    for (let high = this.#holes.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#holes[middle]!.position < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
