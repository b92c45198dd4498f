/** One node of a logical broker, on the kernel's ports: nothing here is specific to Node.js. */
// The services of a running node return these.
export type * from '@lockstep/api';
export type { Backup } from './admin/backup-service.ts';
export type { AccessEffect, AccessPreview, ProposedSettings } from './admin/effect-types.ts';
export { explainMissingHost, ImportService } from './admin/import-service.ts';
export { queuePages } from './admin/queue-pages.ts';
export { PageMaker, readCursor } from './admin/paging.ts';
export { exceedsLoss, lossOf } from './admin/settings-loss.ts';
export { sortQueueBy } from './admin/queue-service.ts';
export type { ListQuery, LocalListQuery, RowDescription } from './admin/paging.ts';
export type {
  ClockOutcome,
  ImportOutcome,
  ScheduleOutcome,
  QueueAdminRefusal,
  QueueAdminRequest,
  QueueAdminResult,
  QueueAdminView,
  ConfirmedLoss,
} from './admin/types.ts';
export { createRefusalCheck } from './alarms/limit-alarms.ts';
export type { Alarm, AlarmCheck, AlarmCode, AlarmCondition } from './alarms/types.ts';
export { parseSettingsFile, settingsFileName, writeSettingsFile } from './settings/applied-settings.ts';
export type { SettingsCheck, SettingsFollower } from './settings/applied-settings.ts';
export { unknownSettings } from './status/node-status.ts';
export { BrokerNode } from './assembly/broker-node.ts';
export { noCatalog } from './clients/destination-catalog.ts';
export type { DestinationCatalog } from './clients/destination-catalog.ts';
export { DestinationPolicies } from './settings/destination-policies.ts';
export type { DestinationRule } from './settings/destination-policies.ts';
export { parseDestination, parseSubject, subjectForms } from './explain/subject.ts';
export { formatAccount, leaveTexts } from './explain/account-reasons.ts';
export { withoutLinkError } from './explain/link-reasons.ts';
export { reasonCodes } from './explain/types.ts';
export type { Explanation, Reason, ReasonCode } from './explain/types.ts';
export { formatByteCount, formatDuration, formatList, formatQuantity, formatTimestamp } from './explain/wording.ts';
export { decodeFile } from './export/decode-file.ts';
export { exportBlocks, exportMessage } from './export/export-blocks.ts';
export type { ExportBlock } from './export/export-blocks.ts';
export {
  ExportFileError,
  ExportFileReader,
  formatNeededVersion,
  headLine,
  topicMatcher,
} from './export/export-file.ts';
export type { ExportedBinding } from './export/export-file.ts';
export type { ExportedStream } from './export/export-streams.ts';
export { ExportRewriter } from './export/export-rewriter.ts';
export { entryInLine, isBackupSummary, logLine, positionInLine, toBase64 } from './export/saved-state.ts';
export type { BackupSummary } from './export/saved-state.ts';
export { selectForQueue } from './export/select-queue.ts';
export { comparedAtOnceMax } from './admin/comparison-service.ts';
export type { BrokerAnswers, BrokerBasis, BrokerQueueFacts, ComparisonOutcome } from './admin/comparison-types.ts';
export { readLines } from './export/decode-file.ts';
export type { LinkDetails } from '@lockstep/federation';
export { networkTtlOf } from './links/link-options.ts';
export { brokerArguments, describeBroker, describeReplaced } from './links/link-views.ts';
export type { DiscardOutcome, HandOverOutcome, LinkOutcome } from './links/link-views.ts';
export { linkPeers } from './links/link-settings.ts';
export type { LinkPeer, LinkSettings } from './links/link-settings.ts';
export {
  descriptorShares,
  entryBytesMax,
  messageBytesMax,
  nodeLimits,
  programHeapBytes,
  openFilesWanted,
  segmentBytesMax,
} from './limits/node-limits.ts';
export { frameHeaders } from './publish/operator-publisher.ts';
export type { PublishOutcome } from './publish/operator-publisher.ts';
export { createRecoveryMachine, lossesOfCopy } from './standby/recovery-machine.ts';
export type { RecoveryLosses } from './standby/recovery-machine.ts';
export { BrokerRunner } from './runner/broker-runner.ts';
export type { MembersChange } from './members/member-request.ts';
export type {
  BrokerNodeOptions,
  ClientTransport,
  ClusterOptions,
  DuplicateOptions,
  JournalOptions,
  LimitOptions,
  ListenerKind,
  ListenerOptions,
  NodeAccess,
  OtherMembers,
} from './assembly/node-options.ts';
export type { BoundListener, OperatorServices, RunningNode } from './assembly/running-node.ts';
export type { ProcessDetails, Readiness } from './status/status-types.ts';
export { DurationCounts } from './watch/duration-counts.ts';
export type { FeedListener } from './watch/event-feed.ts';
export type { FiguresEvent } from './watch/events.ts';
export type { WatchedSend } from './watch/traffic.ts';
export { Traffic } from './watch/traffic.ts';
export type { TrafficCounts, TrafficTimes } from './watch/traffic.ts';
export type { HostView } from './limits/host-limits.ts';
export { reasonAlarms } from './alarms/reason-alarms.ts';
export { hostOfAlarm, withoutLargestQueues } from './alarms/alarm-visibility.ts';
export { faultAlarmMs } from './alarms/alarm-policy.ts';
export { listenerProtocols } from './assembly/node-options.ts';
export { withoutClientDetails } from './explain/consumer-text.ts';
export { heldLinksNote, holdsLinks } from './links/held-links.ts';
