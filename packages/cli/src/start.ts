import type { ReloadOutcome } from '@lockstep/admin';
import { readConfig } from '@lockstep/config';
import type { NodeSettings, Texts } from '@lockstep/config';
import { formatAddress } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import { BrokerNode, nodeLimits } from '@lockstep/node';
import type { BrokerNodeOptions, ListenerKind, RunningNode } from '@lockstep/node';
import {
  becomeOwnerOf,
  explainUnreadable,
  GarbageCollector,
  hasOtherOwner,
  ProcessMemory,
  usableCores,
} from '@lockstep/platform';
import type { AuditEvent } from '@lockstep/security';
import { logOutput, NodeInstance, startFailure } from '@lockstep/server';
import type { StartedNode, StartNode } from '@lockstep/server';

import { endsWithStdin } from './cluster/node-process.ts';
import { reloadSignal } from './reload-signal.ts';
import { Shutdown } from './shutdown.ts';

async function startBrokerNode(options: BrokerNodeOptions): Promise<RunningNode> {
  const { limits } = options;
  const collector = new GarbageCollector(usableCores());
  const memoryGauge = ProcessMemory.start(limits.processBytes ?? Infinity, nodeLimits(limits).memory, collector);
  return BrokerNode.start({ ...options, memoryGauge });
}

/**
 * Starts a node, and resolves when it is ready. The node runs until it is told to stop.
 * @throws ConfigError, CommandError
 */
export async function start(
  config: string | undefined,
  flags: Texts,
  anonymous: boolean,
  startNode: StartNode = startBrokerNode,
): Promise<void> {
  const read = (): Promise<NodeSettings> => readConfig(config, flags, process.env, anonymous);
  const settings = await read();
  const output = await logOutput(settings.log.pretty);
  const changesUser = hasOtherOwner(settings.data);
  const instance = await NodeInstance.open(settings, output, 'flags', () => becomeOwnerOf(settings.data));
  const { log, logs, reloader } = instance;
  if (changesUser) logChangeOfUser(instance, config);
  const shutdown = new Shutdown(instance);
  shutdown.watchProcess();
  if (process.env[endsWithStdin] !== undefined) shutdown.watchParent();
  let started: StartedNode;
  try {
    started = await instance.start(startNode, read);
  } catch (error) {
    if (shutdown.isStopping) return;
    await shutdown.undoStart();
    throw startFailure(error, settings);
  }
  if (shutdown.isStopping) return;
  const { node, admin } = started;
  node.onFailure((error) => shutdown.fail(error));
  node.onRoleChange((role, master) => log.info('role', { role, master }));
  reloadSignal.begin(() => void reloader.reload().then((outcome) => logs.audit.record(reloadEvent(outcome))));
  log.always('ready', readyFields(node, admin));
}

/** Root has read the files for this start, so without the warning only a later renewal would show the problem. */
function logChangeOfUser({ log, reloader, settings }: NodeInstance, config: string | undefined): void {
  log.info('started as root: running as the owner of the data directory', { uid: process.getuid!() });
  const certificates = reloader.certificates.flatMap(({ path, key }) => [path, key?.path]);
  const files = [config, ...certificates].filter((file) => file !== undefined);
  const problem = explainUnreadable(settings.data, files);
  if (problem !== null) log.warn(`reloads and renewals of certificates will fail, because ${problem}`);
}

function reloadEvent(outcome: ReloadOutcome): AuditEvent {
  const event = { action: 'reload', user: null, address: null, subject: null } as const;
  return outcome.done ? { ...event, result: 'done' } : { ...event, result: 'refused', reason: outcome.reason };
}

/** Fields of the `ready` line: all bound addresses (lists are separated by commas), and the node's current role. */
function readyFields(node: RunningNode, admin: Address | null): Record<string, string | null> {
  const { role, master } = node.status();
  const boundAddresses = (kind: ListenerKind): string | null => {
    const addresses = node.listeners.filter((listener) => listener.kind === kind);
    return addresses.length === 0 ? null : addresses.map((listener) => formatAddress(listener.bound)).join(',');
  };
  return {
    role,
    master,
    stomp: boundAddresses('stomp'),
    stomps: boundAddresses('stomps'),
    ws: boundAddresses('ws'),
    wss: boundAddresses('wss'),
    openwire: boundAddresses('openwire'),
    openwires: boundAddresses('openwires'),
    admin: admin === null ? null : formatAddress(admin),
    peers: node.peerAddress === null ? null : formatAddress(node.peerAddress),
  };
}
