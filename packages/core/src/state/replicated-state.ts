import { RecentMap } from '@lockstep/kernel';
import type { CostAccount } from './limits/cost-account.ts';
import { Declarations } from './declarations/declarations.ts';
import { committedTopicIdsMax, DuplicateIds } from './messages/duplicate-ids.ts';
import { MessageStore } from './messages/message-store.ts';
import { PendingCopies } from './messages/pending-copies.ts';
import type { ProposalSequenceView } from './nodes/proposal-sequence-state.ts';
import { ProposalSequences, TransactionParts } from './nodes/proposal-sequence-state.ts';
import { noRecoveries } from '../model/recovery.ts';
import type { RecoveryHistory } from '../model/recovery.ts';
import type { Queue } from './queues/queue.ts';
import { ReplicatedLinkState } from './links/replicated-link-state.ts';
import { SettingsHistory } from './settings-history.ts';
import { TemporaryQueues } from './declarations/temporary-queues.ts';
import type { LeaveReason } from '../model/queue-account.ts';
import { QueueAccounts } from './queues/queue-accounts.ts';
import { Branches } from './branches/branches.ts';

/** The log entry with which a mastership starts. */
export interface MastershipStart {
  readonly position: number;
  /** The master's wall clock at the start of the mastership. */
  readonly wallMs: number;
}

/**
 * The state on which all replicas agree. It depends on the applied commands alone: only `StateCommands` and a snapshot
 * reader may change it.
 */
export class ReplicatedState {
  /**
   * Called when the state gets a new queue, a declaration, a shared record, an expiring message while it had none,
   * duplicate ids in a second virtual host, or a committed branch with messages to send. Each may give a part of the master work. Not part of the replicated state.
   */
  onRareChange: (() => void) | null = null;
  /** See `BrokerOptions.onFirstDestroyed`. Not part of the replicated state. */
  onFirstDestroyed: ((queue: string, reason: LeaveReason) => void) | null = null;
  readonly accounts: QueueAccounts = new QueueAccounts({
    countQueues: () => this.messages.counts.queues,
    isKept: (queue) => this.#isKept(queue),
    countsForwards: () => this.links.hasForwardQueues,
    onFirstDestroyed: (queue, reason) => this.onFirstDestroyed?.(queue, reason),
  });
  readonly messages: MessageStore = new MessageStore(
    this.accounts,
    () => this.onRareChange?.(),
    () => this.applied,
  );
  readonly costs: CostAccount = this.messages.costs;
  readonly declarations: Declarations = new Declarations(this.costs, (queue) => {
    this.messages.changes.noteName(queue);
    this.onRareChange?.();
  });
  /** The callback tells whether the log has reached feature level 6: only then do the streams have an origin. */
  readonly links: ReplicatedLinkState = new ReplicatedLinkState(() => this.messages.streams.hasOrigin);
  readonly proposalSequences: ProposalSequences = new ProposalSequences();
  /** All queue objects, including empty ones. */
  readonly queues: ReadonlyMap<string, Queue> = this.messages.queues;
  /** The proposal sequences by node. */
  readonly sequences: ReadonlyMap<string, ProposalSequenceView> = this.proposalSequences.byNode;
  readonly temporaryQueues: TemporaryQueues = new TemporaryQueues(this.messages, this.declarations.temporaries);
  readonly transactions: TransactionParts = new TransactionParts(this.messages);
  readonly branches: Branches = new Branches(this.messages, this.declarations);
  readonly copies: PendingCopies = new PendingCopies(this.messages);
  readonly duplicateIds: DuplicateIds = new DuplicateIds(this.costs, () => this.onRareChange?.());
  readonly settings: SettingsHistory = new SettingsHistory();
  /** The virtual hosts that were removed last, oldest first, each with the position of its latest removal. */
  readonly hostRemovals: Map<string, number> = new Map();
  recoveries: RecoveryHistory = noRecoveries;
  /** Position of the last applied command; 0: none. */
  applied = 0;
  mastershipStart: MastershipStart = { position: 0, wallMs: 0 };
  /**
   * The latest time in the commands that this process has applied, by the broker's clock. Not part of the replicated
   * state.
   */
  loggedMs = 0;
  /**
   * The positions of the latest topic messages with a duplicate id that transactions have stored, by `duplicateKey`.
   * The producer's node publishes them afterwards, unless it fails first. Not part of the replicated state.
   */
  readonly committedTopicIds: Map<string, number> = new RecentMap(committedTopicIdsMax);

  /** The sequence of that epoch, unless its node has opened another one since. */
  openSequence(epoch: number): ProposalSequenceView | undefined {
    return this.proposalSequences.open(epoch);
  }

  #isKept(queue: string): boolean {
    if (this.declarations.keeps(queue) || this.queues.get(queue)?.paused === true) return true;
    return [...this.sequences.values()].some(({ registrations }) => registrations.has(queue));
  }
}
