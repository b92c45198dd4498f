import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import type { Plugin } from 'rolldown';

/** Adds the licence texts of the libraries that are part of a bundle. */
export const licenses: Plugin = {
  name: 'licenses',
  generateBundle(_options, files) {
    const chunks = Object.values(files).filter((file) => file.type === 'chunk');
    const folders = new Set(chunks.flatMap(({ moduleIds }) => moduleIds).map(libraryFolder));
    for (const folder of folders) {
      const file = folder === null ? undefined : readdirSync(folder).find((name) => /^licen[cs]e/i.test(name));
      if (folder === null || file === undefined) continue;
      const source = readFileSync(join(folder, file), 'utf8');
      this.emitFile({ type: 'asset', fileName: `licenses/${basename(folder)}.txt`, source });
    }
  },
};

/** Returns the folder of the library that the module belongs to; null for modules of this repository. */
function libraryFolder(module: string): string | null {
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(module.replaceAll('\\', '/'))?.[0] ?? null;
}
