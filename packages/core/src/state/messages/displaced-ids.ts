import { compareNames } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

import type { IdHashing } from '../../model/commands/id-hashing.ts';
import type { CostAccount } from '../limits/cost-account.ts';
import { hashedIdBytes } from '../limits/costs.ts';
import { HashedIds } from './hashed-ids.ts';
import type { CapturedHashedIds } from './hashed-ids.ts';
import { IdHasher } from './id-hasher.ts';
import type { IdHistory, IdKey } from './id-history.ts';

/**
 * The duplicate ids that newer ones have pushed out of their `IdHistory` while a client may still repeat their SENDs.
 * Only their hashes are kept, until the master has them forgotten (ADR 0070). Part of the replicated state.
 */
export class DisplacedIds {
  #hashing: IdHashing | null = null;
  #hasher: IdHasher | null = null;
  readonly #byHost = new Map<string, HashedIds>();
  readonly #costs: CostAccount;
  readonly #onFirst: () => void;

  /** `onFirst`: called when `byHost` ceases to be empty. */
  constructor(costs: CostAccount, onFirst: () => void) {
    this.#costs = costs;
    this.#onFirst = onFirst;
  }

  /** Null: displaced ids are forgotten at once. */
  get hashing(): IdHashing | null {
    return this.#hashing;
  }

  /** The virtual hosts that have displaced ids. */
  get byHost(): ReadonlyMap<string, Pick<HashedIds, 'length' | 'added'>> {
    return this.#byHost;
  }

  /** The memory for all hashes. */
  get bytes(): number {
    return [...this.#byHost.values()].reduce((sum, { length }) => sum + length * hashedIdBytes, 0);
  }

  setHashing(hashing: IdHashing | null): void {
    if (hashing?.secret !== this.#hashing?.secret) {
      for (const host of this.#byHost.keys()) this.forgetHost(host);
      this.#hasher = hashing && new IdHasher(hashing.secret);
    }
    this.#hashing = hashing;
  }

  /** Returns the time of the id's latest use; NaN: it is unknown. `nearMs`: see `HashedIds.timestampOf`. */
  timestampOf(host: string, { destination, bytes, from, length }: IdKey, nearMs: number): number {
    const ids = this.#byHost.size === 0 ? undefined : this.#byHost.get(host);
    return ids === undefined ? NaN : ids.timestampOf(this.#hasher!.hash(destination, bytes, from, length), nearMs);
  }

  /**
   * Keeps the oldest id of the host's history, which is about to forget it, if that id is still recent at `atMs`.
   * `ageMs`: see `DuplicateLimits`.
   */
  keepOldest(host: string, history: IdHistory, atMs: number, ageMs: number): void {
    if (this.#hashing === null) return;
    const usedMs = history.oldestTimestampMs;
    if (Math.abs(atMs - usedMs) > this.keptMsFor(ageMs)) return;
    this.#open(host).add(history.hashOldest(this.#hasher!), usedMs);
    this.#costs.duplicateIdBytes += hashedIdBytes;
  }

  /** How long an id counts as recent under that age limit. An outage extends both times by the same amount. */
  keptMsFor(ageMs: number): number {
    return this.#hashing === null ? 0 : Math.max(0, ageMs - this.#hashing.earlierByMs);
  }

  /** See `HashedIds.forgetOld`. */
  forgetOld(atMs: number, keptMs: number): void {
    for (const [host, ids] of this.#byHost) {
      const before = ids.length;
      ids.forgetOld(atMs, keptMs);
      this.#costs.duplicateIdBytes -= (before - ids.length) * hashedIdBytes;
      if (ids.length === 0) this.#byHost.delete(host);
    }
  }

  forgetHost(host: string): void {
    this.#costs.duplicateIdBytes -= (this.#byHost.get(host)?.length ?? 0) * hashedIdBytes;
    this.#byHost.delete(host);
  }

  /** Appends ids from a snapshot: see `HashedIds.read`. */
  read(host: string, input: ByteReader): void {
    const ids = this.#open(host);
    const before = ids.length;
    ids.read(input);
    this.#costs.duplicateIdBytes += (ids.length - before) * hashedIdBytes;
  }

  /** Returns the ids of each virtual host, in the order of the hosts' names. */
  capture(): readonly (readonly [host: string, ids: CapturedHashedIds])[] {
    const sorted = [...this.#byHost].sort(([one], [other]) => compareNames(one, other));
    return sorted.map(([host, ids]) => [host, ids.capture()]);
  }

  #open(host: string): HashedIds {
    let ids = this.#byHost.get(host);
    if (ids !== undefined) return ids;
    this.#byHost.set(host, (ids = new HashedIds()));
    if (this.#byHost.size === 1) this.#onFirst();
    return ids;
  }
}
