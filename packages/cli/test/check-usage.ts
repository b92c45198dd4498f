import { CommanderError } from 'commander';
import type { Command } from 'commander';

import { makeProgram } from '../src/main.ts';

function withSubcommands(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

/** Returns the program's commands, each with its subcommands behind it. */
export function allCommands(): readonly Command[] {
  return makeProgram().commands.flatMap(withSubcommands);
}

/**
 * Parses a command line, and runs nothing. Returns the parser's error, or null. `mayBeName`: a command may lack all of its arguments,
 * as where a sentence only names it or one of its options.
 */
export async function checkUsage(args: readonly string[], mayBeName: boolean): Promise<string | null> {
  const program = makeProgram();
  let chosen = program;
  for (const command of withSubcommands(program)) {
    command.exitOverride().configureOutput({ writeOut: () => {}, writeErr: () => {} });
    command.hook('preSubcommand', (_, inner) => void (chosen = inner));
  }
  program.hook('preAction', () => {
    throw new CommanderError(0, 'accepted', '');
  });
  const end = await program.parseAsync(args, { from: 'user' }).catch((error: unknown) => error);
  if (!(end instanceof CommanderError))
    throw new Error(`the parser has not stopped lockstep ${args.join(' ')}`, { cause: end });
  const isName = mayBeName && chosen.args.length === 0 && /missing|help/i.test(end.code);
  return end.exitCode === 0 || isName ? null : end.message;
}
