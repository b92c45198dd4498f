/**
 * The Raft node: a pure, single-threaded state machine that turns inputs into batches of effects. It does no I/O, has
 * no timers and no randomness of its own, and never reads the content of a record.
 */
export { DivergenceError } from './divergence-error.ts';
export { RaftNode } from './raft-node.ts';
export {
  configurationOf,
  isConfiguration,
  isJoint,
  Majorities,
  membersOf,
  standbyOf,
  withStandby,
} from './configuration.ts';
export type { Configuration, ConfigurationAt } from './configuration.ts';
export type { Installation, RaftBatch, RaftInput, ReadConfirmed, ReadRequest } from './batch.ts';
export { entryKind } from './types.ts';
export type { RaftMessage } from './messages.ts';
export type {
  ChangeRefusal,
  DurableWrite,
  Entry,
  EntryKind,
  HardState,
  MembershipChange,
  PeerProgress,
  ProposeRefusal,
  RaftOptions,
  RaftRole,
  RaftStatus,
  RecoveredLog,
  Standing,
} from './types.ts';
