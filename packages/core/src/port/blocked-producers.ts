import type { Clock, Logger } from '@lockstep/kernel';

/** A producer whose frames the broker does not accept at the moment. */
export interface BlockedProducer {
  /** Where the producer sends; empty if unknown. */
  readonly destination: string;
  /** Text for display. */
  readonly reason: string;
}

/** Each reason is logged at most once per interval, however many producers are blocked. */
const loggedEveryMs = 60_000;
/** The limit for remembered reasons, which contain queue names. */
const reasonsMax = 1000;

/**
 * Tracks the blocked producers of all connections of a node, with destinations and reasons. Counters start with
 * the process.
 */
export class BlockedProducers {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #log: Logger;
  readonly #refused = new Map<string, number>();
  /** When each reason, without the numbers in it, was last logged. */
  readonly #loggedAtMs = new Map<string, number>();
  #connections = 0;
  #parkedBytes = 0;
  #holds = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Connections that are currently blocked. */
  get connections(): number {
    return this.#connections;
  }

  /** Bytes of frames that have been read and wait for processing. */
  get parkedBytes(): number {
    return this.#parkedBytes;
  }

  /** How often a connection has been blocked. */
  get holds(): number {
    return this.#holds;
  }

  /** SENDs and COMMITs that were refused, by error code. */
  get refused(): ReadonlyMap<string, number> {
    return this.#refused;
  }

  /** A connection is blocked. A call of `removeBlocked` follows. */
  addBlocked(blocked: BlockedProducer): void {
    this.#connections++;
    this.#holds++;
    this.#logBlocked(blocked);
  }

  removeBlocked(): void {
    this.#connections--;
  }

  /** Adjusts `parkedBytes`; negative if frames have left. */
  adjustWaitingBytes(bytes: number): void {
    this.#parkedBytes += bytes;
  }

  countRefusal(code: string): void {
    this.#refused.set(code, (this.#refused.get(code) ?? 0) + 1);
  }

  #logBlocked({ destination, reason }: BlockedProducer): void {
    const kind = reason.replace(/\d+/g, '#');
    const nowMs = this.#clock.monotonicMs();
    const loggedMs = this.#loggedAtMs.get(kind);
    if (loggedMs !== undefined && nowMs - loggedMs < loggedEveryMs) return;
    if (this.#loggedAtMs.size >= reasonsMax) this.#loggedAtMs.clear();
    this.#loggedAtMs.set(kind, nowMs);
    this.#log.warn('producers blocked', { destination, reason, connections: this.#connections });
  }
}
