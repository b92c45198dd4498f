/**
 * Runs commands of `lockstep` in the test's own process. That saves the start of the program, which takes most of a
 * second of CPU time for each command.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { pathToFileURL } from 'node:url';

import { program } from './program-runs.ts';
import type { Ended } from './program-runs.ts';

interface Output {
  stdout: string;
  stderr: string;
}

// The commands come from the same build as the nodes.
const finder = new URL('find-program.js', pathToFileURL(program));
const { findProgram } = (await import(finder.href)) as { findProgram: () => { readonly main: string } };
const { runCommand } = (await import(findProgram().main)) as {
  runCommand: (args: readonly string[]) => Promise<number>;
};

/** Set only within a command, because tap writes to standard output at the same time. */
const capturing = new AsyncLocalStorage<Output>();

for (const name of ['stdout', 'stderr'] as const) {
  const stream = process[name];
  const write = stream.write.bind(stream);
  stream.write = (chunk: Uint8Array | string, ...rest: unknown[]): boolean => {
    const output = capturing.getStore();
    if (output === undefined) return Reflect.apply(write, stream, [chunk, ...rest]) as boolean;
    output[name] += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString();
    const done = rest.findLast((one) => typeof one === 'function');
    if (done !== undefined) process.nextTick(done as () => void);
    return true;
  };
}
// Commands listen to signals until their process ends.
process.setMaxListeners(0);
// Settings of this shell must not affect the commands.
for (const name of Object.keys(process.env)) if (name.startsWith('LOCKSTEP_')) delete process.env[name];

/** Runs a command to its end. `start`, `cluster`, and tests of signals or standard input need a process: see `program-runs.ts`. */
export async function lockstep(...args: readonly string[]): Promise<Ended> {
  const output: Output = { stdout: '', stderr: '' };
  const code = await capturing.run(output, () => runCommand(args));
  return { code, ...output };
}
