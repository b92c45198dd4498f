import { defaultPriority, priorityMax } from '../model/attributes.ts';
import type { MessageChunk } from '../state/message-chunk.ts';
import type { Stored } from '../state/declarations.ts';
import type { CapturedDuplicateIds, DuplicateLimits } from '../state/duplicate-ids.ts';
import type { PendingCopy } from '../state/pending-copies.ts';
import type { SettingsRevision } from '../state/settings-history.ts';
import type { TransactionPart, ProposalSequenceView } from '../state/proposal-sequence-state.ts';
import type { QueueMessages } from '../state/queue-messages.ts';
import type { MastershipStart, ReplicatedState } from '../state/replicated-state.ts';
import { captureLinkState } from './links.ts';
import { captureAccounts } from './accounts.ts';
import type { CapturedAccount } from './accounts.ts';
import { captureStreams } from './stream-store.ts';
import type { StreamItem } from './stream-store.ts';

export interface CapturedList {
  readonly priority: number;
  /** These chunks do not change any more. */
  readonly chunks: readonly MessageChunk[];
}

export interface CapturedQueue {
  readonly name: string;
  readonly hash: number;
  readonly suspectBelow: number;
  readonly paused: boolean;
  /** In the order in which they are written. */
  readonly lists: readonly CapturedList[];
}

/** A state at one moment. */
export interface CapturedState {
  readonly applied: number;
  readonly mastershipStart: MastershipStart;
  readonly duplicateLimits: DuplicateLimits;
  readonly duplicateIds: readonly CapturedDuplicateIds[];
  /** In no particular order. */
  readonly declarations: readonly Stored[];
  readonly links: ReturnType<typeof captureLinkState>;
  readonly settings: readonly SettingsRevision[];
  readonly removingHosts: readonly string[];
  /** Null: copies are not enabled. */
  readonly copies: readonly PendingCopy[] | null;
  readonly accounts: readonly CapturedAccount[];
  readonly streamStore: Iterable<StreamItem>;
  readonly hostRemovals: readonly (readonly [host: string, position: number])[];
  readonly parts: readonly TransactionPart[];
  /** In no particular order. */
  readonly sequences: readonly ProposalSequenceView[];
  /**
   * The queues that have messages or are paused, in bins of a few dozen. All hashes of a bin are below those of the
   * next one.
   */
  readonly bins: readonly (readonly CapturedQueue[])[];
}

/** Approximate number of queues per bin. */
const queuesPerBin = 32;

/**
 * Captures a state without copying messages: it stores a reference to each chunk. From then on the state copies a chunk
 * before it changes it for the first time.
 */
export function captureState(state: ReplicatedState): CapturedState {
  let bits = 0;
  while (bits < 24 && state.queues.size >>> bits > queuesPerBin) bits++;
  const bins: CapturedQueue[][] = Array.from({ length: 1 << bits }, () => []);
  for (const { name, hash, suspectBelow, paused, list } of state.queues.values()) {
    if (list.length === 0 && !paused) continue;
    bins[bits === 0 ? 0 : hash >>> (32 - bits)]!.push({ name, hash, suspectBelow, paused, lists: listsOf(list) });
  }
  state.messages.beginSnapshotEpoch();
  const { applied, mastershipStart } = state;
  const parts = state.transactions.unsequenced;
  const sequences = [...state.sequences.values()].map(copyOf);
  const { limits: duplicateLimits } = state.duplicateIds;
  const duplicateIds = state.duplicateIds.capture();
  const declarations = [...state.declarations.all()];
  const links = captureLinkState(state.links);
  return {
    applied,
    mastershipStart,
    duplicateLimits,
    duplicateIds,
    declarations,
    links,
    settings: state.settings.revisions,
    removingHosts: state.settings.removingHosts,
    copies: state.copies.isEnabled ? [...state.copies.all()] : null,
    accounts: captureAccounts(state.accounts),
    streamStore: captureStreams(state.messages.streams),
    hostRemovals: [...state.hostRemovals],
    parts: parts.slice(),
    sequences,
    bins,
  };
}

/** The default priority comes first, so that it need not be written. */
function listsOf(messages: QueueMessages): CapturedList[] {
  const lists = [{ priority: defaultPriority, chunks: messages.list(defaultPriority)?.capture() ?? [] }];
  if (!messages.hasPriorities) return lists;
  for (let priority = 0; priority <= priorityMax; priority++) {
    const list = priority === defaultPriority ? null : messages.list(priority);
    if (list !== null) lists.push({ priority, chunks: list.capture() });
  }
  return lists;
}

function copyOf(sequence: ProposalSequenceView): ProposalSequenceView {
  const { node, epoch, run, number, published, leaseExpiredAt, acceptsGap, parts, marks, refused, owners } = sequence;
  const copies = { parts: parts.slice(), marks: new Set(marks), refused: new Map(refused), owners: new Set(owners) };
  return { node, epoch, run, number, published, leaseExpiredAt, acceptsGap, ...copies };
}

/** Sorts queues for a snapshot: by hash, which avoids sorting all names at once, and then by name. */
export function sortByHash(bin: readonly CapturedQueue[]): CapturedQueue[] {
  return [...bin].sort((a, b) => a.hash - b.hash || (a.name < b.name ? -1 : 1));
}
