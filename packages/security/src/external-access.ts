import type { Access, Action, Denial, RenewableToken, RestrictedLimits } from '@lockstep/core';
import type { Clock, Timer } from '@lockstep/kernel';

import type { Requester } from './decide-access.ts';
import type { Grantee } from './permission-rules.ts';

/** A user that the directory or a token vouches for. */
export interface ExternalIdentity {
  readonly name: string;
  readonly groups: readonly string[];
  /** End of the session by the wall clock, milliseconds since the epoch; Infinity: none. */
  readonly expiresAtMs: number;
  /** Changes when the account gets a new password; empty or absent if the directory does not show that. */
  readonly passwordVersion?: string;
  /** The password is so new that the directory may have accepted the previous one. */
  readonly mayBeOldPassword?: boolean;
}

export interface LoginRefusal {
  readonly refusal: string;
  /** The directory has accepted the password, so the client may learn the reason. */
  readonly isShown?: true;
  /**
   * The password is wrong, or the account is removed or disabled. Absent for a lockout, which a stranger can cause, and
   * for an expired password.
   */
  readonly endsSessions?: true;
  /** The account is locked, so the directory has not looked at the password. */
  readonly isLocked?: true;
}

/** The result of a check. `unavailable`: no server could decide, and `LoginService.failures` has the reasons. */
export type LoginVerdict = ExternalIdentity | LoginRefusal | 'unavailable';

export function areSameGroups(a: readonly string[], b: readonly string[]): boolean {
  return JSON.stringify(a.toSorted()) === JSON.stringify(b.toSorted());
}

/** The permissions of groups on this node. */
export interface GroupPermissions {
  readonly generation: number;
  denies(who: Requester, action: Action, destination: string | null): Denial | null;
  grantedPrefixes(who: Grantee, host?: string): readonly string[] | null;
  roleIn(who: Grantee, host: string): 'none' | 'user' | 'administrator';
  requiredHosts(who: Grantee): readonly string[];
  restrictionOf(who: Grantee): RestrictedLimits | null;
  readonly populatesUserId: boolean;
  recoversBranches(who: Grantee): boolean;
  /** Has all sessions check their permissions again. */
  recheckSessions(): void;
}

/**
 * Checks a token with which a client renews its login. Resolves with the user, with the reason to refuse the token, or
 * with null if the keys of the issuer cannot be fetched now.
 */
type CheckToken = (token: string) => Promise<ExternalIdentity | string | null>;

export interface ExternalAccessParts {
  readonly permissions: GroupPermissions;
  readonly clock: Clock;
  /** The section that has admitted the user, and its realm at that time (`realmsOf`). */
  readonly source: { readonly kind: 'ldap' | 'oidc'; readonly realm: string | null };
  /** Returns why the current settings no longer admit the user; null if they do. */
  readonly findRefusal: () => string | null;
  /** Its groups replace those of the login. */
  readonly directorySession?: (Pick<ExternalIdentity, 'groups'> & Required<Pick<Access, 'hold'>>) | undefined;
  /** Null: the user has logged in with a password. */
  readonly checkToken: CheckToken | null;
}

/**
 * The longest delay of the timer that checks the expiry. The expiry is a time of the wall clock, which may be set
 * meanwhile.
 */
const expiryCheckMsMax = 60_000;
const renewalRetryMs = 1000;

/** Permissions of a client that the directory or a token has admitted. */
export class ExternalAccess implements Access {
  readonly user: string;
  readonly owner: string;
  readonly mayLink = false;
  readonly token?: RenewableToken;
  readonly #parts: ExternalAccessParts;
  #identity: ExternalIdentity;
  /**
   * The latest renewal. Each renewal waits for the previous one, so that they take effect in the order of their frames.
   * A refused renewal need not end the session, so further renewals can follow it.
   */
  #lastRenewal: Promise<string | null> = Promise.resolve(null);
  /**
   * The token of the latest renewal, if it could not be checked because the issuer is down. The previous token applies
   * until this one has been checked.
   */
  #uncheckedToken: string | null = null;
  /** Why an `#uncheckedToken` was refused when it could finally be checked. */
  #lateRefusal: string | null = null;
  #onExpired: (() => void) | null = null;
  #timer: Timer | null = null;
  #isRetrying = false;

  constructor(identity: ExternalIdentity, parts: ExternalAccessParts) {
    this.user = identity.name;
    this.owner = identity.name;
    this.#identity = identity;
    this.#parts = parts;
    const { checkToken } = parts;
    if (checkToken === null) return;
    this.token = {
      watch: (onExpired) => this.#watch(onExpired),
      renew: (token) =>
        (this.#lastRenewal = this.#lastRenewal.then(async () => this.#renew(token, await checkToken(token)))),
    };
  }

  get groups(): readonly string[] {
    return (this.#parts.directorySession ?? this.#identity).groups;
  }

  get source(): ExternalAccessParts['source'] {
    return this.#parts.source;
  }

  get restriction(): RestrictedLimits | null {
    return this.#parts.permissions.restrictionOf(this);
  }

  get populatesUserId(): boolean {
    return this.#parts.permissions.populatesUserId;
  }

  get recoversBranches(): boolean {
    return this.#parts.permissions.recoversBranches(this);
  }

  get generation(): number {
    return this.#parts.permissions.generation;
  }

  get revoked(): string | null {
    if (this.#lateRefusal !== null) return `The renewal of ${this.user} has failed: ${this.#lateRefusal}`;
    if (this.#leftMs > 0) return this.#parts.findRefusal();
    if (this.#uncheckedToken !== null)
      return `The token of ${this.user} has expired, and the keys of the issuer cannot be fetched to check the new one: try again later`;
    return `The ${this.token === undefined ? 'session' : 'token'} of ${this.user} has expired: log in again`;
  }

  hold(): () => void {
    return this.#parts.directorySession?.hold() ?? (() => {});
  }

  maySendAs(user: string): boolean {
    return this.user === user;
  }

  denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null {
    const who = { user: this.user, groups: this.groups, temporaryOwner: temporaryOwner ?? null };
    return this.#parts.permissions.denies(who, action, destination);
  }

  roleIn(host: string): 'none' | 'user' | 'administrator' {
    return this.#parts.permissions.roleIn(this, host);
  }

  requiredHosts(): readonly string[] {
    return this.#parts.permissions.requiredHosts(this);
  }

  grantedPrefixes(host?: string): readonly string[] | null {
    return this.#parts.permissions.grantedPrefixes(this, host);
  }

  get #leftMs(): number {
    return this.#identity.expiresAtMs - this.#parts.clock.wallMs();
  }

  #watch(onExpired: (() => void) | null): void {
    this.#onExpired = onExpired;
    this.#timer?.cancel();
    if (onExpired === null) return;
    const delayMs = Math.min(this.#leftMs, this.#uncheckedToken === null ? expiryCheckMsMax : renewalRetryMs);
    this.#timer = this.#parts.clock.setTimer(Math.max(0, delayMs), () => {
      if (this.#leftMs <= 0) return onExpired();
      this.#watch(onExpired);
      this.#retryRenewal();
    });
  }

  /** Starts at most one check at a time. Its result is dropped if the client has sent another token meanwhile. */
  #retryRenewal(): void {
    const token = this.#uncheckedToken;
    if (token === null || this.#isRetrying) return;
    this.#isRetrying = true;
    void this.#parts.checkToken!(token).then((next) => {
      this.#isRetrying = false;
      if (token !== this.#uncheckedToken) return;
      this.#lateRefusal = this.#renew(token, next);
      if (this.#lateRefusal !== null) this.#onExpired?.();
    });
  }

  /**
   * Takes the result of a renewal's check, and returns the reason to refuse the token, or null. If the issuer is down
   * (`next` is null), the token is kept for a later check and not refused, because an ERROR can end the session.
   */
  #renew(token: string, next: ExternalIdentity | string | null): string | null {
    this.#uncheckedToken = next === null ? token : null;
    if (next === null) {
      this.#watch(this.#onExpired);
      return null;
    }
    if (typeof next === 'string') return next;
    if (next.name !== this.user) return `the token is for user ${next.name}, and this connection for ${this.user}`;
    const keepsGroups = areSameGroups(this.#identity.groups, next.groups);
    this.#identity = next;
    this.#watch(this.#onExpired);
    if (!keepsGroups) this.#parts.permissions.recheckSessions();
    return null;
  }
}
