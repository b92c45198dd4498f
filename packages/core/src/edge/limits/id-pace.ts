import { hostOf } from '@lockstep/kernel';

import { repetitionWindowMs } from '../../model/commands/id-hashing.ts';
import type { DestinationSendStatus } from '../../model/status.ts';
import type { EdgeContext } from '../edge-context.ts';

/**
 * A host may fill this part of its room at any rate. A larger part would lengthen the pause that follows when the room
 * is full: it lasts for the same part of `repetitionWindowMs`.
 */
const burstShare = 1 / 4;
/** A host counts as slowed for this long after its producers have had to wait. */
const reportedMs = 10_000;

/** A virtual host whose producers are slowed down, and the rate that its room allows. */
export interface SlowedHost {
  readonly host: string;
  readonly idsPerSecond: number;
}

/** A token bucket. */
interface Allowance {
  /** How many further ids the host may add at once; negative: its producers wait. */
  ids: number;
  /** `HashedIds.added` and the time at the last update. */
  added: number;
  atMs: number;
  idsPerMs: number;
  /** When its producers last had to wait. */
  waitedAtMs: number;
}

/**
 * Makes the producers of a virtual host wait, so that the hashes of its duplicate ids stay within their memory (ADR
 * 0070). Every node applies all ids, so each node slows its own clients, and together they keep the rate.
 */
export class IdPace {
  readonly #context: EdgeContext;
  readonly #allowances = new Map<string, Allowance>();
  readonly #waiting = new Map<string, DestinationSendStatus>();
  /** The position of the state at the last update. While there are hashes, the master logs an entry each second. */
  #applied = 0;

  constructor(context: EdgeContext) {
    this.#context = context;
  }

  /** Whether the producers of some host must wait. Cheap enough for each frame. */
  get isSlowing(): boolean {
    if (this.#context.state.applied !== this.#applied) this.#update();
    return this.#waiting.size > 0;
  }

  /** Null: senders to that destination need not wait. */
  sendStatusOf(destination: string): DestinationSendStatus | null {
    return this.isSlowing ? (this.#waiting.get(hostOf(destination)) ?? null) : null;
  }

  listSlowed(): readonly SlowedHost[] {
    this.#update();
    return [...this.#allowances]
      .filter(([, { atMs, waitedAtMs }]) => atMs - waitedAtMs < reportedMs)
      .map(([host, { idsPerMs }]) => ({ host, idsPerSecond: Math.floor(1000 * idsPerMs) }));
  }

  #update(): void {
    const { state, options } = this.#context;
    const { byHost, hashing } = state.duplicateIds.displaced;
    this.#applied = state.applied;
    if (byHost.size === 0 && this.#allowances.size === 0) return;
    if (this.#waiting.size > 0) this.#waiting.clear();
    for (const host of this.#allowances.keys()) if (!byHost.has(host)) this.#allowances.delete(host);
    if (hashing === null) return;

    const nowMs = options.monotonicMs();
    const keptMs = Math.min(options.duplicateAgeMs, repetitionWindowMs);
    let total = 0;
    for (const { length } of byHost.values()) total += length;
    for (const [host, { length, added }] of byHost) {
      // A host gets an equal part of the memory, or all that the other hosts leave.
      const room = Math.max(hashing.countMax / byHost.size, hashing.countMax - (total - length));
      const allowance = this.#allowances.get(host) ?? this.#open(host, added, nowMs);
      allowance.idsPerMs = room / keptMs;
      const earned = (nowMs - allowance.atMs) * allowance.idsPerMs;
      // `added` begins anew when a snapshot is installed.
      const spent = Math.max(0, added - allowance.added);
      allowance.ids = Math.min(burstShare * room, allowance.ids + earned - spent);
      allowance.added = added;
      allowance.atMs = nowMs;
      if (allowance.ids >= 0 && length < room) continue;
      allowance.waitedAtMs = nowMs;
      const reason = `the memory for duplicate ids allows ${Math.floor(1000 * allowance.idsPerMs)} new ids a second`;
      this.#waiting.set(host, { isFull: true, reason });
    }
  }

  #open(host: string, added: number, atMs: number): Allowance {
    const allowance = { ids: Infinity, added, atMs, idsPerMs: 0, waitedAtMs: -Infinity };
    this.#allowances.set(host, allowance);
    return allowance;
  }
}
