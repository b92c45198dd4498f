import { join } from 'node:path';

import { defineConfig } from 'vite';
import type { UserConfig } from 'vite';

import { licenses } from '../../scripts/package/licenses.ts';
import { renderManual } from '../../scripts/package/manual.ts';
import { packageSources } from '../../scripts/package/package-sources.ts';

const root = join(import.meta.dirname, '../..');

const config: UserConfig = defineConfig({
  root: import.meta.dirname,
  base: './',
  resolve: { alias: packageSources(root) },
  plugins: [renderManual(root), licenses('console')],
  build: {
    rolldownOptions: {
      // Rendering the manual takes most of the time.
      checks: { bundlerTimings: false },
      input: { index: join(import.meta.dirname, 'index.html'), manual: join(import.meta.dirname, 'src/manual.ts') },
    },
    outDir: join(root, 'build/console'),
    emptyOutDir: true,
    assetsInlineLimit: 0,
    // The admin port serves this page with the console.
    license: { fileName: 'licenses.md' },
  },
  logLevel: 'warn',
});

// oxlint-disable-next-line import/no-default-export -- vite expects it
export default config;
