import type { Clock } from '@lockstep/kernel';

import { areSameGroups } from './external-access.ts';
import type { ExternalIdentity, LoginVerdict } from './external-access.ts';
import type { SealedPasscode } from './sealed-passcode.ts';

/** What the directory has last said about a user. All sessions of that user share it. */
interface DirectoryUser {
  groups: readonly string[];
  isRemoved: boolean;
  /** The sessions that are open (`Access.hold`). */
  readonly sessions: Set<DirectorySession>;
}

/** What the directory tells about a user without a password. An absent part cannot be looked up. */
type FoundUser = Partial<Pick<ExternalIdentity, 'groups' | 'passwordVersion'>>;

/** `removed`: the directory lacks the user, or has disabled the account. Null: it has given no usable answer. */
export type LookupResult = FoundUser | 'removed' | null;

interface Credentials {
  readonly login: string;
  readonly passcode: SealedPasscode;
  /** The same for all logins of the user with this passcode, however they spell the name. */
  readonly fingerprint: string;
}

export interface DirectoryUsersPorts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  /** Never rejects. */
  lookUp(name: string): Promise<LookupResult>;
  /** Whether `verify` may be called. */
  allowsBinds(): boolean;
  /** Checks a passcode as a login does, without the cache. Never rejects. */
  verify(login: string, passcode: string): Promise<LoginVerdict>;
  /** The user is removed, has other groups, or has lost sessions. */
  onChanged(name: string): void;
}

/**
 * How long a session outlasts a lock of its account that keeps the node from checking the passcode.
 * Usual lockouts after wrong guesses end sooner. A longer lock is an administrator's, or may hide a new password.
 */
const lockedMsMax = 3_600_000;

/** One login of a user. */
export class DirectorySession {
  readonly expiresAtMs: number;
  /** The directory's answer when it last accepted the passcode. */
  accepted: ExternalIdentity;
  /** Null if the passcode must not be sent again, and after the end of the session. */
  credentials: Credentials | null;
  isOutdated = false;
  readonly #user: DirectoryUser;
  #holders = 0;
  #lockedSinceMs: number | null = null;

  constructor(user: DirectoryUser, identity: ExternalIdentity, credentials: Credentials | null) {
    this.#user = user;
    this.expiresAtMs = identity.expiresAtMs;
    this.accepted = identity;
    this.credentials = credentials;
  }

  get groups(): readonly string[] {
    return this.#user.groups;
  }

  /** Why the directory has ended the session; null if it has not. */
  get refusal(): string | null {
    const { name } = this.accepted;
    if (this.#user.isRemoved) return `The directory has removed or disabled the user ${name}`;
    return this.isOutdated ? `The directory no longer accepts the passcode of ${name}: log in again` : null;
  }

  /** See `Access.hold`. */
  hold(): () => void {
    this.#holders++;
    this.#user.sessions.add(this);
    let isHeld = true;
    return () => {
      if (isHeld && --this.#holders === 0) this.close();
      isHeld = false;
    };
  }

  /**
   * Takes the directory's answer to the passcode. `isSuspect`: the password has changed. A lock then ends the session at
   * once, because a thief could lock the account to keep the session.
   */
  applyVerdict(verdict: LoginVerdict, isSuspect: boolean, nowMs: number): void {
    if (verdict === 'unavailable') return;
    this.#lockedSinceMs = 'refusal' in verdict && verdict.isLocked ? (this.#lockedSinceMs ?? nowMs) : null;
    if ('refusal' in verdict) {
      const isLongLocked = this.#lockedSinceMs !== null && nowMs - this.#lockedSinceMs >= lockedMsMax;
      this.isOutdated = verdict.endsSessions ?? (isLongLocked || (isSuspect && verdict.isShown !== true));
    } else if (verdict.name === this.accepted.name) this.accepted = verdict;
    else this.isOutdated = true;
  }

  close(): void {
    this.#user.sessions.delete(this);
    this.credentials = null;
  }
}

/**
 * Keeps the sessions of the directory's users up to date, by checking one user after the other. A user is known for as
 * long as an access refers to it.
 *
 * A check begins with a lookup, and sends a session's passcode only if the lookup leaves a doubt. A bind has side
 * effects: it fails with a one-time password, uses up a grace login, and resets the count of wrong guesses.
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

  /** Returns a new session. `identity` may come from a cache, so a known user keeps its groups. */
  enter(identity: ExternalIdentity, credentials: Credentials | null): DirectorySession {
    const { name, groups } = identity;
    const user = this.#users.get(name)?.deref() ?? { groups, isRemoved: false, sessions: new Set() };
    this.#users.set(name, new WeakRef(user));
    return new DirectorySession(user, identity, credentials);
  }

  /** Applies an answer of the directory to the user's sessions. */
  update(name: string, result: LookupResult): void {
    const user = this.#users.get(name)?.deref();
    if (user === undefined || result === null) return;
    if (result === 'removed') {
      user.isRemoved = true;
      this.#users.delete(name);
    } else if (result.groups === undefined || areSameGroups(user.groups, result.groups)) return;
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
      const user = this.#users.get(name)?.deref();
      if (user === undefined) this.#users.delete(name);
      else await this.#check(name, user);
    }
    this.#isChecking = false;
    this.#checkedAtMs = this.#ports.clock.monotonicMs();
  }

  async #check(name: string, user: DirectoryUser): Promise<void> {
    const ports = this.#ports;
    for (const session of user.sessions) if (session.expiresAtMs <= ports.clock.wallMs()) session.close();
    // A session that begins during the lookup may have a newer password than the lookup finds.
    const sessions = [...user.sessions];
    const found = await ports.lookUp(name);
    this.update(name, found);
    if (found === null || found === 'removed') return;
    const verdicts = new Map<string, LoginVerdict>();
    for (const session of sessions) {
      if (!user.sessions.has(session)) continue;
      const { accepted, credentials } = session;
      const isChanged = found.passwordVersion !== undefined && found.passwordVersion !== accepted.passwordVersion;
      const isSuspect = isChanged || accepted.mayBeOldPassword === true;
      if (credentials === null || !ports.allowsBinds()) session.isOutdated = isChanged;
      else if (isSuspect || !found.passwordVersion || found.groups === undefined) {
        const { login, passcode, fingerprint } = credentials;
        const verdict = verdicts.get(fingerprint) ?? (await ports.verify(login, passcode.open()));
        verdicts.set(fingerprint, verdict);
        session.applyVerdict(verdict, isSuspect, ports.clock.monotonicMs());
      }
      if (session.isOutdated) session.close();
    }
    if (sessions.some(({ isOutdated }) => isOutdated)) ports.onChanged(name);
  }
}
