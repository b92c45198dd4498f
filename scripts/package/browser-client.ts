/** Bundles the client for browsers: one ES module without imports, for bundlers and for pages that load it as it is. */
import type { BuildOptions } from 'rolldown';

import { packageSources } from './package-sources.ts';

export const browserClient: BuildOptions = {
  input: { client: './packages/client/src/browser.ts' },
  platform: 'browser',
  resolve: { alias: packageSources(process.cwd()) },
  // Removes the branches for Node.js from the codec. Some bundlers add a polyfill when they see the name.
  transform: { target: 'es2022', define: { 'typeof Buffer': '"undefined"' } },
  treeshake: { moduleSideEffects: false },
  output: { dir: 'build/browser', cleanDir: true, format: 'esm', minify: true, comments: false },
};
