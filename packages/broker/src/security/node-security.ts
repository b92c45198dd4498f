import { isLoopback } from '@lockstep/kernel';
import type { Address, Clock } from '@lockstep/kernel';
import type {
  Access,
  AccessControl,
  Action,
  Admission,
  ConnectCredentials,
  ConnectionOrigin,
  Denial,
} from '@lockstep/stomp-server';

import { decideAccess } from './decide-access.ts';
import type { Requester } from './decide-access.ts';
import { digestUsers } from './digest-users.ts';
import { ExternalLogins } from './external-logins.ts';
import type { LoginServices } from './external-logins.ts';
import { formatList, noDirectory } from '@lockstep/node';
import type { DestinationDirectory, NodeAccess, OtherMembers } from '@lockstep/node';
import { LoginCache } from './login-cache.ts';
import { isRabbitMqHash, parsePasswordHash, PASSWORD_COST } from './password-hash.ts';
import type { PasswordHash } from './password-hash.ts';
import { PasswordQueue } from './password-queue.ts';
import type { PasswordHasher, PasswordQueueLimits } from './password-queue.ts';
import { PermissionRules } from './permission-rules.ts';
import type { GrantedPermission, UserView } from './permission-rules.ts';
import { isToken, refused, shorten, tooManyLogins, withoutToken, wrongLogin } from './refusals.ts';
import { ANONYMOUS_GROUP, hasLogins } from './security-settings.ts';
import type { SecuritySettings, UserSettings } from './security-settings.ts';

/** Hash for unknown users, so that their check takes as long as that of existing ones. */
const UNKNOWN_USER_HASH: PasswordHash = { ...PASSWORD_COST, salt: new Uint8Array(16), hash: new Uint8Array(32) };

/** How a client was admitted. `freely`: no users were configured. */
type Entry = 'freely' | 'anonymously' | 'by certificate' | 'by password';

export interface AccessPolicy {
  /** Whether clients without a login are admitted even though users are configured. */
  readonly anonymous: boolean;
  /** Name of the listener in reports of refused logins: `stomps`, `admin`. */
  readonly listener?: string;
  /** Lifetime of the sessions of a directory's users; absent: unlimited. */
  readonly directorySessionMs?: number;
}

/** A login that was refused. */
export interface RefusedLogin {
  readonly login: string | null;
  readonly remote: Address;
  readonly listener: string | null;
  readonly reason: string;
}

/** Remedy for `lacksUsers`. */
export const usersRemedy = 'start it with their `users` and `permissions` (--config FILE)';

export const noUsersYet =
  'the broker has no users, and this node needs some, because it listens beyond loopback or has permissions: add one with `lockstep users add` at an admin port on loopback, or in `users` of its file';

const noOthers: OtherMembers = { withUsers: [], isKnown: true, ask: () => Promise.resolve() };

/** Users and permissions of a node. They can change while it runs. */
export class NodeSecurity implements NodeAccess {
  /** Users of the directory, and tokens. */
  readonly external: ExternalLogins;
  readonly #hasher: PasswordHasher;
  readonly #queue: PasswordQueue;
  readonly #memory = new LoginCache();
  readonly #listeners: (() => void)[] = [];
  readonly #refusalListeners: ((refused: RefusedLogin) => void)[] = [];
  #users: ReadonlyMap<string, UserSettings> = new Map();
  #rules: PermissionRules | null = null;
  #hosts: readonly string[] | null = null;
  #usersDigest: string | null = null;
  #needsUsers = false;
  #hasUsers = false;
  #generation = 0;
  #directory: DestinationDirectory = noDirectory;
  #members: OtherMembers = noOthers;

  constructor(
    settings: SecuritySettings,
    hasher: PasswordHasher,
    clock: Clock,
    services: LoginServices,
    limits?: PasswordQueueLimits,
  ) {
    this.#hasher = hasher;
    this.#queue = new PasswordQueue(clock, limits);
    this.external = new ExternalLogins(services, this, hasher, clock);
    this.#take(settings);
  }

  /** Changes with each `reload`. */
  get generation(): number {
    return this.#generation;
  }

  /** Applies immediately, also to connected clients. */
  reload(settings: SecuritySettings): void {
    this.#take(settings);
    this.#memory.passwordsChanged();
    for (const listener of this.#listeners) listener();
  }

  compareWith(members: OtherMembers): void {
    this.#members = members;
  }

  membersChanged(): void {
    this.recheckSessions();
  }

  recheckSessions(): void {
    this.#generation += 1;
    for (const listener of this.#listeners) listener();
  }

  get lacksUsers(): string | null {
    return this.lacksMembersUsers ?? (this.#needsUsers && !this.hasUsers ? noUsersYet : null);
  }

  /** Like `lacksUsers`, but only because other members have users. */
  get lacksMembersUsers(): string | null {
    const { withUsers } = this.#members;
    if (this.hasUsers || withUsers.length === 0) return null;
    const others = `node${withUsers.length === 1 ? '' : 's'} ${formatList(withUsers)} ${withUsers.length === 1 ? 'has' : 'have'} some`;
    return `this node has no users, and ${others}: ${usersRemedy}`;
  }

  /** Whether this node has users, or another member has said whether it has some. */
  get knowsOfUsers(): boolean {
    return this.hasUsers || this.#members.hasAnswers === true;
  }

  /** Resolves when the node knows whether other members have users, as far as they are reachable. */
  async settled(asksAgain = false): Promise<void> {
    if (!this.hasUsers && (asksAgain || !this.#members.isKnown)) await this.#members.ask();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Sets the directory with the state of destinations. */
  useDirectory(directory: DestinationDirectory): void {
    this.#directory = directory;
  }

  /** Returns the access control of a listener. */
  forListener(policy: AccessPolicy): AccessControl {
    return {
      admit: (claim, from, answer) =>
        this.#admit(policy, claim, from, (admission) => {
          if (admission.outcome === 'refused') this.#reportRefusal(policy, claim, from, admission.message);
          answer(admission);
        }),
    };
  }

  onRefusedLogin(listener: (refused: RefusedLogin) => void): void {
    this.#refusalListeners.push(listener);
  }

  #reportRefusal(
    { listener }: AccessPolicy,
    { login }: ConnectCredentials,
    { remote }: ConnectionOrigin,
    message: string,
  ): void {
    const reason = message.replace(/^CONNECT: /, '');
    const refused = {
      login: login === undefined ? null : withoutToken(login),
      remote,
      listener: listener ?? null,
      reason,
    };
    for (const tell of this.#refusalListeners) tell(refused);
  }

  /** The configured users with their permissions, without password hashes. */
  get users(): readonly UserView[] {
    const all: readonly GrantedPermission[] = [{ match: '>', may: ['read', 'write', 'admin', 'create'] }];
    return [...this.#users.values()].map(({ name, groups, password, link }) => ({
      name,
      groups,
      hasPassword: password !== null,
      hasRabbitMqHash: isRabbitMqHash(password),
      link,
      permissions: this.#rules?.permissionsOf(groups) ?? all,
    }));
  }

  user(name: string): UserSettings | undefined {
    return this.#users.get(name);
  }

  /** Number of wrong passcodes. */
  get failedLogins(): number {
    return this.#queue.failures + this.external.failures;
  }

  /** Returns the groups of a configured user, or with null of a client without a login. */
  groupsOf(user: string | null): readonly string[] {
    return user === null ? [ANONYMOUS_GROUP] : (this.#users.get(user)?.groups ?? []);
  }

  /** Whether there are configured users, a directory or an issuer. */
  get hasUsers(): boolean {
    return this.#hasUsers;
  }

  get acceptsTokens(): boolean {
    return this.external.acceptsTokens;
  }

  get usersDigest(): string | null {
    return this.#usersDigest;
  }

  /** Checks a permission of an admitted client. `user` is null if it did not have to log in. See `Access.denies`. */
  denies(who: Requester, action: Action, destination: string | null): Denial | null {
    const basis = { rules: this.#rules, directory: this.#directory };
    return decideAccess(who, action, destination, basis);
  }

  /** See `Access.grantedPrefixes`. */
  grantedPrefixes(groups: readonly string[]): readonly string[] | null {
    return this.#rules?.grantedPrefixes(groups) ?? null;
  }

  /** The accepted virtual hosts; null: any. */
  get hosts(): readonly string[] | null {
    return this.#hosts;
  }

  #take(settings: SecuritySettings): void {
    const { users, permissions, hosts } = settings;
    this.#hasUsers = hasLogins(settings);
    this.external.configure(settings);
    this.#users = new Map(users.map((user) => [user.name, user]));
    this.#rules = permissions === null ? null : new PermissionRules(permissions);
    this.#hosts = hosts;
    this.#usersDigest = settings.isReplicated === true ? null : digestUsers(settings);
    this.#needsUsers = settings.needsUsers === true;
    this.#generation += 1;
  }

  #admit(
    policy: AccessPolicy,
    claim: ConnectCredentials,
    from: ConnectionOrigin,
    answer: (admission: Admission) => void,
  ): () => void {
    if (this.hasUsers || policy.anonymous || this.#members.isKnown) return this.#decide(policy, claim, from, answer);
    let withdraw: (() => void) | null = null;
    let isAsking = true;
    void this.#members.ask().then(() => {
      if (isAsking) withdraw = this.#decide(policy, claim, from, answer);
    });
    return () => {
      isAsking = false;
      withdraw?.();
    };
  }

  #decide(
    policy: AccessPolicy,
    claim: ConnectCredentials,
    from: ConnectionOrigin,
    answer: (admission: Admission) => void,
  ): () => void {
    const { login, passcode } = claim;
    const inPlace = this.#admitInPlace(policy, claim, from);
    let isPending = true;
    const answerOnce = (admission: Admission): void => {
      if (!isPending) return;
      isPending = false;
      answer(admission);
    };
    let withdraw: (() => void) | null = null;
    if (inPlace !== null) answerOnce(inPlace);
    else if (this.#isTokenLogin(claim)) this.external.admitToken(passcode!, answerOnce);
    else if (login === undefined || passcode === undefined) {
      answerOnce(refused('this broker asks for a login and a passcode'));
    } else if (this.external.hasDirectory && !this.#users.has(login)) {
      const sessionMs = policy.directorySessionMs ?? Infinity;
      withdraw = this.external.admitByDirectory({ login, passcode, sessionMs }, from, answerOnce);
    } else withdraw = this.#compare(login, passcode, from, answerOnce);
    return () => {
      isPending = false;
      withdraw?.();
    };
  }

  /** The login of a token is ignored, unless it names a configured user, whose password can have any form. */
  #isTokenLogin({ login = '', passcode = '' }: ConnectCredentials): boolean {
    return this.acceptsTokens && isToken(passcode) && !this.#users.has(login);
  }

  /** Decides admissions that need no password check; otherwise returns null. */
  #admitInPlace(policy: AccessPolicy, claim: ConnectCredentials, from: ConnectionOrigin): Admission | null {
    const { login, passcode, host } = claim;
    if (this.#hosts !== null && host !== undefined && !this.#hosts.includes(host)) {
      return refused(`this broker does not serve host ${shorten(host)}`);
    }
    const certified = commonNames(from);
    if (!this.hasUsers) {
      const lacking = policy.anonymous ? null : this.lacksUsers;
      if (lacking !== null) return refused(lacking);
      return this.#enter('freely', from, login ?? certified[0] ?? null, policy.anonymous);
    }
    const name = passcode === undefined ? certified.find((one) => this.#users.has(one)) : undefined;
    if (name !== undefined && (login === undefined || login === name)) return this.#enter('by certificate', from, name);
    const isGuest = policy.anonymous && login === undefined && !this.#isTokenLogin(claim);
    return isGuest ? this.#enter('anonymously', from, null) : null;
  }

  #compare(
    login: string,
    passcode: string,
    from: ConnectionOrigin,
    answer: (admission: Admission) => void,
  ): (() => void) | null {
    const password = this.#users.get(login)?.password ?? null;
    const fingerprint = this.#hasher.fingerprint(login, passcode);
    const decide = (matches: boolean): void =>
      answer(matches ? this.#enter('by password', from, login) : wrongLogin(login));
    const decideFromCache = (): boolean => {
      const known = this.#memory.find(fingerprint, password);
      if (known !== undefined) decide(known);
      return known !== undefined;
    };
    if (decideFromCache()) return null;
    const hash = (password === null ? undefined : parsePasswordHash(password)) ?? UNKNOWN_USER_HASH;
    const withdraw = this.#queue.add(from.remote.host, {
      login,
      isLeaving: () => from.isLeaving?.() === true,
      answerFromCache: decideFromCache,
      check: (done) =>
        this.#hasher.matches(passcode, hash, (matched) => {
          const matches = matched && password !== null;
          this.#memory.remember(fingerprint, password, matches);
          // The password may have changed in the meantime.
          decide(matches && this.#users.get(login)?.password === password);
          done(matches);
        }),
    });
    if (withdraw === null) answer(tooManyLogins);
    return withdraw;
  }

  /** `isOpen`: the listener accepts every client, regardless of other members. */
  #enter(entry: Entry, from: ConnectionOrigin, name: string | null, isOpen = false): Admission {
    const password = name === null ? null : (this.#users.get(name)?.password ?? null);
    return { outcome: 'admitted', access: new ClientAccess(this, entry, from, name, password, isOpen) };
  }
}

/** Permissions of an admitted client, by the current configuration. */
class ClientAccess implements Access {
  readonly user: string | null;
  readonly #security: NodeSecurity;
  readonly #entry: Entry;
  readonly #from: ConnectionOrigin;
  readonly #password: string | null;
  readonly #isOpen: boolean;

  constructor(
    security: NodeSecurity,
    entry: Entry,
    from: ConnectionOrigin,
    user: string | null,
    password: string | null,
    isOpen: boolean,
  ) {
    this.#isOpen = isOpen;
    this.#security = security;
    this.#entry = entry;
    this.#from = from;
    this.user = user;
    this.#password = password;
  }

  get owner(): string | null {
    return this.#entry === 'freely' ? null : (this.user ?? '');
  }

  get mayLink(): boolean {
    // Without configured users, only clients on this machine may be links.
    if (this.#entry === 'freely') return isLoopback(this.#from.remote.host);
    return this.#entry !== 'anonymously' && this.#security.user(this.user ?? '')?.link === true;
  }

  get generation(): number {
    return this.#security.generation;
  }

  get revoked(): string | null {
    const known = this.#security.user(this.user ?? '');
    switch (this.#entry) {
      case 'freely':
        if (this.#security.hasUsers) return 'This broker has users now: log in as one of them';
        return this.#isOpen ? null : this.#security.lacksUsers;
      case 'anonymously':
        return null;
      case 'by certificate':
        return known === undefined ? `There is no user ${this.user ?? ''} any more` : null;
      case 'by password':
        if (known === undefined) return `There is no user ${this.user ?? ''} any more`;
        return known.password === this.#password ? null : `The passcode of ${known.name} has changed: log in again`;
    }
  }

  maySendAs(user: string): boolean {
    return this.#entry === 'freely' || this.user === user;
  }

  denies(action: Action, destination: string | null, temporaryOwner?: string): Denial | null {
    // Connections learn of the first users over several turns.
    if (this.#entry === 'freely' && !this.#security.hasUsers) return null;
    if (this.#entry === 'freely') return { permission: action === 'write' ? 'write' : 'read', destination };
    const who = { user: this.user, groups: this.#security.groupsOf(this.user), temporaryOwner: temporaryOwner ?? null };
    return this.#security.denies(who, action, destination);
  }

  grantedPrefixes(): readonly string[] | null {
    return this.#entry === 'freely' ? null : this.#security.grantedPrefixes(this.#security.groupsOf(this.user));
  }
}

function commonNames({ certifiedNames }: ConnectionOrigin): readonly string[] {
  return (certifiedNames ?? []).filter((name) => name.startsWith('CN:')).map((name) => name.slice(3));
}
