import type { NodeLinking } from '../links/links-of.ts';
import { nodeLimits } from '../limits/node-limits.ts';
import type { NodeParts } from '../assembly/node-parts.ts';
import type { OperatorServices } from '../assembly/running-node.ts';
import { mergeTopicDrops } from '../watch/topic-drops.ts';
import { BackupService } from './backup-service.ts';
import { ClockService } from './clock-service.ts';
import { ClientService } from './client-service.ts';
import type { ClientServicePorts } from './client-service.ts';
import { ComparisonService } from './comparison-service.ts';
import { EffectService } from './effect-service.ts';
import { HostRemovals } from './host-removals.ts';
import { ImportService } from './import-service.ts';
import { ManagementService } from './management-service.ts';
import { ScheduleService } from './schedule-service.ts';
import { Pager } from './paging.ts';
import { QueueService } from './queue-service.ts';
import type { QueueWork } from './queue-work.ts';
import { SettingsService } from './settings-service.ts';
import { StatisticsService } from './statistics-service.ts';
import { BranchService } from './branch-service.ts';

/** Services for operators, available on every node. `work` must be notified when entries are applied. */
export interface AdminServices {
  readonly queueAdmin: QueueService;
  readonly work: QueueWork;
  readonly clients: ClientService;
  readonly backups: BackupService;
  readonly clocks: ClockService;
  readonly schedules: ScheduleService;
  readonly branches: BranchService;
  readonly effects: EffectService;
  readonly hostRemovals: HostRemovals;
  readonly imports: ImportService;
  readonly comparisons: ComparisonService;
  readonly settings: SettingsService;
  readonly statistics: StatisticsService;
  readonly management: ManagementService;
  readonly topicDrops: OperatorServices['topicDrops'];
  /** Called after the log has been closed, so no new requests arrive. */
  close(): void;
}

function clientPortsOf({ options, broker, runner }: NodeParts) {
  return {
    connections: () => runner.sessions.connections(),
    endedProducers: () => runner.sessions.endedProducers(),
    subscriptions: () => broker.edge.eachSubscription(null),
    collectedTopics: () => broker.status.collectedTopics(),
    topicRates: () => runner.traffic.topicRates,
    close: (session) => runner.sessions.close(session),
    forgetLogins: (user) => options.access?.external?.forgetLogins(user),
  } satisfies Partial<ClientServicePorts>;
}

/** Creates the services of a node. */
export function createAdminServices(parts: NodeParts, linking: NodeLinking): AdminServices {
  const { options, log, broker, requests, runner, appliedSettings: applied } = parts;
  const { node, clock } = options;
  const pager = new Pager(clock);
  const { work, hasHost } = parts;
  const common = {
    node,
    clock,
    broker,
    records: log,
    requests,
    pager,
    work,
    replica: broker.replica,
    members: () => log.status.members,
    isMaster: () => broker.isMaster,
    disk: () => log.disk.usage,
    wake: () => runner.wake(),
    hasHost,
  };
  const clients = new ClientService({ ...common, ...clientPortsOf(parts) });
  const backups = new BackupService({
    ...common,
    id: options.broker,
    version: options.version,
    isWitness: options.cluster.witness === true,
  });
  const storeBytesMax = options.journal.hardLimitBytes ?? Infinity;
  const queueAdmin = new QueueService(common);
  const schedules = new ScheduleService(common);
  const ofHosts = { ...common, ...linking, log: options.log };
  const hostRemovals = new HostRemovals({ ...ofHosts, queueAdmin, schedules, clients });
  const effects = new EffectService(parts, linking);
  const settings = new SettingsService({
    ...common,
    applied,
    countMessages: (host) => hostRemovals.countMessages(host),
    forecastLosses: (document) => effects.forecastLosses(document),
  });
  const { imports, comparisons } = createImportServices(parts, linking, hasHost, settings);
  const management = createManagement(parts, queueAdmin, clients);
  return {
    work,
    clients,
    backups,
    imports,
    comparisons,
    queueAdmin,
    statistics: new StatisticsService({ ...common, queues: queueAdmin, clients, storeBytesMax }),
    branches: new BranchService(common),
    management,
    clocks: new ClockService(common),
    effects,
    hostRemovals,
    schedules,
    settings,
    topicDrops: serveTopicDrops(parts),
    close() {
      for (const part of [pager, management, backups, imports]) part.close();
    },
  };
}

function serveTopicDrops({ requests, topicDrops }: NodeParts): OperatorServices['topicDrops'] {
  requests.topicDrops.serve(() => topicDrops.list());
  return {
    local: topicDrops,
    async list() {
      const { items, missing } = await requests.topicDrops.collect();
      return { items: mergeTopicDrops(items), missing };
    },
  };
}

function createImportServices(
  { options, log, broker, requests }: NodeParts,
  { nodeLinks }: NodeLinking,
  hasHost: (host: string) => boolean,
  settings: SettingsService,
): Pick<AdminServices, 'imports' | 'comparisons'> {
  const imports = new ImportService({
    openLinks: () => nodeLinks.open(),
    clock: options.clock,
    broker,
    records: log,
    requests,
    limits: {
      commandBytesMax: nodeLimits(options.limits).broker.commandBytesMax,
      storeBytesMax: options.journal.hardLimitBytes ?? Infinity,
      indexBytesMax: options.limits.indexBytes,
      heapBytesMax: nodeLimits(options.limits).broker.heapBytesMax,
    },
    hasHost,
    takeAnnouncedHosts: () => settings.takeAnnouncedHosts(),
    clusterId: () => log.status.clusterId,
    sendsRefused: () => broker.master?.admission.diskRefusal ?? null,
  });
  return { imports, comparisons: new ComparisonService({ id: options.broker, broker, log, requests, hasHost }) };
}

function createManagement(parts: NodeParts, queues: QueueService, clients: ClientService): ManagementService {
  const { options, log, broker, requests, runner } = parts;
  return new ManagementService({
    clock: options.clock,
    broker,
    records: log,
    requests,
    queues,
    clients,
    featureLevel: () => log.level,
    audit: (event) => options.audit?.(event),
    addressOf: (session) => runner.sessions.addressOf(session),
  });
}
