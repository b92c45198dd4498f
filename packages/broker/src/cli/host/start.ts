import { formatAddress } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import { BrokerNode } from '@lockstep/node';
import type { ListenerKind, RunningNode, BrokerNodeOptions } from '@lockstep/node';

import type { ReloadOutcome } from '../../admin/routes/process.ts';
import { endsWithStdin } from '../../cluster/node-process.ts';
import type { Texts } from '../../config/sources.ts';
import type { AuditEvent } from '../../logging/audit-trail.ts';
import type { ProgramLog } from '../../logging/program-log.ts';
import { enlargeHeapSteps } from '../../ports/heap-growth.ts';
import { startFailure } from './failures.ts';
import { logOutput } from './log-output.ts';
import { NodeHost } from './node-host.ts';
import type { HostedNode } from './node-host.ts';
import { readConfig } from '../read-config.ts';
import { reloadSignal } from '../reload-signal.ts';
import { Shutdown } from './shutdown.ts';

export interface StartInputs {
  readonly config: string | undefined;
  readonly flags: Texts;
  readonly anonymous: boolean;
  readonly environment: Texts;
  readonly startNode: StartNode;
}

/**
 * Starts a node, and resolves when it is ready. The node runs until it is told to stop.
 * @throws ConfigError, CommandError
 */
export async function start(inputs: StartInputs): Promise<void> {
  const { config, flags, environment, anonymous } = inputs;
  const settings = await readConfig(config, flags, environment, anonymous);
  const host = await NodeHost.open(settings, await logOutput(settings.log.pretty));
  const { log, logs, reloader } = host;
  const shutdown = new Shutdown({ log, data: settings.data, flush: logs.flush, steps: () => host.closingSteps });
  watchForEnd(shutdown, environment);
  let hosted: HostedNode;
  try {
    hosted = await host.start(inputs.startNode, () => readConfig(config, flags, environment, anonymous));
  } catch (error) {
    if (shutdown.isStopping) return;
    await shutdown.undoStart();
    throw startFailure(error, settings);
  }
  if (shutdown.isStopping) return;
  const { node, admin } = hosted;
  watchNode(node, log, shutdown);
  reloadSignal.begin(() => void reloader.reload().then((outcome) => logs.audit.record(reloadEvent(outcome))));
  log.always('ready', readyFields(node, admin));
}

function watchForEnd(shutdown: Shutdown, environment: StartInputs['environment']): void {
  shutdown.watchProcess();
  if (environment[endsWithStdin] !== undefined) shutdown.watchParent();
}

function reloadEvent(outcome: ReloadOutcome): AuditEvent {
  const event = { action: 'reload', user: null, address: null, subject: null } as const;
  return outcome.done ? { ...event, result: 'done' } : { ...event, result: 'refused', reason: outcome.reason };
}

function watchNode(node: RunningNode, log: ProgramLog, shutdown: Shutdown): void {
  node.onFailure((error) => shutdown.fail(error));
  node.onRoleChange((role, master) => log.info('role', { role, master }));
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
    admin: admin === null ? null : formatAddress(admin),
    peers: node.peerAddress === null ? null : formatAddress(node.peerAddress),
  };
}

export type StartNode = (options: BrokerNodeOptions) => Promise<RunningNode>;

/** A separate module that is loaded on demand: no other command needs the broker. */
export const startNode: StartNode = async (options) => {
  enlargeHeapSteps();
  return BrokerNode.start(options);
};
