import { AsyncLocalStorage } from 'node:async_hooks';

import { runCommand } from '../src/main.ts';
import type { Ended } from './program.ts';

interface Output {
  /** Once the command has returned, what it has left running writes to the test's own output, errors included. */
  hasEnded: boolean;
  stdout: string;
  stderr: string;
}

/** Set only within a command, because tap writes to standard output at the same time. */
const capturing = new AsyncLocalStorage<Output>();

for (const name of ['stdout', 'stderr'] as const) {
  const stream = process[name];
  const write = stream.write.bind(stream);
  stream.write = (chunk: Uint8Array | string, ...rest: unknown[]): boolean => {
    const output = capturing.getStore();
    if (output === undefined || output.hasEnded) return Reflect.apply(write, stream, [chunk, ...rest]) as boolean;
    output[name] += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString();
    const done = rest.findLast((one) => typeof one === 'function');
    if (done !== undefined) process.nextTick(done as () => void);
    return true;
  };
}
// Commands listen to signals until their process ends.
process.setMaxListeners(0);

/** Runs a command of `lockstep` in this process. Commands with an environment of their own must run one at a time. */
export async function lockstep(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<Ended> {
  // Settings of this shell must not affect the command.
  for (const name of Object.keys(process.env)) if (name.startsWith('LOCKSTEP_')) delete process.env[name];
  Object.assign(process.env, environment);
  const output: Output = { hasEnded: false, stdout: '', stderr: '' };
  const code = await capturing.run(output, () => runCommand(args));
  output.hasEnded = true;
  for (const name of Object.keys(environment)) delete process.env[name];
  return { code, stdout: output.stdout, stderr: output.stderr };
}
