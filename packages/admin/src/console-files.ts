import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { extname, join } from 'node:path';

import { consoleFolder } from '@lockstep/platform/program';

/** A file of the console. */
export interface ConsoleFile {
  readonly type: string;
  readonly content: Uint8Array;
  /** The name changes with the content, so browsers may cache the file. */
  readonly isFixed: boolean;
}

const plainText = 'text/plain; charset=utf-8';
const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.md': plainText,
};

/** The pages of the manual are HTML under the names of their sources. The examples that they link to are shown as text. */
function typeOf(path: string): string | undefined {
  const ending = extname(path);
  if (!path.startsWith('/docs/') || ending === '.svg' || ending === '.png') return contentTypes[ending];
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
