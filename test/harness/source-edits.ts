/** Changes the product's sources while Node.js loads them, so that shipped code needs no switches for tests. */
import { registerHooks } from 'node:module';

import type { SourceEdit } from '../mutants/mutant.ts';

/** Applies the edits to each file that this process loads from now on. */
export function installEdits(edits: readonly SourceEdit[]): void {
  registerHooks({
    // The program runs from its sources instead of its bundle.
    resolve: (specifier, context, nextResolve) =>
      nextResolve(specifier.replace(/\/build\/program\/(.+)\.js$/, '/packages/cli/src/$1.ts'), context),
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const own = edits.filter(({ file }) => url.endsWith(file));
      if (own.length === 0) return loaded;
      return { ...loaded, source: own.reduce(applyEdit, Buffer.from(loaded.source as Uint8Array).toString()) };
    },
  });
}

/** @throws if the text to replace does not occur exactly once */
export function applyEdit(source: string, { file, from, to }: SourceEdit): string {
  const times = source.split(from).length - 1;
  if (times !== 1) throw new Error(`${file} contains this text ${times} times instead of once: ${from}`);
  return source.replace(from, () => to);
}

/** Returns options for Node.js that install the edits in another process. */
export function nodeOptionsFor(edits: readonly SourceEdit[]): readonly string[] {
  const code = `import { installEdits } from ${JSON.stringify(import.meta.url)};
installEdits(${JSON.stringify(edits)});`;
  return ['--import', `data:text/javascript,${encodeURIComponent(code)}`];
}
