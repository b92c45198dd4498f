/**
 * Checks of the arguments and replies in `NodeRequests`. In a reply, only the fields that this node computes with are
 * checked, and only the fields that all released versions send are required.
 */
import type {
  ClockView,
  ConnectionView,
  LinkView,
  MasterTerm,
  MasterWait,
  MessagesPage,
  MessageView,
  Page,
  RemoteBacklogView,
  SettingsLoss,
  SubscriptionView,
  TopicDropView,
  TopicView,
} from '@lockstep/api';
import { parseSelector, Selector } from '@lockstep/core';
import type {
  ComparisonQuery,
  LossForecast,
  MoveExcess,
  QueueContents,
  QueueLoss,
  QueueStatus,
  SettingsRevision,
  StreamReading,
  Transfer,
} from '@lockstep/core';
import {
  arrayOf,
  either,
  exactly,
  isCount,
  isFlag,
  isNodeId,
  isNumber,
  isObject,
  isText,
  orAbsent,
  orNull,
  withFields,
  withSomeFields,
} from '@lockstep/kernel';
import type { JsonCheck } from '@lockstep/kernel';
import type { DiskMeasurement } from '@lockstep/raft-log';

import type { ComparisonOutcome } from '../admin/comparison-types.ts';
import type { AccessEffect, NodeEffects } from '../admin/effect-types.ts';
import type { ListQuery } from '../admin/paging.ts';
import type * as admin from '../admin/types.ts';
import type { Alarm, AlarmChange } from '../alarms/types.ts';
import type { SettingsCheck } from '../settings/applied-settings.ts';
import type { DestinationRule } from '../settings/destination-policies.ts';
import { parseDestination } from '../explain/subject.ts';
import type {
  Departures,
  DestinationSender,
  Explanation,
  MessageCopy,
  NodeClientsView,
  NodeSubscription,
  Reason,
  WaitingProducer,
} from '../explain/types.ts';
import type { ExportBlock } from '../export/export-blocks.ts';
import type {
  BacklogTarget,
  DiscardOutcome,
  HandOverOutcome,
  LinkCommandRequest,
  LinkOutcome,
} from '../links/link-views.ts';
import type { DestinationRate } from '../watch/destination-meters.ts';
import type { NodeFiguresReply } from '../watch/events.ts';
import type { NodeDetails } from '../watch/node-details.ts';
import type { TopicRates } from '../watch/traffic.ts';

const isTexts = arrayOf(isText);

/** One of several names, of which a newer version may have more. */
function isName<Name extends string>(json: unknown): json is Name {
  return isText(json);
}

/** Checks the outcome of a change. A newer version may have further values of `why`. */
function outcomeWith<Outcome extends { readonly done: boolean }>(numberField?: string): JsonCheck<Outcome> {
  const isDone = withFields({ done: exactly(true), ...(numberField === undefined ? {} : { [numberField]: isNumber }) });
  const isRefusal = withFields({ done: exactly(false), why: isText, reason: isText });
  return (json): json is Outcome => isDone(json) || isRefusal(json);
}

export const isListQuery: JsonCheck<ListQuery> = withFields<ListQuery>({
  limit: (json): json is number => isCount(json) && json > 0,
  after: orNull(isText),
  search: isText,
  sort: isText,
  descending: isFlag,
  readsAll: orAbsent(isFlag),
  prefixes: orAbsent(isTexts),
  hosts: orAbsent(isTexts),
  withEmptied: orAbsent(isFlag),
  ended: orAbsent(isFlag),
});

export function pageOf<Row>(isRow: JsonCheck<Row>): JsonCheck<Page<Row>> {
  return withFields<Page<Row>>({ items: arrayOf(isRow), matched: isCount, next: orNull(isText) });
}

// Queues and schedules

/** Accepts only a valid canonical name, because the name goes into the log, where all nodes rely on it. */
function isQueueName(json: unknown): json is string {
  const parsed = isText(json) ? parseDestination(json) : null;
  return parsed?.kind === 'queue' && parsed.name === json;
}

function isSelector(json: unknown): json is string {
  return isText(json) && parseSelector(json) instanceof Selector;
}

const isQueueOrder: Readonly<Record<admin.QueueAdminRequest['type'], JsonCheck<unknown>>> = {
  purge: withFields({ queue: isQueueName }),
  move: withFields({ queue: isQueueName, to: isQueueName, selector: orNull(isSelector), count: orNull(isCount) }),
  retry: withFields({ queue: orNull(isQueueName), host: orAbsent(isText), cameFrom: orAbsent(isText) }),
  'retry-message': withFields({ queue: isQueueName, id: isCount, cameFrom: orAbsent(isText) }),
  'delete-message': withFields({ queue: isQueueName, id: isCount, cameFrom: orAbsent(isText) }),
  pause: withFields({ queue: isQueueName }),
  resume: withFields({ queue: isQueueName }),
  delete: withFields({ queue: isQueueName, forced: isFlag, ofRemovedHost: orAbsent(isFlag) }),
};
const tally = orAbsent(
  withFields<admin.SavedTally>({
    messages: isCount,
    queues: arrayOf(
      withFields<MoveExcess>({ queue: isText, messages: isCount, limit: isText, effect: isName, isFull: isFlag }),
    ),
  }),
);
const isCursor = withFields<admin.QueueAdminCursor>({
  queue: isText,
  from: isCount,
  through: isCount,
  left: orNull(isCount),
  tally,
});
export const isQueueStepRequest: JsonCheck<admin.QueueStepRequest> = withFields<admin.QueueStepRequest>({
  order: (json): json is admin.QueueAdminRequest =>
    isObject(json) && Object.entries(isQueueOrder).some(([type, check]) => json['type'] === type && check(json)),
  cursor: orNull(isCursor),
});

const unknownQueue = orAbsent(withFields<admin.UnknownQueue>({ name: isText, nearest: orNull(isText) }));
export const isQueueStep: JsonCheck<admin.QueueAdminStep> = either(
  withSomeFields<admin.QueueAdminStep & { done: true }>({
    done: exactly(true),
    messages: isCount,
    next: orNull(isCursor),
    withoutOrigin: orAbsent(isCount),
    tally,
    unknownQueue,
  }),
  withSomeFields<admin.QueueAdminStep & { done: false }>({
    done: exactly(false),
    messages: isCount,
    reason: isText,
    unknownQueue,
  }),
);

export const isContentsQuery: JsonCheck<admin.ContentsQuery> = withFields({ queue: isText, through: orNull(isCount) });
export const isQueueContents: JsonCheck<QueueContents> = withFields({
  through: isCount,
  ready: isCount,
  freedBytes: isCount,
  held: isCount,
  newer: isCount,
});

export const isPageQuery: JsonCheck<admin.PageQuery> = withFields({
  queue: isText,
  from: isCount,
  since: orAbsent(isCount),
  limit: isNumber,
  bodyBytes: isCount,
});
export const isMessagesPage: JsonCheck<MessagesPage> = withFields({
  queue: isText,
  messages: arrayOf(withSomeFields<MessageView>({ id: isText, body: orAbsent(isText), bodyBase64: orAbsent(isText) })),
  next: orNull(isCount),
});
export const isQueueStatus: JsonCheck<QueueStatus> = withSomeFields<QueueStatus>({
  name: isText,
  depth: isNumber,
  topic: orNull(isText),
});
export const isQueueView: JsonCheck<admin.QueueAdminView> = withSomeFields<admin.QueueAdminView>({
  name: isText,
  depth: isNumber,
  topic: orNull(isText),
});
export const isStreamReading: JsonCheck<StreamReading> = withFields({ readers: isCount, lag: isCount });
export const isScheduleOutcome: JsonCheck<admin.ScheduleOutcome> = outcomeWith();

export const isBranchDecision: JsonCheck<admin.BranchDecision> = withFields({
  id: isText,
  action: either(exactly('commit'), either(exactly('rollBack'), exactly('forget'))),
});
export const isBranchOutcome: JsonCheck<admin.BranchOutcome> = outcomeWith();

// Clients

const waitingFields = { waitingMessages: isNumber, waitingBytes: isNumber, droppedMessages: isNumber };
const isRates = arrayOf(withFields<DestinationRate>({ destination: isText, perSecond: isNumber }));
export const isTopicRates: JsonCheck<TopicRates> = withFields({ received: isRates, delivered: isRates });
export const isConnection: JsonCheck<ConnectionView> = withSomeFields<ConnectionView>({
  id: isText,
  client: isText,
  user: orNull(isText),
  groups: orAbsent(isTexts),
  sendsTo: orAbsent(isRates),
  waitsFor: orAbsent(isTexts),
});
export const isSubscription: JsonCheck<SubscriptionView> = withSomeFields<SubscriptionView>({
  destination: isText,
  connection: isText,
  subscription: isNumber,
  client: isText,
});
export const isTopicView: JsonCheck<TopicView> = withSomeFields<TopicView>({
  name: isText,
  consumers: isNumber,
  ...waitingFields,
});
export const isCloseRequest: JsonCheck<admin.CloseRequest> = withFields<admin.CloseRequest>({
  close: isText,
  forget: orAbsent(orNull(isText)),
});

// Backups and imports

export const isBackupPageRequest: JsonCheck<admin.BackupPageRequest> = withFields({
  id: isText,
  applied: isCount,
  page: isCount,
  state: orAbsent(isFlag),
  queue: orAbsent(isText),
});
export const isBackupPage: JsonCheck<admin.BackupPage> = withFields<admin.BackupPage>({
  block: orNull(withFields<ExportBlock>({ text: isText, messages: isCount })),
  failed: orAbsent(isText),
});
export const isImportBlock: JsonCheck<admin.ImportBlock> = withFields({
  id: isText,
  number: isCount,
  text: isText,
  last: isFlag,
  reconciliation: orAbsent(isText),
});
export const isImportOutcome: JsonCheck<admin.ImportOutcome> = outcomeWith('messages');
export const isComparisonQuery: JsonCheck<ComparisonQuery> = withFields<ComparisonQuery>({
  shared: isCount,
  queues: arrayOf(isText),
  ids: arrayOf(withFields({ destination: isText, id: isText, timestampMs: isCount })),
  messages: arrayOf(withFields({ queue: isText, position: isCount })),
  topics: arrayOf(isText),
});
export const isComparisonOutcome: JsonCheck<ComparisonOutcome> = outcomeWith();

// Settings

const changeFields = { revision: isCount, atMs: isCount, author: isText, changes: isText };
export const isSettingsChange: JsonCheck<admin.SettingsChange> = withFields(changeFields);
export const isRevision: JsonCheck<SettingsRevision> = withFields({ ...changeFields, document: isText });
export const isNewRevision: JsonCheck<admin.NewRevision> = withFields<admin.NewRevision>({
  ...changeFields,
  document: isText,
  addedHosts: orAbsent(isTexts),
  removedHosts: orAbsent(isTexts),
  keepsMessages: orAbsent(isFlag),
  acceptedLoss: orAbsent(
    withFields<SettingsLoss>({ destroyed: isCount, deadLettered: isCount, queues: orAbsent(isTexts) }),
  ),
});
export const isSettingsCheck: JsonCheck<SettingsCheck> = withFields<SettingsCheck>({
  node: isNodeId,
  problems: isTexts,
  localKeys: isTexts,
  hasLocalLogins: isFlag,
  prevailingUsers: isTexts,
});

const isRuleLists = arrayOf(arrayOf(withSomeFields<DestinationRule>({ match: isText })));
export function isRulesChange(json: unknown): json is admin.RulesChange {
  return isRuleLists(json) && json.length === 2;
}
export const isForecast: JsonCheck<LossForecast> = withFields({
  losses: arrayOf(withSomeFields<QueueLoss>({ queue: isText })),
  count: isNumber,
  destroyed: isNumber,
  deadLettered: isNumber,
  isEstimate: isFlag,
});
export const isNodeEffects: JsonCheck<NodeEffects> = withFields<NodeEffects>({
  clients: isCount,
  disconnected: isCount,
  access: arrayOf(
    withFields<AccessEffect>({
      kind: isName,
      user: orNull(isText),
      sentHost: orNull(isText),
      link: orNull(isText),
      count: isCount,
      reason: isText,
    }),
  ),
  aliases: isTexts,
  losses: orAbsent(isForecast),
});

// Links

export const isLinkCommand: JsonCheck<LinkCommandRequest> = withFields({
  type: either(exactly('pause'), either(exactly('resume'), exactly('release'))),
  link: isText,
});
export const isLinkOutcome: JsonCheck<LinkOutcome> = outcomeWith();
export const isLinkView: JsonCheck<LinkView> = withSomeFields<LinkView>({ name: isText });
export const isBacklog: JsonCheck<RemoteBacklogView> = withSomeFields<RemoteBacklogView>({ broker: isText });
export const isBacklogTarget: JsonCheck<BacklogTarget> = either(
  isText,
  withFields<Exclude<BacklogTarget, string>>({ broker: isText, host: isText, messagesMax: orAbsent(isCount) }),
);
export const isDiscardOutcome: JsonCheck<DiscardOutcome> = outcomeWith('messages');
export const isHandOverOutcome: JsonCheck<HandOverOutcome> = outcomeWith('topics');

// Monitoring

export const isAlarm: JsonCheck<Alarm> = withSomeFields<Alarm>({ node: isNodeId, reason: isText });
export const isAlarmChange: JsonCheck<AlarmChange> = withFields<AlarmChange>({
  event: either(exactly('started'), exactly('stopped')),
  code: isText,
  severity: isText,
  about: orNull(isText),
  reason: isText,
  remedy: isText,
  node: isNodeId,
});
export const isFigures: JsonCheck<NodeFiguresReply> = withSomeFields<NodeFiguresReply>({
  node: isNodeId,
  connections: isNumber,
  received: isNumber,
  delivered: isNumber,
  messages: isNumber,
  bytes: isNumber,
  isMaster: isFlag,
  version: isText,
});
export const isNodeDetails: JsonCheck<NodeDetails> = withSomeFields<NodeDetails>({
  node: isNodeId,
  consoleUrl: orAbsent(isText),
  masters: arrayOf(
    withFields<MasterTerm>({
      node: isNodeId,
      term: isCount,
      sinceMs: isNumber,
      endedMs: orNull(isNumber),
      why: orNull(isText),
    }),
  ),
});
export const isTopicDrop: JsonCheck<TopicDropView> = withSomeFields<TopicDropView>({
  topic: isText,
  cause: isName,
  messages: isNumber,
  lastMs: isNumber,
  text: isText,
});

// Explanations

export const isMessageCopy: JsonCheck<MessageCopy> = withFields({ position: isCount, queue: isText });
export const isExplanation: JsonCheck<Explanation> = withSomeFields<Explanation>({
  summary: isText,
  reasons: arrayOf(withSomeFields<Reason>({ code: isName, text: isText })),
});
export const isClientsView: JsonCheck<NodeClientsView> = withSomeFields<NodeClientsView>({
  node: isNodeId,
  waiting: orNull(withSomeFields<MasterWait>({ clients: isNumber, forMs: isNumber })),
  subscriptions: arrayOf(
    withSomeFields<NodeSubscription>({ session: isText, unsentBytes: isNumber, ...waitingFields }),
  ),
  drops: arrayOf(isTopicDrop),
  producers: orAbsent(arrayOf(withSomeFields<WaitingProducer>({ session: isText }))),
  senders: orAbsent(arrayOf(withSomeFields<DestinationSender>({ session: isText, messages: isCount }))),
});
export const isDepartures: JsonCheck<Departures> = withFields({
  links: arrayOf(
    withSomeFields<Transfer>({
      series: withFields({ broker: isText, link: isText, incarnation: isNumber, opened: isCount }),
      broker: isText,
      number: isCount,
    }),
  ),
  mayHaveForgotten: isFlag,
});

// Clocks, disks and users

export const isClock: JsonCheck<ClockView> = withFields<ClockView>({
  node: isNodeId,
  isMaster: isFlag,
  clockMs: isNumber,
  brokerMs: isNumber,
  timeZoneData: orAbsent(isText),
});
export const isClockRequest: JsonCheck<admin.ClockRequest> = withFields({ force: isFlag });
export const isClockOutcome: JsonCheck<admin.ClockOutcome> = outcomeWith('byMs');
export const isDiskMeasurement: JsonCheck<DiskMeasurement> = withFields<DiskMeasurement>({
  ownBytes: isNumber,
  freeBytes: isNumber,
  totalBytes: isNumber,
  drainBytes: isNumber,
});
export const isDiskPressure: JsonCheck<{ readonly pressure: string }> = withFields({ pressure: isText });
export const isHasUsers: JsonCheck<{ readonly hasUsers: boolean | null }> = withFields({ hasUsers: orNull(isFlag) });
export const isUsersDigest: JsonCheck<{ readonly usersDigest: string | null }> = withFields({
  usersDigest: orNull(isText),
});
