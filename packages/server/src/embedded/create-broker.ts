import type { EmbeddedBroker } from './api.ts';
import type { CreateBrokerOptions } from './unchecked-options.ts';

/**
 * Starts a broker in this process. The options are the keys of the configuration file with their defaults, except that
 * the broker
 *
 * - listens on free ports of the loopback address, and has no admin port
 * - keeps its data in a temporary directory, which `close` deletes
 * - prints nothing, unless `log.level` or `log.pretty` is given
 *
 * @throws BrokerError with the reason and the remedy
 */
export async function createBroker(options: CreateBrokerOptions = {}): Promise<EmbeddedBroker> {
  // The working directory is read before the first `await`, because the application may change it while the broker
  // starts.
  const directory = workingDirectory();
  // An application that imports this package loads the broker only if it starts one.
  const { startEmbedded } = await import('./start-embedded.ts');
  return startEmbedded(options, directory);
}

/** Returns null if the directory has been deleted. */
function workingDirectory(): string | null {
  try {
    return process.cwd();
  } catch {
    return null;
  }
}
