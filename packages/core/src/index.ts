/**
 * Destinations and dispatch: the replicated state machine, which is deterministic, and the dispatcher, which is
 * volatile and runs on the master alone. This package knows neither terms nor frames nor sockets.
 */
export type {
  BrokerEffect,
  DeadLetter,
  Effect,
  Message,
  MessageReference,
  SlowSubscriber,
  StoredDelivery,
} from './model/effects.ts';
export { decodeAttributes, encodeAttributes } from './model/commands/attributes.ts';
export {
  defaultPriority,
  noAttributes,
  nonPersistentAttributes,
  persistentAttributes,
  priorityMax,
  withDuplicateId,
  withMessageKey,
  withTimestamp,
} from './model/attributes.ts';
export type { KeyResult, MessageKey } from './model/message-key.ts';
export { noConsumerAttributes } from './model/consumer-attributes.ts';
export type { ConsumerAttributes } from './model/consumer-attributes.ts';
export type {
  Binding,
  Collector,
  Declaration,
  DeclaringScope,
  DurableClaim,
  QueueDeclaration,
  StreamLimits,
} from './model/declarations.ts';
export { decodeDeclaration, encodeDeclaration } from './model/declaration-encoding.ts';
export type { DeclarationTexts } from './model/declaration-encoding.ts';
export { isClientDestination } from './model/destinations/client-id.ts';
export type { MessageAttributes, MessageSchedule } from './model/attributes.ts';
export type { LiveRecords } from './model/live-records.ts';
export { readMessage, toDelivery, readMessageOrigin } from './model/read-message.ts';
export type { MessageOrigin } from './model/read-message.ts';
export type { CommandLog } from './master/proposer.ts';
export type {
  AckMode,
  NackAction,
  NewMessage,
  Refusal,
  Request,
  Settlement,
  StreamStart,
  QualifiedSelector,
  SubscriptionOptions,
} from './model/requests.ts';
export { Broker, describeStoredQueues } from './broker.ts';
export { isCron } from './schedule/cron.ts';
export { isScheduleMessage } from './schedule/schedule.ts';
export { isAmbiguousTimeZone, isTimeZone } from './schedule/time-zone.ts';
export { duplicateKey } from './state/messages/duplicate-ids.ts';
export { followsClock, repeatForever as endlessRepeat } from './schedule/turns.ts';
export type { Advisory, AdvisoryEvent, AdvisoryKind } from './model/advisories.ts';
export type { ScheduleRemoval } from './master/schedules/schedule-removal.ts';
export type {
  BrowsedMessage,
  QueueContents,
  ProposedAdminWork,
  MessageSearchResult,
  MessageSearch,
  QueueAdmin,
} from './master/queues/queue-admin.ts';
export type { MoveExcess } from './master/queues/move-target.ts';
export type { LimitEffect } from './master/limits/size-limit.ts';
export { notUnacknowledged, refusalCodeOf, refusalNumbers } from './model/refusals.ts';
export { discardCommand, lostCommand } from './model/commands/encoder.ts';
export { settingsCommand } from './state/settings-history.ts';
export { linkCommand } from './model/commands/links.ts';
export { countLostCommand } from './model/commands/queue-admin.ts';
export {
  beginRecordsCommand,
  beginStreamsCommand,
  fromRepair,
  offsetJumpCommand,
  streamLossCommand,
} from './model/commands/streams.ts';
export type { RetentionRule } from './model/retention-rules.ts';
export { retainShare, streamShare } from './master/limits/quotas.ts';
export { deadLetterErrorBytesMax, joinDeadLetterReason, splitDeadLetterReason } from './model/dead-letter-reason.ts';
export { emptyReasons } from './model/pulls.ts';
export type { EmptyReason, PullWait } from './model/pulls.ts';
export type { DeclarationsOutcome } from './model/requests.ts';
export { isTemporaryRefusal, slavesLimit, witnessLimit } from './model/refusals.ts';
export type { SettingsRevision } from './state/settings-history.ts';
export { storedFormats } from './model/stored-formats.ts';
export type { DamagedImports } from './model/commands/damaged-imports.ts';
export { ApplyError } from './model/commands/apply-error.ts';
export { inspectCommand } from './model/commands/inspect.ts';
export type { CommandSummary } from './model/commands/inspect.ts';
export type { BrokerRestore } from './broker.ts';
export type { Edge } from './edge/edge.ts';
export type { Mastership } from './master/mastership.ts';
export { Replica } from './replica.ts';
export type { StatusReader } from './status-reader.ts';
export type { ReplicaRestore, StoredSchedule } from './replica.ts';
export { indexBytesOf, recordOverheadBytes } from './state/limits/costs.ts';
export type { LogLosses } from './state/links/link-recovery.ts';
export type { LiveMessage } from './state/messages/live-messages.ts';
export { ImportWriter } from './model/commands/import-writer.ts';
export { MessageImport } from './master/recovery/message-import.ts';
export type { ImportExcess } from './master/recovery/import-excess.ts';
export type { ImportTarget } from './master/recovery/message-import.ts';
export type { ImportedMessage } from './model/commands/import-writer.ts';
export { heapShareBytes, stateHeapShare } from './state/limits/costs.ts';
export { defaultBrokerOptions } from './model/options.ts';
export type { BrokerOptions } from './model/options.ts';
export { localAttachment } from './edge/queues/local-copy-subscription.ts';
export { Fifo } from './model/fifo.ts';
export {
  createPolicy,
  defaultPolicy,
  defaultPolicyOf,
  policyDestinationOf,
  retainsMessages,
} from './model/destination-policy.ts';
export type { ConfiguredValues, DestinationPolicy } from './model/destination-policy.ts';
export { defaultPolicyValues, mapPolicyKeys, policyKeyNames, policyKeys } from './model/policy-keys.ts';
export type {
  MeaningOfZero,
  PolicyKey,
  PolicyKeyName,
  PolicyKeysWith,
  PolicyValue,
  PolicyValues,
} from './model/policy-keys.ts';
export {
  DestinationPattern,
  hasInnerMultiLevelWildcard,
  hasWildcard,
  intersectPatterns,
} from './model/destinations/destination-pattern.ts';
export { Meter, TrafficTime } from './state/queues/queue-traffic.ts';
export { DestinationIndex } from './model/destinations/destination-index.ts';
export { joinComposite, isComposite, isOneTopic, splitComposite } from './model/destinations/composite.ts';
export type { FilterKey, MessageFilter } from './model/message-filter.ts';
export type { RecordPort } from './model/record-port.ts';
export type {
  AttachedConsumer,
  ConsumerKey,
  ConsumerRequest,
  PublishedMessage,
  SettlementGroup,
  TopicInterest,
  MasterMessage,
  NodeMessage,
} from './protocol/messages.ts';
export type {
  MessageTotals,
  BoundMessageDetails,
  ConsumerDetails,
  DestinationSendStatus,
  DispatchDetails,
  HolderDetails,
  MessageDetails,
  DeadLetterCounts,
  DescribedDeadLetter,
  QueueDetails,
  QueueStatus,
  OldestMessage,
  QueueCounters,
  QueueFeed,
  StreamStatus,
  StreamReading,
  SubscriberDetails,
  SubscriptionDetails,
  TopicStatus,
} from './model/status.ts';
export type { BoundCopy } from './state/links/replicated-link-state.ts';
export { parseSelector, Selector, selectorLengthMax } from './model/selector/selector.ts';
export { readNumber } from './model/selector/numbers.ts';
export { toTypedSelector } from './model/selector/typed-selector.ts';
export { explainSelectorError } from './model/selector/selector-error.ts';
export type { SelectorError } from './model/selector/selector-error.ts';
export type { PropertySource } from './model/selector/values.ts';
export { countLeft, destroyingReasons, leaveReasons } from './model/queue-account.ts';
export { emptyAccount } from './state/queues/queue-accounts.ts';
export type { Imbalance, LeaveReason, QueueAccount } from './model/queue-account.ts';
export type { ReachedQuota } from './master/limits/reached-quotas.ts';
export { forecastLosses } from './loss-forecast.ts';
export type { LossForecast, QueueLoss } from './loss-forecast.ts';
export type { LinkDropCause, TopicDropCause, TopicDropListener } from './model/topic-drops.ts';
export { parsePolicyPattern } from './model/destinations/policy-pattern.ts';
export { isAncestor, isInRanges, isReconciliationOrder, toRanges } from './model/recovery.ts';
export type {
  Ancestor,
  DelayedSend,
  FurtherSend,
  LogExtent,
  PendingSchedule,
  Ranges,
  ReconciliationOrder,
  Succession,
} from './model/recovery.ts';
export { openParts, toLacking, toUncommitted } from './state/recovery/recovery-history.ts';
export { partEpochOf, sourcesOf } from './model/commands/sequenced.ts';
export type {
  ComparisonAnswers,
  ComparisonBasis,
  ComparisonQuery,
  QueueFacts,
} from './master/recovery/describe-for-comparison.ts';
export { explainDenial, fullAccess, openAccess, TOKEN_DESTINATION } from './access/access.ts';
export type {
  Access,
  AccessControl,
  Action,
  Admission,
  ConnectCredentials,
  ConnectionOrigin,
  Denial,
  Permission,
  RenewableToken,
  RestrictedLimits,
} from './access/access.ts';
export { HostAccess, NarrowedAccess } from './access/host-access.ts';
export type { SpoolPort } from './model/spool-port.ts';
export { isOpenToRestricted } from './access/open-actions.ts';
export { findDenied, isHiddenTopic, mayRead, planUnqualified, withExistingQueues } from './access/plan.ts';
export type { Plan, SendPlan } from './access/plan.ts';
export { BlockedProducers } from './port/blocked-producers.ts';
export type { BlockedProducer } from './port/blocked-producers.ts';
export type {
  BrokerPort,
  ClientProtocol,
  DurableChange,
  DurableRequest,
  SessionEndpoint,
  SubscribeRequest,
} from './port/broker-port.ts';
export {
  branchActions,
  branchesPerOwnerMax,
  branchPartsLevel,
  concernsPart,
  isCommitted,
  isDecidedByOperator,
  isPreparing,
  isUndecided,
  nextToPrepare,
  partLost,
} from './model/branches.ts';
export type {
  BranchAction,
  BranchName,
  BranchOrder,
  BranchOwner,
  BranchReader,
  BranchStatus,
  BranchView,
  PartGoal,
  PartListView,
  OperatorAction,
} from './model/branches.ts';
export { withoutRoute } from './model/destinations/topic-route.ts';
export type { HoldingBranch } from './model/status.ts';
export {
  addFigures,
  averageMessageBytes,
  countDispatched,
  figuresOfQueue,
  emptyFigures,
  spaceUsage,
  storeUsage,
} from './model/destination-figures.ts';
export type { DestinationFigures, SpaceUsage } from './model/destination-figures.ts';
export type {
  ChangedDeadLetters,
  DeadLetterRequest,
  DeletionEvent,
  DeletionRequest,
  ManagementFailure,
  ManagementSource,
  NameChanges,
  ScheduledMessage,
  ScheduleSearch,
} from './port/management-source.ts';
export { readRouteTopic } from './model/destinations/topic-route.ts';
export { isWithin } from './model/due-period.ts';
export type { DelaySelection, DuePeriod, ScheduleSelection } from './model/due-period.ts';
export type { NamedFigures, StatisticsSource } from './port/statistics-source.ts';
export { datedExpiryBit } from './model/dated-expiry.ts';

// The values that the log keeps about links.
export { BoundSeries } from './links/bound-series.ts';
export type { ReleasedMessages } from './links/bound-series.ts';
export { DemandTable, patternBytesOf } from './links/demand-table.ts';
export { withLocalExpiry, withTimeLeft } from './links/forwarded-message.ts';
export type { DeadLetterHome, ForwardedMessage, ForwardingTarget } from './links/forwarded-message.ts';
export type { Founding } from './links/founding.ts';
export { idInHost, isHostedId, keyInHost, seriesInHost, seriesWithoutHost } from './links/hosted-ids.ts';
export type { KeptSubscription } from './links/kept-subscription.ts';
export type { InterestChange, LinkCommand, TopicBinding } from './links/link-command.ts';
export { LinkFilter, passAll } from './links/link-filter.ts';
export type { LinkFilterOptions } from './links/link-filter.ts';
export { NetworkLinks } from './links/network-links.ts';
export type { LinkExit, LinkList } from './links/network-links.ts';
export { ReceivedNumbers } from './links/received-numbers.ts';
export { ReceivedSeries } from './links/received-series.ts';
export type { RefusedNumber, SeriesProgress, SharedRefusal, TransferRefusal } from './links/received-series.ts';
export { compareStamps, RemoteInterests } from './links/remote-interests.ts';
export type { DemandStamp, InterestGroup, RemoteInterest } from './links/remote-interests.ts';
export { compareSeries, isOtherProduct, receivedSeriesKey } from './links/series-id.ts';
export type { LinkedBroker, SeriesId } from './links/series-id.ts';
export type { Transfer } from './links/transfer-history.ts';

// This broker as its links see it. The package `federation` runs the links on it.
export type { LocalCapacityTracker } from './master/links/demand/local-capacity-tracker.ts';
export type { LocalDemand } from './master/links/demand/local-demand.ts';
export type { LocalBroker } from './master/links/local-broker.ts';
export type { OversizedMessages } from './master/links/queues/refused-messages.ts';
export type {
  ChosenLinkCredit,
  LinkChoice,
  OfferedMessage,
  QueueOnLink,
  RemoteConsumer,
  RemoteDemand,
} from './master/links/queues/remote-demand.ts';
export type { ForwardQueue, MasterForwards, WaitingForward } from './master/links/topics/master-forwards.ts';
export { CarriedTopics, gapTopicsMax } from './master/links/topics/missed-topics.ts';
export type { BrokerGap, Gap, MissedTopics } from './master/links/topics/missed-topics.ts';
export type { UnstoredMessage, UnstoredMessages } from './master/links/topics/unstored-messages.ts';
export type { LinkOverflow } from './master/links/transfers/link-overflows.ts';
export { recordNotRead, recordUnreadable } from './master/messages/master-record-reader.ts';
