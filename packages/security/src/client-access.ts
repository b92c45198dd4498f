import type { Access, Action, Denial, RestrictedLimits } from '@lockstep/core';

import type { Requester } from './decide-access.ts';
import type { EntryPoint, EntryPointRefusal } from './decide-admission.ts';
import type { Grantee } from './permission-rules.ts';
import type { UserSettings } from './security-settings.ts';

/** See `NodeSecurity`. */
export interface CurrentSecurity {
  readonly generation: number;
  readonly hasUsers: boolean;
  readonly refusesGuests: string | null;
  readonly populatesUserId: boolean;
  recoversBranches(who: Grantee): boolean;
  user(name: string): UserSettings | undefined;
  groupsOf(user: string | null): readonly string[];
  findRefusal(entryPoint: EntryPoint): EntryPointRefusal | null;
  denies(who: Requester, action: Action, destination: string | null): Denial | null;
  grantedPrefixes(who: Grantee, host?: string): readonly string[] | null;
  roleIn(who: Grantee | null, host: string): 'none' | 'user' | 'administrator';
  requiredHosts(who: Grantee): readonly string[];
  restrictionOf(who: Grantee): RestrictedLimits | null;
}

/** How a client was admitted. */
export type AdmissionBasis =
  /** No users were configured. */
  | { readonly by: 'default'; readonly isLocal: boolean }
  | { readonly by: 'certificate' | 'anonymous' }
  | { readonly by: 'password'; readonly password: string | null };

/** Permissions of an admitted client, by the current configuration. */
export class ClientAccess implements Access {
  readonly user: string | null;
  readonly #security: CurrentSecurity;
  readonly #entryPoint: EntryPoint;
  readonly #entry: AdmissionBasis;

  constructor(security: CurrentSecurity, entryPoint: EntryPoint, user: string | null, entry: AdmissionBasis) {
    this.#security = security;
    this.#entryPoint = entryPoint;
    this.user = user;
    this.#entry = entry;
  }

  get owner(): string | null {
    return this.#entry.by === 'default' ? null : (this.user ?? '');
  }

  get groups(): readonly string[] {
    return this.#entry.by === 'default' ? [] : this.#security.groupsOf(this.user);
  }

  get mayLink(): boolean {
    // Without configured users, only clients on this machine may be links.
    if (this.#entry.by === 'default') return this.#entry.isLocal;
    return this.user !== null && this.#security.user(this.user)?.link === true && this.restriction === null;
  }

  get restriction(): RestrictedLimits | null {
    return this.#entry.by === 'default' ? null : this.#security.restrictionOf(this);
  }

  get populatesUserId(): boolean {
    return this.#security.populatesUserId;
  }

  get recoversBranches(): boolean {
    return this.#security.recoversBranches(this);
  }

  get generation(): number {
    return this.#security.generation;
  }

  get revoked(): string | null {
    return this.#findChangeOfLogin() ?? this.#security.findRefusal(this.#entryPoint)?.reason ?? null;
  }

  /**
   * Returns the same client under other settings. This is for previews of a change. `isRepeated`: the client is assumed
   * to reconnect with the same CONNECT, instead of keeping its connection.
   */
  under(security: CurrentSecurity, isRepeated: boolean): ClientAccess {
    return new ClientAccess(
      security,
      this.#entryPoint,
      this.user,
      isRepeated ? this.#nextEntry(security) : this.#entry,
    );
  }

  /**
   * Predicts how the client would be admitted if it logged in again under `security`. If it was admitted while there
   * were no users, nobody has checked its passcode, which is then assumed to be right.
   */
  #nextEntry(security: CurrentSecurity): AdmissionBasis {
    const entry = this.#entry;
    if (!security.hasUsers) return entry.by === 'default' ? entry : { by: 'default', isLocal: false };
    if (entry.by !== 'default') return entry;
    if (this.user === null) return this.#entryPoint.port === 'anonymous-stomp' ? { by: 'anonymous' } : entry;
    return security.user(this.user) === undefined ? entry : { by: 'certificate' };
  }

  #findChangeOfLogin(): string | null {
    const entry = this.#entry;
    if (entry.by === 'default')
      return this.#security.hasUsers ? 'This broker has users now: log in as one of them' : null;
    if (this.user === null) return this.#security.refusesGuests;
    const known = this.#security.user(this.user);
    if (known === undefined) return `There is no user ${this.user} any more`;
    const isChanged = entry.by === 'password' && known.password !== entry.password;
    return isChanged ? `The passcode of ${known.name} has changed: log in again` : null;
  }

  maySendAs(user: string): boolean {
    return this.#entry.by === 'default' || this.user === user;
  }

  denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null {
    // The client was admitted while there were no users. Once there are users, it may do nothing more. Its connection
    // may stay open for a few turns, because connections are checked again in steps.
    if (this.#entry.by === 'default' && !this.#security.hasUsers) return null;
    if (this.#entry.by === 'default') return { permission: action === 'write' ? 'write' : 'read', destination };
    const who = { user: this.user, groups: this.#security.groupsOf(this.user), temporaryOwner: temporaryOwner ?? null };
    return this.#security.denies(who, action, destination);
  }

  roleIn(host: string): 'none' | 'user' | 'administrator' {
    return this.#security.roleIn(this.#entry.by === 'default' ? null : this, host);
  }

  requiredHosts(): readonly string[] {
    return this.#entry.by === 'default' ? [] : this.#security.requiredHosts(this);
  }

  grantedPrefixes(host?: string): readonly string[] | null {
    return this.#entry.by === 'default' ? null : this.#security.grantedPrefixes(this, host);
  }
}
