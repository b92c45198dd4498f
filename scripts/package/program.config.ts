/**
 * Bundles the program with its libraries, because a node that loads a thousand modules needs twice as long to start:
 * `node scripts/package/bundle-program.js`.
 */
import { isBuiltin } from 'node:module';

import { defineConfig } from 'rolldown';
import type { RolldownOptions } from 'rolldown';

import { licenses } from './licenses.ts';
import { packageSources } from './package-sources.ts';

/** Libraries load these modules only in functions that the program never calls, or can do without them. */
export const unusedModules: ReadonlySet<string> = new Set([
  // Native, and not part of the published package.
  'msgpackr-extract',
  // The admin server has its own validation, and no test requests. These modules are half of its code.
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
]);

const config: RolldownOptions = defineConfig({
  platform: 'node',
  // `packages/broker/bin/lockstep.js` loads these.
  input: { main: './packages/broker/src/cli/main.ts', 'reload-signal': './packages/broker/src/cli/reload-signal.ts' },
  external: (id) => isBuiltin(id) || unusedModules.has(id),
  resolve: { alias: packageSources(process.cwd()) },
  // hdr-histogram-js uses `eval` in functions that the program never calls.
  checks: { eval: false, ineffectiveChunkOptimization: false },
  plugins: [licenses],
  output: {
    dir: 'build/program',
    cleanDir: true,
    // A running process still finds the modules that it loads later when the program has been bundled again.
    chunkFileNames: '[name].js',
    comments: { legal: true, annotation: false, jsdoc: false },
    sourcemap: true,
    sourcemapExcludeSources: true,
  },
});

// oxlint-disable-next-line import/no-default-export -- rolldown expects it
export default config;
