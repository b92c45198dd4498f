/** Keeps a node from repeating a wrong password until the directory locks the account. */
import { createHmac, randomBytes } from 'node:crypto';

import { Lock } from '@rocicorp/lock';

import type { Clock } from '@lockstep/kernel';
import { forgetOldest } from '@lockstep/security';

import { LdapError, results, valueOf } from './ldap-connection.ts';
import type { LdapConnection, LdapEntry } from './ldap-connection.ts';

const hourMs = 3_600_000;
/**
 * The pause after the directory has reported the account as locked, expired or disabled. It is short, because such
 * binds do not count towards a lockout.
 */
const unusableAccountPauseMs = 60_000;
/** For this long after a successful bind, further binds at that server run side by side instead of one at a time. */
const confirmedMs = 1000;

/**
 * The pause after a wrong password: one hour, doubled with each further refusal, up to a day. Usual lockout policies
 * forget a failure after 10 to 30 minutes, but some never do, so the pauses grow.
 */
function pauseHours(refusals: number): number {
  return Math.min(2 ** (refusals - 1), 24);
}

/** Whether the directory counts this answer to a bind towards a lockout. */
export function isWrongPassword({ result, accountState }: LdapError): boolean {
  return result === results.invalidCredentials && accountState === null;
}

/** The account `bindDn`, which all nodes share. */
export class ServiceAccount {
  readonly #dn: string;
  readonly #passcode: string | undefined;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When each server last accepted the passcode, unless it has refused it since. */
  readonly #acceptedAtMs = new Map<string, number>();
  readonly #locks = new Map<string, Lock>();
  /**
   * The pause after a refused bind. It does not apply to the servers that accept the passcode, because the refusing
   * server may be a replica that is out of date.
   */
  #pause: { readonly untilMs: number; readonly reason: string } | null = null;
  #refusals = 0;

  /** `passcode` is undefined if the node lacks the secret. */
  constructor(dn: string, passcode: string | undefined, clock: Pick<Clock, 'monotonicMs'>) {
    this.#dn = dn;
    this.#passcode = passcode;
    this.#clock = clock;
  }

  /** @throws Error with the reason why the node does not bind at this server now */
  requireUsable(server: string): void {
    if (this.#passcode === undefined) throw new Error('this node lacks the secret that `ldap.passcode` names');
    if (this.#isPaused && !this.#acceptedAtMs.has(server)) throw new Error(this.#pause!.reason);
  }

  /**
   * Binds as the account. Of concurrent logins, one binds first, so that a wrong passcode costs one failure at the
   * directory and not one for each login.
   */
  async bind(connection: LdapConnection): Promise<void> {
    const { server } = connection;
    const isConfirmed = (): boolean =>
      this.#clock.monotonicMs() - (this.#acceptedAtMs.get(server) ?? -Infinity) < confirmedMs;
    // All servers share one lock until one of them has accepted the passcode. From then on each server has its own
    // lock, so that a server that hangs does not hold up the others.
    const key = this.#acceptedAtMs.size === 0 ? '' : server;
    const lock = this.#locks.getOrInsertComputed(key, () => new Lock());
    const isBound = await lock.withLock(async () => {
      if (isConfirmed()) return false;
      await this.#bindNow(connection);
      return true;
    });
    if (!isBound) await this.#bindNow(connection);
  }

  /** Allows the next bind at once. */
  resume(): void {
    this.#pause = null;
  }

  get #isPaused(): boolean {
    return this.#pause !== null && this.#clock.monotonicMs() < this.#pause.untilMs;
  }

  async #bindNow(connection: LdapConnection): Promise<void> {
    const { server } = connection;
    this.requireUsable(server);
    try {
      await connection.bind('the bind with `bindDn` and `passcode`', this.#dn, this.#passcode!);
    } catch (error) {
      if (!(error instanceof LdapError) || (error.accountState === null && !isWrongPassword(error))) throw error;
      this.#acceptedAtMs.delete(server);
      if (!this.#isPaused) this.#beginPause(error);
      throw new Error(this.#pause!.reason, { cause: error });
    }
    if (!this.#acceptedAtMs.has(server)) this.#refusals = 0;
    this.#acceptedAtMs.set(server, this.#clock.monotonicMs());
  }

  #beginPause(error: LdapError): void {
    const nowMs = this.#clock.monotonicMs();
    if (!isWrongPassword(error)) {
      this.#pause = { untilMs: nowMs + unusableAccountPauseMs, reason: error.message };
      return;
    }
    const hours = pauseHours(++this.#refusals);
    const remedy = `the node waits ${hours} h, so that the account is not locked: correct the passcode, and send the node SIGHUP`;
    const reason = `the bind with \`bindDn\` and \`passcode\` is answered with InvalidCredentials; ${remedy}`;
    this.#pause = { untilMs: nowMs + hours * hourMs, reason };
  }
}

/** A password that a user has sent. */
export interface PasswordClaim {
  readonly account: string;
  readonly passcode: string;
  /** Changes when the account gets a new password; empty if the directory does not show that. */
  readonly version: string;
  /**
   * The `modifyTimestamp` of the user's entry. It changes with the password, but also with anything else in the entry,
   * at some servers even with each failed bind. Null if the entry lacks it, or has attributes of a password policy.
   */
  readonly modified: string | null;
}

/**
 * The attributes with the time of the last password change, in Active Directory, in the password policy of OpenLDAP,
 * and in FreeIPA.
 */
const versionAttributes = ['pwdLastSet', 'pwdChangedTime', 'krbLastPwdChange'];

/** The attributes of a user's entry that `claimOf` reads. */
export const claimAttributes: readonly string[] = [...versionAttributes, 'pwdFailureTime', 'modifyTimestamp'];

/** See `PasswordClaim.version`. */
export function passwordVersionOf(entry: LdapEntry): string {
  return versionAttributes.map((name) => valueOf(entry, name) ?? '').join('');
}

export function claimOf(account: string, passcode: string, entry: LdapEntry): PasswordClaim {
  const version = passwordVersionOf(entry);
  const hasPolicy = version !== '' || valueOf(entry, 'pwdFailureTime') !== undefined;
  const modified = hasPolicy ? undefined : valueOf(entry, 'modifyTimestamp');
  return { account, passcode, version, modified: modified?.toString() ?? null };
}

/** The passwords of users that the directory has called wrong. */
export class WrongPasswords {
  readonly #key = randomBytes(32);
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #pauses = new Map<string, { refusals: number; untilMs: number; modified: string | null }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  has(claim: PasswordClaim): boolean {
    const pause = this.#pauses.get(this.#fingerprint(claim));
    if (pause === undefined || this.#clock.monotonicMs() >= pause.untilMs) return false;
    // If the user's entry has been modified, the password may have been changed and be right now, so the pause ends.
    // That applies only to the first pause, because some servers modify the entry for each failed bind.
    return pause.refusals > 1 || claim.modified === null || claim.modified === pause.modified;
  }

  add(claim: PasswordClaim): void {
    const fingerprint = this.#fingerprint(claim);
    const refusals = (this.#pauses.get(fingerprint)?.refusals ?? 0) + 1;
    forgetOldest(this.#pauses);
    const untilMs = this.#clock.monotonicMs() + pauseHours(refusals) * hourMs;
    this.#pauses.set(fingerprint, { refusals, untilMs, modified: claim.modified });
  }

  delete(claim: PasswordClaim): void {
    this.#pauses.delete(this.#fingerprint(claim));
  }

  clear(): void {
    this.#pauses.clear();
  }

  #fingerprint({ account, passcode, version }: PasswordClaim): string {
    return createHmac('sha256', this.#key)
      .update(JSON.stringify([account, passcode, version]))
      .digest('base64');
  }
}
