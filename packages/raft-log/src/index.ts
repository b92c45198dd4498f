/**
 * The replicated log. The leader's proposals are applied to the state machine of every member, in one order, once a
 * majority has them on disk. Whatever one member has applied is never lost or reordered, whichever minority of members
 * crashes, stalls or is partitioned. The package does not interpret entries.
 *
 * It does not promise that a proposal is applied: only the call of the state machine's `apply` confirms that. It uses
 * clocks, randomness, disks and sockets through kernel's ports only.
 */
export { defaultSettings } from './driver/replicated-log-options.ts';
export type {
  MemberAddress,
  MemberRole,
  MemberStatus as LogMemberStatus,
  ReplicatedLogOptions,
  ReplicatedLogSettings,
  ReplicatedLogStatus,
  SiteStatus,
} from './driver/replicated-log-options.ts';
export { ReplicatedLog } from './driver/replicated-log.ts';
export type { MemberControl, MemberChangeResult, MembersView } from './driver/membership/operator-requests.ts';
export type { AnswerQuestion, MemberQuestions, QuestionOutcome } from './driver/membership/application-questions.ts';
export { supportedLevels } from './driver/levels.ts';
export { HeldLevelError } from './driver/upgrade/old-levels.ts';
export type { ChannelHandler } from './driver/cluster/cluster.ts';
export type { LeaderTerm } from './driver/cluster/election-logger.ts';
export type { DiskMeasurement, DiskPressure, DiskState, DiskUsage } from './driver/disk-limits/disk-limits.ts';
export { drainReleaseFactor } from './driver/disk-limits/disk-limits.ts';
export { reserveFileName } from './driver/disk-limits/reserved-disk.ts';
export { LogDamageError } from './driver/loop/peer-reads.ts';
export { DivergenceError } from './node/index.ts';
export type { PayloadRead } from './driver/records/payload-reader.ts';
export { certifies } from './driver/peers/authenticate.ts';
export { FrameReader } from './driver/peers/frames.ts';
export type { ChannelKind } from './driver/peers/peer-hello.ts';
export { ChannelRefusedError } from './driver/peers/dial-channel.ts';
export { AbandonedTakeoverError } from './driver/standby/open-finished.ts';
export { finishSetAside, OutdatedDataError } from './driver/standby/set-aside.ts';
export { CorruptionError } from './driver/storage-types.ts';
export { parseCheckedJson, readFile, writeCheckedJson } from './driver/storage/files.ts';
export { NewerFormatError } from './driver/storage/index.ts';
export type {
  CommittedCommand,
  LeadershipState,
  LivePositionSource,
  MachineFormats,
  RecoveryMachine,
  SnapshotRestore,
  StateMachine,
} from './driver/types.ts';
export { configurationOf, isJoint, membersOf } from './node/index.ts';
export type {
  ChangeRefusal,
  Configuration,
  ConfigurationAt,
  MembershipChange,
  PeerProgress,
  ProposeRefusal,
  RaftNode,
  RaftRole,
  RaftStatus,
  Standing,
} from './node/index.ts';
export type { TakeoverPlan, TakeoverRequest, TakeoverResult } from './driver/standby/takeover-plan.ts';
export { findDivergence, isHistory } from './driver/history.ts';
export type { History, RemovedEntries } from './driver/history.ts';
export { LiveSet } from './driver/live-set.ts';
export { termOfPayload } from './driver/storage/record.ts';
export { followsLog } from './driver/membership/membership-driver.ts';
