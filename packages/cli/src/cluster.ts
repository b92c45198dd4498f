import { resolve } from 'node:path';

import { queueNamed } from '@lockstep/kernel';
import { DataLockedError } from '@lockstep/platform';
import type { DataLock } from '@lockstep/platform';
import {
  CommandError,
  exitCodes,
  launcherPath,
  onOutputEnd,
  parseWholeNumber,
  printText,
  programVersion,
} from '@lockstep/platform/program';

import { defaultClusterDirectory, defaultNetworkDirectory } from './cluster/cluster-file.ts';
import {
  clusterLayout,
  claimClusterDirectory,
  clusterUri,
  findTakenPort,
  openWireUri,
} from './cluster/cluster-layout.ts';
import type { NodeLayout } from './cluster/cluster-layout.ts';
import { LocalCluster } from './cluster/local-cluster.ts';
import type { LocalClusterOptions } from './cluster/local-cluster.ts';
import { LocalNetwork } from './cluster/local-network.ts';
import { brokerLayouts, parseNetworkPlan } from './cluster/network-shapes.ts';
import type { NetworkPlan } from './cluster/network-shapes.ts';
import { watchRunners } from './cluster/runner-parents.ts';

export interface ClusterFlags {
  readonly nodes?: string;
  readonly brokers?: string;
  readonly shape?: string;
  readonly basePort?: string;
  readonly data?: string;
  readonly fresh?: boolean;
  readonly openwire?: boolean;
}

const KEYS =
  'keys: k kill the master · p pause the master · r revive nodes that are down · s send a few messages · q quit';
const NO_KEYS = 'SIGINT or SIGTERM stops the cluster';
const DEMO_QUEUE = queueNamed('demo');
const demoMessages = 5;

function printEvent(line: string): void {
  printText(`${new Date().toTimeString().slice(0, 8)}  ${line}`);
}

function createLayout(flags: ClusterFlags): { layout: readonly NodeLayout[]; plan: NetworkPlan | null } {
  try {
    const plan = parseNetworkPlan(flags.brokers, flags.shape);
    const layout = clusterLayout(
      Number(flags.nodes ?? (plan === null ? 3 : 1)),
      flags.basePort === undefined ? undefined : parseWholeNumber('--base-port', flags.basePort, 1),
      plan?.brokers,
      flags.openwire,
    );
    return { layout, plan };
  } catch (error) {
    throw new CommandError(exitCodes.usage, (error as Error).message, error);
  }
}

async function claimDirectory(
  data: string,
  layout: readonly NodeLayout[],
  fresh: boolean,
  shape?: string,
): Promise<DataLock> {
  try {
    return await claimClusterDirectory(data, layout, fresh, shape);
  } catch (error) {
    const hint =
      error instanceof DataLockedError ? ', which runs a cluster there: select another directory with --data' : '';
    throw new CommandError(exitCodes.usage, `${(error as Error).message}${hint}`, error);
  }
}

/** Sends a few messages with receipts through any reachable node, to show whether the broker accepts messages. */
async function sendDemoMessages({ uri, master }: LocalCluster): Promise<void> {
  if (master === null) printEvent('there is no master: the messages wait for one');
  const { connectClient, clientFailure } = await import('./client/client.ts');
  const startedMs = performance.now();
  try {
    const client = await connectClient({ uri, login: {}, patient: false });
    const bodies = Array.from({ length: demoMessages }, (_, index) => `message ${index + 1} of ${demoMessages}`);
    await client.sendAll(DEMO_QUEUE, bodies);
    const durationMs = Math.round(performance.now() - startedMs);
    printEvent(`${demoMessages} messages sent to ${DEMO_QUEUE} and acknowledged, in ${durationMs} ms`);
    await client.close();
  } catch (error) {
    printEvent(error instanceof CommandError ? error.message : clientFailure(error, uri).message);
  }
}

/** `network`: the brokers of which `cluster` is the first; null: it is alone. */
function handleKeys(cluster: LocalCluster, network: LocalNetwork | null, keysText: string, quit: () => void): void {
  const { stdin } = process;
  if (!stdin.isTTY) return;
  const all = network ?? cluster;
  stdin.setRawMode(true);
  stdin.setEncoding('utf8').on('data', (keys: string) => {
    for (const key of keys) {
      if (network?.has(key) === true) void network.toggle(key);
      else if (key === 'k') void cluster.killMaster();
      else if (key === 'p') cluster.pauseMaster();
      else if (key === 'r') void all.revive();
      else if (key === 's') void sendDemoMessages(cluster);
      else if (key === 'q' || key === '\u0003' || key === '\u0004') quit();
      else if (key >= ' ' || key === '\r') printEvent(`${all.summary}   (${keysText})`);
    }
  });
}

function printNodes(layout: readonly NodeLayout[], data: string): void {
  printText(`WebSocket: ${layout.map(({ id, ws }) => `${id} ws://${ws}`).join('  ')}`);
  printText(`console: ${layout.map(({ id, admin }) => `${id} http://${admin}/`).join('  ')}`);
  const ids = layout.map(({ id }) => id).join(',');
  printText(`logs: ${data}/${layout.length > 1 ? `{${ids}}` : ids}.log`);
}

type StartOptions = Omit<LocalClusterOptions, 'onReady'>;

function startBroker(options: StartOptions, quit: () => void): LocalCluster {
  const { layout, data } = options;
  const size = layout.length === 1 ? 'one node' : `${layout.length} nodes`;
  printEvent(`Lockstep ${programVersion()}: starting ${size}, with data in ${data}`);
  const onReady = (): void => {
    printText(`ready ${clusterUri(layout)}`);
    if (openWireUri(layout) !== null) printText(`JMS: ${openWireUri(layout)}`);
    printNodes(layout, data);
    printText(process.stdin.isTTY ? KEYS : NO_KEYS);
  };
  const nodes = new LocalCluster({ ...options, onReady });
  handleKeys(nodes, null, KEYS, quit);
  return nodes;
}

function startNetwork(options: StartOptions, { shape }: NetworkPlan, quit: () => void): LocalNetwork {
  const { layout, data } = options;
  const brokers = brokerLayouts(layout, shape);
  const ids = brokers.map(({ id }) => id);
  const keys = `keys: ${ids.join(', ')} stop or revive that broker · k kill the master of a · p pause it · r revive all · s send a few messages at a · q quit`;
  printEvent(`Lockstep ${programVersion()}: starting ${ids.length} brokers as a ${shape}, with data in ${data}`);
  const onReady = (): void => {
    printText(`ready ${brokers.map(({ id, nodes }) => `${id} ${clusterUri(nodes)}`).join('  ')}`);
    if (openWireUri(layout) !== null)
      printText(`JMS: ${brokers.map(({ id, nodes }) => `${id} ${openWireUri(nodes)}`).join('  ')}`);
    printText(`links: ${brokers.flatMap(({ id, linksTo }) => linksTo.map((to) => `${id}–${to}`)).join('  ')}`);
    printText(`network: http://${layout[0]!.admin}/#/links`);
    printNodes(layout, data);
    printText(`configuration: ${data}/{${ids.join(',')}}.yaml`);
    printText(process.stdin.isTTY ? keys : NO_KEYS);
  };
  const network = new LocalNetwork({ ...options, brokers, onReady });
  handleKeys(network.first, network, keys, quit);
  return network;
}

/** Runs a cluster until a signal, a key or the end of its parent stops it. @throws CommandError */
export async function cluster(flags: ClusterFlags): Promise<void> {
  const { layout, plan } = createLayout(flags);
  const data = resolve(flags.data ?? (plan === null ? defaultClusterDirectory : defaultNetworkDirectory));
  const lock = await claimDirectory(data, layout, flags.fresh === true, plan?.shape);
  const { promise: ended, resolve: end } = Promise.withResolvers<CommandError | null>();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => end(null));
  watchRunners(() => end(null));
  onOutputEnd(() => end(null));
  const portProblem = findTakenPort(layout);
  if (portProblem !== null) {
    await lock.release();
    throw new CommandError(exitCodes.failed, portProblem);
  }
  const options: StartOptions = {
    command: [process.execPath, launcherPath()],
    layout,
    data,
    say: printEvent,
    onStartFailure: (reason) => end(new CommandError(exitCodes.failed, reason)),
  };
  const quit = (): void => end(null);
  const nodes = plan === null ? startBroker(options, quit) : startNetwork(options, plan, quit);
  const failure = await ended;
  if (failure === null) printEvent('stopping all nodes');
  await nodes.stop();
  await lock.release();
  if (failure !== null) throw failure;
  process.exit(exitCodes.fine);
}
