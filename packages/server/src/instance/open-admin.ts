import type { Server } from 'node:http';
import { Session } from 'node:inspector/promises';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';

import { answerHealthCheck, consoleFiles } from '@lockstep/admin';
import type { AdminHosts, ProgramDetails } from '@lockstep/admin';
import type { AdminOptions, adminServer } from '@lockstep/admin/server';
import { withoutSecrets } from '@lockstep/config';
import type { NodeSettings } from '@lockstep/config';
import { formatAddress, isLoopback } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import { HttpPort, toNetworkError } from '@lockstep/platform';
import type { HttpApplication, HttpPortOptions } from '@lockstep/platform';

import type { RecentLogLines } from '../logging/program-log.ts';

export type AdminPortOptions = Omit<AdminOptions, 'page' | 'trustedProxies' | 'hosts' | 'serverFactory'>;

export type AdminServerImport = () => Promise<{ readonly adminServer: typeof adminServer }>;

interface AdminSockets extends Omit<HttpPortOptions, 'load' | 'answerAlone'> {
  readonly importServer?: AdminServerImport | undefined;
}

/**
 * Opens the admin port. The first request that is no health check loads the server behind it, which takes much of
 * an idle node's memory.
 * @throws NetworkError
 */
export async function openAdmin(
  settings: NodeSettings & { readonly admin: Address },
  { importServer = () => import('@lockstep/admin/server'), ...sockets }: AdminSockets,
  options: AdminPortOptions,
): Promise<HttpPort> {
  const hosts = hostsOf(settings);
  const answerAlone: HttpPortOptions['answerAlone'] = (request, response) =>
    answerHealthCheck(request, response, options.subject(), hosts);
  const load = async (port: Server): Promise<HttpApplication> => {
    const loaded = await importServer();
    // Clients are served between the steps.
    await nextTurn();
    const server = loaded.adminServer({
      ...options,
      page: consoleFiles(),
      trustedProxies: settings.adminProxies,
      hosts,
      serverFactory: () => port,
    });
    await nextTurn();
    await server.ready();
    return { answer: server.routing, close: () => server.close() };
  };
  try {
    return await HttpPort.open(settings.admin, { ...sockets, answerAlone, load });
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
