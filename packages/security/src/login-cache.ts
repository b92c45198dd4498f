/** Maximum number of correct logins, and of wrong ones. */
const rememberedMax = 20_000;

/**
 * Caches the results of password checks by fingerprint. When thousands of clients reconnect at once (a failover), only
 * one hash is computed for each user instead of each client, and repeated attempts with the same wrong passcode cost
 * nothing.
 */
export class LoginCache {
  /** Maps fingerprints to the configured password hash that they matched. */
  readonly #correct = new Map<string, string>();
  readonly #wrong = new Set<string>();

  /** Returns the cached result, or undefined. `password` is the current hash; null for a login without one. */
  find(fingerprint: string, password: string | null): boolean | undefined {
    if (password !== null && this.#correct.get(fingerprint) === password) return true;
    return this.#wrong.has(fingerprint) ? false : undefined;
  }

  remember(fingerprint: string, password: string | null, matched: boolean): void {
    if (matched && password !== null) {
      forgetOldest(this.#correct);
      this.#correct.set(fingerprint, password);
    } else {
      forgetOldest(this.#wrong);
      this.#wrong.add(fingerprint);
    }
  }

  /** Forgets the wrong logins, because a passcode that was wrong may be correct after a change of the users. */
  passwordsChanged(): void {
    this.#wrong.clear();
  }
}

/** Makes room for one more entry. */
export function forgetOldest(memory: Map<string, unknown> | Set<string>, sizeMax: number = rememberedMax): void {
  if (memory.size < sizeMax) return;
  const [oldest] = memory.keys();
  if (oldest !== undefined) memory.delete(oldest);
}
