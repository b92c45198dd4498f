import { rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

import { BrokerError } from './broker-error.ts';

const directories = new Set<string>();

/** For programs that end without closing their broker. */
function removeAll(): void {
  for (const path of directories) rmSync(path, { recursive: true, force: true });
}

/** @throws BrokerError */
export async function makeTemporaryDirectory(): Promise<string> {
  let path: string;
  try {
    path = await mkdtemp(resolve(tmpdir(), 'lockstep-'));
  } catch (error) {
    const { message } = error as Error;
    const remedy = 'name a writable directory with the option `data`, or with the environment variable TMPDIR';
    throw new BrokerError(`createBroker: cannot make a temporary directory: ${message}: ${remedy}`, { cause: error });
  }
  if (directories.size === 0) process.on('exit', removeAll);
  directories.add(path);
  return path;
}

export async function removeTemporaryDirectory(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true });
  directories.delete(path);
  if (directories.size === 0) process.off('exit', removeAll);
}
