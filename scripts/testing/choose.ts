import { suites } from './suites.ts';
import { filesOf, isMarked } from './test-files.ts';
import type { Choice } from './test-files.ts';

/**
 * The test files that `names` stand for: suites joined by commas, parts of paths, or suites and then parts of paths in them. Without
 * suites, each file runs as part of the first suite that has it. In a short run, a whole suite lacks its nightly files. Returns an error
 * message for a name that stands for nothing.
 */
export function choose(root: string, names: readonly string[], isShortRun = false): readonly Choice[] | string {
  const [first = suites[0].name, ...rest] = names;
  const listed = first.split(',').map((name) => suites.find((suite) => suite.name === name));
  const named = listed.every((suite) => suite !== undefined) ? listed : null;
  const parts = named === null ? names : rest;
  const hasNightlyFiles = !isShortRun || parts.length > 0;
  const chosen = new Set<string>();
  const choices = (named ?? suites).map((suite) => {
    const files = filesOf(root, suite, parts)
      .filter((file) => named !== null || !chosen.has(file))
      .filter((file) => hasNightlyFiles || !isMarked(file, 'nightly'));
    for (const file of files) chosen.add(file);
    return { suite, files };
  });
  const unknown = parts.find((part) => ![...chosen].some((file) => file.includes(part)));
  if (unknown !== undefined) {
    const place = named === null ? 'no test file' : `no test file of the suite ${first}`;
    const hint = named === null ? `; the suites are ${suites.map(({ name }) => name).join(', ')}` : '';
    return `${place} has '${unknown}' in its path${hint}`;
  }
  return choices.filter(({ files }) => files.length > 0);
}
