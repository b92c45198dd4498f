import type { z } from 'zod';

import { encodeFilter } from '@lockstep/security';
import type { LdapSettings, OidcSettings, SecuritySettings } from '@lockstep/security';

import type { ConfigPath, Finding } from './config-error.ts';
import { durationKey, flagKey, matchingKey, pathKey, timeKey, listKey, sectionKey } from './leaves.ts';
import { missingSecret } from './without-secrets.ts';

/** The sections `ldap` and `oidc` of a configuration. */
export interface LoginValues {
  readonly ldap?: LdapSettings | undefined;
  readonly oidc?: OidcSettings | undefined;
}

export const anyText = (allowed: string, description: string): z.ZodType<string> =>
  matchingKey(allowed, (text) => text !== '', description);

const dnKey = (description: string): z.ZodType<string> =>
  matchingKey('a distinguished name, such as ou=people,dc=example,dc=com', (text) => text.includes('='), description);

const attributeKey = (description: string): z.ZodType<string> =>
  matchingKey('the name of an attribute', (text) => /^[A-Za-z][\w-]*$/.test(text), description);

const filterAllowed =
  'one search filter in parentheses, such as (objectClass=person), with parentheses and backslashes in values escaped as in RFC 4515';

/** `checkFilters` checks the syntax. */
const filterKey = (description: string): z.ZodType<string> => anyText(filterAllowed, description);

const server = matchingKey(
  'ldaps://HOST[:PORT] or ldap://HOST[:PORT]',
  (text) => /^ldaps?:\/\/[^/@?#\s]+\/?$/.test(text) && URL.canParse(text),
  '',
);

/** Without the brackets of an IPv6 address. */
export function hostOfUrl({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

export const ldap = sectionKey(
  'Users of an LDAP directory or Active Directory log in with their passwords: see docs/operate/company-logins.md.',
  {
    servers: listKey(
      server,
      '[ldaps://dc1.example.com, ldaps://dc2.example.com]',
      'Servers of the directory. The node asks the first one that works.',
    ),
    startTls: flagKey(
      'Encrypt connections to `ldap://` servers with StartTLS. Default: `true`, except on loopback without `ca`.',
    ).optional(),
    ca: pathKey(
      "PEM file with the certificate authorities for the servers' certificates. Default: those of Node.js.",
    ).optional(),
    bindDn: anyText(
      'a distinguished name, or for Active Directory USER@DOMAIN',
      'Account that searches for users and groups. If it contains `{name}`, each user searches with their own password. Default: anonymous searches.',
    ).optional(),
    passcode: anyText('text, in quotes if it looks like a number', 'Password of `bindDn`.').optional(),
    userBase: dnKey('Entry below which the users are.'),
    userAttribute: attributeKey(
      'Attribute with the name that clients send as `login`. For Active Directory: `sAMAccountName` or `userPrincipalName`.',
    ).prefault('uid'),
    userFilter: filterKey('Only users that match this filter can log in.').prefault('(objectClass=*)'),
    groupBase: dnKey('Entry below which the groups are. Default: users have no groups.').optional(),
    groupFilter: filterKey(
      "Finds the groups of a user. `{dn}` stands for the user's entry, and `{name}` for the name.",
    ).prefault('(|(member={dn})(uniqueMember={dn})(memberUid={name}))'),
    groupAttribute: attributeKey('Attribute with the name of a group, as `permissions` use it.').prefault('cn'),
    timeout: durationKey('10ms', 'How long one server can take for a login before the node asks the next.').prefault(
      '2s',
    ),
    cache: timeKey(
      'no cache',
      'How long the node accepts a correct password again, with the same groups, without asking the directory. It also checks the users and passwords of open sessions this often, at most once a minute. With 0, it never sends a password a second time.',
    ).prefault('5m'),
  },
);

/** Checks the rules between the keys of `ldap`. */
export function checkLdap({ ldap }: LoginValues): Finding[] {
  if (ldap === undefined) return [];
  const { servers, bindDn, passcode, groupFilter } = ldap;
  const hasAccount = bindDn !== undefined && !bindDn.includes('{name}');
  const rules = [
    ['servers', servers.length === 0, 'must have at least one server'],
    ['bindDn', hasAccount && passcode === undefined, 'needs `passcode`, or `{name}` in the place of the user'],
    ['passcode', !hasAccount && passcode !== undefined, 'needs a `bindDn` without `{name}`'],
    [
      'groupFilter',
      !/\{(dn|name)\}/.test(groupFilter),
      'must contain {dn} or {name}, or all users have the same groups',
    ],
  ] as const;
  return rules.flatMap(([key, isBroken, allowed]) => (isBroken ? [{ path: ['ldap', key], given: '', allowed }] : []));
}

/** Checks the syntax of the search filters. */
export function checkFilters({ ldap }: LoginValues): Finding[] {
  return (['userFilter', 'groupFilter'] as const).flatMap((key) =>
    ldap === undefined || encodeFilter(ldap[key]) !== null
      ? []
      : [{ path: ['ldap', key], given: `'${ldap[key]}'`, allowed: `must be ${filterAllowed}` }],
  );
}

/**
 * If this node lacks the secret that `passcode` names, `passcode` holds a placeholder, which this function drops. A
 * bind with the placeholder would be a wrong password, and could lock the directory account that all nodes use.
 */
function withoutMissingSecret(ldap: LdapSettings): LdapSettings {
  return ldap.passcode === missingSecret ? { ...ldap, passcode: undefined } : ldap;
}

/** Returns the sections that are present, with absolute paths. */
export function loginSettings(
  { ldap, oidc }: LoginValues,
  absolute: (path: ConfigPath, text: string) => string,
): Pick<SecuritySettings, 'ldap' | 'oidc'> {
  const trust = (key: string, ca: string | undefined): { ca?: string } =>
    ca === undefined ? {} : { ca: absolute([key, 'ca'], ca) };
  const keys = oidc?.keysFile === undefined ? {} : { keysFile: absolute(['oidc', 'keysFile'], oidc.keysFile) };
  return {
    ...(ldap === undefined ? {} : { ldap: { ...withoutMissingSecret(ldap), ...trust('ldap', ldap.ca) } }),
    ...(oidc === undefined ? {} : { oidc: { ...oidc, ...trust('oidc', oidc.ca), ...keys } }),
  };
}
