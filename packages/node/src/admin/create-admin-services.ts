import type { Broker } from '@lockstep/core';
import type { MemberQuestions, ReplicatedLog } from '@lockstep/raft-log';
import { messageFilter } from '@lockstep/stomp-server';

import type { AppliedSettings } from '../applied-settings.ts';
import { nodeLimits } from '../node-limits.ts';
import type { BrokerNodeOptions } from '../node-options.ts';
import type { SessionHost } from '../session-host.ts';
import { BackupService } from './backup-service.ts';
import { ClockService } from './clock-service.ts';
import { ClientService } from './client-service.ts';
import { ImportService } from './import-service.ts';
import { JobService } from './job-service.ts';
import { Pager } from './paging.ts';
import { QueueService } from './queue-service.ts';
import { QueueWork } from './queue-work.ts';
import { SettingsService } from './settings-service.ts';

export interface AdminServicesHost {
  readonly options: Pick<BrokerNodeOptions, 'broker' | 'node' | 'clock' | 'journal' | 'limits'>;
  readonly log: ReplicatedLog;
  readonly broker: Broker;
  readonly questions: MemberQuestions;
  readonly host: SessionHost;
  readonly appliedSettings: AppliedSettings;
}

/** Services for operators, available on every node. `work` must be notified when entries are applied. */
export interface AdminServices {
  readonly queueService: QueueService;
  readonly work: QueueWork;
  readonly clients: ClientService;
  readonly backups: BackupService;
  readonly clocks: ClockService;
  readonly jobs: JobService;
  readonly imports: ImportService;
  readonly settings: SettingsService;
  /** Called after the log has been closed, so no new requests arrive. */
  close(): void;
}

/** Creates the services of a node. */
export function createAdminServices({
  options,
  log: records,
  broker,
  questions,
  host,
  appliedSettings,
}: AdminServicesHost): AdminServices {
  const { node, clock } = options;
  const work = new QueueWork({ clock, broker, records, filterOf: messageFilter });
  const pager = new Pager(clock);
  const queueService = new QueueService({ node, clock, broker, records, questions, work, pager });
  const clients = new ClientService({
    node,
    questions,
    members: () => records.status.members,
    ...{ clock, pager },
    connections: () => host.sessions.connections(),
    subscriptions: () => broker.edge.eachSubscription(null),
    close: (session) => host.sessions.close(session),
  });
  const backups = new BackupService({
    node,
    questions,
    clock,
    replica: broker.replica,
    records,
    id: options.broker,
    members: () => records.status.members,
    isMaster: () => broker.isMaster,
  });
  const clocks = new ClockService({
    node,
    questions,
    clock,
    broker,
    members: () => records.status.members,
    wake: () => host.wake(),
  });
  const jobs = new JobService({ clock, broker, records, questions, wake: () => host.wake() });
  const imports = new ImportService({
    ...{ clock, broker, questions },
    limits: {
      commandBytesMax: nodeLimits(options.limits).broker.commandBytesMax,
      storeBytesMax: options.journal.hardLimitBytes ?? Infinity,
      indexBytesMax: options.limits.indexBytes,
    },
    sendsRefused: () => (records.disk.state.pressure === 'hard' ? records.disk.state.reason : null),
  });
  const settings = new SettingsService({
    ...{ node, questions, clock, work, applied: appliedSettings, replica: broker.replica },
    isMaster: () => broker.isMaster,
    members: () => records.status.members,
    level: () => records.level,
  });
  return {
    ...{ work, queueService, clients, backups, clocks, jobs, imports, settings },
    close() {
      pager.close();
      backups.close();
      imports.close();
    },
  };
}
