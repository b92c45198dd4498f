import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';

import { AndFilter, Client, EqualityFilter, Filter, FilterParser, ResultCodeError } from 'ldapts';
import type { DN, Entry } from 'ldapts';

import type { HostLookups } from '@lockstep/client/connection';
import { isLoopback } from '@lockstep/kernel';
import type { Logger } from '@lockstep/kernel';

import { foldName } from '../../security/external-logins.ts';
import type { LoginService, LoginVerdict } from '../../security/external-logins.ts';
import type { LdapSettings } from '../../security/security-settings.ts';
import { connectionOptions, describeFailure, exchangeWithin } from './exchange.ts';
import type { KeepSocket } from './exchange.ts';

const wrong: LoginVerdict = { refusal: 'wrong name or password' };

/**
 * Results of a bind that are about the account and not about the server (RFC 4511, appendix A): constraintViolation,
 * noSuchObject, invalidDNSyntax, inappropriateAuthentication, invalidCredentials, insufficientAccessRights and
 * unwillingToPerform. Servers report locked and disabled accounts with them.
 */
const accountResults: ReadonlySet<number> = new Set([19, 32, 34, 48, 49, 50, 53]);

/** Checks passwords at an LDAP directory, on a new connection for each. Referrals are not followed. */
export class LdapDirectory implements LoginService {
  readonly failures: Map<string, string> = new Map();
  readonly #settings: LdapSettings;
  readonly #lookups: HostLookups;
  readonly #log: Logger;

  constructor(settings: LdapSettings, lookups: HostLookups, log: Logger) {
    this.#settings = settings;
    this.#lookups = lookups;
    this.#log = log;
  }

  async check(login: string, passcode: string): Promise<LoginVerdict> {
    const hasFailed = (server: string): number => Number(this.failures.has(server));
    for (const server of this.#settings.servers.toSorted((a, b) => hasFailed(a) - hasFailed(b))) {
      const verdict = await this.#atServer(server, (client) => this.#logIn(client, login, passcode));
      if (verdict !== null) return verdict;
    }
    return 'unavailable';
  }

  async probe(): Promise<void> {
    const { servers, passcode, userBase, groupBase = userBase } = this.#settings;
    const ask = async (client: Client): Promise<void> => {
      if (passcode === undefined) return client.bind('', '').catch(ignoreResult);
      await this.#bindAccount(client);
      await search(client, 'userBase', userBase, { scope: 'base', attributes: ['1.1'] });
      await search(client, 'groupBase', groupBase, { scope: 'base', attributes: ['1.1'] });
    };
    await Promise.all(servers.map((server) => this.#atServer(server, ask)));
  }

  /** Returns null if the server has failed. */
  async #atServer<T>(server: string, ask: (client: Client) => Promise<T>): Promise<T | null> {
    try {
      const result = await exchangeWithin(this.#settings.timeout, async (keep) => {
        const client = await this.#connect(new URL(server), keep);
        const answer = await ask(client);
        void client.unbind().catch(() => {});
        return answer;
      });
      this.failures.delete(server);
      return result;
    } catch (error) {
      const reason = describeFailure(error);
      if (this.failures.get(server) !== reason) this.#log.warn('a directory server failed', { server, reason });
      this.failures.set(server, reason);
      return null;
    }
  }

  async #connect(url: URL, keep: KeepSocket): Promise<Client> {
    const options = await connectionOptions(url, this.#settings, this.#lookups);
    const isSecure = url.protocol === 'ldaps:';
    const to = { ...options, port: Number(url.port || (isSecure ? 636 : 389)) };
    let connections = 0;
    const open = (): unknown => {
      // ldapts would replace a lost connection silently, with one that has neither StartTLS nor a bind.
      if (connections++ > 0) throw new Error('the server has closed the connection');
      return keep(isSecure ? connectTls(to) : connect(to));
    };
    const upgrade = (given: ConnectionOptions): unknown => keep(connectTls(given));
    const client = new Client({
      url: url.href,
      createConnection: open as typeof connect,
      createSecureConnection: (isSecure ? open : upgrade) as typeof connectTls,
    });
    const { ca, startTls = ca !== undefined || !isLoopback(to.host) } = this.#settings;
    if (!isSecure && startTls) await client.startTLS({ ...options }).catch(failWith('StartTLS'));
    return client;
  }

  async #bindAccount(client: Client): Promise<void> {
    const { bindDn, passcode } = this.#settings;
    if (bindDn === undefined || passcode === undefined) return;
    await client.bind(bindDn, passcode).catch(failWith('the bind with `bindDn` and `passcode`'));
  }

  async #logIn(client: Client, login: string, passcode: string): Promise<LoginVerdict> {
    const { bindDn = '', userBase, userAttribute, userFilter } = this.#settings;
    await this.#bindAccount(client);
    if (bindDn.includes('{name}')) {
      const userDn = bindDn.replaceAll('{name}', () => (bindDn.includes('=') ? escapeDnValue(login) : login));
      if (!(await bindUser(client, userDn, passcode))) return wrong;
    }
    const byName = new EqualityFilter({ attribute: userAttribute, value: login });
    const filter = new AndFilter({ filters: [byName, FilterParser.parseString(userFilter)] });
    const found = await search(client, 'userBase', userBase, { filter, attributes: [userAttribute], sizeLimit: 2 });
    const [entry] = found;
    if (found.length > 1) this.#log.warn('several entries of the directory have the name of one user', { login });
    // Also after a bind with `{name}`, which may denote another entry. An unknown name takes the same steps.
    const isCorrect = await bindUser(client, entry?.dn ?? `cn=unknown user,${userBase}`, passcode);
    if (!isCorrect || entry === undefined || found.length > 1) return wrong;
    // The directory ignores case and some blanks. Its own spelling makes all variants one user.
    const names = valuesOf(entry);
    const name = names.find((one) => foldName(one) === foldName(login)) ?? names[0] ?? foldName(login);
    return { name, groups: await this.#findGroups(client, entry.dn, name), expiresAtMs: Infinity };
  }

  async #findGroups(client: Client, dn: string, name: string): Promise<readonly string[]> {
    const { groupBase, groupFilter, groupAttribute } = this.#settings;
    if (groupBase === undefined) return [];
    await this.#bindAccount(client);
    const filter = groupFilter.replace(/\{(dn|name)\}/g, (_, key) => Filter.escape(key === 'dn' ? dn : name));
    const options = { filter, attributes: [groupAttribute], paged: { pageSize: 500 } };
    return (await search(client, 'groupBase', groupBase, options)).flatMap(valuesOf);
  }
}

/** Returns whether the password is correct. */
async function bindUser(client: Client, dn: string, password: string): Promise<boolean> {
  try {
    // ldapts would take a text such as `EXTERNAL` for a SASL mechanism.
    await client.bind({ toString: () => dn } as DN, password);
    // A bind without a name is anonymous.
    return dn !== '';
  } catch (error) {
    if (error instanceof ResultCodeError && accountResults.has(error.code)) return false;
    return failWith('the bind of a user')(error);
  }
}

async function search(client: Client, key: string, ...request: Parameters<Client['search']>): Promise<Entry[]> {
  const { searchEntries } = await client.search(...request).catch(failWith(`the search in \`${key}\``));
  return searchEntries;
}

/** Returns the values of the one requested attribute, whose name the server may spell differently. */
function valuesOf({ dn: _dn, ...attributes }: Entry): readonly string[] {
  return Object.values(attributes).flat().map(String);
}

/** RFC 4514 §2.4. */
function escapeDnValue(value: string): string {
  return value.replace(/["#+,;<=>\\ ]/g, (character) => `\\${character.charCodeAt(0).toString(16)}`);
}

/** Names the step in an error that the server has reported. */
function failWith(step: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ResultCodeError)) throw error;
    throw new Error(`${step} is answered with ${error.name.replace(/Error$/, '')}: ${error.message}`, { cause: error });
  };
}

/** Any result shows that the server works. */
function ignoreResult(error: unknown): void {
  if (!(error instanceof ResultCodeError)) throw error;
}
