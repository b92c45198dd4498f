import type { MembersAnswer, NodeRole, NodeStatus, TopicDropView } from '@lockstep/api';
import type { Address, NodeId } from '@lockstep/kernel';
import type { AdvisoryEvent, MessageTotals, QueueStatus } from '@lockstep/core';
import type { MemberChangeResult, ReplicatedLogStatus, TakeoverRequest, TakeoverResult } from '@lockstep/raft-log';

import type { BackupService } from '../admin/backup-service.ts';
import type { ClientService } from '../admin/client-service.ts';
import type { ClockService } from '../admin/clock-service.ts';
import type { ComparisonService } from '../admin/comparison-service.ts';
import type { EffectService } from '../admin/effect-service.ts';
import type { HostRemovals } from '../admin/host-removals.ts';
import type { ImportService } from '../admin/import-service.ts';
import type { ScheduleService } from '../admin/schedule-service.ts';
import type { QueueService } from '../admin/queue-service.ts';
import type { SettingsService } from '../admin/settings-service.ts';
import type { AppliedSettings } from '../settings/applied-settings.ts';
import type { AlarmService } from '../alarms/alarm-service.ts';
import type { Explanation } from '../explain/types.ts';
import type { BacklogService } from '../links/backlog-service.ts';
import type { LinkService } from '../links/link-service.ts';
import type { MembersChange } from '../members/member-request.ts';
import type { ListenerKind } from './node-options.ts';
import type { OperatorPublisher } from '../publish/operator-publisher.ts';
import type { NodeAnswers } from '../requests/request-router.ts';
import type { Readiness } from '../status/status-types.ts';
import type { EventFeed } from '../watch/event-feed.ts';
import type { BrokerHistory } from '../history/broker-history.ts';
import type { TopicDrops } from '../watch/topic-drops.ts';
import type { TrafficCounts, TrafficTimes } from '../watch/traffic.ts';
import type { HostLimits } from '../limits/host-limits.ts';
import type { BranchService } from '../admin/branch-service.ts';

/** One node of a logical broker, as the program uses it. */
export interface RunningNode {
  readonly listeners: readonly BoundListener[];
  /** Address for the other members; null in a logical broker with one node. */
  readonly peerAddress: Address | null;
  status(): NodeStatus;
  /** The replicated log's own status, for diagnostics. */
  logStatus(): ReplicatedLogStatus;
  /** See `LogMemberStatus.isBehind`. */
  readonly isBehind: boolean;
  queues(): readonly QueueStatus[];
  readonly services: OperatorServices;
  /** The revision of the broker's settings that is in force at this node. */
  readonly appliedSettings: Pick<AppliedSettings, 'current' | 'revisions' | 'isKnown' | 'isCaughtUp' | 'follow'>;
  measurements(): NodeMeasurements;
  /** The members as the master sees them, or as this node does if the master can't be asked. */
  members(): Promise<MembersAnswer>;
  /**
   * Asks the master, so it works on any node. Resolves when the change is committed; a new member catches up after
   * that.
   */
  changeMembers(change: MembersChange): Promise<MemberChangeResult>;
  /** Transfers mastership to that node, or to the most suitable one if null. Works on any node. */
  transfer(to: NodeId | null): Promise<MemberChangeResult>;
  /** Makes the standby members the broker, or says what that would do. Works on any of them. */
  takeOver(request: TakeoverRequest): Promise<TakeoverResult>;
  /**
   * Explains why messages of a destination, or one message, do not move. The master answers, or this node if the master
   * can't be asked. Null if the subject is invalid. `isVisible` tells which other queues the answer may suggest;
   * absent: all.
   */
  explain(subject: string, isVisible?: (queue: string) => boolean, inQueue?: string): Promise<Explanation | null>;
  /** Whether the node can serve clients: as the master with a majority, or as a slave of a master that it hears. */
  readiness(): Readiness;
  /** The listener is called when the process must end, because its disk failed, a port is taken or an invariant broke. */
  onFailure(listener: (error: Error) => void): void;
  onRoleChange(listener: (role: NodeRole, master: NodeId | null) => void): void;
  /** Publishes an advisory to its subscribers. */
  publishAdvisory(event: AdvisoryEvent): void;
  /**
   * Stops cleanly: a master transfers mastership first; then clients are disconnected and buffered output is flushed.
   */
  stop(): Promise<void>;
}

/** Services for the whole broker. They work on any node. */
export interface OperatorServices {
  /** Shows and changes queues. */
  readonly queueAdmin: Pick<
    QueueService,
    'carryOut' | 'contents' | 'list' | 'listLocal' | 'localAccounts' | 'queue' | 'page'
  >;
  /** The virtual hosts. */
  readonly hosts: Pick<HostLimits, 'list'>;
  /** The clients of all nodes. */
  readonly clients: Pick<ClientService, 'all' | 'list' | 'local' | 'close' | 'forgetLogins'>;
  /** Topic messages that subscribers have missed. */
  readonly topicDrops: {
    /** The counts of this node. */
    readonly local: Pick<TopicDrops, 'list' | 'totals'>;
    /** The counts of all nodes together, the largest first. */
    list(): Promise<NodeAnswers<TopicDropView>>;
  };
  /** Backs up all messages of the broker. */
  readonly backups: Pick<BackupService, 'begin'>;
  /** Imports messages into the running broker. */
  readonly imports: Pick<ImportService, 'take'>;
  /** Compares the broker with the logs of a lost site. */
  readonly comparisons: Pick<ComparisonService, 'compare'>;
  /** The clocks of all nodes and the broker's time. */
  readonly clocks: Pick<ClockService, 'list' | 'set'>;
  /** Messages that are sent repeatedly. */
  readonly schedules: Pick<ScheduleService, 'list' | 'remove'>;
  /** XA branches that are not finished. */
  readonly branches: Pick<BranchService, 'list' | 'decide'>;
  /** The settings of the broker. */
  readonly settings: Pick<
    SettingsService,
    'read' | 'history' | 'localRevisions' | 'readForChange' | 'check' | 'checkWitnesses' | 'add'
  >;
  /** What a change of the settings would do. */
  readonly effects: Pick<EffectService, 'find' | 'ownerOf'>;
  /** Deletes the contents of removed virtual hosts. */
  readonly hostRemovals: Omit<HostRemovals, 'close' | 'continue'>;
  /** Sends messages. */
  readonly publisher: Pick<OperatorPublisher, 'publish'>;
  /** Active alarms of all nodes. */
  readonly alarms: Pick<AlarmService, 'local' | 'list'>;
  /** Events of the whole broker as they occur. */
  readonly events: Pick<EventFeed, 'subscribe'>;
  /** Figures of the broker and its queues over the last day. */
  readonly history: Pick<BrokerHistory, 'ofBroker' | 'ofQueue'>;
  /** Links with other brokers. */
  readonly links: Pick<LinkService, 'list' | 'execute' | 'details' | 'reload'>;
  /** Messages that are kept for other brokers. */
  readonly backlogs: Pick<BacklogService, 'list' | 'handOver' | 'discard' | 'discardOversized'>;
}

export interface BoundListener {
  readonly kind: ListenerKind;
  readonly bound: Address;
  readonly advertised: Address;
  /** See `ListenerOptions.network`. */
  readonly network?: string;
  /** See `ListenerOptions.detectOpenWire`. */
  readonly detectOpenWire?: boolean;
}

export interface NodeMeasurements {
  /** Traffic of this node's clients. */
  readonly counts: TrafficCounts;
  readonly times: TrafficTimes;
  /** Totals over all queues, as known to this node. */
  readonly amounts: MessageTotals;
  /** The memory for the replicated state, by the account that the limits use. */
  readonly stateBytes: number;
  /** How far back a repeated `duplicate-id` is detected. */
  readonly duplicateWindowMs: number;
  /**
   * Refusals since the process started, for limits that all clients of the node share: connections
   * (`limits.connections`) and frames (`limits.halfSentBytes`).
   */
  readonly refused: { readonly connections: number; readonly halfSent: number };
  /** Expired messages that this node has removed as the master. */
  readonly expired: number;
}
