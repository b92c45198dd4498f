import { formatAddress, isLoopback } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import { Lock } from '@rocicorp/lock';

import type { ReloadOutcome } from '../admin/reload-route.ts';
import { stillStarting } from '../admin/require-node.ts';
import { ConfigError } from '../config/config-error.ts';
import type { NodeSettings } from '../config/load-config.ts';
import type { ProgramLog } from '../logging/program-log.ts';
import type { ClientTransports } from './client-transports.ts';
import type { DestinationPolicies, RunningNode } from '@lockstep/node';
import type { HttpsListener } from '../ports/https-listener.ts';
import { hasLogins } from '../security/security-settings.ts';
import type { AuditFile } from './audit-file.ts';
import type { NodeNetwork } from '../ports/node-network.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import { readCertificates, requireIntact } from './certificates.ts';
import type { Certificates } from './certificates.ts';
import { CommandError, exitCodes } from './exit-codes.ts';
import type { LinkDialler } from './link-dialler.ts';
import { readSecret } from './read-config.ts';
import { reloadSignal } from './reload-signal.ts';

export interface ReloadOptions {
  /** The settings with which the node was started. */
  readonly settings: NodeSettings;
  /** The members' secret, as it was read at the start. */
  readonly secret: Uint8Array | null;
  /** Reads the configuration as the start did. */
  readonly read: () => Promise<NodeSettings>;
  readonly clientTransports: Pick<ClientTransports, 'reload'>;
  /** The HTTPS listener of the admin port; null: it uses HTTP. */
  readonly https: Pick<HttpsListener, 'replaceCertificate'> | null;
  /** Renews the certificates for connections between members. */
  readonly peers: Pick<NodeNetwork, 'renewTls'>;
  readonly destinations: Pick<DestinationPolicies, 'reload'>;
  readonly links: Pick<LinkDialler, 'renew'>;
  readonly node: { readonly links: Pick<RunningNode['links'], 'reload'> };
  readonly log: ProgramLog;
  readonly auditFile: Pick<AuditFile, 'open' | 'reopen'>;
  /** Called with the outcome of a reload by signal, which has no other caller to report it to. */
  readonly signalled: (outcome: ReloadOutcome) => void;
}

/**
 * Reloads users, permissions, hosts, certificates, policies of destinations, links and the log level of a running node,
 * on SIGHUP or on request. An invalid configuration changes nothing.
 */
export class Reloader {
  #options: ReloadOptions | null = null;
  readonly #lock = new Lock();
  #settings: NodeSettings | null = null;
  #certificates: readonly CertificateFile[];
  #refusal: string | null = null;

  /** `certificates`: those read at the start. */
  constructor(certificates: readonly CertificateFile[]) {
    this.#certificates = certificates;
  }

  /** The settings of the last reload; null: there was none. */
  get settings(): NodeSettings | null {
    return this.#settings;
  }

  /** The certificates that were read last. */
  get certificates(): readonly CertificateFile[] {
    return this.#certificates;
  }

  /** Why the last reload was refused; null: it was not, or there was none. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /** Enables reloads. Call it when the node runs. */
  begin(options: ReloadOptions): void {
    this.#options = options;
    reloadSignal.begin(() => void this.reload().then(options.signalled));
  }

  /**
   * Reloads run one at a time. An invalid configuration is an outcome; other errors reject, and later reloads still
   * run.
   */
  reload(): Promise<ReloadOutcome> {
    const options = this.#options;
    if (options === null) return Promise.resolve({ done: false, reason: stillStarting });
    return this.#lock.withLock(async () => {
      const outcome = await reload(options, (fresh, { files }) => {
        this.#settings = fresh;
        this.#certificates = files;
      });
      this.#refusal = outcome.done ? null : outcome.reason;
      return outcome;
    });
  }
}

async function reload(
  options: ReloadOptions,
  taken: (fresh: NodeSettings, certificates: Certificates) => void,
): Promise<ReloadOutcome> {
  const { settings, read, clientTransports, https, peers, destinations, links, node, log, auditFile } = options;
  // Also if the configuration is invalid, because log rotation may have moved the old file.
  auditFile.reopen();
  let fresh: NodeSettings;
  let certificates: Certificates;
  try {
    fresh = await read();
    requireLogins(settings, fresh);
    // All steps that can fail come before the first change.
    const { broker, node: name } = settings;
    certificates = readCertificates({ ...fresh, broker, node: name });
    requireIntact(certificates);
    auditFile.open(fresh.log.auditFile);
    log.setLevel(fresh.log.level);
    const { listeners, peers: ofPeers } = certificates;
    clientTransports.reload(fresh.security, listeners);
    if (listeners !== null) https?.replaceCertificate(listeners);
    if (ofPeers !== null) peers.renewTls(ofPeers);
    destinations.reload(fresh.destinations);
    links.renew(certificates.links);
    node.links.reload(fresh.links);
  } catch (error) {
    if (!(error instanceof ConfigError || error instanceof CommandError)) throw error;
    log.error('the configuration was not reloaded: the node keeps its current settings', { why: error.message });
    return { done: false, reason: `nothing has changed: ${error.message}` };
  }
  taken(fresh, certificates);
  for (const warning of fresh.warnings) log.warn(warning);
  const { users, permissions } = fresh.security;
  log.info('reloaded users, permissions, certificates, destinations, links and log level', {
    users: users.length,
    permissions: permissions?.length ?? 0,
    destinations: fresh.destinations.length,
    links: fresh.links.length,
  });
  const waiting = Object.entries(restartKeys).flatMap(([key, valueOf]) =>
    JSON.stringify(valueOf(fresh)) === JSON.stringify(valueOf(settings)) ? [] : [key],
  );
  if (!hasSecret(fresh, options.secret)) waiting.push(fresh.secret === null ? 'cluster.secretFile' : 'cluster.secret');
  waiting.sort();
  if (waiting.length > 0) log.warn('some changed keys take effect only after a restart', { keys: waiting.join(', ') });
  return { done: true, atNextStart: waiting };
}

/** True if the next start would use this secret. If the file cannot be read, the next start fails. */
function hasSecret(settings: NodeSettings, secret: Uint8Array | null): boolean {
  try {
    return Buffer.from(readSecret(settings) ?? []).equals(secret ?? new Uint8Array());
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
}

/** Keys of the configuration that take effect only at a start, with their values; for the members' secret, see `hasSecret`. */
const restartKeys: Readonly<Record<string, (settings: NodeSettings) => unknown>> = {
  broker: ({ broker }) => broker,
  node: ({ node }) => node,
  data: ({ data }) => data,
  listeners: ({ listeners }) => listeners,
  admin: ({ admin }) => admin,
  'admin.anonymous': ({ adminIsOpen }) => adminIsOpen,
  'admin.tls': ({ adminIsSecure }) => adminIsSecure,
  'admin.trustedProxies': ({ adminProxies }) => adminProxies,
  'admin.hosts': ({ adminHosts }) => adminHosts,
  cluster: ({ cluster }) => cluster,
  'cluster.tls': ({ clusterTls }) => clusterTls === null,
  slaveClients: ({ slaveClients }) => slaveClients,
  keepAlive: ({ keepAliveMs }) => keepAliveMs,
  journal: ({ journal }) => journal,
  limits: ({ limits }) => limits,
  duplicates: ({ duplicates }) => duplicates,
  'log.pretty': ({ log }) => log.pretty,
};

/**
 * The listeners change only at the next start. Until then, a port beyond loopback that requires a login must keep it.
 * @throws CommandError with exit code 2
 */
function requireLogins(settings: NodeSettings, fresh: NodeSettings): void {
  if (hasLogins(fresh.security)) return;
  const closed = portsOf(settings).find(
    (port) =>
      !port.isAnonymous &&
      !isLoopback(port.address.host) &&
      !portsOf(fresh).some(
        (other) => other.isAnonymous && formatAddress(other.address) === formatAddress(port.address),
      ),
  );
  if (closed === undefined) return;
  const why = `without users, anybody could use ${formatAddress(closed.address)}, which stays open until the next start: restart the node instead`;
  throw new CommandError(exitCodes.usage, `users: ${why}`);
}

function portsOf({ listeners, admin, adminIsOpen }: NodeSettings): readonly {
  readonly address: Address;
  readonly isAnonymous: boolean;
}[] {
  const ports = listeners.map(({ listen, anonymous }) => ({ address: listen, isAnonymous: anonymous }));
  return admin === null ? ports : [...ports, { address: admin, isAnonymous: adminIsOpen }];
}
