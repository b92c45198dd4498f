import { ConfigError } from '../src/config-error.ts';
import { loadConfig } from '../src/load-config.ts';
import type { NodeSettings } from '../src/load-config.ts';
import type { Texts } from '../src/sources.ts';
import { parseYamlFile } from '../src/yaml-file.ts';

const gibibyte = 1024 ** 3;

export interface ConfigInput {
  readonly yaml?: string;
  readonly environment?: Texts;
  readonly flags?: Texts;
  readonly anonymous?: boolean;
  readonly memoryBytes?: number;
  /** Paths that exist. */
  readonly existing?: readonly string[];
}

/** Loads a file from /etc/lockstep, with the working directory /srv, by default on a machine with 8 GiB. */
export function load({
  yaml,
  environment = {},
  flags = {},
  anonymous = false,
  memoryBytes = 8 * gibibyte,
  existing = [],
}: ConfigInput): NodeSettings {
  return loadConfig({
    file: yaml === undefined ? null : { yaml: parseYamlFile('l.yaml', yaml), directory: '/etc/lockstep' },
    environment,
    flags,
    anonymous,
    memoryBytes,
    workingDirectory: '/srv',
    resolvePath: (directory, path) => (path.startsWith('/') ? path : `${directory}/${path}`),
    exists: (path) => existing.includes(path),
  });
}

/** Returns the lines of the error message; none if the configuration is valid. */
export function configErrors(input: ConfigInput): readonly string[] {
  try {
    load(input);
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.message.split('\n');
    throw error;
  }
}
