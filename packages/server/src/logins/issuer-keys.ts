import { readFile } from 'node:fs/promises';
import { get as getHttp } from 'node:http';
import type { IncomingMessage, RequestOptions } from 'node:http';
import { get as getHttps } from 'node:https';
import { Duplex } from 'node:stream';
import { connect } from 'node:tls';

import { createLocalJWKSet } from 'jose';
import type { JSONWebKeySet, JWTVerifyGetKey } from 'jose';

import type { HostLookups } from '@lockstep/client/connection';
import { hostOfUrl, isTrustedUrl } from '@lockstep/config';
import type { Texts } from '@lockstep/config';
import type { OidcSettings } from '@lockstep/security';

import { connectionOptions, exchangeWithin, tlsOptions } from './exchange.ts';
import type { KeepSocket } from './exchange.ts';
import { findProxy, openTunnel } from './https-proxy.ts';
import { parseKeysFile } from './keys-file.ts';

const documentBytesMax = 1024 * 1024;

/** The public keys of an issuer. */
export interface IssuerKeys {
  readonly find: JWTVerifyGetKey;
  /** Their file or URL, with the proxy if there is one. */
  readonly origin: string;
}

/** What a node needs to reach an issuer. */
export interface IssuerNetwork {
  readonly lookups: HostLookups;
  /** The variables that name a proxy. */
  readonly environment: Texts;
}

/** Reads the keys from their file, or fetches them. Rejects with the reason. */
export function loadKeys(settings: OidcSettings, network: IssuerNetwork): Promise<IssuerKeys> {
  const { keysFile, timeout } = settings;
  return exchangeWithin(timeout, async (keep) => {
    if (keysFile === undefined) return new KeysFetch(settings, network, keep).run();
    const { keys, isPem } = parseKeysFile(await readFile(keysFile, 'utf8'), keysFile);
    const find = createLocalJWKSet({ keys });
    // Keys in PEM have no ids, so the token's `kid` is ignored for them: any of them may be the one that it names.
    return { find: isPem ? ({ alg }, token) => find({ alg }, token) : find, origin: keysFile };
  });
}

/** One fetch of the keys. */
class KeysFetch {
  readonly #settings: OidcSettings;
  readonly #network: IssuerNetwork;
  readonly #keep: KeepSocket;

  constructor(settings: OidcSettings, network: IssuerNetwork, keep: KeepSocket) {
    this.#settings = settings;
    this.#network = network;
    this.#keep = keep;
  }

  async run(): Promise<IssuerKeys> {
    const url = this.#settings.keysUrl ?? (await this.#discoverKeysUrl());
    const find = createLocalJWKSet((await this.#getJson(url)) as unknown as JSONWebKeySet);
    const proxy = findProxy(new URL(url), this.#network.environment);
    return { find, origin: proxy === null ? url : `${url}, through the proxy ${proxy.host}` };
  }

  /** OpenID Connect Discovery 1.0 §4. */
  async #discoverKeysUrl(): Promise<string> {
    const { issuer } = this.#settings;
    const found = await this.#getJson(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
    if (found['issuer'] !== issuer) throw new Error(`it calls itself ${String(found['issuer'])}: correct \`issuer\``);
    const url = String(found['jwks_uri']);
    if (!isTrustedUrl(url)) throw new Error(`its jwks_uri is not a URL with https://: ${url}`);
    return url;
  }

  /**
   * Returns the options for a request to the issuer. With a proxy, TLS runs through a tunnel and still ends at the
   * issuer.
   */
  async #connectionTo(url: URL): Promise<RequestOptions> {
    const { lookups, environment } = this.#network;
    const proxy = findProxy(url, environment);
    if (proxy === null) return { ...(await connectionOptions(url, this.#settings, lookups)), agent: false };
    const tls = await tlsOptions(hostOfUrl(url), this.#settings.ca);
    const tunnel = await openTunnel(proxy, url, this.#settings, lookups, this.#keep);
    // The tunnel is wrapped in a plain stream. Node.js sends no request on a TCP socket with unread bytes, and a
    // nearby issuer may already have answered the TLS hello.
    // The types of Node.js lack this documented form of the argument.
    const ends = { readable: tunnel, writable: tunnel } as unknown as Duplex;
    const socket = this.#keep(Duplex.from(ends).on('error', () => {}));
    return { createConnection: () => this.#keep(connect({ ...tls, socket })), defaultPort: 443 };
  }

  async #getJson(address: string): Promise<Readonly<Record<string, unknown>>> {
    const url = new URL(address);
    const headers = { accept: 'application/json, application/jwk-set+json', 'user-agent': 'lockstep' };
    const options = { ...(await this.#connectionTo(url)), headers };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      this.#keep((url.protocol === 'https:' ? getHttps : getHttp)(url, options, resolve).on('error', reject));
    });
    if (response.statusCode !== 200) throw new Error(`${address} answers with status ${response.statusCode}`);
    let text = '';
    for await (const part of response.setEncoding('utf8')) {
      text += part as string;
      if (text.length > documentBytesMax) throw new Error(`${address} answers with more than 1 MiB`);
    }
    try {
      return { ...(JSON.parse(text) as object) };
    } catch {
      throw new Error(`${address} does not answer with JSON`);
    }
  }
}
