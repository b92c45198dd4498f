import { NarrowedAccess } from '@lockstep/core';
import type { Access, Denial } from '@lockstep/core';
import type { Clock, Random } from '@lockstep/kernel';

/** Sessions expire after this time without use. */
const idleMsMax = 12 * 3_600_000;
const sessionsMax = 10_000;

interface LoginSession {
  readonly access: Access;
  readonly release: (() => void) | undefined;
  usedAtMs: number;
}

/** Sessions of users who have logged in to this node, by token. They end with the process. */
export class LoginSessions {
  readonly #clock: Clock;
  readonly #random: Random;
  /** Ordered by last use, the least recently used first. */
  readonly #sessions = new Map<string, LoginSession>();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Starts a session and returns its token. */
  open(access: Access): string {
    const token = Buffer.from(this.#random.bytes(32)).toString('base64url');
    if (this.#sessions.size >= sessionsMax) this.#makeRoom();
    this.#sessions.set(token, { access, release: access.hold?.(), usedAtMs: this.#clock.monotonicMs() });
    return token;
  }

  /** Returns the permissions of an active session, or null. They end with the session, also for open event streams. */
  accessOf(token: string): Access | null {
    const session = this.#refresh(token);
    return session === null ? null : new SessionAccess(session.access, () => this.#refresh(token) !== null);
  }

  /** Evicts the least recently used session of the user with the most sessions, so one user cannot evict all others. */
  #makeRoom(): void {
    const byUser = new Map<string | null, { readonly oldest: string; count: number }>();
    let largest = { oldest: '', count: 0 };
    for (const [token, { access }] of this.#sessions) {
      const own = byUser.getOrInsert(access.user, { oldest: token, count: 0 });
      if (++own.count > largest.count) largest = own;
    }
    this.close(largest.oldest);
  }

  #refresh(token: string): LoginSession | null {
    const session = this.#sessions.get(token);
    if (session === undefined) return null;
    const now = this.#clock.monotonicMs();
    if (session.access.revoked !== null || now - session.usedAtMs > idleMsMax) {
      this.close(token);
      return null;
    }
    session.usedAtMs = now;
    this.#sessions.delete(token);
    this.#sessions.set(token, session);
    return session;
  }

  close(token: string): void {
    this.#sessions.get(token)?.release?.();
    this.#sessions.delete(token);
  }
}

/** The permissions of an admin session. They end with the session. */
export class SessionAccess extends NarrowedAccess {
  readonly #isOpen: () => boolean;

  /** `isOpen` returns whether the session is active, and counts as use of it. */
  constructor(access: Access, isOpen: () => boolean) {
    super(access);
    this.#isOpen = isOpen;
  }

  get revoked(): string | null {
    return this.#isOpen() ? this.whole.revoked : 'The session has expired: log in again';
  }

  denies(...request: Parameters<Access['denies']>): Denial | null {
    return this.whole.denies(...request);
  }

  grantedPrefixes(host?: string): readonly string[] | null {
    return this.whole.grantedPrefixes?.(host) ?? null;
  }
}
