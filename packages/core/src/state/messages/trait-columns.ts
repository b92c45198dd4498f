import type { DeadLetter } from '../../model/effects.ts';
import { noTraits } from './message-traits.ts';
import type { MessageTraits } from './message-traits.ts';
import type { Forward, ForwardWay } from '../../links/forwarded-message.ts';
import type { StoredKey } from '../../model/message-key.ts';

/** The messages whose delivery time has not come. */
export interface DelayedCount {
  readonly count: number;
  /** When the first of them is due; Infinity: there is none. */
  readonly nextDueMs: number;
  /** The messages whose delay has elapsed, and when the first of them became due; Infinity: there is none. */
  readonly elapsed: number;
  readonly firstElapsedMs: number;
}

export const noneDelayed: DelayedCount = { count: 0, nextDueMs: Infinity, elapsed: 0, firstElapsedMs: Infinity };

export function addDelayed(one: DelayedCount, other: DelayedCount): DelayedCount {
  if (other.count === 0 && other.elapsed === 0) return one;
  return {
    count: one.count + other.count,
    nextDueMs: Math.min(one.nextDueMs, other.nextDueMs),
    elapsed: one.elapsed + other.elapsed,
    firstElapsedMs: Math.min(one.firstElapsedMs, other.firstElapsedMs),
  };
}

/**
 * The traits and keys of a chunk's messages, with one array per kind. An array is allocated with the first message that
 * needs it.
 */
export class TraitColumns {
  readonly #capacity: number;
  #deadLetters: (DeadLetter | null)[] | null = null;
  #expires: Float64Array | null = null;
  #notBefore: Float64Array | null = null;
  #groups: Uint32Array | null = null;
  #keys: (StoredKey | undefined)[] | null = null;
  /** Some message is, or was, superseded. */
  #hasSuperseded = false;
  /** These three hold the fields of `Forward`. */
  #ways: (ForwardWay | undefined)[] | null = null;
  #numbers: Float64Array | null = null;
  #arrivals: Float64Array | null = null;
  /** Lower bound for the expiry times in the chunk. The message that set it may be gone. */
  #earliestExpiryMs = Infinity;
  /** The last result of `countDelayed`; null: a delivery time has changed since. Not part of the replicated state. */
  #delayed: (DelayedCount & { readonly atMs: number }) | null = null;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  copy(): TraitColumns {
    const copy = new TraitColumns(this.#capacity);
    copy.#deadLetters = this.#deadLetters?.slice() ?? null;
    copy.#expires = this.#expires?.slice() ?? null;
    copy.#notBefore = this.#notBefore?.slice() ?? null;
    copy.#groups = this.#groups?.slice() ?? null;
    copy.#keys = this.#keys?.slice() ?? null;
    copy.#hasSuperseded = this.#hasSuperseded;
    copy.#ways = this.#ways?.slice() ?? null;
    copy.#numbers = this.#numbers?.slice() ?? null;
    copy.#arrivals = this.#arrivals?.slice() ?? null;
    copy.#earliestExpiryMs = this.#earliestExpiryMs;
    return copy;
  }

  get earliestExpiryMs(): number {
    return this.#earliestExpiryMs;
  }

  /** Sets the bound after all current messages were checked. */
  set earliestExpiryMs(timeMs: number) {
    this.#earliestExpiryMs = timeMs;
  }

  /** True if some message has, or had, an expiry or delivery time. A superseded message counts as expired. */
  get hasTimes(): boolean {
    return this.#expires !== null || this.#notBefore !== null || this.#hasSuperseded;
  }

  /** By slot; null: no message has one. */
  get keys(): readonly (StoredKey | undefined)[] | null {
    return this.#keys;
  }

  setKey(slot: number, key: StoredKey | undefined): void {
    // If consumers keep a queue empty, its chunk is reset after each message, and needs a new array of keys.
    // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` is too slow for a call with each message
    this.#keys ??= new Array<StoredKey | undefined>(this.#capacity);
    this.#keys[slot] = key;
    this.#hasSuperseded ||= key?.isSuperseded === true;
  }

  deadLetter(slot: number): DeadLetter | null {
    return this.#deadLetters?.[slot] ?? null;
  }

  expiresAtMs(slot: number): number {
    return this.#expires === null ? 0 : this.#expires[slot]!;
  }

  notBeforeMs(slot: number): number {
    return this.#notBefore === null ? 0 : this.#notBefore[slot]!;
  }

  group(slot: number): number {
    return this.#groups === null ? 0 : this.#groups[slot]!;
  }

  forward(slot: number): Forward | undefined {
    const way = this.#ways?.[slot];
    return way && { way, arrivedMs: this.#arrivals?.[slot] ?? 0, number: this.#numbers![slot]! };
  }

  setNotBefore(slot: number, timeMs: number): void {
    if (timeMs !== 0) this.#notBefore ??= new Float64Array(this.#capacity);
    if (this.#notBefore === null || this.#notBefore[slot] === timeMs) return;
    this.#notBefore[slot] = timeMs;
    this.#delayed = null;
  }

  /** The message must have an expiry time. */
  shortenExpiry(slot: number, timeMs: number): void {
    this.#expires![slot] = timeMs;
    this.#earliestExpiryMs = Math.min(this.#earliestExpiryMs, timeMs);
  }

  /** Reads the delivery times again only if one of them has changed or come since the last call. */
  countDelayed(nowMs: number): DelayedCount {
    const times = this.#notBefore;
    if (times === null) return noneDelayed;
    const known = this.#delayed;
    // An operator can set the broker's time back.
    if (known !== null && known.atMs <= nowMs && nowMs < known.nextDueMs) return known;
    let count = 0;
    let nextDueMs = Infinity;
    let elapsed = 0;
    let firstElapsedMs = Infinity;
    for (let slot = 0; slot < times.length; slot++) {
      const timeMs = times[slot]!;
      if (timeMs > nowMs) {
        count++;
        if (timeMs < nextDueMs) nextDueMs = timeMs;
      } else if (timeMs !== 0) {
        elapsed++;
        if (timeMs < firstElapsedMs) firstElapsedMs = timeMs;
      }
    }
    this.#delayed = { count, nextDueMs, elapsed, firstElapsedMs, atMs: nowMs };
    return this.#delayed;
  }

  /** Sets all traits of a slot; null: it has none. It has no key afterwards. */
  put(slot: number, traits: MessageTraits | null): void {
    const { deadLetter, expiresAtMs, notBeforeMs, group, forward } = traits ?? noTraits;
    if (deadLetter !== null) this.#deadLetters ??= Array.from({ length: this.#capacity }, () => null);
    if (expiresAtMs !== 0) {
      this.#expires ??= new Float64Array(this.#capacity);
      this.#earliestExpiryMs = Math.min(this.#earliestExpiryMs, expiresAtMs);
    }
    if (group !== 0) this.#groups ??= new Uint32Array(this.#capacity);
    if (this.#deadLetters !== null) this.#deadLetters[slot] = deadLetter;
    if (this.#expires !== null) this.#expires[slot] = expiresAtMs;
    if (this.#groups !== null) this.#groups[slot] = group;
    if (this.#keys !== null) this.#keys[slot] = undefined;
    if (forward !== undefined) this.#putForward(slot, forward);
    else if (this.#ways !== null) this.#ways[slot] = undefined;
    this.setNotBefore(slot, notBeforeMs);
  }

  #putForward(slot: number, { way, arrivedMs, number }: Forward): void {
    this.#ways ??= Array.from({ length: this.#capacity });
    this.#numbers ??= new Float64Array(this.#capacity);
    if (arrivedMs !== 0) this.#arrivals ??= new Float64Array(this.#capacity);
    this.#ways[slot] = way;
    this.#numbers[slot] = number;
    if (this.#arrivals !== null) this.#arrivals[slot] = arrivedMs;
  }

  /** Moves the slots from `slot` to `used` up by one. */
  shift(slot: number, used: number): void {
    this.#keys?.copyWithin(slot + 1, slot, used);
    this.#ways?.copyWithin(slot + 1, slot, used);
    this.#numbers?.copyWithin(slot + 1, slot, used);
    this.#arrivals?.copyWithin(slot + 1, slot, used);
    this.#deadLetters?.copyWithin(slot + 1, slot, used);
    this.#expires?.copyWithin(slot + 1, slot, used);
    this.#notBefore?.copyWithin(slot + 1, slot, used);
    this.#delayed = null;
    this.#groups?.copyWithin(slot + 1, slot, used);
  }
}
