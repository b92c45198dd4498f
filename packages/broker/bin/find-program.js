// @ts-check
import { readdirSync, statSync } from 'node:fs';

/** The program in a few large files: `scripts/package/program.config.ts`. */
export const bundleFolder = new URL('../../../build/program/', import.meta.url);

/** The program as single modules, in a clone of the repository. */
const moduleFolder = new URL('../../cli/build/src/', import.meta.url);

/** Stands for the time of a file that does not exist. Installers of reproducible images date files 1970, which is 0. */
const missingMs = -1;

/** @param {URL} file */
function modifiedMs(file) {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? missingMs;
}

/** What determines the bundle besides the compiled modules: its configuration, and the versions of the libraries in it. */
const bundleInputs = [
  'scripts/package/program.config.ts',
  'scripts/package/licenses.ts',
  'scripts/package/package-sources.ts',
  'pnpm-lock.yaml',
].map((path) => new URL(`../../../${path}`, import.meta.url));

/** Returns when the newest module was compiled; `missingMs` in the published package, which has none. */
function compiledMs() {
  const packages = new URL('../../', import.meta.url);
  // The compiler writes these files whenever it has compiled something.
  const records = readdirSync(packages).flatMap((name) =>
    ['src', 'src/node'].map((part) => new URL(`${name}/build/${part}/tsconfig.tsbuildinfo`, packages)),
  );
  return Math.max(...records.map(modifiedMs));
}

/** Whether the bundle exists, and nothing that it is built from has changed since. */
export function isBundleCurrent() {
  const bundledMs = modifiedMs(new URL('main.js', bundleFolder));
  return bundledMs !== missingMs && bundledMs >= Math.max(compiledMs(), ...bundleInputs.map(modifiedMs));
}

/** Returns the folder of `main.js` and `reload-signal.js`, or null if nothing has been compiled. */
export function findProgram() {
  /** @param {URL} folder */
  const hasProgram = (folder) => modifiedMs(new URL('main.js', folder)) !== missingMs;
  if (isBundleCurrent()) return bundleFolder;
  if (hasProgram(moduleFolder)) return moduleFolder;
  return hasProgram(bundleFolder) ? bundleFolder : null;
}
