import type { LogPosition } from '@lockstep/kernel';
import { ImportWriter } from '../model/commands/import-writer.ts';
import type { ImportedMessage } from '../model/commands/import-writer.ts';
import { ownerRecord } from '../model/destinations/records.ts';
import { isSameBinding } from '../state/bindings.ts';
import type { BindingOptions } from '../model/destinations/records.ts';
import type { MasterContext } from './master-context.ts';

/** A queue with its binding to topics. */
export interface ImportedBinding extends BindingOptions {
  readonly queue: string;
  /** See `Replica.durableOwnerOf`. */
  readonly owner: string | null;
}

/**
 * Imports messages into the log of a running broker. All of them become visible when the command of `end` is applied.
 * The commands are those of an import into a stopped broker: parts of a transaction outside of streams, which any
 * mastership start entry voids.
 */
export class MessageImport {
  readonly #context: MasterContext;
  readonly #writer = new ImportWriter();
  readonly #bindings: (BindingOptions & { readonly queue: string })[] = [];
  /** Position of the start entry that began this import. */
  readonly #startPosition: number;
  readonly #commandBytesMax: number;
  #messages = 0;
  #last: number;
  /** An encoded command that the log has not accepted yet. */
  #command: Uint8Array | null = null;

  constructor(context: MasterContext, startPosition: number, commandBytesMax: number) {
    this.#commandBytesMax = commandBytesMax;
    this.#context = context;
    this.#startPosition = startPosition;
    this.#last = startPosition;
  }

  /** All added messages are committed, and applied on this node. */
  get isStored(): boolean {
    return this.#context.state.applied >= this.#last;
  }

  /** A later start entry has voided the added messages. */
  get isVoid(): boolean {
    return this.#context.starts.last !== this.#startPosition;
  }

  /**
   * `later`: the log accepts nothing now; repeat the call with the same message. `too-large`: it never will, and the
   * import has failed.
   */
  add(message: ImportedMessage): 'accepted' | 'later' | 'too-large' {
    const { proposer } = this.#context;
    this.#command ??= this.#writer.message(message);
    if (this.#command.length > this.#commandBytesMax) return 'too-large';
    const position = proposer.propose([this.#command]);
    if (position === null) return 'later';
    this.#command = null;
    this.#messages++;
    this.#last = position;
    return 'accepted';
  }

  /** Takes effect just before the messages become visible. Returns false if the queue exists with another binding. */
  bind({ owner, ...binding }: ImportedBinding): boolean {
    const { queue } = binding;
    const known = this.#context.state.bindings.get(queue);
    if (known !== undefined) return isSameBinding(known, binding);
    if (owner !== null) {
      this.#bindings.push({ queue: ownerRecord(queue, owner), topic: queue, selector: '', notFrom: owner });
    }
    this.#bindings.push(binding);
    return true;
  }

  /**
   * Ends the import, which is complete when the returned position is applied. `void`: see `isVoid`. Other results are
   * those of `add`.
   */
  end(): LogPosition | 'later' | 'void' | 'too-large' {
    const { state, proposer, changes } = this.#context;
    if (!this.isStored) return 'later';
    // Every member would stop at a command that names other parts than the log contains.
    if (this.isVoid || state.transactions.unstreamed.length !== this.#messages) return 'void';
    this.#command ??= this.#writer.end();
    if (this.#command.length > this.#commandBytesMax) return 'too-large';
    for (let next = this.#bindings[0]; next !== undefined; next = this.#bindings[0]) {
      if (!changes.bind(next.queue, next)) return 'later';
      this.#bindings.shift();
    }
    return proposer.propose([this.#command]) ?? 'later';
  }
}
