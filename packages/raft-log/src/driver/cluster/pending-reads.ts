import type { ReadConfirmed } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';

interface PendingRead {
  /** The read index; Infinity until a majority has confirmed the leader. */
  index: number;
  readonly resolve: (isConfirmed: boolean) => void;
}

/**
 * Linearizable reads (thesis §6.4): a read waits until a majority has confirmed the leader, and until this node has
 * applied the read index.
 */
export class PendingReads {
  readonly #context: DriverContext;
  readonly #reads = new Map<number, PendingRead>();
  #lastId = 0;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  get count(): number {
    return this.#reads.size;
  }

  /** True: this member leads, and its state includes everything acknowledged before the call. */
  confirm(): Promise<boolean> {
    if (this.#context.raft === null || this.#context.isStopped) return Promise.resolve(false);
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      this.#reads.set(id, { index: Infinity, resolve });
      this.#context.input({ type: 'readIndex', context: id });
    });
  }

  confirmed({ context: id, index }: ReadConfirmed): void {
    const read = this.#reads.get(id);
    if (read === undefined) return;
    if (index === null) this.#end(id, false);
    else read.index = index;
  }

  /** Called when the state machine has applied everything up to `appliedIndex`. */
  applied(appliedIndex: number): void {
    for (const [id, { index }] of this.#reads) if (index <= appliedIndex) this.#end(id, true);
  }

  /** Ends all waiting reads as unconfirmed. */
  stop(): void {
    for (const id of this.#reads.keys()) this.#end(id, false);
  }

  #end(id: number, isConfirmed: boolean): void {
    this.#reads.get(id)!.resolve(isConfirmed);
    this.#reads.delete(id);
  }
}
