import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Command } from 'commander';

import { CommandError, exitCodes } from './exit-codes.ts';
import { manualFolder } from './program-files.ts';
import { printText } from './standard-output.ts';

/** In the order in which a reader needs them. */
const sections = ['start', 'clients', 'operate', 'reference', 'internals'];

/**
 * Prints the help of a command, or a page of the manual. A page is named as `networks`, `operate/networks` or
 * `docs/operate/networks.md`, as messages write it. @throws CommandError
 */
export function help(program: Command, words: readonly string[]): void {
  const [topic] = words;
  if (topic === undefined) return printText(`${program.helpInformation()}\n${listPages()}`);
  const name = topic.replace(/^\/?docs\//, '').replace(/\.md(?:#.*)?$/, '');
  const page = sections
    .flatMap((section) => pagesOf(section).map((one) => `${section}/${one}`))
    .find((path) => path === name || path.endsWith(`/${name}`));
  const command = words.reduce<Command | undefined>(
    (outer, word) => outer?.commands.find((inner) => inner.name() === word),
    program,
  );
  if (command !== undefined) {
    command.outputHelp();
    if (page !== undefined) printText(`\n\`lockstep help ${page}\` prints the page of the manual.`);
  } else if (page === undefined) {
    throw new CommandError(exitCodes.usage, `there is no command or page '${words.join(' ')}'. ${listPages()}`);
  } else {
    printText(readFileSync(join(manualFolder(), `${page}.md`), 'utf8').trimEnd());
  }
}

function pagesOf(section: string): readonly string[] {
  const folder = join(manualFolder(), section);
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => name.endsWith('.md')).map((name) => name.slice(0, -3));
}

function listPages(): string {
  const lines = sections.map((section) => `  ${section}: ${pagesOf(section).join(', ')}`);
  return `\`lockstep help PAGE\` prints a page of the manual, and /docs/ at the admin port shows it:\n${lines.join('\n')}`;
}
