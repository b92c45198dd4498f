import type { Dial, HostLookups } from '@lockstep/client/connection';

import type { LinkSettings } from '@lockstep/node';
import { dialBroker } from '../ports/clients/dial-broker.ts';
import type { ClientTrust } from '../ports/clients/dial-broker.ts';
import type { KeepAlive } from '../ports/keep-alive.ts';
import { readConfigOrExit } from './read-config.ts';
import { readPem } from './read-pem.ts';

/** Certificates and trusted authorities of the links, by link name. */
export type LinkTrust = ReadonlyMap<string, ClientTrust>;

/** Reads the files named in `tls` of each link. @throws CommandError with exit code 2 */
export function readLinkTrust(links: readonly LinkSettings[]): LinkTrust {
  return new Map(
    links.map(({ name, tls }, i): [string, ClientTrust] => {
      const section = `links.${i}.tls`;
      const { ca, cert, key } = tls;
      if (cert !== null && key !== null) return [name, readPem(section, { ca, cert, key })];
      return [name, { ca: ca === null ? null : readConfigOrExit(ca, `${section}.ca`), cert: null, key: null }];
    }),
  );
}

/** Opens the links' connections to other brokers, over TCP, TLS or WebSocket. */
export class LinkDialler {
  #trust: LinkTrust;
  readonly #keepAlive: KeepAlive;
  readonly #lookups: HostLookups;

  constructor(trust: LinkTrust, keepAlive: KeepAlive, lookups: HostLookups) {
    this.#trust = trust;
    this.#keepAlive = keepAlive;
    this.#lookups = lookups;
  }

  /** Applies to new connections. */
  renew(trust: LinkTrust): void {
    this.#trust = trust;
  }

  readonly dialOf = ({ name }: LinkSettings): Dial => {
    const noTrust = { ca: null, cert: null, key: null };
    return (broker, timeoutMs) =>
      dialBroker(broker, timeoutMs, this.#trust.get(name) ?? noTrust, this.#keepAlive, this.#lookups);
  };
}
