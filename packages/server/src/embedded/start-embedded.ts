import { rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { NodeSettings } from '@lockstep/config';
import { BrokerNode } from '@lockstep/node';

import { startFailure } from '../instance/failures.ts';
import { logOutput } from '../instance/log-output.ts';
import type { LogOutput } from '../instance/log-output.ts';
import { NodeInstance } from '../instance/node-instance.ts';
import { BrokerError } from './api.ts';
import type { EmbeddedBroker } from './api.ts';
import { EmbeddedNode } from './embedded-node.ts';
import type { CreateBrokerOptions } from './unchecked-options.ts';
import { givenOptions, readOptions, withDefaults } from './read-options.ts';

const noOutput: LogOutput = { stream: { write() {} }, flush() {}, close() {} };

/** `directory`: the working directory, or null if it has been deleted. @throws BrokerError */
export async function startEmbedded(options: CreateBrokerOptions, directory: string | null): Promise<EmbeddedBroker> {
  const given = givenOptions(options);
  const temporary = given['data'] === undefined ? await makeTemporaryDirectory() : null;
  let output = noOutput;
  const cleanUp = async (): Promise<void> => {
    output.close();
    if (temporary !== null) await removeTemporaryDirectory(temporary);
  };
  try {
    const settings = readOptions(withDefaults(given, temporary), directory);
    const wantsLog = options.log?.level !== undefined || options.log?.pretty !== undefined;
    if (wantsLog) output = await logOutput(settings.log.pretty);
    const broker = await startNode(settings, output, cleanUp);
    if (settings.cluster.members.length === 1) await broker.started();
    return broker;
  } catch (error) {
    await cleanUp();
    throw error;
  }
}

async function startNode(
  settings: NodeSettings,
  output: LogOutput,
  cleanUp: () => Promise<void>,
): Promise<EmbeddedNode> {
  let instance: NodeInstance | null = null;
  try {
    instance = await NodeInstance.open(settings, output, 'keys');
    const started = await instance.start((options) => BrokerNode.start(options));
    return new EmbeddedNode(instance, started, cleanUp);
  } catch (error) {
    await instance?.close();
    const failure = startFailure(error, settings, 'keys');
    throw new BrokerError(`createBroker: ${failure.message}`, { cause: error });
  }
}

const directories = new Set<string>();

/** For programs that end without closing their broker. */
function removeAll(): void {
  for (const path of directories) rmSync(path, { recursive: true, force: true });
}

/** @throws BrokerError */
async function makeTemporaryDirectory(): Promise<string> {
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

async function removeTemporaryDirectory(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true });
  directories.delete(path);
  if (directories.size === 0) process.off('exit', removeAll);
}
