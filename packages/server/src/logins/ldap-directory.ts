import type { HostLookups } from '@lockstep/client/connection';
import type { Clock, Logger } from '@lockstep/kernel';
import { escapeFilterValue, foldName, tryAgainLater, withoutToken } from '@lockstep/security';
import type {
  ExternalIdentity,
  LdapSettings,
  LoginRefusal,
  LoginService,
  LoginTrace,
  LoginVerdict,
  LookupResult,
} from '@lockstep/security';

import { describeFailure, exchangeWithin } from './exchange.ts';
import { accountAttributes, isClosed, lockAttribute, parseFileTime } from './ldap-account-state.ts';
import {
  accountDisabled,
  accountExpired,
  accountLocked,
  LdapConnection,
  LdapError,
  results,
  valueOf,
} from './ldap-connection.ts';
import type { LdapEntry } from './ldap-connection.ts';
import { findGroups, primaryGroupAttributes } from './ldap-groups.ts';
import {
  claimAttributes,
  claimOf,
  isWrongPassword,
  passwordVersionOf,
  ServiceAccount,
  WrongPasswords,
} from './ldap-lockouts.ts';

/** Results of a user's bind that are about the account and not about the server. */
const accountResults: ReadonlySet<number> = new Set([
  results.constraintViolation,
  results.noSuchObject,
  results.invalidDnSyntax,
  results.inappropriateAuthentication,
  results.invalidCredentials,
  results.insufficientAccessRights,
  results.unwillingToPerform,
]);

/** Results of a user's bind with which some servers report that the entry, or its password, does not exist. */
const missingResults: ReadonlySet<number> = new Set([results.noSuchObject, results.inappropriateAuthentication]);

/** Results of a search that has found too much, or has taken too long. */
const limitResults: ReadonlySet<number> = new Set([
  results.timeLimitExceeded,
  results.sizeLimitExceeded,
  results.adminLimitExceeded,
]);

const stateAttributes = [...claimAttributes, ...accountAttributes, ...primaryGroupAttributes];

/**
 * Active Directory accepts the previous password for an hour after a change (`OldPasswordAllowedPeriod`). The rest
 * allows for a difference between the clocks.
 */
const oldPasswordMs = 70 * 60_000;

/** A login at one server. */
interface Attempt {
  readonly login: string;
  readonly passcode: string;
  /**
   * Present if an administrator tries the login with `lockstep users test`. The password is then sent to the directory
   * even if the directory has refused it before.
   */
  readonly trace: LoginTrace | undefined;
  /** The password is correct, and the server searches for the groups. */
  awaitsGroups: boolean;
}

/** Checks passwords at an LDAP directory, on a new connection for each. Referrals are not followed. */
export class LdapDirectory implements LoginService {
  readonly failures: Map<string, string> = new Map();
  readonly #settings: LdapSettings;
  readonly #lookups: HostLookups;
  readonly #log: Logger;
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** Null if searches are anonymous, or if users search with their own passwords. */
  readonly #account: ServiceAccount | null;
  readonly #wrongPasswords: WrongPasswords;

  constructor(settings: LdapSettings, lookups: HostLookups, log: Logger, clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    const { bindDn, passcode } = settings;
    this.#settings = settings;
    this.#lookups = lookups;
    this.#log = log;
    this.#clock = clock;
    this.#account = bindDn === undefined || this.#searchesAsUser ? null : new ServiceAccount(bindDn, passcode, clock);
    this.#wrongPasswords = new WrongPasswords(clock);
  }

  async check(login: string, passcode: string, trace?: LoginTrace): Promise<LoginVerdict> {
    let verdict: LoginVerdict = 'unavailable';
    for (const server of this.#orderedServers) {
      const attempt: Attempt = { login, passcode, trace, awaitsGroups: false };
      try {
        const answer = await this.#atServer(server, (connection) => this.#logIn(connection, attempt));
        // A refused login has not passed all steps, so only an accepted one shows that the server works.
        if ('name' in answer) this.failures.delete(server);
        return answer;
      } catch (error) {
        const reason = describeFailure(error);
        if (attempt.awaitsGroups && !(error instanceof LdapError)) {
          // The search for the user's groups has failed without an answer from the server, as after a timeout. The
          // server is not recorded as failed, because the groups of one user can take too long at a server that works
          // for all other users.
          this.#refuseAndLog(attempt, 'groups', `${server}: ${reason}`);
          verdict = { refusal: `the directory has not returned the user's groups: ${tryAgainLater}`, isShown: true };
        } else {
          trace?.({ step: 'server', detail: `${server}: ${reason}`, failed: true });
          this.#recordFailure(server, reason);
        }
      }
    }
    return verdict;
  }

  /**
   * Asks nothing if users search with their own passwords. A replica may lag, so a user counts as removed only if no
   * working server has it.
   */
  async lookUp(name: string): Promise<LookupResult> {
    const account = this.#account;
    if (this.#searchesAsUser) return {};
    const ask = async (connection: LdapConnection): Promise<LookupResult> => {
      await account?.bind(connection);
      const entry = await this.#findUser(connection, name);
      if (entry === 'several') return null;
      if (entry === 'none' || isClosed(entry, this.#clock.wallMs())) return 'removed';
      const passwordVersion = passwordVersionOf(entry);
      // Without an account, a login searches for the groups as the user, who may see more than an anonymous search.
      if (account === null && this.#settings.groupBase !== undefined) return { passwordVersion };
      return { passwordVersion, groups: await findGroups(connection, this.#settings, entry, name) };
    };
    let result: LookupResult = null;
    // `probe` reports the servers that fail.
    for (const server of this.#settings.servers.filter((one) => !this.failures.has(one))) {
      const answer = await this.#atServer(server, ask).catch(() => null);
      if (answer === 'removed') result = answer;
      else if (answer !== null) return answer;
    }
    return result;
  }

  /** Makes the searches of a login, so that an alarm lasts as long as they fail. */
  async probe(): Promise<void> {
    const ask = async (connection: LdapConnection): Promise<void> => {
      if (this.#searchesAsUser) return connection.bind('an anonymous bind', '', '').catch(ignoreResult);
      await this.#account?.bind(connection);
      await this.#findUser(connection, 'unknown user');
      await findGroups(connection, this.#settings, this.#unknownUser, 'unknown user');
    };
    // The servers are probed one after the other. If the passcode of `bindDn` is wrong, parallel binds would cause
    // several failures, which the servers of a directory may count together towards a lockout.
    for (const server of this.#orderedServers) {
      await this.#atServer(server, ask).then(
        () => this.failures.delete(server),
        (error: unknown) => this.#recordFailure(server, describeFailure(error)),
      );
    }
  }

  forgetRefusals(): void {
    this.#account?.resume();
    this.#wrongPasswords.clear();
  }

  get #searchesAsUser(): boolean {
    return this.#settings.bindDn?.includes('{name}') === true;
  }

  get #unknownUser(): LdapEntry {
    return { dn: `cn=unknown user,${this.#settings.userBase}`, attributes: new Map() };
  }

  get #orderedServers(): readonly string[] {
    const hasFailed = (server: string): number => Number(this.failures.has(server));
    return this.#settings.servers.toSorted((a, b) => hasFailed(a) - hasFailed(b));
  }

  async #atServer<T>(server: string, ask: (connection: LdapConnection) => Promise<T>): Promise<T> {
    this.#account?.requireUsable(server);
    return exchangeWithin(this.#settings.timeout, async (keep) => {
      const connection = await LdapConnection.open(server, this.#settings, this.#lookups, keep);
      const answer = await ask(connection);
      connection.close();
      return answer;
    });
  }

  #recordFailure(server: string, reason: string): void {
    if (this.failures.get(server) !== reason) this.#log.warn('a directory server failed', { server, reason });
    this.failures.set(server, reason);
  }

  async #logIn(connection: LdapConnection, attempt: Attempt): Promise<ExternalIdentity | LoginRefusal> {
    pass(attempt, 'server', connection.server);
    try {
      const entry = await (this.#searchesAsUser
        ? this.#bindThenSearch(connection, attempt)
        : this.#searchThenBind(connection, attempt));
      return 'refusal' in entry ? entry : await this.#identify(connection, attempt, entry);
    } catch (error) {
      if (!(error instanceof LdapError)) throw error;
      const isOverLimit = attempt.awaitsGroups && limitResults.has(error.result);
      // If users search with their own passwords, a refused search is about that user and not about the server. Users
      // have different rights to search, and none at all while they must change their password.
      const lacksRights = this.#searchesAsUser && accountResults.has(error.result);
      if (!isOverLimit && !lacksRights) throw error;
      const cause = isOverLimit ? "the user's groups exceed a limit of the directory" : 'the user cannot search';
      this.#refuseAndLog(attempt, attempt.awaitsGroups ? 'groups' : 'entry', `${cause}: ${describeFailure(error)}`);
      return { refusal: `${cause}: see the node's log`, isShown: true };
    }
  }

  async #searchThenBind(connection: LdapConnection, attempt: Attempt): Promise<LdapEntry | LoginRefusal> {
    await this.#account?.bind(connection);
    pass(attempt, 'bind', this.#settings.bindDn ?? 'anonymous');
    const entry = await this.#findEntry(connection, attempt);
    if (!('refusal' in entry)) return (await this.#bindUser(connection, attempt, entry)) ?? entry;
    // An unknown name takes the same steps as a known one, so that the duration does not reveal whether the user
    // exists.
    await this.#bindUser(connection, { ...attempt, trace: undefined }, this.#unknownUser, foldName(attempt.login));
    return entry;
  }

  async #bindThenSearch(connection: LdapConnection, attempt: Attempt): Promise<LdapEntry | LoginRefusal> {
    const { bindDn = '' } = this.#settings;
    const { login } = attempt;
    const dn = bindDn.replaceAll('{name}', () => (bindDn.includes('=') ? escapeDnValue(login) : login));
    const refusal = await this.#bindUser(connection, attempt, { dn, attributes: new Map() });
    const entry = refusal ?? (await this.#findEntry(connection, attempt));
    // The first bind has used the name from `bindDn`, which may belong to another entry than the search has found. The
    // password is then checked again with a bind as the found entry. That second bind is skipped if both are known to
    // be the same entry, because a one-time password is valid for only one bind.
    if ('refusal' in entry || (await isBoundAs(connection, dn, entry))) return entry;
    return (await this.#bindUser(connection, attempt, entry)) ?? entry;
  }

  #findUser(connection: LdapConnection, login: string): ReturnType<LdapConnection['findOne']> {
    const { userBase, userAttribute, userFilter } = this.#settings;
    return connection.findOne({
      step: 'the search in `userBase`',
      base: userBase,
      scope: 'sub',
      filter: `(&(${userAttribute}=${escapeFilterValue(login)})${userFilter.trim()})`,
      attributes: [userAttribute, ...stateAttributes],
    });
  }

  async #findEntry(connection: LdapConnection, attempt: Attempt): Promise<LdapEntry | LoginRefusal> {
    const { userBase, userAttribute } = this.#settings;
    const entry = await this.#findUser(connection, attempt.login);
    if (entry === 'several') {
      return this.#refuseAndLog(attempt, 'entry', 'several entries of the directory have the name of one user');
    }
    if (entry === 'none') {
      const detail = `no entry below ${userBase} has this ${userAttribute} and matches \`userFilter\``;
      const refusal = refuse(attempt, 'entry', detail);
      // If the node can look users up, `lookUp` decides whether one is removed, because it asks all servers.
      return this.#searchesAsUser ? endingSessions(refusal) : refusal;
    }
    pass(attempt, 'entry', entry.dn);
    return entry;
  }

  /** Returns null if the password is correct. */
  async #bindUser(
    connection: LdapConnection,
    attempt: Attempt,
    entry: LdapEntry,
    account: string = entry.dn,
  ): Promise<LoginRefusal | null> {
    const { passcode, trace } = attempt;
    const claim = claimOf(account, passcode, entry);
    const wrong = `the directory does not accept it for ${entry.dn}`;
    // An empty name is refused here, because a bind without a name is anonymous and would succeed.
    if (entry.dn === '' || (trace === undefined && this.#wrongPasswords.has(claim))) {
      return endingSessions(refuse(attempt, 'password', wrong));
    }
    try {
      await connection.bind('the bind of a user', entry.dn, passcode);
    } catch (error) {
      if (!(error instanceof LdapError) || !accountResults.has(error.result)) throw error;
      const state = error.accountState ?? (valueOf(entry, lockAttribute) === undefined ? null : accountLocked);
      if (state !== null) {
        const refusal = this.#refuseAndLog(attempt, 'password', state);
        if (state === accountLocked) return { ...refusal, isLocked: true };
        return state === accountDisabled || state === accountExpired ? endingSessions(refusal) : refusal;
      }
      if (!isWrongPassword(error)) {
        const refusal = refuse(attempt, 'password', describeFailure(error));
        return missingResults.has(error.result) ? endingSessions(refusal) : refusal;
      }
      this.#wrongPasswords.add(claim);
      return endingSessions(refuse(attempt, 'password', wrong));
    }
    this.#wrongPasswords.delete(claim);
    pass(attempt, 'password', `correct for ${entry.dn}`);
    return null;
  }

  async #identify(connection: LdapConnection, attempt: Attempt, entry: LdapEntry): Promise<ExternalIdentity> {
    const { login } = attempt;
    const { userAttribute, groupBase } = this.#settings;
    // The user's names are the values of all returned attributes except `stateAttributes`, because the server may
    // return `userAttribute` under another spelling.
    const others = stateAttributes.map((one) => one.toLowerCase()).filter((one) => one !== userAttribute.toLowerCase());
    const names = [...entry.attributes].flatMap(([type, values]) => (others.includes(type) ? [] : values.map(String)));
    // The directory ignores case and some blanks. Its own spelling makes all variants one user.
    const name = names.find((one) => foldName(one) === foldName(login)) ?? names[0] ?? foldName(login);
    if (groupBase !== undefined) await this.#account?.bind(connection);
    attempt.awaitsGroups = true;
    const groups = await findGroups(connection, this.#settings, entry, name);
    const none = groupBase === undefined ? 'none, because `groupBase` is not set' : `none below ${groupBase}`;
    pass(attempt, 'groups', groups.join(', ') || none);
    const mayBeOldPassword = this.#clock.wallMs() - passwordSetAtMs(entry) < oldPasswordMs;
    return { name, groups, expiresAtMs: Infinity, passwordVersion: passwordVersionOf(entry), mayBeOldPassword };
  }

  /**
   * Refuses a login and logs why. For causes that need an administrator, because the correct password does not help.
   */
  #refuseAndLog(attempt: Attempt, step: string, reason: string): LoginRefusal {
    this.#log.warn('the directory refuses a login', { login: withoutToken(attempt.login), reason });
    return refuse(attempt, step, reason);
  }
}

/** Reads Active Directory's `pwdLastSet`. Without it, the result is in the year 1601. */
function passwordSetAtMs(entry: LdapEntry): number {
  return parseFileTime(String(valueOf(entry, 'pwdLastSet') ?? 0));
}

function endingSessions(refusal: LoginRefusal): LoginRefusal {
  return { ...refusal, endsSessions: true };
}

function pass({ trace }: Attempt, step: string, detail: string): void {
  trace?.({ step, detail, failed: false });
}

function refuse({ trace }: Attempt, step: string, detail: string): LoginRefusal {
  trace?.({ step, detail, failed: true });
  return { refusal: detail };
}

/** Returns whether the server shows that the bind with `name` has logged in as this entry. */
async function isBoundAs(connection: LdapConnection, name: string, entry: LdapEntry): Promise<boolean> {
  if (name === entry.dn) return true;
  // Active Directory lists the SIDs of the bound account and of its groups in its root entry. Only the SID of an
  // account proves the bind, and an account differs from a group by having a primary group.
  const sid = valueOf(entry, 'primaryGroupID') === undefined ? undefined : valueOf(entry, 'objectSid');
  const root = sid === undefined ? null : await connection.read('', ['tokenGroups']).catch(ignoreResult);
  if (root?.attributes.get('tokengroups')?.some((one) => one.equals(sid!)) === true) return true;
  return name.includes('=') && (await connection.read(name, ['1.1']).catch(ignoreResult))?.dn === entry.dn;
}

/** RFC 4514 §2.4. */
function escapeDnValue(value: string): string {
  return value.replace(/["#+,;<=>\\ ]/g, (character) => `\\${character.charCodeAt(0).toString(16)}`);
}

/** Ignores an error that the server has answered with. Errors of the connection are thrown. */
function ignoreResult(error: unknown): undefined {
  if (!(error instanceof LdapError)) throw error;
}
