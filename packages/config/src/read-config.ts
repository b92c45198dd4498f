import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { getHeapStatistics } from 'node:v8';

import { decodeFile, parseSettingsFile, programHeapBytes, settingsFileName } from '@lockstep/node';
import { memoryKnownToRuntime, usableMemory } from '@lockstep/platform';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { hashPassword } from '@lockstep/security';

import { secretBytesMin } from './leaves.ts';
import { loadConfig, loadNodeIdentity } from './load-config.ts';
import type { NodeIdentity, NodeSettings } from './load-config.ts';
import type { SettingsDocument } from './settings-document.ts';
import type { ConfigSources } from './sources.ts';
import type { Texts } from './sources.ts';
import { hashListedPasswords } from './user-list.ts';

const REASONS: ReadonlyMap<string | undefined, string> = new Map([
  ['ENOENT', 'the file does not exist'],
  ['EACCES', 'this user has no read permission'],
  ['EISDIR', 'it is a directory'],
]);

/** Reads a file. @throws CommandError that begins with `source`, the option or key that names the file */
export function readConfigOrExit(path: string, source: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new CommandError(exitCodes.usage, `${source}: cannot read ${path}: ${REASONS.get(code) ?? message}`);
  }
}

/**
 * Reads a file that holds a secret. If the file does not exist, the error omits its path, because the user may have
 * given the secret itself.
 * @throws CommandError
 */
export function readSecretFile(path: string, source: string): Buffer {
  if (existsSync(path)) return readConfigOrExit(path, source);
  throw new CommandError(exitCodes.usage, `${source}: the file that it names does not exist`);
}

/**
 * Returns the limit of V8's old generation. The heap limit that V8 reports (`limitBytes`) also includes the young
 * generation, which holds nothing that lasts, and which adds up to a tenth. Without options, the old
 * generation has half of the memory, at least 256 MiB, and at most 2 or 4 GiB.
 */
export function oldGenerationOf(limitBytes: number, memoryBytes: number): number {
  const defaults = [Math.max(2 ** 28, memoryBytes / 2), 2 ** 31, 2 ** 32];
  return Math.min(limitBytes, ...defaults.filter((bytes) => limitBytes <= 1.1 * bytes));
}

/**
 * Returns the size of the old generation that options of Node.js ask for; null without such an option. V8 cannot be
 * asked, because it reports only the sum of both generations. A percentage overrides a size, in whichever order.
 */
function requestedOldGeneration(): number | null {
  const options = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').replaceAll('_', '-').replaceAll('"', '');
  const lastValue = (pattern: RegExp): number => Number([...options.matchAll(pattern)].at(-1)?.[1]);
  const percent = lastValue(/--max-old-space-size-percentage[= ]+(\S+)/g);
  if (percent > 0) return Math.floor((memoryKnownToRuntime() / 2 ** 20) * (percent / 100)) * 2 ** 20;
  const mebibytes = lastValue(/--max-old-space-size=(\d+)/g);
  return mebibytes > 0 ? mebibytes * 2 ** 20 : null;
}

/**
 * Returns the memory of the machine or container, and the part of the heap that is left after the program's own needs.
 */
export function measureMemory(memoryBytes: number = usableMemory()): {
  readonly memoryBytes: number;
  readonly heapBytes: number;
} {
  const limit = oldGenerationOf(getHeapStatistics().heap_size_limit, memoryKnownToRuntime());
  // By itself, Node.js would give a container of 256 MiB a heap of the same size, and an option can ask for even
  // more. So only half of the memory counts as heap, or with an option at most three quarters.
  const wanted = requestedOldGeneration() ?? memoryBytes / 2;
  const heapBytes = Math.min(wanted, limit, 0.75 * memoryBytes);
  return { memoryBytes, heapBytes: Math.max(heapBytes / 4, heapBytes - programHeapBytes) };
}

/** Returns the broker's settings that the node of this data directory has applied last; null if that is unknown. */
export function readStoredDocument(data: string): SettingsDocument | null {
  try {
    const stored = parseSettingsFile(readFileSync(join(data, settingsFileName)));
    return stored === null ? null : (JSON.parse(stored.document) as SettingsDocument);
  } catch {
    return null;
  }
}

/** See `ConfigSources.brokerHasUsers`. */
export function brokerHasUsers(data: string): boolean {
  const document = readStoredDocument(data);
  // A damaged settings file counts as having users, so that the node starts and can write the file again from its log.
  // The node refuses clients until then, and afterwards if there are no users.
  if (document === null) return existsSync(join(data, settingsFileName));
  const { users, ldap, oidc } = document;
  return (Array.isArray(users) && users.length > 0) || (ldap ?? oidc) !== undefined;
}

/** `source`: the option or argument that names the file. @throws ConfigError, CommandError */
export async function readYamlFile(path: string, source: string): Promise<NonNullable<ConfigSources['file']>> {
  const text = decodeFile(readConfigOrExit(path, source));
  // Loaded on demand, so that a start without a configuration file is faster.
  const { parseYamlFile } = await import('./yaml-file.ts');
  return { yaml: parseYamlFile(path, text), directory: dirname(resolve(path)) };
}

/** Hashes by password: a reload must not give users new hashes, because that would disconnect them. */
const hashes = new Map<string, Promise<string>>();
/** The results of `hashes`. */
const hashesMadeHere = new Set<string | null>();

async function hashOnce(password: string): Promise<string> {
  const hashing = hashes.getOrInsertComputed(password, () => hashPassword(password));
  const hash = await hashing;
  hashesMadeHere.add(hash);
  return hash;
}

/**
 * Reads the settings from the configuration file (if any), the environment and the flags.
 * @throws ConfigError for invalid settings
 * @throws CommandError when the file cannot be read
 */
export async function readConfig(
  file: string | undefined,
  flags: Texts,
  environment: Texts,
  anonymous: boolean,
): Promise<NodeSettings> {
  return loadConfig(await readSources(file, flags, environment, anonymous));
}

/** Like `readConfig`, for a command that works on the data of a stopped node. @throws ConfigError, CommandError */
export async function readNodeIdentity(
  file: string | undefined,
  flags: Texts,
  environment: Texts,
): Promise<NodeIdentity> {
  return loadNodeIdentity(await readSources(file, flags, environment, false));
}

async function readSources(
  file: string | undefined,
  flags: Texts,
  environment: Texts,
  anonymous: boolean,
): Promise<ConfigSources> {
  const users = await hashListedPasswords(environment['LOCKSTEP_USERS'], hashOnce);
  return {
    file: file === undefined ? null : await readYamlFile(file, '--config'),
    environment: { ...environment, LOCKSTEP_USERS: users },
    flags,
    anonymous,
    ...measureMemory(),
    workingDirectory: process.cwd(),
    resolvePath: resolve,
    exists: existsSync,
    brokerHasUsers,
    isHashedHere: (hash) => hashesMadeHere.has(hash),
  };
}

/** Returns the secret shared by the cluster members, without surrounding white space. */
export function readSecret({
  secret: given,
  secretFile: path,
}: Pick<NodeSettings, 'secret' | 'secretFile'>): Uint8Array | null {
  if (given !== null) return Buffer.from(given);
  if (path === null) return null;
  const secret = readSecretFile(path, 'cluster.secretFile').toString('latin1').trim();
  if (secret.length < secretBytesMin) {
    const message = `cluster.secretFile: ${path} holds ${secret.length} bytes: must hold at least ${secretBytesMin}`;
    throw new CommandError(exitCodes.usage, `${message} (\`openssl rand -hex 32\` makes one)`);
  }
  return Buffer.from(secret, 'latin1');
}
