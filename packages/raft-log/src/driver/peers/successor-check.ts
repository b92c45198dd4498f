import { RecentMap } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { PeerHello } from './peer-hello.ts';

/** A successor can call before this node has noticed that the connection to the earlier process is dead. */
const noticeMsMax = 3000;
/** Long enough for an orchestrator to replace a lost machine. */
const absenceMsMax = 15 * 60_000;
const callersMax = 8;
/** The interval of `noteCommitted`. A healthy member lags less, even with the time until its silence is noticed. */
export const commitSampleMs = 5000;

/**
 * Tells whether a process that calls as a peer is the successor of the process to which this node was last connected.
 *
 * A host name also keeps a former machine out. Suppose that b has been replaced, its name leads to the new machine, and
 * the old machine starts again with its outdated log. It can call, but nobody sends to it, so it neither votes nor
 * confirms entries. With a detour it would do both, and a second majority could form. So a successor
 *
 * - has an empty disk, or that of the earlier process with all entries that were committed some seconds before that
 *   process was lost, which an older copy of the disk lacks,
 * - has not called while the earlier process was still connected, and
 * - follows it within `absenceMsMax`.
 *
 * A node that has never been connected to the peer in its own process knows no successor.
 */
export class SuccessorCheck {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #connected: Pick<PeerHello, 'run' | 'incarnation'> | null = null;
  /** The log of the earlier process has reached this index, unless that process was lagging. */
  #logEndMin = 0;
  /** The last index of `noteCommitted`, which the earlier process may not have had yet. */
  #lastCommitted = 0;
  /** Null while the connection is open. */
  #lostAtMs: number | null = null;
  /** Each process's first call, by run. `atMs` is -Infinity if the process cannot be the successor. */
  readonly #firstCalls = new RecentMap<string, { atMs: number; readonly wasBlank: boolean }>(callersMax);

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  noteConnected({ run, incarnation, logEnd = 0 }: PeerHello): void {
    this.#logEndMin = logEnd;
    this.#lastCommitted = 0;
    this.#connected = { run, incarnation };
    this.#lostAtMs = null;
    for (const call of this.#firstCalls.values()) call.atMs = -Infinity;
  }

  /** Call it every `commitSampleMs` while the connection is open, with this node's commit index. */
  noteCommitted(index: number): void {
    this.#logEndMin = Math.max(this.#logEndMin, this.#lastCommitted);
    this.#lastCommitted = index;
  }

  /** May be called repeatedly. */
  noteLost(): void {
    this.#lostAtMs ??= this.#clock.monotonicMs();
  }

  /** An authenticated process has called, whether it was accepted or refused as a second one. */
  noteCall({ run, state, incarnation, logEnd = -1 }: PeerHello): void {
    if (this.#firstCalls.has(run)) return;
    const hasSameDisk = incarnation === this.#connected?.incarnation && logEnd >= this.#logEndMin;
    const wasBlank = state === 'blank';
    this.#firstCalls.set(run, { atMs: wasBlank || hasSameDisk ? this.#clock.monotonicMs() : -Infinity, wasBlank });
  }

  /** The earlier process itself counts too, because its address can change while it runs. */
  isSuccessor(run: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const lostAtMs = this.#lostAtMs ?? nowMs;
    if (this.#connected === null || nowMs - lostAtMs > absenceMsMax) return false;
    return run === this.#connected.run || (this.#firstCalls.get(run)?.atMs ?? -Infinity) >= lostAtMs - noticeMsMax;
  }

  /**
   * Whether the process may vote although it lacks entries that the member has acknowledged. No position proves the
   * contrary, because this node may have missed these entries too. A process that began with an empty disk abstains
   * until it has them.
   */
  mayHaveForgotten(run: string): boolean {
    return run !== this.#connected?.run && this.#firstCalls.get(run)?.wasBlank !== true;
  }
}
