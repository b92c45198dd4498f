import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import type { Command } from 'commander';

import { CommandError, exitCodes, manualFolder, printText } from '@lockstep/platform/program';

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
  const pages = sections.flatMap((section) => pagesOf(section).map((one) => `${section}/${one}`));
  // The name alone also finds a page that has moved to another section.
  const page = pages.includes(name) ? name : pages.find((path) => basename(path) === name.replace(/^\w+\//, ''));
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

/**
 * Prints a completion script for the shell, generated from the program's commands.
 * @throws CommandError for any shell but bash
 */
export function completion(shell: string, program: Command): void {
  if (shell !== 'bash') throw new CommandError(exitCodes.usage, `'${shell}': must be bash`);
  process.stdout.write(bashScript(program));
}

interface Completions {
  /** The command without options, such as `members add`. */
  readonly path: string;
  readonly commands: readonly string[];
  readonly options: readonly string[];
  /** Options that take a value. */
  readonly valued: readonly string[];
}

function completionsOf(command: Command, path: string): readonly Completions[] {
  const { commands } = command;
  const named = (all: readonly { readonly long?: string | null }[]): string[] => all.flatMap(({ long }) => long ?? []);
  const ofCommand: Completions = {
    path,
    commands: commands.map((inner) => inner.name()),
    options: [...named(command.options), '--help'],
    valued: named(command.options.filter(({ required, optional }) => required || optional)),
  };
  return [ofCommand, ...commands.flatMap((inner) => completionsOf(inner, `${path} ${inner.name()}`.trim()))];
}

/** Completes commands and options, and file names for values and arguments. */
function bashScript(program: Command): string {
  const all = completionsOf(program, '');
  const name = program.name();
  const cases = all.map(({ path, commands, options }) => {
    return `    '${path}') commands='${commands.join(' ')}' options='${options.join(' ')}' ;;`;
  });
  const valued = [...new Set(all.flatMap((one) => one.valued))].toSorted();
  const paths = all.flatMap(({ path }) => (path === '' ? [] : [`'${path}'`]));
  return `# bash completion of ${name}: source <(${name} completion bash)
_${name}() {
  local word=\${COMP_WORDS[COMP_CWORD]} before=\${COMP_WORDS[COMP_CWORD-1]} path= next one commands options
  COMPREPLY=()
  case $before in
    ${valued.join('|')}) return ;;
  esac
  for one in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    next="\${path:+$path }$one"
    case $next in
      ${paths.join('|')}) path=$next ;;
    esac
  done
  case $path in
${cases.join('\n')}
  esac
  if [[ $word == -* ]]; then mapfile -t COMPREPLY < <(compgen -W "$options" -- "$word")
  else mapfile -t COMPREPLY < <(compgen -W "$commands" -- "$word"); fi
}
complete -o default -F _${name} ${name}
`;
}
