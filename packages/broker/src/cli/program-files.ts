import { readFileSync, existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, extname } from 'node:path';

import { assert } from '@lockstep/kernel';

import type { ConsoleFile } from '../admin/admin-server.ts';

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
 * the compiled file is in another place in each of them. Returns null in the bundle of an application.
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
function consoleFolder(): string | null {
  found ??= findPackage();
  return found === null ? null : join(found.folder, 'build/console');
}

/** Returns the folder with the pages of the manual in Markdown. */
export function manualFolder(): string {
  return join(programPackage().folder, 'docs');
}

const plainText = 'text/plain; charset=utf-8';
const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.md': plainText,
};

/** The pages of the manual are HTML under the names of their sources. The examples that they link to are shown as text. */
function typeOf(path: string): string | undefined {
  const ending = extname(path);
  if (!path.startsWith('/docs/') || ending === '.svg') return contentTypes[ending];
  return ending === '.md' ? contentTypes['.html'] : plainText;
}

/** Returns the files of the console and the manual by URL path; empty if the console is not built. */
export function consoleFiles(folder: string | null = consoleFolder()): ReadonlyMap<string, ConsoleFile> {
  const files = new Map<string, ConsoleFile>();
  if (folder === null || !existsSync(folder)) return files;
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const path = `/${name.replaceAll('\\', '/')}`;
    const type = typeOf(path);
    if (type === undefined || !statSync(join(folder, name)).isFile()) continue;
    const content = readFileSync(join(folder, name));
    const file = { type, content, isFixed: path.startsWith('/assets/') };
    files.set(path === '/index.html' ? '/' : path, file);
    if (path === '/docs/README.md') files.set('/docs/', file);
  }
  return files;
}
