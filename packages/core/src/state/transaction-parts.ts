import type { MessageStore } from './message-store.ts';
import type { ProposalStreamState, TransactionPart } from './proposal-stream-state.ts';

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
