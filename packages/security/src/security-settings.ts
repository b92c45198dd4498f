import type { RestrictedLimits } from '@lockstep/core';

import type { PermissionRule } from './permission-rules.ts';

export interface UserSettings {
  readonly name: string;
  /** See `PasswordHash`; null if the user can only log in with a certificate. */
  readonly password: string | null;
  /**
   * Whether this process made the hash, from a password in `LOCKSTEP_USERS`. Every node then has another hash for it.
   */
  readonly isHashedHere?: boolean;
  readonly groups: readonly string[];
  /** Whether links of other logical brokers may log in as this user. */
  readonly link: boolean;
}

/** An entry of `virtualHosts`. 0 means no limit. */
export interface VirtualHostSettings {
  readonly name: string;
  /** The groups whose users may use it; `*`: every client. */
  readonly groups: readonly string[];
  readonly maxConnections: number;
  readonly maxBytes: number;
}

/** The section `restricted` of the configuration. */
export interface RestrictedSettings extends RestrictedLimits {
  /** The groups whose users are restricted; `*`: every client. */
  readonly groups: readonly string[];
  /** The groups whose users are not restricted, whatever other groups they have. */
  readonly except: readonly string[];
}

/** The section `ldap` of the configuration. Times are in milliseconds. */
export interface LdapSettings {
  readonly servers: readonly string[];
  readonly startTls?: boolean | undefined;
  readonly ca?: string | undefined;
  readonly bindDn?: string | undefined;
  /** The password of `bindDn`. It is absent if none is configured, and if it names a secret that this node lacks. */
  readonly passcode?: string | undefined;
  readonly userBase: string;
  readonly userAttribute: string;
  readonly userFilter: string;
  readonly groupBase?: string | undefined;
  readonly groupFilter: string;
  readonly groupAttribute: string;
  readonly timeout: number;
  readonly cache: number;
}

/** The section `oidc` of the configuration. Times are in milliseconds. */
export interface OidcSettings {
  readonly issuer: string;
  readonly audience: string;
  readonly keysUrl?: string | undefined;
  readonly keysFile?: string | undefined;
  readonly ca?: string | undefined;
  readonly nameClaim: string;
  readonly groupsClaim: string;
  readonly timeout: number;
  readonly cache: number;
}

/** Users and permissions from the configuration. */
export interface SecuritySettings {
  readonly users: readonly UserSettings[];
  readonly ldap?: LdapSettings | undefined;
  readonly oidc?: OidcSettings | undefined;
  /** Null if every user may do everything. */
  readonly permissions: readonly PermissionRule[] | null;
  /** Absent: no user is restricted. */
  readonly restricted?: RestrictedSettings | undefined;
  /** The groups for `Access.recoversBranches`; absent: none. */
  readonly xaRecovery?: { readonly groups: readonly string[] } | undefined;
  /** See `Access.populatesUserId`. */
  readonly populateJMSXUserID?: boolean;
  /** Accepted values of the `host` header in CONNECT; null accepts any. */
  readonly hosts: readonly string[] | null;
  /** Whether clients without a login are refused while `permissions` is null. */
  readonly anonymousNeedsPermissions?: boolean;
  /** Absent: there is only the default host. */
  readonly virtualHosts?: readonly VirtualHostSettings[] | undefined;
  /** Whether a node without users refuses clients: it listens beyond loopback, or has permissions. */
  readonly needsUsers?: boolean;
  /**
   * Whether the node cannot use the broker's settings, so that `users` has only the users of the node's own
   * configuration.
   */
  readonly isUnusable?: boolean;
  /**
   * Whether the broker's settings have users. The users in the node's file are then meant to be local, and are not
   * compared with those of other nodes.
   */
  readonly isReplicated?: boolean;
}

/** The only group of clients without a login on an `anonymous` listener. */
export const ANONYMOUS_GROUP = 'anonymous';

/** Whether clients must log in. Otherwise every login is accepted. */
export function hasLogins({
  users,
  ldap,
  oidc,
}: Partial<Record<'ldap' | 'oidc', unknown>> & { readonly users?: readonly unknown[] | undefined }): boolean {
  return (users ?? []).length > 0 || ldap !== undefined || oidc !== undefined;
}

/**
 * Returns the realm of `ldap` and of `oidc`; null for an absent section. A realm is a text made of the keys that decide
 * a user's name and groups. The sessions of these users end when the realm changes. They continue when other keys
 * change, such as servers or timeouts.
 */
export function realmsOf({
  ldap,
  oidc,
}: Pick<SecuritySettings, 'ldap' | 'oidc'>): Record<'ldap' | 'oidc', string | null> {
  const ofLdap = ldap && [
    ldap.userBase,
    ldap.userAttribute,
    ldap.userFilter,
    ldap.groupBase,
    ldap.groupFilter,
    ldap.groupAttribute,
  ];
  const ofOidc = oidc && [oidc.issuer, oidc.audience, oidc.nameClaim, oidc.groupsClaim];
  return { ldap: JSON.stringify(ofLdap) ?? null, oidc: JSON.stringify(ofOidc) ?? null };
}

export function isUserName(text: string): boolean {
  // oxlint-disable-next-line no-control-regex -- it detects control characters
  return /^[^\u0000-\u001f\u007f]{1,255}$/.test(text);
}
