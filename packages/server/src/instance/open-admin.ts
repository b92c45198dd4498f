import type { Server } from 'node:http';
import { Session } from 'node:inspector/promises';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';

import { consoleFiles } from '@lockstep/admin';
import type { AdminHosts, ProgramDetails } from '@lockstep/admin';
import type { AdminOptions } from '@lockstep/admin/server';
import { withoutSecrets } from '@lockstep/config';
import type { NodeSettings } from '@lockstep/config';
import { formatAddress, isLoopback } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import { HttpPort, toNetworkError } from '@lockstep/platform';
import type { HttpApplication, HttpPortOptions } from '@lockstep/platform';

import type { RecentLogLines } from '../logging/program-log.ts';

export type AdminPortOptions = Omit<AdminOptions, 'page' | 'trustedProxies' | 'hosts' | 'serverFactory'>;

type AdminSockets = Omit<HttpPortOptions, 'createApplication'>;

/**
 * Loads the admin server, and opens its port. Call it before the node takes part in its cluster: loading blocks the
 * process for so long that slaves could elect another master.
 * @throws NetworkError
 */
export async function openAdmin(
  settings: NodeSettings & { readonly admin: Address },
  sockets: AdminSockets,
  options: AdminPortOptions,
): Promise<HttpPort> {
  // Loaded on demand, so that a node without an admin port saves the memory of this code.
  const { adminServer } = await import('@lockstep/admin/server');
  const createApplication = async (port: Server): Promise<HttpApplication> => {
    const server = adminServer({
      ...options,
      page: consoleFiles(),
      trustedProxies: settings.adminProxies,
      hosts: hostsOf(settings),
      serverFactory: () => port,
    });
    await server.ready();
    return { answer: server.routing, close: () => server.close() };
  };
  try {
    return await HttpPort.open(settings.admin, { ...sockets, createApplication });
  } catch (error) {
    throw toNetworkError(error as Error, `listen ${formatAddress(settings.admin)}`);
  }
}

/** Host names of this node, from its configuration and from the machine. */
function hostsOf(settings: NodeSettings & { readonly admin: Address }): AdminHosts {
  const { admin, adminHosts, listeners } = settings;
  const advertised = listeners.flatMap(({ advertise }) => (advertise === null ? [] : [advertise.host]));
  const names = [hostNameOf(settings), hostname(), admin.host, ...advertised, ...(adminHosts ?? [])];
  return { names, isComplete: adminHosts !== null };
}

/**
 * Returns the host name of this node for clients: the name that the members use, because certificates contain such
 * names, or else the name of the machine.
 */
export function hostNameOf({ node, cluster }: Pick<NodeSettings, 'node' | 'cluster'>): string {
  const host = cluster.members.find(({ id }) => id === node)?.address.host ?? '';
  return host === '' || isIP(host) !== 0 || isLoopback(host) ? hostname() : host;
}

/** Diagnostic data of the process. `settings` returns the settings that were loaded last. */
export function programDetails(settings: () => NodeSettings, lines: RecentLogLines): ProgramDetails {
  return {
    configuration: () => withoutSecrets(settings()),
    log: () => lines.text,
    process: processDetails,
    profile: cpuProfile,
  };
}

function processDetails(): object {
  const { version, versions, platform, arch, pid } = process;
  return {
    version,
    versions,
    platform,
    arch,
    pid,
    flags: process.execArgv,
    uptimeSeconds: process.uptime(),
    memory: process.memoryUsage(),
    resources: process.resourceUsage(),
  };
}

/**
 * Records a CPU profile of this process in the format of browser developer tools (`.cpuprofile`). Only one can run at a
 * time.
 */
async function cpuProfile(durationMs: number): Promise<object> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    await pause(durationMs);
    return (await session.post('Profiler.stop')).profile;
  } finally {
    session.disconnect();
  }
}
