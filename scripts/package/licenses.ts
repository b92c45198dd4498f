import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Plugin } from 'rolldown';

interface Library {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly license: string;
}

/**
 * Adds the folder `licenses` to a bundle. It has a text for each library whose code is in the bundle, and their list as
 * `BUNDLE.json`, from which `write-sbom.js` makes the list of the whole package.
 */
export function licenses(bundle: string): Plugin {
  return {
    name: 'licenses',
    generateBundle(_options, files) {
      const modules = Object.values(files).flatMap((file) =>
        file.type === 'chunk' ? Object.entries(file.modules) : [],
      );
      const folders = modules.flatMap(([id, { renderedLength }]) => (renderedLength > 0 && libraryFolder(id)) || []);
      const libraries = new Map<string, Library>();
      for (const folder of new Set(folders)) {
        const library = readLibrary(folder);
        const id = `${library.name}@${library.version}`;
        if (libraries.has(id)) continue;
        libraries.set(id, library);
        const source = `${id}\nLicence: ${library.license}\n\n${readLicenseTexts(folder)}`;
        this.emitFile({ type: 'asset', fileName: `licenses/${id}.txt`, source });
      }
      const source = JSON.stringify([...libraries.values()]);
      this.emitFile({ type: 'asset', fileName: `licenses/${bundle}.json`, source });
    },
  };
}

/** Returns the folder of the library that the module belongs to; null for modules of this repository. */
function libraryFolder(module: string): string | null {
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(module.replaceAll('\\', '/'))?.[0] ?? null;
}

function readLibrary(folder: string): Library {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Library;
  if (typeof license !== 'string') throw new Error(`${name} ${version} names no licence: replace this library`);
  return { name, version, license };
}

function readLicenseTexts(folder: string): string {
  const files = readdirSync(folder).filter((name) => /^(?:licen[cs]e|copying|notice)/i.test(name));
  if (files.length === 0) return 'The library names this licence in its package.json, and has no file with the text.\n';
  return files.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n');
}
