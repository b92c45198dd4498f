import { decodeJwt, errors, jwtVerify } from 'jose';
import type { JWTPayload, JWTVerifyGetKey, JWTVerifyOptions } from 'jose';

import { sleep } from '@lockstep/kernel';
import type { Clock, Logger } from '@lockstep/kernel';
import type { LoginService, LoginTrace, LoginVerdict, OidcSettings } from '@lockstep/security';

import { describeFailure } from './exchange.ts';
import { loadKeys } from './issuer-keys.ts';
import type { IssuerKeys, IssuerNetwork } from './issuer-keys.ts';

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

/** Verifies tokens with the public keys of their issuer. */
export class TokenIssuer implements LoginService {
  readonly failures: Map<string, string> = new Map();
  readonly #settings: OidcSettings;
  readonly #network: IssuerNetwork;
  readonly #log: Logger;
  readonly #clock: Clock;
  #keys: IssuerKeys | null = null;
  #keysUntilMs = -Infinity;
  #fetching: Promise<IssuerKeys | null> | null = null;
  #fetchedAtMs = -Infinity;

  constructor(settings: OidcSettings, network: IssuerNetwork, log: Logger, clock: Clock) {
    this.#settings = settings;
    this.#network = network;
    this.#log = log;
    this.#clock = clock;
  }

  async check(_login: string, token: string, trace?: LoginTrace): Promise<LoginVerdict> {
    let keys = this.#clock.monotonicMs() < this.#keysUntilMs ? this.#keys : null;
    let claims = keys && (await this.#verify(token, keys.find));
    if (claims === null) {
      // No keys are cached, or none of the cached keys has signed the token. The issuer may have a new key.
      keys = await this.#fetchKeys();
      claims = keys && (await this.#verify(token, keys.find));
    }
    trace?.({ step: 'keys', detail: keys?.origin ?? [...this.failures.values()].join(), failed: keys === null });
    if (keys === null) return 'unavailable';
    claims ??= 'no key of the issuer has signed it';
    if (typeof claims === 'string') {
      trace?.({ step: 'token', detail: `${claims}${describeClaims(token)}`, failed: true });
      return { refusal: claims };
    }
    trace?.({ step: 'token', detail: `it is valid${describeClaims(token)}`, failed: false });
    return this.#identify(claims, trace);
  }

  async probe(): Promise<void> {
    await this.#fetchKeys();
  }

  /** Returns the claims, or the reason to refuse the token; null if none of the keys has signed it. */
  async #verify(token: string, keys: JWTVerifyGetKey): Promise<JWTPayload | string | null> {
    const { issuer, audience } = this.#settings;
    const currentDate = new Date(this.#clock.wallMs());
    const options = { issuer, audience, algorithms, currentDate, requiredClaims: ['exp'] };
    try {
      const claims = await verifyWithAny(token, keys, { ...options, clockTolerance: clockToleranceSeconds });
      return claims.exp! * 1000 <= this.#clock.wallMs() ? 'it has expired' : claims;
    } catch (error) {
      const isUnsigned =
        error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed;
      return isUnsigned ? null : explain(error);
    }
  }

  #identify(claims: JWTPayload, trace?: LoginTrace): LoginVerdict {
    const { nameClaim, groupsClaim } = this.#settings;
    const name = findClaim(claims, nameClaim);
    const refuse = (refusal: string): LoginVerdict => {
      trace?.({ step: 'name', detail: `${refusal}; its claims are ${Object.keys(claims).join(', ')}`, failed: true });
      return { refusal };
    };
    if (typeof name !== 'string') return refuse(`it has no text in the claim ${nameClaim}`);
    if (nameClaim === 'email' && String(claims['email_verified']) === 'false') {
      return refuse('its e-mail address is not verified');
    }
    trace?.({ step: 'name', detail: `${name}, from the claim ${nameClaim}`, failed: false });
    const given = findClaim(claims, groupsClaim);
    // `scope` and `scp` are lists that are separated by blanks (RFC 8693 §4.2). In other claims, a blank is part of the
    // group's name.
    const listed = typeof given === 'string' && /^(scope|scp)$/.test(groupsClaim) ? given.split(' ') : [given].flat();
    const groups = listed.filter((group) => typeof group === 'string');
    trace?.({
      step: 'groups',
      detail:
        given === undefined
          ? `none, because the token has no claim ${groupsClaim}; its claims are ${Object.keys(claims).join(', ')}`
          : `${groups.join(', ') || 'none'}, from the claim ${groupsClaim}`,
      failed: false,
    });
    return { name, groups, expiresAtMs: claims.exp! * 1000 };
  }

  /** Callers share one fetch. Resolves with null if it fails. */
  #fetchKeys(): Promise<IssuerKeys | null> {
    return (this.#fetching ??= this.#fetchWhenDue().finally(() => (this.#fetching = null)));
  }

  async #fetchWhenDue(): Promise<IssuerKeys | null> {
    const { issuer, cache } = this.#settings;
    const waitMs = this.#fetchedAtMs + fetchIntervalMs - this.#clock.monotonicMs();
    if (waitMs > 0) await sleep(this.#clock, waitMs);
    this.#fetchedAtMs = this.#clock.monotonicMs();
    try {
      this.#keys = await loadKeys(this.#settings, this.#network);
      this.#keysUntilMs = this.#clock.monotonicMs() + cache;
      this.failures.clear();
      return this.#keys;
    } catch (error) {
      const reason = describeFailure(error);
      if (this.failures.get(issuer) !== reason) this.#log.warn('the issuer of tokens failed', { issuer, reason });
      this.failures.set(issuer, reason);
      return null;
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

/**
 * Returns the claim at a dotted path, such as `realm_access.roles`. A name in the path can contain dots itself, as URLs
 * and the ids of clients do, so the longest name that exists is tried first.
 */
function findClaim(outer: unknown, path: string): unknown {
  if (typeof outer !== 'object' || outer === null) return undefined;
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end);
    if (!Object.hasOwn(outer, name)) continue;
    const inner = (outer as JWTPayload)[name];
    const found = end === path.length ? inner : findClaim(inner, path.slice(end + 1));
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Returns the claims that decide whether a token is valid, for an administrator who compares them with `oidc`. */
function describeClaims(token: string): string {
  try {
    const { iss = 'none', aud = 'none', exp } = decodeJwt(token);
    return ` (iss: ${iss}, aud: ${String(aud)}, exp: ${new Date(Number(exp) * 1000).toJSON() ?? 'none'})`;
  } catch {
    return '';
  }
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
