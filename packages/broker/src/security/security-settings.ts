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

/** Users and permissions from the configuration. */
export interface SecuritySettings {
  /** If empty, every login is accepted. */
  readonly users: readonly UserSettings[];
  /** Null if every user may do everything. */
  readonly permissions: readonly PermissionRule[] | null;
  /** Accepted values of the `host` header in CONNECT; null accepts any. */
  readonly hosts: readonly string[] | null;
  /** Whether a node without users refuses clients: it listens beyond loopback, or has permissions. */
  readonly needsUsers?: boolean;
  /** Whether the broker's settings have users. Those of the node are then meant to be its own. */
  readonly isReplicated?: boolean;
}

/** The only group of clients without a login on an `anonymous` listener. */
export const ANONYMOUS_GROUP = 'anonymous';
