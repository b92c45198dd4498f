import { get as getHttp } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';

import { createLocalJWKSet, errors, jwtVerify } from 'jose';
import type { JSONWebKeySet, JWTPayload, JWTVerifyGetKey, JWTVerifyOptions } from 'jose';

import type { HostLookups } from '@lockstep/client/connection';
import type { Clock, Logger } from '@lockstep/kernel';

import { isTrustedUrl } from '../../config/login-schema.ts';
import type { LoginService, LoginVerdict } from '../../security/external-logins.ts';
import type { OidcSettings } from '../../security/security-settings.ts';
import { connectionOptions, describeFailure, exchangeWithin } from './exchange.ts';
import type { KeepSocket } from './exchange.ts';

/** Signatures with public keys only: neither `none`, nor HMAC, for which a public key could pass as the secret. */
const algorithms = [
  ...['RS', 'PS', 'ES'].flatMap((kind) => [`${kind}256`, `${kind}384`, `${kind}512`]),
  'EdDSA',
  'Ed25519',
];
/** How far the issuer's clock may be ahead, for `nbf`. The expiry has no tolerance. */
const clockToleranceSeconds = 60;
/** Tokens with unknown keys cause at most one fetch in this time. */
const fetchIntervalMs = 1000;
const documentBytesMax = 1024 * 1024;

/** Verifies tokens with the public keys of their issuer. */
export class TokenIssuer implements LoginService {
  readonly failures: Map<string, string> = new Map();
  readonly #settings: OidcSettings;
  readonly #lookups: HostLookups;
  readonly #log: Logger;
  readonly #clock: Clock;
  #keys: { readonly find: JWTVerifyGetKey; readonly untilMs: number } | null = null;
  #fetching: Promise<JWTVerifyGetKey | null> | null = null;
  #fetchedAtMs = -Infinity;

  constructor(settings: OidcSettings, lookups: HostLookups, log: Logger, clock: Clock) {
    this.#settings = settings;
    this.#lookups = lookups;
    this.#log = log;
    this.#clock = clock;
  }

  async check(_login: string, token: string): Promise<LoginVerdict> {
    const cached = this.#keys;
    const verdict =
      cached !== null && this.#clock.monotonicMs() < cached.untilMs ? await this.#verify(token, cached.find) : null;
    if (verdict !== null) return verdict;
    // The issuer may have a new key.
    const keys = await this.#fetchKeys();
    if (keys === null) return 'unavailable';
    return (await this.#verify(token, keys)) ?? { refusal: 'no key of the issuer has signed it' };
  }

  async probe(): Promise<void> {
    await this.#fetchKeys();
  }

  /** Returns null if none of the keys has signed the token. */
  async #verify(token: string, keys: JWTVerifyGetKey): Promise<LoginVerdict | null> {
    const { issuer, audience } = this.#settings;
    const currentDate = new Date(this.#clock.wallMs());
    const options = { issuer, audience, algorithms, currentDate, requiredClaims: ['exp'] };
    try {
      return this.#identify(await verifyWithAny(token, keys, { ...options, clockTolerance: clockToleranceSeconds }));
    } catch (error) {
      const isUnsigned =
        error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed;
      return isUnsigned ? null : { refusal: explain(error) };
    }
  }

  #identify(claims: JWTPayload): LoginVerdict {
    const { nameClaim, groupsClaim } = this.#settings;
    const expiresAtMs = (claims.exp ?? 0) * 1000;
    if (expiresAtMs <= this.#clock.wallMs()) return { refusal: 'it has expired' };
    const name = findClaim(claims, nameClaim);
    if (typeof name !== 'string') return { refusal: `it has no text in the claim ${nameClaim}` };
    if (nameClaim === 'email' && String(claims['email_verified']) === 'false') {
      return { refusal: 'its e-mail address is not verified' };
    }
    const given = findClaim(claims, groupsClaim);
    // RFC 8693 §4.2. In other claims, a blank is part of the group's name.
    const listed = typeof given === 'string' && /^(scope|scp)$/.test(groupsClaim) ? given.split(' ') : [given].flat();
    return { name, groups: listed.filter((group) => typeof group === 'string'), expiresAtMs };
  }

  /** Callers share one fetch. Resolves with null if it fails. */
  #fetchKeys(): Promise<JWTVerifyGetKey | null> {
    return (this.#fetching ??= this.#fetchWhenDue().finally(() => (this.#fetching = null)));
  }

  async #fetchWhenDue(): Promise<JWTVerifyGetKey | null> {
    const { issuer, timeout, cache } = this.#settings;
    const waitMs = this.#fetchedAtMs + fetchIntervalMs - this.#clock.monotonicMs();
    if (waitMs > 0) await new Promise<void>((resolve) => void this.#clock.setTimer(waitMs, resolve));
    this.#fetchedAtMs = this.#clock.monotonicMs();
    try {
      const keys = await exchangeWithin(timeout, async (keep) => this.#getJson(await this.#findKeysUrl(keep), keep));
      const find = createLocalJWKSet(keys as unknown as JSONWebKeySet);
      this.#keys = { find, untilMs: this.#clock.monotonicMs() + cache };
      this.failures.clear();
      return find;
    } catch (error) {
      const reason = describeFailure(error);
      if (this.failures.get(issuer) !== reason) this.#log.warn('the issuer of tokens failed', { issuer, reason });
      this.failures.set(issuer, reason);
      return null;
    }
  }

  /** OpenID Connect Discovery 1.0 §4. */
  async #findKeysUrl(keep: KeepSocket): Promise<string> {
    const { issuer, keysUrl } = this.#settings;
    if (keysUrl !== undefined) return keysUrl;
    const found = await this.#getJson(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`, keep);
    if (found['issuer'] !== issuer) throw new Error(`it calls itself ${String(found['issuer'])}: correct \`issuer\``);
    const url = String(found['jwks_uri']);
    if (!isTrustedUrl(url)) throw new Error(`its jwks_uri is not a URL with https://: ${url}`);
    return url;
  }

  async #getJson(address: string, keep: KeepSocket): Promise<Readonly<Record<string, unknown>>> {
    const url = new URL(address);
    const options = { ...(await connectionOptions(url, this.#settings, this.#lookups)), agent: false };
    const headers = { accept: 'application/json, application/jwk-set+json', 'user-agent': 'lockstep' };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      keep((url.protocol === 'https:' ? getHttps : getHttp)(url, { ...options, headers }, resolve).on('error', reject));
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

/** A token without `kid` may fit several keys, as during a rotation. */
async function verifyWithAny(token: string, keys: JWTVerifyGetKey, options: JWTVerifyOptions): Promise<JWTPayload> {
  try {
    return (await jwtVerify(token, keys, options)).payload;
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return (await jwtVerify(token, key, options)).payload;
      } catch (failure) {
        if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure;
      }
    }
    throw new errors.JWKSNoMatchingKey();
  }
}

/** The name of a claim may contain dots itself, as URLs do. */
function findClaim(claims: JWTPayload, name: string): unknown {
  const inside = (outer: unknown, key: string): unknown =>
    typeof outer === 'object' && outer !== null && Object.hasOwn(outer, key) ? (outer as JWTPayload)[key] : undefined;
  return inside(claims, name) ?? name.split('.').reduce<unknown>(inside, claims);
}

/** Never quotes the token. */
function explain(error: unknown): string {
  if (error instanceof errors.JWTExpired) return 'it has expired';
  if (error instanceof errors.JOSEAlgNotAllowed) return 'it is not signed with a public key (RS, PS, ES or EdDSA)';
  if (!(error instanceof errors.JWTClaimValidationFailed)) return 'it is not a valid signed JWT';
  if (error.reason === 'missing') return `it has no claim ${error.claim}`;
  const reasons: Readonly<Record<string, string>> = {
    iss: 'it is from another issuer than `oidc.issuer`',
    aud: 'it is for another audience than `oidc.audience`',
    nbf: 'it is not valid yet',
  };
  return reasons[error.claim] ?? `its claim ${error.claim} is invalid`;
}
