import type { Admission, ConnectionOrigin } from '@lockstep/core';
import type { Clock, Logger } from '@lockstep/kernel';
import type { AlarmCondition } from '@lockstep/node';

import { DirectoryUsers } from './directory-users.ts';
import type { DirectorySession, LookupResult } from './directory-users.ts';
import { ExternalAccess } from './external-access.ts';
import type { GroupPermissions, ExternalIdentity, LoginRefusal, LoginVerdict } from './external-access.ts';
import { explainMisspelledGroup, findMisspelledGroups } from './group-spellings.ts';
import { forgetOldest } from './login-cache.ts';
import type { LoginTrace } from './login-step.ts';
import { defaultPasswordQueueLimits, PasswordQueue } from './password-queue.ts';
import type { PasswordHasher } from './password-queue.ts';
import { refused, tooManyLogins, tryAgainLater, wrongLogin } from './refusals.ts';
import { SealedPasscode } from './sealed-passcode.ts';
import { isUserName, realmsOf } from './security-settings.ts';
import type { LdapSettings, OidcSettings, SecuritySettings } from './security-settings.ts';

/** A directory or an issuer of tokens. Its promises never reject. */
export interface LoginService {
  /** `login` is empty for a token. */
  check(login: string, passcode: string, trace?: LoginTrace): Promise<LoginVerdict>;
  /** Asks for a user without a password. */
  lookUp?(name: string): Promise<LookupResult>;
  /** Contacts all servers, and updates `failures`. */
  probe(): Promise<void>;
  /** Ends the pauses that follow wrong passwords. */
  forgetRefusals?(): void;
  /** The reasons why servers do not work, by their URLs. */
  readonly failures: ReadonlyMap<string, string>;
}

/** Creates the services. A function is called only if its section is configured. */
export interface LoginServices {
  ldap(settings: LdapSettings): LoginService;
  oidc(settings: OidcSettings): LoginService;
  /** Absent: nothing is logged. */
  readonly log?: Pick<Logger, 'warn'>;
}

const noService: LoginService = { check: async () => 'unavailable', probe: async () => {}, failures: new Map() };

/** For previews, which ask no directory and no issuer. */
export const noLoginServices: LoginServices = { ldap: () => noService, oidc: () => noService };

type Kind = 'ldap' | 'oidc';

/** A login for the directory. */
export interface DirectoryLogin {
  readonly login: string;
  readonly passcode: string;
  /** Lifetime of the session. */
  readonly sessionMs: number;
}

/** Logins that the directory checks at the same time. */
const directoryChecksMax = 8;
const passcodeLengthMax = 1024;
const issuerUnavailable = 'the keys of the issuer cannot be fetched now: try again later';
/**
 * How long a refusal by the directory is cached. This spares the directory the searches for a refused client that
 * reconnects at once.
 */
const refusalCacheMs = 5000;
/** Users with sessions are checked once in `cache`, but not more often than this. */
const lookupIntervalMsMin = 60_000;
const probeIntervalMs = { working: 30_000, failing: 3000 };

/** A service with the settings that it was created from. */
class Source<Settings> {
  readonly settings: Settings;
  readonly #service: LoginService;
  #probedAtMs = -Infinity;

  constructor(settings: Settings, create: (settings: Settings) => LoginService) {
    this.settings = settings;
    this.#service = create(settings);
  }

  async check(login: string, passcode: string, trace?: LoginTrace): Promise<LoginVerdict> {
    return this.#service.check(login, passcode, trace);
  }

  async lookUp(name: string): Promise<LookupResult> {
    return (await this.#service.lookUp?.(name)) ?? null;
  }

  forgetRefusals(): void {
    this.#service.forgetRefusals?.();
  }

  /** Returns the failures, and starts a probe if one is due, so that alarms begin and end without logins. */
  findFailures(clock: Clock): readonly (readonly [server: string, reason: string])[] {
    const { failures } = this.#service;
    if (clock.monotonicMs() - this.#probedAtMs >= probeIntervalMs[failures.size === 0 ? 'working' : 'failing']) {
      this.#probedAtMs = Infinity;
      void this.#service.probe().then(() => (this.#probedAtMs = clock.monotonicMs()));
    }
    return [...failures];
  }
}

/**
 * Admits the users of a directory, and clients with tokens. Neither may log in under the name of a configured user,
 * because they could then take over that user's durable subscriptions and send that name as `user-id`.
 */
export class ExternalLogins {
  readonly #services: LoginServices;
  readonly #permissions: GroupPermissions;
  readonly #hasher: Pick<PasswordHasher, 'fingerprint'>;
  readonly #clock: Clock;
  /**
   * The logins that wait for the directory. Configured users have a separate queue, so they never wait for the
   * directory.
   */
  readonly #queue: PasswordQueue;
  /** The directory's answers, by the fingerprint of name and password. */
  readonly #cache = new Map<string, { readonly verdict: ExternalIdentity | LoginRefusal; readonly untilMs: number }>();
  /** The running checks of the directory, by fingerprint. */
  readonly #checks = new Map<string, Promise<unknown>>();
  readonly #users: DirectoryUsers;
  /** Groups that have been compared with the names in `permissions`. */
  readonly #seenGroups = new Set<string>();
  #rules: SecuritySettings['permissions'] = null;
  /** Number of calls of `forgetLogins`. */
  #forgettings = 0;
  #ldap: Source<LdapSettings> | null = null;
  #oidc: Source<OidcSettings> | null = null;
  #realms: Readonly<Record<Kind, string | null>> = { ldap: null, oidc: null };
  #reservedNames: ReadonlySet<string> = new Set();
  /** Number of checks for which no server of the directory worked. */
  #outages = 0;
  #refusedTokens = 0;

  constructor(
    services: LoginServices,
    permissions: GroupPermissions,
    hasher: Pick<PasswordHasher, 'fingerprint'>,
    clock: Clock,
  ) {
    this.#services = services;
    this.#permissions = permissions;
    this.#hasher = hasher;
    this.#clock = clock;
    this.#queue = new PasswordQueue(clock, defaultPasswordQueueLimits, directoryChecksMax);
    this.#users = new DirectoryUsers({
      clock,
      lookUp: async (name) => {
        const source = this.#ldap;
        const result = (await source?.lookUp(name)) ?? null;
        return source === this.#ldap ? result : null;
      },
      allowsBinds: () => this.#allowsBinds,
      verify: (login, passcode) => this.#verify(login, passcode),
      onChanged: (name) => {
        this.#forgetCached(name);
        permissions.recheckSessions();
      },
    });
  }

  configure(settings: SecuritySettings): void {
    const ldap = renewSource(this.#ldap, settings.ldap, (given) => this.#services.ldap(given));
    if (ldap !== this.#ldap) this.#cache.clear();
    this.#ldap = ldap;
    this.#oidc = renewSource(this.#oidc, settings.oidc, (given) => this.#services.oidc(given));
    const realms = realmsOf(settings);
    if (realms.ldap !== this.#realms.ldap) this.#users.clear();
    this.#realms = realms;
    this.#reservedNames = new Set(settings.users.map(({ name }) => foldName(name)));
    this.#rules = settings.permissions;
    this.#seenGroups.clear();
  }

  /**
   * Forgets the cached logins of this user, or with null of all users, so that their next login asks the directory.
   * With null, the users of open sessions are checked soon.
   */
  forgetLogins(user: string | null): void {
    this.#forgettings++;
    this.#forgetCached(user);
    if (user === null) this.#users.makeDue();
  }

  #forgetCached(user: string | null): void {
    for (const [fingerprint, { verdict }] of this.#cache) {
      if ('name' in verdict && (user === null || verdict.name === user)) this.#cache.delete(fingerprint);
    }
  }

  /**
   * Forgets which passwords the directory has refused, including the passcode of `bindDn`, so that they are sent to the
   * directory again. A reload calls it.
   */
  forgetRefusals(): void {
    for (const [fingerprint, { verdict }] of this.#cache) if ('refusal' in verdict) this.#cache.delete(fingerprint);
    this.#ldap?.forgetRefusals();
  }

  get hasDirectory(): boolean {
    return this.#ldap !== null;
  }

  /** `cache: 0` is the setting for one-time passwords, which the node must not send a second time. */
  get #allowsBinds(): boolean {
    return (this.#ldap?.settings.cache ?? 0) > 0;
  }

  get acceptsTokens(): boolean {
    return this.#oidc !== null;
  }

  /** Number of wrong passwords and invalid tokens. */
  get failures(): number {
    return this.#queue.failures + this.#refusedTokens;
  }

  /** Call it regularly: it also probes the servers, and checks the users that have sessions. */
  findAlarms(): readonly AlarmCondition[] {
    if (this.#ldap !== null) this.#users.checkIfDue(Math.max(this.#ldap.settings.cache, lookupIntervalMsMin));
    const ofDirectory = this.#ldap?.findFailures(this.#clock) ?? [];
    const isDirectoryDown = ofDirectory.length >= new Set(this.#ldap?.settings.servers).size;
    return [
      ...ofDirectory.map(([server, reason]): AlarmCondition => ({
        code: 'directory-down',
        severity: isDirectoryDown ? 'critical' : 'warning',
        about: server,
        reason: `the directory server ${server} cannot check logins: ${reason}`,
        remedy: 'check the server and the section `ldap`; configured users can log in, and sessions continue',
      })),
      ...(this.#oidc?.findFailures(this.#clock) ?? []).map(([issuer, reason]): AlarmCondition => ({
        code: 'issuer-down',
        severity: 'critical',
        about: issuer,
        reason: `the keys of the issuer ${issuer} cannot be fetched: ${reason}`,
        remedy: 'check the issuer and the section `oidc`; configured users can log in, and sessions continue',
      })),
    ];
  }

  /** Calls `answer` in a later turn. */
  admitToken(token: string, answer: (admission: Admission) => void): void {
    void this.#checkToken(token).then((result) =>
      answer(typeof result === 'string' ? refused(result) : this.#enter('oidc', result)),
    );
  }

  /**
   * Calls `answer` before or after it returns. Returns a function that removes the login from the queue; null if the
   * login was not queued.
   */
  admitByDirectory(
    { login, passcode, sessionMs }: DirectoryLogin,
    from: ConnectionOrigin,
    answer: (admission: Admission) => void,
  ): (() => void) | null {
    const decide = (verdict: LoginVerdict): void => {
      if (verdict === 'unavailable') return answer(refused(`the directory cannot check logins now: ${tryAgainLater}`));
      if ('refusal' in verdict) return answer(verdict.isShown ? refused(verdict.refusal) : wrongLogin(login));
      if (this.#findFault(verdict) !== null) return answer(wrongLogin(login));
      const identity = { ...verdict, expiresAtMs: this.#clock.wallMs() + sessionMs };
      const credentials = this.#allowsBinds
        ? {
            login,
            passcode: new SealedPasscode(passcode),
            fingerprint: this.#hasher.fingerprint(verdict.name, passcode),
          }
        : null;
      answer(this.#enter('ldap', identity, this.#users.enter(identity, credentials)));
    };
    if (!isPlausible(passcode) || this.#findFault({ name: login }) !== null) {
      answer(wrongLogin(login));
      return null;
    }
    const fingerprint = this.#hasher.fingerprint(login, passcode);
    const outagesBefore = this.#outages;
    const answerFromCache = (): boolean => {
      const cached = this.#cache.get(fingerprint);
      if (cached !== undefined && this.#clock.monotonicMs() < cached.untilMs) decide(cached.verdict);
      // While this login waited in the queue, the check of another login found that no server works. This login fails
      // at once, instead of waiting for the same timeouts again.
      else if (this.#outages !== outagesBefore) decide('unavailable');
      else return false;
      return true;
    };
    /** Resolves with whether the password is correct; with null if that is unknown, or was known before. */
    const check = async (): Promise<boolean | null> => {
      // Clients at many addresses may send the same name and wrong password. They share one check, so that the
      // directory counts one failure.
      const running = this.#checks.get(fingerprint);
      if (running !== undefined && (await running.then(answerFromCache))) return null;
      const verdict = await this.#runCheck(fingerprint, login, passcode);
      decide(verdict);
      return verdict === 'unavailable' ? null : 'name' in verdict || verdict.isShown === true;
    };
    if (answerFromCache()) return null;
    const withdraw = this.#queue.add(from.remote.host, {
      login: foldName(login),
      isLeaving: () => from.isLeaving?.() === true,
      answerFromCache,
      check: (report) => void check().then(report),
    });
    if (withdraw === null) answer(tooManyLogins);
    return withdraw;
  }

  /**
   * Tries a password at the directory, without the caches. Resolves with the user, or with the reason for a refusal.
   * A wrong password counts towards the directory's lockout.
   */
  async tryDirectory(login: string, passcode: string, trace: LoginTrace): Promise<ExternalIdentity | string> {
    const fail = (step: string, detail: string): string => {
      trace({ step, detail, failed: true });
      return detail;
    };
    const fault = this.#findFault({ name: login });
    if (fault !== null) return fail('name', fault);
    if (!isPlausible(passcode))
      return fail('password', `it must have 1 to ${passcodeLengthMax} characters, without NUL`);
    const verdict = await this.#ask(() => this.#ldap, login, passcode, trace);
    if (verdict === 'unavailable') return 'no server of the directory can check logins now';
    this.#cache.delete(this.#hasher.fingerprint(login, passcode));
    if ('refusal' in verdict) return verdict.refusal;
    const faultOfEntry = this.#findFault(verdict);
    return faultOfEntry === null ? verdict : fail('name', faultOfEntry);
  }

  /** Tries a token. Resolves with the user, or with the reason for a refusal. Only the issuer reports steps. */
  tryToken(token: string, trace: LoginTrace): Promise<ExternalIdentity | string> {
    return this.#checkToken(token, trace);
  }

  /**
   * Checks a login at the directory or issuer that `current` returns. If a change of the settings replaces that source
   * during the check, the login is checked again at the new source.
   */
  async #ask(
    current: () => Source<unknown> | null,
    login: string,
    passcode: string,
    trace?: LoginTrace,
  ): Promise<LoginVerdict> {
    for (;;) {
      const source = current();
      if (source === null) return { refusal: 'this broker no longer accepts such logins' };
      const verdict = await source.check(login, passcode, trace);
      if (source === current()) return verdict;
    }
  }

  /**
   * Checks the passcode of open sessions again. It does not run beside a login with the same passcode, so that a wrong
   * one costs one failure.
   */
  async #verify(login: string, passcode: string): Promise<LoginVerdict> {
    const fingerprint = this.#hasher.fingerprint(login, passcode);
    await this.#checks.get(fingerprint);
    return this.#runCheck(fingerprint, login, passcode);
  }

  async #runCheck(fingerprint: string, login: string, passcode: string): Promise<LoginVerdict> {
    const checking = this.#askDirectory(fingerprint, login, passcode);
    this.#checks.set(fingerprint, checking);
    const verdict = await checking;
    this.#checks.delete(fingerprint);
    return verdict;
  }

  async #askDirectory(fingerprint: string, login: string, passcode: string): Promise<LoginVerdict> {
    const forgettingsBefore = this.#forgettings;
    const verdict = await this.#ask(() => this.#ldap, login, passcode);
    if (verdict !== 'unavailable' && 'name' in verdict) this.#users.update(verdict.name, verdict);
    if (verdict === 'unavailable') this.#outages++;
    // If `forgetLogins` was called during the check, an accepted login is not cached: the user may just have been
    // removed.
    else if ('refusal' in verdict || this.#forgettings === forgettingsBefore) {
      const lastsMs = 'refusal' in verdict ? refusalCacheMs : (this.#ldap?.settings.cache ?? 0);
      forgetOldest(this.#cache);
      this.#cache.set(fingerprint, { verdict, untilMs: this.#clock.monotonicMs() + lastsMs });
    }
    return verdict;
  }

  /** Logs each group once for the current settings. */
  #reportMisspelledGroups({ name, groups }: ExternalIdentity): void {
    if (groups.every((group) => this.#seenGroups.has(group))) return;
    for (const found of findMisspelledGroups(groups, this.#rules)) {
      if (!this.#seenGroups.has(found.group)) this.#services.log?.warn(explainMisspelledGroup(found), { user: name });
    }
    for (const group of groups) {
      forgetOldest(this.#seenGroups);
      this.#seenGroups.add(group);
    }
  }

  async #checkToken(token: string, trace?: LoginTrace): Promise<ExternalIdentity | string> {
    const verdict = await this.#ask(() => this.#oidc, '', token, trace);
    if (verdict === 'unavailable') return issuerUnavailable;
    const result = 'refusal' in verdict ? verdict.refusal : (this.#findFault(verdict) ?? verdict);
    if (typeof result !== 'string') return result;
    this.#refusedTokens++;
    return `the token is refused: ${result}`;
  }

  #findFault({ name }: Pick<ExternalIdentity, 'name'>): string | null {
    if (!isUserName(name)) return 'the name of its user must have 1 to 255 characters, without control characters';
    return this.#reservedNames.has(foldName(name)) ? `${name} is the name of a configured user` : null;
  }

  #enter(kind: Kind, identity: ExternalIdentity, session?: DirectorySession): Admission {
    this.#reportMisspelledGroups(identity);
    return { outcome: 'admitted', access: this.#accessOf(kind, this.#realms[kind], identity, session) };
  }

  /**
   * For previews: returns the access of the same user under this object's settings, without an expiry. `isRepeated`:
   * the user logs in again.
   */
  adopt({ user: name, groups, source: { kind, realm } }: ExternalAccess, isRepeated: boolean): ExternalAccess {
    const current = isRepeated ? (this.#realms[kind] ?? realm) : realm;
    return this.#accessOf(kind, current, { name, groups, expiresAtMs: Infinity });
  }

  #accessOf(kind: Kind, realm: string | null, identity: ExternalIdentity, session?: DirectorySession): ExternalAccess {
    const findRefusal = (): string | null => {
      const refusal = session?.refusal ?? null;
      if (refusal !== null) return refusal;
      if (this.#realms[kind] !== realm) return `The settings of \`${kind}\` have changed: log in again`;
      return this.#findFault(identity) === null
        ? null
        : `There is a configured user ${identity.name} now: log in again`;
    };
    const checkRenewal = async (token: string): Promise<ExternalIdentity | string | null> => {
      const result = await this.#checkToken(token);
      return result === issuerUnavailable ? null : result;
    };
    const checkToken = kind === 'oidc' ? checkRenewal : null;
    const parts = { permissions: this.#permissions, clock: this.#clock, findRefusal, checkToken };
    return new ExternalAccess(identity, { ...parts, source: { kind, realm }, directorySession: session });
  }
}

/**
 * A bind with an empty password is anonymous, and may succeed for any name (RFC 4513 §5.1.2). Some servers end a password
 * at a NUL, and close the connection after a very long one, which would count as their failure.
 */
function isPlausible(passcode: string): boolean {
  return passcode !== '' && passcode.length <= passcodeLengthMax && !passcode.includes('\0');
}

/** Keeps the source, with what it has learned, if its settings are the same. */
function renewSource<Settings>(
  source: Source<Settings> | null,
  settings: Settings | undefined,
  create: (settings: Settings) => LoginService,
): Source<Settings> | null {
  if (settings === undefined) return null;
  return JSON.stringify(source?.settings) === JSON.stringify(settings) ? source : new Source(settings, create);
}

/** Returns the same text for all spellings that a directory treats as one name (RFC 4518). */
export function foldName(name: string): string {
  const visible = name.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '');
  return visible.toUpperCase().toLowerCase().replace(/\s+/g, ' ').trim();
}
