import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);

export interface Verdict {
  /** The first assertion that fails, as spin prints it; null: none. */
  readonly violated: string | null;
  /** False: the search has left out some states, so the absence of a violation proves nothing. */
  readonly isExhaustive: boolean;
  readonly states: number;
}

/** Searches all states of a model in this folder for a failing assertion. `directory`: an empty one, for spin's files. */
export async function check(model: string, directory: string, macros: readonly string[] = []): Promise<Verdict> {
  const source = fileURLToPath(new URL(`${model}.pml`, import.meta.url));
  const options = { cwd: directory };
  await run('spin', ['-a', ...macros.map((macro) => `-D${macro}`), source], options);
  await run('gcc', ['-O2', '-DSAFETY', '-DNOREDUCE', '-o', 'pan', 'pan.c'], options);
  // -E: a model may come to rest in any state.
  const { stdout } = await run('./pan', ['-E', '-m100000', '-w26'], options);
  return {
    violated: /assertion violated (.*) \(at depth/.exec(stdout)?.[1] ?? null,
    isExhaustive: !/Search not completed|depth too small/.test(stdout),
    states: Number(/(\S+) states, stored/.exec(stdout)?.[1]),
  };
}
