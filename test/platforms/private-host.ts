import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { Test } from 'tap';

import { PrivateHosts } from '../harness/private-hosts.ts';

export interface PrivateHost {
  /** The working directory of its commands. */
  readonly folder: string;
  /** Resolves to the standard output; rejects with all output if the command fails. */
  readonly run: (command: readonly string[], input?: string) => Promise<string>;
}

/** Makes a host without a way to other networks. It ends with the test, and so do its processes. */
export async function makePrivateHost(t: Test): Promise<PrivateHost> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-platform-'));
  const hosts = await PrivateHosts.make(['host'], directory);
  t.teardown(() => {
    hosts.remove();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  const folder = hosts.shared;
  return {
    folder,
    async run(command, input) {
      const child = hosts.spawn('host', ['env', '-u', 'NODE_OPTIONS', '-C', folder, `HOME=${folder}`, ...command]);
      child.stdin.end(input);
      const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
      if (child.exitCode !== 0) throw new Error(`${command.join(' ')} failed:\n${output}${errors.slice(-4000)}`);
      return output;
    },
  };
}
