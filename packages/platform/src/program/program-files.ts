import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { assert } from '@lockstep/kernel';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly bin: { readonly lockstep: string };
}

interface ProgramPackage {
  readonly folder: string;
  readonly manifest: Manifest;
}

/** The published library has the version in its code, because an application may bundle it without its files. */
declare const BUNDLED_VERSION: string | undefined;

/**
 * Returns the package that this file belongs to: the installed one, or the repository. It is found by its name, because
 * this file is in another place in each of them. Returns null in the bundle of an application.
 */
function findPackage(folder: string | undefined = import.meta.dirname): ProgramPackage | null {
  if (folder === undefined) return null;
  const manifest = readManifest(folder);
  if (manifest?.name === 'lockstep') return { folder, manifest };
  return dirname(folder) === folder ? null : findPackage(dirname(folder));
}

function readManifest(folder: string): Manifest | null {
  try {
    return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest | null;
  } catch {
    return null;
  }
}

let found: ProgramPackage | null = null;

function programPackage(): ProgramPackage {
  found ??= findPackage();
  assert(found !== null, 'the package.json of lockstep is missing');
  return found;
}

/** Returns the version of the package. All parts of the repository have this version. */
export function programVersion(): string {
  return typeof BUNDLED_VERSION === 'string' ? BUNDLED_VERSION : programPackage().manifest.version;
}

/** Returns the path of the script that runs `lockstep`. */
export function launcherPath(): string {
  const { folder, manifest } = programPackage();
  return join(folder, manifest.bin.lockstep);
}

/** Returns the folder that the web console is built into; null in the bundle of an application. */
export function consoleFolder(): string | null {
  found ??= findPackage();
  return found === null ? null : join(found.folder, 'build/console');
}

/** Returns the folder with the pages of the manual in Markdown. */
export function manualFolder(): string {
  return join(programPackage().folder, 'docs');
}
