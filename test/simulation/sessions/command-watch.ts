import { decodeText } from '@lockstep/kernel';
import type { RaftNode } from '@lockstep/raft-log';

type RaftBatch = NonNullable<ReturnType<RaftNode['takeBatch']>>;
type Entry = NonNullable<RaftBatch['persist']>['entries'][number];

/** Length of the record header in the journal (raft-log's `driver/storage/record.ts`). */
const recordHeaderBytes = 32;
/** Raft-log's `entryKind.command`. */
const commandKind = 1;
/** Core's `commandType`. These numbers are part of the journal's format and never change. */
const type = {
  startMastership: 1,
  enqueue: 2,
  transactionPart: 4,
  transactionEnd: 5,
  openSequence: 7,
  sequenced: 8,
  refuse: 9,
  expireLease: 11,
  beginAccounts: 80,
  branchEnd: 200,
  branchSend: 202,
};

/** The fields of a command that the checks need. `through` is the last number that a refusal covers. */
type Command =
  | { readonly type: 'startMastership' | 'beginAccounts' | 'branchSend' }
  | { readonly type: 'openSequence'; readonly node: string; readonly run: string }
  | { readonly type: 'sequenced'; readonly epoch: number; readonly number: number; readonly inner: number }
  | { readonly type: 'refuse'; readonly epoch: number; readonly number: number; readonly through: number }
  | { readonly type: 'expireLease'; readonly epoch: number };

interface Sequence {
  readonly node: string;
  readonly epoch: number;
  readonly run: string;
  number: number;
  parts: number[];
}

function parse(payload: Uint8Array): Command | null {
  let at = 1;
  const byte = (): number => payload[at++] ?? 0;
  const number = (): number => {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const next = byte();
      value += (next & 0x7f) * scale;
      if (next < 0x80) return value;
    }
  };
  const text = (): string => {
    const length = number();
    at += length;
    return decodeText(payload.subarray(at - length, at));
  };
  switch (byte()) {
    case type.startMastership:
      return { type: 'startMastership' };
    case type.beginAccounts:
      return { type: 'beginAccounts' };
    case type.branchSend:
      return { type: 'branchSend' };
    case type.openSequence:
      return { type: 'openSequence', node: text(), run: text() };
    case type.sequenced:
      return { type: 'sequenced', epoch: number(), number: number(), inner: byte() };
    case type.refuse:
      return { type: 'refuse', epoch: number(), number: number(), through: number() };
    case type.expireLease:
      return { type: 'expireLease', epoch: number() };
    default:
      return null;
  }
}

/**
 * Reads all committed commands in order, and determines which proposals take effect. This second implementation of the
 * rules for proposal sequences is compared with what clients receive.
 */
export class CommandWatch {
  /** The commands at each index, by the term in which a member has persisted them. */
  readonly #entries = new Map<number, { readonly term: number; readonly command: Command }[]>();
  readonly #byNode = new Map<string, Sequence>();
  readonly #byEpoch = new Map<number, Sequence>();
  readonly #void = new Set<number>();
  readonly #leaseExpiries = new Map<string, number>();
  /** Called with the position of each committed message. */
  readonly #onMessage: (position: number) => void;
  #masterships = 0;
  #openedAt = 0;
  #committed = 0;
  /** Number of expired leases of silent nodes, without nodes that returned as another process. */
  leaseExpiries = 0;
  refusals = 0;
  repeats = 0;
  /** The positions of the entry from which messages are counted, and of the first message of a node's sequence. */
  countedFrom: number = Infinity;
  firstMessage: number = Infinity;

  constructor(onMessage: (position: number) => void) {
    this.#onMessage = onMessage;
  }

  /** Reads the commands of a node, and returns it. */
  watch(raft: RaftNode): RaftNode {
    // The log starts after a snapshot without proposal sequences.
    if (this.#committed === 0) this.#committed = raft.snapshotIndex;
    const takeBatch = raft.takeBatch.bind(raft);
    raft.takeBatch = () => {
      const batch = takeBatch();
      if (batch !== null) {
        for (const entry of batch.persist?.entries ?? []) this.#recordEntry(entry);
        this.#advance(raft, batch.commitIndex);
      }
      return batch;
    };
    return raft;
  }

  /** All entries up to this one are known to be committed. */
  get committed(): number {
    return this.#committed;
  }

  /** The position at which the last mastership began. */
  get openedAt(): number {
    return this.#openedAt;
  }

  get masterships(): number {
    return this.#masterships;
  }

  /** Whether the message at this position comes from a proposal without effect. */
  isVoid(position: number): boolean {
    return this.#void.has(position);
  }

  /**
   * The position at which the node's lease last expired, so that its clients lost their unacknowledged messages; 0 if
   * it never did.
   */
  leaseExpiredAt(node: string): number {
    return this.#leaseExpiries.get(node) ?? 0;
  }

  #recordEntry({ index, term, kind, record }: Entry): void {
    if (kind !== commandKind || index <= this.#committed) return;
    const command = parse(record.subarray(recordHeaderBytes));
    if (command === null) return;
    const known = this.#entries.get(index);
    if (known === undefined) this.#entries.set(index, [{ term, command }]);
    else if (!known.some((one) => one.term === term)) known.push({ term, command });
  }

  #advance(raft: RaftNode, commitIndex: number): void {
    while (this.#committed < commitIndex) {
      const index = ++this.#committed;
      const written = this.#entries.get(index);
      this.#entries.delete(index);
      if (written === undefined) continue;
      const term = raft.termAt(index);
      const found = term === null ? written.at(-1) : written.find((one) => one.term === term);
      if (found !== undefined) this.#apply(index, found.command);
    }
  }

  #apply(position: number, command: Command): void {
    switch (command.type) {
      case 'startMastership':
        this.#masterships++;
        this.#openedAt = position;
        return;
      case 'beginAccounts':
        this.countedFrom = Math.min(this.countedFrom, position);
        return;
      case 'branchSend':
        this.#onMessage(position);
        return;
      case 'openSequence':
        this.#openSequence(position, command.node, command.run);
        return;
      case 'sequenced':
        this.#applySequenced(position, command);
        return;
      case 'refuse': {
        const sequence = this.#byEpoch.get(command.epoch);
        if (sequence === undefined || command.number !== sequence.number + 1) return;
        sequence.number = command.through;
        this.#voidParts(sequence);
        this.refusals++;
        return;
      }
      case 'expireLease': {
        const sequence = this.#byEpoch.get(command.epoch);
        if (sequence === undefined) return;
        this.#leaseExpiries.set(sequence.node, position);
        this.leaseExpiries++;
      }
    }
  }

  #openSequence(position: number, node: string, run: string): void {
    const old = this.#byNode.get(node);
    if (old?.run === run) return;
    if (old !== undefined) {
      this.#voidParts(old);
      this.#byEpoch.delete(old.epoch);
      this.#leaseExpiries.set(node, position);
    }
    const sequence = { node, epoch: position, run, number: 0, parts: [] };
    this.#byNode.set(node, sequence);
    this.#byEpoch.set(position, sequence);
  }

  #applySequenced(position: number, { epoch, number, inner }: Extract<Command, { type: 'sequenced' }>): void {
    const sequence = this.#byEpoch.get(epoch);
    if (sequence === undefined || number !== sequence.number + 1) {
      if (inner === type.enqueue || inner === type.transactionPart) this.#void.add(position);
      if (sequence !== undefined && number <= sequence.number) this.repeats++;
      return;
    }
    sequence.number = number;
    if (inner === type.enqueue || inner === type.transactionPart) {
      this.firstMessage = Math.min(this.firstMessage, position);
      this.#onMessage(position);
    }
    if (inner === type.transactionPart) sequence.parts.push(position);
    // The transaction may be refused. This class cannot determine that, but the numbers of its parts are valid.
    if (inner === type.transactionEnd) sequence.parts = [];
    // A branch sends its messages with new positions, so no client may get its parts.
    if (inner === type.branchEnd) this.#voidParts(sequence);
  }

  #voidParts(sequence: Sequence): void {
    for (const part of sequence.parts) this.#void.add(part);
    sequence.parts = [];
  }
}
