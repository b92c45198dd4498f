import { withoutCredentials } from '@lockstep/kernel';

import type { ConfigPath, ConfigProblem } from './config-error.ts';
import { idPattern } from './leaves.ts';
import { knownKeys } from './schema.ts';
import { getIn } from './sources.ts';
import type { MergedSources, Texts } from './sources.ts';
import { missingSecret } from './without-secrets.ts';

/** The settings of a broker, with the values as they are written in a file. */
export type SettingsDocument = Readonly<Record<string, unknown>>;

/** The keys of the configuration that the settings of a broker can have. All others belong to a machine. */
export const documentKeys: readonly string[] = [
  'users',
  'permissions',
  'restricted',
  'xaRecovery',
  'populateJMSXUserID',
  'destinations',
  'exchanges',
  'links',
  'hosts',
  'virtualHosts',
  'ldap',
  'oidc',
];

/** The keys whose values are secrets, in all sections but `users`. Such a value can be `{ secret: NAME }`. */
export const secretKeyPattern: RegExp = /(?:passcode|password|secret)$/i;

/** Returns the part of a configuration that a broker's settings can hold. */
export function pickDocument(values: Readonly<Record<string, unknown>>): SettingsDocument {
  return Object.fromEntries(Object.entries(values).filter(([key]) => documentKeys.includes(key)));
}

/**
 * Combines the node's own configuration with the broker's settings. The users of both are kept, and a local user
 * replaces the document's user of the same name. For all other keys, the document wins.
 */
export function overlayDocument(local: MergedSources, document: SettingsDocument): MergedSources {
  const usersOf = (values: SettingsDocument) => (values['users'] ?? []) as readonly { readonly name: string }[];
  const localNames = new Set(usersOf(local.values).map(({ name }) => name));
  const users = [...usersOf(local.values), ...usersOf(document).filter(({ name }) => !localNames.has(name))];
  const isShared = ([key, index]: ConfigPath): boolean =>
    Object.hasOwn(document, String(key)) && !(key === 'users' && Number(index) < localNames.size);
  return {
    values: { ...local.values, ...document, ...(users.length === 0 ? {} : { users }) },
    origin: (path) => (isShared(path) ? "the broker's settings" : local.origin(path)),
    // Relative paths in the document start at the directory of the node's file.
    fromFile: (path) => isShared(path) || local.fromFile(path),
  };
}

/** Returns a copy in which `replace` has been applied to the value of each secret key. */
function mapSecrets(
  values: SettingsDocument,
  replace: (value: unknown, path: ConfigPath) => unknown,
): SettingsDocument {
  const copy = (value: unknown, path: ConfigPath): unknown => {
    if (secretKeyPattern.test(String(path.at(-1)))) return replace(value, path);
    if (Array.isArray(value)) return value.map((item, index) => copy(item, [...path, index]));
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, copy(inner, [...path, key])]));
  };
  const hasSecrets = (key: string): boolean => key !== 'users' && documentKeys.includes(key);
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, hasSecrets(key) ? copy(value, [key]) : value]),
  );
}

/** Returns the name in `{ secret: NAME }`; null for any other value. */
function secretNameOf(value: unknown): string | null {
  const name = getIn(value, ['secret']);
  return typeof name === 'string' && idPattern.test(name) && Object.keys(value!).length === 1 ? name : null;
}

export function secretVariable(name: string): string {
  return `LOCKSTEP_SECRETS_${name.toUpperCase().replaceAll(/[.-]/g, '_')}`;
}

/** A secret that is written in a configuration, with the name that it gets in the broker's settings. */
interface WrittenSecret {
  readonly name: string;
  readonly path: ConfigPath;
  readonly value: unknown;
}

/** Replaces each secret by its name, which is that of its link or section. */
export function nameSecrets(values: SettingsDocument): {
  readonly document: SettingsDocument;
  readonly secrets: readonly WrittenSecret[];
} {
  const secrets: WrittenSecret[] = [];
  const document = mapSecrets(values, (value, path) => {
    if (secretNameOf(value) !== null) return value;
    const link = path[0] === 'links' ? getIn(values, [...path.slice(0, -1), 'name']) : undefined;
    const name = typeof link === 'string' ? link : path.join('-');
    secrets.push({ name, path, value });
    return { secret: name };
  });
  return { document, secrets };
}

/**
 * Replaces each `{ secret: NAME }` by its value: from the environment, from `secrets`, or else from the link or section
 * of that name in the node's own configuration. The node's file still has such a link or section after its entries were
 * adopted into the broker's settings, until an operator deletes them.
 */
export function resolveSecrets(
  merged: MergedSources,
  local: SettingsDocument,
  environment: Texts,
): { readonly values: SettingsDocument; readonly missing: readonly ConfigProblem[] } {
  const missing: ConfigProblem[] = [];
  const written = nameSecrets(local).secrets;
  const values = mapSecrets(merged.values, (value, path) => {
    const name = secretNameOf(value);
    if (name === null) return value;
    const found = [
      environment[secretVariable(name)],
      getIn(local, ['secrets', name]),
      written.find((one) => one.name === name)?.value,
    ].find((one) => typeof one === 'string' && one !== '');
    if (found !== undefined) return found;
    const allowed = `the secret '${name}' is missing: add it to \`secrets\` in the node's file, or set ${secretVariable(name)}`;
    missing.push({ where: merged.origin(path), key: path.join('.'), given: null, allowed });
    return missingSecret;
  });
  return { values, missing };
}

/** Finds what a node's file may contain and the settings of a broker may not: keys of a machine, and secrets. */
export function findPrivateValues(values: SettingsDocument, origin: (path: ConfigPath) => string): ConfigProblem[] {
  const problems: ConfigProblem[] = [];
  const add = (path: ConfigPath, allowed: string): void =>
    void problems.push({ where: origin(path), key: path.join('.'), given: null, allowed });
  for (const key of Object.keys(values)) {
    if (documentKeys.includes(key) || !knownKeys['']!.includes(key)) continue;
    add([key], `belongs in the file of each node; the settings of a broker have ${documentKeys.join(', ')}`);
  }
  for (const { name, path } of nameSecrets(values).secrets) {
    const remedy = `write { secret: ${name} }, and give each node the value in \`secrets\` or ${secretVariable(name)}`;
    add(path, `the settings of a broker hold no secrets: ${remedy}`);
  }
  const links = values['links'];
  for (const [index, link] of (Array.isArray(links) ? links : []).entries()) {
    const uri = getIn(link, ['uri']);
    if (typeof uri !== 'string' || withoutCredentials(uri) === uri) continue;
    add(
      ['links', index, 'uri'],
      'the settings of a broker hold no secrets: use `login` and `passcode: { secret: NAME }`',
    );
  }
  return problems;
}
