import type { Clock } from '@lockstep/kernel';

import { areSameGroups } from './external-access.ts';
import type { ExternalIdentity } from './external-access.ts';

/** What the directory has last said about a user. All sessions of that user share it. */
export interface DirectoryUser {
  groups: readonly string[];
  isRemoved: boolean;
}

/**
 * `removed`: the directory lacks the user, or has disabled the account. `present`: it has the user, but cannot tell the
 * groups. Null: it can tell nothing.
 */
export type LookupResult = Pick<ExternalIdentity, 'groups'> | 'removed' | 'present' | null;

export interface DirectoryUsersPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Never rejects. */
  lookUp(name: string): Promise<LookupResult>;
  /** The user is removed, or has other groups. */
  onChanged(name: string): void;
}

/**
 * Keeps the sessions of the directory's users up to date, by looking one user up after the other. Nothing reports the
 * end of a session, so a user is known for as long as a session refers to it.
 */
export class DirectoryUsers {
  readonly #ports: DirectoryUsersPorts;
  readonly #users = new Map<string, WeakRef<DirectoryUser>>();
  /** When the last round of lookups has ended. */
  #checkedAtMs: number;
  #isChecking = false;
  #isDue = false;

  constructor(ports: DirectoryUsersPorts) {
    this.#ports = ports;
    this.#checkedAtMs = ports.clock.monotonicMs();
  }

  /** Returns the user for a new session. `identity` may come from a cache, so a known user keeps its groups. */
  enter({ name, groups }: ExternalIdentity): DirectoryUser {
    const user = this.#users.get(name)?.deref() ?? { groups, isRemoved: false };
    this.#users.set(name, new WeakRef(user));
    return user;
  }

  /** Applies an answer of the directory to the user's sessions. */
  update(name: string, result: LookupResult): void {
    const user = this.#users.get(name)?.deref();
    if (user === undefined || result === null || result === 'present') return;
    if (result === 'removed') {
      user.isRemoved = true;
      this.#users.delete(name);
    } else if (areSameGroups(user.groups, result.groups)) return;
    else user.groups = result.groups;
    this.#ports.onChanged(name);
  }

  /** The next `checkIfDue` need not wait for its interval. */
  makeDue(): void {
    this.#isDue = true;
  }

  checkIfDue(intervalMs: number): void {
    if (this.#isChecking) return;
    if (this.#isDue || this.#ports.clock.monotonicMs() - this.#checkedAtMs >= intervalMs) void this.#checkAll();
  }

  /** Forgets all users, because their names belong to another directory. */
  clear(): void {
    this.#users.clear();
  }

  async #checkAll(): Promise<void> {
    this.#isChecking = true;
    this.#isDue = false;
    for (const name of [...this.#users.keys()]) {
      if (this.#users.get(name)?.deref() === undefined) this.#users.delete(name);
      else this.update(name, await this.#ports.lookUp(name));
    }
    this.#isChecking = false;
    this.#checkedAtMs = this.#ports.clock.monotonicMs();
  }
}
