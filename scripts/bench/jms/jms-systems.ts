/** The brokers that `pnpm measure jms` compares. Each syncs its disk before it confirms. */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';

import { keyStores } from '@lockstep/test/compatibility';
import type { Certificate } from '@lockstep/test/compatibility';
import { Authority, freePorts, ProcessCluster, RawClient, until } from '@lockstep/test/harness';

import { startPeer } from '../../harness/brokers.ts';
import type { Stoppable } from '../../harness/brokers.ts';
import type { Measured } from '../../harness/processes.ts';
import { benchConfig } from '../systems/lockstep.ts';

/** A running broker, and the addresses at which it is measured, by their names in the table. */
export interface JmsSystem extends Measured, Stoppable {
  readonly uris: Readonly<Record<string, string>>;
}

const run = promisify(execFile);
const project = import.meta.dirname;
const libraries = join(project, 'target/dependency');
const artemisProgram = join(libraries, 'apache-artemis-2.40.0/bin/artemis');
// The programs look up the name of their machine, and must ask no name server.
const withoutLookups = '-Djdk.net.hosts.file=/etc/hosts';

export const benchJavaOptions: readonly string[] = [
  withoutLookups,
  '-Dslf4j.internal.verbosity=ERROR',
  `--class-path=${join(project, 'target/classes')}${delimiter}${join(libraries, '*')}`,
];

/** Compiles the Java programs, and fetches the peers from Maven's repository. */
export async function buildJmsBench(withPeers: boolean): Promise<void> {
  const goals = ['compile', 'dependency:copy-dependencies', ...(withPeers ? ['dependency:unpack'] : [])];
  await run('mvn', ['--batch-mode', '--quiet', ...goals], { cwd: project });
}

const failoverTo = (port: number, scheme = 'tcp'): string => `failover:(${scheme}://127.0.0.1:${port})`;

/** The certificate of a broker's listener, and the options with which a Java program has and trusts it. */
export interface ListenerKeys extends Certificate {
  readonly javaOptions: readonly string[];
}

/** The files are written into the project's `target`. */
export async function createListenerKeys(): Promise<ListenerKeys> {
  const directory = join(project, 'target/keys');
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory);
  const certificate = await (await Authority.create('authority')).certify(directory, 'broker');
  keyStores(certificate, directory);
  const javaOptions = Object.entries({ keyStore: 'own.p12', trustStore: 'trusted.p12' }).flatMap(([store, file]) => [
    `-Djavax.net.ssl.${store}=${join(directory, file)}`,
    `-Djavax.net.ssl.${store}Password=changeit`,
  ]);
  return { ...certificate, javaOptions };
}

/** One node, whose only listener for clients has TLS. */
export async function startLockstepWithTls({ cert, key }: ListenerKeys): Promise<JmsSystem> {
  const cluster = await ProcessCluster.prepare({ nodes: 1 });
  const node = cluster.nodes[0]!;
  const [port = 0] = await freePorts(1);
  await cluster.configure(`${benchConfig}tls: ${JSON.stringify({ cert, key })}
listeners: [{ openwires: 127.0.0.1:${port} }]
admin: { listen: 127.0.0.1:${node.adminPort} }
`);
  cluster.revive(node, [], true);
  await cluster.settled();
  return { uris: { 'Lockstep, 1 node': failoverTo(port, 'ssl') }, nodes: [node], stop: async () => cluster.stop() };
}

/** All clients are at the master, as they are at the peers' active broker. */
export async function startLockstepForJms(nodes: number): Promise<JmsSystem> {
  const ports = new Map<string, number>();
  const flagsOf = async (id: string): Promise<readonly string[]> => {
    ports.set(id, (await freePorts(1))[0]!);
    return ['--openwire', `127.0.0.1:${ports.get(id)}`];
  };
  const cluster = await ProcessCluster.start({ nodes, config: benchConfig, flagsOf });
  const master = await cluster.settled();
  const name = `Lockstep, ${nodes === 1 ? '1 node' : `${nodes} nodes`}`;
  const uris = {
    [name]: failoverTo(ports.get(master.id)!),
    ...(nodes === 1 && { 'the same over STOMP': `stomp://127.0.0.1:${master.stompPort}` }),
  };
  return { uris, nodes: cluster.nodes, stop: async () => cluster.stop() };
}

/** `start` adds its processes to `children`, and returns the URI for clients. */
function startJmsPeer(
  name: string,
  start: (directory: string, children: ChildProcess[]) => Promise<string>,
): Promise<JmsSystem> {
  return startPeer('jms', async (directory, children) => {
    const uris = { [name]: await start(directory, children) };
    return { uris, nodes: children.map((child) => ({ stompPort: 0, process: child })) };
  });
}

/** With `keys`, its connector has TLS. */
export function startClassic(keys?: ListenerKeys): Promise<JmsSystem> {
  const scheme = keys === undefined ? 'tcp' : 'ssl';
  return startJmsPeer('ActiveMQ Classic 6.4', async (directory, children) => {
    const [port = 0] = await freePorts(1);
    const options = ['-Xmx1g', ...benchJavaOptions, ...(keys?.javaOptions ?? [])];
    const args = [...options, 'lockstep.bench.Classic', directory, `${scheme}://127.0.0.1:${port}`];
    children.push(spawn('java', args, { stdio: ['ignore', 'ignore', 'inherit'] }));
    await until('ActiveMQ to listen', async () => {
      const client = await RawClient.open(port).catch(() => null);
      client?.drop();
      return client !== null;
    });
    return failoverTo(port, scheme);
  });
}

/** With the configuration that `artemis create` writes, which includes its measurement of the disk. */
export function startArtemis(isPair: boolean): Promise<JmsSystem> {
  return startJmsPeer(`Artemis 2.40${isPair ? ', replicated pair' : ''}`, async (directory, children) => {
    const ports = await freePorts(isPair ? 2 : 1);
    const env = { ...process.env, JDK_JAVA_OPTIONS: withoutLookups };
    for (const [i, port] of ports.entries()) {
      const instance = join(directory, String(i));
      const options = ['--silent', '--allow-anonymous', '--user', 'bench', '--password', 'bench', '--no-web'];
      options.push('--host', '127.0.0.1', '--default-port', String(port));
      options.push(...['amqp', 'hornetq', 'mqtt', 'stomp'].map((protocol) => `--no-${protocol}-acceptor`));
      if (isPair) options.push('--replicated', '--static-cluster', `tcp://127.0.0.1:${ports[1 - i]}`);
      if (isPair) options.push('--cluster-user', 'pair', '--cluster-password', 'pair', ...(i > 0 ? ['--backup'] : []));
      await run('sh', [artemisProgram, 'create', ...options, instance], { env });
      children.push(spawn(join(instance, 'bin/artemis'), ['run'], { env, stdio: 'ignore' }));
      const ready = i === 0 ? 'Server is now active' : 'is synchronized with';
      await until(`Artemis to log "${ready}"`, async () => readLog(instance).includes(ready));
    }
    // Its acceptor has no advisories, without which the client would refuse to send to a temporary queue.
    return `${failoverTo(ports[0]!)}?jms.watchTopicAdvisories=false`;
  });
}

function readLog(instance: string): string {
  try {
    return readFileSync(join(instance, 'log/artemis.log'), 'utf8');
  } catch {
    return '';
  }
}
