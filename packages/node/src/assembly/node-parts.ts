import type { NodeStatus } from '@lockstep/api';
import type { AccessControl, Broker } from '@lockstep/core';
import type { Connection, NodeId } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

import type { QueueWork } from '../admin/queue-work.ts';
import type { ClientLimitCounters } from '../alarms/limit-alarms.ts';
import type { AppliedSettings } from '../settings/applied-settings.ts';
import type { BrokerNodeOptions } from './node-options.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';
import type { Readiness } from '../status/status-types.ts';
import type { TopicDrops } from '../watch/topic-drops.ts';
import type { HostLimits } from '../limits/host-limits.ts';
import type { VoterDisks } from '../master/voter-disks.ts';

/** The parts of a node from which its services are made. */
export interface NodeParts {
  readonly options: BrokerNodeOptions;
  readonly log: ReplicatedLog;
  readonly broker: Broker;
  readonly requests: NodeRequests;
  readonly voterDisks: VoterDisks;
  readonly work: QueueWork;
  /** Whether the settings in force at this node have the virtual host. */
  readonly hasHost: (host: string) => boolean;
  readonly runner: BrokerRunner;
  readonly appliedSettings: AppliedSettings;
  /** See `readMemberUsers`. */
  readonly knownUsers: readonly NodeId[] | null;
  readonly hostLimits: HostLimits;
  readonly topicDrops: TopicDrops;
  readonly clientLimits: ClientLimitCounters;
  readonly status: () => NodeStatus;
  readonly readiness: () => Readiness;
  /** The node that this node considers to be the master; null if there is none. */
  readonly master: () => NodeId | null;
  /** Serves the connection like that of a client. */
  readonly serve: (connection: Connection, access: AccessControl) => void;
  readonly transferMastership: (to: NodeId) => Promise<void>;
}
