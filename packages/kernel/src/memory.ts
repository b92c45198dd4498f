/**
 * The shares of a node's memory from which each step of pressure applies (ADR 0046). Each step includes the earlier
 * ones.
 */
export const memorySteps = {
  /**
   * This step limits memory that slowing down the producers would not free: prefetch windows shrink, topic messages are
   * compacted, and virtual hosts with `maxBytes` get no new subscriptions. If connections and subscriptions take much
   * of the memory, only workers get new connections and subscriptions.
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
  /** In the heap and outside of it together. */
  readonly totalBytes: number;
}

/** The memory that a node's live objects and buffers take. */
export interface MemoryReading extends MemoryAmount {
  /**
   * Increases with each exact measurement. Between two such measurements, a reading can be too low, but by less than
   * the distance between two of the `memorySteps`.
   */
  readonly number: number;
  /**
   * True if the operating system counts nearly the whole budget as resident. That can also happen in an empty broker.
   */
  readonly isResidentHigh: boolean;
}

/** Measures the memory of a node. */
export interface MemoryGauge {
  /**
   * Cheap enough for each turn. `unseen`: memory that no reading includes, such as what a slave would need for the
   * consumers of all nodes if it became the master. The gauge counts it when it decides how near the next step is.
   */
  read(unseen: MemoryAmount): MemoryReading;
  /**
   * Returns the bytes that the operating system holds in sockets, if they bring the node near its budget; otherwise 0.
   * Readings leave these bytes out, because making producers wait would not free them. Absent: the amount is unknown.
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
