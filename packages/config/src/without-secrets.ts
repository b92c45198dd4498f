import { withoutCredentials } from '@lockstep/kernel';

import { quoteValue } from './config-error.ts';
import type { ConfigPath } from './config-error.ts';

const secretKeys: ReadonlySet<string> = new Set(['password', 'passcode', 'secret', 'secrets']);
/** Keys that name a file. Users sometimes write the secret itself there. */
const secretFileKeys: ReadonlySet<string> = new Set(['secretFile', 'key']);
/** Sections that contain secrets, with the path length of their keys. */
const secretSections: ReadonlyMap<unknown, number> = new Map([
  ['users', 3],
  ['links', 3],
  ['ldap', 2],
  ['tls', 2],
  ['cluster', 2],
]);
const withheld = '…';

/** Stands for a secret that the node lacks, so that the rest of the settings can be checked. */
export const missingSecret = 'missing secret';

/**
 * Returns a copy of the settings without passcodes and their hashes, also in URIs. Settings never contain secrets from
 * files.
 */
export function withoutSecrets(value: unknown): unknown {
  if (typeof value === 'string') return value.includes('://') ? withoutCredentials(value) : value;
  if (Array.isArray(value)) return value.map(withoutSecrets);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => {
      return [key, secretKeys.has(key) && inner !== null ? withheld : withoutSecrets(inner)];
    }),
  );
}

/** Whether the value at this path contains a secret, or may be a misplaced one. */
export function mayHoldSecret(path: ConfigPath): boolean {
  const keysAt = secretSections.get(path[0]);
  if (keysAt !== undefined && path.length < keysAt) return true;
  if (path[0] === 'listeners' && path.at(-1) === 'tls') return true;
  return path.some((step) => secretKeys.has(String(step)) || secretFileKeys.has(String(step)));
}

/** Formats a value for an error message; null if it may contain a secret. */
export function showUnlessSecret(path: ConfigPath, value: unknown): string | null {
  if (mayHoldSecret(path)) return null;
  if (typeof value === 'object' && value !== null && Object.keys(value).length > 0) {
    return Array.isArray(value) ? 'a list' : 'a map';
  }
  return quoteValue(withoutSecrets(value));
}
