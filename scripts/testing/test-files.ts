/** Which files belong to a suite, and which of them share a process. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Suite } from './suites.ts';

/** Files that run as their suite says. */
export interface Choice {
  readonly suite: Suite;
  readonly files: readonly string[];
}

/** Files of a suite that run in one process. */
export type Group = Choice;

/** Files that share a process: enough to make loading and optimising their modules cheap, few enough to keep all cores busy to the end. */
const groupFilesMax = 32;

/** Compiled test files below a folder, relative to the root. `*` stands for one folder name. */
export function filesBelow(root: string, folder: string): readonly string[] {
  const [before = '', after] = folder.split('*');
  const folders = after === undefined ? [folder] : readdirSync(join(root, before)).map((name) => before + name + after);
  return folders
    .filter((path) => existsSync(join(root, path)))
    .flatMap((path) =>
      readdirSync(join(root, path), { recursive: true, encoding: 'utf8' }).map((file) => join(path, file)),
    )
    .filter((file) => file.endsWith('.test.js'));
}

/** Does the file search less in a short run? */
export function hasShortRun(root: string, file: string): boolean {
  return /\bisShortRun\b/.test(readFileSync(join(root, file), 'utf8'));
}

/** Does the file have property tests? */
export function hasProperties(root: string, file: string): boolean {
  return /^import \{[^}]*\bfc\b[^}]*\} from '@lockstep\/testkit';$/m.test(readFileSync(join(root, file), 'utf8'));
}

/** People name the sources: `core/test/state`, not `core/build/test/state`. */
export function isNamedBy(file: string, part: string): boolean {
  return file.includes(part) || sourceOf(file).includes(part);
}

/** The source of a compiled test, relative to the root. */
export function sourceOf(file: string): string {
  return file.replace('build/', '').replace(/\.js$/, '.ts');
}

/** Names a group for people: its suite and its first file. */
export function nameOf({ suite, files }: Group): string {
  return `${suite.name}: ${sourceOf(files[0]!)}${files.length > 1 ? ` and ${files.length - 1} more` : ''}`;
}

/** The files of a suite, relative to the root; with `parts`, those that have one of them in their path. */
export function filesOf(root: string, suite: Suite, parts: readonly string[] = []): readonly string[] {
  const files = new Set([...(suite.files ?? []), ...suite.folders.flatMap((folder) => filesBelow(root, folder))]);
  for (const file of (suite.searchesIn ?? []).flatMap((folder) => filesBelow(root, folder)))
    if (hasShortRun(root, file)) files.add(file);
  const isIn = (file: string): boolean =>
    (suite.only ?? ['']).some((start) => file.startsWith(start)) &&
    !(suite.without ?? []).some((part) => file.startsWith(part) || file.endsWith(part));
  const isNamed = (file: string): boolean => parts.length === 0 || parts.some((part) => isNamedBy(file, part));
  return [...files].filter((file) => isIn(file) && isNamed(file)).toSorted();
}

/**
 * Returns the groups in the order in which they start: the slowest files of all suites, then the shared processes, and last
 * the other files that need a process of their own. Those are the shortest groups, so the cores end together.
 */
export function groupsOf(choices: readonly Choice[]): readonly Group[] {
  const slow: Group[] = [];
  const shared: Group[] = [];
  const lone: Group[] = [];
  for (const { suite, files } of choices) {
    const sharing: string[] = [];
    for (const file of files) {
      const isIn = (starts: readonly string[] = []): boolean => starts.some((start) => file.startsWith(start));
      if (isIn(suite.slowest)) slow.push({ suite, files: [file] });
      else if (isIn(suite.together) && !isIn(suite.alone)) sharing.push(file);
      else lone.push({ suite, files: [file] });
    }
    if (suite.isReversed === true) sharing.reverse();
    while (sharing.length > 0) shared.push({ suite, files: sharing.splice(0, groupFilesMax) });
  }
  return [...slow, ...shared, ...lone];
}
