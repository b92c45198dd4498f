import type { IdHashing } from '../model/commands/id-hashing.ts';
import type { CapturedHashedIds } from '../state/messages/hashed-ids.ts';
import type { Stored } from '../state/declarations/declarations.ts';
import type { DuplicateLimits } from '../state/messages/duplicate-ids.ts';
import type { CapturedDuplicateIds } from '../state/messages/id-history.ts';
import type { PendingCopy } from '../state/messages/pending-copies.ts';
import type { NamedSchedule } from '../state/messages/schedule-names.ts';
import type { RecoveryHistory } from '../model/recovery.ts';
import type { SettingsRevision } from '../state/settings-history.ts';
import type { TransactionPart, ProposalSequenceView } from '../state/nodes/proposal-sequence-state.ts';
import type { MastershipStart, ReplicatedState } from '../state/replicated-state.ts';
import { QueueCapture } from './capture-queues.ts';
import { captureLinkState } from './links.ts';
import { captureAccounts } from './accounts.ts';
import type { CapturedAccount } from './accounts.ts';
import { captureStreams } from './stream-store.ts';
import type { StreamItem } from './stream-store.ts';
import { captureBranches } from './branches.ts';
import type { BranchItem } from './branches.ts';

/** A state at one moment. */
export interface CapturedState {
  readonly applied: number;
  readonly mastershipStart: MastershipStart;
  readonly duplicateLimits: DuplicateLimits;
  readonly duplicateIds: readonly CapturedDuplicateIds[];
  readonly idHashing: IdHashing | null;
  readonly hashedIds: readonly (readonly [host: string, ids: CapturedHashedIds])[];
  /** Ordered by position. */
  readonly declarations: readonly Stored[];
  readonly links: ReturnType<typeof captureLinkState>;
  /** See `ReplicatedLinkState.hasForwardQueues`. */
  readonly hasForwardQueues: boolean;
  readonly settings: readonly SettingsRevision[];
  readonly removingHosts: readonly string[];
  readonly recoveries: RecoveryHistory;
  /** Null: copies are not enabled. */
  readonly copies: readonly PendingCopy[] | null;
  readonly accounts: Iterable<CapturedAccount>;
  readonly streamStore: Iterable<StreamItem>;
  readonly hostRemovals: readonly (readonly [host: string, position: number])[];
  readonly scheduleNames: readonly NamedSchedule[];
  readonly doubtfulKeysBelow: number;
  readonly rangeMessages: number;
  readonly parts: readonly TransactionPart[];
  /** In no particular order. */
  readonly sequences: readonly ProposalSequenceView[];
  readonly branches: Iterable<BranchItem>;
  readonly queues: QueueCapture;
}

/**
 * Captures a state without copying messages: it stores a reference to each chunk. From then on the state copies a chunk
 * before it changes it for the first time.
 */
export function captureState(state: ReplicatedState): CapturedState {
  const { applied, mastershipStart } = state;
  const parts = state.transactions.unsequenced;
  const sequences = [...state.sequences.values()].map(copyOf);
  const { limits: duplicateLimits } = state.duplicateIds;
  const duplicateIds = state.duplicateIds.capture();
  const declarations = state.declarations.inOrder();
  const links = captureLinkState(state);
  return {
    applied,
    mastershipStart,
    duplicateLimits,
    duplicateIds,
    idHashing: state.duplicateIds.displaced.hashing,
    hashedIds: state.duplicateIds.displaced.capture(),
    declarations,
    links,
    hasForwardQueues: state.links.hasForwardQueues,
    settings: state.settings.revisions,
    removingHosts: state.settings.removingHosts,
    recoveries: state.recoveries,
    copies: state.copies.isEnabled ? [...state.copies.all()] : null,
    accounts: captureAccounts(state.accounts),
    streamStore: captureStreams(state.messages.streams),
    hostRemovals: [...state.hostRemovals],
    scheduleNames: [...state.messages.scheduleNames.all()],
    doubtfulKeysBelow: state.messages.keys.doubtfulBelow,
    rangeMessages: state.messages.dispatchRange.messages,
    parts: parts.slice(),
    sequences,
    branches: captureBranches(state.branches),
    queues: new QueueCapture(state.messages),
  };
}

function copyOf(sequence: ProposalSequenceView): ProposalSequenceView {
  const { node, epoch, run, number, published, leaseExpiredAt, acceptsGap, parts, registrations, refused, owners } =
    sequence;
  const copies = {
    parts: parts.slice(),
    registrations: new Set(registrations),
    refused: new Map(refused),
    owners: new Set(owners),
  };
  return { node, epoch, run, number, published, leaseExpiredAt, acceptsGap, ...copies };
}
