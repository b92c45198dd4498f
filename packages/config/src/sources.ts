import { formatAddress } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';

import { isObject } from '@lockstep/kernel';

import { parseUserList } from './user-list.ts';
import { ConfigError } from './config-error.ts';
import type { ConfigPath, ConfigProblem } from './config-error.ts';
import type { YamlFile } from './yaml-file.ts';

/** A key that can be set by a flag or an environment variable. */
export interface Setting {
  /** Name of the flag, without the leading `--`. */
  readonly flag: string;
  readonly path: ConfigPath;
  /** Converts the text of the flag to the value of the key. */
  readonly read: (text: string) => unknown;
  /**
   * The value is a secret. Errors do not show it, and only its variable can set it, because other users of the machine
   * can read command lines.
   */
  readonly isSecret?: boolean;
  /** The command has no such flag, because an earlier version would refuse it after a rollback. */
  readonly isVariableOnly?: boolean;
  /** Its listeners join those of all other sources, or the default ones, and do not replace them. */
  readonly addsListeners?: boolean;
}

/** The ports of a node whose configuration has no `listeners`. */
export const defaultListenerAddresses = [
  { kind: 'stomp', listen: { host: '127.0.0.1', port: 61_613 } },
  { kind: 'ws', listen: { host: '127.0.0.1', port: 61_614 } },
] as const;
export const defaultAdminAddress: Address = { host: '127.0.0.1', port: 8161 };

function plain(text: string): unknown {
  return text;
}

function items(text: string): readonly string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** Parses `a=H:P,b=H:P` into a map. The schema checks the addresses. */
function members(text: string): unknown {
  const pairs = items(text).map((item) => item.split('='));
  if (pairs.length === 0 || pairs.some((pair) => pair.length !== 2)) {
    throw new TypeError(
      'must be ID=HOST:PORT for each member, such as a=127.0.0.1:61619,b=127.0.0.1:61629,c=127.0.0.1:61639',
    );
  }
  const names = pairs.map(([id]) => id as string);
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw new TypeError(`must name each member once, but '${twice}' appears twice`);
  return Object.fromEntries(pairs);
}

/** All keys with a flag. The variable of `--peer-listen` is `LOCKSTEP_PEER_LISTEN`, and so on. */
export const settings: readonly Setting[] = [
  { flag: 'data', path: ['data'], read: plain },
  { flag: 'node', path: ['node'], read: plain },
  { flag: 'broker', path: ['broker'], read: plain },
  { flag: 'stomp', path: ['listeners'], read: (text) => items(text).map((stomp) => ({ stomp })) },
  { flag: 'ws', path: ['listeners'], read: (text) => items(text).map((ws) => ({ ws })) },
  {
    flag: 'openwire',
    path: ['listeners'],
    read: (text) => items(text).map((openwire) => ({ openwire })),
    addsListeners: true,
  },
  { flag: 'admin', path: ['admin', 'listen'], read: plain },
  { flag: 'peer-listen', path: ['cluster', 'listen'], read: plain },
  { flag: 'members', path: ['cluster', 'members'], read: members },
  { flag: 'secret-file', path: ['cluster', 'secretFile'], read: plain },
  { flag: 'secret', path: ['cluster', 'secret'], read: plain, isSecret: true },
  { flag: 'users', path: ['users'], read: parseUserList, isSecret: true },
  { flag: 'witness', path: ['cluster', 'witness'], read: plain },
  { flag: 'hold-feature-level', path: ['cluster', 'holdFeatureLevel'], read: plain, isVariableOnly: true },
  { flag: 'client-threads', path: ['clientThreads'], read: plain },
  { flag: 'log-level', path: ['log', 'level'], read: plain },
  { flag: 'pretty', path: ['log', 'pretty'], read: plain },
];

export function environmentName(flag: string): string {
  return `LOCKSTEP_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** The merged values of all sources, with the source of each value. */
export interface MergedSources {
  readonly values: Record<string, unknown>;
  /**
   * Returns the source of the value at the path: `--admin`, `LOCKSTEP_ADMIN` or `lockstep.yaml:3:1`; empty if there is
   * none.
   */
  origin(path: ConfigPath): string;
  /** Whether the value comes from the file. Relative paths then start from its directory. */
  fromFile(path: ConfigPath): boolean;
}

export type Texts = Readonly<Record<string, string | undefined>>;

/** Flags override environment variables, and these override the file. `flags`: by name of the flag. */
export function mergeSources(file: YamlFile | null, environment: Texts, flags: Texts): MergedSources {
  const values = structuredClone(file?.values ?? {}) as Record<string, unknown>;
  const said: { readonly path: ConfigPath; readonly by: string }[] = [];
  const layers = [
    { by: environmentName, text: (flag: string) => environment[environmentName(flag)] },
    { by: (flag: string) => `--${flag}`, text: (flag: string) => flags[flag] },
  ];
  for (const layer of layers) {
    const ofLayer: typeof said = [];
    for (const { flag, path, read, isSecret = false, addsListeners = false } of settings) {
      const text = layer.text(flag);
      if (text === undefined || text === '' || addsListeners) continue;
      const by = layer.by(flag);
      const value = readOrRefuse(read, text, by, isSecret);
      const both = ofLayer.some((entry) => entry.path.join('.') === path.join('.'));
      setIn(values, path, both ? [...(getIn(values, path) as unknown[]), ...(value as unknown[])] : value);
      ofLayer.push({ path, by });
    }
    said.unshift(...ofLayer.toReversed());
  }
  for (const { flag, read } of settings.filter(({ addsListeners }) => addsListeners)) {
    const layer = layers.findLast(({ text }) => text(flag));
    if (layer === undefined) continue;
    const paths = addListeners(values, read(layer.text(flag)!) as unknown[]);
    said.unshift(...paths.map((path) => ({ path, by: layer.by(flag) })));
  }
  const sayer = (path: ConfigPath): string | undefined =>
    said.find((entry) => entry.path.every((step, index) => path[index] === step))?.by;
  return {
    values,
    origin: (path) => sayer(path) ?? file?.locate(path) ?? '',
    fromFile: (path) => file !== null && sayer(path) === undefined && getIn(file.values, path) !== undefined,
  };
}

/** Returns the paths of the added listeners. Without any others, the node keeps the ports that it has by default. */
function addListeners(values: Record<string, unknown>, added: readonly unknown[]): ConfigPath[] {
  if (values['listeners'] === undefined) {
    values['listeners'] = defaultListenerAddresses.map(({ kind, listen }) => ({ [kind]: formatAddress(listen) }));
    if (getIn(values, ['admin', 'listen']) === undefined)
      setIn(values, ['admin', 'listen'], formatAddress(defaultAdminAddress));
  }
  const { listeners } = values;
  // The schema refuses any other value.
  if (!Array.isArray(listeners)) return [];
  return added.map((listener) => ['listeners', listeners.push(listener) - 1]);
}

function readOrRefuse(read: Setting['read'], text: string, by: string, isSecret: boolean): unknown {
  try {
    return read(text);
  } catch (error) {
    throw new ConfigError([
      { where: by, key: '', given: isSecret ? null : `'${text}'`, allowed: (error as Error).message },
    ]);
  }
}

export function getIn(values: unknown, path: ConfigPath): unknown {
  let at = values;
  for (const step of path) {
    if (typeof at !== 'object' || at === null) return undefined;
    at = (at as Record<string | number, unknown>)[step];
  }
  return at;
}

function setIn(values: Record<string, unknown>, path: ConfigPath, value: unknown): void {
  let at = values;
  for (const step of path.slice(0, -1)) {
    const below = at[step];
    // If the file has no map at this step, as in `admin: 8161`, an empty map replaces its value, so that the key of the
    // flag can be set.
    if (!isObject(below)) at[step] = {};
    at = at[step] as Record<string, unknown>;
  }
  at[path[path.length - 1] as string] = value;
}

export interface ConfigSources {
  readonly file: { readonly yaml: YamlFile; readonly directory: string } | null;
  readonly environment: Texts;
  /** By name, without the leading `--`. */
  readonly flags: Texts;
  /** Whether all listeners accept clients without a login (`--anonymous`). */
  readonly anonymous: boolean;
  /** Memory of the machine, from which some defaults are derived. */
  readonly memoryBytes: number;
  /** See `LimitOptions.heapBytes`. */
  readonly heapBytes?: number;
  readonly workingDirectory: string;
  /** Makes a path absolute. */
  readonly resolvePath: (directory: string, path: string) => string;
  /** Whether the absolute path exists. */
  readonly exists: (path: string) => boolean;
  /** Whether the broker's settings in that data directory have users; absent: they have none. */
  readonly brokerHasUsers?: (data: string) => boolean;
  /** See `UserSettings.isHashedHere`. Absent: this process has made none of the hashes. */
  readonly isHashedHere?: (hash: string | null) => boolean;
}

/** Expressions that a shell would expand: `~`, `~ann`, `$HOME`, `${HOME}`. */
const EXPANDED = /^~[^/]*(?=\/|$)|\$(?:[A-Za-z_]\w*|\{\w+\})/;

/** Makes the paths of the configuration absolute, and reports those that expect expansion by a shell. */
export class PathReader {
  readonly problems: ConfigProblem[] = [];
  readonly #sources: ConfigSources;
  readonly #merged: MergedSources;

  constructor(sources: ConfigSources, merged: MergedSources) {
    this.#sources = sources;
    this.#merged = merged;
  }

  read(path: ConfigPath, text: string): string {
    const { file, workingDirectory, resolvePath, exists } = this.#sources;
    const isOfFile = this.#merged.fromFile(path) && file !== null;
    const absolute = resolvePath(isOfFile ? file.directory : workingDirectory, text);
    const expanded = EXPANDED.exec(text)?.[0];
    // If a path with this literal name exists, it is accepted, because the node may already be using it.
    if (expanded !== undefined && !exists(absolute)) {
      const allowed = `must be written in full: ${expanded} is not expanded here, and would be the name of a directory`;
      this.problems.push({ where: this.#merged.origin(path), key: path.join('.'), given: `'${text}'`, allowed });
    }
    return absolute;
  }
}
