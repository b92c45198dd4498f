/**
 * Finds commands and files in the pages of `docs`. `test/docs/code-blocks.test.ts` reads the calls of `printed` and `printedBlock` in
 * the sources of the tests, so give them literal arguments.
 */
import { readFileSync } from 'node:fs';

import { Guide } from './guide.ts';

/** `page`: a path such as `operate/backup`. */
export function blocksOf(page: string): readonly string[] {
  return new Guide(`docs/${page}.md`).rest;
}

/**
 * Returns the lines of a block without comments. If some lines have a prompt, the other lines are output, and are left
 * out.
 */
export function commandsIn(block: string): readonly string[] {
  const lines = block.replaceAll(/\s*\\\n\s*/g, ' ').split('\n');
  const prompted = lines.filter((line) => line.startsWith('$ ')).map((line) => line.slice(2));
  const commands = prompted.length > 0 ? prompted : lines;
  return commands.map((line) => line.replace(/(?:^|\s+)# .*/, '')).filter((line) => line !== '');
}

/** Returns the code within the sentences and tables of a page. */
export function inlineCodeOf(page: string): readonly string[] {
  const text = readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8');
  return [...text.matchAll(/`([^`\n]+)`/g)].map(([, code = '']) => code);
}

/** Returns the page's shortest command that has all these words, from a block or a sentence. */
export function printed(page: string, words: string): string {
  const commands = [...blocksOf(page).flatMap(commandsIn), ...inlineCodeOf(page)];
  const [shortest] = commands
    .filter((command) => words.split(' ').every((word) => command.includes(word)))
    .toSorted((one, other) => one.length - other.length);
  if (shortest === undefined) throw new Error(`docs/${page}.md has no command with the words: ${words}`);
  return shortest;
}

/** Returns the page's first code block that contains the text. */
export function printedBlock(page: string, text: string): string {
  const block = blocksOf(page).find((one) => one.includes(text));
  if (block === undefined) throw new Error(`docs/${page}.md has no code block with: ${text}`);
  return block;
}

/** Returns the programs in the guides to Lockstep's client. The first one is the worker. */
export function clientPrograms(): readonly string[] {
  const pages = [
    'jobs',
    'job-handles',
    'keys',
    'schedules',
    'request-reply',
    'streams',
    'lockstep-client',
    'transactions',
    'typed-queues',
  ];
  return pages.flatMap((page) => blocksOf(`clients/${page}`)).filter((block) => block.includes("'lockstep/client'"));
}
