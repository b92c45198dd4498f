/**
 * The Raft node: a pure, single-threaded state machine that turns inputs into batches of effects. It does no I/O, has
 * no timers and no randomness of its own, and never reads the content of a record.
 */
export { DivergenceError } from './divergence-error.ts';
export { Majorities } from './majorities.ts';
export { RaftNode } from './raft-node.ts';
export { SafetyRules } from './safety-rules.ts';
export { configurationOf, isConfiguration, isJoint, membersOf } from './configuration.ts';
export type { Configuration, ConfigurationAt } from './configuration.ts';
export { entryKind } from './types.ts';
export type { RaftMessage } from './messages.ts';
export type {
  ChangeRefusal,
  DurableWrite,
  Entry,
  EntryKind,
  HardState,
  Installation,
  MembershipChange,
  PeerProgress,
  ProposeRefusal,
  RaftBatch,
  RaftInput,
  RaftOptions,
  RaftRole,
  RaftStatus,
  ReadConfirmed,
  ReadRequest,
  RecoveredLog,
  Standing,
} from './types.ts';
