/** Module customization hooks (https://nodejs.org/api/module.html#customization-hooks), which run in their own thread. */
import type { InitializeHook, LoadHook, ResolveHook } from 'node:module';

import type { SourceEdit } from '../mutants/mutant.ts';

let edits: readonly SourceEdit[] = [];

export const initialize: InitializeHook<readonly SourceEdit[]> = (data) => {
  edits = data;
};

/** Loads the single modules instead of the program's bundle, because the edits refer to them. */
export const resolve: ResolveHook = async (specifier, context, nextResolve) =>
  nextResolve(specifier.replace('/build/program/', '/packages/cli/build/src/'), context);

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  const mine = edits.filter(({ file }) => url.endsWith(file));
  if (mine.length === 0) return loaded;
  let source = Buffer.from(loaded.source as Uint8Array).toString();
  for (const { file, from, to } of mine) {
    const times = source.split(from).length - 1;
    if (times !== 1) throw new Error(`${file} contains this text ${times} times instead of once: ${from}`);
    source = source.replace(from, () => to);
  }
  return { ...loaded, source };
};
