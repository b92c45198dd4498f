/** Which files belong to a suite, and which of them share a process. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suites } from './suites.ts';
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

/** By root. The folders have thousands of entries, and do not change during a run. */
const foundFiles = new Map<string, readonly string[]>();

/** Returns all test files, relative to the root. */
export function testFiles(root: string): readonly string[] {
  const patterns = ['packages/*/test', 'scripts', 'test'].map((folder) => `${folder}/**/*.test.ts`);
  const find = (): readonly string[] => globSync(patterns, { cwd: root, exclude: ['**/node_modules'] }).toSorted();
  return foundFiles.getOrInsertComputed(root, find);
}

/** Does the file's path begin with one of these paths? */
export function isIn(file: string, paths: readonly string[] = []): boolean {
  return paths.some((path) => file.startsWith(path));
}

/** Does the file's name have this mark? */
export function isMarked(file: string, mark: 'quick' | 'long' | 'nightly'): boolean {
  return file.endsWith(`.${mark}.test.ts`);
}

/** Returns the suite that a file belongs to, or null if no suite has its folder. */
export function suiteOf(file: string): Suite | null {
  const [unit, ...others] = suites;
  if (isMarked(file, 'quick')) return unit;
  if (isIn(file, unit.folders) && !isMarked(file, 'long') && !isMarked(file, 'nightly')) return unit;
  const [closest] = others
    .flatMap((suite) => suite.folders.map((folder) => ({ suite, folder })))
    .filter(({ folder }) => file.startsWith(folder))
    .toSorted((a, b) => b.folder.length - a.folder.length);
  return closest?.suite ?? null;
}

/** Does the file search less in a short run? */
export function hasShortRun(root: string, file: string): boolean {
  return /\bisShortRun\b/.test(readFileSync(join(root, file), 'utf8'));
}

/** Does the file have property tests? */
export function hasProperties(root: string, file: string): boolean {
  return /^import \{[^}]*\bfc\b[^}]*\} from '@lockstep\/testkit';$/m.test(readFileSync(join(root, file), 'utf8'));
}

/** Names a group for people: its suite and its first file. */
export function nameOf({ suite, files }: Group): string {
  return `${suite.name}: ${files[0]!}${files.length > 1 ? ` and ${files.length - 1} more` : ''}`;
}

/** The files of a suite, relative to the root; with `parts`, those that have one of them in their path. */
export function filesOf(root: string, suite: Suite, parts: readonly string[] = []): readonly string[] {
  const isNamed = (file: string): boolean => parts.length === 0 || parts.some((part) => file.includes(part));
  return testFiles(root).filter((file) => isNamed(file) && (suiteOf(file) === suite || isIn(file, suite.repeats)));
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
      if (isIn(file, suite.slowest)) slow.push({ suite, files: [file] });
      else if (isIn(file, suite.together) && !isIn(file, suite.alone)) sharing.push(file);
      else lone.push({ suite, files: [file] });
    }
    if (suite.isReversed === true) sharing.reverse();
    while (sharing.length > 0) shared.push({ suite, files: sharing.splice(0, groupFilesMax) });
  }
  return [...slow, ...shared, ...lone];
}
