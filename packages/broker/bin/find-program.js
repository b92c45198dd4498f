// @ts-check
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const root = join(import.meta.dirname, '../../..');

/** The program in a few large files: `scripts/package/program.config.ts`. */
export const bundleFolder = join(root, 'build/program');

/** The published package has no sources. */
const sourceFolder = join(root, 'packages/cli/src');

/** What determines the bundle besides the sources: its configuration, and the versions of the libraries in it. */
const bundleInputs = [
  'scripts/package/program.config.ts',
  'scripts/package/licenses.ts',
  'scripts/package/package-sources.ts',
  'pnpm-lock.yaml',
];

/**
 * Returns the time of the last change of a file, or of anything in a folder; 0 if it does not exist.
 * @param {string} path relative to the repository
 * @returns {number}
 */
export function changedMs(path) {
  const found = statSync(join(root, path), { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) return found?.mtimeMs ?? 0;
  const names = readdirSync(join(root, path)).filter((name) => name !== 'node_modules');
  return Math.max(found.mtimeMs, ...names.map((name) => changedMs(join(path, name))));
}

/** Whether the bundle exists, and nothing that it is built from has changed since. */
export function isBundleCurrent() {
  const bundle = statSync(join(bundleFolder, 'main.js'), { throwIfNoEntry: false });
  if (bundle === undefined) return false;
  const packages = readdirSync(join(root, 'packages')).filter((name) => name !== 'console');
  const inputs = [...packages.map((name) => `packages/${name}/src`), ...bundleInputs];
  return inputs.every((input) => changedMs(input) <= bundle.mtimeMs);
}

/**
 * Returns the URLs of the program's two entries: those of the bundle, or those of the sources while the bundle is
 * missing or outdated. Returns null in a clone whose dependencies are not installed.
 */
export function findProgram() {
  if (isBundleCurrent()) return entriesIn(bundleFolder, 'js');
  if (existsSync(join(sourceFolder, '../node_modules'))) return entriesIn(sourceFolder, 'ts');
  return existsSync(bundleFolder) ? entriesIn(bundleFolder, 'js') : null;
}

/**
 * @param {string} folder
 * @param {string} extension
 */
function entriesIn(folder, extension) {
  return {
    main: pathToFileURL(join(folder, `main.${extension}`)).href,
    reloadSignal: pathToFileURL(join(folder, `reload-signal.${extension}`)).href,
  };
}
