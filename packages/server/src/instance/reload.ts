import { stillStarting } from '@lockstep/admin';
import type { ReloadOutcome } from '@lockstep/admin';
import {
  adviseAlarmAfter,
  ConfigError,
  documentKeys,
  findPrevailing,
  missingSecret,
  readSecret,
} from '@lockstep/config';
import type { ListenerSettings, NodeSettings, SettingsDocument } from '@lockstep/config';
import type { SettingsRevision } from '@lockstep/core';
import { exchangesByHost, formatAddress, isLoopback } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import type {
  DestinationPolicies,
  OperatorServices,
  ProposedSettings,
  SettingsCheck,
  SettingsFollower,
} from '@lockstep/node';
import type { ClientTls, HttpsListener, LinkDialler, LinkTrust, NodeNetwork } from '@lockstep/platform';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { findReleasedLinkUsers, hasLogins } from '@lockstep/security';
import type { SecuritySettings } from '@lockstep/security';
import { Lock } from '@rocicorp/lock';

import type { ProgramLog } from '../logging/program-log.ts';
import type { ClientTransports } from './client-transports.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import { sectionOf } from './certificate-watch.ts';
import {
  filesOf,
  listenerSection,
  readCertificates,
  readClusterTls,
  readLinkTrust,
  readLoginFile,
  readPem,
  readTrust,
  requireConnectable,
  requireIntact,
  requireUsable,
} from './certificates.ts';
import type { Certificates } from './certificates.ts';
import type { AuditFile } from './logs.ts';

export interface ReloadOptions {
  /** The settings with which the node was started. */
  readonly settings: NodeSettings;
  /** The members' secret, as it was read at the start. */
  readonly secret: Uint8Array | null;
  /** Reads the configuration as the start did. */
  readonly read: () => Promise<NodeSettings>;
  readonly clientTransports: Pick<ClientTransports, 'renewTls'> & {
    readonly security: Pick<ClientTransports['security'], 'reload' | 'preview'> & {
      readonly external: { forgetRefusals(): void };
    };
  };
  /** The HTTPS listener of the admin port; null: it uses HTTP. */
  readonly https: Pick<HttpsListener, 'replaceCertificate'> | null;
  /** Renews the certificates for connections between members. */
  readonly peers: Pick<NodeNetwork, 'renewTls'>;
  readonly destinations: Pick<DestinationPolicies, 'reload'>;
  readonly links: Pick<LinkDialler, 'renew'>;
  readonly node: {
    readonly services: {
      readonly links: Pick<OperatorServices['links'], 'reload'>;
      readonly clients: Pick<OperatorServices['clients'], 'forgetLogins'>;
    };
  };
  readonly log: ProgramLog;
  readonly auditFile: Pick<AuditFile, 'open' | 'reopen'>;
}

/**
 * Changes users, permissions, hosts, certificates, policies of destinations, exchanges, links and the log level of a
 * running node: when its file is reloaded, and for each revision of the broker's settings. An invalid file changes nothing.
 */
export class Reloader implements SettingsFollower {
  #options: ReloadOptions | null = null;
  readonly #lock = new Lock();
  #local: NodeSettings | null = null;
  #document: SettingsDocument | null = null;
  #settings: NodeSettings | null = null;
  #exchangeNames: ReturnType<typeof exchangesByHost> | null = null;
  #certificates: readonly CertificateFile[];
  #trust: LinkTrust;
  /**
   * The listeners with which the node was started, with the paths of their own certificates from the last reload; null
   * before the first reload.
   */
  #listeners: readonly ListenerSettings[] | null = null;
  #ownTls: ReadonlyMap<string, ClientTls>;
  #refusal: string | null = null;
  #gaps: readonly string[] = [];

  /** The arguments are the `files`, `links` and `ofListeners` of the `Certificates` that the start has read. */
  constructor(
    certificates: readonly CertificateFile[],
    trust: LinkTrust = new Map(),
    ownTls: ReadonlyMap<string, ClientTls> = new Map(),
  ) {
    this.#ownTls = ownTls;
    this.#certificates = certificates;
    this.#trust = trust;
  }

  /** The settings in force; null: those of the start. */
  get settings(): NodeSettings | null {
    return this.#settings;
  }

  /** The exchanges in force; null: those of the start. */
  get exchangeNames(): ReturnType<typeof exchangesByHost> | null {
    return this.#exchangeNames;
  }

  /** The node's own configuration as it was read last; null before `begin`. */
  get local(): NodeSettings | null {
    return this.#local;
  }

  /** The certificates that were read last. */
  get certificates(): readonly CertificateFile[] {
    return this.#certificates;
  }

  /** Why the last reload was refused; null: it was not, or there was none. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /** Why parts of the broker's settings are not in force at this node. */
  get gaps(): readonly string[] {
    return this.#gaps;
  }

  /** See `AlarmOptions.adviseAlarmAfter`. */
  adviseAlarmAfter(policies: DestinationPolicies, destination: string, alarmAfterMs: number): string {
    const isInFile = this.#local?.localKeys.includes('destinations') === true;
    return adviseAlarmAfter(policies, destination, alarmAfterMs, isInFile);
  }

  /** Enables reloads. Call it when the node runs. */
  begin(options: ReloadOptions): void {
    this.#options = options;
    this.#local = options.settings;
  }

  /**
   * Reloads run one at a time. An invalid configuration is an outcome; other errors reject, and later reloads still
   * run.
   */
  reload(): Promise<ReloadOutcome> {
    const options = this.#options;
    if (options === null) return Promise.resolve({ done: false, reason: stillStarting });
    return this.#lock.withLock(async () => {
      const outcome = await this.#reload(options);
      this.#refusal = outcome.done ? null : outcome.reason;
      return outcome;
    });
  }

  /** Reads the files of one section again, and nothing else. @throws CommandError, and then changes nothing */
  async renewCertificates(section: string, nowMs: number): Promise<void> {
    const options = this.#options!;
    const [files, use] = this.#readSection(options, section);
    const all = this.#certificates;
    const inForce = all.filter((file) => sectionOf(file) === section);
    requireUsable(files, inForce, nowMs);
    await requireConnectable(files, inForce);
    // A reload or a revision of the settings has replaced the certificates during the `await`. `CertificateWatch` tries
    // again if the files still differ from those in force.
    if (all !== this.#certificates) return;
    use();
    this.#certificates = [...this.#certificates.filter((file) => sectionOf(file) !== section), ...files];
    options.log.info('new connections use the renewed certificates', { key: section });
  }

  /** Returns the files of a section, and the function that puts them in force. @throws CommandError */
  #readSection(options: ReloadOptions, section: string): readonly [readonly CertificateFile[], () => void] {
    const { tls, clusterTls, links, loginFiles } = this.#settings ?? options.settings;
    if (section === 'tls') {
      const pem = readPem(section, tls!);
      return [filesOf(section, tls, pem), () => renewListeners(options, pem)];
    }
    const listeners = this.#listeners ?? options.settings.listeners;
    const own = listeners.find((_, index) => section === listenerSection(index))?.tls;
    if (own !== undefined) {
      const pem = readPem(section, own);
      return [filesOf(section, own, pem), () => this.#renewOwnTls(new Map(this.#ownTls).set(section, pem))];
    }
    if (section === 'cluster.tls') {
      const pem = readClusterTls({ ...options.settings, clusterTls })!;
      return [filesOf(section, clusterTls, pem), () => options.peers.renewTls(pem)];
    }
    const link = links.find((_, i) => section === `links.${i}.tls`);
    // The section is `ldap` or `oidc`. Nothing has to be put in force, because each connection to a directory or an
    // issuer reads the file of authorities again.
    if (link === undefined)
      return [loginFiles.filter(({ key }) => key === `${section}.ca`).flatMap(readLoginFile), () => {}];
    const trust = readTrust(section, link);
    const use = (): void => options.links.renew((this.#trust = new Map(this.#trust).set(link.name, trust)));
    return [filesOf(section, link.tls, trust), use];
  }

  #renewOwnTls(ownTls: ReadonlyMap<string, ClientTls>): void {
    if (ownTls.size === 0 && this.#ownTls.size === 0) return;
    this.#ownTls = ownTls;
    this.#options!.clientTransports.renewTls({ ownTls });
  }

  /**
   * Puts a revision of the broker's settings in force. It is committed and cannot be refused, so the node uses as much
   * of it as it can.
   */
  putInForce({ revision, document, author }: SettingsRevision): void {
    const options = this.#options!;
    this.#document = JSON.parse(document) as SettingsDocument;
    try {
      this.#take(options, this.#combine(this.#local!));
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      // The revision is invalid here, so a node of a later version must have accepted it. This node falls back to its
      // local users and not to the previous revision, whose users may have lost their rights since.
      const { users, permissions, hosts } = this.#local!.security;
      options.clientTransports.security.reload({ users, permissions, hosts, isUnusable: true });
      this.#gaps = [`revision ${revision} is not valid for this version: ${error.message}`];
      return options.log.error("the broker's settings are not in force", { why: this.#gaps[0]! });
    }
    options.log.info("the broker's settings are in force", { revision, author: author === '' ? null : author });
  }

  check(text: string): SettingsCheck {
    const { settings } = this.#options!;
    const local = this.#local!;
    const document = JSON.parse(text) as SettingsDocument;
    const answer = (problems: readonly string[]): SettingsCheck => ({
      node: settings.node,
      problems,
      localKeys: local.localKeys,
      hasLocalLogins: hasLogins(local.security),
      prevailingUsers: findPrevailing(local, document).users,
    });
    try {
      const fresh = local.withDocument(document);
      if (fresh.unprotected.length === 0) requireLogins(settings, fresh);
      readLinkTrust(fresh.links);
      fresh.loginFiles.forEach(readLoginFile);
      const released = findReleasedLinkUsers((this.#settings ?? settings).security, fresh.security).map(
        (user) =>
          `${user} would have no virtual host left, and its links would get all destinations of the default host: remove \`link\` from it in the node's file, and reload the node`,
      );
      return answer([...released, ...fresh.unprotected, ...fresh.missingSecrets]);
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof CommandError)) throw error;
      return answer([error.message]);
    }
  }

  propose(text: string): ProposedSettings | null {
    try {
      const { security, destinations, links } = this.#local!.withDocument(JSON.parse(text) as SettingsDocument);
      const inForce = this.#options!.clientTransports.security;
      return { destinations, links, access: (directory) => inForce.preview(security, directory) };
    } catch (error) {
      if (error instanceof ConfigError) return null;
      throw error;
    }
  }

  /** @throws ConfigError */
  #combine(local: NodeSettings): NodeSettings {
    return this.#document === null ? local : local.withDocument(this.#document);
  }

  /** Puts the keys in force that the broker's settings can have. A link whose files can't be read stays closed. */
  #take({ clientTransports, destinations, links, node, log }: ReloadOptions, fresh: NodeSettings): void {
    const gaps = [...fresh.missingSecrets];
    const trust = new Map(
      fresh.links.flatMap((link) => {
        // A link whose secret this node lacks stays closed. The other broker, or its directory, would count the
        // placeholder as a wrong passcode.
        if (link.passcode === missingSecret) return [];
        try {
          return [...readLinkTrust([link])];
        } catch (error) {
          if (!(error instanceof CommandError)) throw error;
          gaps.push(`link ${link.name}: ${error.message.replace(/^links\.0\./, '')}`);
          return [];
        }
      }),
    );
    const ofLogins = fresh.loginFiles.flatMap((file) => {
      try {
        return readLoginFile(file);
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
        gaps.push(error.message);
        return [];
      }
    });
    // The policies are reloaded before the permissions. `security.reload` checks all sessions at once, and some of its
    // decisions depend on the policies.
    destinations.reload(fresh.destinations, fresh.security.virtualHosts);
    clientTransports.security.reload(fresh.security);
    this.#exchangeNames = exchangesByHost(fresh.exchanges);
    links.renew((this.#trust = trust));
    node.services.links.reload(fresh.links.filter(({ name }) => trust.has(name)));
    [this.#settings, this.#gaps] = [fresh, gaps];
    const ofLinks = fresh.links.flatMap((link, i) => filesOf(`links.${i}.tls`, link.tls, trust.get(link.name) ?? null));
    const ofNode = this.#certificates.filter(({ about }) => !documentKeys.includes(about.split('.')[0]!));
    this.#certificates = [...ofNode, ...ofLinks, ...ofLogins];
    const ignored = fresh.localKeys.filter((key) => key !== 'users' && Object.hasOwn(this.#document ?? {}, key));
    if (ignored.length > 0)
      log.warn("the broker's settings replace keys of this node's file: delete them there", {
        keys: ignored.join(', '),
      });
  }

  /**
   * Reads and checks the certificates for a reload. Even an unexpected error only refuses the reload, because the files
   * in force still work.
   * @throws CommandError
   */
  async #readOwnCertificates(settings: NodeSettings): Promise<Certificates> {
    try {
      const certificates = readCertificates({ ...settings, links: [], loginFiles: [] });
      requireIntact(certificates);
      await requireConnectable(certificates.files, this.#certificates);
      return certificates;
    } catch (error) {
      if (error instanceof CommandError) throw error;
      throw new CommandError(exitCodes.usage, `the certificates cannot be used: ${(error as Error).message}`);
    }
  }

  async #reload(options: ReloadOptions): Promise<ReloadOutcome> {
    const { settings, read, clientTransports, peers, log, auditFile } = options;
    // The audit file is reopened even if the configuration is invalid, because log rotation may have moved the old
    // file.
    auditFile.reopen();
    let fresh: NodeSettings;
    try {
      const local = await read();
      const { broker, node } = settings;
      const running = withFreshCertificates(this.#listeners ?? settings.listeners, local.listeners);
      // The node's own certificates are read first. The later steps then need no `await`, so no revision of the
      // settings can arrive between them.
      const certificates = await this.#readOwnCertificates({ ...local, broker, node, listeners: running });
      fresh = this.#combine(local);
      if (fresh.unprotected.length === 0) requireLogins(settings, fresh);
      else if ((this.#settings ?? settings).unprotected.length === 0)
        throw new CommandError(exitCodes.usage, fresh.unprotected.join('\n'));
      // All steps that can fail come before the first change.
      requireIntact(readCertificates({ ...fresh, tls: null, clusterTls: null }));
      auditFile.open(fresh.log.auditFile);
      log.setLevel(fresh.log.level);
      const { listeners, peers: ofPeers } = certificates;
      if (listeners !== null) renewListeners(options, listeners);
      this.#listeners = running;
      this.#renewOwnTls(certificates.ofListeners);
      if (ofPeers !== null) peers.renewTls(ofPeers);
      [this.#local, this.#certificates] = [local, certificates.files];
      warnIfOpened(log, (this.#settings ?? settings).security, fresh.security);
      this.#take(options, fresh);
      clientTransports.security.external.forgetRefusals();
      void options.node.services.clients.forgetLogins(null);
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof CommandError)) throw error;
      log.error('the configuration was not reloaded: the node keeps its current settings', { why: error.message });
      return { done: false, reason: `nothing has changed: ${error.message}` };
    }
    return reportReload(options, fresh);
  }
}

function renewListeners({ clientTransports, https }: ReloadOptions, tls: ClientTls): void {
  clientTransports.renewTls({ tls });
  https?.replaceCertificate(tls);
}

/**
 * The listeners change only at a start, but their certificates change with a reload. The file may have another order by
 * then, so a running listener takes the certificate of the entry with its kind and address. If the file has no such
 * entry, the listener keeps its certificate.
 */
function withFreshCertificates(
  running: readonly ListenerSettings[],
  fresh: readonly ListenerSettings[],
): readonly ListenerSettings[] {
  const keyOf = ({ kind, listen }: ListenerSettings): string => `${kind} ${formatAddress(listen)}`;
  const unmatched = [...fresh];
  return running.map((listener) => {
    // Several entries can have port 0, so each is used once.
    const at = unmatched.findIndex((entry) => keyOf(entry) === keyOf(listener));
    return at === -1 ? listener : unmatched.splice(at, 1)[0]!;
  });
}

function warnIfOpened(log: ProgramLog, before: SecuritySettings, after: SecuritySettings): void {
  if (hasLogins(before) && !hasLogins(after))
    log.warn('the reload has removed the last user: anybody can do everything');
  else if (before.permissions !== null && after.permissions === null)
    log.warn('the reload has removed all permissions: every user can do everything');
  for (const user of findReleasedLinkUsers(before, after))
    log.warn('the user of a link has no virtual host left: its links can use the default host', { user });
}

function reportReload(options: ReloadOptions, fresh: NodeSettings): ReloadOutcome {
  const { settings, log } = options;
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
  listeners: ({ listeners }) => listeners.map(({ tls: _reloaded, ...listener }) => listener),
  admin: ({ admin }) => admin,
  'admin.anonymous': ({ adminIsOpen }) => adminIsOpen,
  'admin.operatorsOnly': ({ adminIsForOperators }) => adminIsForOperators,
  'admin.tls': ({ adminIsSecure }) => adminIsSecure,
  'admin.trustedProxies': ({ adminProxies }) => adminProxies,
  'admin.hosts': ({ adminHosts }) => adminHosts,
  cluster: ({ cluster }) => cluster,
  'cluster.tls': ({ clusterTls }) => clusterTls === null,
  slaveClients: ({ slaveClients }) => slaveClients,
  clientThreads: ({ clientThreads }) => clientThreads,
  keepAlive: ({ keepAliveMs }) => keepAliveMs,
  journal: ({ journal }) => journal,
  limits: ({ limits }) => limits,
  duplicates: ({ duplicates }) => duplicates,
  'log.pretty': ({ log }) => log.pretty,
};

/**
 * Refuses settings without users if the running node has a port beyond loopback that requires a login. The file may
 * have removed that port, but listeners change only at the next start, so the port would be open to anybody until then.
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
