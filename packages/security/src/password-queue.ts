import type { Clock, Timer } from '@lockstep/kernel';

import { forgetOldest } from './login-cache.ts';
import type { PasswordHash } from './password-hash.ts';

/** Number of wrong passcodes for a name without a delay, because people mistype. */
const freeFailures = 5;
/**
 * Number of names with wrong passcodes at an address before all its logins are delayed. More names indicate an attempt
 * to guess common passcodes.
 */
const freeNames = 20;
const firstDelayMs = 100;
const delayMsMax = 2000;
/** Failures expire after this time without another one. */
const expiryMs = 15 * 60_000;
const addressesMax = 10_000;
const namesMax = 50;

interface NameFailures {
  readonly count: number;
  readonly atMs: number;
  /** Monotonic time before which no passcode for this name is checked. */
  readonly delayedUntilMs: number;
}

interface AddressFailures {
  /** Ordered by last failure, the earliest first. */
  readonly names: Map<string, NameFailures>;
  delayedUntilMs: number;
}

/**
 * Delays password checks for a name after repeated wrong passcodes from one address. The delay grows with each failure.
 */
class LoginThrottle {
  readonly #clock: Clock;
  /** Ordered by last failure, the earliest first. */
  readonly #addresses = new Map<string, AddressFailures>();
  /** Total number of wrong passcodes. */
  failures = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(address: string, login: string, matched: boolean): void {
    const known = this.#addresses.get(address);
    if (matched) {
      known?.names.delete(login);
      if (known?.names.size === 0) this.#addresses.delete(address);
      return;
    }
    this.failures++;
    const nowMs = this.#clock.monotonicMs();
    const failures = known ?? { names: new Map<string, NameFailures>(), delayedUntilMs: 0 };
    this.#addresses.delete(address);
    forgetOldest(this.#addresses, addressesMax);
    this.#addresses.set(address, failures);
    const { names } = failures;
    for (const [name, { atMs }] of names) if (nowMs - atMs > expiryMs) names.delete(name);
    const count = (names.get(login)?.count ?? 0) + 1;
    names.delete(login);
    forgetOldest(names, namesMax);
    names.set(login, { count, atMs: nowMs, delayedUntilMs: nowMs + delayAfter(count - freeFailures) });
    failures.delayedUntilMs = nowMs + delayAfter(names.size - freeNames);
  }

  /** Remaining delay of the next password check. */
  delayMs(address: string, login: string): number {
    const failures = this.#addresses.get(address);
    if (failures === undefined) return 0;
    const untilMs = Math.max(failures.delayedUntilMs, failures.names.get(login)?.delayedUntilMs ?? 0);
    return Math.max(0, untilMs - this.#clock.monotonicMs());
  }
}

function delayAfter(excess: number): number {
  return excess <= 0 ? 0 : Math.min(delayMsMax, firstDelayMs * 2 ** (excess - 1));
}

/** Computes and compares hashes outside the event loop. */
export interface PasswordHasher {
  /** Calls `done` once, in a later turn. Correct and wrong passwords take the same time. */
  matches(password: string, hash: PasswordHash, done: (matches: boolean) => void): void;
  /** Returns a value that is equal for equal inputs within this process, and useless outside it. */
  fingerprint(login: string, password: string): string;
}

/** A login whose passcode must be checked. */
export interface LoginAttempt {
  readonly login: string;
  /** Returns whether the client has closed its side of the connection. It may be gone and not wait for an answer. */
  readonly isLeaving: () => boolean;
  /**
   * Called before the check. Returns true if the login was already answered from a cached result, so that no hash is
   * needed.
   */
  readonly answerFromCache: () => boolean;
  /** Checks the passcode and answers the login. Calls `done` once, in a later turn; with null if it can't decide. */
  readonly check: (done: (matches: boolean | null) => void) => void;
}

export interface PasswordQueueLimits {
  /** Maximum number of waiting logins, for each address and in total. */
  readonly perHost: number;
  readonly all: number;
}

/** A check takes about 50 ms, so the logins of one address are checked within the time limit of CONNECT. */
export const defaultPasswordQueueLimits: PasswordQueueLimits = { perHost: 200, all: 2000 };

/** A waiting login with its address. */
interface Place {
  readonly host: string;
  readonly attempt: LoginAttempt;
}

/**
 * Checks passwords one at a time by default, so that a flood of logins uses at most one CPU and one of the worker
 * threads that disk access needs too. Addresses take turns, and so do the names of an address: a flood or repeated
 * guesses delay only themselves. Clients that have closed their side of the connection (`isLeaving`) come last. A
 * `Lock` does not fit here, because it serves in order of arrival.
 */
export class PasswordQueue {
  readonly #checksMax: number;
  readonly #limits: PasswordQueueLimits;
  /** Waiting logins by address and name, in the order of their turns. */
  readonly #hosts = new Map<string, Map<string, LoginAttempt[]>>();
  readonly #throttle: LoginThrottle;
  readonly #clock: Clock;
  #waiting = 0;
  /**
   * The running checks. Each name at an address has at most one, so that parallel guesses cannot avoid the delay that
   * follows a wrong passcode.
   */
  readonly #checking = new Set<string>();
  /** Expires when the first delayed login may be checked. */
  #delayTimer: Timer | null = null;

  constructor(clock: Clock, limits: PasswordQueueLimits = defaultPasswordQueueLimits, checksMax = 1) {
    this.#checksMax = checksMax;
    this.#clock = clock;
    this.#throttle = new LoginThrottle(clock);
    this.#limits = limits;
  }

  /** Number of wrong passwords. */
  get failures(): number {
    return this.#throttle.failures;
  }

  /**
   * Adds a login. Returns null if too many are waiting, otherwise a function that cancels it. The login is checked
   * unless it is cancelled, or dropped because its client may be gone and others need the slot.
   */
  add(host: string, attempt: LoginAttempt): (() => void) | null {
    if (this.#waitingAt(host) >= this.#limits.perHost && !this.#dropLeaving(host)) return null;
    if (this.#waiting >= this.#limits.all && !this.#dropLeaving(null)) return null;
    const names = this.#hosts.getOrInsertComputed(host, () => new Map());
    names.getOrInsert(attempt.login, []).push(attempt);
    this.#waiting += 1;
    this.#checkNext();
    return () => void this.#remove({ host, attempt });
  }

  #waitingAt(host: string): number {
    let waiting = 0;
    for (const attempts of this.#hosts.get(host)?.values() ?? []) waiting += attempts.length;
    return waiting;
  }

  /** Drops a login whose client may be gone, from the given address or (null) from any. */
  #dropLeaving(from: string | null): boolean {
    for (const place of this.#places()) {
      if ((from === null || place.host === from) && place.attempt.isLeaving()) return this.#remove(place);
    }
    return false;
  }

  *#places(): Iterable<Place> {
    for (const [host, names] of this.#hosts) {
      for (const attempts of names.values()) for (const attempt of attempts) yield { host, attempt };
    }
  }

  /** Returns whether the login was in the queue. */
  #remove({ host, attempt }: Place): boolean {
    const names = this.#hosts.get(host);
    const attempts = names?.get(attempt.login);
    const at = attempts?.indexOf(attempt) ?? -1;
    if (names === undefined || attempts === undefined || at === -1) return false;
    attempts.splice(at, 1);
    this.#waiting -= 1;
    if (attempts.length === 0) names.delete(attempt.login);
    if (names.size === 0) this.#hosts.delete(host);
    return true;
  }

  #checkNext(): void {
    while (this.#checking.size < this.#checksMax) {
      const place = this.#takeNext();
      if (place === null) return;
      const { host, attempt } = place;
      if (attempt.answerFromCache()) continue;
      const key = `${host} ${attempt.login}`;
      this.#checking.add(key);
      attempt.check((matches) => {
        this.#checking.delete(key);
        if (matches !== null) this.#throttle.record(host, attempt.login, matches);
        this.#checkNext();
      });
    }
  }

  #takeNext(): Place | null {
    let soonestMs = Infinity;
    let leaving: Place | null = null;
    for (const [host, names] of this.#hosts) {
      for (const [login, attempts] of names) {
        if (this.#checking.has(`${host} ${login}`)) continue;
        const delayMs = this.#throttle.delayMs(host, login);
        soonestMs = Math.min(soonestMs, delayMs);
        if (delayMs > 0) continue;
        const attempt = attempts.find((one) => !one.isLeaving());
        if (attempt !== undefined) return this.#takeTurn({ host, attempt });
        if (leaving === null && attempts[0] !== undefined) leaving = { host, attempt: attempts[0] };
      }
    }
    if (leaving !== null) return this.#takeTurn(leaving);
    this.#delayTimer?.cancel();
    this.#delayTimer = soonestMs === Infinity ? null : this.#clock.setTimer(soonestMs, () => this.#checkNext());
    return null;
  }

  /** Removes the login, and moves its address and its name to the end of the order. */
  #takeTurn(place: Place): Place {
    const { host, attempt } = place;
    this.#remove(place);
    const names = this.#hosts.get(host);
    const attempts = names?.get(attempt.login);
    if (names === undefined) return place;
    this.#hosts.delete(host);
    this.#hosts.set(host, names);
    if (attempts === undefined) return place;
    names.delete(attempt.login);
    names.set(attempt.login, attempts);
    return place;
  }
}
