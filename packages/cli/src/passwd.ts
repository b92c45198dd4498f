import { stdin, stderr, stdout } from 'node:process';

import { CommandError, exitCodes } from '@lockstep/platform/program';
import { hashPassword } from '@lockstep/security';

/** Prints the hash, and on a terminal also how to use it. @throws CommandError when the password is empty */
export async function passwd(user: string, givenPassword: string | undefined): Promise<void> {
  const hash = await hashPassword(await readPassword(givenPassword));
  stdout.write(`${hash}\n`);
  if (stderr.isTTY) stderr.write(`for the configuration: users: [{ name: ${user}, password: '${hash}' }]\n`);
}

/**
 * Returns the given password, or else asks for it (twice for a new one) or reads standard input. @throws CommandError
 * when it is empty
 */
export async function readPassword(given: string | undefined, isNew = true): Promise<string> {
  const password =
    given ?? (await (stdin.isTTY ? (isNew ? promptTwice() : prompt('password or token: ')) : readLine()));
  if (password === '') throw new CommandError(exitCodes.usage, 'the password is empty');
  return password;
}

async function promptTwice(): Promise<string> {
  const first = await prompt('password: ');
  if ((await prompt('again: ')) !== first) throw new CommandError(exitCodes.usage, 'the two passwords differ');
  return first;
}

/** Reads a line without echo. */
function prompt(question: string): Promise<string> {
  stderr.write(question);
  stdin.setRawMode(true);
  stdin.setEncoding('utf8');
  return new Promise((resolve, reject) => {
    let typed = '';
    const restoreTerminal = (): void => {
      stdin.off('data', onInput).setRawMode(false).pause();
      stderr.write('\n');
    };
    const onInput = (text: string): void => {
      for (const character of text) {
        if (character === '\r' || character === '\n') {
          restoreTerminal();
          return resolve(typed);
        }
        if (character === '\u0003' || character === '\u0004') {
          restoreTerminal();
          return reject(new CommandError(exitCodes.failed, 'interrupted'));
        }
        typed = character === '\u007f' || character === '\b' ? typed.slice(0, -1) : typed + character;
      }
    };
    stdin.on('data', onInput).resume();
  });
}

/** Reads the first line of standard input. */
async function readLine(): Promise<string> {
  let text = '';
  for await (const chunk of stdin.setEncoding('utf8')) text += String(chunk);
  return text.split(/\r?\n/)[0] ?? '';
}
