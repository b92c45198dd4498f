/** How all commands of the repository read their arguments: `--help` describes them, and a wrong one ends the command with exit code 2. */
import { fileURLToPath } from 'node:url';

import { Argument, Command, Help, InvalidArgumentError, Option } from '@commander-js/extra-typings';
import type { CommandUnknownOpts } from '@commander-js/extra-typings';

const usageError = 2;

/** A command as people type it after `pnpm`, with the text that its `--help` begins with. */
export function commandOf(name: string, description: string): Command {
  return new Command(`pnpm ${name}`)
    .description(description)
    .helpOption('--help', 'show this text')
    .configureHelp({ optionDescription: describeOption })
    .showHelpAfterError(`pnpm ${name} --help describes the arguments`)
    .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : usageError));
}

/** Leaves out defaults that say nothing. */
function describeOption(option: Option): string {
  return new Help().optionDescription(option).replace(/ \(default: (?:false|\[\]|"")\)$/, '');
}

/** Adds a subcommand that is a program of its own, and reads its own options. */
export function addProgram(command: CommandUnknownOpts, name: string, summary: string, file: URL): void {
  command
    .helpCommand(false)
    .enablePositionalOptions()
    .command(name)
    .summary(summary)
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .action(async () => {
      // The program may start itself again with these arguments, as in a network namespace.
      process.argv.splice(1, 2, fileURLToPath(file));
      await import(file.href);
    });
}

/** The value of an option that counts something. */
export function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) throw new InvalidArgumentError('It is not a whole number.');
  return value;
}

/** The value of an option that is a whole number of at least 1. */
export function positiveNumber(text: string): number {
  const value = wholeNumber(text);
  if (value === 0) throw new InvalidArgumentError('It must be at least 1.');
  return value;
}

/** The value of an option that may have a fraction. */
export function decimal(text: string): number {
  if (!/^\d*\.?\d+$/.test(text)) throw new InvalidArgumentError('It is not a number.');
  return Number(text);
}

/** Names with commas between them. */
export function list(text: string): readonly string[] {
  return text.split(',').filter((name) => name !== '');
}

/** Whole numbers with commas between them. */
export function wholeNumbers(text: string): readonly number[] {
  return list(text).map(wholeNumber);
}

export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

export { Argument, Option };
export type { Command };
