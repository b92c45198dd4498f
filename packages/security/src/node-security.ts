import type { UserView } from '@lockstep/api';
import type {
  AccessControl,
  Action,
  Admission,
  ConnectCredentials,
  ConnectionOrigin,
  Denial,
  RestrictedLimits,
} from '@lockstep/core';
import { defaultHost, isLoopback } from '@lockstep/kernel';
import type { Address, Clock } from '@lockstep/kernel';

import { ClientAccess } from './client-access.ts';
import type { AdmissionBasis } from './client-access.ts';
import { decideHostAccess } from './decide-access.ts';
import type { Requester } from './decide-access.ts';
import { decideAdmission } from './decide-admission.ts';
import type { AdmissionDecision, EntryPoint, AdmissionFacts, EntryPointRefusal } from './decide-admission.ts';
import { digestUsers } from './digest-users.ts';
import { ExternalLogins, noLoginServices } from './external-logins.ts';
import type { LoginServices } from './external-logins.ts';
import { noCatalog } from '@lockstep/node';
import type { AccessPreview, DestinationCatalog, NodeAccess, OtherMembers } from '@lockstep/node';
import { LoginCache } from './login-cache.ts';
import { isRabbitMqHash, parsePasswordHash, PASSWORD_COST } from './password-hash.ts';
import type { PasswordHash } from './password-hash.ts';
import { PasswordQueue } from './password-queue.ts';
import type { PasswordHasher, PasswordQueueLimits } from './password-queue.ts';
import { allPermissions, PermissionRules } from './permission-rules.ts';
import type { Grantee } from './permission-rules.ts';
import { isToken, missingLogin, refused, tooManyLogins, withoutToken, wrongLogin } from './refusals.ts';
import { ANONYMOUS_GROUP, hasLogins } from './security-settings.ts';
import type { SecuritySettings, UserSettings, VirtualHostSettings } from './security-settings.ts';
import { levelOfUser } from './user-level.ts';
import { HostPermissions } from './host-permissions.ts';
import { ConnectionAccess, enterHost, findHost, refuseUnknownAlias } from './connection-access.ts';
import { RecentAccess } from './recent-access.ts';
import { SettingsPreview } from './settings-preview.ts';

/** Hash for unknown users, so that their check takes as long as that of existing ones. */
const UNKNOWN_USER_HASH: PasswordHash = { ...PASSWORD_COST, salt: new Uint8Array(16), hash: new Uint8Array(32) };

export interface AccessPolicy {
  /** Whether clients without a login are admitted even though users are configured. */
  readonly anonymous: boolean;
  /** Absent: a listener for STOMP clients. */
  readonly entryPoint?: EntryPoint;
  /** Name of the listener in reports of refused logins: `stomps`, `admin`. */
  readonly listener?: string;
  /** Lifetime of the sessions of LDAP users; absent: unlimited. */
  readonly directorySessionMs?: number;
}

/** A login that was refused. */
export interface RefusedLogin {
  readonly login: string | null;
  readonly remote: Address;
  readonly listener: string | null;
  readonly reason: string;
}

/** The part of the `AdmissionFacts` that the node's log determines. */
export interface LogProgress extends Pick<AdmissionFacts, 'isWitness' | 'contact'> {
  readonly knowsSettings: boolean;
}

type Answer = (admission: Admission) => void;

const noOthers: OtherMembers = { withUsers: null, isKnown: true, ask: () => Promise.resolve() };
const caughtUp: LogProgress = { isWitness: false, contact: 'caught-up', knowsSettings: true };
/**
 * How often a STOMP login that arrives before the node is ready checks again. The wait is short: a node reads no
 * CONNECT before it has caught up, so only the last steps of its start remain.
 */
const readyPollMs = 10;

/**
 * Added to the log line, but not to the client's ERROR, when a CONNECT names an unknown `host`. Many clients send the
 * name of the server as `host`.
 */
const hostsAdvice =
  '; if it is a name of this broker, make it an alias of the default host with `lockstep hosts aliases add`';

/** Users and permissions of a node. They can change while it runs. */
export class NodeSecurity implements NodeAccess {
  /** Users of the LDAP directory, and tokens. */
  readonly external: ExternalLogins;
  readonly recent: RecentAccess = new RecentAccess();
  readonly #hasher: PasswordHasher;
  readonly #clock: Clock;
  readonly #queue: PasswordQueue;
  readonly #loginCache = new LoginCache();
  readonly #listeners: (() => void)[] = [];
  readonly #refusalListeners: ((refused: RefusedLogin) => void)[] = [];
  #users: ReadonlyMap<string, UserSettings> = new Map();
  /** The rules of all virtual hosts in one list, for display. */
  #rules: PermissionRules | null = null;
  #hosts = new HostPermissions({ permissions: null });
  #settings: SecuritySettings;
  #usersDigest: string | null = null;
  #generation = 0;
  #catalog: DestinationCatalog = noCatalog;
  #members: OtherMembers = noOthers;
  #progress: () => LogProgress = () => caughtUp;

  constructor(
    settings: SecuritySettings,
    hasher: PasswordHasher,
    clock: Clock,
    services: LoginServices,
    limits?: PasswordQueueLimits,
  ) {
    this.#hasher = hasher;
    this.#clock = clock;
    this.#queue = new PasswordQueue(clock, limits);
    this.external = new ExternalLogins(services, this, hasher, clock);
    this.#settings = settings;
    this.reload(settings);
  }

  /** Changes with each `reload`. */
  get generation(): number {
    return this.#generation;
  }

  /** Applies immediately, also to connected clients. */
  reload(settings: SecuritySettings): void {
    const { users, permissions } = settings;
    this.#settings = settings;
    this.external.configure(settings);
    this.#users = new Map(users.map((user) => [user.name, user]));
    this.#rules = permissions === null ? null : new PermissionRules(permissions);
    this.#hosts = new HostPermissions(settings);
    this.#usersDigest = settings.isReplicated === true ? null : digestUsers(settings);
    this.#loginCache.passwordsChanged();
    this.recheckSessions();
  }

  /** Returns what `reload` would do. `catalog`: the destinations under the same settings. */
  preview(settings: SecuritySettings, catalog: DestinationCatalog): AccessPreview {
    const next = new NodeSecurity(settings, this.#hasher, this.#clock, noLoginServices);
    [next.#catalog, next.#members, next.#progress] = [catalog, this.#members, this.#progress];
    return new SettingsPreview(this, next);
  }

  compareWith(members: OtherMembers): void {
    this.#members = members;
  }

  /** Call it before a port opens: until then, the node counts as caught up. */
  useLogProgress(progress: () => LogProgress): void {
    this.#progress = progress;
  }

  membersChanged(): void {
    this.recheckSessions();
  }

  recheckSessions(): void {
    this.#generation += 1;
    for (const listener of this.#listeners) listener();
  }

  get admissionFacts(): AdmissionFacts {
    const { isWitness, contact, knowsSettings } = this.#progress();
    const { needsUsers, isUnusable } = this.#settings;
    return {
      isWitness,
      contact,
      settings: isUnusable === true ? 'unusable' : knowsSettings ? 'known' : 'unknown',
      hasLogins: this.hasUsers,
      needsLogins: needsUsers === true,
      membersWithLogins: this.#members.withUsers,
    };
  }

  /** Why the entry point stays closed until an operator acts; null: it is open, or will be. */
  findRefusal(entryPoint: EntryPoint): EntryPointRefusal | null {
    const decision = decideAdmission(this.admissionFacts, entryPoint);
    return typeof decision === 'string' || decision.cause === 'not-ready' ? null : decision;
  }

  refusesClients(anonymous: boolean): string | null {
    return this.findRefusal(entryPointOf({ anonymous }))?.reason ?? null;
  }

  /** Resolves when the node knows whether other members have users, as far as they are reachable. */
  async askMembersAboutUsers(asksAgain = false): Promise<void> {
    if (!this.hasUsers && (asksAgain || !this.#members.isKnown)) await this.#members.ask();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  useCatalog(catalog: DestinationCatalog): void {
    this.#catalog = catalog;
  }

  mayJoin(queue: string, topics: string): boolean {
    return this.#hosts.mayJoin(queue, topics);
  }

  /** Returns the access control of a listener. */
  forListener(policy: AccessPolicy): AccessControl {
    return { admit: (claim, from, answer) => this.#admit(policy, claim, from, answer) };
  }

  onRefusedLogin(listener: (refused: RefusedLogin) => void): void {
    this.#refusalListeners.push(listener);
  }

  /** The configured users with their permissions, without password hashes. */
  get users(): readonly UserView[] {
    return [...this.#users.values()].map(({ name, groups, password, link }) => ({
      name,
      level: levelOfUser(name),
      groups,
      hasPassword: password !== null,
      hasRabbitMqHash: isRabbitMqHash(password),
      link,
      permissions: this.#hosts.markUnusable(
        { user: name, groups },
        this.#rules?.permissionsOf({ user: name, groups }) ?? allPermissions,
      ),
    }));
  }

  user(name: string): UserSettings | undefined {
    return this.#users.get(name);
  }

  get permissions(): SecuritySettings['permissions'] {
    return this.#settings.permissions;
  }

  /** Number of wrong passcodes. */
  get failedLogins(): number {
    return this.#queue.failures + this.external.failures;
  }

  /** Returns the groups of a configured user, or with null of a client without a login. */
  groupsOf(user: string | null): readonly string[] {
    return user === null ? [ANONYMOUS_GROUP] : (this.#users.get(user)?.groups ?? []);
  }

  /** Whether there are configured users, an LDAP directory or an issuer. */
  get hasUsers(): boolean {
    return hasLogins(this.#settings);
  }

  /** Why clients without a login are refused, also on an `anonymous` listener; null: they are not. */
  get refusesGuests(): string | null {
    const isClosed = this.#rules === null && this.#settings.anonymousNeedsPermissions === true;
    return isClosed ? 'this broker asks for a login until it has permissions' : null;
  }

  get acceptsTokens(): boolean {
    return this.external.acceptsTokens;
  }

  get usersDigest(): string | null {
    return this.#usersDigest;
  }

  /** Checks a permission of an admitted client. `user` is null if it did not have to log in. See `Access.denies`. */
  denies(who: Requester, action: Action, destination: string | null): Denial | null {
    return decideHostAccess(who, action, destination, {
      hosts: this.#hosts,
      catalog: this.#catalog,
      users: this.#users,
    });
  }

  /** See `Access.grantedPrefixes`. */
  grantedPrefixes(who: Grantee, host: string = defaultHost): readonly string[] | null {
    return this.#hosts.seesBroker(who) ? null : (this.#hosts.rulesOf(host)?.grantedPrefixes(who) ?? null);
  }

  /** See `Access.roleIn`. `who` is null if the broker has no users. */
  roleIn(who: Grantee | null, host: string): 'none' | 'user' | 'administrator' {
    if (who !== null) return this.#hosts.roleIn(who, host);
    return host === defaultHost || this.virtualHosts.has(host) ? 'administrator' : 'none';
  }

  /** See `HostPermissions.isOperator`. */
  isOperator(who: Grantee): boolean {
    return this.#hosts.isOperator(who);
  }

  /** See `Access.restriction`. */
  /** See `Access.populatesUserId`. */
  get populatesUserId(): boolean {
    return this.#settings.populateJMSXUserID === true;
  }

  restrictionOf(who: Grantee): RestrictedLimits | null {
    return this.#hosts.restrictionOf(who);
  }

  /** The hosts that a CONNECT of the user can enter. */
  hostsOf(who: Grantee): readonly string[] {
    return this.#hosts.hostsOf(who);
  }

  /** See `Access.requiredHosts`. */
  requiredHosts(who: Grantee): readonly string[] {
    return this.#hosts.requiredHosts(who);
  }

  get virtualHosts(): ReadonlyMap<string, VirtualHostSettings> {
    return this.#hosts.virtualHosts;
  }

  /** The aliases of the default host; null: none are configured. */
  get hosts(): readonly string[] | null {
    return this.#settings.hosts;
  }

  /** Calls `answer` at most once, and not after the returned function has cancelled the login. */
  #admit(policy: AccessPolicy, claim: ConnectCredentials, from: ConnectionOrigin, answer: Answer): () => void {
    let isPending = true;
    let withdraw: (() => void) | null = null;
    const answerOnce: Answer = (ofLogin) => {
      if (!isPending) return;
      isPending = false;
      // Only a STOMP login enters a virtual host here. At the admin port, each request names its own host.
      const admission = policy.entryPoint === undefined ? this.#enterHost(ofLogin, claim) : ofLogin;
      if (admission.outcome === 'refused') {
        const login = claim.login === undefined ? null : withoutToken(claim.login);
        const advice = admission === ofLogin || findHost(this, claim.host ?? null) !== null ? '' : hostsAdvice;
        const reason = admission.message.replace(/^CONNECT: /, '') + advice;
        const refusal = { login, remote: from.remote, listener: policy.listener ?? null, reason };
        for (const tell of this.#refusalListeners) tell(refusal);
      }
      answer(admission);
    };
    const decide = (): void => {
      if (!isPending) return;
      const decision = decideAdmission(this.admissionFacts, entryPointOf(policy));
      if (typeof decision !== 'string' && decision.cause === 'not-ready' && policy.entryPoint === undefined) {
        const timer = this.#clock.setTimer(readyPollMs, begin);
        withdraw = () => timer.cancel();
      } else withdraw = this.#decide(policy, claim, from, answerOnce, decision);
    };
    const begin = (): void => {
      if (this.hasUsers || policy.anonymous || this.#members.isKnown) decide();
      else void this.#members.ask().then(decide);
    };
    begin();
    return () => {
      isPending = false;
      withdraw?.();
    };
  }

  #enterHost(ofLogin: Admission, { host, link, isHostExact = false }: ConnectCredentials): Admission {
    if (ofLogin.outcome !== 'admitted') return ofLogin;
    const admission = enterHost(ofLogin.access, { sentHost: host ?? null, link: link ?? null, isHostExact }, this);
    if ('access' in admission && admission.access instanceof ConnectionAccess) this.recent.noteLogin(admission.access);
    return admission;
  }

  /** Returns a function that removes the login from its queue, if it waits in one. */
  #decide(
    policy: AccessPolicy,
    claim: ConnectCredentials,
    from: ConnectionOrigin,
    answer: Answer,
    decision: AdmissionDecision,
  ): (() => void) | null {
    const { login, passcode } = claim;
    const admission = this.#admitWithoutPassword(policy, claim, from, decision);
    if (admission !== null) answer(admission);
    else if (this.#isTokenLogin(claim)) this.external.admitToken(passcode!, answer);
    else if (login === undefined || passcode === undefined) answer(missingLogin(from.certifiedNames !== undefined));
    else if (this.external.hasDirectory && !this.#users.has(login)) {
      const sessionMs = policy.directorySessionMs ?? Infinity;
      return this.external.admitByDirectory({ login, passcode, sessionMs }, from, answer);
    } else return this.#checkPassword(policy, login, passcode, from, answer);
    return null;
  }

  /**
   * Whether the passcode is checked as a token. The header `login` is then ignored. If `login` names a configured user,
   * the passcode is checked as that user's password, even if it looks like a token.
   */
  #isTokenLogin({ login = '', passcode = '' }: ConnectCredentials): boolean {
    return this.acceptsTokens && isToken(passcode) && !this.#users.has(login);
  }

  /** Decides admissions that need no password check; otherwise returns null. */
  #admitWithoutPassword(
    policy: AccessPolicy,
    claim: ConnectCredentials,
    from: ConnectionOrigin,
    decision: AdmissionDecision,
  ): Admission | null {
    const { login, passcode, host } = claim;
    const ofHost = refuseUnknownAlias(this, host ?? null);
    if (ofHost !== null) return ofHost;
    const certified = commonNames(from);
    if (typeof decision !== 'string') return refused(decision.reason);
    if (decision === 'anybody')
      return this.#enter(policy, login ?? certified[0] ?? null, {
        by: 'default',
        isLocal: isLoopback(from.remote.host),
      });
    const name = passcode === undefined ? certified.find((one) => this.#users.has(one)) : undefined;
    if (name !== undefined && (login === undefined || login === name))
      return this.#enter(policy, name, { by: 'certificate' });
    const isGuest = policy.anonymous && login === undefined && !this.#isTokenLogin(claim);
    if (isGuest && this.refusesGuests !== null) return refused(this.refusesGuests, 'login-required');
    return isGuest ? this.#enter(policy, null, { by: 'anonymous' }) : null;
  }

  #checkPassword(
    policy: AccessPolicy,
    login: string,
    passcode: string,
    from: ConnectionOrigin,
    answer: Answer,
  ): (() => void) | null {
    const password = this.#users.get(login)?.password ?? null;
    const fingerprint = this.#hasher.fingerprint(login, passcode);
    const decide = (matches: boolean): void => {
      // The password may have changed while the login waited.
      const isValid = matches && this.#users.get(login)?.password === password;
      answer(isValid ? this.#enter(policy, login, { by: 'password', password }) : wrongLogin(login));
    };
    const decideFromCache = (): boolean => {
      const known = this.#loginCache.find(fingerprint, password);
      if (known !== undefined) decide(known);
      return known !== undefined;
    };
    if (decideFromCache()) return null;
    const hash = (password === null ? undefined : parsePasswordHash(password)) ?? UNKNOWN_USER_HASH;
    const withdraw = this.#queue.add(from.remote.host, {
      // The queue gets a fingerprint instead of the name, because it remembers the names of failed logins, and a name
      // can be as long as a frame's headers.
      login: this.#hasher.fingerprint(login, ''),
      isLeaving: () => from.isLeaving?.() === true,
      answerFromCache: decideFromCache,
      check: (done) =>
        this.#hasher.matches(passcode, hash, (matched) => {
          const matches = matched && password !== null;
          this.#loginCache.remember(fingerprint, password, matches);
          decide(matches);
          done(matches);
        }),
    });
    if (withdraw === null) answer(tooManyLogins);
    return withdraw;
  }

  #enter(policy: AccessPolicy, user: string | null, entry: AdmissionBasis): Admission {
    return { outcome: 'admitted', access: new ClientAccess(this, entryPointOf(policy), user, entry) };
  }
}

function entryPointOf({ anonymous, entryPoint }: AccessPolicy): EntryPoint {
  return entryPoint ?? { port: anonymous ? 'anonymous-stomp' : 'stomp' };
}

function commonNames({ certifiedNames }: ConnectionOrigin): readonly string[] {
  return (certifiedNames ?? []).filter((name) => name.startsWith('CN:')).map((name) => name.slice(3));
}
