import { BrokerError } from './api.ts';
import type { EmbeddedBroker } from './api.ts';
import type { CreateBrokerOptions } from './unchecked-options.ts';

/** Node.js 20.19, as in `engines` of package.json. */
const nodeMin = [20, 19] as const;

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
  requireNodeVersion(process.versions.node);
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

function requireNodeVersion(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > nodeMin[0] || (major === nodeMin[0] && minor >= nodeMin[1])) return;
  throw new BrokerError(
    `lockstep needs Node.js ${nodeMin.join('.')} or newer, and this is ${version}: install Node.js 26`,
  );
}
