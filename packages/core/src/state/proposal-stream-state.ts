import type { LogPosition } from '@lockstep/kernel';
import type { MessageAttributes } from '../model/attributes.ts';
import type { RefusedSessions } from '../stream/refused-sessions.ts';
import { assert } from '@lockstep/kernel';
import type { MessageStore } from './message-store.ts';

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

/** A node's proposal stream, as all replicas know it. */
export interface ProposalStreamView {
  readonly node: string;
  /** Log position at which the stream was opened, which identifies it. */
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
  /** True if a log entry was lost, perhaps one of this stream. The next command may then have any higher number. */
  readonly acceptsGap: boolean;
  /** Queues whose messages the node may hold. */
  readonly marks: ReadonlySet<string>;
  /** Sessions whose further commands have no effect: see `RefusedSessions`. */
  readonly refused: ReadonlyMap<number, number>;
  /** Owners of temporary queues among the node's clients: see `TemporaryQueues`. */
  readonly owners: ReadonlySet<string>;
}

export class ProposalStreamState implements ProposalStreamView {
  readonly node: string;
  readonly epoch: number;
  readonly run: string;
  number = 0;
  published = 0;
  leaseExpiredAt = 0;
  parts: TransactionPart[] = [];
  marks: Set<string> = new Set();
  refused: RefusedSessions = new Map();
  owners: Set<string> = new Set();
  acceptsGap = false;

  constructor(node: string, epoch: number, run: string) {
    this.node = node;
    this.epoch = epoch;
    this.run = run;
  }
}

/** The proposal streams of all nodes. Each node has one open stream at most. */
export class ProposalStreams {
  readonly #byNode = new Map<string, ProposalStreamState>();
  readonly #byEpoch = new Map<number, ProposalStreamState>();

  get byNode(): ReadonlyMap<string, ProposalStreamState> {
    return this.#byNode;
  }

  /** Returns the open stream of that epoch. */
  open(epoch: number): ProposalStreamState | undefined {
    return this.#byEpoch.get(epoch);
  }

  /** Adds a stream of a snapshot or a damaged log. */
  restore(stream: ProposalStreamState): void {
    assert(!this.#byNode.has(stream.node) && !this.#byEpoch.has(stream.epoch), 'the snapshot has a stream twice');
    this.replace(stream);
  }

  /**
   * Opens a stream in the place of the node's last one. Snapshots list the streams in the order of the nodes' first
   * ones.
   */
  replace(stream: ProposalStreamState): void {
    const old = this.#byNode.get(stream.node);
    if (old !== undefined) this.#byEpoch.delete(old.epoch);
    this.#byNode.set(stream.node, stream);
    this.#byEpoch.set(stream.epoch, stream);
  }
}

/** The messages of incomplete transactions: one at a time in each proposal stream, and one (`null`) outside of them. */
export class TransactionParts {
  readonly #messages: MessageStore;
  #unstreamed: TransactionPart[] = [];

  constructor(messages: MessageStore) {
    this.#messages = messages;
  }

  /** Parts of the transaction or import outside of streams. */
  get unstreamed(): readonly TransactionPart[] {
    return this.#unstreamed;
  }

  add(stream: ProposalStreamState | null, part: TransactionPart): void {
    (stream?.parts ?? this.#unstreamed).push(part);
    this.#messages.counts.addPart(part);
  }

  /** Removes and returns the transaction's parts. Their records are still needed. */
  take(stream: ProposalStreamState | null): readonly TransactionPart[] {
    const parts = stream?.parts ?? this.#unstreamed;
    if (parts.length === 0) return parts;
    this.#messages.counts.removeParts(parts);
    if (stream === null) this.#unstreamed = [];
    else stream.parts = [];
    return parts;
  }

  /** Removes the parts of a transaction that will not end, with their records. */
  drop(stream: ProposalStreamState | null): void {
    this.release(this.take(stream));
  }

  /** Releases the records of parts that were taken. */
  release(parts: readonly TransactionPart[]): void {
    for (const { position } of parts) this.#messages.release(position);
  }
}
