import { isLoopback } from '@lockstep/kernel';

import type { Finding } from './config-error.ts';
import { durationKey, matchingKey, pathKey, sectionKey } from './leaves.ts';
import { anyText, hostOfUrl } from './login-schema.ts';
import type { LoginValues } from './login-schema.ts';

/**
 * Whether the node may fetch the issuer's public keys from this URL: it must use HTTPS, or HTTP on loopback, and
 * contain no credentials. An attacker who could replace the keys in transit could sign tokens for any user.
 */
export function isTrustedUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const url = new URL(text);
  const isEncrypted = url.protocol === 'https:' || (url.protocol === 'http:' && isLoopback(hostOfUrl(url)));
  return isEncrypted && url.username === '' && url.password === '';
}

const urlAllowed = 'a URL with https://, or with http:// on loopback';

export const oidc = sectionKey(
  'Clients log in with a token (JWT) of an OpenID Connect or OAuth 2.0 issuer: see docs/operate/company-logins.md.',
  {
    issuer: anyText(
      'text',
      `The issuer, exactly as in the claim \`iss\` of its tokens. Without \`keysUrl\` or \`keysFile\`, it must be ${urlAllowed}.`,
    ),
    audience: anyText('text', 'The name of this broker at the issuer. The claim `aud` must contain it.'),
    keysUrl: matchingKey(
      urlAllowed,
      isTrustedUrl,
      "Address of the issuer's public keys (JWKS). Default: `jwks_uri` of its `/.well-known/openid-configuration`.",
    ).optional(),
    keysFile: pathKey(
      "File with the issuer's public keys, instead of `keysUrl`: JWKS, or public keys and certificates in PEM. The node reads it as often as it would fetch them.",
    ).optional(),
    ca: pathKey(
      "PEM file with the certificate authorities for the issuer's certificate. Default: those of Node.js.",
    ).optional(),
    nameClaim: anyText(
      'the name of a claim',
      'Claim with the name of the user. Choose one that users cannot change themselves.',
    ).prefault('sub'),
    groupsClaim: anyText(
      'the name of a claim, or a path such as realm_access.roles',
      'Claim with the groups of the user: a list, or one group. `scope` and `scp` are split at blanks.',
    ).prefault('groups'),
    timeout: durationKey('10ms', 'How long the issuer can take to send its keys.').prefault('2s'),
    cache: durationKey('1s', "How long the node uses the issuer's keys without fetching them again.").prefault('5m'),
  },
);

/** Checks the rules between the keys of `oidc`. */
export function checkOidc({ oidc }: LoginValues): Finding[] {
  if (oidc === undefined) return [];
  const { issuer, keysUrl, keysFile } = oidc;
  const rules = [
    [
      'issuer',
      (keysUrl ?? keysFile) === undefined && !isTrustedUrl(issuer),
      `must be ${urlAllowed}, because the node asks it for its keys; or name them with \`keysUrl\` or \`keysFile\``,
    ],
    [
      'keysFile',
      keysUrl !== undefined && keysFile !== undefined,
      'cannot be combined with `keysUrl`: remove one of them',
    ],
  ] as const;
  return rules.flatMap(([key, isBroken, allowed]) => (isBroken ? [{ path: ['oidc', key], given: '', allowed }] : []));
}
