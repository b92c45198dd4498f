import type {
  ClockView,
  ConnectionView,
  LinkView,
  MessagesPage,
  Page,
  RemoteBacklogView,
  SubscriptionView,
  TopicDropView,
  TopicView,
} from '@lockstep/api';
import type {
  ComparisonQuery,
  LossForecast,
  QueueContents,
  QueueStatus,
  SettingsRevision,
  StreamReading,
} from '@lockstep/core';
import { arrayOf, either, exactly, isCount, isFlag, isNodeId, isNumber, isText, orNull } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { DiskMeasurement, LogMemberStatus } from '@lockstep/raft-log';

import type { NodeEffects } from '../admin/effect-types.ts';
import type { ListQuery } from '../admin/paging.ts';
import type { ComparisonOutcome } from '../admin/comparison-types.ts';
import type * as admin from '../admin/types.ts';
import type { Alarm, AlarmChange } from '../alarms/types.ts';
import type { SettingsCheck } from '../settings/applied-settings.ts';
import type { Departures, Explanation, MessageCopy, NodeClientsView } from '../explain/types.ts';
import type {
  BacklogTarget,
  DiscardOutcome,
  HandOverOutcome,
  LinkCommandRequest,
  LinkOutcome,
} from '../links/link-views.ts';
import type { NodeFiguresReply } from '../watch/events.ts';
import type { NodeDetails } from '../watch/node-details.ts';
import type { TopicRates } from '../watch/traffic.ts';
import * as check from './request-checks.ts';
import { fixedAt, RequestRouter, valueAt } from './request-router.ts';
import type { MasterRequest, NodeRequest, RequestForm } from './request-router.ts';

/** A node that sends requests to members of its choice. */
export interface AskingNode {
  readonly node: NodeId;
  readonly requests: NodeRequests;
  /** All members of the cluster, this node included. */
  readonly members: () => readonly LogMemberStatus[];
}

/** A busy node with a long list of clients needs many turns for a reply. */
const clientsMs = 5000;
/** How long a JMS client that has failed over waits for a node that may have its earlier connection. */
export const replacedMs = 500;
/** A preview examines every connection and queue of a node. */
const previewMs = 10_000;
/** How long a node may take to check a document of settings, or to store it. */
export const settingsMs = 2000;

/**
 * The requests between the nodes of a broker. Each row gives the server (`MasterRequest` or `NodeRequest`), the types
 * of the arguments and of the reply, the JSON of the request, and the check of the reply.
 *
 * Released versions send and expect this JSON, so a row can only gain optional fields. Those versions decline the
 * request of a new row. On the wire, `null` means "declined", so no reply may be `null`: a reply that says "there is
 * none" is `'none'` or an empty list.
 */
export class NodeRequests extends RequestRouter {
  // Queues and schedules

  /** Carries out an operator's request for some time, and returns where to continue. */
  readonly changeQueue: MasterRequest<[admin.QueueStepRequest], admin.QueueAdminStep> = this.toMaster(
    valueAt('care', check.isQueueStepRequest),
    check.isQueueStep,
  );
  /** Like `changeQueue`, for the requests that move messages. A master that knows it keeps to the limits of queues. */
  readonly moveMessages: MasterRequest<[admin.QueueStepRequest], admin.QueueAdminStep> = this.toMaster(
    valueAt('moveMessages', check.isQueueStepRequest),
    check.isQueueStep,
  );
  readonly measureQueue: MasterRequest<[admin.ContentsQuery], QueueContents> = this.toMaster(
    valueAt('measureQueue', check.isContentsQuery),
    check.isQueueContents,
  );
  readonly browseQueue: MasterRequest<[admin.PageQuery], MessagesPage> = this.toMaster(
    valueAt('care.page', check.isPageQuery),
    check.isMessagesPage,
  );
  readonly describeQueue: MasterRequest<[queue: string], admin.QueueAdminView | 'none'> = this.toMaster(
    valueAt('care.queue', isText),
    either(check.isQueueView, exactly('none')),
  );
  readonly listQueues: MasterRequest<[ListQuery], Page<QueueStatus>> = this.toMaster(
    valueAt('care.list', check.isListQuery),
    check.pageOf(check.isQueueStatus),
  );
  /** The reply has an item for each of the streams, in their order. */
  readonly countReaders: NodeRequest<[streams: readonly string[]], readonly StreamReading[]> = this.toNode(
    valueAt('readers', arrayOf(isText)),
    arrayOf(check.isStreamReading),
  );
  readonly removeJob: MasterRequest<[id: string], admin.ScheduleOutcome> = this.toMaster(
    valueAt('removeJob', isText),
    check.isScheduleOutcome,
  );
  readonly decideBranch: MasterRequest<[admin.BranchDecision], admin.BranchOutcome> = this.toMaster(
    valueAt('decideBranch', check.isBranchDecision),
    check.isBranchOutcome,
  );

  // Clients

  readonly listConnections: ClientListRequest<ConnectionView> = this.toNode(
    clientList('connections'),
    arrayOf(check.pageOf(check.isConnection)),
    clientsMs,
  );
  readonly listSubscriptions: ClientListRequest<SubscriptionView> = this.toNode(
    clientList('subscriptions'),
    arrayOf(check.pageOf(check.isSubscription)),
    clientsMs,
  );
  readonly listTopics: ClientListRequest<TopicView> = this.toNode(
    clientList('topics'),
    arrayOf(check.pageOf(check.isTopicView)),
    clientsMs,
  );
  readonly topicRates: NodeRequest<[], readonly TopicRates[]> = this.toNode(
    fixedAt('topicRates'),
    arrayOf(check.isTopicRates),
  );
  /** The reply has an item if the node had the connection. */
  readonly closeConnection: NodeRequest<[admin.CloseRequest], readonly true[]> = this.toNode(
    valueAt('clients', check.isCloseRequest),
    arrayOf(exactly(true)),
    clientsMs,
  ).withStandby();

  /** See `JmsReconnects`. The node replies when the messages of that connection are back in their queues. */
  readonly closeReplaced: NodeRequest<[key: string], true> = this.toNode(
    valueAt('closeReplaced', isText),
    exactly(true),
    replacedMs,
  );

  /** See `RunnerOptions.reportLostChannel`. */
  readonly lostChannel: NodeRequest<[node: NodeId], true> = this.toNode(
    valueAt('lostChannel', isNodeId),
    exactly(true),
  );

  // Backups and imports

  /** The position up to which the master has applied the log. */
  readonly appliedPosition: MasterRequest<[], number> = this.toMaster(fixedAt('backup', 'standing'), isCount);
  readonly backupPage: NodeRequest<[admin.BackupPageRequest], admin.BackupPage> = this.toNode(
    valueAt('backup', check.isBackupPageRequest),
    check.isBackupPage,
  );
  readonly importBlock: MasterRequest<[admin.ImportBlock], admin.ImportOutcome> = this.toMaster(
    valueAt('import', check.isImportBlock),
    check.isImportOutcome,
  );
  readonly comparison: MasterRequest<[ComparisonQuery | null], ComparisonOutcome> = this.toMaster(
    valueAt('comparison', orNull(check.isComparisonQuery)),
    check.isComparisonOutcome,
  );

  // Settings

  /** The revision with that number, or with null the latest. The reply is empty if the history does not have it. */
  readonly readSettings: MasterRequest<[revision: number | null], readonly SettingsRevision[]> = this.toMaster(
    valueAt('settings.read', orNull(isNumber)),
    arrayOf(check.isRevision),
  );
  readonly settingsHistory: MasterRequest<[], readonly admin.SettingsChange[]> = this.toMaster(
    fixedAt('settings.history'),
    arrayOf(check.isSettingsChange),
  );
  /** False: another change has taken the number of the revision. */
  readonly addSettings: MasterRequest<[admin.NewRevision], boolean> = this.toMaster(
    valueAt('settings.add', check.isNewRevision),
    isFlag,
  );
  readonly checkSettings: NodeRequest<[document: string], readonly SettingsCheck[]> = this.toNode(
    valueAt('settings.check', isText),
    arrayOf(check.isSettingsCheck),
    settingsMs,
  ).withStandby();
  /** The node replies when it has stored the revision. */
  readonly confirmSettings: NodeRequest<[revision: number], readonly true[]> = this.toNode(
    valueAt('settings.confirm', isCount),
    arrayOf(exactly(true)),
    settingsMs + 500,
  );
  /** The reply is empty if the document is not valid at the node. */
  readonly previewSettings: NodeRequest<[document: string], readonly NodeEffects[]> = this.toNode(
    valueAt('settings.preview', isText),
    arrayOf(check.isNodeEffects),
    previewMs,
  );
  /** For a master whose answer to `previewSettings` is missing. */
  readonly forecastLosses: MasterRequest<[admin.RulesChange], LossForecast> = this.toMaster(
    valueAt('forecast', check.isRulesChange),
    check.isForecast,
  );

  // Links

  readonly listLinks: MasterRequest<[], readonly LinkView[]> = this.toMaster(
    fixedAt('links', 'list'),
    arrayOf(check.isLinkView),
  );
  readonly commandLink: MasterRequest<[LinkCommandRequest], LinkOutcome> = this.toMaster(
    valueAt('links', check.isLinkCommand),
    check.isLinkOutcome,
  );
  readonly listBacklogs: MasterRequest<[], readonly RemoteBacklogView[]> = this.toMaster(
    fixedAt('backlogs', 'list'),
    arrayOf(check.isBacklog),
  );
  readonly discardBacklog: MasterRequest<[BacklogTarget], DiscardOutcome> = this.toMaster(
    valueAt('backlogs.discard', check.isBacklogTarget),
    check.isDiscardOutcome,
  );
  readonly handOverBacklog: MasterRequest<[BacklogTarget], HandOverOutcome> = this.toMaster(
    valueAt('backlogs.handOver', check.isBacklogTarget),
    check.isHandOverOutcome,
  );
  readonly discardOversized: MasterRequest<[BacklogTarget], DiscardOutcome> = this.toMaster(
    valueAt('backlogs.discardOversized', check.isBacklogTarget),
    check.isDiscardOutcome,
  );

  // Explanations

  readonly explain: MasterRequest<[subject: string], Explanation> = this.toMaster(
    valueAt('explain', isText),
    check.isExplanation,
  );
  /** Explains the copy of a message that is in one queue. */
  readonly explainCopy: MasterRequest<[MessageCopy], Explanation> = this.toMaster(
    valueAt('explainCopy', check.isMessageCopy),
    check.isExplanation,
  );
  readonly clientsView: NodeRequest<[destination: string], NodeClientsView> = this.toNode(
    valueAt('view', isText),
    check.isClientsView,
  );
  readonly departures: NodeRequest<[position: number], Departures> = this.toNode(
    valueAt('left', isCount),
    check.isDepartures,
  );

  // Monitoring

  readonly alarms: NodeRequest<[], readonly Alarm[]> = this.toNode(fixedAt('alarms'), arrayOf(check.isAlarm))
    .withStandby()
    .withWitnesses();
  /** Publishes the advisory for an alarm of a witness, which is not attached to the master. */
  readonly adviseAlarm: MasterRequest<[AlarmChange], true> = this.toMaster(
    valueAt('adviseAlarm', check.isAlarmChange),
    exactly(true),
  );
  readonly figures: NodeRequest<[], readonly NodeFiguresReply[]> = this.toNode(
    fixedAt('figures'),
    arrayOf(check.isFigures),
  ).withStandby();
  readonly nodeDetails: NodeRequest<[], readonly NodeDetails[]> = this.toNode(
    fixedAt('nodeDetails'),
    arrayOf(check.isNodeDetails),
  ).withStandby();
  readonly topicDrops: NodeRequest<[], readonly TopicDropView[]> = this.toNode(
    fixedAt('topicDrops'),
    arrayOf(check.isTopicDrop),
  );
  /** The samples of the history that end after a time, in base64. */
  readonly samplesAfter: MasterRequest<[afterMs: number], readonly string[]> = this.toMaster(
    valueAt('historyAfterMs', isNumber),
    arrayOf(isText),
  );

  // Clocks, disks and users

  readonly clocks: NodeRequest<[], readonly ClockView[]> = this.toNode(
    fixedAt('clocks'),
    arrayOf(check.isClock),
  ).withStandby();
  readonly setTime: MasterRequest<[admin.ClockRequest], admin.ClockOutcome> = this.toMaster(
    valueAt('setTime', check.isClockRequest),
    check.isClockOutcome,
  );
  readonly diskPressure: NodeRequest<[], { readonly pressure: string }> = this.toNode(
    fixedAt('diskPressure'),
    check.isDiskPressure,
  );
  /** See `DiskReport.measure`. */
  readonly diskUsage: NodeRequest<[], DiskMeasurement | 'none'> = this.toNode(
    fixedAt('diskUsage'),
    either(check.isDiskMeasurement, exactly('none')),
  );
  /** Null: the node does not know the broker's settings yet, which may bring it users. */
  readonly hasUsers: NodeRequest<[], { readonly hasUsers: boolean | null }> = this.toNode(
    fixedAt('hasUsers'),
    check.isHasUsers,
  );
  /** Null: the node has no users. */
  readonly usersDigest: NodeRequest<[], { readonly usersDigest: string | null }> = this.toNode(
    fixedAt('usersDigest'),
    check.isUsersDigest,
  );
}

/** The reply has one page. */
export type ClientListRequest<Row> = NodeRequest<[ListQuery], readonly Page<Row>[]>;

/** `{ clients: { list, wish: query } }` */
function clientList(list: string): RequestForm<[ListQuery]> {
  const [kind, query] = [fixedAt('clients.list', list), valueAt('clients.wish', check.isListQuery)];
  return {
    name: `clients.${list}`,
    encode: (wish) => ({ clients: { list, wish } }),
    decode: (json) => kind.decode(json) && query.decode(json),
  };
}
