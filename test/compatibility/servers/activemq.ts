import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { freePorts } from '../../harness/free-ports.ts';
import type { Certificate, RestartableServer } from '../server.ts';
import { spawnActiveMq } from './activemq-process.ts';
import { foreignPatienceMs, installDebian, killChild, stopChild, untilConnects } from './foreign.ts';
import { keyStores } from './java-keys.ts';

const guestPlugin = `<plugins>
      <simpleAuthenticationPlugin anonymousAccessAllowed="true">
        <users><authenticationUser username="guest" password="guest" groups="users"/></users>
      </simpleAuthenticationPlugin>
      <statisticsBrokerPlugin/>
    </plugins>`;

/** Returns the configuration of the connectors and a user. `keys`: the result of `keyStores`, or null without TLS. */
function elements(port: number, tlsPort: number, keys: string | null, { own, openWirePort }: ActiveMqWishes): string {
  const connectors = [`<transportConnector name="stomp" uri="stomp://127.0.0.1:${port}"/>`];
  // Connectors open in their order, and the start waits for that of STOMP.
  if (openWirePort !== undefined)
    connectors.unshift(`<transportConnector name="openwire" uri="tcp://127.0.0.1:${openWirePort}"/>`);
  if (keys !== null) {
    const uri = `stomp+ssl://127.0.0.1:${tlsPort}?needClientAuth=true`;
    connectors.push(`<transportConnector name="stomps" uri="${uri}"/>`);
  }
  return `${own?.elements ?? guestPlugin}
    ${keys === null ? '' : `<sslContext><sslContext ${keys}/></sslContext>`}
    <transportConnectors>${connectors.join('')}</transportConnectors>`;
}

/** Libraries for advisories about consumers in JSON. ActiveMQ's own distribution contains them, and Debian's package does not. */
const advisoryJars = [
  ['libxstream-java', 'xstream.jar'],
  ['libjettison-java', 'jettison.jar'],
  ['libxpp3-java', 'xpp3.jar'],
] as const;

async function addAdvisoryJars(directory: string): Promise<void> {
  await mkdir(join(directory, 'lib'));
  for (const [name, file] of advisoryJars) {
    const installed = join('/usr/share/java', file);
    installDebian(name, installed);
    await symlink(installed, join(directory, 'lib', file));
  }
}

export interface ActiveMqWishes {
  /** Enables advisories about consumers in JSON, and statistics. */
  readonly advisories?: boolean;
  /** Further attributes of the broker. */
  readonly attributes?: string;
  /** Waits for syncs, as ActiveMQ does by default. Tests that never kill the server do not need this. */
  readonly syncs?: boolean;
  readonly certificate?: Certificate;
  /** Adds a connector for JMS clients. */
  readonly openWirePort?: number;
  /** See `ActiveMqOptions.agent`. */
  readonly agent?: string;
  /** `policyEntry` elements. */
  readonly policies?: string;
  /** Elements of the broker in place of the user `guest`, and a user that they admit. */
  readonly own?: { readonly elements: string; readonly login: string; readonly passcode: string };
}

/** Starts Debian's ActiveMQ with default settings and its scheduler, on loopback and with its own data directory. */
export async function startActiveMq(wishes: ActiveMqWishes = {}): Promise<RestartableServer> {
  const { advisories = false, syncs = false, certificate, policies, own } = wishes;
  const login = { host: 'localhost', login: own?.login ?? 'guest', passcode: own?.passcode ?? 'guest' };
  const headers = `host:localhost\nlogin:${login.login}\npasscode:${login.passcode}`;
  const directory = await mkdtemp(join(tmpdir(), 'compatibility-activemq-'));
  const [port, tlsPort] = (await freePorts(2)) as [number, number];
  if (advisories) await addAdvisoryJars(directory);
  const keys = certificate === undefined ? null : keyStores(certificate, directory);
  const attributes = `schedulerSupport="true" ${wishes.attributes ?? ''}`;
  const storeAttributes = syncs ? '' : 'journalDiskSyncStrategy="never"';
  const entries = `<policyMap><policyEntries>${policies}</policyEntries></policyMap>`;
  const policy = policies === undefined ? '' : `<destinationPolicy>${entries}</destinationPolicy>`;
  const spawn = async (): ReturnType<typeof spawnActiveMq> =>
    spawnActiveMq({
      name: 'peer',
      directory,
      attributes,
      storeAttributes,
      agent: wishes.agent,
      elements: policy + elements(port, tlsPort, keys, wishes),
    });
  let child = await spawn();
  const stop = async (): Promise<void> => {
    await stopChild(child);
    await rm(directory, { recursive: true, force: true });
  };
  const restart = async (): Promise<void> => {
    await killChild(child);
    child = await spawn();
    await untilConnects(child, port, headers, directory);
  };
  try {
    await untilConnects(child, port, headers, directory);
  } catch (error) {
    await stop();
    throw error;
  }
  const ports = { port, tlsPort: keys === null ? null : tlsPort };
  return { name: 'ActiveMQ', ...ports, ...login, patienceMs: foreignPatienceMs, stop, restart };
}
