import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';

import {
  Client,
  Filter,
  PagedResultsControl,
  PasswordPolicyControl,
  PasswordPolicyError,
  ResultCodeError,
  SearchRequest,
  StatusCodeParser,
} from 'ldapts';
import type { BerWriter, Control, DN, SearchResponse } from 'ldapts';

import type { HostLookups } from '@lockstep/client/connection';
import { isLoopback } from '@lockstep/kernel';
import { encodeFilter } from '@lockstep/security';
import type { BerElement, LdapSettings } from '@lockstep/security';

import { connectionOptions } from './exchange.ts';
import type { KeepSocket } from './exchange.ts';

/** RFC 4511, appendix A. */
export const results = {
  timeLimitExceeded: 3,
  sizeLimitExceeded: 4,
  adminLimitExceeded: 11,
  constraintViolation: 19,
  noSuchObject: 32,
  invalidDnSyntax: 34,
  inappropriateAuthentication: 48,
  invalidCredentials: 49,
  insufficientAccessRights: 50,
  unwillingToPerform: 53,
} as const;

/** The server has answered a request with an error. */
export class LdapError extends Error {
  readonly result: number;
  /** Why the account of a bind cannot log in, whatever its password is; null if the server does not say so. */
  readonly accountState: string | null;

  constructor(step: string, cause: ResultCodeError, accountState: string | null = null) {
    const detail = accountState ?? cause.message.replace(/\0| ?Code: 0x\w+$/g, '');
    super(`${step} is answered with ${cause.name.replace(/Error$/, '')}${detail && `: ${detail}`}`, { cause });
    this.result = cause.code;
    this.accountState = accountState;
  }
}

export interface LdapSearch {
  /** Names the search in errors. */
  readonly step: string;
  readonly base: string;
  readonly scope: 'base' | 'sub';
  readonly filter: string;
  readonly attributes: readonly string[];
}

export interface LdapEntry {
  readonly dn: string;
  /** By their names in lower case. */
  readonly attributes: ReadonlyMap<string, readonly Buffer[]>;
}

export const accountLocked = 'the account is locked';
export const accountDisabled = 'the account is disabled';
export const accountExpired = 'the account has expired';
const passwordExpired = 'the password has expired';

/** By the server's answer to the control for password policies (draft-behera-ldap-password-policy §6). */
const policyStates: ReadonlyMap<number | undefined, string> = new Map([
  [PasswordPolicyError.PasswordExpired, passwordExpired],
  [PasswordPolicyError.AccountLocked, accountLocked],
]);

/** By the server's message: the codes of Active Directory, and the texts of 389 Directory Server and FreeIPA. */
const accountStates: readonly (readonly [RegExp, string])[] = [
  [/\bdata 775\b|exceed password retry limit|too many failed logins|entry permanently locked/i, accountLocked],
  [/\bdata 533\b|account inactivated/i, accountDisabled],
  [/\bdata 701\b|principal\) is expired/i, accountExpired],
  [/\bdata 532\b|password expired/i, passwordExpired],
  [/\bdata 773\b/, 'the password must be changed first'],
  [/\bdata 53[01]\b/, 'the account may not log in at this time or from this machine'],
];

/**
 * The page sizes that a search tries in turn; null: without pages. OpenLDAP refuses a page size above its limit, and
 * does not name the limit.
 */
const pageSizes = [500, 100, 10, null];

/**
 * The private methods of ldapts that send one request. Its public search hides the cookie of a page, and whether a
 * size limit has cut the result short.
 */
interface RequestSender {
  _ensureConnected(): Promise<void>;
  _nextMessageId(): number;
  _send(request: SearchRequest): Promise<SearchResponse>;
}

/** A connection to one server of a directory. Methods reject with `LdapError`, or with an error of the connection. */
export class LdapConnection {
  readonly server: string;
  readonly #client: Client;

  private constructor(server: string, client: Client) {
    this.server = server;
    this.#client = client;
  }

  static async open(
    server: string,
    settings: LdapSettings,
    lookups: HostLookups,
    keep: KeepSocket,
  ): Promise<LdapConnection> {
    const url = new URL(server);
    const options = await connectionOptions(url, settings, lookups);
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
    await (client as unknown as RequestSender)._ensureConnected();
    const { ca, startTls = ca !== undefined || !isLoopback(to.host) } = settings;
    if (!isSecure && startTls) {
      await client.startTLS({ ...options }).catch((error: unknown) => {
        throw error instanceof ResultCodeError ? new LdapError('StartTLS', error) : error;
      });
    }
    return new LdapConnection(server, client);
  }

  /** `step` names the bind in errors. */
  async bind(step: string, dn: string, password: string): Promise<void> {
    const policy = new PasswordPolicyControl();
    try {
      // The name is passed as an object, because ldapts would take a text such as `EXTERNAL` for a SASL mechanism.
      await this.#client.bind({ toString: () => dn } as DN, password, policy);
    } catch (error) {
      if (!(error instanceof ResultCodeError)) throw error;
      const state =
        policyStates.get(policy.value?.error) ?? accountStates.find(([pattern]) => pattern.test(error.message))?.[1];
      throw new LdapError(step, error, state);
    }
  }

  /** Returns the only entry that matches; otherwise whether there are none or several. */
  async findOne(search: LdapSearch): Promise<LdapEntry | 'none' | 'several'> {
    const response = await this.#send(search, { sizeLimit: 2 });
    if (response.status === results.sizeLimitExceeded) return 'several';
    const entries = entriesOf(search, response);
    return entries.length > 1 ? 'several' : (entries[0] ?? 'none');
  }

  /** Returns all entries that match, never a part of them. */
  async findAll(search: LdapSearch): Promise<readonly LdapEntry[]> {
    const entries: LdapEntry[] = [];
    let cookie: Buffer = Buffer.alloc(0);
    for (let sizeIndex = 0; ;) {
      const size = pageSizes[sizeIndex] ?? null;
      const controls = size === null ? [] : [new PagedResultsControl({ value: { size, cookie } })];
      const response = await this.#send(search, { controls });
      if (response.status === results.adminLimitExceeded && size !== null && cookie.length === 0) {
        sizeIndex++;
        continue;
      }
      for (const entry of entriesOf(search, response)) entries.push(entry);
      // RFC 2696 §3: only an empty cookie ends the search.
      const next = response.controls?.find((control) => control instanceof PagedResultsControl)?.value?.cookie;
      if (next === undefined || next.length === 0) return entries;
      cookie = next;
    }
  }

  /** Returns null if the server does not show this entry. */
  async read(dn: string, attributes: readonly string[]): Promise<LdapEntry | null> {
    const search = { step: `reading ${dn}`, base: dn, scope: 'base', filter: '(objectClass=*)', attributes } as const;
    const response = await this.#send(search, {});
    const isHidden = [results.noSuchObject, results.invalidDnSyntax, results.insufficientAccessRights] as number[];
    return isHidden.includes(response.status) ? null : (entriesOf(search, response)[0] ?? null);
  }

  close(): void {
    void this.#client.unbind().catch(() => {});
  }

  #send(search: LdapSearch, more: { sizeLimit?: number; controls?: Control[] }): Promise<SearchResponse> {
    const filter = encodeFilter(search.filter);
    if (filter === null) throw new Error(`${search.step} has an invalid filter: correct it in \`ldap\``);
    const sender = this.#client as unknown as RequestSender;
    return sender._send(
      new SearchRequest({
        messageId: sender._nextMessageId(),
        baseDN: search.base,
        scope: search.scope,
        filter: new EncodedFilter(filter),
        attributes: [...search.attributes],
        ...more,
      }),
    );
  }
}

function entriesOf({ step }: LdapSearch, response: SearchResponse): LdapEntry[] {
  if (response.status !== 0) throw new LdapError(step, StatusCodeParser.parse(response));
  return response.searchEntries.map(({ name, attributes }) => ({
    dn: name,
    attributes: new Map(attributes.map(({ type, parsedBuffers }) => [type.toLowerCase(), parsedBuffers])),
  }));
}

export function valueOf(entry: LdapEntry, attribute: string): Buffer | undefined {
  return entry.attributes.get(attribute.toLowerCase())?.[0];
}

class EncodedFilter extends Filter {
  readonly type: Filter['type'];
  readonly #content: Buffer;

  constructor({ tag, content }: BerElement) {
    super();
    this.type = tag as Filter['type'];
    this.#content = content;
  }

  override write(writer: BerWriter): void {
    writer.writeBuffer(this.#content, this.type);
  }

  override toString(): string {
    return this.#content.toString('hex');
  }
}
