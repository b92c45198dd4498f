/** Bundles the published package: `rolldown -c scripts/package/rolldown.config.ts`, in the root of the repository. */
import { readFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { build, defineConfig } from 'rolldown';
import type { ConfigExport, Plugin, RolldownOptions } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';

import { browserClients } from './browser-client.ts';
import { injectedGlobals, isolatedModules } from './isolation.ts';
import { licenses } from './licenses.ts';
import { optionsSource } from './options-source.ts';
import { packageSources } from './package-sources.ts';
import program, { clientWorkerLiteral, unusedModules } from './program.config.ts';

/** Modules for programs that import the package. Each has an entry in `exports` and `typesVersions` of package.json. */
const library = {
  index: './packages/server/src/embedded/index.ts',
  client: './packages/client/src/index.ts',
};

const folder = 'build/lib';
const { version, engines } = JSON.parse(readFileSync('package.json', 'utf8')) as {
  readonly version: string;
  readonly engines: { readonly node: string };
};
const shared = { platform: 'node', resolve: { alias: packageSources(process.cwd()) } } as const;

/**
 * The files for `lockstep/client/jobs`, which in Node.js is the same as `lockstep/client`. A bundler with conditions of
 * its own lacks the condition `module`, and arrives at these files too. The field `browser` then redirects their
 * imports: such a bundler obeys that field, whereas test runners with the condition `browser` ignore it.
 */
const clientFiles = {
  'client-jobs-bundle.cjs': "'use strict';\nmodule.exports = require('./client-bundle.cjs');\n",
  'client-jobs.d.ts': "export * from './client.cjs';\n",
  'client-jobs.d.cts': "export * from './client.cjs';\n",
  'package.json': JSON.stringify({
    type: 'module',
    browser: Object.fromEntries(
      ['client', 'client-jobs'].flatMap((name) =>
        ['.cjs', '-bundle.cjs'].map((ending) => [`./${name}${ending}`, `../browser/${name}.js`]),
      ),
    ),
  }),
};

const neededNode = engines.node.slice('>='.length);

/** Runs before the broker's bundle is loaded, because an older Node.js may be unable to parse that. */
const nodeCheck = `if (process.versions.node.localeCompare('${neededNode}', 'en', { numeric: true }) < 0)
  throw new Error('lockstep: this is Node.js ' + process.versions.node + ': install Node.js ${neededNode} or newer');
`;

/**
 * The ES module and the CommonJS file of an entry only re-export one bundle, so a program that loads both has one copy
 * of each class. The ES module imports the short CommonJS file, because Node.js would otherwise search the whole bundle
 * for the exported names.
 */
const entryFiles: Plugin = {
  name: 'entry-files',
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk') continue;
      const assignments = file.exports.map((name) => `exports.${name} = bundle.${name};\n`).join('');
      for (const name of file.name === 'client' ? ['client', 'client-jobs'] : [file.name]) {
        const check = name === 'index' ? nodeCheck : '';
        const commonJs = `'use strict';\n${check}const bundle = require('./${name}-bundle.cjs');\n${assignments}`;
        const esModule = `export { ${file.exports.join(', ')} } from './${name}.cjs';\n`;
        this.emitFile({ type: 'asset', fileName: `${name}.cjs`, source: commonJs });
        this.emitFile({ type: 'asset', fileName: `${name}.js`, source: esModule });
      }
      if (file.name !== 'client') continue;
      for (const [fileName, source] of Object.entries(clientFiles)) this.emitFile({ type: 'asset', fileName, source });
    }
  },
};

/** Declares every key of `CreateBrokerOptions`. The schema is bundled to run it, because npm links no internal packages. */
const checkedOptions: Plugin = {
  name: 'checked-options',
  async load(id) {
    if (id !== join(process.cwd(), 'packages/server/src/embedded/unchecked-options.ts')) return null;
    const input = './packages/config/src/json-schema.ts';
    const file = join(process.cwd(), 'build/config-schema.js');
    await build({ ...shared, input, external: [...unusedModules], output: { file } });
    const url = pathToFileURL(file).href;
    const { configJsonSchema } = (await import(url)) as { readonly configJsonSchema: () => object };
    return optionsSource(configJsonSchema());
  },
};

/** As in `@types/node`. Without it, the types would need a `lib` that has these symbols. */
const disposeSymbols =
  'declare global {\n  interface SymbolConstructor {\n    readonly dispose: unique symbol;\n    readonly asyncDispose: unique symbol;\n  }\n}\n';

const declarationsOnly: Plugin = {
  name: 'declarations-only',
  generateBundle(_options, files) {
    for (const [fileName, file] of Object.entries(files)) {
      if (file.type !== 'chunk' || !fileName.endsWith('.d.ts')) {
        delete files[fileName];
        continue;
      }
      const name = fileName.slice(0, -'.d.ts'.length);
      this.emitFile({ type: 'asset', fileName: `${name}.d.cts`, source: `${file.code}\n${disposeSymbols}` });
      file.code = `export * from './${name}.cjs';\n`;
    }
  },
};

function bundleEntry([name, path]: [string, string], index: number): RolldownOptions[] {
  const input = { [name]: path };
  const define = {
    BUNDLED_VERSION: JSON.stringify(version),
    BUNDLED_CLIENT_WORKER: clientWorkerLiteral,
    // An application that is bundled as an ES module has no `__dirname`.
    'import.meta.dirname': "typeof __dirname === 'string' ? __dirname : undefined",
  };
  const tsconfig = join(process.cwd(), 'tsconfig.base.json');
  return [
    {
      ...shared,
      input,
      transform: { inject: injectedGlobals, define },
      plugins: [isolatedModules, licenses(name), entryFiles],
      output: {
        dir: folder,
        cleanDir: index === 0,
        format: 'cjs',
        strict: true,
        entryFileNames: '[name]-bundle.cjs',
        // After `jest.resetModules()`, a file that is loaded later would get other copies of the classes.
        codeSplitting: false,
        comments: { legal: true, annotation: false, jsdoc: false },
      },
    },
    {
      ...shared,
      input,
      external: (id) => !id.startsWith('.') && !isAbsolute(id) && !(id in shared.resolve.alias),
      plugins: [checkedOptions, dts({ generator: 'oxc', sourcemap: false, tsconfig }), declarationsOnly],
      output: { dir: folder },
    },
  ];
}

const config: ConfigExport = defineConfig([
  program,
  ...browserClients,
  ...Object.entries(library).flatMap(bundleEntry),
]);

// oxlint-disable-next-line import/no-default-export -- rolldown expects it
export default config;
