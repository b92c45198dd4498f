/**
 * Bundles the program with its libraries, because a node that loads a thousand modules needs twice as long to start:
 * `node scripts/package/bundle-program.js`.
 */
import { isBuiltin } from 'node:module';

import { build, defineConfig } from 'rolldown';
import type { Plugin, RolldownOptions } from 'rolldown';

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

/** Native modules that `ws` tries, and does without. */
export const optionalModules: readonly string[] = ['bufferutil', 'utf-8-validate'];

/**
 * The program of a client thread, as a string literal. It has only the code that the thread uses, because each thread
 * loads it.
 */
export const clientWorkerLiteral: string = await build({
  platform: 'node',
  input: './packages/platform/src/clients/threads/client-worker.ts',
  resolve: { alias: packageSources(process.cwd()) },
  external: [...optionalModules],
  treeshake: { moduleSideEffects: false },
  // A thread would look for the native modules of `ws` from the working directory.
  transform: { define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' } },
  write: false,
  output: { format: 'cjs', strict: true, comments: false },
}).then(({ output }) => JSON.stringify(output[0].code));

/** V8 keeps the text of each file, with two bytes for every character unless all are ASCII. */
const asciiOnly: Plugin = {
  name: 'ascii-only',
  // Not in `renderChunk`, because rolldown prints the code once more after that, without the escapes.
  generateBundle(_options, files) {
    const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    // No line moves, so the source map stays valid.
    for (const file of Object.values(files))
      if (file.type === 'chunk') file.code = file.code.replace(/(?<!\\)[\u0080-\uffff]/g, escape);
  },
};

const config: RolldownOptions = defineConfig({
  platform: 'node',
  // `packages/broker/bin/lockstep.js` loads these.
  input: { main: './packages/cli/src/main.ts', 'reload-signal': './packages/cli/src/reload-signal.ts' },
  external: (id) => isBuiltin(id) || unusedModules.has(id),
  resolve: { alias: packageSources(process.cwd()) },
  transform: { define: { BUNDLED_CLIENT_WORKER: clientWorkerLiteral } },
  // hdr-histogram-js uses `eval` in functions that the program never calls.
  checks: { eval: false, ineffectiveChunkOptimization: false },
  plugins: [licenses('program'), asciiOnly],
  output: {
    dir: 'build/program',
    cleanDir: true,
    // File names have no hash, so that a running command still finds the modules that it loads later, even if the
    // program has been bundled again meanwhile.
    chunkFileNames: '[name].js',
    comments: { legal: true, annotation: false, jsdoc: false },
    sourcemap: true,
    sourcemapExcludeSources: true,
  },
});

// oxlint-disable-next-line import/no-default-export -- rolldown expects it
export default config;
