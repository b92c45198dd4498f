import { BrokerNode } from '@lockstep/node';

import type { NodeSettings } from '../config/load-config.ts';
import { CommandError } from '../cli/exit-codes.ts';
import { startFailure } from '../cli/failures.ts';
import { logOutput } from '../cli/log-output.ts';
import type { LogOutput } from '../cli/log-output.ts';
import { NodeHost } from '../cli/node-host.ts';
import type { EmbeddedBroker } from './api.ts';
import { BrokerError } from './broker-error.ts';
import { EmbeddedNode } from './embedded-node.ts';
import type { CreateBrokerOptions } from './options.ts';
import { givenOptions, readOptions, withDefaults } from './read-options.ts';
import { makeTemporaryDirectory, removeTemporaryDirectory } from './temporary-directory.ts';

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
    if (settings.cluster.members.length === 1) await broker.ready();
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
  let host: NodeHost | null = null;
  try {
    host = await NodeHost.open(settings, output, 'keys');
    const hosted = await host.start((options) => BrokerNode.start(options));
    return new EmbeddedNode(host, hosted, cleanUp);
  } catch (error) {
    await host?.close();
    const failure = error instanceof CommandError ? error : startFailure(error, settings, 'keys');
    throw new BrokerError(`createBroker: ${failure.message}`, { cause: error });
  }
}
