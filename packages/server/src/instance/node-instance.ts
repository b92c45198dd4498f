import { createServer } from 'node:http';

import { AdminAuthenticator } from '@lockstep/admin';
import type { AdminAuthenticatorOptions, ProcessLimits } from '@lockstep/admin';
import { ConfigError, FileOverrides, readSecret, readStoredDocument } from '@lockstep/config';
import { finishSetAside } from '@lockstep/raft-log';
import type { NodeSettings, SettingsDocument } from '@lockstep/config';
import { exchangesByHost, formatAddress, isLoopback, limitCaches } from '@lockstep/kernel';
import type { Address, Disk } from '@lockstep/kernel';
import { DestinationPolicies, DurationCounts, nodeLimits } from '@lockstep/node';
import type { AlarmCheck, BrokerNodeOptions, RunningNode } from '@lockstep/node';
import {
  createHostLookups,
  EventLoopDelay,
  HttpsListener,
  httpTimeouts,
  KeepAlive,
  LinkDialler,
  NodeClock,
  NodeDisk,
  NodeNetwork,
  NodeRandom,
} from '@lockstep/platform';
import type { DataLock, HttpPort, HttpPortOptions } from '@lockstep/platform';
import { CommandError, exitCodes, programVersion } from '@lockstep/platform/program';
import type { AuditEvent, LogProgress, RefusedLogin } from '@lockstep/security';

import { programLog } from '../logging/program-log.ts';
import type { ProgramLog } from '../logging/program-log.ts';
import { claimDataDirectory, fitJournal } from './data-directory.ts';
import { createProcessReader } from './describe-process.ts';
import { findDamage, findWrongDate } from './certificate-alarms.ts';
import { CertificateWatch } from './certificate-watch.ts';
import { readCertificates } from './certificates.ts';
import type { Certificates } from './certificates.ts';
import { ClientTransports } from './client-transports.ts';
import { ConnectionSlots } from './connection-slots.ts';
import type { SettingNames } from './failures.ts';
import type { LogOutput } from './log-output.ts';
import { openLogs } from './logs.ts';
import type { OpenLogs } from './logs.ts';
import { hostNameOf, openAdmin, programDetails } from './open-admin.ts';
import type { AdminPortOptions } from './open-admin.ts';
import { lookupAlarms, processAlarms } from './process-alarms.ts';
import { Reloader } from './reload.ts';
import type { ReloadOptions } from './reload.ts';
import { unlistedMemberAlarms } from './unlisted-members.ts';
import { followPermissions } from './witness-permissions.ts';

/**
 * How long an empty node waits before it founds a new broker. If another site has taken over from this node, that
 * site's greeting must arrive first. This time suffices for it, with TLS on a line with a round trip of 200 ms.
 */
const foundingWaitMs = 1000;

export type StartNode = (options: BrokerNodeOptions) => Promise<RunningNode>;

interface InstanceResources {
  readonly secret: Uint8Array | null;
  readonly certificates: Certificates;
  readonly lock: DataLock;
}

/** A started node. */
export interface StartedNode {
  readonly settings: NodeSettings;
  readonly node: RunningNode;
  readonly admin: Address | null;
}

/**
 * One node with its data directory, log, sockets and admin port. Leaves signals and the process itself to the program
 * or the application that runs it.
 */
export class NodeInstance {
  readonly settings: NodeSettings;
  readonly logs: OpenLogs;
  readonly reloader: Reloader;
  readonly #resources: InstanceResources;
  readonly #clock: NodeClock;
  readonly #eventLoopDelay = new EventLoopDelay();
  readonly #certificateWatch: CertificateWatch;
  #node: RunningNode | null = null;
  #clientTransports: ClientTransports | null = null;
  #admin: HttpPort | null = null;
  #overrides: FileOverrides | null = null;

  private constructor(settings: NodeSettings, resources: InstanceResources, clock: NodeClock, logs: OpenLogs) {
    this.settings = settings;
    this.#resources = resources;
    this.#clock = clock;
    this.logs = logs;
    const { files, links, ofListeners } = resources.certificates;
    this.reloader = new Reloader(files, links, ofListeners);
    this.#certificateWatch = new CertificateWatch(clock, this.reloader);
  }

  /**
   * Reads certificates and secrets, locks the data directory and opens the log. Nothing listens yet.
   * `beforeLock` is called when the files have been read, and nothing has been written.
   * @throws CommandError
   */
  static async open(
    settings: NodeSettings,
    output: LogOutput,
    names: SettingNames = 'flags',
    beforeLock: () => void = () => {},
  ): Promise<NodeInstance> {
    const secret = readSecret(settings);
    const certificates = readCertificates(settings);
    beforeLock();
    const clock = new NodeClock();
    const { broker, node, data } = settings;
    const lock = await claimDataDirectory(data, { broker, node }, names, (text) => {
      programLog({ level: settings.log.level, broker, node, clock, output: output.stream }).warn(text);
      output.flush();
    });
    try {
      const logs = openLogs(settings, clock, output, (event) => instance.#node?.publishAdvisory(event));
      const instance: NodeInstance = new NodeInstance(settings, { secret, certificates, lock }, clock, logs);
      return instance;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  get log(): ProgramLog {
    return this.logs.log;
  }

  /** Steps that release everything, also after an incomplete start. They run one after another. */
  get closingSteps(): readonly (() => Promise<void>)[] {
    return [
      async () => this.#certificateWatch.stop(),
      async () => this.#node?.stop(),
      async () => this.#overrides?.close(),
      async () => this.#clientTransports?.threads?.stop(),
      async () => this.#admin?.close(),
      async () => this.#eventLoopDelay.stop(),
      () => this.#resources.lock.release(),
    ];
  }

  /** Releases everything and writes the rest of the log. Rejects with the first error, after all steps have run. */
  async close(): Promise<void> {
    const errors: Error[] = [];
    for (const step of this.closingSteps) await step().catch((error: Error) => errors.push(error));
    this.log.info('stopped');
    this.log.finish();
    this.logs.flush();
    this.logs.auditFile.open(null);
    if (errors[0] !== undefined) throw errors[0];
  }

  /**
   * Resolves when all ports are open. If it rejects, the caller runs `closingSteps`. `read` reads the configuration
   * again; by default it does not change.
   */
  async start(startNode: StartNode, read: ReloadOptions['read'] = async () => this.settings): Promise<StartedNode> {
    const { settings, log, reloader } = this;
    const { secret, certificates } = this.#resources;
    const [clock, random, version] = [this.#clock, new NodeRandom(), programVersion()];
    logStart(log, settings, version);
    limitCaches(nodeLimits(settings.limits).cacheBytesMax);
    const [keepAlive, lookups] = [new KeepAlive(settings.keepAliveMs), createHostLookups()];
    const links = new LinkDialler(certificates.links, keepAlive, lookups);
    const destinations = new DestinationPolicies(settings.destinations, settings.security.virtualHosts);
    const slots = ConnectionSlots.ofProcess(settings, log);
    const sockets = { keepAlive, slots: slots.clients };
    const stored = await this.#readStoredSettings();
    const atStart = withStored(settings, stored);
    const exchangeNames = exchangesByHost(atStart.exchanges);
    const clientTransports = new ClientTransports(atStart, certificates, sockets, log, clock);
    this.#clientTransports = clientTransports;
    const { security } = clientTransports;
    security.useLogProgress(() => progressOf(this.#node, stored !== null, settings.cluster.witness === true));
    security.onRefusedLogin((refused) => this.logs.audit.record(refusedLoginEvent(refused)));
    const peerKeepAlive = new KeepAlive(settings.keepAliveMs, { isOneMachinePerAddress: true });
    const peers = new NodeNetwork(peerKeepAlive, slots.peers, lookups);
    const https =
      settings.adminIsSecure && certificates.listeners !== null ? new HttpsListener(certificates.listeners) : null;
    const syncTimes = new DurationCounts();
    const createAdminServer = https?.create ?? ((answer) => createServer(httpTimeouts, answer));
    const gatePorts = { security, clock, random, log };
    await this.#openAdmin(
      { keepAlive, slots: slots.admin, createServer: createAdminServer },
      {
        gate: new AdminAuthenticator({ ...gateOptions(settings), ...this.#witnessOptions(), ...gatePorts }),
        security,
        policies: destinations,
        exchanges: (host) => (this.reloader.exchangeNames ?? exchangeNames).of(host),
        times: { sync: syncTimes, eventLoop: this.#eventLoopDelay },
        refused: () => slots.refused,
        limits: this.#processLimits(slots),
      },
    );
    const disk = this.#resources.lock.protect(new NodeDisk(settings.data, (tookMs) => syncTimes.add(tookMs)));
    const finders = await this.#createChecks(disk, clientTransports, slots);
    const adviseAlarmAfter = reloader.adviseAlarmAfter.bind(reloader, destinations);
    const node = await startNode({
      ...settings,
      journal: await fitJournal(settings.journal, disk, log),
      destinations,
      exchangeNames: (host) => (reloader.exchangeNames ?? exchangeNames).of(host),
      alarms: { finders, lookups: () => lookupAlarms(lookups), adviseAlarmAfter },
      audit: (event) => this.logs.audit.record(event),
      describeProcess: createProcessReader(settings, this.#admin?.port, clock),
      links: { settings: settings.links, dialOf: links.dialOf },
      version,
      clock,
      random,
      log,
      hostName: hostNameOf(settings),
      disk,
      network: peers,
      listeners: clientTransports.listeners,
      access: security,
      logSettings: { foundingWaitMs },
      cluster: { ...settings.cluster, secret, tls: certificates.peers },
    });
    this.#node = node;
    const reloaded = { clientTransports, https, peers, destinations, links, node, log };
    reloader.begin({ ...reloaded, settings, read, secret, auditFile: this.logs.auditFile });
    node.appliedSettings.follow(reloader);
    this.#certificateWatch.start();
    const admin = settings.admin && { host: settings.admin.host, port: this.#admin!.port };
    return { settings, node, admin };
  }

  /**
   * Returns the broker's settings that are stored in the data directory. The node's data may be waiting to be moved
   * into a subfolder, for example because a takeover has replaced this node. That move is finished first
   * (`finishSetAside`). The stored settings move with that data, so outdated settings are not used.
   */
  async #readStoredSettings(): Promise<ReturnType<typeof readStoredDocument>> {
    const { data } = this.settings;
    await finishSetAside(this.#resources.lock.protect(new NodeDisk(data)), this.log);
    return readStoredDocument(data);
  }

  #witnessOptions(): Pick<AdminAuthenticatorOptions, 'fetchPermissions'> {
    if (this.settings.cluster.witness !== true) return {};
    return { fetchPermissions: followPermissions(() => this.#node, this.reloader) };
  }

  async #createChecks(
    disk: Disk,
    transports: ClientTransports,
    slots: ConnectionSlots,
  ): Promise<readonly AlarmCheck[]> {
    const { security, threads } = transports;
    return [
      await this.#watchOverrides(disk),
      ...processAlarms(security, this.reloader, this.#clock, slots, this.#eventLoopDelay),
      ...(threads?.alarms() ?? []),
      () => security.external.findAlarms(),
      () => this.#certificateWatch.alarms,
      () => {
        const { cluster } = this.reloader.local ?? this.settings;
        return this.#node === null ? [] : unlistedMemberAlarms(cluster, this.#node.logStatus());
      },
    ];
  }

  async #watchOverrides(disk: Disk): Promise<AlarmCheck> {
    const overrides = new FileOverrides({
      disk,
      log: this.log,
      local: () => this.reloader.local ?? this.settings,
      revisions: () => (this.#node?.appliedSettings.isCaughtUp === true ? this.#node.appliedSettings.revisions : null),
    });
    await overrides.load();
    this.#overrides = overrides;
    return () => overrides.findAlarms();
  }

  #processLimits(slots: ConnectionSlots): ProcessLimits {
    return {
      connectionsMax: () => Math.min(this.settings.limits.connections, slots.clients.max),
      certificatesEndingWithin: (ms) =>
        this.reloader.certificates
          .filter((file) => (findDamage(file) ?? findWrongDate(file, this.#clock.wallMs() + ms)) !== null)
          .map(({ about }) => about),
    };
  }

  async #openAdmin(
    sockets: Pick<HttpPortOptions, 'keepAlive' | 'slots' | 'createServer'>,
    options: Pick<AdminPortOptions, 'gate' | 'security' | 'policies' | 'exchanges' | 'times' | 'refused' | 'limits'>,
  ): Promise<void> {
    const { settings, reloader, logs } = this;
    if (settings.admin === null) return;
    const port = { ...sockets, clock: this.#clock };
    this.#admin = await openAdmin({ ...settings, admin: settings.admin }, port, {
      ...options,
      subject: () => this.#node,
      reload: () => reloader.reload(),
      settings: { clock: this.#clock, local: () => reloader.local ?? settings },
      program: programDetails(() => reloader.settings ?? settings, logs.lastLines),
      audit: (event) => logs.audit.record(event),
    });
  }
}

/**
 * Adds the broker's settings from the data directory to the node's configuration. The admin port opens long before the
 * node has read its log, and needs the broker's users from the start.
 */
function withStored(settings: NodeSettings, stored: SettingsDocument | null): NodeSettings {
  try {
    return stored === null || settings.cluster.witness === true ? settings : settings.withDocument(stored);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const why = `the settings of the broker need a newer version of Lockstep: ${error.message}`;
    throw new CommandError(exitCodes.failed, why, error);
  }
}

/** `node` is null until it has started. */
export function progressOf(node: RunningNode | null, hasStored: boolean, isWitness: boolean): LogProgress {
  if (node === null) return { isWitness, contact: 'no-master', knowsSettings: hasStored };
  const { isKnown: knowsSettings, isCaughtUp } = node.appliedSettings;
  // Without a master, a paused node is like a restarted one: an operator may need it for a takeover.
  if (node.isBehind && !isWitness)
    return { isWitness, contact: node.logStatus().raft?.leader ? 'paused' : 'no-master', knowsSettings };
  if (isCaughtUp && !isWitness) return { isWitness, contact: 'caught-up', knowsSettings };
  if (node.logStatus().raft === null) return { isWitness, contact: 'no-broker', knowsSettings };
  if (node.status().master === null) return { isWitness, contact: 'no-master', knowsSettings };
  return { isWitness, contact: isWitness ? 'caught-up' : 'catching-up', knowsSettings };
}

function refusedLoginEvent({ login, remote, listener, reason }: RefusedLogin): AuditEvent {
  const address = remote.port === 0 ? remote.host : formatAddress(remote);
  return { action: 'login', user: login, address, subject: listener, result: 'refused', reason };
}

function gateOptions({
  broker,
  node,
  admin,
  adminIsOpen,
  adminIsForOperators,
}: NodeSettings): Pick<AdminAuthenticatorOptions, 'port' | 'cookie' | 'isForOperators'> {
  const isExposed = admin !== null && !isLoopback(admin.host);
  const cookie = `lockstep-session-${broker}-${node}-${admin?.port ?? 0}`;
  return {
    port: adminIsOpen ? 'anonymous-admin' : isExposed ? 'exposed-admin' : 'admin',
    cookie,
    isForOperators: adminIsForOperators,
  };
}

function logStart(log: ProgramLog, settings: NodeSettings, version: string): void {
  log.info('starting', {
    version,
    data: settings.data,
    members: settings.cluster.members.map(({ id }) => id).join(','),
  });
  for (const warning of settings.warnings) log.warn(warning);
  if (settings.journal.fsync !== 'always') {
    log.warn('journal.fsync is not `always`: a power failure can lose acknowledged messages', {
      fsync: settings.journal.fsync,
    });
  }
}
