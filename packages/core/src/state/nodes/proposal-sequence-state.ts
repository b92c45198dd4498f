import type { LogPosition } from '@lockstep/kernel';
import type { MessageAttributes } from '../../model/attributes.ts';
import type { RefusedSessions } from '../../protocol/refused-sessions.ts';
import { assert } from '@lockstep/kernel';
import { recordOverheadBytes } from '../limits/costs.ts';
import type { MessageStore } from '../messages/message-store.ts';

/** A message of an incomplete transaction. */
export interface TransactionPart {
  readonly position: LogPosition;
  readonly destination: string;
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** When the sender's node accepted the message. */
  readonly timestampMs: number;
  readonly attributes: MessageAttributes | null;
  /** For a duplicate, once its transaction has ended: the position in `committedTopicIds`, or `unknownOriginal`. */
  readonly original?: number;
}

/** A node's proposal sequence, as all replicas know it. */
export interface ProposalSequenceView {
  readonly node: string;
  /** Log position at which the sequence was opened, which identifies it. */
  readonly epoch: number;
  /** Id of the node's process. */
  readonly run: string;
  /** Number of its last completed command; 0: none. */
  readonly number: number;
  /** Number of its last stored topic message, from a separate series; 0: none. */
  readonly published: number;
  /** Log position at which the node's lease last expired and its messages were returned; 0: never. */
  readonly leaseExpiredAt: number;
  /** Parts of an incomplete transaction. */
  readonly parts: readonly TransactionPart[];
  /** True if a log entry was lost, perhaps one of this sequence. The next command may then have any higher number. */
  readonly acceptsGap: boolean;
  /** Queues whose messages the node may hold. */
  readonly registrations: ReadonlySet<string>;
  /** Sessions whose further commands have no effect: see `RefusedSessions`. */
  readonly refused: ReadonlyMap<number, number>;
  /** Owners of temporary queues among the node's clients: see `TemporaryQueues`. */
  readonly owners: ReadonlySet<string>;
}

export class ProposalSequenceState implements ProposalSequenceView {
  readonly node: string;
  readonly epoch: number;
  readonly run: string;
  number = 0;
  published = 0;
  leaseExpiredAt = 0;
  parts: TransactionPart[] = [];
  registrations: Set<string> = new Set();
  refused: RefusedSessions = new Map();
  owners: Set<string> = new Set();
  acceptsGap = false;

  constructor(node: string, epoch: number, run: string) {
    this.node = node;
    this.epoch = epoch;
    this.run = run;
  }
}

/** The proposal sequences of all nodes. Each node has one open sequence at most. */
export class ProposalSequences {
  readonly #byNode = new Map<string, ProposalSequenceState>();
  readonly #byEpoch = new Map<number, ProposalSequenceState>();

  get byNode(): ReadonlyMap<string, ProposalSequenceState> {
    return this.#byNode;
  }

  /** Returns the open sequence of that epoch. */
  open(epoch: number): ProposalSequenceState | undefined {
    return this.#byEpoch.get(epoch);
  }

  /** Adds a sequence of a snapshot or a damaged log. */
  restore(sequence: ProposalSequenceState): void {
    assert(!this.#byNode.has(sequence.node) && !this.#byEpoch.has(sequence.epoch), 'the snapshot has a sequence twice');
    this.replace(sequence);
  }

  /**
   * Opens a sequence in the place of the node's last one. The node keeps its place in `byNode`.
   */
  replace(sequence: ProposalSequenceState): void {
    const old = this.#byNode.get(sequence.node);
    if (old !== undefined) this.#byEpoch.delete(old.epoch);
    this.#byNode.set(sequence.node, sequence);
    this.#byEpoch.set(sequence.epoch, sequence);
  }
}

/**
 * The messages of incomplete transactions. Each proposal sequence has at most one such transaction at a time. One
 * further transaction can belong to no sequence, and has the key `null`.
 */
export class TransactionParts {
  readonly #messages: MessageStore;
  #unsequenced: TransactionPart[] = [];
  #bytes = 0;

  constructor(messages: MessageStore) {
    this.#messages = messages;
  }

  /** The size of all parts. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Parts of the transaction or import outside of sequences. */
  get unsequenced(): readonly TransactionPart[] {
    return this.#unsequenced;
  }

  add(sequence: ProposalSequenceState | null, part: TransactionPart): void {
    (sequence?.parts ?? this.#unsequenced).push(part);
    this.#count(1, part.size);
  }

  /** Removes and returns the transaction's parts. Their records are still needed. */
  take(sequence: ProposalSequenceState | null): readonly TransactionPart[] {
    const parts = sequence?.parts ?? this.#unsequenced;
    if (parts.length === 0) return parts;
    for (const { size } of parts) this.#count(-1, -size);
    if (sequence === null) this.#unsequenced = [];
    else sequence.parts = [];
    return parts;
  }

  /** Removes the parts of a transaction that will not end, with their records. */
  drop(sequence: ProposalSequenceState | null): void {
    this.release(this.take(sequence));
  }

  #count(parts: number, bytes: number): void {
    this.#bytes += bytes;
    this.#messages.costs.all.addMessages(parts, bytes, recordOverheadBytes, 0);
  }

  /** Releases the records of parts that were taken. */
  release(parts: readonly TransactionPart[]): void {
    for (const { position } of parts) this.#messages.release(position);
  }
}
