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

import { clusterLayout, claimClusterDirectory, findTakenPort } from './cluster/cluster-layout.ts';
import type { NodeLayout } from './cluster/cluster-layout.ts';
import { LocalCluster } from './cluster/local-cluster.ts';
import { watchRunners } from './cluster/runner-parents.ts';

export interface ClusterFlags {
  readonly nodes: string;
  readonly basePort?: string;
  readonly data: string;
  readonly fresh?: boolean;
}

const KEYS =
  'keys: k kill the master · p pause the master · r revive nodes that are down · s send a few messages · q quit';
const DEMO_QUEUE = queueNamed('demo');
const DEMO_MESSAGES = 5;

function printEvent(line: string): void {
  printText(`${new Date().toTimeString().slice(0, 8)}  ${line}`);
}

function createLayout(flags: ClusterFlags): readonly NodeLayout[] {
  try {
    return clusterLayout(
      Number(flags.nodes),
      flags.basePort === undefined ? undefined : parseWholeNumber('--base-port', flags.basePort, 1),
    );
  } catch (error) {
    throw new CommandError(exitCodes.usage, (error as Error).message, error);
  }
}

async function claimDirectory(data: string, layout: readonly NodeLayout[], fresh: boolean): Promise<DataLock> {
  try {
    return await claimClusterDirectory(data, layout, fresh);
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
    const bodies = Array.from({ length: DEMO_MESSAGES }, (_, index) => `message ${index + 1} of ${DEMO_MESSAGES}`);
    await client.sendAll(DEMO_QUEUE, bodies);
    const durationMs = Math.round(performance.now() - startedMs);
    printEvent(`${DEMO_MESSAGES} messages sent to ${DEMO_QUEUE} and acknowledged, in ${durationMs} ms`);
    await client.close();
  } catch (error) {
    printEvent(error instanceof CommandError ? error.message : clientFailure(error, uri).message);
  }
}

function handleKeys(cluster: LocalCluster, quit: () => void): void {
  const { stdin } = process;
  if (!stdin.isTTY) return;
  stdin.setRawMode(true);
  stdin.setEncoding('utf8').on('data', (keys: string) => {
    for (const key of keys) {
      if (key === 'k') void cluster.killMaster();
      else if (key === 'p') cluster.pauseMaster();
      else if (key === 'r') void cluster.revive();
      else if (key === 's') void sendDemoMessages(cluster);
      else if (key === 'q' || key === '\u0003' || key === '\u0004') quit();
      else if (key >= ' ' || key === '\r') printEvent(`${cluster.summary}   (${KEYS})`);
    }
  });
}

function printAddresses(cluster: LocalCluster, layout: readonly NodeLayout[], data: string): void {
  printText(`ready ${cluster.uri}`);
  printText(`WebSocket: ${layout.map(({ id, ws }) => `${id} ws://${ws}`).join('  ')}`);
  printText(`console: ${layout.map(({ id, admin }) => `${id} http://${admin}/`).join('  ')}`);
  const ids = layout.map(({ id }) => id).join(',');
  printText(`logs: ${data}/${layout.length > 1 ? `{${ids}}` : ids}.log`);
  printText(process.stdin.isTTY ? KEYS : 'SIGINT or SIGTERM stops the cluster');
}

/** Runs a cluster until a signal, a key or the end of its parent stops it. @throws CommandError */
export async function cluster(flags: ClusterFlags): Promise<void> {
  const layout = createLayout(flags);
  const data = resolve(flags.data);
  const lock = await claimDirectory(data, layout, flags.fresh === true);
  let end: (failure: CommandError | null) => void = () => {};
  const ended = new Promise<CommandError | null>((settle) => (end = settle));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => end(null));
  watchRunners(() => end(null));
  onOutputEnd(() => end(null));
  const portProblem = await findTakenPort(layout);
  if (portProblem !== null) {
    await lock.release();
    throw new CommandError(exitCodes.failed, portProblem);
  }
  const size = layout.length === 1 ? 'one node' : `${layout.length} nodes`;
  printEvent(`Lockstep ${programVersion()}: starting ${size}, with data in ${data}`);
  const nodes: LocalCluster = new LocalCluster({
    command: [process.execPath, launcherPath()],
    layout,
    data,
    say: printEvent,
    onReady: () => printAddresses(nodes, layout, data),
    onStartFailure: (reason) => end(new CommandError(exitCodes.failed, reason)),
  });
  handleKeys(nodes, () => end(null));
  const failure = await ended;
  if (failure === null) printEvent('stopping all nodes');
  await nodes.stop();
  await lock.release();
  if (failure !== null) throw failure;
  process.exit(exitCodes.fine);
}
