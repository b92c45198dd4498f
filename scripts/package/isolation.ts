/** Makes the published library independent of what its host does to globals and to the loading of modules (ADR 0023). */
import { isBuiltin } from 'node:module';
import { join } from 'node:path';

import type { Plugin } from 'rolldown';

import { optionalModules, unusedModules } from './program.config.ts';

const realGlobals = join(process.cwd(), 'scripts/package/real-globals.ts');

const replacedGlobals = [
  'setTimeout',
  'setInterval',
  'setImmediate',
  'clearTimeout',
  'clearInterval',
  'clearImmediate',
  'queueMicrotask',
  'performance',
  'structuredClone',
  'Buffer',
  'Uint8Array',
  'TextDecoder',
  'TextEncoder',
  'ErrorOfAnyRealm',
];

/** Every use of these globals in the bundle, also in its libraries, becomes an import. */
export const injectedGlobals: Record<string, [module: string, name: string]> = {
  ...Object.fromEntries(replacedGlobals.map((name) => [name, [realGlobals, name]])),
  'Date.now': [realGlobals, 'dateNow'],
  'process.nextTick': [realGlobals, 'nextTick'],
  'process.hrtime': [realGlobals, 'hrtime'],
};

/** Libraries try these native modules, and do without them. The bundler of an application must not look for them. */
const absentModules: ReadonlySet<string> = new Set([...unusedModules, ...optionalModules]);

const builtin = '\0builtin:';
const absent = '\0absent:';

export const isolatedModules: Plugin = {
  name: 'isolated-modules',
  resolveId: {
    order: 'pre',
    handler(id, importer) {
      if (absentModules.has(id)) return absent + id;
      if (!isBuiltin(id)) return null;
      const name = id.replace(/^node:/, '');
      return name === 'timers' && importer !== realGlobals ? realGlobals : builtin + name;
    },
  },
  load(id) {
    if (id.startsWith(absent)) return `throw new Error('${id.slice(absent.length)} is absent'); module.exports = {};`;
    if (!id.startsWith(builtin)) return null;
    const name = `node:${id.slice(builtin.length)}`;
    if (name === 'node:timers/promises')
      return `module.exports = require(${JSON.stringify(realGlobals)}).timerPromises;`;
    // An application that is bundled as an ES module has no `require`.
    return `module.exports = process.getBuiltinModule('${name}');`;
  },
  transform(code, id) {
    if (id === realGlobals) return null;
    // Zod shares its settings and its registry with every other copy in the process.
    const privateGlobal = code.includes('globalThis.__zod_') ? 'const globalThis = {};\n' : '';
    // The broker is loaded on demand, but the real timers must be saved before a test replaces them.
    const first = this.getModuleInfo(id)?.isEntry === true ? `import ${JSON.stringify(realGlobals)};\n` : '';
    return first + privateGlobal + code.replaceAll(/\binstanceof Error\b/g, 'instanceof ErrorOfAnyRealm');
  },
};
