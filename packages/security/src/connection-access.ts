import { HostAccess } from '@lockstep/core';
import type { Access, Admission } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';

import { refused, shorten } from './refusals.ts';

/** The values of `host` in CONNECT that the settings in force know. */
export interface HostNames {
  /** The aliases of the default host; null: none are configured. */
  readonly hosts: readonly string[] | null;
  readonly virtualHosts: ReadonlyMap<string, unknown>;
}

/** What a CONNECT says besides the login. */
export interface Greeting {
  /** Its header `host`. */
  readonly sentHost: string | null;
  /** The name of the link; null: it is a client. */
  readonly link: string | null;
  /** See `ConnectCredentials.isHostExact`. */
  readonly isHostExact?: boolean;
}

/** Returns the host to which a value of `host` leads; null: to none. */
export function findHost({ hosts, virtualHosts }: HostNames, sentHost: string | null, isExact = false): string | null {
  if (sentHost === null || sentHost === defaultHost || hosts?.includes(sentHost)) return defaultHost;
  if (virtualHosts.has(sentHost)) return sentHost;
  return hosts === null && virtualHosts.size === 0 && !isExact ? defaultHost : null;
}

/**
 * Refuses an unknown `host` before the login is checked. That is done only if the broker has no virtual hosts, because
 * the refusal would reveal which ones exist.
 */
export function refuseUnknownAlias(names: HostNames, sentHost: string | null): Admission | null {
  if (names.virtualHosts.size > 0 || findHost(names, sentHost) !== null) return null;
  return refused(`this broker does not serve host ${shorten(sentHost!)}`);
}

/** Unknown and forbidden hosts get the same hint, so that it does not reveal which hosts exist. */
const hostHint =
  "Send a virtual host of this user as `host` (`--host` in commands), or `/` for the default host. If the client sends the server's name, an administrator can run `lockstep hosts aliases add NAME`.";

/** Admits a client that has logged in to a host. No refusal tells whether a host of other users exists. */
export function enterHost(login: Access, greeting: Greeting, names: HostNames): Admission {
  const host = findHost(names, greeting.sentHost, greeting.isHostExact);
  const access = new ConnectionAccess(login, host ?? defaultHost, greeting, names);
  if (host === null || (host !== defaultHost && access.roleIn(host) === 'none'))
    return (
      refuseUnknownAlias(names, greeting.sentHost) ?? {
        outcome: 'refused',
        message: `CONNECT: no access to virtual host ${shorten(greeting.sentHost!)}`,
        hint: hostHint,
      }
    );
  const { missingHost } = access;
  if (missingHost === null) return { outcome: 'admitted', access };
  const hint = 'A client sends the header `host` in CONNECT. A link sends the value of `host` in its settings.';
  return { outcome: 'refused', message: `CONNECT: ${missingHost}`, hint };
}

/** The permissions of a STOMP client or link in the host that its CONNECT has led to. */
export class ConnectionAccess extends HostAccess {
  readonly login: Access;
  readonly greeting: Greeting;
  readonly #names: HostNames;

  constructor(login: Access, host: string, greeting: Greeting, names: HostNames) {
    super(login, host);
    this.login = login;
    this.greeting = greeting;
    this.#names = names;
  }

  /**
   * Also ends a connection to the default host whose `host` header has since become the name of a virtual host. Clients
   * that send this header later enter the virtual host, and this client would get none of their messages.
   */
  override get revoked(): string | null {
    const named = findHost(this.#names, this.greeting.sentHost) ?? defaultHost;
    const isMisplaced = this.host === defaultHost && named !== defaultHost;
    const reason = (): string =>
      `${named} is a virtual host now, and this connection is in the default one: connect again`;
    return super.revoked ?? (isMisplaced ? reason() : null);
  }
}
