/**
 * The shares of a node's memory from which each step of pressure applies (ADR 0046). Each step includes the earlier
 * ones.
 */
export const memorySteps = {
  /**
   * What waiting producers would not free is limited here: prefetch windows shrink, topic messages are compacted, and
   * virtual hosts with `maxBytes` get no new subscriptions. If connections and subscriptions take much of the memory, only
   * workers get further ones of these.
   */
  limitingHosts: 0.65,
  /** Producers wait, as long as that frees memory. */
  slowing: 0.7,
  /** New connections and subscriptions are refused, except those of workers. */
  refusing: 0.8,
  /** The clients that take the most are closed. */
  closing: 0.9,
} as const;

/** Bytes of memory. */
export interface MemoryAmount {
  /** In the JavaScript heap of the node's thread. */
  readonly heapBytes: number;
  /** In that heap and outside of it. */
  readonly totalBytes: number;
}

/** The memory that a node's live objects and buffers take. */
export interface MemoryReading extends MemoryAmount {
  /** Increases with each exact measurement. In between, a reading can be too low by less than a step. */
  readonly number: number;
  /** The operating system counts nearly the whole budget as resident, which it can also do in an empty broker. */
  readonly isResidentHigh: boolean;
}

/** Measures the memory of a node. */
export interface MemoryGauge {
  /** Cheap enough for each turn. `unseen`: what the node needs besides the result, which brings the next step nearer. */
  read(unseen: MemoryAmount): MemoryReading;
  /**
   * Returns what the kernel holds in sockets, if that brings the node near its budget; otherwise 0. It is in no reading,
   * because waiting producers would not free it. Absent: it is unknown.
   */
  findHighSocketBytes?(): number;
}

/** Returns how full the heap or the whole memory is, whichever is fuller. 1: it has reached `limit`. */
export function memoryShareOf(used: MemoryAmount, unseen: MemoryAmount, limit: MemoryAmount): number {
  return Math.max(
    (used.heapBytes + unseen.heapBytes) / limit.heapBytes,
    (used.totalBytes + unseen.totalBytes) / limit.totalBytes,
  );
}
