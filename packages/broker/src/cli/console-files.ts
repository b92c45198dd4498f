import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';

import type { ConsoleFile } from '../admin/admin-server.ts';
import { consoleFolder } from './program-files.ts';

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.md': 'text/plain; charset=utf-8',
};

/** Returns the console's files by URL path; empty if the console is not built. */
export function consoleFiles(folder: string | null = consoleFolder()): ReadonlyMap<string, ConsoleFile> {
  const files = new Map<string, ConsoleFile>();
  if (folder === null || !existsSync(folder)) return files;
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const type = contentTypes[extname(name)];
    if (type === undefined) continue;
    const path = `/${name.replaceAll('\\', '/')}`;
    const content = readFileSync(join(folder, name));
    files.set(path === '/index.html' ? '/' : path, { type, content, isFixed: path.startsWith('/assets/') });
  }
  return files;
}
